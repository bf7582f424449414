"""Find the workloads that a question is about."""

from dataclasses import dataclass

from service_precheck.core.errors import UsageError, closest, invalid
from service_precheck.kubernetes.kinds import built_in
from service_precheck.stack.inputs.requests import Listing
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import RELEASES, Object
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.workload_kinds import workload_kind_named
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.steps import is_job
from service_precheck.stack.why.fetching import releases
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import should_be_up
from service_precheck.stack.why.fetching.requests import (
    GITOPS_KINDS,
    KINDS,
    LISTED_WORKLOADS,
    ROUTER_KINDS,
    only,
)
from service_precheck.stack.why.pods.missing import reference_to
from service_precheck.stack.why.producers import operators
from service_precheck.stack.why.producers.argo_cd import applications_for
from service_precheck.stack.why.producers.explainer import ProducerExplainer

# Several workloads or pods; or one Service, Ingress, release or object of an operator.
# A mere reference is an object that a GitOps object may have failed to create.
Topic = list[Workload] | Object | Reference
_KINDS = (*ROUTER_KINDS, "service", *(kind.name.lower() for kind in LISTED_WORKLOADS))
# The argument of `kubectl get` for each of these kinds.
_LISTS = ROUTER_KINDS | {kind.name.lower(): kind.resource for kind in LISTED_WORKLOADS}
# The spellings of kubectl and of Flux's own command.
RELEASE_KINDS = {
    **dict.fromkeys(("ks", "kustomization", "kustomizations"), "Kustomization"),
    **dict.fromkeys(("hr", "helmrelease", "helmreleases"), "HelmRelease"),
}


@dataclass(frozen=True)
class _Question:
    """A name, with the `word` for its kind as the user has written it, if any."""

    word: str
    name: str

    @property
    def kind(self) -> str:
        """The kind in lower case, without its group. A known kind is in the singular."""
        traits = workload_kind_named(self.word)
        if traits:
            return traits.name.lower()
        known = built_in(self.word)
        if known:
            return known.name
        return self.word.lower().partition(".")[0]

    def means(self, other: Reference | None) -> bool:
        """Return True if an object has this name, and the kind if there is one."""
        if other is None or other.name != self.name:
            return False
        return not self.word or self.kind == other.kind


def active(cluster: Cluster) -> list[Workload]:
    """Return the workloads of the namespace that should be up, if any."""
    return list(filter(should_be_up, _at_home(cluster)))


def _at_home(cluster: Cluster) -> list[Workload]:
    return [item for item in cluster.stack.workloads if item.namespace == cluster.home]


def empty_namespace(cluster: Cluster) -> Reference:
    """Return a namespace without workloads if Flux may explain it. Raises UsageError if not."""
    problem, remedy = "there are no active workloads", "choose another with -n NAMESPACE"
    return _absent(cluster, "Namespace", cluster.home, problem, remedy)


def asked(cluster: Cluster, text: str) -> Topic:
    """Return the objects that `NAME` or `KIND/NAME` means. Raises UsageError."""
    word, _, name = text.rpartition("/")
    question = _Question(word, name)
    if question.kind in RELEASE_KINDS:
        return _release_of_kind(cluster, RELEASE_KINDS[question.kind], name)
    finders = (_custom, _workloads, _borrowers, _owned_pods, _owned_workloads, _service_or_router)
    for find in (*finders, _release, _application):
        topic = find(cluster, question)
        if topic:
            return topic
    return _not_found(cluster, question)


def selected(cluster: Cluster, selector: str) -> list[Workload]:
    """Return the workloads that match a label selector, or whose pods do. Raises UsageError."""
    kinds = ",".join(KINDS)
    matches = cluster.settled(lambda: cluster.requests.get(kinds, cluster.home, labels=selector))
    known = only(Workload, (cluster.stack.get(match.reference) for match in matches))
    owners = set(map(cluster.stack.owner, known))
    if found := [workload for workload in active(cluster) if workload in owners]:
        return found
    remedy = "compare it with kubectl get pods --show-labels"
    raise _error(cluster, f"no active workload matches {selector}", remedy)


def _custom(cluster: Cluster, question: _Question) -> Topic | None:
    """Return an operator's object, or its workloads if its own status shows no fault."""
    word = question.word.lower()
    if not word or built_in(word):
        return None
    resource = cluster.settled(lambda: cluster.requests.named(word, cluster.home, question.name))
    if resource is None:
        return _owned_by_unseen(cluster, word, question.name)
    workload = cluster.stack.get(resource.reference)
    if isinstance(workload, Workload):
        return [workload]
    owned = cluster.settled(lambda: operators.owned_by(cluster, resource.reference))
    needed = list(filter(should_be_up, owned))
    if needed and operators.verdict_on(resource).ready:
        return needed
    return resource


def _owned_by_unseen(cluster: Cluster, word: str, name: str) -> list[Workload]:
    """Return the workloads of an operator's object that we could not read."""
    owner = reference_to(word, cluster.home, name)
    owned = cluster.settled(lambda: operators.owned_by(cluster, owner))
    is_unreadable = cluster.requests.find(word, cluster.home) is None
    if is_unreadable and owned and all(map(cluster.is_up, owned)):
        problem = f"the pods of {word}/{name} are up, but kubectl cannot read its status"
        raise _error(cluster, problem, f"check that kubectl get {word} works")
    return owned


def _workloads(cluster: Cluster, question: _Question) -> list[Workload]:
    candidates = dict.fromkeys((*cluster.stack.workloads, *cluster.stack.pods))
    return [workload for workload in candidates if question.means(workload.reference)]


def _borrowers(cluster: Cluster, question: _Question) -> list[Workload]:
    """A Deployment that only provides its template stands for its Rollout."""
    return [item for item in _at_home(cluster) if question.means(item.template_owner.reference)]


def _owned_pods(cluster: Cluster, question: _Question) -> list[Workload]:
    """An operator's object or a ReplicaSet stands for its pods."""
    running: list[Workload] = []
    ended: list[Workload] = []
    for pod in cluster.stack.pods:
        if not question.means(pod.owner) and not question.means(pod.controller):
            continue
        if pod.is_active:
            running.append(pod)
        else:
            ended.append(pod)
    return running or ended


def _owned_workloads(cluster: Cluster, question: _Question) -> list[Workload]:
    """An operator's object stands for its workloads, and a CronJob for its last job."""
    owned = [item for item in cluster.stack.workloads if question.means(item.controller)]
    if owned and is_job(owned[0]):
        return owned[-1:]
    return owned


def _service_or_router(cluster: Cluster, question: _Question) -> Object | None:
    service = cluster.stack.services.get((cluster.home, question.name))
    if service and question.means(service.reference):
        if service.is_external:
            remedy = "name a workload that waits for it"
            raise _error(cluster, f"the service {service.name} selects no pods", remedy)
        return service
    for router in cluster.routers:
        if question.means(router.reference):
            return router
    return None


def _release(cluster: Cluster, question: _Question) -> Release | None:
    if question.word:
        return None
    return _nearest(cluster, _releases_named(cluster, question.name))


def _application(cluster: Cluster, question: _Question) -> Application | None:
    """An Application is rarely in the namespace of its objects."""
    if question.kind not in ("", "app", "apps", "application", "applications"):
        return None
    for application in cluster.settled(lambda: applications_for(cluster, cluster.home)):
        if application.name == question.name:
            return application
    return None


def _release_of_kind(cluster: Cluster, kind: str, name: str) -> Topic:
    """With a kind, a unique name also finds the release of another namespace."""
    found = [release for release in _releases_named(cluster, name) if release.kind == kind]
    if len(found) == 1:
        return found[0]
    nearest = _nearest(cluster, found)
    if nearest:
        return nearest
    problem = f"kubectl finds no {kind} {name}"
    return _absent(cluster, kind, name, problem, "choose its namespace with -n NAMESPACE")


def _releases_named(cluster: Cluster, name: str) -> list[Release]:
    known = cluster.settled(lambda: cluster.releases.all)
    return [release for release in known if release.name == name]


def _nearest(cluster: Cluster, candidates: list[Release]) -> Release | None:
    """Return a release in the namespace, or else one that applies objects to it."""
    for release in candidates:
        if release.namespace == cluster.home:
            return release
    for release in candidates:
        if cluster.home in releases.destinations(release):
            return release
    return None


def _not_found(cluster: Cluster, question: _Question) -> Reference:
    name = question.name
    kind = question.kind if question.word else "workload"
    if kind in _LISTS and cluster.requests.is_unreadable(Listing(_LISTS[kind], cluster.home)):
        remedy = "check that your role covers them"
        raise _error(cluster, f"kubectl cannot list the {_LISTS[kind]}", remedy)
    problem = f"there is no {kind} {name}"
    if question.word and kind not in _KINDS:
        problem = f"no pods belong to {question.word}/{name}"
    remedy = "choose another namespace with -n, or leave out the name to explain this one"
    by_name = {workload.name: workload for workload in _at_home(cluster)}
    meant = by_name.get(closest(name, by_name))
    if meant:
        remedy = f"did you mean {meant}?"
    return _absent(cluster, kind, name, problem, remedy)


def _absent(cluster: Cluster, kind: str, name: str, problem: str, remedy: str) -> Reference:
    """Return an object that a GitOps object may have failed to create, or raise UsageError."""
    absent = Reference(RELEASES.get(kind, ""), kind.lower(), cluster.home, name)
    if cluster.settled(lambda: ProducerExplainer(cluster).steps(absent)):
        return absent
    for note in cluster.requests.notes_about(GITOPS_KINDS):
        remedy += f". {note.removesuffix('.')}"
    raise _error(cluster, problem, remedy)


def _error(cluster: Cluster, problem: str, remedy: str) -> UsageError:
    return invalid(f"{problem} in the namespace {cluster.home}", remedy)
