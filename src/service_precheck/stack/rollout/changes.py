"""Watch a release, so that an idle minute costs few requests, and success shows at once.

The watches only shorten the pauses between looks. If they fail, the looks go on.
"""

import threading
import time

from service_precheck.stack.inputs.api import Api
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload

from .release import Release

# A watch starts at most this often.
_RETRY_SECONDS = 60


class Changes:
    """The news about the workloads of a release and their pods.

    is_any: True after each change.
    is_urgent: True once the last workload reports that it is ready.
    last_seen: the last version of each workload, even if it has been deleted since.
    """

    def __init__(self, api: Api, release: Release) -> None:
        self.is_any = False
        self.is_urgent = False
        self.last_seen: dict[Reference, Workload] = {}
        self._api = api
        self._release = release
        self._workloads = frozenset(release.workloads)
        self._lock = threading.Lock()

    def start(self, known: list[Workload]) -> None:
        """Start the watches after a first look. They end with the process."""
        self.last_seen.update((item.reference, item) for item in known)
        watched = {(item.kind, item.namespace) for item in self._workloads}
        watched |= {("pod", namespace) for namespace in self._release.namespaces}
        for arguments in watched:
            threading.Thread(target=self._watch, args=arguments, daemon=True).start()

    def clear(self) -> None:
        """Forget that something has changed, before a look."""
        self.is_any = self.is_urgent = False

    def _take(self, item: Workload) -> None:
        """Note a new version of a workload or a pod."""
        if isinstance(item, Pod):
            if item.owner in self._workloads:
                self.is_any = True
        elif item.reference in self._workloads:
            with self._lock:
                before = self.last_seen.get(item.reference)
                self.last_seen[item.reference] = item
                has_become_ready = item.verdict.ready and not (before and before.verdict.ready)
                if has_become_ready and all(o.verdict.ready for o in self.last_seen.values()):
                    self.is_urgent = True
            self.is_any = True

    def _watch(self, word: str, namespace: str) -> None:
        while True:
            retry = time.monotonic() + _RETRY_SECONDS
            for item in self._api.watch(word, namespace):
                if isinstance(item, Workload):
                    self._take(item)
            time.sleep(max(retry - time.monotonic(), 0))
