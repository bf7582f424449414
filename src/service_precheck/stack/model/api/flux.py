"""The releases and sources of Flux. See https://fluxcd.io/flux/components/."""

from __future__ import annotations

from .conversion import Fields, Timestamp
from .meta import ObjectReference


class DependsOn(ObjectReference, frozen=True):
    """A release of the same kind that must be ready first."""

    ready_expr: str = ""


class PostBuild(Fields, frozen=True):
    """The variables that Flux replaces in the manifests."""

    substitute_from: tuple[ObjectReference, ...] = ()


class Install(Fields, frozen=True):
    """How Helm installs a chart."""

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
    install: Install = Install()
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
