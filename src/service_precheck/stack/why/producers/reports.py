"""Turn what a controller reports about its object into a step."""

from service_precheck.kubernetes.masking import masked_message
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Diagnosis, Step, Subject
from service_precheck.stack.why.answer.words import MAX_QUOTE_LENGTH
from service_precheck.stack.why.fetching.cluster import Cluster

# For this many seconds, a controller that reports work in progress counts as merely slow.
PATIENCE = 600


def report(
    cluster: Cluster,
    resource: Object,
    kind: CauseKind,
    state: str,
    *messages: str,
    advice: str = "",
) -> Step:
    """Return the step from an object to its own `state`, such as "cannot be built"."""
    sentence = f"the {resource.kind} {cluster.called(resource)} {state}"
    command = cluster.describe_command(resource)
    if isinstance(resource, Application):
        command = describe_with_group(cluster, resource.reference)
    objects = () if kind == CauseKind.STARTING else (resource.reference,)
    cause = Diagnosis(kind, sentence, objects, command, advice)
    distinct = dict.fromkeys(filter(None, messages))
    return Step(Subject(resource), state, cause, tuple(map(quote_message, distinct)))


def describe_with_group(cluster: Cluster, resource: Reference) -> str:
    """Return the command that shows an object. Several API groups may have a kind with its name."""
    return cluster.command(resource.namespace, f"describe {resource.full_kind} {resource.name}")


def quote_message(message: str) -> str:
    """Return a message in one line without secrets. A long one keeps its end, with the reason."""
    without_log = message.partition("\n\nLast Helm logs:")[0]
    line = masked_message(without_log)
    if len(line) <= MAX_QUOTE_LENGTH:
        return line
    half = MAX_QUOTE_LENGTH // 2 - 5
    return f"{line[:half]} ... {line[-half:]}"
