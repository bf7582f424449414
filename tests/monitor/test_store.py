"""The shared folder: who shares it, how long it lives, and what hostile or damaged files do."""

import errno
import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from unittest.mock import Mock

import pytest

from service_precheck import Monitor
from service_precheck.core.causes import Cause
from service_precheck.core.runtime import Caller
from service_precheck.library import parsed
from service_precheck.monitor import folder, records
from service_precheck.monitor.health import Condition, Dependency, Health
from service_precheck.monitor.settings import MonitorSettings
from service_precheck.monitor.store import Snapshot, Store, WorkerReport
from tests.monitor.replies import HEALTH
from tests.monitor.running import until
from tests.report import states

Join = Callable[..., Store]
VALID = records.encode(HEALTH)


@pytest.fixture
def join() -> Iterator[Join]:
    """Return a function that adds a worker. Each store acts like a process of its own."""
    with ExitStack() as stack:

        def join(target: str = "redis://:first@cache", checks: str = "") -> Store:
            settings = MonitorSettings(
                parsed((target,), Caller.MONITOR),
                10,
                parsed((checks,), Caller.MONITOR) if checks else None,
            )
            store = stack.enter_context(closing(Store(settings)))
            store.join()
            return store

        yield join


@pytest.mark.parametrize("probes", [False, True])
@pytest.mark.parametrize("workers", [(False, True), (True, False), (True, True)])
def test_every_watcher_must_have_been_ready(probes: bool, workers: tuple[bool, bool]) -> None:
    """One watcher probes the targets, and each worker has another one for its checks."""
    settings = MonitorSettings(
        parsed(("cache",), Caller.MONITOR), 10, parsed(("queue",), Caller.MONITOR)
    )
    reports = tuple(WorkerReport(checks=Health(was_ready=ready)) for ready in workers)
    snapshot = Snapshot(Health(was_ready=probes), reports=reports)
    assert snapshot.health(settings).was_ready == (probes and all(workers))


def test_one_leader(join: Join) -> None:
    """The others read the results of the leader, and get its lock when it ends."""
    leader, other = join(), join()
    assert (leader.try_lead(), other.try_lead()) == (True, False)
    leader.write_probes(HEALTH)
    assert other.read().probes == HEALTH
    leader.close()
    assert other.try_lead()


def test_other_settings_share_nothing(join: Join, shm: Path) -> None:
    """Passwords, targets and checks count. The folder's name does not depend on a password."""
    join().mark_ready()
    assert join().read().was_ready
    assert not join("redis://:second@cache").read().was_ready
    assert len(list(shm.iterdir())) == 1
    assert not join("db:5432").read().was_ready
    assert not join(checks="model:1").read().was_ready


def test_a_report_ends_with_its_worker(join: Join, shm: Path) -> None:
    """The next reader removes the files of a worker that has ended."""
    worker, other = join(), join()
    worker.write_report(WorkerReport(HEALTH))
    assert other.read().reports == (WorkerReport(HEALTH),)
    worker.close()
    assert other.read().reports == ()
    assert not list(shm.glob("*/*"))


@pytest.mark.parametrize("in_pod", [True, False])
def test_restart(join: Join, monkeypatch: pytest.MonkeyPatch, in_pod: bool) -> None:
    """Only a pod remembers that it was ready after all its processes have ended."""
    if in_pod:
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
    with closing(join()) as store:
        store.mark_ready()
    assert join().read().was_ready is in_pod


@pytest.mark.slow
def test_a_replica_that_left_needs_a_success(monkeypatch: pytest.MonkeyPatch) -> None:
    """After a check has failed, a new worker without a result does not bring the replica back."""
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
    result: bool | None = True
    with closing(Monitor("file:///etc", every=0.1)) as health:

        @health.check(on_lost="leave")
        def disk() -> bool | None:
            until(lambda: result is not None)
            return result

        health.start()
        until(lambda: health.status() == "pass")
        result = False
        until(lambda: health.status() == "fail")
        health.close()
        result = None
        health.start()
        assert health.status() == "fail"
        result = True
        until(lambda: health.status() == "pass")


def test_expiry_does_not_bring_a_replica_back() -> None:
    """A dependency with `#on-lost=leave` stays down when its result expires."""
    disk = Dependency(states.leaf("disk", Cause.FAILED), Condition.DOWN, leaves=True)
    assert Health((disk,), was_ready=True, expires=1).at(2).status == "fail"


@pytest.mark.parametrize("attack", ["group", "others", "link", "file", "owner", "missing"])
def test_unusable_folder(
    attack: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """The monitor writes nothing, logs the reason, and works on its own."""
    bait, path = tmp_path / "bait", tmp_path / "folder"
    bait.mkdir(0o700)
    match attack:
        case "group":
            path = bait
            bait.chmod(0o770)
        case "others":
            path = bait
            bait.chmod(0o707)
        case "link":
            path.symlink_to(bait)
        case "file":
            path.touch()
        case "owner":
            path = bait
            monkeypatch.setattr(os, "geteuid", lambda: os.getuid() + 1)
        case "missing":
            path /= "inner"
    monkeypatch.setattr("service_precheck.monitor.store.path_for", lambda _: path)
    with closing(Monitor("file:///etc")) as health:
        health.wait(30)
        assert health.status() == "pass"
        assert not list(bait.iterdir())
    assert caplog.text.count("cannot share") == 1


@pytest.mark.parametrize(
    "data",
    [
        *(b"", b"\xff", b"null", b"[1]", b"{}", b"[" * 100_000, VALID[:-9]),
        VALID.replace(b'"up"', b'"fine"'),
        VALID.replace(b'"probes": 12', b'"probes": "12"'),
        VALID.replace(b'"name": "db"', b'"name": null'),
    ],
    ids=len,
)
def test_damaged_file(join: Join, shm: Path, data: bytes) -> None:
    """A file with the wrong syntax or types contains no results."""
    store = join()
    store.write_probes(HEALTH)
    (path,) = shm.glob("*/*probes.json")
    path.write_bytes(data)
    assert store.read().probes == Health()


@pytest.mark.parametrize("kind", ["link", "fifo", "huge"])
def test_special_file(join: Join, shm: Path, tmp_path: Path, kind: str) -> None:
    """The monitor follows no link, never blocks, and bounds its reads. A write repairs the file."""
    store, bait = join(), tmp_path / "bait"
    store.write_probes(HEALTH)
    (path,) = shm.glob("*/*probes.json")
    path.rename(bait)
    match kind:
        case "link":
            path.symlink_to(bait)
        case "fifo":
            os.mkfifo(path)
        case "huge":
            path.write_bytes(b" " * folder.MAX_FILE_BYTES + VALID)
    assert store.read().probes == Health()
    store.write_probes(Health(was_ready=True))
    assert store.read().probes.was_ready
    assert bait.read_bytes() == VALID


@pytest.mark.parametrize("code", [errno.EMFILE, errno.ENOSPC])
def test_shortage(join: Join, code: int) -> None:
    """Without descriptors or space, the last results stay, and no worker counts as ended."""
    leader, other = join(), join()
    leader.write_probes(HEALTH)
    leader.write_report(WorkerReport(HEALTH))
    before = other.read()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "open", Mock(side_effect=OSError(code, "")))
        leader.write_probes(Health())
        assert other.read() == before
    assert other.read() == before


@pytest.mark.slow
def test_removed_folder(shm: Path, tmp_path: Path) -> None:
    """The workers meet in a new folder, and stay ready. The last one removes it."""
    flag = tmp_path / "flag"
    flag.touch()
    with ExitStack() as stack:
        target = f"file://{flag}#name=db"
        workers = [stack.enter_context(closing(Monitor(target, every=0.1))) for _ in range(2)]
        for health in workers:
            health.wait(30)
        next(shm.iterdir()).rename(tmp_path / "removed")
        flag.unlink()
        until(lambda: any(shm.glob("*/*ready")))
        until(lambda: all(health["db"] is False for health in workers))
        assert [health.status() for health in workers] == ["warn", "warn"]
    assert not list(shm.iterdir())


def test_removed_folder_keeps_a_replica_out(join: Join, shm: Path, tmp_path: Path) -> None:
    """A replica that has left does not come back before the new leader has a result."""
    db = Dependency(states.leaf("db", Cause.REFUSED), Condition.DOWN, leaves=True)
    store = join()
    store.write_probes(Health((db,), was_ready=True))
    store.read()
    next(shm.iterdir()).rename(tmp_path / "removed")
    store.join()
    assert store.read().probes.dependencies == (db,)
