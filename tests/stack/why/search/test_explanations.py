"""`why` joins causes that are the same, and keeps others apart."""

import copy
import json
import re

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, ask, cause_kinds, expect
from tests.stack.why.situations import ago, broken_alternatives


def with_twin(stack: str, name: str) -> Snapshot:
    """Return a stack in which the Deployment `twin` is a copy of another one, with its pods, events
    and logs."""
    snapshot = Snapshot.of(stack)
    for resource in list(snapshot.objects):
        if resource["kind"] != "Service" and resource["metadata"]["name"].startswith(name):
            words = re.sub(
                rf'"{name}(?="|-[\db-df-hj-np-tv-z]{{8}})', '"twin', json.dumps(resource)
            )
            snapshot.objects.append(json.loads(words.replace('"uid": "', '"uid": "twin')))
    snapshot.logs |= {key.replace(name, "twin"): log for key, log in snapshot.logs.items()}
    return snapshot


def test_a_running_migration_explains_a_missing_table() -> None:
    """A gate may wait for a job and for the table that it creates. Then nothing is broken."""
    snapshot = Snapshot.of("job-still-running")
    target = "postgresql://app@db.example.org.:5432/shop#name=db#table=orders"
    snapshot.manifest("Pod", "shop")["spec"]["initContainers"][0]["args"].append(target)
    (key,) = (key for key in snapshot.logs if key.endswith("/precheck"))
    line = "db: db.example.org.:5432 has no table orders in this database [missing-object]"
    snapshot.logs[key] = f"2026-12-25T19:04:22Z waiting: {line}\n"
    assert expect(snapshot, "shop", Fault(CauseKind.STARTING, "", "migrate")).chain == [
        "shop",
        "migrate",
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("stack", "name"),
    [
        ("crash-with-last-words", "search"),
        ("no-node-has-the-cpu", "search"),
        ("no-node-has-the-label", "ranker"),
        ("command-not-found", "orders"),
        ("other-init-container-fails", "wiki"),
        ("image-runs-as-root", "orders"),
        ("loop-lacks-its-command", "cart"),
    ],
)
def test_the_same_failure_is_one_reason(stack: str, name: str) -> None:
    """Two workloads that fail for the same thing have one cause, which names both."""
    found = ask(with_twin(stack, name))
    assert name in found.sentence
    assert "twin" in found.sentence
    assert set(map(str, found.cause.objects)) == {f"deployment/{name}", "deployment/twin"}


@pytest.mark.parametrize(
    ("stack", "name"),
    [("secret-missing", "api"), ("image-cannot-be-pulled", "pricing"), ("name-misspelt", "cart")],
)
def test_the_advice_names_each_workload_to_correct(stack: str, name: str) -> None:
    """If two workloads have the same wrong name, it is not enough to correct one of them."""
    advice = str(ask(with_twin(stack, name)).cause.advice)
    assert re.findall(r"deployment/(\w+)", advice) == [name, "twin"]


@pytest.mark.parametrize(
    ("first", "second", "reasons"),
    [
        ("03:00:01.5 FATAL: no config", "03:00:07.25 FATAL: no config", 1),
        ("FATAL: no config", "FATAL: no disk", 2),
        ("starting", "starting", 2),
    ],
)
def test_crashes_are_the_same_only_with_the_same_error(
    first: str, second: str, reasons: int
) -> None:
    """The same image and the same exit status do not prove that two crashes have the same cause."""
    snapshot = with_twin("crash-with-last-words", "search")
    for key in snapshot.logs:
        if "/search" in key or "/twin" in key:
            snapshot.logs[key] = second if "/twin" in key else first
    assert len(snapshot.answer().explanations) == reasons


def test_pods_at_different_stages_of_their_start() -> None:
    """A workload that is only starting appears once, with a row for each stage."""
    snapshot = Snapshot.of("slow-but-well")
    snapshot.manifest("StatefulSet", "db")["spec"].update(
        replicas=2, podManagementPolicy="Parallel"
    )
    new = copy.deepcopy(snapshot.manifest("Pod", "db"))
    new["metadata"].update(name="db-1", uid="db-1", creationTimestamp=ago(snapshot, 3))
    new["status"] = {"phase": "Pending"}
    snapshot.objects.append(new)
    found = expect(snapshot, "shop", Fault(CauseKind.STARTING, "", "db", "startup"))
    assert found.chain == ["shop", "db-0", "db-1"]
    assert "image" in found.answer.steps[-1].text
    assert found.sentence == ask(Snapshot.of("slow-but-well"), "shop").sentence


def test_nothing_needs_fixing_while_alternatives_start() -> None:
    """The remark about fixing only some causes needs something that is broken."""
    snapshot = broken_alternatives()
    remark = snapshot.text("shop").splitlines()[-1]
    assert "shop" in remark
    snapshot.objects[:] = [resource for resource in snapshot.objects if resource["kind"] != "Event"]
    for pod in (resource for resource in snapshot.objects if resource["kind"] == "Pod"):
        if not pod["metadata"]["name"].startswith("shop"):
            pod["spec"]["nodeName"] = "node"
            pod["status"] = {"phase": "Pending"}
    assert cause_kinds(snapshot, "shop") == [CauseKind.STARTING, CauseKind.STARTING]
    assert remark not in snapshot.text("shop")
