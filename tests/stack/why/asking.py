"""Ask `why` about a snapshot, and check what the answer means.

Tests assert causes, objects and facts, such as names, ports, fields, commands and quotes.
Only `answer/test_wording.py` pins sentences.
"""

import re
from dataclasses import dataclass

from service_precheck.stack.why.answer import show
from service_precheck.stack.why.answer.answer import Answer, Conclusion
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Diagnosis
from tests.stack.snapshot import Snapshot

# In place of a fault, this expects that there is none.
UP = None


class Fault:
    """The cause that a test expects.

    objects: all objects to correct, with spaces between them.
    facts: what its sentence must name.
    command: some words of the next command.
    """

    def __init__(self, kind: CauseKind, objects: str = "", *facts: str, command: str = "") -> None:
        self.kind = kind
        self.objects = sorted(objects.split())
        self.facts = facts
        self.command = command


@dataclass(frozen=True)
class Words:
    """A text in which `in` finds only whole names and numbers: "80" is not in "8080"."""

    text: str

    def __contains__(self, fact: str) -> bool:
        return bool(re.search(rf"(?<![\w-]){re.escape(fact)}(?![\w-])", self.text))


@dataclass(frozen=True, repr=False)
class Found:
    """The parts of an answer."""

    answer: Answer

    def __repr__(self) -> str:
        return self.text

    @property
    def text(self) -> str:
        return "\n".join(show.text(self.answer))

    @property
    def cause(self) -> Diagnosis:
        """The only cause."""
        assert len(self.answer.causes) == 1, self.text
        return self.answer.causes[0]

    @property
    def sentence(self) -> Words:
        return Words(self.cause.sentence)

    @property
    def advice(self) -> Words:
        """The advice for all causes."""
        return Words("\n".join(str(cause.advice) for cause in self.answer.causes))

    @property
    def chain(self) -> list[str]:
        """The names of all that are not up, those of waiters first."""
        return list(dict.fromkeys(step.subject.name for step in self.answer.steps))

    @property
    def targets(self) -> list[str]:
        """The hosts and objects that they wait for."""
        return [step.target for step in self.answer.steps if step.target]

    @property
    def steps(self) -> Words:
        """What they do, without the quotes."""
        return Words("\n".join(step.full_text for step in self.answer.steps))

    @property
    def notes(self) -> Words:
        return Words("\n".join(self.answer.notes))


def ask(snapshot: Snapshot, question: str = "", *, logs: bool = True) -> Found:
    return Found(snapshot.answer(question, logs=logs))


def expect(
    snapshot: Snapshot, question: str, fault: Fault | None, *, is_ready: bool = False
) -> Found:
    """Assert that this fault is the only cause, and return the answer.

    is_ready: True if the pods in question are ready in spite of the fault.
    """
    found = ask(snapshot, question)
    text = found.text
    if fault is None:
        assert found.answer.verdict is Conclusion.UP, text
        return found
    conclusion = Conclusion.STARTING if fault.kind is CauseKind.STARTING else Conclusion.BROKEN
    assert found.answer.verdict is conclusion, text
    assert found.cause.kind is fault.kind, text
    assert sorted(map(str, found.cause.objects)) == fault.objects, text
    assert bool(found.answer.down) != is_ready, text
    for fact in fault.facts:
        assert fact in found.sentence, text
    if fault.command:
        assert fault.command in Words(found.cause.command), text
    return found


def cause_kinds(snapshot: Snapshot, question: str = "") -> list[CauseKind]:
    """Return the kind of each cause."""
    return [cause.kind for cause in snapshot.answer(question).causes]


def causes(snapshot: Snapshot, question: str = "") -> list[str]:
    """Return the kind and the objects of each cause, such as "missing secret/db"."""
    found = snapshot.answer(question).causes
    return [" ".join((cause.kind, *sorted(map(str, cause.objects)))) for cause in found]
