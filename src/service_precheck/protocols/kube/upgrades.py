"""Add the facts to a verdict which show that a wait may be wrong during an upgrade."""

import time
from datetime import datetime

from service_precheck.core.secrets import printable
from service_precheck.core.text import counted, duration
from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes.kinds import Kind, is_always_served
from service_precheck.kubernetes.objects import Json, number, text, values_at

# The field of the status in which each kind counts its ready pods, of any version.
_READY_PODS = {
    "daemonset": "numberReady",
    "deployment": "readyReplicas",
    "statefulset": "readyReplicas",
}


def with_age(verdict: Verdict, job: Json) -> Verdict:
    """Add when a job has ended. An old one may belong to an earlier release."""
    try:
        ended = datetime.fromisoformat(text(job, "status", "completionTime")).timestamp()
    except ValueError, OverflowError:
        return verdict
    # The monitor keeps this verdict, so "ago" would become wrong.
    age = f"it ended {duration(time.time() - ended)} before this check"
    return verdict.replace(seen=f"{verdict.seen}; {age}")


def with_rollout_command(verdict: Verdict, kind: Kind, resource: Json) -> Verdict:
    """Add the command that finds the cause. A workload's own status rarely shows it."""
    if kind.name not in ("daemonset", "deployment", "job", "statefulset") or not is_always_served(
        kind
    ):
        return verdict
    name, namespace = (
        printable(text(resource, "metadata", key), 253) for key in ("name", "namespace")
    )
    return verdict.replace(
        hint=f"to find the cause, run precheck rollout {kind.name}/{name} -n {namespace}"
    )


def with_serving_pods(verdict: Verdict, kind: str, workload: Json, path: str) -> Verdict:
    """Add that an unready workload serves, if it does. `path` is `[NAMESPACE/]KIND/NAME`."""
    field = _READY_PODS.get(kind)
    if field is None:
        return verdict
    count = number(workload, "status", field)
    if count < 1:
        return verdict
    seen = f"{verdict.seen}; meanwhile, it serves with {counted(count, 'ready pod')}"
    # Unlike a Service, this target needs neither another name nor another permission.
    safe = f"kube://{printable(path, 400)}#jsonpath=.status.{field}:>0"
    hint = (
        f"if one ready pod of any version is enough, wait for its Service, or write {safe}, "
        "which no longer checks the rollout"
    )
    return verdict.replace(seen=seen, hint=hint, urgent=True)


def with_serving_primary(verdict: Verdict, cluster: Json) -> Verdict:
    """Add that an unready cluster of CloudNativePG serves, if its primary does."""
    primary = text(cluster, "status", "currentPrimary")
    is_settled = primary == text(cluster, "status", "targetPrimary")
    if not is_settled or primary not in values_at(cluster, "status.instancesStatus.healthy.*"):
        return verdict
    seen = f"{verdict.seen}; meanwhile, it serves with its primary {printable(primary, 80)}"
    service = printable(text(cluster, "metadata", "name"), 80) + "-rw"
    hint = (
        f"if the primary is enough, wait for the application's URL or for postgresql://{service}, "
        "which no longer check the replicas"
    )
    return verdict.replace(seen=seen, hint=hint, urgent=True)
