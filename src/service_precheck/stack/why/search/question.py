"""Find the workloads that a question is about."""

from service_precheck.core.errors import Mistake, OperatorError, closest
from service_precheck.kubernetes.discovery import split_kind
from service_precheck.kubernetes.kinds import built_in
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import RELEASES, Object
from service_precheck.stack.model.objects.releases import Release
from service_precheck.stack.model.objects.workload_kinds import workload_kind_named
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.steps import is_job
from service_precheck.stack.why.producers import operators
from service_precheck.stack.why.producers.flux import Flux
from service_precheck.stack.why.reading import releases
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import should_be_up
from service_precheck.stack.why.reading.requests import FLUX_KINDS, LISTED_WORKLOADS

# Several workloads or pods; or one Service, Ingress, release or object of an operator.
# A mere reference is an object that Flux may have failed to create.
Topic = list[Workload] | Object | Reference
_KINDS = ("", "ingress", "service", *(kind.name.lower() for kind in LISTED_WORKLOADS))
# The spellings of kubectl and of Flux's own command.
RELEASE_KINDS = {
    **dict.fromkeys(("ks", "kustomization", "kustomizations"), "Kustomization"),
    **dict.fromkeys(("hr", "helmrelease", "helmreleases"), "HelmRelease"),
}


def active(cluster: Cluster) -> list[Workload]:
    """Return the workloads of the namespace that should be up, if any."""
    return list(filter(should_be_up, _at_home(cluster)))


def _at_home(cluster: Cluster) -> list[Workload]:
    return [item for item in cluster.stack.workloads if item.namespace == cluster.home]


def empty_namespace(cluster: Cluster) -> Reference:
    """Return a namespace without workloads if Flux may explain it. Raises OperatorError if not."""
    problem, remedy = "there are no active workloads", "choose another with -n NAMESPACE"
    return _absent(cluster, "Namespace", cluster.home, problem, remedy)


def asked(cluster: Cluster, question: str) -> Topic:
    """Return the objects that `NAME` or `KIND/NAME` means. Raises OperatorError."""
    word, _, name = question.rpartition("/")
    known = built_in(word)
    kind = known.name if known else word.lower().partition(".")[0]
    if traits := workload_kind_named(word):
        kind = traits.name.lower()
    if kind in RELEASE_KINDS:
        kind, remedy = RELEASE_KINDS[kind], "choose its namespace with -n NAMESPACE"
        problem = f"kubectl finds no {kind} {name}"
        return _release(cluster, kind, name) or _absent(cluster, kind, name, problem, remedy)
    if word and not known and (topic := _custom(cluster, word.lower(), name)):
        return topic
    workloads = cluster.stack.workloads

    def fits(other: Reference | None) -> bool:
        return other is not None and other.name == name and kind in ("", other.kind)

    found = [item for item in (*workloads, *cluster.stack.pods) if fits(item.reference)]
    # An operator's object stands for its pods and workloads, and a CronJob for its last job.
    owned = [pod for pod in cluster.stack.pods if fits(pod.owner) or fits(pod.controller)]
    found = found or [pod for pod in owned if pod.is_active] or list(owned)
    owners = [candidate for candidate in workloads if fits(candidate.controller)]
    found = found or (owners[-1:] if owners and is_job(owners[0]) else owners)
    if found:
        return list(dict.fromkeys(found))
    service = cluster.stack.services.get((cluster.home, name))
    if service and fits(service.reference):
        if service.is_external:
            remedy = "name a workload that waits for it"
            raise _none(cluster, f"the service {name} selects no pods", remedy)
        return service
    for ingress in cluster.ingresses:
        if fits(ingress.reference):
            return ingress
    return (None if word else _release(cluster, "", name)) or _not_found(cluster, kind, question)


def _not_found(cluster: Cluster, kind: str, question: str) -> Reference:
    if kind == "ingress" and cluster.requests.find("ingresses", cluster.home) is None:
        remedy = "check that you have the role view"
        raise _none(cluster, "kubectl cannot list the ingresses", remedy)
    name, by_name = question.rpartition("/")[2], {item.name: item for item in _at_home(cluster)}
    problem = f"no pods belong to {question}"
    remedy = "leave out the name to explain the whole namespace"
    if kind in _KINDS:
        problem = f"there is no {kind or 'workload'} {name}"
    if meant := by_name.get(closest(name, by_name)):
        remedy = f"did you mean {meant}?"
    return _absent(cluster, kind or "workload", name, problem, remedy)


def _absent(cluster: Cluster, kind: str, name: str, problem: str, remedy: str) -> Reference:
    """Return an object that Flux may have failed to create. Otherwise, raise OperatorError."""
    absent = Reference(RELEASES.get(kind, ""), kind.lower(), cluster.home, name)
    if cluster.settled(lambda: Flux(cluster).absent_steps(absent)):
        return absent
    unseen = (note for note in cluster.requests.notes() if any(kind in note for kind in FLUX_KINDS))
    raise _none(cluster, problem, ". ".join(part.rstrip(".") for part in (remedy, *unseen)))


def _release(cluster: Cluster, kind: str, name: str) -> Release | None:
    """Return the release with a name in or for the namespace. With a kind, look everywhere."""
    known = cluster.settled(lambda: cluster.releases.all)
    same = [release for release in known if release.name == name and kind in ("", release.kind)]
    near = [release for release in same if release.namespace == cluster.home]
    near += [release for release in same if cluster.home in releases.destinations(release)]
    return next(iter(near), same[0] if kind and len(same) == 1 else None)


def _custom(cluster: Cluster, word: str, name: str) -> Topic:
    """Return an operator's object, or its workloads if its own status shows no fault."""
    kind, _, group = split_kind(word)
    found = cluster.settled(lambda: cluster.resources(word, cluster.home, name))
    reference = found[0].reference if found else Reference(group, kind, cluster.home, name)
    workload = cluster.stack.get(reference)
    if isinstance(workload, Workload):
        return [workload]
    owned = cluster.settled(lambda: operators.owned_by(cluster, reference))
    if found:
        needed = list(filter(should_be_up, owned))
        return needed if needed and operators.verdict_on(found[0]).ready else found[0]
    is_unreadable = cluster.requests.find(word, cluster.home) is None
    if is_unreadable and owned and all(map(cluster.is_up, owned)):
        problem = f"the pods of {word}/{name} are up, but kubectl cannot read its status"
        raise _none(cluster, problem, f"check that kubectl get {word} works")
    return owned


def _none(cluster: Cluster, problem: str, remedy: str) -> OperatorError:
    namespace = cluster.home or "of kubectl's context"
    return OperatorError((Mistake("", f"{problem} in the namespace {namespace}", remedy),))
