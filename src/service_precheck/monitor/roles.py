"""Decides whether a worker probes the targets, or relies on the results of the leader."""

from enum import Enum, auto

from service_precheck.system import clock

from .health import Health
from .store import Store

# A follower waits this many rounds for fresh results. Seconds would not do: if the whole replica
# was suspended, they have passed before the leader could write.
MAX_SILENT_ROUNDS = 8


class Role(Enum):
    """The source of a worker's results for the targets."""

    # It has the lock, probes, and shares its results.
    LEADER = auto()
    # It reads the results of the leader.
    FOLLOWER = auto()
    # It probes only for itself, because the leader keeps the lock but shares nothing.
    STANDALONE = auto()


class Election:
    """Chooses the role of one worker in each round."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._results_expire = 0.0
        self._silent_rounds = 0

    def next_role(self, role: Role, own: Health) -> Role:
        """Return the role that follows `role`. `own` has the results of the worker's own probes."""
        if self._store.try_lead():
            return Role.LEADER
        self._silent_rounds = 0 if self._has_fresh_results() else self._silent_rounds + 1
        if role is Role.STANDALONE:
            # A leader that continues first repeats what it knew before it froze.
            is_back = self._silent_rounds == 0 and _agree(self._store.read_probes(), own)
            return Role.FOLLOWER if is_back else Role.STANDALONE
        return Role.STANDALONE if self._silent_rounds > MAX_SILENT_ROUNDS else Role.FOLLOWER

    def _has_fresh_results(self) -> bool:
        now = clock.monotonic()
        if self._results_expire <= now:
            self._results_expire = self._store.read_probes().expires or 0.0
        return now < self._results_expire


def _agree(shared: Health, own: Health) -> bool:
    """Return True if the same dependencies are usable in both results."""
    usable = [dependency.usable for dependency in own.dependencies]
    return usable == [dependency.usable for dependency in shared.dependencies]
