"""Jobs that are still running."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import editable
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, cause_kinds, expect
from tests.stack.why.situations import ago


def test_a_job_that_makes_progress() -> None:
    """A job with many completions may have some failures on its way."""
    snapshot = Snapshot.of("job-still-running")
    snapshot.manifest("Job", "migrate")["status"].update(failed=2, succeeded=900)
    expect(snapshot, "shop", Fault(CauseKind.STARTING, "", "migrate", "2"))


@pytest.mark.parametrize(("seconds", "kind"), [(2, "starting"), (300, "job")])
def test_a_sidecar_keeps_a_job_open(seconds: int, kind: str) -> None:
    """A sidecar gets a moment to end after the work is done. After that, waiting does not help."""
    snapshot = Snapshot.of("job-still-running")
    snapshot.now += 600
    pod = snapshot.manifest("Pod", "migrate")
    pod["spec"]["containers"].append({"name": "proxy"})
    statuses = pod["status"]["containerStatuses"]
    statuses.append({**statuses[0], "name": "proxy"})
    end = {"exitCode": 0, "finishedAt": ago(snapshot, seconds)}
    statuses[0].update(ready=False, state={"terminated": end})
    assert cause_kinds(snapshot, "shop") == cause_kinds(snapshot, "job/migrate") == [kind]
    if kind == "job":
        found = expect(snapshot, "shop", Fault(CauseKind.JOB, "job/migrate", "0", "proxy", "5 min"))
        assert "restartPolicy: Always" in found.advice
        assert editable(found.cause.objects[0]) in found.advice


@pytest.mark.parametrize(("failed", "words"), [(1, "is retrying"), (2, "keeps failing")])
def test_a_job_that_tries_again(failed: int, words: str) -> None:
    """The second attempt may well succeed. After two failures, waiting is unlikely to help."""
    snapshot = Snapshot.of("job-still-running")
    snapshot.manifest("Job", "migrate")["status"]["failed"] = failed
    assert words in snapshot.text("shop")
