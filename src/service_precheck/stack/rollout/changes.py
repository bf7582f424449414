"""Watch a release, so that an idle minute costs few requests, and success shows at once.

The watches only shorten the pauses between looks. If they fail, the looks go on, and the last
one still reads everything.
"""

import threading
import time
from collections.abc import Mapping

from service_precheck.stack.inputs.api import Api
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.operators.releases import FluxObject
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload

from .holds import Hold
from .keeper import Keeper
from .release import Release
from .states.live import listing_for

# A watch starts at most this often.
_RETRY_SECONDS = 60
# The kinds in which the new workloads of a running HelmRelease appear.
_UNLISTED = ("deployments", "statefulsets", "daemonsets", "jobs", "pods")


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
        self._workloads: list[Reference] = []
        # A tool may delete a hook before a look has found it. So these only grow.
        self._members: set[Reference] = set()
        self._holds: Mapping[Reference | None, Hold] = {}
        self._watched: set[tuple[str, str]] = set()
        self._is_ready: dict[Reference, bool] = {}
        self._namespaces: set[str] = set()
        self._reports: dict[Reference | None, Object] = {}
        self._lock = threading.Lock()

    def watch(self, release: Release) -> None:
        """Start the watches that a release still lacks. They end with the process."""
        members = [member.reference for member in release.members]
        with self._lock:
            self._workloads = release.workloads
            self._members.update(members)
            self._holds = {hold.resource.reference: hold for hold in release.holds}
        # ConfigMaps are large, and have no status.
        objects = (*members, *(hold.resource.reference for hold in release.holds))
        listings = (listing_for(item) for item in objects if item.kind != "configmap")
        wanted = {(listing.kinds, listing.namespace) for listing in listings}
        wanted |= {("pods", workload.namespace) for workload in release.workloads}
        wanted |= {(k, n) for hold in release.holds for n in hold.namespaces for k in _UNLISTED}
        for arguments in wanted - self._watched:
            threading.Thread(target=self._watch, args=arguments, daemon=True).start()
        self._watched |= wanted

    @property
    def has_advanced(self) -> bool:
        """True if an object of Flux or Argo CD that we wait for has a new status."""
        with self._lock:
            pairs = [(self._holds.get(name), item) for name, item in self._reports.items()]
        return any(hold and _progress(hold.resource) != _progress(item) for hold, item in pairs)

    def clear(self) -> set[str]:
        """Forget the news before a look. Return the namespaces in which a member has changed."""
        with self._lock:
            changed, self._namespaces, self._reports = self._namespaces, set(), {}
            self.is_any = self.is_urgent = False
        return changed

    def _take(self, item: Object) -> None:
        """Note a new version of an object."""
        with self._lock:
            if isinstance(item, FluxObject | Application):
                self._reports[item.reference] = item
            elif isinstance(item, Workload) and item.applied_by in self._holds:
                self._members.add(item.reference)
            is_member = item.reference in self._members
        if not is_member and not (isinstance(item, Pod) and item.owner in self._members):
            return
        if isinstance(item, Workload):
            self._keeper.take(item)
        with self._lock:
            if isinstance(item, Workload) and is_member:
                was_ready = self._is_ready.get(item.reference)
                self._is_ready[item.reference] = item.verdict.ready
                are_ready = (self._is_ready.get(other, True) for other in self._workloads)
                self.is_urgent |= not was_ready and item.verdict.ready and all(are_ready)
            self._namespaces.add(item.namespace)
            self.is_any = True

    def _watch(self, word: str, namespace: str) -> None:
        while True:
            retry = time.monotonic() + _RETRY_SECONDS
            for item in self._api.watch(word, namespace):
                self._take(item if item.namespace else item.with_default_namespace(namespace))
            time.sleep(max(retry - time.monotonic(), 0))


def _progress(item: Object) -> object:
    """Return the parts of a status that change with a commit's progress, but not with each poll."""
    conditions = [
        (other.type, other.status, other.reason, other.message) for other in item.conditions
    ]
    if isinstance(item, Application):
        # Only the time shows that an error is still there.
        polled_at = item.status.reconciled_at if item.source_errors else 0
        return conditions, polled_at, item.status.sync, item.status.operation_state
    assert isinstance(item, FluxObject)
    return conditions, item.metadata.generation, item.status
