"""Build the Services and the pods that an operator will create."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.kubernetes.objects import Json
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.backing_services import BackingServiceResource
from service_precheck.stack.model.objects.workload_kinds import WorkloadKind
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.operators import products


class OperatedPods(Workload):
    """The pods of an operator's server. They have the kind of its object, as in `cluster/db`."""

    def _traits(self) -> WorkloadKind:
        numbers_pods = bool(self.spec.service_name)
        return WorkloadKind(self.kind, "", self.reference.group, numbers_pods=numbers_pods)


def expected_servers(resource: BackingServiceResource) -> Iterator[Object]:
    """Yield the pods of an operator's object, and the Services that are known to lead to them."""
    for pods in resource.creates.pods:
        yield _workload(pods, resource)
    for service in resource.creates.services:
        if service.pods:
            yield _service(service, service.pods, resource)


def _workload(pods: products.Pods, resource: BackingServiceResource) -> Workload:
    ports = [{"name": name, "containerPort": port} for name, port in pods.ports.items()]
    container = {"name": resource.scheme, "image": resource.scheme, "ports": ports}
    spec: Json = {
        "template": {"metadata": {"labels": pods.labels}, "spec": {"containers": [container]}}
    }
    if pods.replicas:
        spec["replicas"] = pods.replicas
        spec["serviceName"] = pods.headless_service
    if resource.creates.is_stopped:
        spec["replicas"] = 0
    # An API group of their own keeps the pods apart from the operator's object.
    manifest: Json = {
        "apiVersion": f"pods.{resource.api_version}",
        "kind": resource.kind,
        "spec": spec,
    }
    return OperatedPods(
        resource.expects(manifest, resource.namespace, pods.name, is_complete=False)
    )


def _service(
    service: products.Service, pods: products.Pods, resource: BackingServiceResource
) -> Service:
    ports = [{"name": name, "port": port} for name, port in pods.ports.items()]
    spec: Json = {"selector": pods.labels, "ports": ports}
    if service.name == pods.headless_service:
        spec["clusterIP"] = "None"
    manifest: Json = {"apiVersion": "v1", "kind": "Service", "spec": spec}
    return Service(
        resource.expects(
            manifest, resource.namespace, service.name, is_complete=service.is_complete
        )
    )
