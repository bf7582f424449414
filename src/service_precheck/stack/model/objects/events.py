"""What the controllers and kubelets of a cluster report."""

from __future__ import annotations

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.events import EventFields

from .base import Object
from .workloads import Workload


class Event(Object):
    """An event.

    container: the name of the container that it is about, or "".
    time: that of its last repetition, in seconds since 1970.
    """

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        fields = self._read(EventFields)
        self.reason = fields.reason
        self.message = fields.message.strip()
        self.involved = fields.involved_object
        self.container = self.involved.field_path.partition("{")[2].removesuffix("}")
        self.time = max(fields.last_timestamp, fields.event_time, fields.series.last_observed_time)

    def is_about(self, resource: Object) -> bool:
        """Return True if the event is about an object, or one of its ReplicaSets."""
        has_replica_sets = isinstance(resource, Workload) and resource.traits.has_replica_sets
        if has_replica_sets and self.involved.kind == "ReplicaSet":
            return self.involved.name.rpartition("-")[0] == resource.name
        return self.involved.uid == resource.metadata.uid
