"""Find Flux's releases and sources in a cluster, and read their status.

For the fields, see https://fluxcd.io/flux/components/.
"""

import re

from service_precheck.stack.model.api.meta import Reference, plural
from service_precheck.stack.model.graphs import reachable
from service_precheck.stack.model.objects.base import RELEASES, Object
from service_precheck.stack.model.objects.operators.releases import (
    FluxObject,
    FluxSource,
    Release,
    source_reference,
)

from .requests import FLUX_KINDS, Requests, only

FLUX_NAMESPACE = "flux-system"
# Flux's errors name an object as `Deployment/NAMESPACE/NAME`.
_NAMESPACE_IN_ERROR = re.compile(r"\b[A-Z]\w+/([a-z0-9-]+)/\w")
# The names of the kinds in Flux's own command, if they differ.
_KINDS = {
    "GitRepository": "source git",
    "OCIRepository": "source oci",
    "Bucket": "source bucket",
    "HelmChart": "source chart",
    "HelmRepository": "source helm",
}


class Releases:
    """The objects of Flux that are known so far."""

    def __init__(self, requests: Requests) -> None:
        self._requests = requests
        self.all: list[Release] = []
        for kind in FLUX_KINDS:
            self.all += only(Release, requests.everywhere(kind, (requests.home, FLUX_NAMESPACE)))
        self._known = {release.reference: release for release in self.all}
        self.namespaces: dict[tuple[str, str], list[str]] = {}
        for known in self._known:
            self.namespaces.setdefault((known.kind, known.name), []).append(known.namespace)

    def get(self, reference: Reference | None) -> Release | None:
        """Return a release, or None if it is missing or unreadable."""
        found = self.find(reference)
        return found if isinstance(found, Release) else None

    def source(self, reference: Reference | None) -> FluxSource | None:
        """Return a source, or None if it is missing or unreadable."""
        found = self.find(reference)
        return found if isinstance(found, FluxSource) else None

    def find(self, reference: Reference | None) -> Object | None:
        """Return a release or a source, or None if it is missing or unreadable."""
        if reference is None:
            return None
        if reference in self._known:
            return self._known[reference]
        return self._requests.named(
            plural(reference.full_kind), reference.namespace, reference.name
        )

    def is_missing(self, reference: Reference) -> bool:
        """Return True if a release or a source certainly does not exist."""
        if self.find(reference):
            return False
        return self._requests.find(plural(reference.full_kind), reference.namespace) is not None

    def upstream(self, release: Release) -> set[Release]:
        """Return a release, and all that it depends on directly or indirectly."""
        return {release, *reachable(release, lambda other: map(self.get, other.depends_on))}

    def tree(self, root: Release) -> list[Release]:
        """Return a release, and all that it applies directly or indirectly."""
        below = reachable(root, lambda parent: map(self.get, children(parent)))
        return list(dict.fromkeys((root, *sorted(below, key=str))))

    def sources(self, release: Release) -> list[Reference]:
        """Return the source of a release. A HelmChart is followed by its own source."""
        source = release.fetches_from
        if source is None:
            return []
        if source.kind == "helmchart" and (chart := self.source(source)):
            return [source, source_of(chart)]
        _, _, name = release.status.helm_chart.partition("/")
        if name:
            return [source_reference("HelmChart", source.namespace, name), source]
        return [source]

    def is_current(self, release: Release) -> bool:
        """Return True if a release is ready, with its latest spec and its source's revision."""
        applied = release.status.last_applied_revision
        source = self.source(next(iter(self.sources(release)), None))
        latest = source.artifact.revision if source else ""
        if applied and latest and applied != latest:
            return False
        return release.is_ready


def flux_command(verb: str, item: FluxObject) -> str:
    """Return a command of Flux for an object."""
    return f"flux {verb} {_KINDS.get(item.kind, item.kind.lower())} {item.name} -n {item.namespace}"


def source_of(chart: FluxSource) -> Reference:
    """Return the repository or the bucket that a HelmChart comes from."""
    written = chart.spec.source_ref
    return source_reference(written.kind, chart.namespace, written.name)


def children(release: Release) -> list[Reference]:
    """Return the releases that a release has applied to this cluster."""
    if release.spec.kube_config:
        return []
    return [member for member in release.inventory if member.group in RELEASES.values()]


def health_checks(release: Release) -> list[Reference]:
    """Return the objects that a Kustomization waits for."""
    if release.spec.wait:
        return release.inventory
    return release.health_checks


def destinations(release: Release) -> set[str]:
    """Return the namespaces of a release's objects, as far as its spec and status show them."""
    if release.spec.kube_config:
        return set()
    found = {reference.namespace for reference in release.inventory or health_checks(release)}
    found.add(release.spec.target_namespace)
    ready = release.condition("Ready")
    if ready.reason == "ReconciliationFailed":
        found.update(_NAMESPACE_IN_ERROR.findall(ready.message))
    found.discard("")
    if not found:
        return {release.namespace}
    return found


def is_unplaced(release: Release) -> bool:
    """Return True for a central Kustomization whose objects may go to any namespace."""
    is_free = not release.spec.target_namespace
    return release.kind == "Kustomization" and is_free and destinations(release) == {FLUX_NAMESPACE}


def is_for(release: Release, namespace: str) -> bool:
    """Return True if a release applies objects to a namespace, or its name suggests so."""
    if namespace in destinations(release):
        return True
    return is_unplaced(release) and namespace in names(release)


def names(release: Release) -> set[str]:
    """Return the name of a release and that of its folder. Often, these name the application."""
    return {release.name, release.spec.path.rstrip("/").rpartition("/")[2]}
