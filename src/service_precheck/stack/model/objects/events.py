"""What the controllers and kubelets of a cluster report."""

from service_precheck.stack.model.api.conversion import Fields, Timestamp
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import ObjectReference

from .base import Object
from .workloads import Workload


class InvolvedObject(ObjectReference, frozen=True):
    """The object that an event is about. A `field_path` has the form `spec.containers{NAME}`."""

    uid: str = ""
    field_path: str = ""


class EventSeries(Fields, frozen=True):
    """The repetitions of an event."""

    last_observed_time: Timestamp = Timestamp()


class EventFields(Fields, frozen=True):
    """The content of an event. Each reporter sets only some of the times."""

    reason: str = ""
    message: str = ""
    involved_object: InvolvedObject = InvolvedObject()
    first_timestamp: Timestamp = Timestamp()
    last_timestamp: Timestamp = Timestamp()
    event_time: Timestamp = Timestamp()
    series: EventSeries = EventSeries()


class Event(Object):
    """An event.

    container: the name of the container that it is about, or "".
    first_time, time: those of its first and its last repetition, in seconds since 1970.
    """

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        fields = self._read(EventFields)
        self.reason = fields.reason
        self.message = fields.message.strip()
        self.involved = fields.involved_object
        self.container = self.involved.field_path.partition("{")[2].removesuffix("}")
        self.time = max(fields.last_timestamp, fields.event_time, fields.series.last_observed_time)
        self.first_time = fields.first_timestamp or fields.event_time or self.time

    def is_about(self, resource: Object) -> bool:
        """Return True if the event is about an object, or one of its ReplicaSets."""
        has_replica_sets = isinstance(resource, Workload) and resource.traits.has_replica_sets
        if has_replica_sets and self.involved.kind == "ReplicaSet":
            return self.involved.name.rpartition("-")[0] == resource.name
        return self.involved.uid == resource.metadata.uid
