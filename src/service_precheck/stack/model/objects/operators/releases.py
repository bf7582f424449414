"""The objects with which Flux applies others. See https://fluxcd.io/flux/components/."""

import re
from collections.abc import Mapping
from contextlib import suppress
from functools import cached_property

from service_precheck.core.errors import UsageError
from service_precheck.stack.model.api.conversion import Fields, Timestamp
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import ObjectReference, Reference
from service_precheck.targets.values import read_duration

from .custom import CustomResource
from .repositories import repository_in

_INVENTORY_ID = re.compile(r"([^_]*)_(.+)_(.*)_(.+)")


class DependsOn(ObjectReference, frozen=True):
    """A release of the same kind that must be ready first."""

    ready_expr: str = ""


class PostBuild(Fields, frozen=True):
    """The variables that Flux replaces in the manifests."""

    substitute_from: tuple[ObjectReference, ...] = ()


class HelmAction(Fields, frozen=True):
    """How Helm installs or upgrades a chart."""

    disable_wait: bool = False
    disable_wait_for_jobs: bool = False


class SourceSpec(Fields, frozen=True):
    """The spec of a source. A HelmChart has a source of its own."""

    type: str = ""
    url: str = ""
    interval: str = ""
    ref: Mapping[str, str] = {}
    source_ref: ObjectReference = ObjectReference()
    chart: str = ""
    reconcile_strategy: str = ""
    values_files: tuple[str, ...] = ()

    @property
    def branch(self) -> tuple[str, set[str]]:
        """The repository and the branch or the version, in one spelling."""
        names = {name.removeprefix("refs/heads/") for name in self.ref.values()}
        return repository_in(self.url), names


class ChartTemplate(Fields, frozen=True):
    """The HelmChart that Flux creates for a HelmRelease."""

    spec: SourceSpec = SourceSpec()


class ReleaseSpec(Fields, frozen=True):
    """The spec of a Kustomization or a HelmRelease."""

    source_ref: ObjectReference | None = None
    chart_ref: ObjectReference | None = None
    chart: ChartTemplate = ChartTemplate()
    path: str = ""
    target_namespace: str = ""
    kube_config: Fields | None = None
    depends_on: tuple[DependsOn, ...] = ()
    health_checks: tuple[ObjectReference, ...] = ()
    health_check_exprs: tuple[ObjectReference, ...] = ()
    wait: bool = False
    interval: str = ""
    retry_interval: str = ""
    values_from: tuple[ObjectReference, ...] = ()
    install: HelmAction = HelmAction()
    upgrade: HelmAction = HelmAction()
    post_build: PostBuild | None = None


class Artifact(Fields, frozen=True):
    """The files that Flux has fetched from a source."""

    revision: str = ""
    last_update_time: Timestamp = Timestamp()
    metadata: Mapping[str, str] = {}


class InventoryEntry(Fields, frozen=True):
    """An object that a release has applied. Its `id` has the form NAMESPACE_NAME_GROUP_KIND."""

    id: str = ""


class Inventory(Fields, frozen=True):
    """The objects that a release has applied."""

    entries: tuple[InventoryEntry, ...] = ()


class HistoryMetadata(Fields, frozen=True):
    """What a Kustomization has tried to apply."""

    revision: str = ""


class HistoryEntry(Fields, frozen=True):
    """The result of a Kustomization's attempts at one revision."""

    last_reconciled: Timestamp = Timestamp()
    last_reconciled_status: str = ""
    last_reconciled_duration: str = ""
    metadata: HistoryMetadata = HistoryMetadata()


class FluxStatus(Fields, frozen=True):
    """The status of a release or a source. `helm_chart` has the form NAMESPACE/NAME."""

    observed_generation: int = 0
    artifact: Artifact | None = None
    helm_chart: str = ""
    observed_source_artifact_revision: str = ""
    last_applied_revision: str = ""
    last_applied_origin_revision: str = ""
    last_attempted_generation: int = 0
    last_attempted_revision: str = ""
    last_attempted_revision_digest: str = ""
    last_attempted_release_action_duration: str = ""
    history: tuple[HistoryEntry, ...] = ()
    inventory: Inventory = Inventory()


def source_reference(kind: str, namespace: str, name: str) -> Reference:
    """Return the reference to a source. Flux's own fields omit the API group."""
    return Reference("source.toolkit.fluxcd.io", kind.lower(), namespace, name)


class FluxObject(CustomResource):
    """A release or a source. Flux leaves it alone while it `is_suspended`."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.is_suspended = self._read(bool, "spec", "suspend")
        self.status = self._try_to_read(FluxStatus, "status")

    @property
    def is_observed(self) -> bool:
        """True if the condition Ready is about the latest spec."""
        ready = self.condition("Ready")
        observed = max(self.status.observed_generation, ready.observed_generation)
        return ready.is_present and observed in (0, self.metadata.generation)

    @property
    def is_ready(self) -> bool:
        """True if Flux reports success for the latest spec."""
        return self.is_observed and self.condition("Ready").is_true

    @property
    def last_result(self) -> str:
        """How a Kustomization's last attempt at the present revision has ended, or ""."""
        if not self.status.history:
            return ""
        last = self.status.history[0]
        if last.metadata.revision != self.status.last_attempted_revision:
            return ""
        return last.last_reconciled_status


class FluxSource(FluxObject):
    """A repository, a bucket or a chart."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(SourceSpec, "spec")
        self.artifact = self.status.artifact or Artifact()

    @property
    def origin(self) -> str:
        """The artifact's branch and commit, as in `main@sha1:HASH`, or ""."""
        if self.kind == "GitRepository":
            return self.artifact.revision
        return self.artifact.metadata.get("org.opencontainers.image.revision", "")

    @property
    def has_current_artifact(self) -> bool:
        """True if the artifact belongs to the latest spec, even if the last poll has failed."""
        stored = self.condition("ArtifactInStorage")
        is_stored = stored.is_true and stored.observed_generation == self.metadata.generation
        return bool(self.artifact.revision) and (is_stored or self.is_ready)

    @property
    def interval(self) -> float:
        """The seconds between two polls."""
        return _seconds(self.spec.interval)

    def is_copy_of(self, other: FluxSource) -> bool:
        """Return True if both are one object, or fetch the same branch."""
        return self == other or (bool(self.spec.url) and self.spec.branch == other.spec.branch)


class Release(FluxObject):
    """A Kustomization or a HelmRelease."""

    tool = "Flux"

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(ReleaseSpec, "spec")

    @property
    def fetches_from(self) -> Reference | None:
        """The source that the spec names, or None."""
        written = self.spec.source_ref or self.spec.chart_ref or self.spec.chart.spec.source_ref
        if not written.name:
            return None
        return source_reference(written.kind, written.namespace or self.namespace, written.name)

    @property
    def inputs(self) -> list[Reference]:
        """The ConfigMaps and Secrets with its values or variables."""
        variables = self.spec.post_build.substitute_from if self.spec.post_build else ()
        return [item.seen_from(self.namespace) for item in (*self.spec.values_from, *variables)]

    @property
    def attempt_began(self) -> float:
        """The time at which Flux has last read the inputs. It may be up to a second late."""
        ready = self.condition("Ready")
        if ready.status == "Unknown":
            return ready.last_transition_time
        # If Helm has nothing to do, only the time of the status changes.
        is_idle = not self.condition("Reconciling").is_present
        if is_idle and self.last_reported > ready.last_transition_time + 1:
            return self.last_reported
        took = self.status.last_attempted_release_action_duration
        if not took and self.status.history:
            took = self.status.history[0].last_reconciled_duration
        return ready.last_transition_time - int(_seconds(took))

    @property
    def next_attempt(self) -> float:
        """The time at which Flux will try again after a failure."""
        if self.kind == "HelmRelease":
            return self.last_reported
        return self.last_reported + _seconds(self.spec.retry_interval or self.spec.interval)

    @cached_property
    def inventory(self) -> list[Reference]:
        """The objects that the release has applied."""
        found = []
        for entry in self.status.inventory.entries:
            if match := _INVENTORY_ID.fullmatch(entry.id):
                namespace, name, group, kind = match.groups()
                found.append(Reference(group, kind.lower(), namespace, name))
        return found

    @property
    def depends_on(self) -> list[Reference]:
        """The releases that must be ready before Flux applies this one."""
        return [
            self.reference._replace(namespace=first.namespace or self.namespace, name=first.name)
            for first in self.spec.depends_on
        ]

    @property
    def health_checks(self) -> list[Reference]:
        """The objects in `healthChecks`. Flux ignores this list if `wait` is true."""
        return [check.seen_from(self.namespace) for check in self.spec.health_checks]


def _seconds(duration: str) -> float:
    """Return the seconds in a duration of Go. Less than a millisecond counts as 0."""
    with suppress(UsageError):
        return read_duration(duration)
    return 0
