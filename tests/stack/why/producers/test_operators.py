"""`why` asks operators. The suite `operator` has taken the snapshots of CloudNativePG."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Json, Snapshot
from tests.stack.twins.cases import FAILED_DATABASE, FENCED
from tests.stack.twins.operators import condition
from tests.stack.why.asking import UP, Fault, ask, expect

CLUSTERS = "clusters.postgresql.cnpg.io"
FENCING = "cnpg.io/fencedInstances"
PROBE = Fault(CauseKind.PROBE, "pod/pg-1")


@pytest.mark.parametrize("question", ["", "web", "pg", "pg-1", "cluster/pg", "service/pg-rw"])
@pytest.mark.parametrize("instances", ['["*"]', '["pg-1", "pg-2"]'])
def test_a_fenced_instance(question: str, instances: str) -> None:
    """Each question leads to the annotation."""
    snapshot = Snapshot.read(FENCED.snapshot)
    snapshot.manifest("Cluster", "pg")["metadata"]["annotations"][FENCING] = instances
    assert (
        FENCING in expect(snapshot, question, Fault(CauseKind.OFF, "cluster/pg", "fenced")).advice
    )


@pytest.mark.parametrize(
    ("status", "fault", "quote"),
    [
        (
            {"conditions": [condition("Ready", "False", "Maintenance", "until Monday")]},
            Fault(CauseKind.DEPENDENCY, "cluster/pg"),
            "until Monday",
        ),
        ({"conditions": [condition("Ready", "False", "ClusterIsNotReady")]}, PROBE, "IsNotReady"),
        ({"instances": 1}, PROBE, "readyInstances is 0"),
        ({"phase": "Waiting for the instances"}, PROBE, "Waiting for the instances"),
    ],
    ids=["reason", "echo", "count", "work"],
)
def test_the_owner_of_a_pod_that_is_not_ready(status: Json, fault: Fault, quote: str) -> None:
    """It is the cause only if it gives a reason. The answer always quotes both it and the probe."""
    snapshot = Snapshot.read(FENCED.snapshot)
    snapshot.now += 120
    owner = snapshot.manifest("Cluster", "pg")
    owner["metadata"]["annotations"][FENCING] = '["pg-2"]'
    owner["status"] = status
    text = expect(snapshot, "web", fault).text
    assert quote in text
    assert "probe failed" in text
    assert '{"level"' not in text


def test_an_unreadable_owner() -> None:
    """The role `view` cannot see the fencing, but nobody should edit the operator's probe."""
    snapshot = Snapshot.read(FENCED.snapshot)
    snapshot.now += 120
    snapshot.forbidden = {CLUSTERS}
    advice = expect(snapshot, "web", PROBE).advice
    assert "cluster/pg" in advice
    assert "probe" not in advice


@pytest.mark.parametrize("forbidden", [set(), {"backups.postgresql.cnpg.io"}])
def test_a_failed_database(forbidden: set[str]) -> None:
    """Nothing waits for it, and another kind may be forbidden."""
    snapshot = Snapshot.read(FAILED_DATABASE.snapshot)
    snapshot.forbidden = forbidden
    assert FAILED_DATABASE.problems(snapshot.document()) == [], snapshot.text()
    assert "orders" in expect(snapshot, "pg", UP).notes


def test_a_forbidden_kind() -> None:
    """The answer "up" admits what it has not seen."""
    snapshot = Snapshot.read(FAILED_DATABASE.snapshot)
    snapshot.forbidden = {"databases.postgresql.cnpg.io"}
    assert "custom resources" in expect(snapshot, "", UP).notes


@pytest.mark.parametrize(
    ("kind", "conditions", "verdict"),
    [
        ("Topic", [condition("Ready", "False", "OverQuota", "no room")], "broken"),
        (
            "Topic",
            [condition("Ready", "True"), condition("Failed", "True", "", "no room")],
            "broken",
        ),
        (
            "Topic",
            [condition("Ready", "True"), condition("AclsReady", "False", "", "no room")],
            "up",
        ),
        ("Model", [condition("Ready", "False", "Stopped", "no room")], "up"),
        ("Plan", [condition("InstallPending", "True", "", "no room")], "up"),
        ("Backup", [condition("Failed", "True", "", "no room")], "up"),
    ],
)
def test_a_kind_that_we_do_not_know(kind: str, conditions: list[Json], verdict: str) -> None:
    """A past task, an unused feature and a stop on purpose get only a note."""
    snapshot = Snapshot.read(FAILED_DATABASE.snapshot)
    resource = snapshot.manifest("Database", "orders")
    resource.update(apiVersion="example.org/v1", kind=kind, status={"conditions": conditions})
    snapshot.discovery["api-resources"] += f"{kind.lower()}s.example.org\n"
    snapshot.discovery["api-versions"] += "example.org/v1\n"
    found = ask(snapshot)
    assert found.answer.verdict == verdict
    assert "no room" in found.text
