"""An event of the core API. See "Event" in Kubernetes's API reference."""

from __future__ import annotations

from .conversion import Fields, Timestamp
from .meta import ObjectReference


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
    last_timestamp: Timestamp = Timestamp()
    event_time: Timestamp = Timestamp()
    series: EventSeries = EventSeries()
