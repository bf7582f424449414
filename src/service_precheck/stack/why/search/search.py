"""Answer a question about a namespace, or about one name in it.

Each answer takes the same steps:

1. `question` turns the user's words into a topic: some workloads, or one other object.
2. `walk` follows each wait from the topic to a cause. If it finds none, the search looks further.
3. This module keeps the most urgent causes, and decides which objects count as down.
4. `notes` and `blind_spots` add what the search has not seen, or is not sure about.
"""

from functools import partial
from typing import NamedTuple

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.answer import Answer, Explanation, affected_by
from service_precheck.stack.why.answer.steps import Named, is_job
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import only
from service_precheck.stack.why.producers import argo_cd
from service_precheck.stack.why.producers.explainer import ProducerExplainer

from . import notes
from .blind_spots import blind_spots
from .clients import problems_of_clients, services_for
from .question import Topic, active, asked, empty_namespace, selected
from .walk import Walk, find_causes, only_broken


class _Findings(NamedTuple):
    """The results of the first three steps. The fields are as in `Answer`."""

    topic: Topic
    name: str
    explanations: list[Explanation]
    down: list[Named]
    examined: list[Object]
    notes: list[str]


def why(cluster: Cluster, question: str, selector: str = "") -> Answer:
    """Explain `KIND/NAME`, `NAME`, some labels, or else the whole namespace. Raises UsageError."""
    if selector:
        return _about_topic(cluster, selected(cluster, selector), selector)
    if question:
        return _about_topic(cluster, asked(cluster, question), question.rpartition("/")[2])
    return about_namespace(cluster)


def about_workloads(cluster: Cluster, workloads: list[Workload]) -> Answer:
    """Explain some workloads."""
    return _about_topic(cluster, workloads, "")


def about_namespace(cluster: Cluster) -> Answer:
    """Explain the whole namespace. Raises UsageError if it is empty, and the only one."""
    workloads = active(cluster)
    explanations = _most_urgent(cluster, _causes_in_namespace(cluster, workloads))
    down = _not_up(cluster, workloads, "", explanations)
    # Take these now. The searches for notes may lack more, but that does not weaken the answer.
    gaps = list(cluster.requests.notes())

    examined: list[Object] = [*workloads, *cluster.home_services, *cluster.routers]
    examined += ProducerExplainer(cluster).of_namespace()
    others = notes.unplaced_causes(cluster, explanations)
    others += notes.unclear_statuses(cluster, explanations)
    if not explanations:
        others += notes.unready_resources(cluster)
    return _answer(cluster, _Findings(workloads, "", explanations, down, examined, others + gaps))


def _causes_in_namespace(cluster: Cluster, workloads: list[Workload]) -> list[Explanation]:
    if found := find_causes(cluster, Walk.from_namespace):
        return found
    # Argo CD also judges kinds that we do not read. Otherwise, it only repeats our causes.
    if found := find_causes(cluster, lambda _: argo_cd.health_steps(cluster)):
        return found
    if workloads or cluster.is_one_of_many:
        return []
    namespace = empty_namespace(cluster)
    return find_causes(cluster, lambda walk: walk.from_topic(namespace))


def _about_topic(cluster: Cluster, topic: Topic, name: str) -> Answer:
    own = find_causes(cluster, lambda walk: walk.from_topic(topic, name))
    explanations = _most_urgent(cluster, own)
    down = _not_up(cluster, topic, name, explanations)
    if not down:
        explanations = _with_problems_of_clients(cluster, topic, explanations)
    gaps = list(cluster.requests.notes())

    others = notes.other_causes(cluster, explanations)
    if any(explanation.cause.missing_in for explanation in explanations):
        others = notes.unplaced_causes(cluster, explanations) + others
    examined = _examined_for(cluster, topic)
    return _answer(cluster, _Findings(topic, name, explanations, down, examined, others + gaps))


def _with_problems_of_clients(
    cluster: Cluster, topic: Topic, own: list[Explanation]
) -> list[Explanation]:
    """Add why others cannot use a topic that is up."""
    known = {explanation.cause for explanation in own}
    new = [other for other in problems_of_clients(cluster, topic) if other.cause not in known]
    return _most_urgent(cluster, own + new)


def _not_up(
    cluster: Cluster, topic: Topic, name: str, explanations: list[Explanation]
) -> list[Named]:
    """Return the objects of a topic that are not up."""
    if not isinstance(topic, list):
        return [topic] if explanations else []
    at_fault = set(affected_by(only_broken(explanations)))
    down: list[Named] = []
    for workload in topic:
        is_at_fault = cluster.stack.owner(workload) in at_fault
        has_recovered = _has_started(cluster, workload) and not is_at_fault
        if not cluster.is_up(workload, name) and not has_recovered:
            down.append(workload)
    return down


def _most_urgent(cluster: Cluster, explanations: list[Explanation]) -> list[Explanation]:
    """Return what is broken, or else the starts that are not over yet."""
    if broken := only_broken(explanations):
        return broken
    has_started = partial(_has_started, cluster)
    return [item for item in explanations if not all(map(has_started, item.resources))]


def _has_started(cluster: Cluster, resource: Named) -> bool:
    """Return True if Kubernetes reports a workload and its pods as ready, even after crashes."""
    if not isinstance(resource, Workload) or not resource.verdict.ready:
        return False
    pods = cluster.current_pods(resource)
    return bool(pods) and all(pod.ready_since for pod in pods)


def _resources(topic: Topic) -> list[Named]:
    if isinstance(topic, list):
        return list(topic)
    return [topic]


def _examined_for(cluster: Cluster, topic: Topic) -> list[Object]:
    own = only(Object, _resources(topic))
    examined = [*own, *services_for(cluster, only(Workload, own))]
    for resource in own:
        examined += cluster.producers.gitops_objects(resource)
    return examined


def _answer(cluster: Cluster, findings: _Findings) -> Answer:
    """Return an answer with these causes. Without any, it has the reasons to doubt that."""
    topic, explanations, examined = findings.topic, findings.explanations, findings.examined
    doubts = []
    unread = []
    if not explanations:
        doubts = cluster.settled(lambda: notes.doubts(cluster, examined))
        unread = cluster.settled(lambda: blind_spots(cluster, topic, examined))
    return Answer(
        namespace=cluster.home,
        name=findings.name,
        resources=tuple(_resources(topic)),
        down=tuple(findings.down),
        ready_pods=tuple(_count_serving(cluster, resource) for resource in findings.down),
        explanations=tuple(explanations),
        notes=(
            *doubts,
            *notes.skipped_servers(cluster, examined),
            *notes.restarted_gates(cluster, explanations),
            *notes.missing_gates(cluster, examined),
            *notes.mistyped_fields(examined),
            *notes.about_injected_gates(cluster, explanations),
            *findings.notes,
        ),
        checked=tuple(notes.checked(examined)),
        exists=not isinstance(topic, Reference),
        blind_spots=tuple(unread),
    )


def _count_serving(cluster: Cluster, resource: Named) -> int:
    """Return the number of a server's ready pods, and 0 for any other object."""
    if not isinstance(resource, Workload) or is_job(resource):
        return 0
    return cluster.count_ready(resource)
