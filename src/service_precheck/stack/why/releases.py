"""Find Flux's releases and sources in a cluster, and read their status.

For the fields, see https://fluxcd.io/flux/components/.
"""

import re
from collections.abc import Iterator

from service_precheck.kubernetes.objects import number, part, parts, text
from service_precheck.stack.model.graphs import reachable
from service_precheck.stack.model.objects import RELEASES, Object, Reference, Release

from .requests import FLUX_KINDS, Requests

FLUX_NAMESPACE = "flux-system"
# Flux's errors name an object as `Deployment/NAMESPACE/NAME`.
_NAMESPACE_IN_ERROR = re.compile(r"\b[A-Z]\w+/([a-z0-9-]+)/\w")


class Releases:
    """The objects of Flux that are known so far."""

    def __init__(self, requests: Requests) -> None:
        self._requests = requests
        self._lists: dict[tuple[str, str], dict[str, Release] | None] = {}
        self.all = [
            Release(item)
            for kind in FLUX_KINDS
            for item in requests.everywhere(kind, (requests.home, FLUX_NAMESPACE))
        ]
        self._known = {release.reference: release for release in self.all}
        self.namespaces: dict[tuple[str, str], list[str]] = {}
        for known in self._known:
            self.namespaces.setdefault((known.kind, known.name), []).append(known.namespace)

    def _list(self, reference: Reference) -> dict[str, Release] | None:
        key = plural(reference), reference.namespace
        if key not in self._lists:
            items = self._requests.find(*key)
            found = {release.name: release for release in map(Release, items or ())}
            self._lists[key] = None if items is None else found
        return self._lists[key]

    def get(self, reference: Reference | None) -> Release | None:
        """Return a release or a source, or None if it is missing or unreadable."""
        if reference is None:
            return None
        return self._known.get(reference) or (self._list(reference) or {}).get(reference.name)

    def is_missing(self, reference: Reference) -> bool:
        """Return True if a release or a source certainly does not exist."""
        return not self.get(reference) and self._list(reference) is not None

    def appliers(self, resource: Object) -> Iterator[Release]:
        """Yield the release of an object. For a HelmRelease, also yield the one with its values."""
        if release := self.get(resource.applied_by):
            yield release
            if release.kind == "HelmRelease" and (parent := self.get(release.applied_by)):
                yield parent

    def upstream(self, release: Release) -> set[Release]:
        """Return a release, and all that it depends on directly or indirectly."""
        return {release, *reachable(release, lambda other: map(self.get, other.depends_on))}

    def tree(self, root: Release) -> list[Release]:
        """Return a release, and all that it applies directly or indirectly."""
        below = reachable(root, lambda parent: map(self.get, children(parent)))
        return list(dict.fromkeys((root, *sorted(below, key=str))))

    def sources(self, release: Release) -> list[Reference]:
        """Return the source of a release. A HelmChart is followed by its own source."""
        spec = part(release.manifest, "spec")
        written = part(spec, "sourceRef") or part(spec, "chartRef")
        written = written or part(spec, "chart", "spec", "sourceRef")
        namespace = text(written, "namespace") or release.namespace
        source = _source(text(written, "kind"), namespace, text(written, "name"))
        if source.kind == "helmchart" and (chart := self.get(source)):
            written = part(chart.manifest, "spec", "sourceRef")
            return [source, _source(text(written, "kind"), namespace, text(written, "name"))]
        if name := text(release.manifest, "status", "helmChart").partition("/")[2]:
            return [_source("HelmChart", namespace, name), source]
        return [source] if written else []

    def is_current(self, release: Release) -> bool:
        """Return True if a release is ready, with its latest spec and its source's revision."""
        applied = text(release.manifest, "status", "lastAppliedRevision")
        source = self.get(next(iter(self.sources(release)), None))
        latest = text(source.manifest, "status", "artifact", "revision") if source else ""
        return is_ready(release) and (not applied or latest in ("", applied))


def _source(kind: str, namespace: str, name: str) -> Reference:
    return Reference("source.toolkit.fluxcd.io", kind.lower(), namespace, name)


def plural(reference: Reference) -> str:
    """Return the kind of a release or a source for `kubectl get`, with its group."""
    return f"{re.sub('y$', 'ie', reference.kind)}s.{reference.group}"


def is_observed(resource: Object) -> bool:
    """Return True if the condition Ready is about the latest spec."""
    ready = resource.condition("Ready")
    generation = number(resource.manifest, "metadata", "generation")
    overall = number(resource.manifest, "status", "observedGeneration")
    observed = max(overall, number(ready, "observedGeneration"))
    return bool(ready) and observed in (0, generation)


def is_ready(resource: Object) -> bool:
    """Return True if Flux reports success for the latest spec."""
    return is_observed(resource) and text(resource.condition("Ready"), "status") == "True"


def last_result(resource: Object) -> str:
    """Return how a Kustomization's last attempt at the present revision has ended, or ""."""
    status = part(resource.manifest, "status")
    last = next(iter(parts(status, "history")), {})
    is_same = text(last, "metadata", "revision") == text(status, "lastAttemptedRevision")
    return text(last, "lastReconciledStatus") if is_same else ""


def is_suspended(resource: Object) -> bool:
    """Return True if Flux leaves a release or a source alone."""
    return part(resource.manifest, "spec").get("suspend") is True


def is_release(resource: Object) -> bool:
    """Return True for a release, also if it takes the place of a workload in an answer."""
    return RELEASES.get(resource.kind) == resource.reference.group


def inventory(release: Release) -> list[Reference]:
    """Return the objects that a release has applied."""
    entries = parts(release.manifest, "status", "inventory", "entries")
    # An ID has the form NAMESPACE_NAME_GROUP_KIND.
    ids = (re.fullmatch(r"([^_]*)_(.+)_(.*)_(.+)", text(entry, "id")) for entry in entries)
    return [Reference(found[3], found[4].lower(), found[1], found[2]) for found in ids if found]


def children(release: Release) -> list[Reference]:
    """Return the releases that a release has applied to this cluster."""
    members = inventory(release) if destinations(release) else []
    return [member for member in members if member.group in RELEASES.values()]


def health_checks(release: Release) -> list[Reference]:
    """Return the objects that a Kustomization waits for."""
    if part(release.manifest, "spec").get("wait"):
        return inventory(release)
    return release.health_checks


def destinations(release: Release) -> set[str]:
    """Return the namespaces of a release's objects, as far as its spec and status show them."""
    if part(release.manifest, "spec", "kubeConfig"):
        return set()
    found = {reference.namespace for reference in inventory(release) or health_checks(release)}
    found.add(text(release.manifest, "spec", "targetNamespace"))
    if text(ready := release.condition("Ready"), "reason") == "ReconciliationFailed":
        found.update(_NAMESPACE_IN_ERROR.findall(text(ready, "message")))
    return found - {""} or {release.namespace}


def is_unplaced(release: Release) -> bool:
    """Return True for a central Kustomization whose objects may go to any namespace."""
    is_free = not text(release.manifest, "spec", "targetNamespace")
    return release.kind == "Kustomization" and is_free and destinations(release) == {FLUX_NAMESPACE}


def names(release: Release) -> set[str]:
    """Return the name of a release and that of its folder. Often, these name the application."""
    return {release.name, text(release.manifest, "spec", "path").rstrip("/").rpartition("/")[2]}
