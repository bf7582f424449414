"""Watch a release, so that an idle minute costs few requests, and success shows at once.

The watches only shorten the pauses between looks. If they fail, the looks go on.
"""

import threading
import time

from service_precheck.stack.inputs.api import Api
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload

from .keeper import Keeper
from .release import Release
from .states.live import listing_for

# A watch starts at most this often.
_RETRY_SECONDS = 60


class Changes:
    """The news about the objects of a release and their pods.

    is_any: True after each change.
    is_urgent: True once the last workload reports that it is ready.
    """

    def __init__(self, api: Api, keeper: Keeper) -> None:
        self.is_any = False
        self.is_urgent = False
        self._api = api
        self._keeper = keeper
        self._members: frozenset[Reference] = frozenset()
        self._watched: set[tuple[str, str]] = set()
        self._is_ready: dict[Reference, bool] = {}
        self._lock = threading.Lock()

    def watch(self, release: Release) -> None:
        """Start the watches that a release still lacks. They end with the process."""
        self._members = frozenset(member.reference for member in release.members)
        # ConfigMaps are large, and have no status.
        listings = (listing_for(item) for item in self._members if item.kind != "configmap")
        wanted = {(listing.kinds, listing.namespace) for listing in listings}
        wanted |= {("pods", workload.namespace) for workload in release.workloads}
        for arguments in wanted - self._watched:
            threading.Thread(target=self._watch, args=arguments, daemon=True).start()
        self._watched |= wanted

    def clear(self) -> None:
        """Forget that something has changed, before a look."""
        self.is_any = self.is_urgent = False

    def _take(self, item: Object) -> None:
        """Note a new version of an object."""
        is_member = item.reference in self._members
        if not is_member and not (isinstance(item, Pod) and item.owner in self._members):
            return
        if isinstance(item, Workload):
            self._keeper.take(item)
        if isinstance(item, Workload) and is_member:
            with self._lock:
                was_ready = self._is_ready.get(item.reference)
                self._is_ready[item.reference] = item.verdict.ready
                self.is_urgent |= not was_ready and all(self._is_ready.values())
        self.is_any = True

    def _watch(self, word: str, namespace: str) -> None:
        while True:
            retry = time.monotonic() + _RETRY_SECONDS
            for item in self._api.watch(word, namespace):
                self._take(item if item.namespace else item.with_default_namespace(namespace))
            time.sleep(max(retry - time.monotonic(), 0))
