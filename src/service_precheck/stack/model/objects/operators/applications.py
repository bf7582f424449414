"""The objects with which Argo CD applies others. See "Resource Tracking" in its user guide."""

from functools import cached_property

import msgspec

from service_precheck.stack.model.api.conversion import Fields, Timestamp
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Condition, Reference
from service_precheck.stack.model.objects.base import Object

from .custom import CustomResource
from .repositories import repository_in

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


class Revisions(Fields, frozen=True):
    """The commit or the chart's version of one source, or of each."""

    revision: str = ""
    revisions: tuple[str, ...] = ()

    @property
    def each(self) -> tuple[str, ...]:
        """The revisions, in the order of the sources."""
        return self.revisions or (self.revision,)


class Comparison(Revisions, frozen=True):
    """Whether the cluster matches some revisions: Synced, OutOfSync or Unknown."""

    status: str = ""


class SyncSource(Fields, frozen=True):
    """A Git repository, or a repository with a `chart`."""

    repo_url: str = msgspec.field(name="repoURL", default="")
    target_revision: str = ""
    chart: str = ""

    @property
    def branch(self) -> tuple[str, str]:
        """The repository and the branch, in one spelling."""
        return repository_in(self.repo_url), self.target_revision or "HEAD"


class Automation(Fields, frozen=True):
    """Whether Argo CD syncs without a request, and whether it then deletes objects."""

    enabled: bool = True
    prune: bool = False


class SyncPolicy(Fields, frozen=True):
    """The field `syncPolicy`. Even an empty `automated` switches the automation on."""

    automated: Automation | None = None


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


class SyncResult(Revisions, frozen=True):
    """The objects that a sync has reached so far."""

    resources: tuple[ResourceResult, ...] = ()


class SyncOperation(Fields, frozen=True):
    """The running or the last sync. It stays in the phase Running while it retries."""

    phase: str = ""
    message: str = ""
    retry_count: int = 0
    started_at: Timestamp = Timestamp()
    finished_at: Timestamp = Timestamp()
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
    sync: Comparison = Comparison()
    reconciled_at: Timestamp = Timestamp()
    operation_state: SyncOperation = SyncOperation()
    resources: tuple[ManagedResource, ...] = ()


class Application(CustomResource):
    """An Application of Argo CD."""

    tool = "Argo CD"

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.destination = self._read(SyncDestination, "spec", "destination")
        self.status = self._try_to_read(ApplicationStatus, "status")
        self.sources = self._try_to_read(tuple[SyncSource, ...], "spec", "sources") or (
            self._try_to_read(SyncSource, "spec", "source"),
        )

    @property
    def automation(self) -> Automation:
        """How Argo CD syncs it without a request."""
        policy = self._try_to_read(SyncPolicy, "spec", "syncPolicy")
        return policy.automated or Automation(enabled=False)

    @property
    def is_observed(self) -> bool:
        """True if the last comparison has used the present settings of the sources."""
        return self._has_sources_of("status", "sync", "comparedTo")

    @property
    def has_synced_spec(self) -> bool:
        """True if the last sync has used the present settings of the sources, and was real."""
        path = "status", "operationState"
        is_dry_run = self._try_to_read(bool, *path, "operation", "sync", "dryRun")
        return not is_dry_run and self._has_sources_of(*path, "syncResult")

    def _has_sources_of(self, *path: str) -> bool:
        field = "sources" if self.status.sync.revisions else "source"
        wanted, used = (
            {place: text for place, text in self._scalars_at(*start).items() if place[0] == field}
            for start in (("spec",), path)
        )
        return wanted == used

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
        return self.unreached if self.awaited else []

    @property
    def unreached(self) -> list[Reference]:
        """The new or changed members that the last sync has not applied."""
        results = self.status.operation_state.sync_result.resources
        reached = {result.reference for result in results if result.status != "SyncFailed"}
        changed = (member.reference for member in self.members if member.status == "OutOfSync")
        return [member for member in changed if member not in reached]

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
