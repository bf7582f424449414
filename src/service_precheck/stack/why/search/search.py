"""Answer a question about a namespace, or about one name in it."""

from dataclasses import replace
from functools import partial

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.answer import Answer, Explanation
from service_precheck.stack.why.answer.steps import Named, is_job
from service_precheck.stack.why.producers import argo_cd
from service_precheck.stack.why.producers.explainer import ProducerExplainer
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.requests import only

from . import notes
from .blind_spots import blind_spots
from .clients import problems_of_clients, services_for
from .question import Topic, active, asked, empty_namespace, selected
from .walk import Walk, find_causes, only_broken


def why(cluster: Cluster, question: str, selector: str = "") -> Answer:
    """Explain `KIND/NAME`, `NAME`, some labels, or else the whole namespace. Raises UsageError."""
    if selector:
        return _about_topic(cluster, selected(cluster, selector), selector)
    if question:
        return _about_topic(cluster, asked(cluster, question), question.rpartition("/")[2])
    return _about_namespace(cluster)


def _about_namespace(cluster: Cluster) -> Answer:
    workloads = active(cluster)
    explanations = find_causes(cluster, Walk.from_namespace)
    if not explanations:
        # Argo CD also judges kinds that we do not read. Otherwise it only repeats our causes.
        explanations = find_causes(cluster, lambda _: argo_cd.health_steps(cluster))
    if not explanations and not workloads:
        namespace = empty_namespace(cluster)
        explanations = find_causes(cluster, lambda walk: walk.from_topic(namespace))
    down, explanations = _result(cluster, workloads, explanations)
    lacks = list(cluster.requests.notes())
    examined: list[Object] = [*workloads, *cluster.home_services, *cluster.routers]
    examined += ProducerExplainer(cluster).of_namespace()
    others = notes.unplaced_causes(cluster, explanations)
    others += notes.unclear_statuses(cluster, explanations)
    if not explanations:
        others += notes.unready_resources(cluster)
    answer = _answer(cluster, workloads, down, explanations, examined)
    return replace(answer, notes=(*answer.notes, *others, *lacks))


def _about_topic(cluster: Cluster, topic: Topic, name: str) -> Answer:
    explanations = find_causes(cluster, lambda walk: walk.from_topic(topic, name))
    down, explanations = _result(cluster, topic, explanations, name)
    if not down:
        known = {explanation.cause for explanation in explanations}
        of_clients = problems_of_clients(cluster, topic)
        explanations += [other for other in of_clients if other.cause not in known]
        explanations = _most_urgent(cluster, explanations)
    # The searches for other causes may lack more, but that does not weaken this answer.
    lacks = list(cluster.requests.notes())
    others = notes.other_causes(cluster, explanations)
    if any(explanation.cause.missing_in for explanation in explanations):
        others = notes.unplaced_causes(cluster, explanations) + others
    answer = _answer(cluster, topic, down, explanations, _examined_for(cluster, topic))
    return replace(answer, name=name, notes=(*answer.notes, *others, *lacks))


def _result(
    cluster: Cluster, topic: Topic, explanations: list[Explanation], name: str = ""
) -> tuple[list[Named], list[Explanation]]:
    """Return the objects in question that are not up, and the explanations to show."""
    shown = _most_urgent(cluster, explanations)
    if not isinstance(topic, list):
        return [topic] if shown else [], shown
    at_fault = {item for broken in only_broken(explanations) for item in broken.resources}
    down: list[Named] = []
    for workload in topic:
        is_at_fault = cluster.stack.owner(workload) in at_fault
        has_recovered = _has_started(cluster, workload) and not is_at_fault
        if not cluster.is_up(workload, name) and not has_recovered:
            down.append(workload)
    return down, shown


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


def _answer(
    cluster: Cluster,
    topic: Topic,
    down: list[Named],
    explanations: list[Explanation],
    examined: list[Object],
) -> Answer:
    """Return an answer with these causes. Without any, it has the reasons to doubt that."""
    doubts = []
    unread = []
    if not explanations:
        doubts = notes.doubts(cluster, examined)
        unread = cluster.settled(lambda: blind_spots(cluster, topic, examined))
    return Answer(
        namespace=cluster.home,
        name="",
        resources=tuple(_resources(topic)),
        down=tuple(down),
        ready_pods=tuple(_count_serving(cluster, resource) for resource in down),
        explanations=tuple(explanations),
        notes=(
            *doubts,
            *notes.missing_gates(cluster, examined),
            *notes.mistyped_fields(examined),
            *notes.about_injected_gates(cluster, explanations),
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
