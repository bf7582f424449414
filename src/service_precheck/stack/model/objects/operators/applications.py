"""The objects with which Argo CD applies others. See "Resource Tracking" in its user guide."""

from functools import cached_property

from service_precheck.stack.model.api.conversion import Fields, Timestamp
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Condition, Reference
from service_precheck.stack.model.objects.base import Object

from .custom import CustomResource

ARGO_CD_NAMESPACE = "argocd"
FAILED_PHASES = ("Failed", "Error")


class SyncDestination(Fields, frozen=True):
    """A cluster, by its `server` or its `name`, and the default namespace there."""

    server: str = ""
    name: str = ""
    namespace: str = ""


class Assessment(Fields, frozen=True):
    """A word such as Synced, Healthy or Missing."""

    status: str = ""
    message: str = ""


class ListedResource(Fields, frozen=True):
    """An object in the status of an Application."""

    group: str = ""
    kind: str = ""
    namespace: str = ""
    name: str = ""

    @property
    def reference(self) -> Reference:
        """The reference to the object."""
        return Reference(self.group, self.kind.lower(), self.namespace, self.name)


class ManagedResource(ListedResource, frozen=True):
    """An object of an Application. It `requires_pruning` if the source no longer has it."""

    status: str = ""
    health: Assessment = Assessment()
    hook: bool = False
    requires_pruning: bool = False


class ResourceResult(ListedResource, frozen=True):
    """What a sync has done with an object. Even a plain object has a `hook_phase`."""

    status: str = ""
    hook_phase: str = ""
    hook_type: str = ""
    message: str = ""

    def __str__(self) -> str:
        hook = f"the {self.hook_type} hook " if self.hook_type else ""
        return f"{hook}{self.reference}"


class SyncResult(Fields, frozen=True):
    """The objects that a sync has reached so far."""

    resources: tuple[ResourceResult, ...] = ()


class SyncOperation(Fields, frozen=True):
    """The running or the last sync. It stays in the phase Running while it retries."""

    phase: str = ""
    message: str = ""
    retry_count: int = 0
    started_at: Timestamp = Timestamp()
    sync_result: SyncResult = SyncResult()

    @property
    def failures(self) -> list[ResourceResult]:
        """The objects that the sync could not apply, or that have failed afterwards."""
        return [
            result
            for result in self.sync_result.resources
            if result.status == "SyncFailed" or result.hook_phase in FAILED_PHASES
        ]


class ApplicationStatus(Fields, frozen=True):
    """The status of an Application, besides its conditions."""

    health: Assessment = Assessment()
    sync: Assessment = Assessment()
    operation_state: SyncOperation = SyncOperation()
    resources: tuple[ManagedResource, ...] = ()


class Application(CustomResource):
    """An Application of Argo CD."""

    tool = "Argo CD"

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.destination = self._read(SyncDestination, "spec", "destination")
        self.status = self._try_to_read(ApplicationStatus, "status")

    @property
    def is_local(self) -> bool:
        """True if it applies objects to its own cluster."""
        if self.destination.name == "in-cluster":
            return True
        return self.destination.server.startswith("https://kubernetes.default")

    @cached_property
    def namespaces(self) -> set[str]:
        """The namespaces to which it applies objects."""
        found = {resource.namespace for resource in self.status.resources}
        found.add(self.destination.namespace)
        return found - {""}

    @property
    def members(self) -> list[ManagedResource]:
        """The objects that should exist in this cluster after a sync."""
        if not self.is_local:
            return []
        return [item for item in self.status.resources if not (item.hook or item.requires_pruning)]

    @property
    def products(self) -> list[Reference]:
        """The members."""
        return [member.reference for member in self.members]

    @property
    def awaited(self) -> list[ResourceResult]:
        """The hooks that must finish, and the objects that must be healthy, for a sync to go on."""
        operation = self.status.operation_state
        if operation.phase != "Running" or operation.failures:
            return []
        return [item for item in operation.sync_result.resources if item.hook_phase == "Running"]

    @property
    def held_back(self) -> list[Reference]:
        """The new or changed members that come after the awaited objects."""
        reached = {result.reference for result in self.status.operation_state.sync_result.resources}
        changed = (member.reference for member in self.members if member.status == "OutOfSync")
        return [member for member in changed if member not in reached] if self.awaited else []

    @property
    def source_errors(self) -> list[Condition]:
        """The reasons why Argo CD does not know what to apply. These conditions have no status."""
        types = ("ComparisonError", "InvalidSpecError", "UnknownError")
        return [condition for condition in self.conditions if condition.type in types]


def tracked_by(resource: Object) -> Reference | None:
    """Return the Application in an object's annotation. Its namespace may be a mere default."""
    tracking_id = resource.annotations.get("argocd.argoproj.io/tracking-id", "")
    application, _, tracked = tracking_id.partition(":")
    # Operators copy annotations to their products. Like Argo CD, ignore such copies.
    if not tracked.endswith(f"/{resource.kind}:{resource.namespace}/{resource.name}"):
        return None
    namespace, _, name = application.rpartition("_")
    if not namespace:
        namespace = ARGO_CD_NAMESPACE
    return Reference("argoproj.io", "application", namespace, name)
