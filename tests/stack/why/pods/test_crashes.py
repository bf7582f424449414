"""Containers that exit, or that the kubelet kills."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import UP, Fault, expect
from tests.stack.why.situations import WORKER_CRASHES, ago, crashing_with


@pytest.mark.parametrize(
    ("runs", "fault"), [(1, Fault(CauseKind.CRASH, "deployment/orders", "1")), (60, UP)]
)
def test_between_two_crashes(runs: int, fault: Fault | None) -> None:
    """Without a readiness probe, a pod is ready between two crashes.

    It is up only if it outlives its last run.
    """
    snapshot = Snapshot.of("all-is-up")
    status = snapshot.manifest("Pod", "orders")["status"]["containerStatuses"][0]
    end = {"exitCode": 1, "startedAt": ago(snapshot, 100), "finishedAt": ago(snapshot, 98)}
    status.update(restartCount=3, lastState={"terminated": end})
    status["state"]["running"]["startedAt"] = ago(snapshot, runs)
    expect(snapshot, "orders", fault)


@pytest.mark.parametrize("is_set", [True, False])
@pytest.mark.parametrize("error", ["Read-only file system", "Permission denied"])
def test_a_read_only_root(is_set: bool, error: str) -> None:
    """The advice names `readOnlyRootFilesystem` only if both the spec and the log point to it."""
    snapshot = Snapshot.of("crash-with-last-words")
    (container,) = snapshot.manifest("Pod", "search")["spec"]["containers"]
    container["securityContext"] = {"readOnlyRootFilesystem": is_set}
    snapshot.logs |= {key: f"mkdir: /data: {error}\n" for key in snapshot.logs if "/search" in key}
    is_named = "readOnlyRootFilesystem: true" in snapshot.text("web")
    assert is_named == (is_set and error.startswith("Read-only"))


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("exec /start.sh: no such file or directory", "CRLF"),
        ("exec /app: exec format error", "architecture"),
        ("open /app.conf: no such file or directory", ""),
        ("fork/exec /helper: no such file or directory", ""),
        ("starting\nexec /helper: no such file or directory", ""),
    ],
)
def test_a_file_that_the_kernel_cannot_run(line: str, advice: str) -> None:
    """The runtime's message gets advice. Similar messages of an application do not."""
    snapshot = Snapshot.of("crash-with-last-words")
    snapshot.logs |= {key: f"{line}\n" for key in snapshot.logs if "/search" in key}
    answer = snapshot.text("web")
    assert "".join(word for word in ("CRLF", "architecture") if word in answer) == advice


@pytest.mark.parametrize(("ports", "is_wrong"), [([80], True), ([80, 5432], False), ([], False)])
def test_a_probe_that_uses_another_port(ports: list[int], is_wrong: bool) -> None:
    """If the pod declares only other ports, the probe needs another port rather than more time."""
    snapshot = Snapshot.of("sidecar-never-starts")
    (container,) = snapshot.manifest("Pod", "api")["spec"]["containers"]
    container["ports"] = [{"containerPort": port} for port in ports]
    found = expect(
        snapshot, "web", Fault(CauseKind.PROBE, "deployment/api", "startup", command="-c sql-proxy")
    )
    assert ("5432" in found.sentence) == is_wrong
    assert ("80" in found.sentence) == is_wrong
    assert ("port" in found.advice) == is_wrong


def test_the_log_of_a_container_that_a_probe_kills() -> None:
    """The answer quotes the last line of the killed run, masked. This needs no second log."""
    snapshot = Snapshot.of("liveness-kills-a-slow-starter")
    (key,) = (key for key in snapshot.logs if key.endswith("/reports --previous"))
    status = snapshot.manifest("Pod", "reports")["status"]["containerStatuses"][0]
    status["state"] = {"running": {"startedAt": ago(snapshot, 1)}}
    snapshot.logs[key] = "starting\nloading model, token=hunter2\n"
    found = expect(snapshot, "reports", Fault(CauseKind.PROBE, "deployment/reports", "liveness"))
    quotes = found.answer.steps[-1].quotes
    assert quotes[-1].endswith("loading model, token=***")
    assert "starting" not in str(quotes)
    assert sum(request.startswith("logs reports") for request in snapshot.requests) == 1


def test_a_container_that_runs_out_of_memory() -> None:
    """The answer shows the limit."""
    snapshot = Snapshot.of("crash-with-last-words")
    pod = snapshot.manifest("Pod", "search")
    pod["spec"]["containers"][0]["resources"] = {"limits": {"memory": "24Mi"}}
    (status,) = pod["status"]["containerStatuses"]
    for state in (status["state"], status["lastState"]):
        state.get("terminated", {})["reason"] = "OOMKilled"
    found = expect(snapshot, "web", Fault(CauseKind.CRASH, "deployment/search", "memory", "24Mi"))
    assert "memory" in found.advice
    assert "deployment/search" in found.advice


@pytest.mark.parametrize(("has_links", "is_set"), [(True, False), (False, False), (True, True)])
def test_a_service_link_in_log_excerpt(has_links: bool, is_set: bool) -> None:
    """Kubernetes sets `NAME_PORT` to a URL, but many applications expect a number there."""
    snapshot = crashing_with("ValueError: invalid port 'tcp://ADDRESS:5672'", "my-queue")
    spec = snapshot.manifest("Pod", "worker")["spec"]
    spec["enableServiceLinks"] = has_links
    spec["containers"][0]["env"] = [{"name": "MY_QUEUE_PORT", "value": "1"}] * is_set
    advice = expect(snapshot, "worker", WORKER_CRASHES).advice
    assert ("MY_QUEUE_PORT" in advice) == (has_links and not is_set)
