"""Examine a pod's containers in the order of their start, and choose the explanation for each."""

from dataclasses import replace

from service_precheck.engine.state import ExitStatus
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Outlook
from service_precheck.stack.why.answer.steps import Diagnosis, Step, is_job
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer, containers_of
from service_precheck.stack.why.logs.quotes import connection_errors, fails_to_connect
from service_precheck.stack.why.pods.crashes import REASONS_WITHOUT_LOG, CrashedContainer
from service_precheck.stack.why.pods.pending import PendingPod
from service_precheck.stack.why.pods.restart_rules import restart_loop
from service_precheck.stack.why.pods.scheduling import UnscheduledPod
from service_precheck.stack.why.pods.started import StartedContainer
from service_precheck.stack.why.producers.operators import ask_owners
from service_precheck.stack.why.waits import gates, monitors, programs

# The exit statuses after SIGKILL and SIGTERM.
_KILLED = (137, 143)


def pod_steps(cluster: Cluster, pod: Pod) -> list[Step]:
    """Return what keeps a pod from being ready, or the pod of a job from ending."""
    if pod.metadata.deletion_timestamp or pod.was_stopped:
        return [PendingPod(cluster, pod).down_as_a_whole()]
    if not pod.node:
        return UnscheduledPod(cluster, pod).steps()
    steps = _scheduled_steps(cluster, pod)
    # If a gate waits for a dependency, the restart rule does what it should.
    if not any(step.target and step.kind is not CauseKind.STARTING for step in steps):
        return restart_loop(cluster, pod) or steps
    return steps


def _scheduled_steps(cluster: Cluster, pod: Pod) -> list[Step]:
    holding = [container for container in containers_of(pod) if container.holds_back]
    # A pod stays initialized if its init containers run again, as after a restart of its node.
    runs_again = any(item.must_end and (item.running_since or item.ended) for item in holding)
    if runs_again or (holding and not pod.condition("Initialized").is_true):
        return _init_steps(cluster, holding[0], holding[1:])
    down = _down_containers(cluster, pod)
    steps = [step for container in down for step in _container_steps(cluster, container)]
    if len(down) > 1 and any(_may_be_starting(cluster, container) for container in down):
        # It may bring what the others lack, as a sidecar that fills a shared volume does.
        return [step if _is_hopeless(step) else step.as_guess() for step in steps]
    if steps:
        return steps
    return [PendingPod(cluster, pod).down_as_a_whole()]


def _may_be_starting(cluster: Cluster, container: LiveContainer) -> bool:
    is_running = bool(container.running_since) and not container.is_crashing(cluster.now)
    return is_running and not container.is_ready


def _is_hopeless(step: Step) -> bool:
    return isinstance(step.to, Diagnosis) and step.to.reason.outlook is Outlook.HOPELESS


def _init_steps(cluster: Cluster, first: LiveContainer, later: list[LiveContainer]) -> list[Step]:
    """Return the steps of the present init container, and those of the gates after it."""
    steps = _container_steps(cluster, first)
    for container in later:
        if first.running_since and container.is_gate:
            # The present container may create what they need.
            steps += map(Step.as_guess, gates.later(cluster, container))
    return steps


def _down_containers(cluster: Cluster, pod: Pod) -> list[LiveContainer]:
    """Return the containers that an initialized pod waits for, the crashing ones first."""
    crashing = []
    unfinished = []
    for container in containers_of(pod):
        if container.is_crashing(cluster.now):
            crashing.append(container)
        elif _is_unfinished(container):
            unfinished.append(container)
    return crashing + unfinished


def _is_unfinished(container: LiveContainer) -> bool:
    if container.must_end or container.has_succeeded:
        return False
    if is_job(container.pod.owner) and not container.is_init:
        return True
    return not container.is_ready


def _container_steps(cluster: Cluster, container: LiveContainer) -> list[Step]:
    runs_again = container.is_gate and container.must_end and container.running_since
    # A gate that has rejected its input is about to do so again.
    is_waiting_again = runs_again and container.exit_code != ExitStatus.INVALID_INPUT
    if container.is_crashing(cluster.now) and not is_waiting_again:
        return crash_steps(cluster, container)
    if container.running_since:
        return _running_steps(cluster, container)
    pending = PendingPod(cluster, container.pod)
    if container.waiting.reason in ("", "ContainerCreating", "PodInitializing"):
        return pending.not_set_up()
    return [pending.not_created(container)]


def _running_steps(cluster: Cluster, container: LiveContainer) -> list[Step]:
    if steps := programs.waiting(cluster, container):
        return steps
    if container.must_end or container.is_ready:
        return [StartedContainer(cluster, container).busy()]
    if steps := programs.in_probe(cluster, container):
        return steps
    steps = _unready_steps(cluster, container)
    return [ask_owners(cluster, container.pod, step) for step in steps]


def _unready_steps(cluster: Cluster, container: LiveContainer) -> list[Step]:
    started = StartedContainer(cluster, container)
    log = cluster.requests.log(container)
    wrong_probe = started.wrong_probe()
    # An application may serve the probe's path only after it has connected.
    may_serve_later = started.lacks_probed_path() and fails_to_connect(log)
    if wrong_probe and not may_serve_later:
        return [started.not_ready()]
    steps = _awaited_while_unready(cluster, container, log)
    if not steps:
        return [started.not_ready()]
    if wrong_probe:
        return [replace(step, quotes=(*step.quotes, wrong_probe)) for step in steps]
    return steps


def _awaited_while_unready(cluster: Cluster, container: LiveContainer, log: str) -> list[Step]:
    """Return the steps to the dependencies that the most reliable source names, if any."""
    if steps := monitors.not_ready(cluster, container, log):
        return steps
    if steps := programs.in_log(cluster, container, log, "is not ready"):
        return steps
    if steps := programs.in_probe_output(cluster, container):
        return steps
    return programs.just_ready(cluster, container, log)


def crash_steps(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return why a container has ended. If its log blames a Service, go on there."""
    # A container that could not even start has no time for that.
    tried = container.end.started_at or container.ended
    if container.pod.pod.host_network and cluster.is_draining(container.pod.namespace):
        # The old pod may still listen on its port.
        tried = 0
    return [step.as_of(tried) for step in _reasons_for_crash(cluster, container)]


def _reasons_for_crash(cluster: Cluster, container: LiveContainer) -> list[Step]:
    crashed = CrashedContainer(cluster, container)
    if container.end.reason in REASONS_WITHOUT_LOG:
        return [crashed.step()]
    log = crashed.last_log()
    if steps := _awaited_before_crash(cluster, container, log):
        return steps
    if host := programs.recovered(cluster, container, log):
        return [_after_recovery(cluster, container, host)]
    return [crashed.step()]


def _awaited_before_crash(cluster: Cluster, container: LiveContainer, log: str) -> list[Step]:
    """Return the steps to the dependencies that the most reliable source names, if any."""
    if container.is_gate:
        steps = gates.ended(cluster, container)
        if steps:
            return steps
    state = f"exited with status {container.exit_code}"
    if steps := programs.in_log(cluster, container, log, state):
        return steps
    if steps := programs.in_probe(cluster, container):
        return steps
    if _ended_while_waiting(container, log):
        return programs.in_command(cluster, container)
    return []


def _ended_while_waiting(container: LiveContainer, log: str) -> bool:
    if container.must_end:
        # A loop may give up. Other init containers try only once.
        return container.is_looping or bool(connection_errors(log))
    # A liveness probe may end a loop.
    return container.is_looping and container.exit_code in _KILLED


def _after_recovery(cluster: Cluster, container: LiveContainer, host: str) -> Step:
    """Explain a container that has crashed because of a host which is ready now."""
    started = StartedContainer(cluster, container)
    if not container.running_since:
        return started.back_off(host, f"to avoid this, add a gate that waits for {host}")
    if container.must_end or container.is_ready:
        return started.restarted(host)
    return started.not_ready()
