"""`precheck why` gives the expected answers for the snapshots of all broken stacks."""

import json
import re
from pathlib import Path

import jsonschema
import pytest

from service_precheck.stack.why.answer.cause_kinds import CAUSE_KINDS
from tests.stack.broken import IN_CLUSTER, Broken
from tests.stack.snapshot import STACKS, Snapshot
from tests.stack.why.asking import Words, ask

ROOT = Path(__file__).parents[3]
SCHEMA = json.loads((ROOT / "docs/schemas/why-v1.json").read_text())
# Only logs show what these stacks wait for, or why.
NEED_LOGS = (
    "a-name-proved-nothing",
    "target-from-a-secret",
    "kube-target-without-a-role",
    "no-gate-but-a-log",
    "endpoint-reports-down",
    "gate-and-loop-wait-for-one-port",
    "migration-tries-only-once",
)

every_stack = pytest.mark.parametrize("stack", IN_CLUSTER, ids=str)


@every_stack
def test_answer(stack: Broken) -> None:
    """The answer names the objects to correct, and contains what `expected.txt` demands."""
    snapshot = Snapshot.of(str(stack))
    text, document = snapshot.text(stack.question), snapshot.document(stack.question)
    assert stack.problems(text, document) == [], text
    jsonschema.validate(document, SCHEMA)
    assert document["answer"] == text.partition("\n")[0]
    assert {cause["kind"] for cause in document["causes"]} <= CAUSE_KINDS.keys()
    for cause in document["causes"]:
        assert cause["command"] in text
        assert cause["advice"] in text


@pytest.mark.slow
@every_stack
def test_the_next_command_only_reads(stack: Broken) -> None:
    """People paste this command, so it must not start a job or delete a pod."""
    for explanation in Snapshot.of(str(stack)).answer(stack.question).explanations:
        reads = r"kubectl (get|describe|logs|precheck why) |precheck (help|check|rbac) "
        assert re.match(reads, explanation.cause.command)


def test_a_backend_with_a_similar_name() -> None:
    """The answer names the Service that the Ingress may mean."""
    sentence = Words(
        Snapshot.of("ingress-leads-nowhere").answer("ingress/front").causes[0].sentence
    )
    assert "carts" in sentence
    assert "cart" in sentence


def test_the_command_that_resumes_a_job() -> None:
    """The advice contains the whole command."""
    patch = """kubectl patch job migrate -p '{"spec":{"suspend":false}}'"""
    assert patch in ask(Snapshot.of("job-suspended"), "shop").advice


@pytest.mark.slow
@every_stack
def test_the_whole_namespace(stack: Broken) -> None:
    """The answer for a whole namespace contains the causes of each of its workloads."""
    snapshot = Snapshot.of(str(stack))
    causes, whole = (
        {f.cause for f in snapshot.answer(name).explanations} for name in (stack.question, "")
    )
    assert causes <= whole


@pytest.mark.slow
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
    assert objects[0] == objects[1] or str(stack) in NEED_LOGS


def test_the_check_notices_wrong_answers() -> None:
    """The answer for one stack does not pass as the answer for another."""
    snapshot, second = Snapshot.of("storage-class-missing"), Broken(STACKS / "secret-missing")
    assert second.problems(snapshot.text(), snapshot.document()) == [
        "the kinds are ['storage']",
        "the objects to correct are ['persistentvolumeclaim/data-mysql-0']",
        "the path lacks Deployment/web",
        "the path lacks Deployment/api",
        "it lacks 'api-database'",
    ]
