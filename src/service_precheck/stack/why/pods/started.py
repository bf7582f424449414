"""Find out why a container that has started is not ready, keeps running, or keeps waiting."""

import re
from collections.abc import Sequence

from service_precheck.arguments import WAIT_FOR
from service_precheck.core.text import duration, listed
from service_precheck.stack.model.api.injection import is_injected
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Step, runs_once
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching.containers import LiveContainer, ProbeKind, main_containers
from service_precheck.stack.why.fetching.destinations import place_in
from service_precheck.stack.why.logs.quotes import log_excerpt
from service_precheck.targets.target import Target

from .explainer import (
    ASK_AGAIN,
    CLIENT_ERROR,
    MOMENT,
    STUCK,
    WRONG_PROBE,
    ContainerExplainer,
    refused_port,
)

# A startup probe that allows more time only prevents restarts, like those in the monitor's guides.
_MAX_START_SECONDS = 7 * 86_400
# "The database is ready" is not enough, because a migration may log it before it starts.
_SERVES = re.compile(
    r"(?i)\b(?:listening|listens|serving \w+) (?:on|at)\b"
    r"|\bready (?:for|to \w+) (?:\w+ )?(?:connections|requests)"
    r"|\b(?:proxy|agent|sidecar) is ready\W*$"
)


class StartedContainer(ContainerExplainer):
    """Explains a container that has started. Its methods return the last step to a cause."""

    def wrong_probe(self) -> str:
        """Return the readiness probe's message if its path or command does not exist, or ""."""
        message = self._failure_of(ProbeKind.READINESS)
        return message if WRONG_PROBE.search(message) else ""

    def lacks_probed_path(self) -> bool:
        """Return True if the container answers its readiness probe, but rejects the request."""
        return CLIENT_ERROR in self._failure_of(ProbeKind.READINESS)

    def not_ready(self) -> Step:
        """Explain why the container runs, but is not ready."""
        probe = self._container.probe
        message = self._failure_of(probe)
        if self._is_early(probe) and not WRONG_PROBE.search(message):
            return self._still_starting(probe)
        return self._failing_probe(probe, message)

    def _is_early(self, probe: ProbeKind) -> bool:
        if probe is ProbeKind.STARTUP:
            return self._runs < self._time_to_start() + STUCK
        return self._runs < max(self._container.time_allowed(probe), MOMENT)

    def _time_to_start(self) -> int:
        """Return the seconds that the startup probe expects a start to take, or 0 if unknown."""
        allowed = self._container.time_allowed(ProbeKind.STARTUP)
        return allowed if allowed <= _MAX_START_SECONDS else 0

    def _still_starting(self, probe: ProbeKind) -> Step:
        state = f"has been starting for {duration(self._runs)}"
        allowed = self._time_to_start()
        if probe is ProbeKind.STARTUP and allowed:
            state += f", and its startup probe allows {duration(allowed)}"
        cause = self._starting(state, f"{self._logs} --follow")
        return self._with_log("is starting", cause, self._last_line())

    def _failing_probe(self, probe: ProbeKind, message: str) -> Step:
        container = self._container
        sentence = self._probe_fails(probe)
        # The application, something that it needs, or the probe itself may be at fault.
        action = "look for the reason in this log; if the application works, check the probe"
        advice: Advice = self._edit(action)
        if port := refused_port(message):
            sentence = f"{self._name} runs, but its {probe} probe finds nothing on port {port}"
            # The application may be in a pause between two attempts to reach a dependency.
            advice += f"; {ASK_AGAIN}"
        words = f"has run for {duration(self._runs)}, but is not ready{self._which}"
        lines = container.quoted(log_excerpt(self._cluster.requests.log(container)))
        if lines and "no space left on device" in lines[-1].lower():
            sentence += ', and its log ends with "No space left on device"'
            disks = f"the volumes of {self._workload}, and the node's disk"
            advice = f"a disk may be full: check {disks}"
        cause = self._cause(CauseKind.PROBE, sentence, advice, self._logs)
        return self._step(words, cause, message, *(f"its log: {line}" for line in lines))

    def busy(self) -> Step:
        """Explain that an init container or a job still works, or will probably never end."""
        quotes = self._last_line()
        runs = duration(self._runs)
        who = f"the job {self._name}"
        if self._container.is_init:
            who = f"the init container {self._container.name} of {self._name}"
        if self._container.must_end and self._seems_to_serve(quotes):
            sentence = f"{who} seems to be a server, so it may never end"
            advice = self._edit("if it is a sidecar, give it restartPolicy: Always")
            cause = self._cause(CauseKind.CONTAINER, sentence, advice, self._logs)
            return self._with_log(f"has run for {runs}", cause, quotes)
        finished = self._last_finished()
        if finished and self._cluster.now - finished.ended >= STUCK:
            cause = self._outlives(finished)
        else:
            sentence = f"{who} has been running for {runs}"
            cause = self._cause(CauseKind.STARTING, sentence, command=f"{self._logs} --follow")
        return self._with_log("is still running", cause, quotes)

    def _seems_to_serve(self, quotes: tuple[str, ...]) -> bool:
        if any(map(_SERVES.search, quotes)):
            return True
        # A migration may have a copy of the application's ports, but a sidecar cannot share them.
        own_ports = set(self._container.ports)
        for other in main_containers(self._pod):
            own_ports -= set(other.ports)
        return bool(own_ports)

    def _last_finished(self) -> LiveContainer | None:
        """Return the main container that was the last to finish its work, or None."""
        containers = main_containers(self._pod)
        done = [other for other in containers if other.has_succeeded and not other.is_gate]
        return max(done, key=lambda other: other.ended, default=None)

    def _outlives(self, last: LiveContainer) -> Diagnosis:
        """Return the cause that the container runs long after the job's other ones have ended."""
        name = self._container.name
        sentence = (
            f"the container {last.name} of the job {self._name} exited with status 0, "
            f"but {name} still runs {self._cluster.since(last.ended)} later"
        )
        advice = self._edit(
            f"a job ends only when all its containers do; if {name} is a sidecar, "
            "move it to initContainers with restartPolicy: Always"
        )
        # The pods of a job finish at different times.
        evidence = (self._pod.namespace, str(self._workload), name)
        return self._cause(CauseKind.JOB, sentence, advice, self._logs, evidence)

    def unexplained(self, quotes: tuple[str, ...], targets: Sequence[Target]) -> Step:
        """Explain that an init container keeps waiting, although its `targets` seem to be ready."""
        sentence = f"the cluster does not show what {self._name} waits for"
        hosts = [target.where() for target in targets if self._is_in_cluster(target)]
        if hosts:
            seem = "seems" if len(hosts) == 1 else "seem"
            sentence = f"{listed(hosts)} {seem} ready, but {self._name} keeps waiting"
        command = self._logs if quotes else ""
        cause = self._cause(CauseKind.UNKNOWN, sentence, ASK_AGAIN, command)
        if self._runs < MOMENT:
            cause = self._starting(command=command)
        return self._with_log(f"has waited {duration(self._runs)}", cause, quotes)

    def _is_in_cluster(self, target: Target) -> bool:
        if not target.host:
            return False
        return place_in(self._cluster.route(self._pod, target.host)) is not None

    def broken_loop(self, line: str) -> Step:
        """Explain that a command in a wait loop cannot run. `line` is the shell's message."""
        what = f"the wait loop of {self._name} can never succeed, because its command"
        return self._cannot_run("keeps trying", what, line, Reason.BROKEN_LOOP, self._logs)

    def back_off(self, dependency: str, advice: str) -> Step:
        """Explain that the container has given up on a dependency that is ready now."""
        state = f"gave up before {dependency} was ready, and is now in CrashLoopBackOff"
        remedies = filter(None, (self._way_to_retry(), advice))
        command = self._kubectl(f"get pod --watch {self._pod.name}")
        ago = self._cluster.since(self._container.ended)
        return self._step(
            f"gave up {ago} ago{self._which}; the kubelet waits up to 5 min before it tries again",
            self._cause(CauseKind.BACK_OFF, f"{self._name} {state}", "; ".join(remedies), command),
        )

    def _way_to_retry(self) -> str:
        """Return advice to delete the pod if something replaces it for free, or ""."""
        if runs_once(self._workload):
            return ""
        delete = self._kubectl(f"delete pod {self._pod.name}")
        if self._container.must_end:
            return f"to retry now, run {delete}"
        return f"to retry now, run {delete}, which discards the pod's temporary files"

    def restarted(self, dependency: str) -> Step:
        """Explain that the container has restarted after its dependency became ready."""
        sentence = f"{self._name} has started again, and {dependency} is ready now"
        cause = self._cause(CauseKind.STARTING, sentence, command=f"{self._logs} --follow")
        return self._step(f"has run for {duration(self._runs)}{self._which}", cause)

    def opened(self, skipped: list[str]) -> Step:
        """Explain that a gate has opened, perhaps without some targets, but still seems to run."""
        command = self._kubectl("get pods --watch")
        cause = self._cause(
            CauseKind.STARTING, f"the gate of {self._name} has finished waiting", command=command
        )
        if skipped:
            return self._step(f"starts without {first_few(skipped)}{self._which}", cause)
        return self._step(f"has found its dependencies ready{self._which}", cause)

    def errors(self, lines: list[str], *, may_be_in_settings: bool) -> Step:
        """Explain that a gate has found errors in its input. `lines` are its messages."""
        what, action = "its arguments", "then correct the arguments"
        if is_injected(self._container.spec):
            what, action = f"the annotation {WAIT_FOR}", "then correct this annotation"
        if may_be_in_settings:
            what, action = f"its variables or {what}", "then correct the variables or the targets"
        sentence = f"the gate of {self._name} rejects {what}"
        cause = self._cause(CauseKind.TARGET, sentence, self._edit(action), self._logs)
        cause = cause.with_reason(Reason.INVALID_TARGET)
        # The gate has masked its secrets already.
        return self._step("exited with status 2", cause, *map(str.strip, lines))

    def _last_line(self) -> tuple[str, ...]:
        log = self._cluster.requests.log(self._container, spare="quotes")
        return self._container.quoted(log_excerpt(log)[-1:])
