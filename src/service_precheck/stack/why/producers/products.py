"""Go on from a missing or empty object to its producer, so that nobody creates it by hand."""

from dataclasses import replace

from service_precheck.stack.inputs.requests import Listing
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.producers.producer import kinds_for
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Step, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.pods.explainer import ASK_AGAIN

from . import argo_cd, operators
from .reports import describe_with_group


def to_producer(cluster: Cluster, step: Step, cause: Diagnosis) -> list[Step]:
    """Return the steps that replace one to a cause. There are none without a known producer."""
    steps = []
    for product in cause.products:
        reference = cluster.producers.of(product)
        if reference is None:
            continue
        producer = cluster.producers.get(reference)
        if operators.is_operated(reference):
            steps += _to_operator(cluster, step, cause, reference)
        elif isinstance(producer, Application) and cause.missing_in:
            steps += _to_application(cluster, step, cause, producer)
    return steps


def _to_application(
    cluster: Cluster, step: Step, cause: Diagnosis, application: Application
) -> list[Step]:
    if any(argo_cd.is_in_the_way(cluster, application, product) for product in cause.products):
        return [_continued(step, cause, Subject(application))]
    advice = f"then correct the source of {application}, or run argocd app sync {application.name}"
    return [with_advice(step, cause, advice)]


def _to_operator(cluster: Cluster, step: Step, cause: Diagnosis, owner: Reference) -> list[Step]:
    producer = cluster.producers.get(owner)
    owned = operators.owned_by(cluster, owner)
    # The way from one of its own workloads through the producer would look like a deadlock.
    is_own = step.subject.resource in owned
    if producer and not operators.verdict_on(producer).ready:
        if is_own:
            return [_continued(step, cause, operators.own_cause(cluster, producer))]
        return [_continued(step, cause, Subject(producer))]
    if cause.kind == CauseKind.IMAGE:
        # Nothing shows that the credentials for the registry are at fault.
        return []
    down = cluster.down_among(owned)
    if producer is None and down and not is_own:
        return [_continued(step, cause, subject) for subject in down]
    if cause.kind == CauseKind.SELECTOR and not owned:
        # All of its Services share this cause.
        cause = replace(cause, sentence=f"the {owner.kind} {cluster.called(owner)} has no pods")
    return [replace(step, to=_blame(cluster, cause, owner))]


def _blame(cluster: Cluster, cause: Diagnosis, owner: Reference) -> Diagnosis:
    """Return the cause for a producer that claims to be ready, or is unreadable."""
    advice = f"{owner} manages this object; check its status, or ask somebody with access"
    if cluster.producers.get(owner):
        advice = (
            f"{owner} manages this object, but reports no problem; "
            f"check its spec and its operator's log ({ASK_AGAIN})"
        )
    command = describe_with_group(cluster, owner)
    return replace(cause, objects=(owner,), command=command, advice=advice, reason=Reason.OTHER)


def _continued(step: Step, cause: Diagnosis, to: Subject | Diagnosis) -> Step:
    """Return a step that goes beyond its old cause, but still shows it."""
    quotes = step.quotes
    if cause.kind == CauseKind.SELECTOR:
        quotes += ("(the service has no pods)",)
    elif not quotes:
        quotes += (f"({cause.sentence})",)
    if isinstance(to, Diagnosis):
        quotes += to.quotes
    return replace(step, to=to, quotes=quotes)


def with_advice(step: Step, cause: Diagnosis, advice: Advice) -> Step:
    """Return the step to a cause with other advice."""
    return replace(step, to=replace(cause, advice=advice))


def cautious_advice(cluster: Cluster, products: tuple[Reference, ...]) -> str | None:
    """Return advice for a missing object that may have an unseen producer, or else None."""
    for product in products:
        if cluster.stack.get(product):
            continue
        for owner in cluster.producers.owned:
            if _is_named_after(product, owner) and operators.runs_servers(cluster, owner):
                return f"it may come from {owner}; check its status and the name before you add it"
        for kind in kinds_for(product):
            if cluster.requests.is_unreadable(Listing(kind, product.namespace)):
                return (
                    f"it may come from one of the {kind}, which kubectl cannot list; "
                    "check those and the name before you add it"
                )
    return None


def _is_named_after(product: Reference, owner: Reference) -> bool:
    """Operators name their products after their own objects."""
    if owner.namespace != product.namespace:
        return False
    return f"-{owner.name}-" in f"-{product.name.replace('.', '-')}-"
