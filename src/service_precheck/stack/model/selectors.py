"""Find out which workloads a `kube:` target chooses with `#selector=`."""

from __future__ import annotations

import re
from collections.abc import Iterable

from service_precheck.kubernetes.objects import Json, part

from .objects import Workload

_EQUALS = re.compile(r" *([\w./-]+) *==? *([\w.-]*) *")


def selected(kind: str, selector: str, workloads: Iterable[Workload]) -> list[Workload]:
    """Return the workloads that are or create objects of a kind with a selector's labels.

    The list is empty unless the selector has the form `app=db,tier=main`. Others, such as
    `app!=db`, easily match objects outside the files.
    """
    found = [_EQUALS.fullmatch(requirement) for requirement in selector.split(",")]
    return [
        workload
        for workload in workloads
        if all(
            candidate and _labels(kind, workload).get(candidate[1]) == candidate[2]
            for candidate in found
        )
    ]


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
