"""Remember why the workloads of a HelmRelease were down, because a rollback deletes the pods."""

from dataclasses import replace

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.answer import Explanation
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import only
from service_precheck.stack.why.search.walk import only_broken

from .release import Release


class Undone:
    """The last cause of each workload, with its log."""

    def __init__(self) -> None:
        self._causes: dict[Workload, Explanation] = {}

    def update(
        self, cluster: Cluster, release: Release, present: list[Explanation]
    ) -> list[Explanation]:
        """Note the present causes. Return the past ones that explain a failure of Flux."""
        broken = {w: item for item in only_broken(present) for w in only(Workload, item.resources)}
        for workload, item in broken.items():
            # Between two crashes and during the rollback, the log may be unavailable.
            if _has_log(item) or not _has_log(self._causes.get(workload, item)):
                self._causes[workload] = item
        failed: set[Reference | None] = {
            hold.resource.reference for hold in release.holds if hold.kind is CauseKind.FLUX
        }
        past = (e for w, e in self._causes.items() if w.applied_by in failed and w not in broken)
        return [_without_pod(cluster, item) for item in dict.fromkeys(past)]


def _has_log(item: Explanation) -> bool:
    return any(step.caption and step.quotes for step in item.steps)


def _without_pod(cluster: Cluster, item: Explanation) -> Explanation:
    """Replace a command that may name a deleted pod."""
    command = cluster.command(item.steps[-1].subject.reference.namespace, "get events")
    return replace(item, cause=replace(item.cause, command=command))
