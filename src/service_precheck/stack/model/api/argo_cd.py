"""An Application of Argo CD. See its package `pkg/apis/application/v1alpha1`."""

from __future__ import annotations

from .conversion import Fields, Timestamp
from .meta import Reference


class SyncDestination(Fields, frozen=True):
    """A cluster, by its `server` or its `name`, and the default namespace there."""

    server: str = ""
    name: str = ""
    namespace: str = ""


class Assessment(Fields, frozen=True):
    """A word such as Synced, Healthy or Missing."""

    status: str = ""
    message: str = ""


class SyncOperation(Fields, frozen=True):
    """The running or the last sync. It stays in the phase Running while it retries."""

    phase: str = ""
    message: str = ""
    retry_count: int = 0
    started_at: Timestamp = Timestamp()


class ManagedResource(Fields, frozen=True):
    """An object of an Application. It `requires_pruning` if the source no longer has it."""

    group: str = ""
    kind: str = ""
    namespace: str = ""
    name: str = ""
    health: Assessment = Assessment()
    hook: bool = False
    requires_pruning: bool = False

    @property
    def reference(self) -> Reference:
        """The reference to the object."""
        return Reference(self.group, self.kind.lower(), self.namespace, self.name)


class ApplicationStatus(Fields, frozen=True):
    """The status of an Application, besides its conditions."""

    health: Assessment = Assessment()
    sync: Assessment = Assessment()
    operation_state: SyncOperation = SyncOperation()
    resources: tuple[ManagedResource, ...] = ()
