"""Decide whether a Kubernetes object is ready, by the rules of its kind.

The rules are based on three tools: kubectl (`rollout status` and `wait`), Argo CD (its health
checks), and Flux, which uses kstatus (`sigs.k8s.io/cli-utils/pkg/kstatus`). Where these tools
differ, the strictest rule counts, unless it could make the gate wait forever. For that reason, the
gate does not wait for the following, although the tool in parentheses does:

- updated pods of a DaemonSet with the strategy `OnDelete`, because somebody must delete the old
  pods first (kstatus);
- a report of progress from a deployment that has all its replicas, because a paused deployment
  sends none (kstatus, Argo CD);
- the end of a ready pod that Kubernetes never restarts (Argo CD);
- the external address of a service (Argo CD);
- each listener of a gateway, and the structural schema of a CustomResourceDefinition (Argo CD).

In messages, the text of a verdict follows the name of the object. So it starts with a verb, as in
"is rolled out, with 3 of 3 ...".
"""

from collections.abc import Callable, Iterable

from service_precheck.core.causes import Cause
from service_precheck.core.secrets import printable
from service_precheck.core.text import seconds
from service_precheck.core.verdict import Verdict, ready

from . import custom_resources
from .kinds import Kind, built_in
from .objects import Json, number, part, parts, text
from .status import MAX_REASON_LENGTH, conditions

# `condition` returns this status if a condition describes an older version of the object.
OUTDATED = "outdated"
# It returns this status if the status of a condition is missing or is not a string.
MALFORMED = "malformed"
# These controllers keep their pods running. Such a pod succeeds only if something stops it, such as
# an eviction.
_KEEP_RUNNING = ("DaemonSet", "ReplicaSet", "ReplicationController", "StatefulSet")
# The status of these kinds counts only after their controller has seen the newest version.
_ROLLED_OUT = ("daemonset", "deployment", "replicaset", "replicationcontroller", "statefulset")
_REMOVE_TTL = (
    "remove ttlSecondsAfterFinished from the job, "
    "or pods that start after its deletion wait for ever"
)
# In these groups, an object without a status is mere configuration, such as a PriorityClass.
_BUILT_IN_GROUPS = (
    "admissionregistration.k8s.io",
    "coordination.k8s.io",
    "networking.k8s.io",
    "node.k8s.io",
    "resource.k8s.io",
    "scheduling.k8s.io",
    "storage.k8s.io",
)


def has_rule(kind: Kind) -> bool:
    """Return whether this kind has a rule for readiness. If not, objects must only exist."""
    known = built_in(f"{kind.plural}.{kind.group}")
    return known is None or known.name in _RULES


def judge(kind: Kind, resource: Json) -> Verdict:
    """Return the verdict on an object. Only a job that has ended has a final verdict."""
    known = built_in(f"{kind.plural}.{kind.group}")
    if known is None and (kind.group not in _BUILT_IN_GROUPS or "status" in resource):
        return custom_resources.judge(kind, resource)
    generation = number(resource, "metadata", "generation")
    if kind.name in _ROLLED_OUT and generation > number(resource, "status", "observedGeneration"):
        return _not_ready("has changes that its controller has not processed yet")
    rule = _RULES.get(kind.name)
    return rule(resource) if rule else ready("exists")


def is_past_deadline(deployment: Json) -> bool:
    """Return True if the newest rollout has made no progress for `progressDeadlineSeconds`."""
    current = (item for item in conditions(deployment) if not item.is_outdated)
    states = ((item.type, item.status, item.reason) for item in current)
    return ("Progressing", "False", "ProgressDeadlineExceeded") in states


def condition(resource: Json, name: str) -> tuple[str, str]:
    """Return the status of a condition and its "Reason: message", or two empty texts.

    The status is `OUTDATED` or `MALFORMED` if the condition does not count.
    """
    for found in conditions(resource):
        if found.type.lower() == name.lower():
            if found.is_outdated:
                return OUTDATED, "the condition describes an older version of the object"
            if not found.status:
                return MALFORMED, 'the status of the condition must be a string such as "True"'
            return printable(found.status, 40), found.explanation
    return "", ""


def _not_ready(seen: str, reason: str = "") -> Verdict:
    return Verdict(Cause.NOT_READY, f"{seen} ({reason})" if reason else seen)


def _rolling(state: str, reason: str = "") -> Verdict:
    return _not_ready(f"is rolling out, with {state}", reason)


def _counts(resource: Json, *names: str) -> list[int]:
    return [number(resource, "status", name) for name in names]


def _phase(resource: Json) -> str:
    return printable(text(resource, "status", "phase"), 60) or "new"


def _pod(pod: Json) -> Verdict:
    phase = _phase(pod)
    if phase == "Succeeded":
        for owner in parts(pod, "metadata", "ownerReferences"):
            if (kind := text(owner, "kind")) in _KEEP_RUNNING:
                return _not_ready(f"has stopped, so its {kind} must replace it")
        return ready("has succeeded")
    if phase == "Failed":
        why = text(pod, "status", "message") or text(pod, "status", "reason")
        detail = f": {printable(why, MAX_REASON_LENGTH)}" if why else ""
        return _not_ready(f"has failed{detail}")
    status, reason = condition(pod, "Ready")
    if status == "True":
        return ready("is ready")
    verdict = _not_ready(f"is {phase}{', but not ready' if phase == 'Running' else ''}", reason)
    for field in ("initContainerStatuses", "containerStatuses"):
        for container in parts(pod, "status", field):
            if why := printable(text(container, "state", "waiting", "reason"), 60):
                name = printable(text(container, "name"), 63)
                return _not_ready(f"{verdict.seen}; container {name} is waiting: {why}")
    return verdict


def _deployment(deployment: Json) -> Verdict:
    wanted = number(deployment, "spec", "replicas", default=1)
    total, updated = _counts(deployment, "replicas", "updatedReplicas")
    available = number(deployment, "status", "availableReplicas")
    status, reason = condition(deployment, "Progressing")
    why = reason if status == "False" else ""
    if updated < wanted:
        return _rolling(f"{updated} of {wanted} replicas updated", why)
    # Some replicas are old, or there are too many after scaling down.
    if total > wanted:
        return _rolling(f"{total} replicas instead of {wanted}", why)
    if available < updated:
        return _rolling(f"{available} of {updated} replicas available", why)
    if status == "False":
        return _not_ready("has all its replicas, but reports no progress", why)
    return ready(f"is rolled out, with {available} of {wanted} replicas available")


def _statefulset(statefulset: Json) -> Verdict:
    spec, status = part(statefulset, "spec"), part(statefulset, "status")
    wanted = number(spec, "replicas", default=1)
    total, count, updated = _counts(statefulset, "replicas", "readyReplicas", "updatedReplicas")
    if count < wanted:
        return _rolling(f"{count} of {wanted} replicas ready")
    # Without `minReadySeconds`, every ready replica is available. Old clusters have neither field.
    available = number(status, "availableReplicas")
    if number(spec, "minReadySeconds") and available < wanted:
        return _rolling(f"{available} of {wanted} replicas available")
    if total > wanted:
        return _rolling(f"{total} replicas instead of {wanted}")
    if text(spec, "updateStrategy", "type") == "OnDelete":
        return ready(f"has {count} of {wanted} replicas ready")
    kept = number(spec, "updateStrategy", "rollingUpdate", "partition")
    if updated < wanted - kept:
        return _rolling(f"{updated} of {wanted - kept} replicas updated")
    old, new = text(status, "currentRevision"), text(status, "updateRevision")
    if not kept and old != new:
        revisions = f"{printable(old, 80)} to {printable(new, 80)}"
        return _not_ready(f"is rolling out from revision {revisions}")
    return ready(f"is rolled out, with {count} of {wanted} replicas ready")


def _daemonset(daemonset: Json) -> Verdict:
    names = "desiredNumberScheduled", "updatedNumberScheduled", "numberAvailable"
    wanted, updated, available = _counts(daemonset, *names)
    if text(daemonset, "spec", "updateStrategy", "type") != "OnDelete" and updated < wanted:
        return _rolling(f"{updated} of {wanted} pods updated")
    if available < wanted:
        return _rolling(f"{available} of {wanted} pods available")
    return ready(f"is rolled out, with {available} of {wanted} pods available")


def _replicaset(replicaset: Json) -> Verdict:
    wanted = number(replicaset, "spec", "replicas", default=1)
    names = "replicas", "fullyLabeledReplicas", "availableReplicas"
    total, labeled, available = _counts(replicaset, *names)
    status, reason = condition(replicaset, "ReplicaFailure")
    if status == "True":
        return _not_ready("cannot create or delete replicas", reason)
    if labeled < wanted:
        return _not_ready(f"has {labeled} of {wanted} replicas with the labels of its template")
    if available < wanted:
        return _not_ready(f"has {available} of {wanted} replicas available")
    if total > wanted:
        return _not_ready(f"has {total} replicas instead of {wanted}")
    return ready(f"has {available} of {wanted} replicas available")


def _job(job: Json) -> Verdict:
    lifetime = number(job, "spec", "ttlSecondsAfterFinished", default=-1)
    if condition(job, "Complete")[0] == "True":
        until = f", but Kubernetes deletes it {seconds(lifetime)} after it finishes"
        return Verdict(None, f"is complete{until if lifetime >= 0 else ''}", final=True)
    # FailureTarget means that the job has failed, but its pods are still being terminated.
    for name, final in (("Failed", True), ("FailureTarget", False)):
        status, reason = condition(job, name)
        if status == "True":
            return Verdict(Cause.FAILED, f"has failed ({reason})", final=final)
    if part(job, "spec").get("suspend") is True:
        return _not_ready("is suspended")
    active, failed, done = _counts(job, "active", "failed", "succeeded")
    seen = "has no pods yet"
    if active or failed:
        seen = f"is running, with {active} active and {failed} failed pods"
    # The controller lists a pod as uncounted for a moment, before it counts the pod.
    elif done or any(part(job, "status", "uncountedTerminatedPods").values()):
        seen = "is not complete yet, and has no active pods"
    return Verdict(Cause.NOT_READY, seen, _REMOVE_TTL if lifetime >= 0 else "")


def _claim(claim: Json) -> Verdict:
    phase = _phase(claim)
    return ready("is bound") if phase == "Bound" else _not_ready(f"is {phase}, not bound")


def _volume(volume: Json) -> Verdict:
    return ready("is available") if _phase(volume) == "Available" else _claim(volume)


def _addresses(addresses: Iterable[str], reason: str = "") -> Verdict:
    if found := list(filter(None, addresses)):
        return ready(f"has the address {printable(', '.join(found[:3]), MAX_REASON_LENGTH)}")
    return _not_ready("has no address yet", reason)


def _ingress(ingress: Json) -> Verdict:
    addresses = parts(ingress, "status", "loadBalancer", "ingress")
    return _addresses(text(address, "ip") or text(address, "hostname") for address in addresses)


def _gateway(gateway: Json) -> Verdict:
    status, reason = condition(gateway, "Programmed")
    if status not in ("True", ""):
        return _not_ready("is not programmed", reason)
    addresses = parts(gateway, "status", "addresses")
    return _addresses((text(address, "value") for address in addresses), reason)


def _definition(resource: Json) -> Verdict:
    status, reason = condition(resource, "NamesAccepted")
    if status == "False":
        return _not_ready("has names that the API server does not accept", reason)
    status, reason = condition(resource, "Established")
    return ready("is established") if status == "True" else _not_ready("is not established", reason)


def _namespace(resource: Json) -> Verdict:
    phase = _phase(resource)
    return ready("is active") if phase == "Active" else _not_ready(f"is {phase}")


def _node(node: Json) -> Verdict:
    status, reason = condition(node, "Ready")
    return ready("is ready") if status == "True" else _not_ready("is not ready", reason)


_RULES: dict[str, Callable[[Json], Verdict]] = {
    "pod": _pod,
    "deployment": _deployment,
    "statefulset": _statefulset,
    "daemonset": _daemonset,
    "replicaset": _replicaset,
    "replicationcontroller": _replicaset,
    "job": _job,
    "persistentvolumeclaim": _claim,
    "persistentvolume": _volume,
    "ingress": _ingress,
    "gateway": _gateway,
    "customresourcedefinition": _definition,
    "namespace": _namespace,
    "node": _node,
}
