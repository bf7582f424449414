"""Find the objects that the answer "up" needs, but that kubectl could not list.

Without a sign that Flux or Argo CD applies the objects in question, the user need not read theirs.
The role `view` does not cover most operators, so their objects get only a note.
"""

from collections.abc import Iterable, Iterator

from service_precheck.stack.inputs.requests import Listing
from service_precheck.stack.model.api.meta import Reference, plural
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.applications import tracked_by
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.routers import Ingress
from service_precheck.stack.model.objects.templates import custom_owner_kind
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.answer import BlindSpot
from service_precheck.stack.why.fetching import releases
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import APPLICATIONS, KINDS

from .question import Topic


def blind_spots(cluster: Cluster, topic: Topic, examined: list[Object]) -> list[BlindSpot]:
    """Return the lists that may hide a fault of the topic, or of the examined objects."""
    needed: list[Listing] = []
    if isinstance(topic, Release):
        tree = cluster.releases.tree(topic)
        references = {release.reference for release in tree}
        workloads = [item for item in cluster.stack.workloads if item.applied_by in references]
        examined = [*tree, *workloads]
        if topic.kind == "HelmRelease":
            examined += cluster.producers.gitops_objects(topic)
        for release in tree:
            needed += _below(cluster, release)
    elif isinstance(topic, list | Service):
        needed.append(Listing("ingresses", cluster.home))
    for resource in examined:
        needed += _needed_for(cluster, resource)
    unreadable = filter(cluster.requests.is_unreadable, dict.fromkeys(needed))
    return list(dict.fromkeys(_blind_spot(cluster, listing) for listing in unreadable))


def _blind_spot(cluster: Cluster, listing: Listing) -> BlindSpot:
    words = f"get {listing.kinds}"
    if listing == Listing(APPLICATIONS):
        words += " --all-namespaces"
    name = "workloads" if listing.kinds in KINDS else listing.kinds.partition(".")[0]
    return BlindSpot(name, listing.namespace, cluster.command(listing.namespace, words))


def _below(cluster: Cluster, release: Release) -> Iterator[Listing]:
    """Yield the kinds and namespaces of the workloads and releases that a release applies."""
    for namespace in sorted(releases.destinations(release)):
        for kinds in KINDS:
            yield Listing(kinds, namespace)
    yield from _not_found(cluster, releases.children(release))


def _needed_for(cluster: Cluster, resource: Object) -> Iterator[Listing]:
    """Yield the kinds and namespaces of the objects that can show a fault of this one."""
    if isinstance(resource, Release):
        yield from _not_found(cluster, cluster.releases.sources(resource))
    # As in `Producers.gitops_objects`, the parent of a Kustomization does not count.
    if resource.applied_by and resource.kind != "Kustomization":
        yield from _not_found(cluster, [resource.applied_by])
    tracker = tracked_by(resource)
    if tracker and not any(cluster.producers.gitops_objects(resource)):
        yield _applications(cluster, tracker.namespace)
    if isinstance(resource, Workload) and resource.uses_config_maps:
        yield Listing("configmaps", resource.namespace)
    if kind := custom_owner_kind(resource):
        yield Listing(kind.resource, resource.namespace)
    # The role `view` does not cover classes. But an address shows that the class has a controller.
    if (
        isinstance(resource, Ingress)
        and resource.spec.ingress_class_name
        and not resource.has_address
    ):
        yield Listing("ingressclasses", "")


def _not_found(cluster: Cluster, references: Iterable[Reference]) -> Iterator[Listing]:
    for reference in references:
        if not cluster.releases.find(reference):
            yield Listing(plural(reference.full_kind), reference.namespace)


def _applications(cluster: Cluster, likely_namespace: str) -> Listing:
    """Return where an unknown Application may be. Argo CD can run in any namespace."""
    likely = Listing(APPLICATIONS, likely_namespace)
    if cluster.requests.is_unreadable(likely):
        return likely
    return Listing(APPLICATIONS)
