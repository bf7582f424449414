"""Describe a host that is not the name of any Service."""

from __future__ import annotations

from dataclasses import replace

from service_precheck.stack.lint.findings import Finding, Level, Rule, action_of, missing
from service_precheck.stack.model.names.hosts import Place
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.producers.creators import has_creator, may_be_unseen
from service_precheck.stack.model.producers.producer import producer
from service_precheck.stack.model.routing.faults import LacksSvc, NoService

from .near_misses import near_miss, twin_elsewhere


def lacks_svc(edge: Edge, fault: LacksSvc, stack: Stack) -> Finding | None:
    """Return the finding for a host such as `db.shop.cluster.local`."""
    if fault.place.namespace not in stack.namespaces:
        return _in_other_namespace(edge, fault.place, stack)
    if fault.service:
        level = Level.of(is_sure=edge.blocks)
    elif edge.blocks:
        # Somebody may have added the name to the cluster's DNS server.
        level = Level.WARNING
    else:
        return no_service(edge, NoService(fault.place), None, stack)
    problem = f"it {action_of(edge)}, but the name lacks .svc"
    remedy = f"write {fault.place.host}"
    return Finding(level, Rule.MISSING, edge.client, problem, remedy, edge.address)


def no_service(
    edge: Edge, fault: NoService, default_port: int | None, stack: Stack
) -> Finding | None:
    """Return the finding that there is no such Service, if there is enough evidence."""
    place = fault.place
    action = action_of(edge)
    if fault.alias:
        action += f", another name for {fault.alias.external_name.removesuffix('.')}"
    elif finding := _in_other_namespace(edge, place, stack):
        return finding
    if place.namespace not in stack.namespaces or producer(place.reference, stack):
        return None

    near = near_miss(edge, place, default_port, stack)
    is_created = has_creator("service", place.namespace, [place.service], stack)
    what = f"service {place.service}"
    if edge.blocks and near.is_clear:
        may_exist = is_created or may_be_unseen(place.service, near.hosts, stack)
        return missing(edge.client, action, what, near.hosts, is_sure=not may_exist)
    if is_created:
        return None
    if edge.blocks or near.is_clear:
        return missing(edge.client, action, what, near.hosts, is_sure=False)
    return None


def _in_other_namespace(edge: Edge, place: Place, stack: Stack) -> Finding | None:
    """Return the finding that a Service with this name and port is in another namespace."""
    twin = twin_elsewhere(edge, place, stack)
    if twin is None or has_creator("service", place.namespace, [place.service], stack):
        return None
    is_expected = edge.blocks and place.namespace in stack.namespaces
    are_apart = _are_apart(edge, twin)
    if not are_apart and not is_expected:
        return None
    host = replace(place, namespace=twin.namespace).host
    if ".svc" not in edge.address:
        host = host.removesuffix(".svc")
    what = f"service {place.service} in the namespace {place.namespace}"
    is_sure = is_expected and are_apart and not stack.has_unseen_parts
    return missing(edge.client, action_of(edge), what, [host], is_sure=is_sure)


def _are_apart(edge: Edge, twin: Service) -> bool:
    """Return False if `kubectl apply --namespace` may bring a host and a Service together."""
    if not twin.has_chosen_namespace:
        return False
    return "." in edge.address or edge.client.has_chosen_namespace
