"""Moves calls between the workers: each shares its own, and the leader adds them up."""

from collections import defaultdict
from collections.abc import Mapping

from service_precheck.system import clock

from .calls import Tallies, Tally
from .settings import MonitorSettings
from .store import Store
from .tracking import Recorder


class CallAggregator:
    """One worker's part in this exchange. Only one thread may use it at a time."""

    def __init__(
        self, settings: MonitorSettings, store: Store, recorders: Mapping[str, Recorder]
    ) -> None:
        self._settings = settings
        self._store = store
        self._recorders = recorders
        self._own: Tallies = ()
        # The sums, once this worker probes.
        self._sums: Tallies | None = None

    def share(self) -> None:
        """Share the calls of this worker, if there are new ones."""
        tallies = (recorder.tally() for recorder in tuple(self._recorders.values()))
        own = tuple(tally for tally in tallies if tally is not None)
        if own != self._own:
            self._own = own
            self._store.write_own_calls(own)

    def add_up(self) -> Tallies:
        """Return and share the calls of all workers. Only the leader may call this."""
        before = self._sums
        sums = self._merge(self._store.collect_calls(self._own))
        if sums and sums != before:
            self._store.write_calls(sums)
        return sums

    def add_own(self) -> Tallies:
        """Return the leader's last sums plus the calls of this worker, without sharing them."""
        return self._merge({self._store.worker_id: self._own})

    def _merge(self, workers: Mapping[str, Tallies]) -> Tallies:
        before = self._store.read_calls() if self._sums is None else self._sums
        known = {tally.name: tally for tally in before}
        parts: defaultdict[str, dict[str, Tally]] = defaultdict(dict)
        for worker, tallies in workers.items():
            for tally in tallies:
                parts[tally.name][worker] = tally
                known.setdefault(tally.name, Tally(tally.name))
        self._sums = tuple(
            tally.merged(parts[name], self._settings.limits_of(name), clock.monotonic())
            for name, tally in known.items()
        )
        return self._sums
