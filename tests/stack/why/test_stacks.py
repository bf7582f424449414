"""`precheck why` gives the expected answers for the snapshots of all broken stacks."""

from __future__ import annotations

import json
import re
from pathlib import Path

import jsonschema
import pytest

from service_precheck.stack.why.answer import show
from service_precheck.stack.why.answer.troubles import TROUBLES
from tests.stack.broken import IN_CLUSTER, Broken
from tests.stack.snapshot import Snapshot

ROOT = Path(__file__).parents[3]
SCHEMA = json.loads((ROOT / "docs/schemas/why-v1.json").read_text())
EXAMPLE = re.compile(r"<!-- why:(\d+) ?(\S*) -->\n```console\n\$ (.*)\n((?:(?!```).*\n)*)```")
EXAMPLES = [
    example
    for page in ("README.md", "docs/guides/why.md")
    for example in EXAMPLE.findall((ROOT / page).read_text())
]
# Only logs show what these stacks wait for, or why.
NEED_LOGS = ("23", "53", "67", "81", "83", "93", "94")

every_stack = pytest.mark.parametrize("stack", IN_CLUSTER, ids=str)


@every_stack
def test_answer(stack: Broken) -> None:
    """The answer names the objects to correct, and contains what `expected.txt` demands."""
    snapshot = Snapshot.of(str(stack))
    text, document = snapshot.text(stack.question), snapshot.document(stack.question)
    assert stack.problems(text, document) == [], text
    jsonschema.validate(document, SCHEMA)
    assert document["answer"] == text.partition("\n")[0]
    assert {cause["kind"] for cause in document["causes"]} <= TROUBLES.keys()
    assert text.count("\nNext: ") == len(document["causes"])


@every_stack
def test_the_next_command_only_reads(stack: Broken) -> None:
    """People paste this command, so it must not start a job or delete a pod."""
    for explanation in Snapshot.of(str(stack)).answer(stack.question).explanations:
        reads = r"kubectl (get|describe|logs|precheck why) |precheck (causes|check|rbac) "
        assert re.match(reads, explanation.cause.command)


def test_the_command_that_resumes_a_job() -> None:
    """The advice contains the whole command."""
    patch = """run kubectl patch job migrate -p '{"spec":{"suspend":false}}'\n"""
    assert Snapshot.of("68").text("shop").endswith(patch)


@every_stack
def test_the_whole_namespace(stack: Broken) -> None:
    """The answer for a whole namespace contains the causes of each of its workloads."""
    snapshot = Snapshot.of(str(stack))
    causes, whole = (
        {f.cause for f in snapshot.answer(name).explanations} for name in (stack.question, "")
    )
    assert causes <= whole


@every_stack
def test_without_logs(stack: Broken) -> None:
    """With `--no-logs`, `why` requests no log.

    It finds the same objects, unless only a log shows them.
    """
    snapshot = Snapshot.of(str(stack))
    blind = snapshot.answer(stack.question, logs=False)
    assert [request for request in snapshot.requests if request.startswith("logs")] == []
    seeing = snapshot.answer(stack.question)
    objects = [
        [explanation.cause.objects for explanation in answer.explanations]
        for answer in (blind, seeing)
    ]
    assert blind.verdict == seeing.verdict
    assert objects[0] == objects[1] or str(stack).startswith(NEED_LOGS)


def test_the_check_notices_wrong_answers() -> None:
    """The answer for one stack does not pass as the answer for another."""
    first, second = IN_CLUSTER[:2]
    snapshot = Snapshot.of(str(first))
    assert second.problems(snapshot.text(), snapshot.document()) == [
        "the objects to correct are ['persistentvolumeclaim/data-mysql-0']",
        "the path lacks Deployment/web",
        "the path lacks Deployment/api",
        "it lacks 'api-database'",
    ]


@pytest.mark.parametrize(("stack", "question", "command", "output"), EXAMPLES)
def test_the_documentation(stack: str, question: str, command: str, output: str) -> None:
    """The documentation shows real answers. Only the times differ between snapshots."""
    assert command == f"kubectl precheck why {question}".strip()
    shown, real = (
        re.sub(r"\d+ (s|min)\b", "TIME", text)
        for text in (output, Snapshot.of(stack).text(question))
    )
    assert shown == real


def test_diagram() -> None:
    """The diagram shows who waits for whom, and marks the cause."""
    lines = [
        re.sub(r"\d+ s\b", "1 s", line) for line in show.mermaid(Snapshot.of("04").answer("web"))
    ]
    assert lines == [
        "flowchart LR",
        '    n0["there is no secret api-database"]',
        "    style n0 stroke:red,stroke-width:4px",
        '    n1["deployment/web"]',
        '    n2["deployment/api"]',
        '    n1 -->|"has waited 1 s for api:80"| n2',
        '    n2 -->|"cannot start"| n0',
    ]
