"""Look at the cluster once: find the workloads of a release that are down, and their causes."""

import math
from collections.abc import Mapping
from dataclasses import dataclass, replace

from service_precheck.stack.inputs.requests import Source
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.answer import Answer, Explanation
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Diagnosis, Named, Step, Subject
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.search.search import about_workloads
from service_precheck.stack.why.search.walk import find_causes

from .readiness import up_at
from .release import Release, job_end


@dataclass(frozen=True)
class Look:
    """A release at one moment.

    present: its workloads that exist.
    down: those that are not up, with the deleted ones.
    explanations: their causes. `own` are those among them that `why` does not know.
    up_at: the time at which the next workload is up, unless it crashes. It may be infinite.
    """

    cluster: Cluster
    release: Release
    present: list[Workload]
    down: list[Named]
    explanations: list[Explanation]
    own: list[Explanation]
    up_at: float

    def answer(self) -> Answer:
        """Return `why`'s full answer about the release. This may need further requests."""
        cluster, everything = self.cluster, self.release.workloads
        answer = about_workloads(cluster, self.present)
        # A workload that only needs to run a little longer matters only if nothing else does.
        own = [e for e in self.own if e.cause.kind is not CauseKind.STARTING]
        explanations = (*own, *answer.explanations) or tuple(self.explanations)
        ready_pods = dict(zip(answer.down, answer.ready_pods, strict=True))
        return replace(
            answer,
            name=everything[0].name if len(everything) == 1 else "",
            resources=tuple(cluster.stack.get(item) or item for item in everything),
            down=tuple(self.down),
            ready_pods=tuple(ready_pods.get(item, 0) for item in self.down),
            explanations=explanations,
        )


class Looker:
    """Looks at a release again and again. `last_seen` is as in `Changes`."""

    def __init__(
        self,
        source: Source,
        release: Release,
        last_seen: Mapping[Reference, Workload],
        *,
        logs: bool,
    ) -> None:
        self._source = source
        self._release = release
        self._last_seen = last_seen
        self._logs = logs
        # `ttlSecondsAfterFinished` has deleted these Jobs after their success.
        self._completed: set[Reference] = set()

    def look(self) -> Look:
        """Read the cluster. Raises UsageError."""
        home, *others = self._release.namespaces
        # The commands in an answer need no -n for the default namespace.
        home = "" if home == self._source.namespace else home
        cluster = Cluster(self._source, home, logs=self._logs, further_namespaces=others)
        present, own = [], []
        for reference in self._release.workloads:
            workload = cluster.stack.get(reference)
            if isinstance(workload, Workload):
                present.append(workload)
            elif explanation := self._why_deleted(cluster, reference):
                own.append(explanation)

        times = {workload: up_at(cluster, workload) for workload in present}
        down = [workload for workload in present if times[workload] > cluster.now]
        deleted = [explanation.resources[0] for explanation in own]
        stuck = [workload for workload in down if not cluster.is_up(workload)]
        own += (_on_trial(cluster, workload) for workload in down if workload not in stuck)
        found = find_causes(cluster, lambda walk: walk.from_topic(stuck)) if stuck else []
        soonest = min((times[workload] for workload in down), default=math.inf)
        return Look(cluster, self._release, present, [*deleted, *down], found + own, own, soonest)

    def _why_deleted(self, cluster: Cluster, workload: Reference) -> Explanation | None:
        """Return None for a Job that has succeeded."""
        last = self._last_seen.get(workload)
        is_job = workload.kind == "job"
        if workload in self._completed or (is_job and last and last.verdict.ready):
            return None
        end = job_end(self._source, workload) if is_job else None
        if end and end.reason == "Completed":
            self._completed.add(workload)
            return None
        name = f"the {workload.kind} {cluster.called(workload)}"
        command = cluster.command(workload.namespace, "get events")
        if end:
            advice = "to keep its log, raise ttlSecondsAfterFinished"
            cause = Diagnosis(CauseKind.JOB, f"{name} has failed", (workload,), command, advice)
            cause = cause.with_reason(Reason.FAILED_JOB)
            return _explanation(workload, "has failed, and is deleted now", cause, end.message)
        cause = Diagnosis(CauseKind.MISSING, f"{name} has been deleted", (workload,), command)
        return _explanation(workload, "no longer exists", cause.with_reason(Reason.MISSING))


def _on_trial(cluster: Cluster, workload: Workload) -> Explanation:
    sentence = f"{cluster.called(workload)} is ready, but must keep running a little longer"
    cause = Diagnosis(CauseKind.STARTING, sentence, (), cluster.describe_command(workload))
    return _explanation(workload, "has no readiness probe, or has crashed before", cause)


def _explanation(workload: Named, words: str, cause: Diagnosis, *quotes: str) -> Explanation:
    return Explanation(cause, (Step(Subject(workload), words, cause, quotes),))
