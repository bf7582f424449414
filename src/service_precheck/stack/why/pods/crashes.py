"""Find out why a container has ended, from its status, its events and its log."""

import re

from service_precheck.core.text import duration, listed
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.routing.ports import probed_port
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Advice, Step
from service_precheck.stack.why.answer.words import times
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer, ProbeKind, containers_of
from service_precheck.stack.why.fetching.destinations import place_in
from service_precheck.stack.why.logs.quotes import errors_in, log_excerpt

from .explainer import NO_COMMAND, WRONG_PROBE, ContainerExplainer, refused_port

# If a container has ended for one of these reasons, its log does not explain why.
REASONS_WITHOUT_LOG = ("OOMKilled", "StartError", "ContainerCannotRun")
_SIGNALS = {137: "SIGKILL", 139: "SIGSEGV", 143: "SIGTERM"}
# The exit status of a shell for a command that does not exist.
_NOT_FOUND_STATUS = 127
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


class CrashedContainer(ContainerExplainer):
    """Explains why a container has ended."""

    def __init__(self, cluster: Cluster, container: LiveContainer) -> None:
        super().__init__(cluster, container)
        self._logs = cluster.logs_command(container, previous=bool(container.running_since))

    def step(self) -> Step:
        """Return the last step on the way to the cause."""
        reason = self._container.end.reason
        if reason == "OOMKilled":
            return self._out_of_memory()
        if reason in REASONS_WITHOUT_LOG:
            return self._not_started()
        if message := self._hook_failure():
            return self._killed_by_hook(message)
        for probe in (ProbeKind.LIVENESS, ProbeKind.STARTUP):
            if message := self._fatal_failure_of(probe):
                return self._killed_by_probe(probe, message)
        return self._exited()

    def _log_excerpt(self) -> tuple[str, ...]:
        return self._container.quoted(log_excerpt(self.last_log()))

    def _out_of_memory(self) -> Step:
        sentence = f"{self._name} runs out of memory"
        action = "then raise the memory request"
        if limit := self._container.spec.resources.limits.get("memory"):
            sentence += f" at its limit of {limit}"
            action = "then raise the memory limit"
        cause = self._cause(CauseKind.CRASH, sentence, self._edit(action))
        last = self._log_excerpt()[-1:]
        return self._with_log("was OOMKilled", cause.with_reason(Reason.OUT_OF_MEMORY), last)

    def _not_started(self) -> Step:
        message = self._container.end.message.rpartition("process: ")[2]
        message = message.removeprefix("error during container init: ").removesuffix(": unknown")
        reason = Reason.NO_COMMAND if NO_COMMAND.search(message) else Reason.CRASH
        return self._cannot_run("cannot start", f"the command of {self._name}", message, reason)

    def _hook_failure(self) -> str:
        container = self._container
        if container.exit_code not in _SIGNALS or not container.spec.lifecycle:
            return ""
        return self._event("FailedPostStartHook", container=container.name)

    def _killed_by_hook(self, message: str) -> Step:
        sentence = f"the postStart hook of {self._name} fails, so the kubelet keeps killing it"
        cause = self._cause(CauseKind.CONTAINER, sentence, self._edit("then correct the hook"))
        quotes = self._container.quoted([message])
        return self._step(f"was killed{self._which}", cause.with_reason(Reason.CRASH), *quotes)

    def _fatal_failure_of(self, probe: ProbeKind) -> str:
        """Return a probe's last failure if the kubelet may have ended the container, or ""."""
        container = self._container
        if container.exit_code not in (0, *_SIGNALS) or not container.probe_spec(probe):
            return ""
        return self._failure_of(probe)

    def _killed_by_probe(self, probe: ProbeKind, message: str) -> Step:
        container = self._container
        sentence = f"{self._probe_fails(probe)}, so the kubelet keeps killing it"
        refused = refused_port(message)
        ports = _serving_ports(self._pod)
        if refused and ports and refused not in ports:
            declared = f"the pod declares only {listed(ports)}"
            sentence += f" (the probe uses port {refused}, but {declared})"
            action = f"then correct the port of the {probe} probe"
        elif WRONG_PROBE.search(message) or (container.is_ready and container.spec.readiness_probe):
            action = "if the application works, correct the probe"
        else:
            allowed = duration(container.time_allowed(probe))
            action = f"if it needs more than {allowed} to start, set a startup probe with more time"
        words = f"was restarted {times(container.restarts)}{self._which}"
        cause = self._cause(CauseKind.PROBE, sentence, self._edit(action), self._logs)
        last = [f"its log: {line}" for line in self._log_excerpt()[-1:]]
        return self._step(words, cause.with_reason(Reason.CRASH), message, *last)

    def _exited(self) -> Step:
        status = _exit_status(self._container.exit_code)
        quotes = self._log_excerpt()
        # Different programs, and programs that report no error, may end with the same words by
        # chance.
        evidence: tuple[str, ...] = ()
        if errors := errors_in(quotes):
            evidence = (self._pod.namespace, self._container.image, status, *errors)
        advice = self._remedy(" ".join(quotes))
        lacks_command = self._container.exit_code == _NOT_FOUND_STATUS or self._exec_error()
        reason = Reason.NO_COMMAND if lacks_command else Reason.CRASH
        sentence = self._exit_sentence(status)
        cause = self._cause(CauseKind.CRASH, sentence, advice, self._logs, evidence)
        return self._with_log(f"exited with status {status}", cause.with_reason(reason), quotes)

    def _exit_sentence(self, status: str) -> str:
        container = self._container
        if container.exit_code == 0:
            return f"{self._name} keeps exiting with status 0, but must keep running"
        if self._which:
            who = f"the {container.where} {container.name} of {self._name}"
            return f"{who} fails with exit status {status}"
        if self._pod.pod.restart_policy == "Never":
            return f"{self._name} has failed with exit status {status}"
        return f"{self._name} keeps crashing with exit status {status}"

    def _exec_error(self) -> str:
        """Return advice if the kernel cannot run the command's file, or ""."""
        found = re.fullmatch(r"exec \S+: (.+)", self.last_log().strip())
        return _EXEC_ERRORS.get(found[1], "") if found else ""

    def _remedy(self, words: str) -> Advice:
        """Return advice if the log of a crash shows a common error, or ""."""
        if advice := self._exec_error():
            return advice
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
        pod = self._pod
        address = re.search(r"tcp://([\d.]+):\d", words)
        if not address or not pod.pod.enable_service_links:
            return ""
        place = place_in(self._cluster.route(pod, address[1]))
        if not place or place.namespace != pod.namespace:
            return ""
        name = f"{place.service.upper().replace('-', '_')}_PORT"
        if any(variable.name == name for variable in self._container.spec.env):
            return ""
        return name


def _exit_status(code: int) -> str:
    if code in _SIGNALS:
        return f"{code} ({_SIGNALS[code]})"
    return str(code)


def _serving_ports(pod: Pod) -> list[int]:
    """Return the ports that a pod declares, and those of its readiness probes."""
    ports = []
    for container in containers_of(pod):
        if probed := probed_port(pod, container.spec.readiness_probe):
            ports.append(probed)
        ports += container.ports
    return list(dict.fromkeys(ports))
