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

from __future__ import annotations

from collections.abc import Callable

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
    """Return whether there is a rule for the readiness of this kind.

    Without a rule, objects are ready as soon as they exist.
    """
    known = built_in(f"{kind.plural}.{kind.group}")
    return known is None or known.name in _RULES


def judge(kind: Kind, resource: Json) -> Verdict:
    """Return the verdict on an object. Only a job that has ended has a final verdict."""
    known = built_in(f"{kind.plural}.{kind.group}")
    if known is None and (kind.group not in _BUILT_IN_GROUPS or "status" in resource):
        return custom_resources.judge(kind, resource)
    rule = _RULES.get(kind.name)
    return rule(resource) if rule else ready("exists")


def is_past_deadline(deployment: Json) -> bool:
    """Return True if the newest rollout has made no progress for `progressDeadlineSeconds`."""
    return any(
        (item.type, item.status, item.reason)
        == ("Progressing", "False", "ProgressDeadlineExceeded")
        for item in conditions(deployment)
        if not item.is_outdated
    )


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


def _not_ready(seen: str) -> Verdict:
    return Verdict(Cause.NOT_READY, seen)


def _behind(resource: Json) -> Verdict | None:
    """Return "not ready" if the controller has not processed the newest version, else None."""
    if number(resource, "metadata", "generation") > number(
        resource, "status", "observedGeneration"
    ):
        return _not_ready("has changes that its controller has not processed yet")
    return None


def _pod(pod: Json) -> Verdict:
    phase = text(pod, "status", "phase")
    if phase == "Succeeded":
        for owner in parts(pod, "metadata", "ownerReferences"):
            if (kind := text(owner, "kind")) in _KEEP_RUNNING:
                return _not_ready(f"has stopped, so its {kind} must replace it")
        return ready("has succeeded")
    if phase == "Failed":
        why = text(pod, "status", "message") or text(pod, "status", "reason")
        return _not_ready(f"has failed{why and f': {printable(why, MAX_REASON_LENGTH)}'}")
    status, reason = condition(pod, "Ready")
    if status == "True":
        return ready("is ready")
    waiting = ""
    for kind in ("initContainerStatuses", "containerStatuses"):
        for container in parts(pod, "status", kind):
            why = text(container, "state", "waiting", "reason")
            if why and not waiting:
                waiting = (
                    f"; container {printable(text(container, 'name'), 63)} is waiting: "
                    f"{printable(why, 60)}"
                )
    state = "Running, but not ready" if phase == "Running" else printable(phase, 60) or "new"
    return _not_ready(f"is {state}{reason and f' ({reason})'}{waiting}")


def _deployment(deployment: Json) -> Verdict:
    if behind := _behind(deployment):
        return behind
    wanted = number(deployment, "spec", "replicas", default=1)
    total, updated, available = (
        number(deployment, "status", name)
        for name in ("replicas", "updatedReplicas", "availableReplicas")
    )
    status, reason = condition(deployment, "Progressing")
    why = f" ({reason})" if status == "False" else ""
    if updated < wanted:
        return _not_ready(f"is rolling out, with {updated} of {wanted} replicas updated{why}")
    # Some replicas are old, or there are too many after scaling down.
    if total > wanted:
        return _not_ready(f"is rolling out, with {total} replicas instead of {wanted}{why}")
    if available < updated:
        return _not_ready(f"is rolling out, with {available} of {updated} replicas available{why}")
    if why:
        return _not_ready(f"has all its replicas, but reports no progress{why}")
    return ready(f"is rolled out, with {available} of {wanted} replicas available")


def _statefulset(statefulset: Json) -> Verdict:
    if behind := _behind(statefulset):
        return behind
    wanted = number(statefulset, "spec", "replicas", default=1)
    total, ready_count, updated = (
        number(statefulset, "status", name)
        for name in ("replicas", "readyReplicas", "updatedReplicas")
    )
    if ready_count < wanted:
        return _not_ready(f"is rolling out, with {ready_count} of {wanted} replicas ready")
    # Without `minReadySeconds`, every ready replica is available. Old clusters have neither field.
    available = number(statefulset, "status", "availableReplicas")
    if number(statefulset, "spec", "minReadySeconds") and available < wanted:
        return _not_ready(f"is rolling out, with {available} of {wanted} replicas available")
    if total > wanted:
        return _not_ready(f"is rolling out, with {total} replicas instead of {wanted}")
    if text(statefulset, "spec", "updateStrategy", "type") == "OnDelete":
        return ready(f"has {ready_count} of {wanted} replicas ready")
    kept = number(statefulset, "spec", "updateStrategy", "rollingUpdate", "partition")
    if updated < wanted - kept:
        return _not_ready(f"is rolling out, with {updated} of {wanted - kept} replicas updated")
    newest, now = (text(statefulset, "status", n) for n in ("updateRevision", "currentRevision"))
    if not kept and newest != now:
        return _not_ready(
            f"is rolling out from revision {printable(now, 80)} to {printable(newest, 80)}"
        )
    return ready(f"is rolled out, with {ready_count} of {wanted} replicas ready")


def _daemonset(daemonset: Json) -> Verdict:
    if behind := _behind(daemonset):
        return behind
    wanted, updated, available = (
        number(daemonset, "status", name)
        for name in ("desiredNumberScheduled", "updatedNumberScheduled", "numberAvailable")
    )
    if text(daemonset, "spec", "updateStrategy", "type") != "OnDelete" and updated < wanted:
        return _not_ready(f"is rolling out, with {updated} of {wanted} pods updated")
    if available < wanted:
        return _not_ready(f"is rolling out, with {available} of {wanted} pods available")
    return ready(f"is rolled out, with {available} of {wanted} pods available")


def _replicaset(replicaset: Json) -> Verdict:
    if behind := _behind(replicaset):
        return behind
    wanted = number(replicaset, "spec", "replicas", default=1)
    total, labeled, available = (
        number(replicaset, "status", name)
        for name in ("replicas", "fullyLabeledReplicas", "availableReplicas")
    )
    status, reason = condition(replicaset, "ReplicaFailure")
    if status == "True":
        return _not_ready(f"cannot create or delete replicas ({reason})")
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
        until = f", but Kubernetes deletes it {seconds(lifetime)} after its end"
        return Verdict(None, f"is complete{until if lifetime >= 0 else ''}", final=True)
    # FailureTarget means that the job has failed, but its pods are still being terminated.
    for name, final in (("Failed", True), ("FailureTarget", False)):
        status, reason = condition(job, name)
        if status == "True":
            return Verdict(Cause.FAILED, f"has failed ({reason})", final=final)
    if part(job, "spec").get("suspend") is True:
        return _not_ready("is suspended")
    active, failed = (number(job, "status", name) for name in ("active", "failed"))
    seen = f"is running, with {active} active and {failed} failed pods"
    if not (active or failed):
        done = number(job, "status", "succeeded")
        # The controller lists a pod here for a moment, before it counts the pod.
        uncounted = any(part(job, "status", "uncountedTerminatedPods").values())
        seen = (
            "is not complete yet, and has no active pods"
            if done or uncounted
            else "has no pods yet"
        )
    hint = (
        "remove ttlSecondsAfterFinished from the job, or pods that start after its deletion wait "
        "for ever"
    )
    return Verdict(Cause.NOT_READY, seen, hint if lifetime >= 0 else "")


def _claim(claim: Json) -> Verdict:
    phase = text(claim, "status", "phase")
    if phase == "Bound":
        return ready("is bound")
    return _not_ready(f"is {printable(phase, 60) or 'new'}, not bound")


def _volume(volume: Json) -> Verdict:
    phase = text(volume, "status", "phase")
    return ready("is available") if phase == "Available" else _claim(volume)


def _addresses(found: list[str], reason: str = "") -> Verdict:
    if found:
        return ready(f"has the address {printable(', '.join(found[:3]), MAX_REASON_LENGTH)}")
    return _not_ready(f"has no address yet{reason and f' ({reason})'}")


def _ingress(ingress: Json) -> Verdict:
    addresses = parts(ingress, "status", "loadBalancer", "ingress")
    return _addresses(
        [
            found
            for address in addresses
            if (found := text(address, "ip") or text(address, "hostname"))
        ]
    )


def _gateway(gateway: Json) -> Verdict:
    status, reason = condition(gateway, "Programmed")
    if status not in ("True", ""):
        return _not_ready(f"is not programmed{reason and f' ({reason})'}")
    addresses = parts(gateway, "status", "addresses")
    return _addresses([found for address in addresses if (found := text(address, "value"))], reason)


def _definition(resource: Json) -> Verdict:
    status, reason = condition(resource, "NamesAccepted")
    if status == "False":
        return _not_ready(
            f"has names that the API server does not accept{reason and f' ({reason})'}"
        )
    status, reason = condition(resource, "Established")
    if status == "True":
        return ready("is established")
    return _not_ready(f"is not established{reason and f' ({reason})'}")


def _namespace(resource: Json) -> Verdict:
    phase = text(resource, "status", "phase")
    return (
        ready("is active")
        if phase == "Active"
        else _not_ready(f"is {printable(phase, 60) or 'new'}")
    )


def _node(node: Json) -> Verdict:
    status, reason = condition(node, "Ready")
    if status == "True":
        return ready("is ready")
    return _not_ready(f"is not ready{reason and f' ({reason})'}")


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
