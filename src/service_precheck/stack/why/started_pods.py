"""Find out what is wrong with a started pod, from its status, events and logs."""

from __future__ import annotations

import re
from collections.abc import Sequence

from service_precheck.kubernetes.masking import command_line
from service_precheck.kubernetes.objects import number, part, parts, text
from service_precheck.stack.model import containers
from service_precheck.targets.target import Target

from .answer import (
    Advice,
    Diagnosis,
    Edit,
    Kind,
    Step,
    duration,
    listed,
    named,
    times,
)
from .explainer import ASK_AGAIN, STUCK, Explainer
from .pods import Container, time_of
from .quotes import errors_in, last_words

# If a container has ended for one of these reasons, its log does not explain why.
WITHOUT_WORDS = ("OOMKilled", "StartError", "ContainerCannotRun")
_WRONG_PROBE = re.compile(r"statuscode: 4|executable file not found|: not found")
# "The database is ready" is not enough, because a migration may log it before it starts.
_SERVES = re.compile(
    r"(?i)\b(?:listening|listens|serving \w+) (?:on|at)\b|\bready (?:for|to \w+) (?:\w+ "
    r")?(?:connections|requests)"
    r"|\b(?:proxy|agent|sidecar) is ready\W*$"
)
_REFUSED_PORT = re.compile(r":(\d{1,5}): connect: connection refused")
_SIGNALS = {137: "SIGKILL", 139: "SIGSEGV", 143: "SIGTERM"}
# The runtime logs `exec PATH: ERROR` if it has found the command's file, but the kernel cannot run
# it.
_EXEC_ERRORS = {
    "no such file or directory": (
        "the file exists, but its #! interpreter or its loader does not; "
        "check a script for CRLF line endings, and a binary for a C library that the image lacks"
    ),
    "exec format error": (
        "check that the image is built for the node's architecture, and that a script starts with "
        "#!"
    ),
}


class StartedPod(Explainer):
    """Explains why the containers of one pod have ended, or why the pod is not ready."""

    def last_log(self, container: Container) -> str:
        """Return the log of a container's last run that has ended."""
        log = self._cluster.requests.log(container, previous=bool(container.running_since))
        return log or text(container.end, "message")

    def crash(self, container: Container) -> Step:
        """Explain why a container has ended."""
        status, reason = number(container.end, "exitCode"), text(container.end, "reason")
        which, image = self._which(container), text(container.spec, "image")
        logs = self._logs(container, "--previous" if container.running_since else "")
        if reason == "OOMKilled":
            limit = text(container.spec, "resources", "limits", "memory")
            sentence = f"{self._name} runs out of memory{limit and f' at its limit of {limit}'}"
            advice: Advice = Edit(
                f"then raise the memory {'limit' if limit else 'request'}", self._workload
            )
            if (new := self._template_limit(container)) not in ("", limit):
                advice = (
                    f"{self._workload} sets a limit of {new}, which this pod does not have; "
                    f"{ASK_AGAIN}"
                )
            elif not new and self._has_default_limit(container):
                advice = Edit(
                    "the limit is the default of a LimitRange; set a higher one", self._workload
                )
            quotes = container.quoted(last_words(self.last_log(container))[-1:])
            words = f"was OOMKilled{which}"
            return self._step(
                words, self._cause(Kind.CRASH, sentence, advice), *quotes, caption="its last words"
            )
        if reason in WITHOUT_WORDS:
            message = text(container.end, "message").rpartition("process: ")[2]
            message = message.removeprefix("error during container init: ").removesuffix(
                ": unknown"
            )
            advice = Edit("then correct the command or the image", self._workload)
            sentence = f"the command of {self._name} cannot run"
            cause = self._cause(Kind.CONTAINER, sentence, advice, evidence=(image, message))
            return self._step(f"cannot start{which}", cause, *container.quoted([message]))
        has_hook = status in _SIGNALS and "postStart" in part(container.spec, "lifecycle")
        if has_hook and (message := self._event("FailedPostStartHook", container=container.name)):
            sentence = f"the postStart hook of {self._name} fails, so the kubelet keeps killing it"
            cause = self._cause(
                Kind.CONTAINER, sentence, Edit("then correct the hook", self._workload)
            )
            return self._step(f"was killed{which}", cause, *container.quoted([message]))
        quotes = container.quoted(last_words(self.last_log(container)))
        for probe in ("liveness", "startup") if status in (0, *_SIGNALS) else ():
            if f"{probe}Probe" in container.spec and (
                message := self._probe_failure(container, probe)
            ):
                sentence = (
                    f"the {probe} probe of {self._name} fails, so the kubelet keeps killing it"
                )
                allowed = duration(_allowed(container, probe))
                advice = Edit(
                    f"if it needs more than {allowed} to start, set a startup probe with more time",
                    self._workload,
                )
                if mismatch := self._wrong_probe_port(message):
                    sentence += f" ({mismatch})"
                    advice = Edit(f"then correct the port of the {probe} probe", self._workload)
                elif container.is_ready and "readinessProbe" in container.spec:
                    advice = Edit("if the application works, correct the probe", self._workload)
                words = f"was restarted {times(container.restarts)}{which}"
                cause = self._cause(Kind.PROBE, sentence, advice, logs)
                last = (f"its log: {line}" for line in quotes[-1:])
                return self._step(words, cause, message, _probe_command(container, probe), *last)
        how = f"{status} ({_SIGNALS[status]})" if status in _SIGNALS else str(status)
        sentence = f"{self._name} keeps crashing with exit status {how}"
        if which and status:
            sentence = f"the {which.strip(' ()')} of {self._name} fails with exit status {how}"
        elif status == 0:
            sentence = f"{self._name} keeps exiting with status 0, but must keep running"
        elif text(self._pod.pod, "restartPolicy") == "Never":
            sentence = f"{self._name} has failed with exit status {how}"
        words = f"exited with {how}{which}"
        # Different programs, and programs that report no error, may end with the same words by
        # chance.
        errors = errors_in(quotes)
        evidence = (self._pod.namespace, image, how, *errors) if errors else ()
        advice = (
            _exec_error(self.last_log(container))
            or self._service_link(container, quotes)
            or self._read_only(container, quotes)
        )
        cause = self._cause(Kind.CRASH, sentence, advice, logs, evidence)
        return self._step(words, cause, *quotes, *self._addresses(quotes), caption="its last words")

    def _wrong_probe_port(self, message: str) -> str:
        """Return a clause if a probe has failed on a port that the pod does not have, or ""."""
        refused, ports = _REFUSED_PORT.search(message), self._pod.ports()
        if not refused or not ports or int(refused[1]) in ports:
            return ""
        return f"the probe uses port {refused[1]}, but the pod declares only {listed(ports)}"

    def _template_limit(self, container: Container) -> str:
        """Return the memory limit that the workload's template sets for a container, or ""."""
        specs = parts(self._workload.pod, "initContainers" if container.is_init else "containers")
        spec = next((spec for spec in specs if text(spec, "name") == container.name), {})
        return text(spec, "resources", "limits", "memory")

    def _has_default_limit(self, container: Container) -> bool:
        """Return True if a LimitRange has set the memory limit of a container."""
        note = text(self._pod.manifest, "metadata", "annotations", "kubernetes.io/limit-ranger")
        pattern = rf"memory[^;]* limit for (?:init )?container {re.escape(container.name)}(?:;|$)"
        return bool(re.search(pattern, note))

    def _addresses(self, quotes: tuple[str, ...]) -> list[str]:
        """Return a remark for each cluster IP in the lines of a log."""
        addresses = dict.fromkeys(re.findall(r"\b\d{1,3}(?:\.\d{1,3}){3}\b", " ".join(quotes)))
        return [
            f"({address} is the service {self._cluster.called(service)})"
            for address in addresses
            if (service := self._cluster.service(self._cluster.place(address, "")))
        ]

    def _service_link(self, container: Container, quotes: tuple[str, ...]) -> Advice:
        """Return advice if a log ends with the value of a service link `NAME_PORT`, or ""."""
        found = re.search(r"tcp://([\d.]+):\d", " ".join(quotes))
        place = self._cluster.place(found[1], self._pod.namespace) if found else None
        has_links = self._pod.pod.get("enableServiceLinks") is not False
        if not place or place.namespace != self._pod.namespace or not has_links:
            return ""
        name = f"{place.service.upper().replace('-', '_')}_PORT"
        if any(text(variable, "name") == name for variable in parts(container.spec, "env")):
            return ""
        return Edit(
            f"Kubernetes sets {name} to this tcp:// address; "
            f"if the application expects a number, set enableServiceLinks: false",
            self._workload,
        )

    def _read_only(self, container: Container, quotes: tuple[str, ...]) -> Advice:
        """Return advice if a container with a read-only root has failed to write, or ""."""
        is_set = part(container.spec, "securityContext").get("readOnlyRootFilesystem")
        if not is_set or "read-only file system" not in " ".join(quotes).lower():
            return ""
        return Edit(
            "the container has readOnlyRootFilesystem: true; "
            "if the path is not on a volume, mount an emptyDir there",
            self._workload,
        )

    def back_off(self, container: Container, dependency: str, advice: str) -> Step:
        """Explain that a container has given up on a dependency that is ready now."""
        sentence = (
            f"{self._name} gave up before {dependency} was ready, and is now in the kubelet's "
            "back-off"
        )
        ago = self._cluster.since(time_of(container.end, "finishedAt"))
        words = (
            f"gave up {ago} ago{self._which(container)}; the kubelet waits up to 5 min before it "
            "tries again"
        )
        # Deleting a pod is harmless only if it has done no work yet, and something replaces it for
        # free.
        is_replaced = self._workload.kind not in ("Job", "Pod")
        delete = self._cluster.command(self._pod.namespace, f"delete pod {self._pod.name}")
        command = self._cluster.command(self._pod.namespace, f"get pod --watch {self._pod.name}")
        remedy = ""
        if is_replaced and container.must_end:
            remedy = f"{delete} retries at once"
        elif is_replaced:
            remedy = f"{delete} retries at once, but discards the pod's temporary files"
        advice = "; ".join(filter(None, (remedy, advice)))
        return self._step(words, self._cause(Kind.BACK_OFF, sentence, advice, command))

    def restarted(self, container: Container, dependency: str) -> Step:
        """Explain that a container has restarted after its dependency became ready."""
        sentence = f"{self._name} has started again, and {dependency} is ready now"
        cause = self._cause(Kind.STARTING, sentence, command=self._logs(container, "--follow"))
        runs = self._cluster.since(container.running_since)
        return self._step(f"has run for {runs}{self._which(container)}", cause)

    def _probe_failure(self, container: Container, probe: str) -> str:
        """Return the last failure of a `readiness`, `liveness` or `startup` probe, or ""."""
        message = self._event("Unhealthy", start=f"{probe.title()} probe", container=container.name)
        # The message contains the output of the probe's command, or the reason why the command
        # cannot run.
        message = re.sub(r"rpc error: .*process: ", "", message[:2000])
        return " ".join(container.quoted(message.splitlines()[:3])).removesuffix(":")

    def wrong_probe(self, container: Container) -> str:
        """Return the readiness probe's message if its page or command does not exist, or ""."""
        message = self._probe_failure(container, "readiness")
        return message if _WRONG_PROBE.search(message) else ""

    def not_ready(self, container: Container) -> Step:
        """Explain why a container runs, but is not ready."""
        which, logs = self._which(container), self._logs(container)
        runs = self._cluster.now - container.running_since
        probe = (
            "readiness"
            if container.status.get("started") or "startupProbe" not in container.spec
            else "startup"
        )
        allowed = _allowed(container, probe)
        message = self._probe_failure(container, probe)
        is_wrong = _WRONG_PROBE.search(message)
        if not is_wrong and runs < (allowed + STUCK if probe == "startup" else max(allowed, 10)):
            sentence = f"{self._starter} has been starting for {duration(runs)}"
            if probe == "startup":
                sentence += f" and may take {duration(allowed)} (its startup probe)"
            elif (delay := number(container.spec, "readinessProbe", "initialDelaySeconds")) > runs:
                sentence += f", and its readiness probe begins only after {duration(delay)}"
            quotes = container.quoted(
                last_words(self._cluster.requests.log(container, spare="quotes"))[-1:]
            )
            words = f"is starting{which}"
            return self._step(
                words,
                self._cause(Kind.STARTING, sentence, command=f"{logs} --follow"),
                *quotes,
                caption="its log ends with",
            )
        spec = part(container.spec, f"{probe}Probe")
        asks = re.split("[?;]", text(spec, "httpGet", "path"))[0]
        sentence = f"the {probe} probe of {self._name} fails{asks and f' at {asks}'}"
        if refused := _REFUSED_PORT.search(message):
            sentence = (
                f"{self._name} runs, but its {probe} probe finds nothing on port {refused[1]}"
            )
        # The application, something that it needs, or the probe itself may be at fault.
        advice: Advice = Edit(
            "look for the reason there; if the application works, check the probe", self._workload
        )
        if refused:
            # The application may be in a pause between two attempts to reach a dependency.
            advice += f"; {ASK_AGAIN}"
        words = f"has run for {duration(runs)}, but is not ready{which}"
        lines = container.quoted(last_words(self._cluster.requests.log(container)))
        if "no space left on device" in " ".join(lines[-1:]).lower():
            sentence += ', and its log ends with "No space left on device"'
            advice = (
                f"a disk may be full: check the volumes of {self._workload}, and the node's disk"
            )
        cause = self._cause(Kind.PROBE, sentence, advice, logs)
        quotes = (*(f"its log: {line}" for line in lines), *self._addresses(lines))
        return self._step(words, cause, message, _probe_command(container, probe), *quotes)

    def busy(self, container: Container) -> Step:
        """Explain that an init container or a job still works, or will probably never end."""
        quotes = container.quoted(
            last_words(self._cluster.requests.log(container, spare="quotes"))[-1:]
        )
        runs = self._cluster.since(container.running_since)
        what = f"the init container {container.name} of" if container.is_init else "the job"
        cause = self._cause(
            Kind.STARTING,
            f"{what} {self._name} has been running for {runs}",
            command=self._logs(container, "--follow"),
        )
        words = f"is still at work{self._which(container)}"
        if container.must_end and (server := self._server(container, quotes)):
            words, cause = f"has run for {runs}{self._which(container)}", server
        elif done := [
            container
            for container in self._pod.main
            if container.has_succeeded and not container.is_gate
        ]:
            last = max(done, key=lambda container: time_of(container.end, "finishedAt"))
            words = (
                f"still runs{self._which(container)}, but its container {last.name} has finished"
            )
            cause = self._kept_open(last) or cause
        return self._step(words, cause, *quotes, caption="its log ends with")

    def _server(self, container: Container, quotes: tuple[str, ...]) -> Diagnosis | None:
        """Return a diagnosis if an init container's port or log suggests a server."""
        # A migration may have a copy of the application's ports, but a sidecar cannot share them.
        taken = {
            declared.get("containerPort")
            for container in self._pod.main
            for declared in parts(container.spec, "ports")
        }
        ports = {declared.get("containerPort") for declared in parts(container.spec, "ports")}
        if ports <= taken and not any(map(_SERVES.search, quotes)):
            return None
        sentence = (
            f"the init container {container.name} of {self._name} seems to be a server, "
            "so it may never end"
        )
        advice = Edit("if it is a sidecar, give it restartPolicy: Always", self._workload)
        return self._cause(Kind.CONTAINER, sentence, advice, self._logs(container))

    def _kept_open(self, last: Container) -> Diagnosis | None:
        """Return a diagnosis if a job's other containers run long after `last` has finished."""
        running = [container for container in self._pod.main if container.running_since]
        end = time_of(last.end, "finishedAt")
        if not running or self._cluster.now - end < STUCK:
            return None
        names = listed(container.name for container in running)
        sentence = (
            f"the container {last.name} of the job {self._name} exited with 0, but {names} still "
            f"{'runs' if len(running) == 1 else 'run'} {self._cluster.since(end)} later"
        )
        advice = Edit(
            f"a job ends only when all its containers do; if {running[0].name} is a sidecar, "
            "move it to initContainers with restartPolicy: Always",
            self._workload,
        )
        # The pods of a job finish at different times.
        evidence = (self._pod.namespace, str(self._workload), names)
        return self._cause(Kind.JOB, sentence, advice, self._logs(running[0]), evidence)

    def unexplained(
        self, container: Container, quotes: tuple[str, ...], targets: Sequence[Target]
    ) -> Step:
        """Explain that an init container keeps waiting, although its `targets` seem to be ready."""
        kind, sentence = Kind.UNKNOWN, f"the cluster does not show what {self._name} waits for"
        targets = [
            target for target in targets if self._cluster.place(target.host, self._pod.namespace)
        ]
        hosts = listed(target.where() for target in targets)
        if hosts:
            sentence = (
                f"{hosts} {'seems' if len(targets) == 1 else 'seem'} ready, but {self._name} keeps "
                "waiting"
            )
        if self._cluster.now - container.running_since < 10:
            kind, sentence = Kind.STARTING, f"{self._starter} is starting"
        words = f"has waited {self._cluster.since(container.running_since)}{self._which(container)}"
        advice = "" if kind == Kind.STARTING else ASK_AGAIN
        cause = self._cause(kind, sentence, advice, self._logs(container) if quotes else "")
        return self._step(words, cause, *quotes, caption="its log ends with")

    def opened(self, container: Container) -> Step:
        """Explain that a gate has opened, although its container still seems to run."""
        command = self._cluster.command(self._pod.namespace, "get pods --watch")
        cause = self._cause(Kind.STARTING, f"the gate of {self._name} is opening", command=command)
        return self._step(f"has found its dependencies ready{self._which(container)}", cause)

    def broken_loop(self, container: Container, line: str) -> Step:
        """Explain that a command in a wait loop cannot run. `line` is the shell's message."""
        sentence = (
            f"the wait loop of {self._name} can never succeed, because its command cannot run"
        )
        advice = Edit("then correct the command or the image", self._workload)
        evidence = (text(container.spec, "image"), line)
        cause = self._cause(Kind.CONTAINER, sentence, advice, self._logs(container), evidence)
        return self._step(f"keeps trying{self._which(container)}", cause, *container.quoted([line]))

    def mistakes(self, container: Container, lines: list[str]) -> Step:
        """Explain that a gate has found mistakes in its input. `lines` are its messages."""
        sentence = f"the gate of {self._name} rejects its arguments"
        cause = self._cause(
            Kind.TARGET, sentence, Edit("then correct them", self._workload), self._logs(container)
        )
        # The gate has masked its secrets already.
        return self._step("exited with 2", cause, *map(str.strip, lines))

    def other(self) -> Step:
        """Explain why a pod is not ready, although none of its containers has a problem."""
        cluster, pod = self._cluster, self._pod
        node = text(pod.pod, "nodeName")
        if pod.deleted:
            kind = Kind.NODE if cluster.now - pod.deleted > 10 else Kind.STARTING
            finalizers = part(pod.manifest, "metadata").get("finalizers")
            words = "is being deleted, and is about to end"
            if (left := pod.deleted - cluster.now) >= 1:
                words = f"is being deleted, and may take {duration(left)} more to end"
            elif kind == Kind.NODE:
                words = f"is being deleted, and should have ended {cluster.since(pod.deleted)} ago"
            reason = f"finalizers: {finalizers}" if finalizers else ""
            if kind == Kind.NODE and not reason:
                reason = f"the kubelet of {node} has not confirmed its end"
            sentence = f"the old pod {cluster.called(pod)} has not ended yet"
            return self._step(words, self._cause(kind, sentence), reason)
        if pod.phase == "Failed" or pod.was_stopped:
            reason = ": ".join(
                filter(None, (text(pod.manifest, "status", name) for name in ("reason", "message")))
            )
            return self._step(
                "has failed",
                self._cause(Kind.NODE, f"the kubelet has stopped a pod of {self._name}"),
                reason,
            )
        for gate in parts(pod.pod, "readinessGates"):
            name = text(gate, "conditionType")
            if text(pod.condition(name), "status") != "True":
                cause = self._cause(Kind.PROBE, f"{self._name} waits for its readiness gate {name}")
                return self._step("is not ready", cause, text(pod.condition(name), "message"))
        if cluster.now - time_of(pod.condition("Ready"), "lastTransitionTime") < 10:
            return self._step(
                "is about to become ready",
                self._cause(Kind.STARTING, f"{self._starter} is starting"),
            )
        command = cluster.command("", f"describe node {node}")
        cause = Diagnosis(
            Kind.NODE,
            f"the node {node} does not report its pods",
            (named("Node", "", node),),
            command,
        )
        return self._step("is not ready", cause, self._event("NodeNotReady"))


def _exec_error(log: str) -> str:
    """Return advice if a log shows only that the command cannot run, or ""."""
    found = re.fullmatch(r"exec \S+: (.+)", log.strip())
    return _EXEC_ERRORS.get(found[1], "") if found else ""


def _probe_command(container: Container, probe: str) -> str:
    """Return a line with the masked command of a probe, or "" if the probe runs no command."""
    words = containers.command(part(container.spec, f"{probe}Probe", "exec"))
    (line,) = container.quoted([command_line(words)])
    return line and f"the probe runs: {line}"


def _allowed(container: Container, probe: str) -> int:
    """Return the seconds after a container's start at which a probe has used up its attempts."""
    spec = part(container.spec, f"{probe}Probe")
    attempts = number(spec, "periodSeconds", default=10) * number(
        spec, "failureThreshold", default=3
    )
    return number(spec, "initialDelaySeconds") + attempts
