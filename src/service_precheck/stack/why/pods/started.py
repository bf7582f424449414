"""Find out what is wrong with a container that has started, from its status, events and logs."""

import re
from collections.abc import Sequence

from service_precheck.stack.model.api.containers import Probe
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.routing.ports import probed_port
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Step, runs_once
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import duration, listed, times
from service_precheck.stack.why.logs.quotes import errors_in, last_words
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import (
    LiveContainer,
    ProbeKind,
    containers_of,
    main_containers,
)
from service_precheck.stack.why.reading.destinations import place_in
from service_precheck.targets.target import Target

from .explainer import ASK_AGAIN, STUCK, Explainer

# If a container has ended for one of these reasons, its log does not explain why.
WITHOUT_WORDS = ("OOMKilled", "StartError", "ContainerCannotRun")
_WRONG_PROBE = re.compile(r"statuscode: 4|executable file not found|: not found")
# "The database is ready" is not enough, because a migration may log it before it starts.
_SERVES = re.compile(
    r"(?i)\b(?:listening|listens|serving \w+) (?:on|at)\b"
    r"|\bready (?:for|to \w+) (?:\w+ )?(?:connections|requests)"
    r"|\b(?:proxy|agent|sidecar) is ready\W*$"
)
_REFUSED_PORT = re.compile(r":(\d{1,5}): connect: connection refused")
_SIGNALS = {137: "SIGKILL", 139: "SIGSEGV", 143: "SIGTERM"}
# The runtime logs only `exec PATH: ERROR` if the kernel cannot run the command's file.
_EXEC_ERRORS = {
    "no such file or directory": (
        "the file exists, but its #! interpreter or its loader does not; "
        "check a script for CRLF line endings, and a binary for a C library that the image lacks"
    ),
    "exec format error": (
        "check that the image is built for the node's architecture, "
        "and that a script starts with #!"
    ),
}


class StartedContainer(Explainer):
    """Explains why a container has ended, keeps running, or is not ready.

    Its methods return the last step on the way to a cause.
    """

    def __init__(self, cluster: Cluster, container: LiveContainer) -> None:
        super().__init__(cluster, container.pod)
        self._container = container
        self._which = container.which
        self._logs = cluster.logs_command(container)
        self._runs = cluster.now - container.running_since

    def last_log(self) -> str:
        """Return the log of the last run that has ended."""
        container = self._container
        log = self._cluster.requests.log(container, previous=bool(container.running_since))
        return log or container.end.message

    def _last_line(self) -> tuple[str, ...]:
        log = self._cluster.requests.log(self._container, spare="quotes")
        return self._container.quoted(last_words(log)[-1:])

    def crash(self) -> Step:
        """Explain why the container has ended."""
        container, reason = self._container, self._container.end.reason
        if reason == "OOMKilled":
            limit = container.spec.resources.limits.get("memory", "")
            sentence = f"{self._name} runs out of memory{limit and f' at its limit of {limit}'}"
            advice = self._edit(f"then raise the memory {'limit' if limit else 'request'}")
            cause = self._cause(Trouble.CRASH, sentence, advice)
            last = container.quoted(last_words(self.last_log())[-1:])
            return self._step(f"was OOMKilled{self._which}", cause, *last, caption="its last words")
        if reason in WITHOUT_WORDS:
            message = container.end.message.rpartition("process: ")[2]
            message = re.sub(r"^error during container init: |: unknown$", "", message)
            return self._cannot_run("cannot start", f"the command of {self._name}", message)
        has_hook = container.exit_code in _SIGNALS and container.spec.lifecycle
        if has_hook and (message := self._event("FailedPostStartHook", container=container.name)):
            sentence = f"the postStart hook of {self._name} fails, so the kubelet keeps killing it"
            cause = self._cause(Trouble.CONTAINER, sentence, self._edit("then correct the hook"))
            return self._step(f"was killed{self._which}", cause, *container.quoted([message]))
        quotes = container.quoted(last_words(self.last_log()))
        logs = self._cluster.logs_command(container, previous=bool(container.running_since))
        return self._killed_by_probe(quotes, logs) or self._exited(quotes, logs)

    def _killed_by_probe(self, quotes: tuple[str, ...], logs: str) -> Step | None:
        container = self._container
        if container.exit_code not in (0, *_SIGNALS):
            return None
        for probe in (ProbeKind.LIVENESS, ProbeKind.STARTUP):
            if not container.probe_spec(probe) or not (message := self._failure_of(probe)):
                continue
            sentence = f"the {probe} probe of {self._name} fails, so the kubelet keeps killing it"
            allowed = duration(_allowed(container, probe))
            action = f"if it needs more than {allowed} to start, set a startup probe with more time"
            refused, ports = _REFUSED_PORT.search(message), _serving_ports(self._pod)
            if refused and ports and int(refused[1]) not in ports:
                declared = f"the pod declares only {listed(ports)}"
                sentence += f" (the probe uses port {refused[1]}, but {declared})"
                action = f"then correct the port of the {probe} probe"
            elif container.is_ready and container.spec.readiness_probe:
                action = "if the application works, correct the probe"
            words = f"was restarted {times(container.restarts)}{self._which}"
            cause = self._cause(Trouble.PROBE, sentence, self._edit(action), logs)
            return self._step(words, cause, message, *(f"its log: {line}" for line in quotes[-1:]))
        return None

    def _exited(self, quotes: tuple[str, ...], logs: str) -> Step:
        status, which = self._container.exit_code, self._which
        how = f"{status} ({_SIGNALS[status]})" if status in _SIGNALS else str(status)
        sentence = f"{self._name} keeps crashing with exit status {how}"
        if which and status:
            sentence = f"the {which.strip(' ()')} of {self._name} fails with exit status {how}"
        elif status == 0:
            sentence = f"{self._name} keeps exiting with status 0, but must keep running"
        elif self._pod.pod.restart_policy == "Never":
            sentence = f"{self._name} has failed with exit status {how}"
        # Different programs, and programs that report no error, may end with the same words by
        # chance.
        errors = errors_in(quotes)
        evidence = (self._pod.namespace, self._container.image, how, *errors) if errors else ()
        cause = self._cause(Trouble.CRASH, sentence, self._remedy(" ".join(quotes)), logs, evidence)
        return self._step(f"exited with {how}{which}", cause, *quotes, caption="its last words")

    def _remedy(self, words: str) -> Advice:
        """Return advice if the last words of a crash show a common mistake, or ""."""
        if found := re.fullmatch(r"exec \S+: (.+)", self.last_log().strip()):
            return _EXEC_ERRORS.get(found[1], "")
        if name := self._service_link(words):
            return self._edit(
                f"Kubernetes sets {name} to this tcp:// address; "
                "if the application expects a number, set enableServiceLinks: false"
            )
        is_read_only = self._container.spec.security_context.read_only_root_filesystem
        if is_read_only and "read-only file system" in words.lower():
            return self._edit(
                "the container has readOnlyRootFilesystem: true; "
                "if the path is not on a volume, mount an emptyDir there"
            )
        return ""

    def _service_link(self, words: str) -> str:
        """Return the name of a service link `NAME_PORT` whose value is in these words, or ""."""
        pod, found = self._pod, re.search(r"tcp://([\d.]+):\d", words)
        place = place_in(self._cluster.route(pod, found[1])) if found else None
        has_links = pod.pod.enable_service_links
        if not place or place.namespace != pod.namespace or not has_links:
            return ""
        name = f"{place.service.upper().replace('-', '_')}_PORT"
        own = (variable.name for variable in self._container.spec.env)
        return "" if name in own else name

    def broken_loop(self, line: str) -> Step:
        """Explain that a command in a wait loop cannot run. `line` is the shell's message."""
        what = f"the wait loop of {self._name} can never succeed, because its command"
        return self._cannot_run("keeps trying", what, line, self._logs)

    def _cannot_run(self, words: str, what: str, message: str, command: str = "") -> Step:
        advice = self._edit("then correct the command or the image")
        evidence = (self._container.image, message)
        cause = self._cause(Trouble.CONTAINER, f"{what} cannot run", advice, command, evidence)
        return self._step(f"{words}{self._which}", cause, *self._container.quoted([message]))

    def back_off(self, dependency: str, advice: str) -> Step:
        """Explain that the container has given up on a dependency that is ready now."""
        container, pod = self._container, self._pod.name
        state = f"gave up before {dependency} was ready, and is now in the kubelet's back-off"
        ago, remedy = self._cluster.since(container.ended), ""
        # Deleting a pod is harmless only if it has done no work yet, and something replaces it for
        # free.
        if not runs_once(self._workload):
            remedy = f"{self._kubectl(f'delete pod {pod}')} retries at once"
            remedy += "" if container.must_end else ", but discards the pod's temporary files"
        advice = "; ".join(filter(None, (remedy, advice)))
        command = self._kubectl(f"get pod --watch {pod}")
        return self._step(
            f"gave up {ago} ago{self._which}; the kubelet waits up to 5 min before it tries again",
            self._cause(Trouble.BACK_OFF, f"{self._name} {state}", advice, command),
        )

    def restarted(self, dependency: str) -> Step:
        """Explain that the container has restarted after its dependency became ready."""
        sentence = f"{self._name} has started again, and {dependency} is ready now"
        cause = self._cause(Trouble.STARTING, sentence, command=f"{self._logs} --follow")
        return self._step(f"has run for {duration(self._runs)}{self._which}", cause)

    def _failure_of(self, probe: ProbeKind) -> str:
        """Return the last failure of a `readiness`, `liveness` or `startup` probe, or ""."""
        container = self._container
        message = self._event("Unhealthy", start=f"{probe.title()} probe", container=container.name)
        # The message contains the output of the probe's command, or the reason why the command
        # cannot run.
        message = re.sub(r"rpc error: .*process: ", "", message[:2000])
        return " ".join(container.quoted(message.splitlines()[:3])).removesuffix(":")

    def wrong_probe(self) -> str:
        """Return the readiness probe's message if its page or command does not exist, or ""."""
        message = self._failure_of(ProbeKind.READINESS)
        return message if _WRONG_PROBE.search(message) else ""

    def not_ready(self) -> Step:
        """Explain why the container runs, but is not ready."""
        container, probe, runs = self._container, self._container.probe, self._runs
        allowed, message = _allowed(container, probe), self._failure_of(probe)
        is_early = runs < (allowed + STUCK if probe is ProbeKind.STARTUP else max(allowed, 10))
        if is_early and not _WRONG_PROBE.search(message):
            state = f"has been starting for {duration(runs)}"
            if probe is ProbeKind.STARTUP:
                state += f" and may take {duration(allowed)} (its startup probe)"
            cause = self._starting(state, f"{self._logs} --follow")
            return self._with_log("is starting", cause, self._last_line())
        path = re.split("[?;]", container.probed_path(probe))[0]
        sentence = f"the {probe} probe of {self._name} fails{path and f' at {path}'}"
        # The application, something that it needs, or the probe itself may be at fault.
        action = "look for the reason there; if the application works, check the probe"
        advice: Advice = self._edit(action)
        if port := _REFUSED_PORT.search(message):
            sentence = f"{self._name} runs, but its {probe} probe finds nothing on port {port[1]}"
            # The application may be in a pause between two attempts to reach a dependency.
            advice += f"; {ASK_AGAIN}"
        words = f"has run for {duration(runs)}, but is not ready{self._which}"
        lines = container.quoted(last_words(self._cluster.requests.log(container)))
        if lines and "no space left on device" in lines[-1].lower():
            sentence += ', and its log ends with "No space left on device"'
            disks = f"the volumes of {self._workload}, and the node's disk"
            advice = f"a disk may be full: check {disks}"
        cause = self._cause(Trouble.PROBE, sentence, advice, self._logs)
        return self._step(words, cause, message, *(f"its log: {line}" for line in lines))

    def busy(self) -> Step:
        """Explain that an init container or a job still works, or will probably never end."""
        container, quotes, runs = self._container, self._last_line(), duration(self._runs)
        what = f"the init container {container.name} of" if container.is_init else "the job"
        # A migration may have a copy of the application's ports, but a sidecar cannot share them.
        own_ports = set(container.ports).difference(
            *(other.ports for other in main_containers(self._pod))
        )
        if container.must_end and (own_ports or any(map(_SERVES.search, quotes))):
            sentence = f"{what} {self._name} seems to be a server, so it may never end"
            advice = self._edit("if it is a sidecar, give it restartPolicy: Always")
            cause = self._cause(Trouble.CONTAINER, sentence, advice, self._logs)
            return self._with_log(f"has run for {runs}", cause, quotes)
        sentence = f"{what} {self._name} has been running for {runs}"
        cause = self._cause(Trouble.STARTING, sentence, command=f"{self._logs} --follow")
        return self._with_log("is still at work", self._kept_open() or cause, quotes)

    def _kept_open(self) -> Diagnosis | None:
        """Return a diagnosis if the container runs long after the job's other ones have ended."""
        done = (
            other
            for other in main_containers(self._pod)
            if other.has_succeeded and not other.is_gate
        )
        last, name = max(done, key=lambda other: other.ended, default=None), self._container.name
        if not last or self._cluster.now - last.ended < STUCK:
            return None
        sentence = (
            f"the container {last.name} of the job {self._name} exited with 0, "
            f"but {name} still runs {self._cluster.since(last.ended)} later"
        )
        advice = self._edit(
            f"a job ends only when all its containers do; if {name} is a sidecar, "
            "move it to initContainers with restartPolicy: Always"
        )
        # The pods of a job finish at different times.
        evidence = (self._pod.namespace, str(self._workload), name)
        return self._cause(Trouble.JOB, sentence, advice, self._logs, evidence)

    def unexplained(self, quotes: tuple[str, ...], targets: Sequence[Target]) -> Step:
        """Explain that an init container keeps waiting, although its `targets` seem to be ready."""
        sentence = f"the cluster does not show what {self._name} waits for"
        pod, command = self._pod, self._logs if quotes else ""
        inside = (target for target in targets if place_in(self._cluster.route(pod, target.host)))
        if hosts := [target.where() for target in inside if target.host]:
            seem = "seems" if len(hosts) == 1 else "seem"
            sentence = f"{listed(hosts)} {seem} ready, but {self._name} keeps waiting"
        cause = self._cause(Trouble.UNKNOWN, sentence, ASK_AGAIN, command)
        if self._runs < 10:
            cause = self._starting(command=command)
        return self._with_log(f"has waited {duration(self._runs)}", cause, quotes)

    def opened(self) -> Step:
        """Explain that a gate has opened, although its container still seems to run."""
        command = self._kubectl("get pods --watch")
        cause = self._cause(
            Trouble.STARTING, f"the gate of {self._name} is opening", command=command
        )
        return self._step(f"has found its dependencies ready{self._which}", cause)

    def mistakes(self, lines: list[str]) -> Step:
        """Explain that a gate has found mistakes in its input. `lines` are its messages."""
        sentence = f"the gate of {self._name} rejects its arguments"
        cause = self._cause(Trouble.TARGET, sentence, self._edit("then correct them"), self._logs)
        # The gate has masked its secrets already.
        return self._step("exited with 2", cause, *map(str.strip, lines))

    def _with_log(self, words: str, cause: Diagnosis, quotes: tuple[str, ...]) -> Step:
        return self._step(f"{words}{self._which}", cause, *quotes, caption="its log ends with")


def _serving_ports(pod: Pod) -> list[int]:
    """Return the ports that a pod declares, and those of its readiness probes."""
    ports = []
    for container in containers_of(pod):
        if probed := probed_port(pod, container.spec.readiness_probe):
            ports.append(probed)
        ports += container.ports
    return list(dict.fromkeys(ports))


def _allowed(container: LiveContainer, probe: ProbeKind) -> int:
    """Return the seconds after a container's start at which a probe has used up its attempts."""
    spec = container.probe_spec(probe) or Probe()
    return spec.initial_delay_seconds + spec.failure_threshold * spec.period_seconds
