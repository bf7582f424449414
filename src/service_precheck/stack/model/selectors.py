"""Find out which workloads a selector chooses, as in `#selector=` and `kubectl wait -l`."""

from __future__ import annotations

import re
from collections import defaultdict

from service_precheck.kubernetes.objects import Json, part

from .objects import Stack, Workload, once_per_stack

_EQUALS = re.compile(r" *([\w./-]+) *==? *([\w.-]*) *")


def selected(kind: str, selector: str, namespace: str, stack: Stack) -> list[Workload]:
    """Return the workloads that are or create objects of a kind with a selector's labels.

    The list is empty unless the selector has the form `app=db,tier=main`. Others, such as
    `app!=db`, easily match objects outside the files. The namespace "" means all namespaces.
    """
    found = [_EQUALS.fullmatch(requirement) for requirement in selector.split(",")]
    keys = [(kind, namespace, match[1], match[2]) for match in found if match]
    if len(keys) < len(found):
        return []
    fewest, *others = sorted((_index(stack).get(key, {}) for key in keys), key=len)
    return [workload for workload in fewest if all(workload in other for other in others)]


@once_per_stack
def _index(stack: Stack) -> dict[tuple[str, ...], dict[Workload, None]]:
    """Return the workloads for each kind, namespace, label and value."""
    index = defaultdict[tuple[str, ...], dict[Workload, None]](dict)
    for workload in stack.workloads:
        for kind in ("pod", "job", workload.kind.lower()):
            for label, value in _labels(kind, workload).items():
                for namespace in ("", workload.namespace):
                    index[kind, namespace, label, str(value)][workload] = None
    return index


def _labels(kind: str, workload: Workload) -> Json:
    """Return the labels of a workload's objects of one kind, if it has any."""
    if kind == "pod":
        # Kubernetes gives the pods of a job these labels.
        added = ("job-name", "batch.kubernetes.io/job-name") if workload.kind == "Job" else ()
        return {**workload.labels, **dict.fromkeys(added, workload.name)}
    if kind == "job" and workload.kind in ("CronJob", "Job"):
        job = part(workload.manifest, "spec", "jobTemplate") or workload.manifest
        # A job without labels gets those of its pods.
        return part(job, "metadata", "labels") or workload.labels
    if kind == workload.kind.lower() and kind in ("daemonset", "deployment", "statefulset"):
        return part(workload.manifest, "metadata", "labels")
    return {}
