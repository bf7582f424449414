"""The objects with which Flux applies others. See https://fluxcd.io/flux/components/."""

import re
from functools import cached_property

from service_precheck.stack.model.api.conversion import Fields, Timestamp
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import ObjectReference, Reference

from .custom import CustomResource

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
    source_ref: ObjectReference = ObjectReference()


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
    wait: bool = False
    install: HelmAction = HelmAction()
    upgrade: HelmAction = HelmAction()
    post_build: PostBuild | None = None


class Artifact(Fields, frozen=True):
    """The files that Flux has fetched from a source."""

    revision: str = ""
    last_update_time: Timestamp = Timestamp()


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

    last_reconciled_status: str = ""
    metadata: HistoryMetadata = HistoryMetadata()


class FluxStatus(Fields, frozen=True):
    """The status of a release or a source. `helm_chart` has the form NAMESPACE/NAME."""

    observed_generation: int = 0
    artifact: Artifact | None = None
    helm_chart: str = ""
    last_applied_revision: str = ""
    last_attempted_revision: str = ""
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
