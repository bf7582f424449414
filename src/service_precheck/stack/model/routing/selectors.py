"""Find the workloads and pods that labels select. See "Labels and Selectors" in Kubernetes."""

import re
from collections import defaultdict

from service_precheck.stack.model.api.meta import Labels
from service_precheck.stack.model.names.hosts import set_of
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workload_kinds import (
    POD_NAME_LABEL,
    WORKLOAD_KINDS,
    Lifetime,
)
from service_precheck.stack.model.objects.workloads import Workload

_EQUALS = re.compile(r" *([\w./-]+) *==? *([\w.-]*) *")
# Kubernetes gives the pods of a job these labels, with the job's name.
_JOB_LABELS = ("job-name", "batch.kubernetes.io/job-name")
ALL_NAMESPACES = ""


def as_selector(labels: Labels) -> str:
    """Return labels as kubectl writes them: `app=shop,tier=web`."""
    return ",".join(f"{name}={value}" for name, value in labels.items())


def selects(service: Service, workload: Workload) -> bool:
    """Return True if a pod, or some pods of a workload, are behind a Service."""
    if service.is_external or workload.namespace != service.namespace:
        return False
    return not unmatched_labels(service, workload)


def unmatched_labels(service: Service, workload: Workload) -> set[str]:
    """Return the names in a Service's selector for which a workload's pods lack the value."""
    selector = service.spec.selector
    return {name for name, value in selector.items() if not _has_label(workload, name, value)}


def _has_label(workload: Workload, name: str, value: str) -> bool:
    if name not in workload.traits.service_labels:
        return workload.labels.get(name) == value
    return name != POD_NAME_LABEL or set_of(value) == workload.name


def selects_a_revision(service: Service, workload: Workload) -> bool:
    """Return True if a Service selects only the pods of one of a workload's ReplicaSets."""
    return workload.traits.revision_label in service.spec.selector


def selects_a_role(service: Service, stack: Stack) -> bool:
    """Return True if a pod would be behind a Service if it had another role, such as "replica"."""
    roles_by_pod = _role_labels(service.namespace, stack)
    return any(unmatched_labels(service, pod) <= roles for pod, roles in roles_by_pod.items())


@once_per_stack
def _role_labels(namespace: str, stack: Stack) -> dict[Pod, set[str]]:
    """Return the names of the labels that an operator has added to running pods."""
    automatic = {"controller-revision-hash"}
    for kind in WORKLOAD_KINDS:
        automatic |= {kind.revision_label, *kind.service_labels}
    found = {}
    for pod in stack.pods:
        roles = pod.labels.keys() - stack.owner(pod).labels.keys() - automatic
        if roles and pod.namespace == namespace:
            found[pod] = roles
    return found


def labels_for(service: Service, workload: Workload) -> str:
    """Return those labels of a workload's pods that a selector names, or else all of them."""
    labels = workload.labels
    if not labels:
        return "no labels"
    shared = {name: value for name, value in labels.items() if name in service.spec.selector}
    return as_selector(shared or labels)


@once_per_stack
def pods_behind(service: Service, stack: Stack) -> list[Pod]:
    """Return the active pods that a Service selects, whether they are ready or not."""
    return [item for item in _selection(service, stack) if isinstance(item, Pod) and item.is_active]


@once_per_stack
def servers(service: Service, stack: Stack) -> list[Workload]:
    """Return the workloads that serve a Service, or should.

    Jobs, tests and pods that have ended often only share the labels. They count only if nothing
    else does.
    """
    selection = _selection(service, stack)
    serving = [member for member in selection if _serves(member, stack)]
    return list(dict.fromkeys(map(stack.owner, serving or selection)))


def _serves(member: Workload, stack: Stack) -> bool:
    if not isinstance(member, Pod):
        return member.lifetime is Lifetime.ENDLESS
    if stack.owner(member).lifetime is Lifetime.TASK:
        return False
    return member.is_live_pod and member.is_active


def services_of(workload: Workload, stack: Stack) -> list[Service]:
    """Return the Services that a workload serves."""
    return _services_by_server(stack).get(workload, [])


@once_per_stack
def _services_by_server(stack: Stack) -> dict[Workload, list[Service]]:
    index = defaultdict(list)
    for service in stack.services.values():
        for workload in servers(service, stack):
            index[workload].append(service)
    return index


@once_per_stack
def _selection(service: Service, stack: Stack) -> list[Workload]:
    """Return the workloads whose templates a Service selects, and the pods that it selects."""
    if service.is_external:
        return []
    labels = dict(service.spec.selector)
    for kind in WORKLOAD_KINDS:
        for name in kind.service_labels:
            labels.pop(name, None)
    found = with_labels("pod", service.namespace, labels, stack)
    return [workload for workload in found if selects(service, workload)]


def selected(kind: str, selector: str, namespace: str, stack: Stack) -> list[Workload]:
    """Return the workloads that are or create objects of a kind with a selector's labels.

    The list is empty unless the selector has the form `app=db,tier=main`. Others, such as
    `app!=db`, easily match objects outside the files.
    """
    labels = {}
    for requirement in selector.split(","):
        match = _EQUALS.fullmatch(requirement)
        if not match:
            return []
        labels[match[1]] = match[2]
    return list(dict.fromkeys(map(stack.owner, with_labels(kind, namespace, labels, stack))))


def with_labels(kind: str, namespace: str, labels: Labels, stack: Stack) -> list[Workload]:
    """Return the workloads and pods that are or create objects of a kind with some labels.

    The cost depends on the rarest label, not on the size of the stack.
    """
    index = _label_index(kind, stack)
    fewest = index.get((namespace,), [])
    for label in labels.items():
        fewest = min(fewest, index.get((namespace, *label), []), key=len)
    return [item for item in fewest if labels.items() <= _labels_of(kind, item).items()]


@once_per_stack
def _label_index(kind: str, stack: Stack) -> dict[tuple[str, ...], list[Workload]]:
    """Return the workloads and pods by their namespace, and by namespace, label and value."""
    index = defaultdict[tuple[str, ...], list[Workload]](list)
    for workload in dict.fromkeys((*stack.workloads, *stack.pods)):
        for namespace in (ALL_NAMESPACES, workload.namespace):
            index[(namespace,)].append(workload)
            for name, value in _labels_of(kind, workload).items():
                index[namespace, name, value].append(workload)
    return index


def _labels_of(kind: str, workload: Workload) -> Labels:
    """Return the labels of a workload's objects of one kind, if it has any."""
    match kind, workload.lifetime:
        case "pod", Lifetime.TASK:
            return {**workload.labels, **dict.fromkeys(_JOB_LABELS, workload.name)}
        case "pod", _:
            return workload.labels
        # A job without labels gets those of its pods.
        case "job", Lifetime.TASK:
            return workload.metadata.labels or workload.labels
        case "job", Lifetime.SCHEDULE:
            return workload.spec.job_template.metadata.labels or workload.labels
        case workload.reference.kind, Lifetime.ENDLESS:
            return workload.metadata.labels
        case _:
            return {}
