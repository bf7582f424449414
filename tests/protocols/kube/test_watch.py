"""Tests of the watch on a `kube:` target: how it continues, restarts and ends."""

import queue
import time
import tracemalloc
from contextlib import closing
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.process import Gate, own_threads
from harness.sockets import Server, say
from service_precheck import Monitor, library
from service_precheck.core.errors import NotReady
from service_precheck.net import stream
from service_precheck.net.attempt import Attempt, Cancelled, Shared
from service_precheck.reading import parse
from service_precheck.system import clock
from service_precheck.targets.target import Target
from tests.kubernetes.objects import READY_OBJECTS, Object, changed, condition
from tests.kubernetes.scripted import (
    ApiServer,
    event,
    kubeconfig,
    listed,
    named,
    status,
    watching,
)


def test_next_watch_continues_from_the_bookmark(api: ApiServer, config: Path) -> None:
    """If the server ends a watch, the next watch continues from the last bookmark, without a new
    list."""
    first: queue.Queue[Object | None] = queue.Queue()
    second: queue.Queue[Object | None] = queue.Queue()
    api.lists, api.watches = [listed("10")], [first, second]
    verdicts = watching(f"kube://cm/a#kubeconfig={config}")
    assert next(verdicts).cause == "missing-object"
    first.put(event("BOOKMARK", named("", "25")))
    first.put(None)
    second.put(event("ADDED", named("a", "30")))
    assert next(verdicts).ready
    assert api.verbs() == ["list", "watch", "watch"]
    assert "resourceVersion=10" in api.requests[1]
    assert "resourceVersion=25" in api.requests[2]
    second.put(event("DELETED", named("a", "31")))
    assert next(verdicts).cause == "missing-object"


def test_a_forbidden_watch_ends(api: ApiServer, config: Path) -> None:
    """The engine then repeats the list. A forbidden list is still an error."""
    target = f"kube://cm/a#kubeconfig={config}"
    api.lists, api.watches = [listed("10"), status(403, "no list")], [status(403, "no watch")]
    assert [verdict.cause for verdict in watching(target)] == ["missing-object"]
    with pytest.raises(NotReady, match="no list"):
        next(watching(target))


def test_a_watch_has_the_limit_of_a_list(
    api: ApiServer, config: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A server cannot fill the memory with more and more new objects."""
    monkeypatch.setattr("service_precheck.protocols.kube.probe.MAX_OBJECTS", 1)
    events: queue.Queue[Object | None] = queue.Queue()
    api.lists, api.watches = [listed("10", named("a"))], [events]
    verdicts = watching(f"kube://cm#all#kubeconfig={config}")
    assert next(verdicts).ready
    events.put(event("ADDED", named("b", "11")))
    with pytest.raises(NotReady, match="more than 1 matching"):
        next(verdicts)


def test_a_watch_does_not_keep_its_last_event(api: ApiServer, config: Path) -> None:
    """Between two events, a watch keeps neither the last object nor its text."""
    events: queue.Queue[Object | None] = queue.Queue()
    api.lists, api.watches = [listed("10")], [events]
    verdicts = watching(f"kube://secret/a#jsonpath=data.k#kubeconfig={config}")
    assert next(verdicts).cause == "missing-object"
    events.put(event("ADDED", named("a", "11", data={"k": "x" * 1_400_000})))
    tracemalloc.start()
    try:
        assert next(verdicts).ready
        snapshot = tracemalloc.take_snapshot()
    finally:
        tracemalloc.stop()
    # The server runs in this process, too.
    ours = snapshot.filter_traces([tracemalloc.Filter(True, "*/service_precheck/*")])
    assert 0 < sum(trace.size for trace in ours.traces) < 200_000


@pytest.mark.parametrize("how", ["event", "status"])
def test_gone_costs_one_list(api: ApiServer, config: Path, how: str) -> None:
    """After the error 410 Gone, the probe sends only one request for a list and one for a watch.

    The error may arrive in an event or as the HTTP status.
    """
    first: queue.Queue[Object | None] = queue.Queue()
    second: queue.Queue[Object | None] = queue.Queue()
    api.lists = [listed("10"), listed("50", named("a", "40"))]
    api.watches = [first if how == "event" else status(410, "too old"), second]
    first.put(event("ERROR", {"kind": "Status", "code": 410, "reason": "Expired"}))
    verdicts = watching(f"kube://cm/a#kubeconfig={config}")
    assert next(verdicts).cause == "missing-object"
    assert next(verdicts).ready
    second.put(event("DELETED", named("a", "51")))
    assert next(verdicts).cause == "missing-object"
    assert api.verbs() == ["list", "watch", "list", "watch"]
    assert "resourceVersion=50" in api.requests[3]


def test_throttled_request_waits_for_the_given_time(api: ApiServer, config: Path, ask: Ask) -> None:
    """If the API server replies 429, the gate waits as long as the reply requires before it
    requests the list or watch again."""
    api.lists = [status(429, "too many", Retry_After="7")]
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert (verdict.cause, verdict.retry_after, verdict.inconclusive) == ("overloaded", 7.0, True)
    assert len(api.requests) == 1
    api.lists, api.watches = [listed("10")], [status(429, "too many", Retry_After="3")]
    verdicts = watching(f"kube://cm/a#kubeconfig={config}")
    assert next(verdicts).cause == "missing-object"
    with pytest.raises(NotReady) as error:
        next(verdicts)
    assert (error.value.verdict.cause, error.value.verdict.retry_after) == ("overloaded", 3.0)
    assert "ago: there is no configmap a in shop yet" in error.value.verdict.seen


@pytest.mark.slow
def test_other_targets_continue_without_the_api_server(tmp_path: Path) -> None:
    """While the API server is down, the gate shows the last known state of the object, and checks
    the other targets.

    The gate opens when the API server is back.
    """
    first = ApiServer()
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{first.port}")
    stop: queue.Queue[Object | None] = queue.Queue()
    first.lists, first.watches = [listed("10", named("a"))], [stop]
    with Server(say(b"x"), opened=False) as other:
        target = f"kube://cm/a#kubeconfig={config}"
        with Gate(target, f"tcp://{other.address}", "-v") as gate:
            gate.wait_output("configmap a in shop exists")
            first.close()
            stop.put(None)
            gate.wait_output("last known state, ")
            assert "ago: configmap a in shop exists [refused]" in gate.stderr
            other.open()
            gate.wait_output("accepts connections")
            with closing(ApiServer(first.port)) as second:
                second.lists = [listed("20", named("a"))]
                done = gate.wait(20)
    assert done.status == 0


@pytest.mark.slow
@pytest.mark.parametrize("name", ["job/x", "job#selector=app=x"])
def test_complete_job_counts_after_its_deletion(api: ApiServer, config: Path, name: str) -> None:
    """Kubernetes deletes a complete job after its time to live.

    A gate that has seen the complete job still opens.
    """
    job = changed(READY_OBJECTS["job"], {"metadata.name": "x"})
    ending = changed(job, {"metadata.deletionTimestamp": "2026-12-24T00:00:00Z"})
    deleted: queue.Queue[Object | None] = queue.Queue()
    api.lists, api.watches = [listed("10", job)], [deleted]
    with Server(say(b"x"), opened=False) as other:
        target = f"kube://{name}#interval=1ms#kubeconfig={config}"
        with Gate(target, f"tcp://{other.address}") as gate:
            gate.wait_output("ready: kube://")
            deleted.put(event("MODIFIED", ending))
            gate.wait_output("being deleted")
            other.open()
            deleted.put(event("DELETED", ending))
            assert gate.wait(20).status == 0


@pytest.mark.slow
def test_monitor_does_not_check_a_complete_job_again(
    api: ApiServer, config: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Once a job is complete, the monitor sends no more requests.

    So it does not notice when Kubernetes deletes it.
    """
    api.lists = [listed("10", changed(READY_OBJECTS["job"], {"metadata.name": "x"})), listed("20")]
    target = f"kube://job/x#name=job#kubeconfig={config}"
    # Otherwise, the results would expire if a thread is 0.1 s late.
    monkeypatch.setattr("service_precheck.monitor.watcher.EXPIRY_INTERVALS", 600)
    with closing(Monitor(target, every=0.05)) as health:
        health.start()
        end = time.monotonic() + 20
        while health.status() != "pass":
            assert time.monotonic() < end
            time.sleep(0.01)
        time.sleep(0.5)
        assert health["job"]
    assert api.verbs() == ["list"]


def test_cancelled_watch_ends(
    api: ApiServer, config: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If the caller cancels a watch, the watch ends at once."""
    monkeypatch.setattr(stream, "CANCEL_CHECK_SECONDS", 0.01)
    api.lists = [listed("10")]
    target = parse(f"kube://cm/a#kubeconfig={config}")
    assert isinstance(target, Target)
    assert target.scheme.watch is not None
    attempt = Attempt(clock.monotonic() + 5, Shared())
    over: list[bool] = []
    attempt.cancelled = lambda: bool(over)
    verdicts = target.scheme.watch(target, attempt)
    assert next(verdicts).cause == "missing-object"
    over.append(True)
    with pytest.raises(Cancelled):
        next(verdicts)


@pytest.mark.slow
def test_library_call_leaves_no_watch(api: ApiServer, config: Path) -> None:
    """When the library's function `wait` returns, it ends its watch and the watch's thread."""
    api.lists = [listed("10")]
    with pytest.raises(library.WaitTimeout):
        library.wait(f"kube://cm/a#kubeconfig={config}", timeout=2)

    def watches() -> int:
        return sum(name.startswith("precheck-watch") for name in own_threads())

    end = time.monotonic() + 10
    while watches():
        assert time.monotonic() < end, "the watch is still running"
        time.sleep(0.05)
    assert api.verbs() == ["list", "watch"]


def _job(name: str, *conditions: str) -> Object:
    return named(name, status={"conditions": [condition(item) for item in conditions]})


@pytest.mark.slow
def test_deleted_complete_job_counts_for_min(api: ApiServer, config: Path) -> None:
    """A complete job counts for `min` after its deletion, also when the gate has to list the jobs
    again."""
    events: queue.Queue[Object | None] = queue.Queue()
    first, second = _job("a", "Complete"), _job("b", "Complete")
    api.lists, api.watches = [listed("10", first, _job("b")), listed("20", second)], [events]
    events.put(event("DELETED", first))
    events.put(event("MODIFIED", second))
    with Server(say(b"x"), opened=False) as other:
        target = f"kube://job#selector=a#min=2#interval=1ms#kubeconfig={config}"
        with Gate(target, f"tcp://{other.address}") as gate:
            gate.wait_output("2 of 2 jobs")
            events.put(event("ERROR", {"kind": "Status", "code": 500}))
            gate.wait_output("last known state")
            other.open()
            assert gate.wait(20).status == 0
    assert api.verbs()[:3] == ["list", "watch", "list"]


def test_deleted_failed_job_needs_a_new_one(api: ApiServer, config: Path) -> None:
    """With `failed=wait`, a selected job that has failed blocks until a job with the same name is
    complete."""
    events: queue.Queue[Object | None] = queue.Queue()
    failed = _job("a", "Failed")
    ending = changed(failed, {"metadata.deletionTimestamp": "x"})
    api.lists, api.watches = [listed("10", failed, _job("b", "Complete"))], [events]
    verdicts = watching(f"kube://job#selector=a#failed=wait#kubeconfig={config}")
    assert not next(verdicts).ready
    events.put(event("MODIFIED", ending))
    assert "was deleted, so create it again" in next(verdicts).seen
    events.put(event("DELETED", ending))
    events.put(event("ADDED", _job("a")))
    assert next(verdicts).seen.endswith("a has no pods yet")
    events.put(event("MODIFIED", _job("a", "Complete")))
    assert next(verdicts).ready


@pytest.mark.parametrize(("option", "is_ready"), [("", True), ("#min=2", False)])
def test_job_that_is_deleted_before_its_end_stops_counting(
    api: ApiServer, config: Path, ask: Ask, option: str, is_ready: bool
) -> None:
    """After the deletion of a running job, a gate that saw the job agrees with one that starts
    later."""
    events: queue.Queue[Object | None] = queue.Queue()
    old, running = _job("a", "Complete"), _job("b")
    api.lists, api.watches = [listed("10", old, running), listed("20", old)], [events]
    target = f"kube://job#selector=a{option}#kubeconfig={config}"
    verdicts = watching(target)
    assert not next(verdicts).ready
    events.put(event("DELETED", running))
    verdict = next(verdicts)
    assert verdict.ready == is_ready
    assert verdict == ask(target)


def test_hint_after_the_deletion_of_a_running_job(api: ApiServer, config: Path) -> None:
    """The hint advises to create the job again, and blames its time to live only if it has
    ended."""
    events: queue.Queue[Object | None] = queue.Queue()
    api.lists, api.watches = [listed("10", _job("x"))], [events]
    verdicts = watching(f"kube://job/x#kubeconfig={config}")
    assert not next(verdicts).ready
    events.put(event("DELETED", _job("x")))
    start = "if the job was deleted, create it again; if Kubernetes deleted it after it finished, "
    assert next(verdicts).hint.startswith(start)


def test_new_job_may_have_another_name(api: ApiServer, config: Path) -> None:
    """A job that was created after the failure replaces a deleted job. An older one does not."""

    def created(job: Object, minute: int) -> Object:
        return changed(job, {"metadata.creationTimestamp": f"2026-01-01T00:0{minute}:00Z"})

    events: queue.Queue[Object | None] = queue.Queue()
    failure = condition("Failed") | {"lastTransitionTime": "2026-01-01T00:03:00Z"}
    failed = created(named("migrate-1", status={"conditions": [failure]}), 1)
    api.lists = [listed("10", failed, created(_job("seed", "Complete"), 2))]
    api.watches = [events]
    verdicts = watching(f"kube://job#selector=a#failed=wait#kubeconfig={config}")
    assert not next(verdicts).ready
    events.put(event("DELETED", failed))
    assert "was deleted, so create it again" in next(verdicts).seen
    events.put(event("ADDED", created(_job("migrate-2", "Complete"), 4)))
    assert next(verdicts).ready


@pytest.mark.slow
@pytest.mark.parametrize("keep_waiting", [False, True])
def test_complete_job_counts_without_a_watch(
    api: ApiServer, config: Path, monkeypatch: pytest.MonkeyPatch, keep_waiting: bool
) -> None:
    """A gate that only lists a complete job also remembers it after its deletion."""
    monkeypatch.setattr("service_precheck.engine.workers.MAX_WATCHES", 0)
    api.lists = [listed("10", _job("x", "Complete")), listed("20")]
    with Server(say(b"x")) as other:
        slow = f"tcp://{other.address}#successes=3#interval=100ms"
        target = f"kube://job/x#interval=1ms#kubeconfig={config}"
        library.wait(target, slow, timeout=20, keep_waiting=keep_waiting)
    assert api.verbs() == ["list", "list"]


@pytest.mark.parametrize("conditions", [(), ("Failed",)])
def test_replacement_of_a_complete_job_counts(
    api: ApiServer, config: Path, conditions: tuple[str, ...]
) -> None:
    """The result of a complete job does not count again when its replacement is deleted."""
    events: queue.Queue[Object | None] = queue.Queue()
    old, new = _job("x", "Complete"), _job("x", *conditions)
    api.lists, api.watches = [listed("10", old)], [events]
    verdicts = watching(f"kube://job/x#kubeconfig={config}")
    assert next(verdicts).ready
    for kind, job in (("DELETED", old), ("ADDED", new), ("DELETED", new)):
        events.put(event(kind, job))
    assert not next(verdicts).ready
    assert next(verdicts).cause == ("failed" if conditions else "missing-object")


def _pod(owner: str, index: int, minute: int, phase: str, kind: str = "Job") -> Object:
    metadata = {
        "name": f"{owner}-{index}-{minute}",
        "creationTimestamp": f"2026-01-01T00:0{minute}:00Z",
        "ownerReferences": [{"kind": kind, "uid": owner}],
        "annotations": {"batch.kubernetes.io/job-completion-index": str(index)},
    }
    return {"metadata": metadata, "status": {"phase": phase}}


def test_failed_pod_of_a_deleted_job_needs_a_new_one(api: ApiServer, config: Path) -> None:
    """Kubernetes deletes the pods of a job one by one.

    The failed pod counts until a new job has a pod.
    """
    events: queue.Queue[Object | None] = queue.Queue()
    failed, good = _pod("a", 0, 1, "Failed"), _pod("a", 1, 2, "Succeeded")
    api.lists, api.watches = [listed("10", failed, good)], [events]
    verdicts = watching(f"kube://pod#selector=a#kubeconfig={config}")
    assert not next(verdicts).ready
    events.put(event("DELETED", failed))
    assert next(verdicts).seen.endswith("a-0-1 has failed and was deleted, so run its job again")
    events.put(event("ADDED", _pod("b", 0, 3, "Succeeded")))
    assert next(verdicts).ready


def test_replaced_pod_stays_replaced(api: ApiServer, config: Path) -> None:
    """A failed attempt of a job does not count again when Kubernetes deletes the successful one."""
    events: queue.Queue[Object | None] = queue.Queue()
    retry = _pod("a", 0, 2, "Succeeded")
    pods = _pod("a", 0, 1, "Failed"), retry, _pod("b", 0, 0, "Succeeded")
    api.lists, api.watches = [listed("10", *pods)], [events]
    verdicts = watching(f"kube://pod#selector=a#kubeconfig={config}")
    assert next(verdicts).ready
    events.put(event("DELETED", retry))
    assert next(verdicts).ready


def test_deleted_pod_of_a_replicaset_needs_no_new_one(api: ApiServer, config: Path) -> None:
    """After a scale-down, no new pod replaces an evicted one. So its deletion ends the wait."""
    events: queue.Queue[Object | None] = queue.Queue()
    evicted = _pod("a", 0, 1, "Failed", "ReplicaSet")
    api.lists, api.watches = [listed("10", evicted, _pod("b", 0, 0, "Succeeded"))], [events]
    verdicts = watching(f"kube://pod#selector=a#kubeconfig={config}")
    assert not next(verdicts).ready
    events.put(event("DELETED", evicted))
    assert next(verdicts).ready


def test_a_new_list_forgets_deleted_endpoints(api: ApiServer, config: Path) -> None:
    """If a slice disappears while the watch is interrupted, its endpoints no longer count."""
    old = named("web-1", endpoints=[{"addresses": ["10.0.0.1"]}])
    api.lists = [listed("10", old), listed("50", named("web-2", endpoints=[]))]
    api.watches = [status(410, "too old"), status(403, "stop")]
    verdicts = watching(f"kube://service/web#kubeconfig={config}")
    assert next(verdicts).ready
    assert next(verdicts).cause == "too-few"


def test_a_deleted_slice_no_longer_counts(api: ApiServer, config: Path) -> None:
    """Endpoints without a pod count by their addresses, and only while they serve."""
    endpoints = [
        {"addresses": [f"10.0.0.{number}"], "conditions": {"ready": True, "serving": serves}}
        for number, serves in enumerate((True, True, False))
    ]
    events: queue.Queue[Object | None] = queue.Queue()
    api.lists, api.watches = [listed("10", named("web-1", endpoints=endpoints))], [events]
    verdicts = watching(f"kube://service/web#kubeconfig={config}")
    assert next(verdicts).seen.endswith("has 2 ready endpoints")
    events.put(event("DELETED", named("web-1", "11", endpoints=endpoints)))
    events.put(event("ERROR", {"kind": "Status", "code": 500}))
    assert next(verdicts).cause == "missing-object"
