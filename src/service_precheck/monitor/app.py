"""The application's own port, which `serve` receives as `app=`.

The process that serves the pages probes this port, and the others read its results. The port decides whether the
replica is ready now. But it does not count for `wait` or `Board.was_ready`, because it may open only after `wait`.
"""

from __future__ import annotations

from collections.abc import Callable

from service_precheck.system import clock
from service_precheck.targets.groups import Group

from .board import Board
from .health import DOWN, Dependency, Health
from .watcher import Watcher, read_until

# Probe the port after this many seconds, or more often.
EVERY = 2.0
# A closed port is normal at the start. Report it only this many seconds after the targets have become ready.
GRACE = 15.0
# Wait at most this many seconds for the first probe before answering any request.
FIRST_PROBE = 0.5


class App:
    """The port in `root`. `pages` is the address of the pages that depend on it."""

    def __init__(self, root: Group, pages: str) -> None:
        self.root = root
        self._key = f"{pages} {root}"
        # The watcher, if this process probes the port.
        self.watcher: Watcher | None = None
        # The watcher of the last board. Its results count until the next watcher has its own.
        self.former: Watcher | None = None

    def health(self, board: Board) -> Health:
        """Return what is known about the port."""
        watcher = self.watcher or self.former
        known = board.read_app(self._key) if watcher is None else watcher.health()
        return known.at(clock.monotonic())

    def new_watcher(
        self,
        board: Board,
        every: float,
        changed: Callable[[Dependency], None],
        targets: Callable[[], Health],
    ) -> Watcher:
        """Return a watcher that continues the history of the last one. `targets` returns the other results."""
        begun = clock.monotonic()

        def is_early() -> bool:
            nonlocal begun
            if not targets().was_ready:
                begun = clock.monotonic()
            return clock.monotonic() < begun + GRACE

        def post(health: Health) -> None:
            # Until then, the results of the last watcher are better.
            if _has_verdict(health):
                board.post_app(self._key, health)

        # After a restart, the port must open again before the replica is ready.
        before = Health(self.health(board).dependencies)
        return Watcher(self.root, min(every, EVERY), post, changed, before, is_early)

    def adopt(self, watcher: Watcher) -> None:
        """Answer with the results of a watcher that has just started."""
        # Without them, a replica would become unready when another process takes over.
        read_until(watcher.health, _has_verdict, FIRST_PROBE)
        self.watcher = watcher


def _has_verdict(health: Health) -> bool:
    """Return True if everything has been ready, or something is down."""
    return health.was_ready or any(one.condition == DOWN for one in health.dependencies)
