"""Decide whether a custom resource holds a release. It does only while its status objects.

A `kube://` target demands evidence instead. Many kinds never provide any.
"""

from dataclasses import replace

from service_precheck.kubernetes.custom_resources import TASKS, Signal, Weight
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Step, Subject
from service_precheck.stack.why.producers.operators import own_cause

from .status import Scene, State, Status, up


def custom_status(scene: Scene, item: Object) -> Status:
    """Return the status of a custom resource, or of a route."""
    if not item.has_status:
        if waiting := scene.first_moment(item, "status"):
            return waiting
        if isinstance(item, CustomResource) and item.has_own_rule:
            return up(item, f"{item} has no status. Check that its operator runs.")
        return up(item)
    objections = item.objections
    if not objections:
        return up(item)
    fact = objections[0].fact
    if item.is_paused:
        return up(item, f"{item} is paused: {fact}.")
    if item.condition("Programmed").reason == "AddressNotAssigned":
        return up(item, f"{item} has no external address yet.")
    if all(_time_of(item, objection) < scene.began for objection in objections):
        return up(item, f"{item} was not ready before the release, either: {fact}.")
    cause = own_cause(scene.cluster, item)
    if _has_given_up(item, objections):
        sentence = f"the {item.kind} {scene.cluster.called(item)} has failed"
        cause = replace(cause, kind=CauseKind.DEPENDENCY, sentence=sentence)
        cause = replace(cause, objects=(item.reference,), reason=Reason.FINAL_FAILURE)
    elif steps := [step for step in scene.walk.from_topic(item) if step.subject.resource == item]:
        return Status(State.NOT_UP, item, steps)
    return Status(State.NOT_UP, item, [Step(Subject(item), "is not ready", cause, (fact,))])


def _time_of(item: Object, objection: Signal) -> float:
    """Return when an objection began. For a mere field, any recent change may be the cause."""
    if objection.condition and (time := item.condition(objection.condition).last_transition_time):
        return time
    return max((item.last_applied, *(other.last_transition_time for other in item.conditions)))


def _has_given_up(item: Object, objections: list[Signal]) -> bool:
    # An outdated condition has no name here.
    if any(objection.weight is Weight.STALLED and objection.condition for objection in objections):
        return True
    is_task = item.reference.kind.endswith(TASKS)
    return (
        is_task and isinstance(item, CustomResource) and item.phase.lower() in ("failed", "error")
    )
