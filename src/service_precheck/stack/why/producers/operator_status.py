"""Put the status of an operator's object into words. The gate's rules decide if it is ready."""

import re
from dataclasses import replace

from service_precheck.core.verdict import Verdict
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.cloudnative_pg import PostgresCluster
from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.model.objects.operators.secret_producers import (
    ExternalSecret,
    SecretProducer,
)
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Diagnosis
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.pods.explainer import STUCK

from .reports import PATIENCE, describe_with_group, quote_message

# Operators have no common way to tell work from failure. These words occur in reasons and phases.
_WORK = re.compile(
    r"bootstrap|creating|initializing|issuing|pending|progress|provisioning|reconciling|setting up"
    r"|starting|updating|upgrading|waiting",
    re.IGNORECASE,
)
_FAILURE = re.compile(r"degraded|denied|error|fail|invalid|stalled", re.IGNORECASE)
_OFF = re.compile(r"halted|maintenance|paused|stopped|suspended", re.IGNORECASE)
_FENCING = "cnpg.io/fencedInstances"


def diagnose(cluster: Cluster, resource: Object, verdict: Verdict) -> Diagnosis:
    """Return the cause that an object is not ready, with its state as the first quote."""
    name = f"the {resource.kind} {cluster.called(resource)}"
    command = describe_with_group(cluster, resource.reference)
    objects = (resource.reference,)
    if _is_hibernated(resource):
        advice = "unless somebody has stopped it on purpose, set cnpg.io/hibernation to off"
        quote = f"it {state_of(resource, verdict)}"
        return Diagnosis(
            CauseKind.OFF, f"{name} is hibernated", objects, command, advice, quotes=(quote,)
        )
    advice = "then read the log of its operator"
    if isinstance(resource, SecretProducer) and resource.provider:
        advice = f"then check its spec, {resource.provider} and the log of its operator"
    if isinstance(resource, CustomResource) and not resource.has_status:
        advice = "then check that its operator runs"
    sentence = f"{name} does not report that it is ready"
    quotes = tuple(map(quote_message, _messages(cluster, resource, verdict)))
    cause = Diagnosis(CauseKind.DEPENDENCY, sentence, objects, command, advice, quotes=quotes)
    if isinstance(resource, CustomResource) and _needs_time(cluster, resource):
        sentence = f"{name} is not ready yet"
        return replace(cause, kind=CauseKind.STARTING, sentence=sentence, objects=(), advice="")
    return cause


def fencing(cluster: Cluster, owner: Object, pod: str) -> Diagnosis | None:
    """Return the cause that CloudNativePG has stopped PostgreSQL in a pod, or None."""
    # The value is a JSON list. The status does not mention it.
    fenced = re.findall(r'"([\w.*-]+)"', owner.annotations.get(_FENCING, ""))
    if pod not in fenced and "*" not in fenced:
        return None
    instances = "all its instances" if "*" in fenced else first_few(fenced)
    sentence = f"the {owner.kind} {cluster.called(owner)} has fenced {instances}"
    command = describe_with_group(cluster, owner.reference)
    advice = f"unless somebody has stopped PostgreSQL on purpose, remove the annotation {_FENCING}"
    return Diagnosis(CauseKind.OFF, sentence, (owner.reference,), command, advice)


def state_of(resource: Object, verdict: Verdict) -> str:
    """Return what an object reports, as the words after its name."""
    if _is_hibernated(resource):
        return "has the annotation cnpg.io/hibernation=on"
    return quote_message(verdict.seen)


def _is_hibernated(resource: Object) -> bool:
    return isinstance(resource, PostgresCluster) and resource.is_hibernated


def _messages(cluster: Cluster, resource: Object, verdict: Verdict) -> list[str]:
    messages = [f"it {verdict.seen}"]
    if isinstance(resource, CustomResource) and not resource.has_clear_status:
        # The verdict has only the names of fields and conditions.
        unmet = [condition.message for condition in resource.conditions if not condition.is_true]
        messages += filter(None, (resource.message, *unmet))
    # A Certificate has the reason for a failure only here, and an ExternalSecret only in events.
    issuing = resource.condition("Issuing")
    if issuing.is_false:
        messages.append(issuing.message)
    if isinstance(resource, ExternalSecret):
        messages += [event.message for event in cluster.events(resource)[:1]]
    return messages


def _needs_time(cluster: Cluster, resource: CustomResource) -> bool:
    """Return True if an operator has recently begun to work on an object, and has not failed."""
    if not resource.has_status:
        return cluster.now - resource.created < STUCK
    if reports_failure(resource):
        return False
    times = [resource.created, *(item.last_transition_time for item in resource.conditions)]
    return any(map(_WORK.search, _keywords(resource))) and cluster.now - max(times) < PATIENCE


def reports_failure(resource: CustomResource) -> bool:
    """Return True if the phase or a condition of an object names a failure."""
    return any(map(_FAILURE.search, _keywords(resource)))


def is_switched_off(resource: CustomResource) -> bool:
    """Return True if a state or a condition of an object shows that somebody has stopped it."""
    return any(map(_OFF.search, (*resource.states, *_keywords(resource))))


def _keywords(resource: CustomResource) -> list[str]:
    words = [resource.phase]
    for condition in resource.conditions:
        words.append(condition.reason)
        if condition.is_true:
            words.append(condition.type)
    return words
