"""`why` and `lint` read the results that gates leave in the statuses of pods."""

from pathlib import Path

import pytest

from harness.builders import Json, annotated, workload
from service_precheck.arguments import WAIT_FOR
from service_precheck.core.causes import Cause
from service_precheck.engine.state import ExitStatus, Outcome, State
from service_precheck.report.termination import TerminationLog
from service_precheck.stack.lint.findings import Finding, Rule
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.injection import ARGUMENT
from service_precheck.stack.model.containers.gate_log import read_termination_log
from service_precheck.stack.model.objects.parsing import parse_object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.start.startup import Startup
from service_precheck.targets.waivers import SkipReason
from tests.report import states
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import UP, expect
from tests.stack.why.situations import ago

CACHE = states.leaf(
    "redis://cache:6379", Cause.REFUSED, "no " * 100, skipped=True, found_in=("REDIS_URL",)
)
DATABASE = states.leaf("postgresql://db:5432")


def result(folder: Path, *dependencies: State, changes: tuple[State, ...] = ()) -> str:
    """Return the termination message of a gate that has opened with these states."""
    file = folder / "message"
    file.touch()
    log = TerminationLog(str(file))
    for state in changes:
        log.changed(state)
    log.end(Outcome(ExitStatus.OPEN, 60.0, dependencies))
    return file.read_text()


def test_the_result(tmp_path: Path) -> None:
    """It has the time, each skipped target, and each target that was not ready at first."""
    starting = states.leaf(DATABASE.name, Cause.STARTING)
    changes = (CACHE, starting, states.leaf("api:80"), DATABASE.replace(waited=12.0), CACHE)
    assert result(tmp_path, CACHE, DATABASE, states.leaf("api:80"), changes=changes) == (
        "open after 1 min: started without redis://cache:6379\n"
        "redis://cache:6379: skipped [refused] {found-in=REDIS_URL}\n"
        "waited 12 s for postgresql://db:5432, last cause: starting"
    )


def test_ten_wrong_guesses_fit(tmp_path: Path) -> None:
    """The message has only 1 KiB, so it must not quote the servers."""
    guesses = [CACHE.replace(name=f"redis://cache-{number}.shop:6379") for number in range(10)]
    lines = read_termination_log(result(tmp_path, *guesses))
    assert [line.name for line in lines] == [guess.name for guess in guesses]


def test_a_wait_never_reads_as_a_skip(tmp_path: Path) -> None:
    """A display name may end like a cause."""
    waiting = states.leaf("db [primary]", Cause.REFUSED)
    message = result(tmp_path, DATABASE, changes=(waiting, states.leaf(waiting.name)))
    assert "waited" in message
    assert read_termination_log(message) == []


@pytest.mark.parametrize("skips", [True, False])
def test_why_mentions_a_skipped_server(tmp_path: Path, skips: bool) -> None:
    """The pod is up, and the note says when it started."""
    snapshot = Snapshot.of("all-is-up")
    (gate,) = snapshot.manifest("Pod", "shop")["status"]["initContainerStatuses"]
    message = result(tmp_path, CACHE if skips else DATABASE)
    gate["state"]["terminated"].update(message=message, finishedAt=ago(snapshot, 3 * 3600))
    notes = expect(snapshot, "shop", UP).notes
    assert ("started 3 h ago without redis://cache:6379 (refused)" in notes) == skips


def test_why_gives_the_reason_for_a_skip(tmp_path: Path) -> None:
    """The gate has had no timeout, so the note says why it went on."""
    snapshot = Snapshot.of("all-is-up")
    (gate,) = snapshot.manifest("Pod", "shop")["status"]["initContainerStatuses"]
    leftover = CACHE.replace(skip_reason=SkipReason.LEFTOVER)
    gate["state"]["terminated"]["message"] = result(tmp_path, leftover)
    assert f"skipped because {SkipReason.LEFTOVER}" in expect(snapshot, "shop", UP).notes


def pod(
    name: str, owner: str, message: str, hour: int = 3, image: str = "service-precheck"
) -> Json:
    """Return a pod whose init container has ended with a message. `owner` is `KIND/NAME`."""
    end = {"exitCode": 0, "message": message, "finishedAt": f"2027-01-04T{hour:02}:00:00Z"}
    return owned({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}}, owner) | {
        "spec": {"initContainers": [{"name": "gate", "image": image, "args": ["auto"]}]},
        "status": {"initContainerStatuses": [{"name": "gate", "state": {"terminated": end}}]},
    }


def owned(manifest: Json, owner: str) -> Json:
    kind, name = owner.split("/")
    version = "batch/v1" if "Job" in kind else "apps/v1"
    reference = {"apiVersion": version, "kind": kind, "name": name, "controller": True}
    manifest["metadata"]["ownerReferences"] = [reference]
    return manifest


def lint(whole: Json, *parts: Json, rule: Rule = Rule.SKIPPED) -> list[Finding]:
    """Return the findings of a rule in a cluster with one workload."""
    first, *others = (parse_object(Document(item, "shop")) for item in (whole, *parts))
    found = findings(Startup(Stack([first], parts=others)))
    return [finding for finding in found if finding.rule is rule]


def test_lint_reports_a_workload_once(tmp_path: Path) -> None:
    """It shows the latest start without a server, and the option that drops the guess."""
    skipped, complete = result(tmp_path, CACHE), result(tmp_path, DATABASE)
    starts = {"a": (skipped, 1), "b": (skipped, 2), "c": (complete, 3)}
    pods = (pod(name, "StatefulSet/shop", *start) for name, start in starts.items())
    (finding,) = lint(workload("shop", kind="StatefulSet"), *pods)
    assert str(finding.subject) == "statefulset/shop"
    assert "2027-01-04 at 02:00 UTC, the pod b started without redis://cache" in finding.problem
    assert "#ignore=REDIS_URL" in finding.remedy


def test_the_remedy_depends_on_the_cause(tmp_path: Path) -> None:
    """A refused password needs no other address, and `#ignore=` is only the last resort."""
    database = states.leaf(DATABASE.name, Cause.AUTH_REFUSED, skipped=True, found_in=("DB_HOST",))
    started = pod("a", "StatefulSet/shop", result(tmp_path, database))
    (finding,) = lint(workload("shop", kind="StatefulSet"), started)
    assert finding.remedy.index("precheck help auth-refused") < finding.remedy.index("#ignore=")


def test_lint_blames_the_cron_job(tmp_path: Path) -> None:
    """Its Jobs come and go. A target that the user has written gets no option of `auto`."""
    cron_job = {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "report"}}
    job = owned(workload("report-1", kind="Job"), "CronJob/report")
    message = result(tmp_path, CACHE.replace(found_in=()))
    (finding,) = lint(cron_job, job, pod("a", "Job/report-1", message))
    assert str(finding.subject) == "cronjob/report"
    assert "#ignore" not in finding.remedy


def test_other_init_containers_have_no_result() -> None:
    """Their messages may end with any word in brackets."""
    other = pod("a", "StatefulSet/shop", "migrated: 3 tables [ok]", image="migrate")
    assert lint(workload("shop", kind="StatefulSet"), other) == []


def annotated_pod(name: str, owner: str, phase: str, day: int = 1, *, has_gate: bool) -> Json:
    """Return a pod with the annotation, as the API server has stored it on this day."""
    metadata = {"name": name, "uid": name, "annotations": {WAIT_FOR: "auto"}}
    metadata["creationTimestamp"] = f"2027-01-{day:02}T00:00:00Z"
    gates = [{"name": "precheck", "args": [ARGUMENT]}] if has_gate else []
    spec = {"initContainers": gates, "containers": [{"name": "main"}]}
    manifest = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
    return owned(manifest, owner) | {"status": {"phase": phase}}


def test_lint_reports_pods_without_a_gate() -> None:
    """They are older than the policy. A pod that has ended no longer matters."""
    shop, owner = annotated(workload("shop", kind="StatefulSet"), "auto"), "StatefulSet/shop"
    others = (
        annotated_pod("a", owner, "Failed", has_gate=False),
        annotated_pod("b", owner, "Running", has_gate=True),
    )
    assert lint(shop, *others, rule=Rule.ANNOTATION) == []
    old = (annotated_pod(name, owner, "Running", has_gate=False) for name in "cd")
    (finding,) = lint(shop, *others, *old, rule=Rule.ANNOTATION)
    assert str(finding.subject) == "statefulset/shop"
    assert finding.problem.startswith("c and 1 other pod have the annotation")


@pytest.mark.parametrize("has_gate", [True, False])
def test_the_last_pod_of_a_cron_job_decides(has_gate: bool) -> None:
    """Most of the time, all its pods have ended."""
    cron_job = {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "report"}}
    job = owned(workload("report-1", kind="Job"), "CronJob/report")
    first = annotated_pod("a", "Job/report-1", "Succeeded", 1, has_gate=not has_gate)
    last = annotated_pod("b", "Job/report-1", "Succeeded", 2, has_gate=has_gate)
    assert bool(lint(cron_job, job, first, last, rule=Rule.ANNOTATION)) != has_gate
