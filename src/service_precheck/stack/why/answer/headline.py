"""Put a whole answer into one sentence."""

import re

from service_precheck.core.text import counted, listed
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.routers import Router
from service_precheck.stack.model.objects.workload_kinds import workload_kind
from service_precheck.stack.model.objects.workloads import Workload

from .answer import Answer, Conclusion, Explanation, affected_by
from .cause_kinds import CauseKind
from .steps import Diagnosis, Named, Step, Subject, is_job
from .words import first_few, pods_are_ready

# The sentence contains at most this many causes.
MAX_CAUSES = 3
# These objects pass traffic on.
ROUTES = Router | Service
_NUMBERS = ("one", "two", "three", "four", "five", "six", "seven", "eight", "nine")


def headline(answer: Answer) -> str:
    """Return the first line of an answer."""
    if not answer.namespace and answer.explanations:
        return _about_cluster(answer)
    match answer.verdict:
        case Conclusion.UP:
            return _up(answer)
        case Conclusion.UNKNOWN:
            return _unknown(answer)
        case Conclusion.STARTING:
            return _starting(answer)
        case Conclusion.BROKEN:
            return _broken(answer)


def _about_cluster(answer: Answer) -> str:
    """Return a sentence of at most 160 characters. The causes have their own lines."""
    reasons = _count_reasons(answer.causes)
    if not answer.down:
        return f"All pods are ready, but not everything works, for {reasons}."
    namespaces = counted(len({item.namespace for item in answer.down}), "namespace")
    which = f"{len(answer.down)} of {counted(len(answer.resources), 'workload')}"
    verb = "is" if len(answer.down) == 1 else "are"
    if answer.verdict is Conclusion.STARTING:
        return f"{which} {verb} still starting, in {namespaces}."
    return f"{which} {verb} not up, in {namespaces}, for {reasons}."


def _up(answer: Answer) -> str:
    if not answer.name:
        state = "All pods are ready"
    elif all(map(is_job, answer.resources)):
        return f"{answer.name} is complete."
    elif isinstance(answer.resources[0], Workload):
        state = f"All pods of {answer.name} are ready"
    else:
        state = f"The cluster shows no problem with {answer.name}"
    return f"{state}. No connection was tested."


def _unknown(answer: Answer) -> str:
    topic = f"everything in {answer.namespace or 'the cluster'}"
    if answer.name:
        topic = answer.name
    unread = first_few(answer.blind_spots)
    if not answer.namespace:
        unread = "some objects"
    return f"Cannot tell whether {topic} is up: kubectl cannot list {unread}."


def _starting(answer: Answer) -> str:
    waits = [f"{step.subject.name} {step.text}" for step in answer.steps if step.target]
    sentences = [*waits[:1], _first_sentences(answer.causes)]
    if len(answer.causes) > MAX_CAUSES:
        sentences.append(f"{len(answer.causes) - MAX_CAUSES} more are starting")
    return f"Not ready yet: {'; '.join(sentences)}."


def _broken(answer: Answer) -> str:
    causes = answer.causes
    if answer.name:
        name = answer.name
    elif _is_about_the_only_workload(answer):
        name = answer.resources[0].name
    else:
        return f"{_namespace_state(answer)}, for {_reasons(causes)}."
    if len(causes) > 1:
        return f"{name} {_state(answer)}, for {_reasons(causes)}."
    # Avoid "shop is not up: shop ...", but keep "shop and orders wait for each other".
    sentence = re.sub(rf"^{re.escape(name)} (?!and |in )", "it ", causes[0].sentence)
    return f"{name} {_state(answer)}: {sentence}."


def _is_about_the_only_workload(answer: Answer) -> bool:
    is_down = len(answer.resources) == len(answer.down) == 1
    return is_down and not answer.only_slow and not _broken_routes(answer)


def _reasons(causes: list[Diagnosis]) -> str:
    """Return a text such as "two reasons: ...; ..."."""
    sentences = _first_sentences(causes)
    if len(causes) > MAX_CAUSES:
        sentences += f"; and {len(causes) - MAX_CAUSES} more below"
    return f"{_count_reasons(causes)}: {sentences}"


def _count_reasons(causes: list[Diagnosis]) -> str:
    count = len(causes)
    number = _NUMBERS[count - 1] if count <= len(_NUMBERS) else count
    return "one reason" if count == 1 else f"{number} reasons"


def _first_sentences(causes: list[Diagnosis]) -> str:
    return "; ".join(cause.sentence for cause in causes[:MAX_CAUSES])


def _state(answer: Answer) -> str:
    """Return the words after the name of the object in question."""
    if any(answer.ready_pods):
        return f"is only partly up ({pods_are_ready(sum(answer.ready_pods))})"
    if not answer.exists:
        return _absent_state(answer)
    if not answer.down:
        return _ready_state(answer)
    if any(map(_is_certain_deadlock, answer.explanations)):
        return "will never be up"
    return "is not up"


def _is_certain_deadlock(explanation: Explanation) -> bool:
    if explanation.cause.kind is not CauseKind.CYCLE:
        return False
    limited = (step for step in explanation.steps if step.is_limited)
    if any(step.kind or step.to == step.subject for step in limited):
        return False
    # A step with a quote rests on a log, which may mislead.
    return not any(step.quotes for step in explanation.steps)


def _absent_state(answer: Answer) -> str:
    if all(cause.kind is CauseKind.MISSING for cause in answer.causes):
        return "does not exist"
    return f"does not exist, and {listed(_tools(answer))} is blocked"


def _ready_state(answer: Answer) -> str:
    """Return what is wrong with the workloads in question, although their pods are ready."""
    own = [step for step in _side_steps(answer) if step.subject.resource in answer.resources]
    if not own:
        return "is ready, but its clients cannot use it"
    targets = dict.fromkeys(step.target for step in own if step.target)
    if targets:
        return f"is ready, but cannot reach {first_few(targets)}"
    return f"still runs, but {listed(_tools(answer))} cannot update it"


def _tools(answer: Answer) -> list[str]:
    """Return the names of the affected tools that apply manifests, such as Flux."""
    affected = affected_by(answer.explanations)
    return sorted({item.tool for item in affected if isinstance(item, Release | Application)})


def _side_steps(answer: Answer) -> list[Step]:
    """Return the steps that keep nothing from starting."""
    return [step for step in answer.steps if not step.waits]


def _namespace_state(answer: Answer) -> str:
    """Return the start of the headline about a whole namespace that is broken."""
    routes = _broken_routes(answer)
    down = len(answer.down) > len(answer.only_slow)
    if down and routes:
        return f"{_not_up(answer)}, and traffic cannot get through {_route_names(routes)}"
    if down:
        return _not_up(answer)
    if routes:
        return f"Traffic cannot get through {_route_names(routes)}"
    if _tools(answer):
        return f"{listed(_tools(answer))} cannot bring {answer.namespace} up to date"
    targets = {step.target for step in _side_steps(answer)}
    if not targets:
        return f"Not everything in {answer.namespace} is ready"
    return f"Traffic cannot reach {first_few(sorted(targets))}"


def _not_up(answer: Answer) -> str:
    count, total = len(answer.down), len(answer.resources)
    if total == 1:
        return f"{answer.resources[0].name} is not up"
    are_workloads = all(workload_kind(Subject(item).reference) for item in answer.resources)
    noun = "workloads" if are_workloads else "objects"
    if count == 1:
        return f"1 of {total} {noun} is not up"
    slow = f" ({len(answer.only_slow)} still starting)" if answer.only_slow else ""
    return f"{count} of {total} {noun} are not up{slow}"


def _broken_routes(answer: Answer) -> list[Named]:
    return [item for item in affected_by(answer.explanations) if isinstance(item, ROUTES)]


def _route_names(routes: list[Named]) -> str:
    if len(routes) > MAX_CAUSES:
        return f"{len(routes)} services or routes"
    return listed(routes)
