"""Gates that wait for objects of Kubernetes."""

import re

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.pods.explainer import ASK_AGAIN
from tests.stack.snapshot import LACKS_KIND, Snapshot
from tests.stack.why.asking import Fault, ask, cause_kinds, expect
from tests.stack.why.situations import ago, waiting_for_api


def with_gate_line(stack: str, line: str) -> Snapshot:
    """Return a stack in which the gate of `shop` has written this line about its only target."""
    snapshot = Snapshot.of(stack)
    pod = snapshot.manifest("Pod", "shop")
    pod["spec"]["initContainers"][0]["args"] = [line.partition(": ")[0]]
    pod["status"]["initContainerStatuses"][0].update(
        state={"running": {"startedAt": ago(snapshot, 20)}}, lastState={}, restartCount=0
    )
    (key,) = (key for key in snapshot.logs if re.fullmatch(r"shop/shop-.*/precheck", key))
    snapshot.logs[key] = f"2026-12-25T03:00:00Z waiting: {line}\n"
    return snapshot


@pytest.mark.parametrize(
    ("stack", "count"),
    [("migration-failed", 2), ("job-still-running", 1), ("kube-target-without-a-role", 1)],
    ids=["failed", "running", "complete"],
)
def test_a_missing_permission_in_each_state_of_a_job(stack: str, count: int) -> None:
    """A gate that may not read a Job would wait even if the Job were complete, so this is a cause
    of its own."""
    snapshot = with_gate_line(stack, "kube://job/migrate: 403 Forbidden [forbidden]")
    kinds = cause_kinds(snapshot, "shop")
    assert (kinds.count(CauseKind.PERMISSION), len(kinds)) == (1, count)


@pytest.mark.parametrize("cause", ["auth-refused", "tls-untrusted", "connect-timeout", "local"])
def test_a_gate_that_cannot_use_the_api_server(cause: str) -> None:
    """A running Job does not hide that the gate cannot read it, and is not blamed for this."""
    snapshot = with_gate_line("job-still-running", f"kube://job/migrate: no [{cause}]")
    expect(
        snapshot,
        "shop",
        Fault(CauseKind.DEPENDENCY, "deployment/shop", "job/migrate", "API", command=cause),
    )


def test_a_missing_key_in_any_words() -> None:
    """The target and the cause decide, because another version of the gate may use other words."""
    snapshot = waiting_for_api("kube://secret/db#key=url: other words [missing-object]")
    expect(
        snapshot, "web", Fault(CauseKind.MISSING, "secret/db", "url", command="describe secret db")
    )


def test_a_missing_kind_in_any_words(monkeypatch: pytest.MonkeyPatch) -> None:
    """The cluster shows whether it lacks the object or its whole kind."""
    snapshot = waiting_for_api("kube://widget.example.com/a: other words [missing-object]")
    expect(snapshot, "web", Fault(CauseKind.MISSING, "widget/a", "widget.example.com"))
    send = snapshot.send
    monkeypatch.setattr(snapshot, "send", lambda r: LACKS_KIND if "widget" in str(r) else send(r))
    expect(snapshot, "web", Fault(CauseKind.MISSING, "", "widget.example.com", command="get crd"))


def test_a_job_that_was_deleted_after_its_success() -> None:
    """The events of a job outlive it. They tell the reader whether a migration has run already."""
    snapshot = Snapshot.of("job-does-not-exist")
    snapshot.objects.append(
        {
            "kind": "Event",
            "metadata": {"name": "done", "namespace": "shop"},
            "involvedObject": {"kind": "Job", "name": "other"},
            "reason": "Completed",
            "lastTimestamp": ago(snapshot, 400),
        }
    )
    newer = snapshot.manifest("Job", "migrate-v42")
    snapshot.objects.remove(newer)
    missing = Fault(CauseKind.MISSING, "deployment/shop", "migrate-v41")
    assert "6 min" not in expect(snapshot, "shop", missing).sentence
    snapshot.objects[-1]["involvedObject"]["name"] = "migrate-v41"
    found = expect(snapshot, "shop", missing)
    assert "6 min" in found.sentence
    assert "ttlSecondsAfterFinished" in found.advice
    # Nobody should run the migration of an old release again.
    snapshot.objects.append(newer)
    assert "migrate-v42" in expect(snapshot, "shop", missing).sentence


def test_a_binding_may_name_the_wrong_account() -> None:
    """A second role would work, but it would leave the error in the first binding."""
    fault = Fault(CauseKind.PERMISSION, "deployment/shop", command="get rolebindings -o wide")
    advice = expect(Snapshot.of("kube-target-without-a-role"), "", fault).advice.text
    assert advice.index("RoleBinding") < advice.index("kubectl precheck rbac --namespace")


def test_a_missing_role_may_have_just_been_added() -> None:
    """The gate's last 403 stays in its log until its next attempt."""
    assert ASK_AGAIN in ask(Snapshot.of("kube-target-without-a-role")).advice
