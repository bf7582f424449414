"""Decide which changes in the tree the gate reports."""

import math
from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.system import clock

from .state import State
from .tree import Leaf, Node, Tree, reported, upwards

# Two causes may alternate from one attempt to the next. So a cause is not news if the dependency
# already had it within this many seconds.
RECENT_CAUSE_SECONDS = 30.0
# If a cause lasts for this many seconds, the reader needs advice.
LASTING_SECONDS = 5.0
# A cause, and the hint of an urgent verdict. A change of either is news.
Reason = tuple[Cause | None, str]


class _NodeHistory:
    """A node since its status last changed. The text about a group is too slow to compare."""

    def __init__(self, status: tuple[bool, bool, bool]) -> None:
        # Whether the node is ready, has failed, and is skipped
        self.status = status
        self.reason: Reason | None = None
        # When the node last had each reason.
        self.times: dict[Reason, float] = {}
        # The causes that have lasted.
        self.lasted: set[Cause | None] = set()


class ChangeFilter:
    """Remembers what the gate has reported about each node of a tree."""

    def __init__(self, tree: Tree) -> None:
        self._tree = tree
        self._histories: dict[Node, _NodeHistory] = {}
        # The time at which each node's reported cause will count as lasting, the earliest first.
        self._lasting_at: dict[Node, float] = {}

    @property
    def next_lasting(self) -> float:
        """The `monotonic()` time at which `lasting` has something to do."""
        return next(iter(self._lasting_at.values()), math.inf)

    def lasting(self, now: float) -> Iterator[State]:
        """Yield the state of each node that still blocks the gate a few seconds after a change."""
        while self.next_lasting <= now:
            node = next(iter(self._lasting_at))
            del self._lasting_at[node]
            lasted = self._histories[node].lasted
            cause, _ = self._reason(node)
            is_new = cause and cause not in lasted
            if is_new and all(n.blocks and not n.plan.optional for n in upwards(node)):
                lasted.add(cause)
                yield self._tree.state(node)

    def news(self, changed: Node) -> Iterator[State]:
        """Yield the states of a node and of the groups around it, if they have changed.

        Nodes below `not` have no news of their own.
        """
        now = clock.monotonic()
        for node in upwards(reported(changed)):
            if node is self._tree.root or not node.plan.must_be_ready:
                continue
            status = node.ready, self._tree.has_failed(node), node.skipped
            history = self._histories.get(node)
            if history is None or history.status != status:
                history = self._histories[node] = _NodeHistory(status)
            reason = self._reason(node)
            last_time = history.times.get(reason, -math.inf)
            history.times[reason] = now
            if reason == history.reason:
                return
            history.reason = reason
            if now - last_time < RECENT_CAUSE_SECONDS:
                # The log has shown this cause recently, but this time it may last.
                self._lasting_at.setdefault(node, now + LASTING_SECONDS)
                continue
            self._lasting_at.pop(node, None)
            self._lasting_at[node] = now + LASTING_SECONDS
            state = self._tree.state(node)
            if state.verdict is not None or state.failed or state.skipped:
                yield state

    def _reason(self, node: Node) -> Reason:
        if isinstance(node, Leaf):
            cause, verdict = node.cause(), node.verdict
        elif node.products:
            state = self._tree.state(node)
            cause, verdict = state.cause, state.verdict
        else:
            cause, verdict = node.cause(), None
        return cause, verdict.urgent_hint if verdict else ""
