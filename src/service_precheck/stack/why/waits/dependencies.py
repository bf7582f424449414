"""Follow the targets of one container to whatever is in their way.

The objects of the cluster come first, because they lead to the next workload. The gate's log
explains the rest.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import chain

from service_precheck.core.causes import Cause
from service_precheck.kubernetes.masking import without_values
from service_precheck.net.addresses import is_address
from service_precheck.stack.model.containers.gate_log import GateLine
from service_precheck.stack.model.names.hosts import service_at
from service_precheck.stack.model.needs.skips import is_skipped
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Blocker, Blockers, Diagnosis, Step, Subject
from service_precheck.stack.why.answer.words import described
from service_precheck.stack.why.clients.attempts import explain_attempt
from service_precheck.stack.why.clients.causes import IN_OWN_CONTAINER, WRONG_ANSWERS
from service_precheck.stack.why.clients.passwords import with_password_source
from service_precheck.stack.why.clients.waiter import FailedAttempt, LiveWaiter
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer
from service_precheck.stack.why.fetching.destinations import service_in
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import Group, GroupKind, Node, leaves, may_start_without
from service_precheck.targets.target import Target

from .host_targets import host_blockers, unready_but_published
from .kube_targets import OF_OBJECTS, KubeTarget

# These kinds of causes explain why a connection to a ready Service fails.
_OBSTACLES = (CauseKind.LOOKUP, CauseKind.POLICY, CauseKind.PORT)


class Dependencies:
    """Follows the targets of one container, and returns its steps.

    words: the text of a step, with `{}` for the target. By default, it is the length of the wait.
    lines: what the container's gate has reported, if it has one.
    """

    def __init__(
        self,
        cluster: Cluster,
        container: LiveContainer,
        words: str | None = None,
        lines: Sequence[GateLine] = (),
    ) -> None:
        if words is None:
            words = _waiting_words(cluster, container)
        self._cluster = cluster
        self._container = container
        self._words = words
        self._lines = lines
        self._waiter = LiveWaiter(cluster, container)

    def follow_all(self, nodes: Iterable[Node]) -> list[Step]:
        """Return what is in the way of several targets or groups."""
        steps = []
        for node in nodes:
            steps += self.follow(node)
        return steps

    def follow(self, node: Node, line: GateLine | None = None) -> list[Step]:
        """Return what is in the way of a target or a group. `line` is the gate's line about it."""
        if node[OPTIONAL]:
            return []
        if line is None:
            line = self._line_about(node.name)
        if line and line.cause is None:
            return []
        steps = self._blockers(node, line)
        is_always_skipped = all(
            is_skipped(target, has_host=True, has_other_server=False) for target in leaves(node)
        )
        if may_start_without(node) or is_always_skipped:
            return [replace(step, is_limited=True) for step in steps]
        return steps

    def _blockers(self, node: Node, line: GateLine | None) -> list[Step]:
        if isinstance(node, Group):
            return self._group(node, line)
        if node.scheme.name == "kube":
            return self._kube_target(node, line)
        return self._host_target(node, line)

    def reported(self, line: GateLine | None, node: Node | None = None) -> list[Step]:
        """Return a step that only repeats the gate's cause, if there is one."""
        if line is None or line.cause is None:
            return []
        name = without_values(line.name)
        step = self._named_step(name, self._waiter.reported(name, line.cause, node))
        return [self._with_line(step, line)]

    def suspected(self, target: Target) -> list[Step]:
        """Return the likely reason why a silent program waits for a target without blockers."""
        if target.scheme.name == "kube":
            return []
        if service := unready_but_published(self._waiter, target):
            return [self._step(target, server) for server in self._cluster.down_behind(service)]
        suspicion = explain_attempt(self._waiter, FailedAttempt(target))
        if suspicion is None:
            return []
        return [self._step(target, suspicion)]

    def failed(self, target: Target, cause: Cause | None) -> list[Step]:
        """Return why a connection to a target without blockers has failed, if that is known."""
        if cause is None:
            return []
        blocker = explain_attempt(self._waiter, FailedAttempt(target, cause))
        if blocker is None:
            return []
        # The other causes only repeat the log, and would hide that the application fails.
        if isinstance(blocker, Diagnosis) and blocker.kind not in _OBSTACLES:
            return []
        return [self._step(target, blocker)]

    def recovered(self, target: Target) -> Step:
        """Return the step for a target that has just become ready."""
        service = service_in(self._cluster.route(self._container.pod, target.host))
        name = self._cluster.called(service) if service else target.host
        return self._step(target, self._waiter.just_ready(name))

    def _line_about(self, name: str) -> GateLine | None:
        """Return the line with exactly this name, or else the last one that may mean it."""
        closest = None
        for line in self._lines:
            if line.name == name:
                return line
            if line.is_about(name):
                closest = line
        return closest

    def _group(self, group: Group, line: GateLine | None) -> list[Step]:
        if group.kind is GroupKind.NOT:
            return self.reported(line, group)
        if line and line.host:
            # The gate tries several products at one server, and has no lines about the members.
            answered = [member for member in leaves(group) if member.where() == line.host]
            return self._host_target(next(chain(answered, leaves(group))), line)
        # A skipped member neither blocks the group, nor counts as ready.
        awaited = [member for member in group.members if not self._is_skipped(member)]
        steps_by_member = [self.follow(member) for member in awaited]
        unblocked = steps_by_member.count([])
        if unblocked >= min(group.need, len(awaited)):
            return self.reported(line, group)
        steps = list(chain.from_iterable(steps_by_member))
        if group.need == len(group.members):
            return steps
        return [self._as_choice_in(group, step) for step in steps]

    def _is_skipped(self, node: Node) -> bool:
        line = self._line_about(node.name)
        return line is not None and line.is_skipped

    def _as_choice_in(self, group: Group, step: Step) -> Step:
        text = self._words.format(f"{step.target} in {group.kind}(...)")
        return replace(step, text=text, choice=group.name)

    def _kube_target(self, target: Target, line: GateLine | None) -> list[Step]:
        objects = KubeTarget(self._waiter, target)
        blockers = objects.blockers(waits=line is not None)
        if objects.is_service:
            steps = self._choices(target, blockers)
        else:
            steps = [self._step(target, blocker) for blocker in blockers]
        if line is None or line.cause is None:
            return steps
        # Any other cause would keep the gate waiting even if the objects were ready.
        if steps and line.cause in OF_OBJECTS:
            return steps
        step = self._step(target, objects.explain(line.cause))
        return [*steps, self._with_line(step, line)]

    def _host_target(self, target: Target, line: GateLine | None) -> list[Step]:
        attempt = FailedAttempt(target)
        if line:
            attempt = FailedAttempt(target, line.cause, line.ip)
        shows_ports = self._container.is_gate or bool(self._lines) or self._container.only_looks_up
        steps = self._choices(target, host_blockers(self._waiter, attempt, shows_ports=shows_ports))
        if line is None:
            return steps
        # A server that is not ready may still be setting up its accounts and its certificate.
        if steps and line.cause not in IN_OWN_CONTAINER:
            return steps
        if blocker := explain_attempt(self._waiter, attempt):
            if line.cause is Cause.AUTH_REFUSED and isinstance(blocker, Diagnosis):
                return [*steps, self._with_line(self._refusal(target, blocker), line)]
            steps.append(self._with_line(self._step(target, blocker), line))
        return steps

    def _refusal(self, target: Target, refusal: Diagnosis) -> Step:
        """Return the step to a refused login. Without a gate, the application would crash there."""
        refusal = with_password_source(self._waiter, target, refusal)
        if not self._container.is_gate or refusal.kind is CauseKind.STARTING:
            return self._step(target, refusal)
        step = self._step(target, refusal.with_reason(Reason.REFUSED_LOGIN))
        return step.as_of(self._waiter.refused_at())

    def _with_service_name(self, target: Target) -> Target:
        # A log may show only the address of a Service.
        if is_address(target.host):
            service = service_at(target.host, "", self._cluster.stack)
            if service:
                return target.replace(host=service.name)
        return target

    def _step(self, target: Target, blocker: Blocker) -> Step:
        awaited = self._with_service_name(target)
        return replace(self._named_step(described(awaited), blocker), awaited=awaited)

    def _named_step(self, name: str, blocker: Blocker) -> Step:
        subject = self._cluster.subject(self._container.pod)
        quotes = blocker.quotes if isinstance(blocker, Diagnosis) else ()
        step = Step(subject, self._words.format(name), blocker, quotes, target=name)
        return replace(step, by_gate=self._container.is_gate)

    def _choices(self, target: Target, blockers: Blockers) -> list[Step]:
        """Return the steps to blockers of which only one must go."""
        steps = [self._step(target, blocker) for blocker in blockers]
        if len(steps) == 1:
            return steps
        return [replace(step, choice=step.target) for step in steps]

    def _with_line(self, step: Step, line: GateLine) -> Step:
        step = replace(step, reported=line.cause)
        if not _is_worth_quoting(line, step.to):
            return step
        # The gate masks only its own secrets, but it may quote a server or a command.
        # In a line about Kubernetes, a name follows the word "secret".
        quote = line.quote
        if not line.target.startswith("kube:"):
            (quote,) = self._container.quoted([quote])
        return replace(step, quotes=(f"{quote} [{line.written_cause}]",))


def _is_worth_quoting(line: GateLine, blocker: Blocker) -> bool:
    """Return False if a line is out of date, or only shows that the next subject is down."""
    if line.cause is Cause.STARTING:
        return True
    if isinstance(blocker, Subject):
        return line.cause in WRONG_ANSWERS
    return blocker.kind is not CauseKind.STARTING


def _waiting_words(cluster: Cluster, container: LiveContainer) -> str:
    """Return the text for the steps of a container that waits, with `{}` for the target."""
    if not container.running_since:
        state = "gave up waiting"
    elif container.restarts:
        state = f"has waited {cluster.since(container.pod.state.start_time)}"
    else:
        state = f"has waited {cluster.since(container.running_since)}"
    if container.is_init and not container.is_gate:
        return f"{state} for {{}} (container {container.name})"
    return f"{state} for {{}}"
