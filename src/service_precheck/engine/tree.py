"""The tree: what is known about every dependency and group, and what can still change.

A value is True (ready), False (proven to be gone) or None (neither). The gate and the monitor read
values and states from here. Only `Tree.note` and `Tree.expire` change them.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import NamedTuple

from service_precheck.core.causes import Cause
from service_precheck.core.secrets import Secrets
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Kept
from service_precheck.net.knock import Knocker
from service_precheck.system import clock
from service_precheck.system.files import file_version
from service_precheck.targets.groups import Group, GroupKind
from service_precheck.targets.target import Target

from .state import State, group_verdict

# See `Tree.news`.
RECENT_CAUSE_SECONDS = 30.0
# A cause, and the hint of an urgent verdict. A change of either is news.
Reason = tuple[Cause | None, str]


class Outlook(NamedTuple):
    """The values that a node can still get."""

    can_be_ready: bool
    can_be_gone: bool


class Leaf:
    """A target, its last verdict, and how its attempts went."""

    def __init__(
        self, target: Target, wanted: bool, begun: float, once: bool, optional: bool = False
    ) -> None:
        self.target = target
        # Build these texts only once, because every report of a change uses them.
        self.name, self.text = target.name, str(target)
        self.host = target.where()
        # The target is ready after this many successes in a row. If each target is probed only
        # once, one success is enough.
        self.needed = 1 if once else target.number("successes") or 1
        self.interval = target.number("interval")
        self.attempt_timeout = target.number("attempt-timeout") or target.scheme.attempt_timeout
        # The time limit does not include the time in `settle`.
        settle = None if target.scheme.option("settle") is None else target.number("settle")
        self.longest_attempt = self.attempt_timeout + (settle or 0.0)
        refusal = target.scheme.option("on-auth-refused")
        fails = refusal is not None and target.text("on-auth-refused") == "fail"
        # Under `not`, a target that refuses the login may still go.
        self.final_refusal = wanted and fails
        # True if nothing waits for this target, or for the group around it.
        self.optional = optional
        # True if this target must be ready; False under `not`, where it must be gone.
        self.wanted = wanted
        timeout = target.number("timeout")
        self.deadline = None if timeout is None else begun + timeout
        # True if the deadline passed before the target was settled.
        self.expired = False
        self.value: bool | None = None
        self.parent: Branch | None = None
        self.reported: tuple[bool, bool, Reason] | None = None
        self.causes: dict[Reason, float] = {}

        self.verdict: Verdict | None = None
        self.attempts = self.successes = self.refusals = 0
        # How many attempts in a row have received MySQL's greeting, although the scheme cannot
        # answer it.
        self.greetings = 0
        # The time from which the last verdict dates, and the time at which the next attempt is due.
        self.checked = self.due = begun
        # While `refusals` is not 0, the time at which to retry the login with the same credentials.
        self.refused_until = begun
        self.running = False
        # True if the last attempt took so long that other verdicts have become stale in the
        # meantime.
        self.is_slow = False
        # True while a watch runs. Its verdicts arrive without further attempts.
        self.watching = False
        # The version of the target's credential files at the last attempt.
        self.credentials: object = None
        # What an attempt left open for the next one, such as a connection.
        self.kept: Kept | None = None
        # The ports that refused the last attempt, if it reached no server.
        self.knocker = Knocker()
        # If set, the next attempt first knocks at these ports until this time.
        self.knock_until: float | None = None
        # If an attempt is still running at this time, something is wrong. See `Prober.due`.
        self.late_at = math.inf
        # How long the target has kept connections open before it closed them.
        self.lifetime = 0.0
        # The address to which the last attempt has resolved the target's first host.
        self.ip = ""
        # What the scheme remembers from earlier attempts.
        self.memory: dict[str, object] = {}
        # The last notes that attempts have written to the log.
        self.notes: tuple[str, ...] = ()
        # The secrets of the target that the last attempt has used.
        self.secrets = Secrets(target.secrets, self.text)

    def evaluate(self) -> bool | None:
        """Return the value that follows from the last verdict."""
        verdict = self.verdict
        if verdict is None or self.expired:
            return None
        if verdict.ready:
            return True if self.successes >= self.needed else None
        return False if verdict.cause in self.target.gone and not verdict.inconclusive else None

    @property
    def settled(self) -> bool:
        """True if the target is ready, or gone below `not`, so that nothing waits for it."""
        return self.value is self.wanted

    def outlook(self, ignore_deadline: bool) -> Outlook:
        """Return the values that this node can still get."""
        if self.verdict is not None and self.verdict.final:
            return Outlook(self.verdict.ready, not self.verdict.ready)
        open_end = ignore_deadline or not self.expired
        return Outlook(open_end, open_end)

    def shown(self) -> Verdict | None:
        """Return the verdict to report. It is "ready" only after enough successes in a row."""
        verdict = self.verdict
        if verdict is None or not verdict.ready or self.successes >= self.needed:
            return verdict
        count = f"{self.successes} of {self.needed} successes in a row"
        return Verdict(Cause.NOT_READY, f"{verdict.seen}, {count}", verdict.hint)

    def cause(self) -> Cause | None:
        """Return the cause, or None if the target is ready or has no verdict yet."""
        verdict = self.shown()
        return None if verdict is None or self.value is True else verdict.cause

    def drop(self) -> None:
        """Close the connection that the last attempt left open. Any thread may call this."""
        kept, self.kept = self.kept, None
        if kept is not None:
            kept.close()

    def credentials_version(self) -> object:
        """Return a value that changes when a credential file of the target changes.

        This may take as long as the file system likes, so the main thread must not call it.
        """
        versions: list[object] = []
        # In schemes with the option `cert-key`, that option names the certificate's key, and `key`
        # means something else.
        key = "key" if self.target.scheme.option("cert-key") is None else "cert-key"
        for name, value in self.target.given:
            if isinstance(value, str) and (name.endswith("-file") or name in ("cert", key)):
                # The values of these two options have the form NAME=PATH.
                named = name in ("header-file", "metadata-file")
                versions.append(file_version(value.partition("=")[2] if named else value))
        return tuple(versions)


class Branch:
    """A group and its members."""

    def __init__(
        self,
        group: Group,
        members: tuple[Leaf | Branch, ...],
        wanted: bool,
        optional: bool,
        begun: float,
    ) -> None:
        self.group = group
        self.name, self.text = group.name, str(group)
        self.members = members
        self.optional = optional
        self.wanted = wanted
        timeout = group.option("timeout")
        self.deadline = begun + timeout if isinstance(timeout, float) else None
        self.expired = False
        self.parent: Branch | None = None
        self.reported: tuple[bool, bool, Reason] | None = None
        self.causes: dict[Reason, float] = {}
        # The number of members with each value. Counting a thousand members for each verdict would
        # cost more than the probes.
        self.counts: dict[bool | None, int] = {True: 0, False: 0, None: len(members)}
        for member in members:
            member.parent = self
        # This is None, except for a gate without targets, which is ready.
        self.value = self.evaluate()

    def evaluate(self) -> bool | None:
        """Return the value that follows from the members' values."""
        if self.expired:
            return None
        if self.group.kind == GroupKind.NOT:
            return True if self.counts[False] else False if self.counts[True] else None
        if self.counts[True] >= self.group.need:
            return True
        return None if self.counts[True] + self.counts[None] >= self.group.need else False

    def outlook(self, ignore_deadline: bool) -> Outlook:
        """Return the values that this node can still get."""
        if self.expired and not ignore_deadline:
            return Outlook(False, False)
        outlooks = [member.outlook(ignore_deadline) for member in self.members]
        ready = sum(outlook.can_be_ready for outlook in outlooks)
        gone = sum(outlook.can_be_gone for outlook in outlooks)
        if self.group.kind == GroupKind.NOT:
            return Outlook(bool(gone), bool(ready))
        return Outlook(ready >= self.group.need, gone > len(outlooks) - self.group.need)

    def cause(self) -> Cause | None:
        """Return the cause that `group_verdict` reports, without building its text."""
        if self.value is True:
            return None
        if self.group.kind != GroupKind.NOT:
            return Cause.TOO_FEW
        return Cause.NOT_READY if self.counts[True] else self.members[0].cause()


Node = Leaf | Branch


def walk(node: Node) -> Iterator[Node]:
    """Yield a node and everything in it, members before their group."""
    if isinstance(node, Branch):
        for member in node.members:
            yield from walk(member)
    yield node


class Tree:
    """All dependencies of one wait.

    `members` are the dependencies in the order given. `root` is the group of those that are not
    optional. `unsettled` is the number of leaves that the gate still probes. `unchecked` is the
    number of leaves without a verdict.
    """

    def __init__(self, root: Group, begun: float, *, once: bool = False) -> None:
        self._begun = begun
        self._once = once
        self.leaves: list[Leaf] = []
        self.members = tuple(
            self._grow(member, True, member.option("optional") is True) for member in root.members
        )
        # Nothing waits for optional members, so they are not below the root.
        required = tuple(member for member in self.members if not member.optional)
        self.root = Branch(Group(GroupKind.ALL, len(required), ()), required, True, False, begun)
        self.unsettled = self.unchecked = len(self.leaves)
        # The number of nodes that have failed or expired. While it is 0, every node can still
        # become ready.
        self.failures = 0

    def _grow(self, node: Target | Group, wanted: bool, optional: bool) -> Node:
        if isinstance(node, Group):
            inside = wanted if node.kind != GroupKind.NOT else not wanted
            members = tuple(self._grow(member, inside, optional) for member in node.members)
            return Branch(node, members, wanted, optional, self._begun)
        leaf = Leaf(node, wanted, self._begun, self._once, optional)
        self.leaves.append(leaf)
        return leaf

    def nodes(self) -> Iterator[Node]:
        """Yield all leaves and groups, members before their group."""
        for member in self.members:
            yield from walk(member)

    def note(self, leaf: Leaf, verdict: Verdict) -> None:
        """Record a new verdict on a leaf, and update the groups around it."""
        leaf.checked = clock.monotonic() - verdict.age
        self.unchecked -= not leaf.attempts
        leaf.attempts += 1
        leaf.successes = leaf.successes + 1 if verdict.ready else 0
        leaf.verdict = verdict
        if verdict.ready and verdict.final:
            # All further attempts would succeed, too.
            leaf.successes = int(leaf.needed)
        self.failures += verdict.final and not verdict.ready
        self._update(leaf)

    def expire(self, node: Node) -> None:
        """Record that the deadline of a node passed before it was ready (or gone, below `not`)."""
        node.expired = True
        self.failures += 1
        self._update(node)

    def _update(self, node: Node) -> None:
        changed: Node | None = node
        while changed is not None:
            value, before = changed.evaluate(), changed.value
            if value is before:
                return
            changed.value = value
            if isinstance(changed, Leaf):
                self.unsettled += (before is changed.wanted) - (value is changed.wanted)
            parent = changed.parent
            if parent is not None:
                parent.counts[before] -= 1
                parent.counts[value] += 1
            changed = parent

    def has_failed(self, node: Node) -> bool:
        """Return True if a node can no longer become ready."""
        return self.failures > 0 and not node.outlook(ignore_deadline=False).can_be_ready

    def news(self, node: Node) -> Iterator[State]:
        """Yield the states of a node and of the groups around it, if they have changed.

        Two causes may alternate from one attempt to the next. So a cause is not news if the
        dependency already had it in the last RECENT_CAUSE_SECONDS seconds. Nodes below `not` have
        no news of their own.
        """
        now = clock.monotonic()
        changed: Node | None = node
        while changed is not None and changed is not self.root:
            if changed.wanted:
                # Creating the text about a group takes long, so compare only these three values.
                ready, failed = changed.value is True, self.has_failed(changed)
                verdict = changed.verdict if isinstance(changed, Leaf) else None
                cause = changed.cause(), verdict.urgent_hint if verdict else ""
                before, changed.reported = changed.reported, (ready, failed, cause)
                if before is None or before[:2] != (ready, failed):
                    changed.causes.clear()
                is_recent = now - changed.causes.get(cause, -math.inf) < RECENT_CAUSE_SECONDS
                changed.causes[cause] = now
                if before == changed.reported:
                    return
                state = None if is_recent else self.state(changed)
                if state is not None and (state.verdict is not None or state.failed):
                    yield state
            changed = changed.parent

    def states(self) -> tuple[State, ...]:
        """Return the state of each dependency, in the order given."""
        return tuple(self.state(member) for member in self.members)

    def state(self, node: Node) -> State:
        """Return the state of a leaf or a group."""
        ready, failed = node.value is True, self.has_failed(node)
        if isinstance(node, Branch):
            members = tuple(self.state(member) for member in node.members)
            return State(
                node.name,
                node.text,
                ready=ready,
                optional=node.optional,
                failed=failed,
                verdict=group_verdict(node.group, ready, members),
                waited=max(member.waited for member in members),
                attempts=sum(member.attempts for member in members),
                retry_in=min((m.retry_in for m in members if m.retry_in is not None), default=None),
                members=members,
            )
        waits = node.attempts and not (node.running or node.settled or node.expired or self._once)
        # After a refused login, `due` is only the next look at the credential files.
        due = max(node.due, node.refused_until) if node.refusals else node.due
        return State(
            node.name,
            node.text,
            ready=ready,
            optional=node.optional,
            failed=failed,
            verdict=node.shown(),
            waited=node.checked - self._begun,
            attempts=node.attempts,
            retry_in=max(0.0, due - clock.monotonic()) if waits else None,
            host=node.host,
            ip=node.ip,
        )
