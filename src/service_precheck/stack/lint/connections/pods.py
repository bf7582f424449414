"""Describe a Service that has no pods, or lacks the one that a client names."""

from service_precheck.stack.lint.findings import Finding, Level, Rule, action_of
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.needs.intent import meant_by
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.creators import has_creator, may_appear
from service_precheck.stack.model.routing.faults import NoSuchPod, OtherServiceName
from service_precheck.stack.model.routing.selectors import as_selector, labels_for, selects

# A remedy lists at most this many pods.
MAX_PODS = 5


def no_pods(edge: Edge, service: Service, stack: Stack) -> Finding | None:
    """Return the finding that a selector matches nothing, if there is enough evidence."""
    values = service.spec.selector.values()
    is_created = has_creator("pod", service.namespace, values, stack)
    near = meant_by(service, stack)
    if near is None:
        if is_created or not edge.blocks:
            return None
        level = Level.WARNING
        remedy = "correct the selector, unless its pods come from elsewhere"
    elif near.missing_template:
        # The labels of its pods are unknown.
        return None
    else:
        if is_created and not edge.blocks:
            return None
        may_exist = may_appear("pod", service.namespace, values, stack)
        level = Level.of(is_sure=edge.blocks and not may_exist)
        remedy = f"the pods of {near} have {labels_for(service, near)}"
    selector = as_selector(service.spec.selector)
    problem = f"its selector {selector} matches no pod, and {edge.client} {action_of(edge)}"
    return Finding(level, Rule.SELECTOR, service, problem, remedy, selector)


def no_such_pod(edge: Edge, fault: NoSuchPod) -> Finding | None:
    """Return the finding that no pod has a name such as `db-3.db`, if all names are known."""
    if not fault.names:
        return None
    problem = f"it {action_of(edge)}, but {fault.service} has no pod {fault.pod}"
    remedy = f"use {', '.join(fault.names[:MAX_PODS])}"
    return Finding(Level.of(is_sure=edge.blocks), Rule.POD, edge.client, problem, remedy, fault.pod)


def other_service_name(edge: Edge, fault: OtherServiceName) -> Finding | None:
    """Return the finding that a pod has its name under another Service."""
    name = fault.owner.spec.service_name
    if not name:
        return None
    fact = f"the pods of {fault.owner} get their DNS names from the Service {name}"
    problem = f"it {action_of(edge)}, but {fact}"
    remedy = f"write {fault.pod}.{name}"
    return Finding(Level.of(is_sure=edge.blocks), Rule.POD, edge.client, problem, remedy, fault.pod)


def is_own_service(edge: Edge, service: Service) -> bool:
    """Return True if the client of an edge is behind a Service."""
    return isinstance(edge.client, Workload) and selects(service, edge.client)
