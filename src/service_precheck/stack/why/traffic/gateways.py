"""Find out why the parents of a route do not serve it.

For the conditions and their reasons, see `RouteConditionType` in the Gateway API's reference.
"""

from service_precheck.stack.model.api.gateways import GATEWAY_GROUP
from service_precheck.stack.model.api.meta import Condition, Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.routers import Attachment, GatewayRoute
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Diagnosis, Edit, Step, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.pods.explainer import ASK_AGAIN, STUCK
from service_precheck.stack.why.producers.reports import quote_message

_ADVICE = {
    "NotAllowedByListeners": "then allow this route in the gateway's allowedRoutes",
    "NoMatchingListenerHostname": "then compare its hostnames with those of the gateway",
    "NoMatchingParent": "then compare its parentRefs with the listeners of the gateway",
    "RefNotPermitted": "then add a ReferenceGrant to the namespace of the backend",
}
_GATEWAYS = f"gateways.{GATEWAY_GROUP}"


def faults(cluster: Cluster, route: GatewayRoute, *, has_known_backend_fault: bool) -> list[Step]:
    """Return a step for each gateway that is missing or broken, and for each objection."""
    steps = []
    for attachment in route.attachments:
        words = f"needs the {_name(cluster, attachment.parent)}"
        cause = _gateway_fault(cluster, route, attachment)
        if cause:
            steps.append(Step(Subject(route), words, cause, cause.quotes))
            continue
        for objection in attachment.objections:
            if has_known_backend_fault and _may_repeat_backend_fault(objection):
                continue
            cause = _rejected(cluster, route, attachment.parent, objection)
            steps.append(Step(Subject(route), words, cause, (_quote(objection),)))
    return steps


def unconfirmed(cluster: Cluster, route: GatewayRoute) -> list[Step]:
    """Return a step for each parent that has not accepted the route's current spec."""
    if not route.attachments:
        advice = Edit("then set parentRefs", route)
        cause = cluster.blame(CauseKind.ROUTE, route, f"{route} names no gateway", advice)
        return [Step(Subject(route), "has no parentRefs", cause)]
    steps = []
    for attachment in route.attachments:
        if attachment.is_accepted:
            continue
        parent = _name(cluster, attachment.parent)
        sentence = f"the {parent} has not accepted the current version of {route}"
        if cluster.now - route.created < STUCK:
            cause = cluster.blame(CauseKind.STARTING, route, f"{sentence} yet")
        else:
            remedy = f"{ASK_AGAIN}; otherwise check parentRefs and the gateway's controller"
            cause = cluster.blame(CauseKind.ROUTE, route, sentence, remedy)
        steps.append(Step(Subject(route), f"needs the {parent}", cause))
    return steps


def _may_repeat_backend_fault(objection: Condition) -> bool:
    if objection.type == "ResolvedRefs":
        # Controllers may invent reasons for a wrong port, or for a Service without ready pods.
        return objection.reason not in ("RefNotPermitted", "InvalidKind", "UnsupportedProtocol")
    return objection.reason == "BackendNotFound"


def _rejected(
    cluster: Cluster, route: GatewayRoute, parent: Reference, objection: Condition
) -> Diagnosis:
    what = str(route) if objection.type == "Accepted" else f"a part of {route}"
    sentence = f"the {_name(cluster, parent)} rejects {what}"
    advice = _ADVICE.get(objection.reason, Edit("then correct the rule", route))
    return cluster.blame(CauseKind.ROUTE, route, sentence, advice)


def _gateway_fault(
    cluster: Cluster, route: GatewayRoute, attachment: Attachment
) -> Diagnosis | None:
    """Return what is wrong with the gateway itself, if the user may read it."""
    parent = attachment.parent
    if (parent.group, parent.kind) != (GATEWAY_GROUP, "gateway"):
        return None
    gateways = cluster.requests.find(_GATEWAYS, parent.namespace)
    if gateways is None:
        return None
    for gateway in gateways:
        if gateway.name == parent.name:
            return _not_ready(cluster, gateway)
    if attachment.conditions:
        # A controller serves this parent, so its own report counts.
        return None
    return Diagnosis(
        CauseKind.MISSING,
        f"there is no {_name(cluster, parent)}",
        (route.reference,),
        cluster.command("", f"get {_GATEWAYS} -A"),
        Edit("then create it, or correct the name and namespace of the parentRef", route),
        missing_in=parent.namespace,
    )


def _not_ready(cluster: Cluster, gateway: Object) -> Diagnosis | None:
    condition = gateway.condition("Accepted")
    if not condition.is_false:
        condition = gateway.condition("Programmed")
    if not condition.is_false:
        return None
    is_recent = cluster.now - condition.last_transition_time < STUCK
    return Diagnosis(
        CauseKind.STARTING if is_recent else CauseKind.ROUTE,
        f"the {_name(cluster, gateway.reference)} is not ready",
        (gateway.reference,),
        cluster.command(gateway.namespace, f"describe {_GATEWAYS} {gateway.name}"),
        quotes=(_quote(condition),),
    )


def _name(cluster: Cluster, parent: Reference) -> str:
    return f"{parent.kind} {cluster.called(parent)}"


def _quote(condition: Condition) -> str:
    return quote_message(f"{condition.reason}: {condition.message}".strip(": "))
