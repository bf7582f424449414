"""The tree: what is known about every dependency and group, and what can still change.

It belongs to the loop of the gate or the monitor, and no probing thread sees it. Only `Tree.note`
and `Tree.expire` change the values of its nodes.

With `#on-timeout=start`, or after the time of one of its `waivers`, a node is skipped: the
gate no longer waits for it. This never changes its value, so it cannot make a group ready. The gate
still probes it, and it may become ready later.
"""

from collections.abc import Iterator
from enum import Enum, auto
from typing import Final, NamedTuple

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.net.port_poll import PortPolls
from service_precheck.system import clock
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import Group, GroupKind, may_start_without
from service_precheck.targets.target import Target
from service_precheck.targets.waivers import Waiver

from . import products
from .plan import LeafPlan, NodePlan, Value
from .session import AttemptSummary
from .state import State, group_verdict, latest
from .waivers import waiver_for

# The effect of `not(...)`.
_OPPOSITE = {Value.READY: Value.GONE, Value.GONE: Value.READY, Value.UNPROVEN: Value.UNPROVEN}


class Outlook(NamedTuple):
    """The values that a node can still get."""

    can_be_ready: bool
    can_be_gone: bool


class Activity(Enum):
    """The work in flight for a leaf. `Prober.start` leaves IDLE, and `Prober.take` restores it."""

    IDLE = auto()
    PROBING = auto()
    # Verdicts arrive without further attempts.
    WATCHING = auto()


class Pacing:
    """The timing of the attempts on a leaf, in `monotonic()` times. Only the prober changes it."""

    def __init__(self, begun: float) -> None:
        self.activity = Activity.IDLE
        # The time at which the next attempt is due.
        self.due = begun
        # If set, the next attempt first polls the closed ports.
        self.polls: PortPolls | None = None
        self.was_closed = False
        # The time at which a closed port first turned into a starting server. It never moves, so a
        # server that comes and goes gets the short delays only once.
        self.opened: float | None = None
        # The number of refused logins in a row.
        self.refusals = 0
        # While `refusals` is not 0, the time at which to retry the login with the same credentials.
        self.refused_until = begun
        # While `refusals` is not 0, the time of the first of them.
        self.refused_since = begun
        # The refusals that may count towards a lock of the account. Other failures do not end them.
        self.strikes = 0
        self.last_attempt = AttemptSummary()


class _BaseNode:
    """The state that targets and groups have in common."""

    def __init__(self, plan: NodePlan, begun: float) -> None:
        self.plan = plan
        self.parent: Branch | None = None
        self.value = Value.UNPROVEN
        self.deadline = None if plan.timeout is None else begun + plan.timeout
        # True if the deadline passed before the node was settled. A skippable node never expires.
        self.expired = False
        # True if the deadline of a skippable node has passed, here or in a group around it.
        self.overdue = False
        # True if the node is not settled, but the gate no longer waits for it.
        self.skipped = False

    @property
    def ready(self) -> bool:
        """True if the node is ready, whatever its goal is."""
        return self.value is Value.READY

    @property
    def settled(self) -> bool:
        """True if the node is ready, or gone below `not`, so that nothing waits for it."""
        return self.value is self.plan.goal

    @property
    def blocks(self) -> bool:
        """True if the node is neither settled nor skipped."""
        return not self.settled and not self.skipped


class Leaf(_BaseNode):
    """A target and its verdicts."""

    plan: LeafPlan

    def __init__(self, plan: LeafPlan, begun: float) -> None:
        super().__init__(plan, begun)
        self.pacing: Final = Pacing(begun)
        # The last verdict, and the time from which it dates.
        self.verdict: Verdict | None = None
        self.checked = begun
        self.attempts = 0
        # The number of successes in a row.
        self.successes = 0
        # True once a verdict was ready, which proves the target's address and protocol.
        self.has_worked = False
        # The causes of all verdicts so far, with None for a success.
        self.history: set[Cause | None] = set()
        # Why the gate will skip the leaf if its state lasts, and the time at which it does so.
        self.waiver: Waiver | None = None
        self.skip_time = begun

    @property
    def running(self) -> bool:
        """True while an attempt or a watch is in flight."""
        return self.pacing.activity is not Activity.IDLE

    @property
    def needs_more_successes(self) -> bool:
        """True if the last attempt has succeeded, but `#successes=` requires more."""
        return 0 < self.successes < self.plan.needed_successes

    @property
    def is_waived(self) -> bool:
        """True if the verdicts have had the same waiver for long enough."""
        return self.waiver is not None and self.checked >= self.skip_time

    def record(self, verdict: Verdict) -> None:
        """Count a new verdict. Only `Tree.note` calls this."""
        self.verdict = verdict
        self.checked = clock.monotonic() - verdict.age
        self.attempts += 1
        self.has_worked |= verdict.ready
        self.history.add(verdict.cause)
        if not verdict.ready:
            self.successes = 0
        elif verdict.final:
            # All further attempts would succeed, too.
            self.successes = self.plan.needed_successes
        else:
            self.successes += 1

    def evaluate(self) -> Value:
        """Return the value that follows from the last verdict."""
        verdict = self.verdict
        if verdict is None or self.expired:
            return Value.UNPROVEN
        if verdict.ready and self.successes >= self.plan.needed_successes:
            return Value.READY
        if verdict.cause in self.plan.gone_causes and not verdict.inconclusive:
            return Value.GONE
        return Value.UNPROVEN

    def can_be_skipped(self) -> bool:
        """Return True if the leaf may be skipped, and time is up or waiting cannot help."""
        if self.overdue or self.is_waived:
            return True
        verdict = self.verdict
        if verdict is None:
            return False
        # The mesh's proxy may start only after the gate.
        awaits_mesh = verdict.cause is Cause.MESH
        lacks_driver = verdict.final and verdict.cause is Cause.LOCAL
        if self.plan.is_found and (awaits_mesh or lacks_driver):
            return True
        is_hopeless = verdict.final or self.plan.target.unusable is not None
        return self.plan.skippable and is_hopeless

    def outlook(self, ignore_deadline: bool) -> Outlook:
        """Return the values that this node can still get while the gate waits for it."""
        if self.verdict is not None and self.verdict.final:
            return Outlook(self.verdict.ready, not self.verdict.ready)
        open_end = ignore_deadline or not (self.expired or self.skipped)
        return Outlook(open_end, open_end)

    def shown(self) -> Verdict | None:
        """Return the verdict to report. It is "ready" only after enough successes in a row."""
        verdict = self.verdict
        if verdict is None or not self.needs_more_successes:
            return verdict
        count = f"{self.successes} of {self.plan.needed_successes} successes in a row"
        return Verdict(Cause.NOT_READY, f"{verdict.seen}, {count}", verdict.hint)

    def cause(self) -> Cause | None:
        """Return the cause, or None if the target is ready or has no verdict yet."""
        verdict = self.shown()
        if verdict is None or self.ready:
            return None
        return verdict.cause


class Branch(_BaseNode):
    """A group and its members."""

    def __init__(
        self, plan: NodePlan, group: Group, members: tuple[Node, ...], begun: float
    ) -> None:
        super().__init__(plan, begun)
        self.group: Final = group
        self.members: Final = members
        # If there are any, the reports show the group as one server, without its members.
        self.products: Final = group.products
        # The number of members with each value. Counting a thousand members for each verdict would
        # cost more than the probes.
        self.counts = {Value.READY: 0, Value.GONE: 0, Value.UNPROVEN: len(members)}
        self.blocking_members = len(members)
        for member in members:
            member.parent = self
        # A gate without targets is ready from the start.
        self.value = self.evaluate()

    def evaluate(self) -> Value:
        """Return the value that follows from the members' values."""
        if self.expired:
            return Value.UNPROVEN
        if self.group.kind == GroupKind.NOT:
            return _OPPOSITE[self.members[0].value]
        ready = self.counts[Value.READY]
        if ready >= self.group.need:
            return Value.READY
        if ready + self.counts[Value.UNPROVEN] >= self.group.need:
            return Value.UNPROVEN
        return Value.GONE

    def can_be_skipped(self) -> bool:
        """Return True if the group has no member left to wait for."""
        has_skipped_server = any(leaf.is_waived for leaf in self.deciding_members())
        return (self.blocking_members == 0 or has_skipped_server) and not self.expired

    def deciding_members(self) -> Iterator[Leaf]:
        """Yield the alternatives whose waiver speaks for the whole group."""
        for member in self.members if self.group.kind is GroupKind.ANY else ():
            if isinstance(member, Leaf) and member.waiver and not member.waiver.absences:
                yield member

    def outlook(self, ignore_deadline: bool) -> Outlook:
        """Return the values that this node can still get."""
        if self.expired and not ignore_deadline:
            return Outlook(can_be_ready=False, can_be_gone=False)
        outlooks = [member.outlook(ignore_deadline) for member in self.members]
        if self.group.kind == GroupKind.NOT:
            (inside,) = outlooks
            return Outlook(can_be_ready=inside.can_be_gone, can_be_gone=inside.can_be_ready)
        ready = sum(1 for outlook in outlooks if outlook.can_be_ready)
        gone = sum(1 for outlook in outlooks if outlook.can_be_gone)
        spare = len(outlooks) - self.group.need
        return Outlook(can_be_ready=ready >= self.group.need, can_be_gone=gone > spare)

    def cause(self) -> Cause | None:
        """Return the cause that `group_verdict` reports, without building its text."""
        if self.ready:
            return None
        if self.group.kind != GroupKind.NOT:
            return Cause.TOO_FEW
        (member,) = self.members
        return Cause.NOT_READY if member.ready else member.cause()


Node = Leaf | Branch


def walk(node: Node) -> Iterator[Node]:
    """Yield a node and everything in it, members before their group."""
    if isinstance(node, Branch):
        for member in node.members:
            yield from walk(member)
    yield node


def upwards(node: Node) -> list[Node]:
    """Return a node and the groups around it, from the inside out."""
    nodes = [node]
    while node.parent is not None:
        node = node.parent
        nodes.append(node)
    return nodes


def reported(node: Node) -> Node:
    """Return the node under whose name the reports show a node."""
    return node.parent if node.parent is not None and node.parent.products else node


def _skip_reason(node: Node) -> str:
    """Return the reason of the waiver for which the gate skips a node, now or soon, or ""."""
    if isinstance(node, Leaf):
        return node.waiver.reason if node.waiver else ""
    reasons = [_skip_reason(member) for member in node.members if not member.settled]
    if reasons and all(reasons):
        return reasons[0]
    return next((_skip_reason(leaf) for leaf in node.deciding_members()), "")


def can_pass(node: Node, *, ignore_deadline: bool = False) -> bool:
    """Return True if a node can still become settled or skipped."""
    if node.plan.skippable or node.skipped:
        return True
    outlook = node.outlook(ignore_deadline)
    can_settle = outlook.can_be_ready if node.plan.must_be_ready else outlook.can_be_gone
    if can_settle or isinstance(node, Leaf):
        return can_settle
    if node.expired and not ignore_deadline:
        return False
    return all(can_pass(member, ignore_deadline=ignore_deadline) for member in node.members)


class Tree:
    """All dependencies of one wait.

    `members` are the dependencies in the order given. `root` is the group of those that are not
    optional. `unsettled` is the number of leaves that the gate still probes. `unchecked` is the
    number of leaves without a verdict. Only with `allows_skipping` does `#on-timeout=start` have an
    effect.
    """

    def __init__(
        self, root: Group, begun: float, *, once: bool = False, allows_skipping: bool = False
    ) -> None:
        self._begun = begun
        self._once = once
        self._allows_skipping = allows_skipping
        self.leaves: list[Leaf] = []
        self.members = tuple(
            self._grow(member, Value.READY, optional=member[OPTIONAL]) for member in root.members
        )
        # Nothing waits for optional members, so they are not below the root.
        required = tuple(member for member in self.members if not member.plan.optional)
        group = Group(GroupKind.ALL, len(required), ())
        self.root = Branch(NodePlan(group, Value.READY), group, required, begun)
        self.unsettled = self.unchecked = len(self.leaves)
        # The number of nodes that have failed, expired or been skipped. While it is 0, every node
        # can still become ready.
        self.failures = 0

    def _grow(
        self, node: Target | Group, goal: Value, *, optional: bool, skippable: bool = False
    ) -> Node:
        may_skip = self._allows_skipping and not optional
        skippable |= may_skip and may_start_without(node)
        if isinstance(node, Group):
            inside = _OPPOSITE[goal] if node.kind == GroupKind.NOT else goal
            members = tuple(
                self._grow(member, inside, optional=optional, skippable=skippable)
                for member in node.members
            )
            group_plan = NodePlan(node, goal, optional=optional, skippable=skippable)
            return Branch(group_plan, node, members, self._begun)
        plan = LeafPlan(
            node,
            goal,
            optional=optional,
            skippable=skippable,
            allows_skipping=may_skip,
            once=self._once,
        )
        leaf = Leaf(plan, self._begun)
        self.leaves.append(leaf)
        return leaf

    def nodes(self) -> Iterator[Node]:
        """Yield all leaves and groups, members before their group."""
        for member in self.members:
            yield from walk(member)

    def note(self, leaf: Leaf, verdict: Verdict) -> None:
        """Record a new verdict on a leaf, and update the groups around it."""
        if leaf.attempts == 0:
            self.unchecked -= 1
        if verdict.final and not verdict.ready:
            self.failures += 1
        leaf.record(verdict)
        if leaf.plan.has_waivers:
            self._note_waiver(leaf, verdict)
        self._update(leaf)

    def _note_waiver(self, leaf: Leaf, verdict: Verdict) -> None:
        """Start the time of a waiver again, unless its reason is the same as before."""
        working = (other.plan.target for other in self.leaves if other.ready)
        before = leaf.waiver
        leaf.waiver = waiver_for(leaf.plan.target, verdict, leaf.history, working, before)
        if leaf.waiver and not (before and before.reason is leaf.waiver.reason):
            leaf.skip_time = leaf.checked + leaf.waiver.seconds

    def expire(self, node: Node) -> None:
        """Record that the deadline of a node has passed. This skips or fails the node."""
        if node.plan.skippable:
            for inner in walk(node):
                inner.overdue = True
                self._update(inner)
            return
        node.expired = True
        self.failures += 1
        self._update(node)

    def _update(self, node: Node) -> None:
        before = node.value
        blocked = node.blocks
        node.value = node.evaluate()
        node.skipped = not node.settled and node.can_be_skipped()
        if node.value is before and node.blocks == blocked:
            return
        if node.skipped:
            self.failures += 1
        if isinstance(node, Leaf):
            if node.settled:
                self.unsettled -= 1
            elif before is node.plan.goal:
                self.unsettled += 1
        if node.parent is not None:
            node.parent.counts[before] -= 1
            node.parent.counts[node.value] += 1
            if blocked:
                node.parent.blocking_members -= 1
            if node.blocks:
                node.parent.blocking_members += 1
            self._update(node.parent)

    def has_failed(self, node: Node) -> bool:
        """Return True if a node can no longer become ready, and cannot be skipped."""
        return self.failures > 0 and not can_pass(node)

    def states(self) -> tuple[State, ...]:
        """Return the state of each dependency, in the order given."""
        return tuple(self.state(member) for member in self.members)

    def state(self, node: Node) -> State:
        """Return the state of a leaf or a group."""
        state = State(
            node.plan.name,
            node.plan.text,
            ready=node.ready,
            optional=node.plan.optional,
            failed=self.has_failed(node),
            skipped=node.skipped,
            skip_after=self._skip_after(node),
            skip_reason=_skip_reason(node),
        )
        if isinstance(node, Branch):
            return self._with_members(state, node)
        return state.replace(
            verdict=node.shown(),
            waited=node.checked - self._begun,
            attempts=node.attempts,
            retry_in=self._retry_in(node),
            host=node.plan.host,
            ip=node.pacing.last_attempt.ip,
            found_in=node.plan.target.found_in,
        )

    def _with_members(self, state: State, branch: Branch) -> State:
        members = tuple(self.state(member) for member in branch.members)
        retries = [member.retry_in for member in members if member.retry_in is not None]
        if not branch.products:
            return state.replace(
                verdict=group_verdict(branch.group, branch.ready, members),
                waited=max(member.waited for member in members),
                attempts=sum(member.attempts for member in members),
                retry_in=min(retries, default=None),
                members=members,
                kind=branch.group.kind,
            )
        server = products.combined(branch.products, members)
        return state.replace(
            verdict=server.verdict,
            waited=server.waited,
            attempts=server.attempts,
            retry_in=server.retry_in,
            host=server.host,
            ip=server.ip,
            found_in=server.found_in,
            products=branch.products,
        )

    def _skip_after(self, node: Node) -> float | None:
        """Return when the gate skips a node, or the last of its blocking members."""
        if node.deadline is not None and not node.plan.skippable:
            return None
        limits = [] if node.deadline is None else [node.deadline - self._begun]
        deciding = node.deciding_members() if isinstance(node, Branch) else [node]
        limits += (leaf.skip_time - self._begun for leaf in deciding if leaf.waiver)
        if isinstance(node, Branch):
            of_members = latest([self._skip_after(part) for part in node.members if part.blocks])
            if of_members is not None:
                limits.append(of_members)
        return min(limits, default=None)

    def _retry_in(self, leaf: Leaf) -> float | None:
        """Return the seconds until the next attempt, or None if the leaf does not wait for one."""
        if leaf.attempts == 0 or leaf.running:
            return None
        if self._once or leaf.settled or leaf.expired:
            return None
        due = leaf.pacing.due
        if leaf.pacing.refusals:
            # After a refused login, `due` is only the next look at the credential files.
            due = max(due, leaf.pacing.refused_until)
        return max(0.0, due - clock.monotonic())
