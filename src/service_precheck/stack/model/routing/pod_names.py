"""Check a host such as `db-0.db`. See "Stable Network ID" in Kubernetes's "StatefulSets"."""

from collections import defaultdict

from service_precheck.stack.model.names.hosts import set_of, set_with_pod
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload

from .faults import Fault, NoSuchPod, OldSubdomain, OtherServiceName
from .ports import members
from .selectors import pods_behind, servers, services_of

_ByName = dict[str, list[Workload]]


def host_of_pod(pod: str, namespace: str, stack: Stack) -> str | None:
    """Return `db-0.db` for `db-0`, or None unless a StatefulSet gives a pod such a name."""
    owner = set_with_pod(pod, namespace, stack)
    if owner is None or not owner.spec.service_name:
        return None
    if pod not in owner.pod_names:
        return None
    return f"{pod}.{owner.spec.service_name}"


def members_named(service: Service, name: str, stack: Stack) -> list[Workload]:
    """Return the pods and workloads behind a Service that have a host name."""
    named, numbered = _members_by_name(service, stack)
    return list(dict.fromkeys(named.get(name, []) + numbered.get(set_of(name), [])))


@once_per_stack
def _members_by_name(service: Service, stack: Stack) -> tuple[_ByName, _ByName]:
    """Return the members by the host names of their pods, and the StatefulSets by their names."""
    named, numbered = defaultdict(list), defaultdict(list)
    for member in members(service, stack):
        if member.pod.hostname:
            named[member.pod.hostname].append(member)
        if member.traits.numbers_pods:
            numbered[member.name].append(member)
        elif member.pod_names:
            named[member.name].append(member)
    return named, numbered


def pod_name_fault(service: Service, pod: str, stack: Stack) -> Fault | None:
    """Return the reason why a pod can never have a name under a Service, or None."""
    owner = set_with_pod(pod, service.namespace, stack)
    if owner is None or service not in services_of(owner, stack):
        if members_named(service, pod, stack):
            return None
        return NoSuchPod(service, pod, _all_names(service, stack), None)
    if owner.pod_names and pod not in owner.pod_names:
        return NoSuchPod(service, pod, _all_names(service, stack), owner)
    if owner.spec.service_name != service.name:
        return OtherServiceName(service, pod, owner)
    for live in pods_behind(service, stack):
        if live.name == pod and live.pod.subdomain != service.name:
            return OldSubdomain(service, live)
    return None


@once_per_stack
def _all_names(service: Service, stack: Stack) -> tuple[str, ...]:
    names: list[str] = []
    for server in servers(service, stack):
        if not server.pod_names or not server.is_complete:
            return ()
        names += server.pod_names
    return tuple(names)
