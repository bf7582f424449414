"""The last check: once everything is ready, probe the leaves with an old verdict once more."""

from .tree import Activity, Leaf, Tree

# Do not rely on a verdict that is older than this many seconds.
FRESH_SECONDS = 1.0


class Confirmation:
    """Chooses the leaves for the last check, in rounds.

    During a slow attempt, other verdicts become stale. So another round follows, with only the
    quick leaves. Each such round has fewer leaves than the last, so the rounds end.
    """

    def __init__(self, tree: Tree, interval: float | None, *, once: bool) -> None:
        self._tree = tree
        self._interval = interval
        self._once = once
        # True while everything is ready or skipped.
        self.is_active = False
        # The leaves of this round that have no new verdict yet.
        self.pending: set[Leaf] = set()
        # The leaves that never need another attempt.
        self.trusted: set[Leaf] = set()
        self._had_slow_attempt = False

    @property
    def is_complete(self) -> bool:
        """True if everything is ready, and was so a moment ago. Call `advance` first."""
        return self.is_active and not self.pending

    def advance(self, now: float) -> list[Leaf]:
        """Follow the tree's value. If a round begins, return its leaves."""
        if self._tree.root.blocks:
            self.is_active = False
            self.pending.clear()
            return []
        if not self.is_active:
            self.is_active = True
            return self._begin_round(self._tree.leaves, now)
        if self._had_slow_attempt and not self.pending:
            quick = [leaf for leaf in self._tree.leaves if not _is_slow(leaf)]
            return self._begin_round(quick, now)
        return []

    def note(self, leaf: Leaf) -> None:
        """Record that a leaf has a new verdict."""
        if leaf not in self.pending:
            return
        self.pending.remove(leaf)
        if _is_slow(leaf):
            self._had_slow_attempt = True

    def _begin_round(self, leaves: list[Leaf], now: float) -> list[Leaf]:
        stale = [leaf for leaf in leaves if self._is_stale(leaf, now)]
        self.pending = set(stale)
        self._had_slow_attempt = False
        return stale

    def _is_stale(self, leaf: Leaf, now: float) -> bool:
        """Return True if the result relies on a verdict that may no longer be true."""
        if self._once or leaf in self.trusted:
            return False
        if leaf.plan.optional or not leaf.settled:
            return False
        if leaf.pacing.activity is Activity.WATCHING:
            # A watch reports each change itself, so its last verdict always counts.
            return False
        max_age = FRESH_SECONDS
        interval = leaf.plan.interval or self._interval
        if interval and not leaf.pacing.last_attempt.aborted_handshakes:
            max_age = min(max_age, interval)
        return now - leaf.checked > max_age


def _is_slow(leaf: Leaf) -> bool:
    return leaf.pacing.last_attempt.seconds > FRESH_SECONDS
