"""Find out why the attempts of a job have failed."""

from dataclasses import replace

from service_precheck.stack.model.api.meta import Condition
from service_precheck.stack.model.objects.base import HOOK
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Where, Workload
from service_precheck.stack.model.start.orders import ARGO_HOOK
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Diagnosis, Step, Subject
from service_precheck.stack.why.answer.words import times
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer, containers_of
from service_precheck.stack.why.logs.quotes import connection_errors
from service_precheck.stack.why.pods.crashes import CrashedContainer
from service_precheck.stack.why.pods.pending import PendingPod

from .pod import crash_steps

# With more successes than this for each failure, a job with many completions is on its way.
_SUCCESSES_PER_FAILURE = 10


class JobAttempts:
    """Explains the past attempts of a job. `pods` has the newest first."""

    def __init__(self, cluster: Cluster, job: Workload, pods: list[Pod]) -> None:
        self._cluster = cluster
        self._job = job
        self._pods = pods
        self._end = _final_failure(job)
        self._containers: list[LiveContainer] = []
        for pod in pods:
            self._containers += containers_of(pod)
        self._failed = list(filter(_has_failed, self._containers))

    @property
    def keep_failing(self) -> bool:
        """True if the failures matter more than the present attempt."""
        if self._end:
            return True
        status = self._job.status
        if status.succeeded:
            return False
        if any(pod.is_active for pod in self._pods):
            return status.failed > 1
        return status.failed > 0

    @property
    def include_a_failure(self) -> bool:
        """True if at least one attempt has failed."""
        return bool(self._job.status.failed or self._failed)

    def failure_steps(self) -> list[Step]:
        """Return why the job has failed, or keeps failing."""
        cause = self._failure()
        if self._pods and self._pods[0].was_stopped:
            eviction = PendingPod(self._cluster, self._pods[0]).down_as_a_whole()
            return [replace(eviction, to=cause)]
        for container in self._containers:
            if container.is_crashing(self._cluster.now):
                return self._after_crash(container)
        return [self._status_step(cause)]

    def _after_crash(self, container: LiveContainer) -> list[Step]:
        source = str(self._job) if len(self._pods) == 1 else container.pod.name
        logs = self._cluster.command(self._job.namespace, f"logs {source} -c {container.name}")
        cause = replace(self._failure(), command=logs)
        if self._end and self._end.reason == "DeadlineExceeded":
            return [self._status_step(cause)]
        steps = crash_steps(self._cluster, container)
        deeper = [step for step in steps if step.kind not in (CauseKind.BACK_OFF, CauseKind.CRASH)]
        if not deeper:
            crashed = CrashedContainer(self._cluster, container)
            step = replace(crashed.step(), to=cause)
            if self._end or connection_errors(crashed.last_log()):
                return [step]
            # As for any crash, only a new failure counts. A running attempt may still succeed.
            is_trying = any(item.running_since for item in self._containers)
            tried = 0 if is_trying else container.end.started_at or container.ended
            return [replace(step, to=cause.with_reason(Reason.FAILING_JOB)).as_of(tried)]
        if self._end:
            # Something else has made the job fail, but somebody must also create it again.
            deeper.append(self._status_step(cause))
        return deeper

    def _failure(self) -> Diagnosis:
        if self._end is None:
            return self._cause("keeps failing")
        if ARGO_HOOK in self._job.annotations:
            return self._cause("has failed", "then fix the cause, and sync again")
        if HOOK in self._job.annotations:
            return self._cause("has failed", "then fix the cause, and run Helm again")
        return self._cause(
            "has failed and will not be retried", "then fix the cause, and recreate the job"
        )

    def _status_step(self, cause: Diagnosis) -> Step:
        quote = f"{self._job.status.failed} pods have failed"
        if self._end:
            quote = f"{self._end.reason}: {self._end.message}"
        return Step(Subject(self._job), "has failed", cause, (quote,))

    def retry_step(self) -> Step:
        """Return how the last failed attempt of the running job has ended."""
        status = self._job.status
        # With restartPolicy: OnFailure, the attempts are restarts within one pod.
        count = status.failed + sum(container.restarts for container in self._failed)
        cause = self._cause(f"has already failed {times(count)}, and is retrying")
        if status.succeeded > _SUCCESSES_PER_FAILURE * count:
            cause = replace(cause, kind=CauseKind.STARTING, objects=())
        if not self._failed:
            return Step(Subject(self._job), "has lost a pod", cause)
        crash = CrashedContainer(self._cluster, self._failed[0]).step()
        assert isinstance(crash.to, Diagnosis)
        cause = replace(cause, command=crash.to.command, advice=crash.to.advice)
        return replace(crash, to=cause)

    def _cause(self, state: str, advice: str = "") -> Diagnosis:
        sentence = f"the job {self._cluster.called(self._job)} {state}"
        cause = self._cluster.blame(CauseKind.JOB, self._job, sentence, advice)
        return cause.with_reason(Reason.FAILED_JOB) if self._end else cause


def _final_failure(job: Workload) -> Condition | None:
    """Return the condition which shows that a job has given up, or None."""
    for name in ("Failed", "FailureTarget"):
        if job.condition(name).is_true:
            return job.condition(name)
    return None


def _has_failed(container: LiveContainer) -> bool:
    # The kubelet ends a sidecar with a signal, even after a success.
    return container.where is not Where.SIDECAR and container.exit_code != 0
