"""Find out what keeps one workload from being up.

A pod's containers are examined in the order of their start.
"""

from dataclasses import replace

from service_precheck.stack.model.needs.waits import waits
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Inactivity, Workload
from service_precheck.stack.why.answer.steps import Diagnosis, Step, Subject, is_job
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import times
from service_precheck.stack.why.logs.quotes import complaints, fails_to_connect
from service_precheck.stack.why.pods.pending import PendingPod, rejected
from service_precheck.stack.why.pods.started import WITHOUT_WORDS, StartedContainer
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import (
    LiveContainer,
    containers_of,
    is_in_newest_replica_set,
    main_containers,
)
from service_precheck.stack.why.traffic.client_errors import not_listening
from service_precheck.stack.why.traffic.services import outdated
from service_precheck.stack.why.waits import gates, monitors, programs
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target

# The pods of a workload are usually alike. The search examines at most this many that differ.
MAX_PODS = 3
_RESUME = '{"spec":{"suspend":false}}'


def workload_steps(cluster: Cluster, workload: Workload, pod_name: str) -> list[Step]:
    """Return the first steps towards the causes of a workload that is not up, at least one.

    `pod_name` names the only pod to examine, or is "".
    """
    subject = Subject(workload, pod_name)
    if workload.inactivity:
        return [_off(cluster, workload, workload.inactivity)]
    pods = [pod for pod in cluster.stack.pods_of(workload) if subject.pod in ("", pod.name)]
    if not is_job(workload):
        return _present_steps(cluster, workload, subject, pods)
    if found := _failed_job(cluster, workload, pods):
        return found
    found = _present_steps(cluster, workload, subject, pods)
    is_only_slow = all(step.kind == Trouble.STARTING for step in found)
    return (_failed_attempt(cluster, workload, pods) if is_only_slow else []) or found


def _present_steps(
    cluster: Cluster, workload: Workload, subject: Subject, pods: list[Pod]
) -> list[Step]:
    """Return what is in the way of the pods that a subject has now, or should have."""
    # A StatefulSet does not replace a pod before it is gone, and nothing replaces a single pod.
    if not subject.pod and not isinstance(workload, Pod):
        pods = cluster.current_pods(workload)
    down = [pod for pod in pods if is_job(workload) or not cluster.is_ready(pod)]
    # During a rollout, the pods with the old template are about to go.
    down = [pod for pod in down if pod.revision == pods[0].revision] or down
    if different := list({_state(pod): pod for pod in reversed(down)}.values()):
        found = [step for pod in different[:MAX_PODS] for step in _pod(cluster, pod)]
        return _if_outdated(cluster, workload, subject, different[0], found)
    if pods and (subject.pod or cluster.is_up(workload)):
        return _ready_too_early(cluster, pods[0])
    return [_without_pods(cluster, workload, subject)]


def _state(pod: Pod) -> tuple[object, ...]:
    """Return a value that is the same for pods that probably have the same problem."""
    states = (
        (item.holds_back, item.is_ready, item.exit_code, bool(item.ended))
        for item in containers_of(pod)
    )
    return bool(pod.node), *states


def _if_outdated(
    cluster: Cluster, workload: Workload, subject: Subject, pod: Pod, found: list[Step]
) -> list[Step]:
    """Lead the steps of a broken pod with an old template to the reason why it still exists."""
    if not _is_left_over(cluster, workload, subject, pod):
        return found
    # A slow pod needs only time, and deleting a pod does not help if its node is lost.
    lasting: list[Trouble | None] = [Trouble.STARTING, Trouble.NODE]
    if _awaited(cluster, pod) <= _awaited(cluster, workload):
        # Another workload that is down remains the cause, because a new pod would wait, too.
        lasting.append(None)
    if all(step.kind in lasting for step in found):
        return found
    # A StatefulSet replaces a pod only after it has become ready, so somebody must delete the pod.
    if workload.traits.numbers_pods or _updates_on_delete(workload):
        state = f"still has the old template of its {workload.kind}"
        cause = outdated(cluster, pod, state, "template")
        return [step if step.kind in lasting else replace(step, to=cause) for step in found]
    rollout = _without_pods(cluster, workload, subject)

    def redirected(step: Step) -> Step:
        return Step(subject, f"has an old pod that {step.full_text}", rollout.to, step.quotes)

    return [*(step if step.kind in lasting else redirected(step) for step in found), rollout]


def _is_left_over(cluster: Cluster, workload: Workload, subject: Subject, pod: Pod) -> bool:
    """Return True if a pod has an old template, and its workload has not created a replacement."""
    status = workload.status
    if workload.traits.numbers_pods:
        kept = workload.spec.update_strategy.rolling_update.partition
        is_new = status.update_revision in ("", pod.revision)
        return not is_new and pod.name not in workload.pod_names[:kept]
    if subject.pod or not (workload.traits.has_replica_sets or workload.kind == "DaemonSet"):
        return False
    revisions = [pod.revision for pod in cluster.current_pods(workload)]
    is_older = pod.revision != revisions[0]
    if workload.kind == "DaemonSet":
        # During a surge, the status counts only the older pod on each node.
        all_old = len(set(revisions)) == 1 and not status.updated_number_scheduled
        return all_old or (is_older and _updates_on_delete(workload))
    # The youngest pod may only replace an old one. The condition names the newest ReplicaSet.
    if is_in_newest_replica_set(pod, workload):
        is_older = False
    is_held = workload.condition("ReplicaFailure").is_present or workload.spec.paused
    return not status.updated_replicas or (is_older and is_held)


def _updates_on_delete(workload: Workload) -> bool:
    return workload.spec.update_strategy.type == "OnDelete"


def _awaited(cluster: Cluster, workload: Workload) -> set[Target]:
    """Return the targets that a pod or a template waits for."""
    return {target for wait in waits(workload, cluster.stack) for target in leaves(wait.node)}


def _off(cluster: Cluster, workload: Workload, state: Inactivity) -> Step:
    words = f"scale {workload} --replicas=1"
    if state is Inactivity.PAUSED:
        words = workload.traits.resume.format(workload.name)
    elif state is Inactivity.SUSPENDED:
        words = f"patch {workload.kind.lower()} {workload.name} -p '{_RESUME}'"
    command = cluster.command(workload.namespace, f"describe {workload}")
    sentence = f"{'the job ' * is_job(workload)}{cluster.called(workload)} {state}"
    start = cluster.command(workload.namespace, words)
    advice = f"unless somebody has stopped it on purpose, run {start}"
    cause = Diagnosis(Trouble.OFF, sentence, (workload.reference,), command, advice)
    return Step(Subject(workload), "starts no pods", cause)


def _failed_job(cluster: Cluster, job: Workload, pods: list[Pod]) -> list[Step]:
    """Return why a job has failed, or keeps failing. The list is empty if it does neither."""
    subject = Subject(job)
    ends = (job.condition(name) for name in ("Failed", "FailureTarget"))
    end = next((condition for condition in ends if condition.is_true), None)
    failures, successes = job.status.failed, job.status.succeeded
    # After one failure, or if other pods succeed, the present attempt comes first.
    if not end and (successes or failures <= any(pod.is_active for pod in pods)):
        return []
    containers = (container for pod in pods for container in containers_of(pod))
    crashed = next((item for item in containers if item.is_crashing(cluster.now)), None)
    name, state = cluster.called(job), "has failed and is not retried" if end else "keeps failing"
    evicted = pods[0] if pods and pods[0].was_stopped else None
    words = f"describe {job}"
    if crashed and not evicted:
        words = f"logs {job if len(pods) == 1 else crashed.pod.name} -c {crashed.name}"
    command = cluster.command(job.namespace, words)
    advice = "then fix it, and create the job again" if end else ""
    cause = Diagnosis(Trouble.JOB, f"the job {name} {state}", (job.reference,), command, advice)
    if evicted:
        return [replace(PendingPod(cluster, evicted).other(), to=cause)]
    quotes = (f"{end.reason}: {end.message}" if end else f"{failures} pods have failed",)
    failed = Step(subject, "has failed", cause, quotes)
    if crashed is None or (end and end.reason == "DeadlineExceeded"):
        return [failed]
    found = _crash(cluster, crashed)
    if others := [step for step in found if step.kind not in (Trouble.BACK_OFF, Trouble.CRASH)]:
        # Something else has made the job fail. If it has given up, somebody must also create it
        # again.
        return [*others, failed] if end else others
    return [replace(StartedContainer(cluster, crashed).crash(), to=cause)]


def _failed_attempt(cluster: Cluster, job: Workload, pods: list[Pod]) -> list[Step]:
    """Return how the last failed attempt of a running job has ended, if there is one."""
    subject = Subject(job)
    # The kubelet ends a sidecar with a signal, even after a success.
    work = [
        item for pod in pods for item in containers_of(pod) if item.must_end or not item.is_init
    ]
    failed = [container for container in work if container.exit_code]
    # With restartPolicy: OnFailure, the attempts are restarts within one pod.
    count = job.status.failed + sum(item.restarts for item in failed)
    if not count and not failed:
        return []
    sentence = f"the job {cluster.called(job)} has already failed {times(count)}, and is retrying"
    cause = Diagnosis(
        Trouble.JOB, sentence, (job.reference,), cluster.command(job.namespace, f"describe {job}")
    )
    if job.status.succeeded > 10 * count:
        # A job with many completions may have rare failures on its way.
        cause = replace(cause, kind=Trouble.STARTING, objects=())
    if not failed:
        return [Step(subject, "has lost a pod", cause)]
    step = StartedContainer(cluster, failed[0]).crash()
    assert isinstance(step.to, Diagnosis)
    return [replace(step, to=replace(cause, command=step.to.command, advice=step.to.advice))]


def _ready_too_early(cluster: Cluster, pod: Pod) -> list[Step]:
    """Return why a pod refuses connections although it is ready. Its command may still wait."""
    found = [
        step for container in main_containers(pod) for step in programs.waiting(cluster, container)
    ]
    return found or [Step(cluster.subject(pod), "is ready", not_listening(cluster, pod))]


def _without_pods(cluster: Cluster, workload: Workload, subject: Subject) -> Step:
    """Return why a workload lacks pods. Those that it has are ready, or have an old template."""
    name = cluster.called(workload)
    first = cluster.subjects(workload)[0]
    if workload.is_ordered and first.pod and first != subject:
        words = f"does not exist yet, because the StatefulSet first waits for {first.pod}"
        return Step(subject, words, first)
    events = [event for event in cluster.events(workload) if event.reason == "FailedCreate"]
    failure = workload.condition("ReplicaFailure")
    if failure.is_present:
        # The condition shows only the first refusal.
        time = max([failure.last_update_time, *(event.time for event in events)])
        return rejected(cluster, workload, failure.message, time)
    # A Deployment without this condition is no longer refused, whatever its events show.
    if events and not workload.traits.has_replica_sets:
        return rejected(cluster, workload, events[0].message, events[0].time)
    if workload.spec.paused:
        return replace(
            _off(cluster, workload, Inactivity.PAUSED), text="does not continue its rollout"
        )
    command = cluster.command(workload.namespace, f"describe {workload}")
    if workload.kind == "DaemonSet" and cluster.is_up(workload):
        advice = "then compare its nodeSelector, affinity and tolerations with the nodes"
        show = cluster.command(workload.namespace, f"get {workload} -o yaml")
        cause = Diagnosis(
            Trouble.SCHEDULING, f"no node fits {name}", (workload.reference,), show, advice
        )
        return Step(subject, "has no pods", cause)
    if (pods := cluster.stack.pods_of(workload)) and pods[0].was_stopped:
        return PendingPod(cluster, pods[0]).other()
    progress = workload.condition("Progressing")
    if progress.is_false:
        cause = Diagnosis(
            Trouble.UNKNOWN, f"the rollout of {name} is stuck", (workload.reference,), command
        )
        return Step(subject, "has too few pods", cause, (progress.message,))
    words = "has no pods yet" if workload.verdict.ready else workload.verdict.seen
    is_partly_up = cluster.count_ready(workload)
    sentence = f"the rollout of {name} has not ended yet" if is_partly_up else f"{name} is starting"
    return Step(subject, words, Diagnosis(Trouble.STARTING, sentence, (), command))


def _pod(cluster: Cluster, pod: Pod) -> list[Step]:
    pending = PendingPod(cluster, pod)
    if pod.metadata.deletion_timestamp or pod.was_stopped:
        return [pending.other()]
    if not pod.node:
        return pending.unscheduled()
    holding = [container for container in containers_of(pod) if container.holds_back]
    if holding and not pod.condition("Initialized").is_true:
        first, *rest = holding
        later = [sibling for sibling in rest if sibling.is_gate and first.running_since]
        found = _container(cluster, first)
        return found + [step for gate in later for step in gates.later(cluster, gate)]
    is_in_job = is_job(pod.owner)
    down = [container for container in containers_of(pod) if container.is_crashing(cluster.now)]
    for candidate in containers_of(pod):
        is_done = candidate.must_end or candidate.has_succeeded or candidate in down
        if not is_done and (not candidate.is_ready or (is_in_job and not candidate.is_init)):
            down.append(candidate)
    return [step for sibling in down for step in _container(cluster, sibling)] or [pending.other()]


def _container(cluster: Cluster, container: LiveContainer) -> list[Step]:
    is_waiting_again = container.is_gate and container.must_end and container.running_since
    if container.is_crashing(cluster.now) and not is_waiting_again:
        return _crash(cluster, container)
    if not container.running_since:
        is_early = container.waiting.reason in ("", "ContainerCreating", "PodInitializing")
        pending = PendingPod(cluster, container.pod)
        return pending.not_set_up() if is_early else [pending.not_created(container)]
    if found := programs.waiting(cluster, container):
        return found
    started = StartedContainer(cluster, container)
    if container.must_end or container.is_ready:
        return [started.busy()]
    if found := programs.in_probe(cluster, container):
        return found
    log, problem = cluster.requests.log(container), started.wrong_probe()
    # An application may serve the probe's page only after it has connected.
    if not problem or ("statuscode" in problem and fails_to_connect(log)):
        found = monitors.not_ready(cluster, container, log)
        found = found or programs.in_log(cluster, container, log, "is not ready")
        found = found or programs.in_probe_output(cluster, container)
        found = found or programs.just_ready(cluster, container, log)
    if problem:
        found = [replace(step, quotes=(*step.quotes, problem)) for step in found]
    return found or [started.not_ready()]


def _crash(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return why a container has ended. If its last words blame a Service, go on there."""
    started = StartedContainer(cluster, container)
    if container.end.reason in WITHOUT_WORDS:
        return [started.crash()]
    log, status = started.last_log(), container.exit_code
    found = gates.ended(cluster, container) if container.is_gate else []
    found = found or programs.in_log(cluster, container, log, f"exited with {status}")
    found = found or programs.in_probe(cluster, container)
    # A loop may give up, and a liveness probe may end it. Other init containers try only once.
    has_waited = container.is_looping and (container.must_end or status in (137, 143))
    if not found and (has_waited or (container.must_end and complaints(log))):
        found = programs.in_command(cluster, container)
    if not found and (host := programs.recovered(cluster, container, log)):
        if not container.running_since:
            return [started.back_off(host, "a gate would prevent the back-off")]
        # The reason for the last crash is gone, so only the present run counts.
        is_probed = not container.must_end and not container.is_ready
        return [started.not_ready() if is_probed else started.restarted(host)]
    return found or [started.crash()]
