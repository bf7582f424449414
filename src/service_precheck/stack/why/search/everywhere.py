"""Answer for a whole cluster: search each namespace on its own, and name each cause once.

The search compares names within its stack, so one stack of all namespaces would be slow.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from itertools import chain

from service_precheck.core.errors import invalid
from service_precheck.core.text import counted
from service_precheck.stack.inputs.api_kinds import AT_ONCE
from service_precheck.stack.inputs.requests import Listing, Source
from service_precheck.stack.inputs.whole_cluster import WholeCluster
from service_precheck.stack.why.answer.answer import Answer, Explanation
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import GITOPS_KINDS, KINDS

from .search import about_namespace
from .walk import only_broken

MAX_NOTES = 10
_READY_LOGS = "The logs of ready pods were not read. To read them, ask about one namespace."


def why_everywhere(source: Source, *, logs: bool) -> Answer:
    """Explain all namespaces. Raises UsageError."""
    whole = WholeCluster(source)

    def explain(namespace: str) -> Answer:
        return about_namespace(Cluster(whole, namespace, logs=logs, is_one_of_many=True))

    with ThreadPoolExecutor(AT_ONCE) as pool:
        kinds = (*KINDS, *GITOPS_KINDS)
        replies = dict(zip(kinds, pool.map(whole.send, map(Listing, kinds)), strict=True))
        for kind in KINDS:
            if replies[kind].is_forbidden:
                problem = f"you are not allowed to list the {kind} of all namespaces"
                raise invalid(problem, "write -n NAMESPACE")
            if replies[kind].error:
                raise replies[kind].failure(kind)
        namespaces = {item.namespace for reply in replies.values() for item in reply.objects}
        answers = list(pool.map(explain, sorted(namespaces)))
    answers = [answer for answer in answers if answer.resources or answer.explanations]
    if not answers:
        raise invalid("there are no active workloads in the cluster", "check the context")
    return _combined(answers)


def _combined(answers: list[Answer]) -> Answer:
    explanations = [item for answer in answers for item in answer.explanations]
    explanations = _each_once(only_broken(explanations) or explanations)
    resources = tuple(item for answer in answers for item in answer.resources)
    if explanations:
        notes = _notes(answer for answer in answers if answer.explanations)
        notes += [_unknown(answer) for answer in answers if answer.blind_spots][:MAX_NOTES]
    else:
        notes = [*_notes(answers), _READY_LOGS]
    return Answer(
        namespace="",
        name="",
        resources=resources,
        down=tuple(item for answer in answers for item in answer.down),
        ready_pods=tuple(count for answer in answers for count in answer.ready_pods),
        explanations=tuple(explanations),
        notes=tuple(notes),
        checked=(f"{counted(len(resources), 'workload')} in {counted(len(answers), 'namespace')}",),
        blind_spots=tuple(dict.fromkeys(spot for answer in answers for spot in answer.blind_spots)),
    )


def _each_once(explanations: list[Explanation]) -> list[Explanation]:
    """Join the explanations of one cause. Return the one with the most workloads first."""
    groups: list[list[Explanation]] = []
    by_mark: dict[Hashable, list[Explanation]] = {}
    # In its own namespace, a cause may stand for several workloads that fail alike.
    for item in sorted(explanations, key=lambda item: -len(item.cause.objects)):
        marks = list(_marks(item))
        group = next((by_mark[mark] for mark in marks if mark in by_mark), [])
        if not group:
            groups.append(group)
        group.append(item)
        by_mark |= dict.fromkeys(marks, group)
    return sorted(map(_joined, groups), key=lambda item: -len(item.resources))


def _marks(explanation: Explanation) -> Iterator[Hashable]:
    """Yield values that the explanations of the same cause share."""
    yield explanation.cause
    for step in explanation.steps:
        if step.kind:
            yield step.subject, step.kind, step.text, step.quotes


def _joined(group: list[Explanation]) -> Explanation:
    objects = dict.fromkeys(chain.from_iterable(item.cause.objects for item in group))
    cause = replace(group[0].cause, objects=tuple(objects))
    steps = [
        replace(step, to=cause) if step.kind else step for item in group for step in item.steps
    ]
    # A shared step keeps its last place, so waiters still come before their dependencies.
    return Explanation(cause, tuple(reversed(dict.fromkeys(reversed(steps)))))


def _notes(answers: Iterable[Answer]) -> list[str]:
    namespaces = defaultdict(list)
    for answer in answers:
        for note in answer.notes:
            namespaces[note].append(answer.namespace)
    notes = [f"In {first_few(names)}: {note}" for note, names in namespaces.items()]
    if more := notes[MAX_NOTES:]:
        notes[MAX_NOTES:] = [f"Left out {counted(len(more), 'note')}. Ask about one namespace."]
    return notes


def _unknown(answer: Answer) -> str:
    unread = first_few(answer.blind_spots)
    return f"Cannot tell whether {answer.namespace} is up: kubectl cannot list {unread}."
