"""The files through which the processes of a pod share what they know."""

from __future__ import annotations

import contextlib
import errno
import fcntl
import marshal
import os
import random
import signal
import subprocess
import threading
import tracemalloc
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import Mock

import pytest

from service_precheck.engine.state import State
from service_precheck.monitor import board as module
from service_precheck.monitor import family
from service_precheck.monitor.board import PROBES, Board
from service_precheck.monitor.health import DOWN, UNKNOWN, UP, Dependency, Health, combined
from tests.bed.process import need_root

KNOWN = Health((Dependency(State("db", "tcp://db:1", ready=True), UP),), True, 5.0)


@pytest.fixture
def shared(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Use this folder instead of /dev/shm, in this process."""
    monkeypatch.setattr(module, "FOLDER", str(tmp_path))
    return tmp_path


@pytest.fixture
def board(shared: Path) -> Iterator[Callable[..., Board]]:
    """Return a function that opens boards, as if each were in another process."""
    boards = []

    def start(key: str = "targets", checks: str = "") -> Board:
        boards.append(Board(key, checks))
        return boards[-1]

    yield start
    for one in boards:
        one.close()


def test_share(board: Callable[..., Board]) -> None:
    """What one process posts, all processes with the same targets know."""
    first, second, other = board(), board(), board("other targets")
    assert second.read() == Health()
    first.post(KNOWN)
    assert second.read() == KNOWN
    assert other.read() == Health()


def test_root_distrusts_its_workers(shared: Path) -> None:
    """In the folder of another user, root loads no code, and does not write through a link."""
    need_root("only root can act as another user")
    with contextlib.closing(Board("targets", user=65534)) as root:
        known = Health((Dependency(State("dö", "tcp://db:1", ready=False), DOWN, probes=2**40),))
        root.post(known)
        assert root.read() == known
        (posted,) = (path for path in shared.glob("*/probes-*") if "." not in path.name)
        victim = shared / "victim"
        victim.write_text("intact")
        os.link(victim, f"{posted}.new")
        root.post(KNOWN)
        assert (root.read(), victim.read_text()) == (KNOWN, "intact")
        posted.write_bytes(marshal.dumps(("Health", ("",), compile("1", "", "eval"), 5.0), 2))
        assert root.read() == KNOWN


def test_own_checks(board: Callable[..., Board]) -> None:
    """The results of a process disappear when it ends, and so do its files."""
    first, second = board(), board()
    first.post_checks(KNOWN)
    second.post_checks(KNOWN)
    assert second.read_checks() == [KNOWN, KNOWN]
    first.close()
    assert second.read_checks() == [KNOWN]


def test_process_killed_while_it_posts(board: Callable[..., Board], shared: Path) -> None:
    """Its files disappear, too. Otherwise, thousands of short-lived processes would fill /dev/shm."""
    first, second = board(), board()
    first.post_checks(KNOWN)
    for path in shared.glob("*/own-*"):
        if "." not in path.name:
            path.rename(f"{path}.new")
    first.close()
    assert second.read_checks() == []
    assert not list(shared.glob("*/own-*"))


def test_was_ready_needs_the_same_checks(board: Callable[..., Board]) -> None:
    """A program without checks of its own does not vouch for those of another program."""
    first, second, other = board(), board(), board(checks="model_loaded")
    first.mark_ready()
    assert second.was_ready
    assert not other.was_ready


def volume(condition: str) -> Health:
    """Return what is known about a dependency with `on-lost=leave`."""
    state = State("volume", "check://volume", ready=condition == UP)
    return Health((Dependency(state, condition, leaves=True),), True, 5.0)


def test_left_because_of_a_check(board: Callable[..., Board]) -> None:
    """If all workers end, the replica stays out until the check passes. After that, new workers keep it in."""
    master = board()

    def keeps_out() -> bool:
        return any(one.keeps_out for one in combined(master.read_checks()).dependencies)

    for condition, is_out in ((DOWN, True), (UNKNOWN, True), (UP, False), (UNKNOWN, False)):
        worker = board()
        worker.post_checks(volume(condition))
        assert keeps_out() is is_out
        worker.close()
        assert keeps_out() is is_out


def test_left_because_of_a_target() -> None:
    """If no process probes for a long time, a replica that has left stays out. A healthy one stays in."""
    assert volume(DOWN).at(60.0).status == "fail"
    assert volume(UP).at(60.0).status == "warn"


def test_other_checks(board: Callable[..., Board], monkeypatch: pytest.MonkeyPatch) -> None:
    """Even in a pod, the checks of one program do not count for a program with other checks."""
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
    board(checks="volume").post_checks(KNOWN)
    assert board(checks="volume").read_checks() == [KNOWN]
    assert board(checks="cache").read_checks() == []


def test_applications(
    board: Callable[..., Board], shared: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Unrelated applications share nothing. A new master continues the application of the old one."""
    running = {"shell", "old", "new", "blog", "worker"}
    monkeypatch.setattr(family, "runs", running.__contains__)

    def start(*lineage: str, server: str = "") -> Board:
        monkeypatch.setattr(family, "lineage", lambda: lineage)
        monkeypatch.setattr(family, "server", lambda: server)
        return board()

    old = start("old", "shell")
    old.post(KNOWN)
    old.post_checks(KNOWN)
    old.mark_ready()
    blog = start("blog", "shell")
    assert (blog.read(), blog.read_checks(), blog.was_ready) == (Health(), [], False)
    new = start("new", "old", "shell")
    assert (new.read(), new.read_checks()) == (KNOWN, [KNOWN])
    running.remove("old")
    assert start("worker", "new", server="new").was_ready
    running -= {"new", "worker"}
    start("blog", "shell")
    assert {path.name for path in shared.glob("*/in-*")} == {"in-blog"}
    assert not list(shared.glob("*/*@*"))


def test_end_of_a_program(board: Callable[..., Board], monkeypatch: pytest.MonkeyPatch) -> None:
    """Outside a pod, a program knows nothing from an earlier one. In a pod, a restarted container does."""
    first = board()
    first.post(KNOWN)
    first.mark_ready()
    second = board()
    first.close()
    assert second.was_ready
    second.close()
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
    container = board()
    container.post(KNOWN)
    container.mark_ready()
    container.close()
    third = board()
    assert third.was_ready
    assert third.read() == KNOWN
    third.close()
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST")
    fourth = board()
    assert not fourth.was_ready
    assert fourth.read() == Health()


def test_last_process(board: Callable[..., Board], shared: Path) -> None:
    """Outside a pod, the last process removes the files. At the same moment, a new one may start."""
    first, second = board(), board()
    first.post(KNOWN)
    first.leave()
    assert second.read() == KNOWN
    second.leave()
    assert not list(shared.iterdir())

    def start_and_end() -> None:
        for _ in range(200):
            one = Board("targets")
            one.post(KNOWN)
            assert one.read() == KNOWN
            one.leave()

    with ThreadPoolExecutor(4) as pool:
        for done in [pool.submit(start_and_end) for _ in range(4)]:
            done.result()


def test_abandoned_folders(
    board: Callable[..., Board], shared: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A new program removes the folders of killed programs, but not those of a server between two workers."""
    start = Path("/proc/self/stat").read_text().rpartition(")")[2].split()[19]
    servers = {"killed": "", "ended": f"{os.getpid()}-0", "reloads": f"{os.getpid()}-{start}"}
    board("runs").mark_ready()
    for key, server in servers.items():
        monkeypatch.setattr(family, "server", Mock(return_value=server))
        one = board(key)
        one.mark_ready()
        one.close()
    board("new")
    assert len(list(shared.iterdir())) == 3
    assert board("runs").was_ready
    assert board("reloads").was_ready


def test_each_waits_for_the_other(board: Callable[..., Board]) -> None:
    """Two processes may each have a role that the other one waits for. When one ends, the other has both."""
    first, second = board(), board()
    begun: list[str] = []
    both = threading.Event()

    def begin(name: str) -> Callable[[], None]:
        def note() -> None:
            begun.append(name)
            if len(begun) == 3:
                both.set()

        return note

    first.lead(("8081", begin("first 8081")))
    second.lead(("probes", begin("second probes")), ("8081", begin("second 8081")))
    first.lead(("probes", begin("first probes")))
    assert begun == ["first 8081", "second probes"]
    first.close()
    assert both.wait(30)
    assert begun[2] == "second 8081"


def test_port_still_in_use(board: Callable[..., Board]) -> None:
    """After the end of a process, its port may be in use for another moment. The next process tries again."""
    first, second = board(), board()
    served = threading.Event()
    errors = [
        OSError(errno.EADDRINUSE, "in use"),
        RuntimeError("can't start new thread"),
        OSError(errno.EADDRINUSE, "in use"),
    ]

    def begin() -> None:
        if errors:
            raise errors.pop()
        served.set()

    first.lead(("8081", lambda: None))
    second.lead(("8081", begin))
    first.close()
    assert served.wait(30)


def test_port_in_use_by_another_program(board: Callable[..., Board]) -> None:
    """If no process of the pod serves the port, the error reaches the caller."""

    def begin() -> None:
        raise OSError(errno.EADDRINUSE, "in use")

    with pytest.raises(OSError, match="in use"):
        board().lead(("8081", begin))


def foreign(folder: Path) -> None:
    """Another user has created the folder."""
    os.chown(folder, 65534, 65534)


def open_to_all(folder: Path) -> None:
    """Others may write to the folder."""
    folder.chmod(0o777)


def link(folder: Path) -> None:
    """There is a link to another folder of this user."""
    folder.rename(folder.with_name("elsewhere"))
    folder.symlink_to("elsewhere")


@pytest.mark.parametrize("attack", [foreign, open_to_all, link])
def test_hostile_folder(
    board: Callable[..., Board], shared: Path, attack: Callable[[Path], None]
) -> None:
    """If another user could have prepared the folder, a process uses only what it knows itself."""
    need_root("a file of another user")
    board().close()
    (folder,) = shared.iterdir()
    attack(folder)
    before = set(folder.iterdir())
    first, second = board(), board()
    first.post(KNOWN)
    first.post_checks(KNOWN)
    first.mark_ready()
    assert first.was_ready
    assert first.read_checks() == [KNOWN]
    assert not second.was_ready
    assert second.read() == Health()
    assert set(folder.iterdir()) == before


@pytest.mark.parametrize("data", [b"", b"(", marshal.dumps(("Health",)), marshal.dumps(7)])
def test_damaged_file(board: Callable[..., Board], shared: Path, data: bytes) -> None:
    """Nothing is known if a file is damaged."""
    first, second = board(), board()
    first.post(KNOWN)
    (path,) = (path for path in shared.glob(f"*/{PROBES}*") if not path.suffix)
    path.write_bytes(data)
    assert second.read() == Health()


@pytest.mark.timeout(60)
def test_damage_costs_little(board: Callable[..., Board], shared: Path) -> None:
    """A damaged file of the same user neither raises an exception nor makes the reader allocate much memory."""
    first, second = board(), board()
    first.post(KNOWN)
    (path,) = (path for path in shared.glob(f"*/{PROBES}*") if not path.suffix)
    good = path.read_bytes()
    files = [b"[\0\0\0\1", b"[" * 10, b"(" * 60_000]
    files += [b"(\2\0\0\0N" * depth + b"N" for depth in (1900, 5000)]
    files += [good[:end] for end in range(len(good))]
    chance = random.Random(0)
    for _ in range(3000):
        data = bytearray(good)
        for _ in range(chance.randint(1, 3)):
            data[chance.randrange(len(data))] = chance.choice(b"[({<>)NTiglusrc\0\1\x7f\xff")
        files.append(bytes(data))
    tracemalloc.start()
    try:
        for number, damaged in enumerate(files):
            path.write_bytes(damaged)
            os.utime(path, (number, number))
            assert isinstance(second.read(), Health)
            assert tracemalloc.get_traced_memory()[1] < 4 << 20
    finally:
        tracemalloc.stop()


@pytest.mark.timeout(10)
def test_fifo(board: Callable[..., Board], shared: Path) -> None:
    """A FIFO in place of a result or a lock does not block a reader."""
    first, second = board(), board()
    first.post(KNOWN)
    first.post_checks(KNOWN)
    for path in (*shared.glob("*/probes-*"), *shared.glob("*/own-*")):
        path.unlink()
        os.mkfifo(path)
    assert (second.read(), second.read_checks()) == (Health(), [])


@pytest.mark.timeout(10)
def test_lease(board: Callable[..., Board], shared: Path) -> None:
    """A lease on a file does not block a reader, which reads the file later."""
    first, second = board(), board()
    first.post(KNOWN)
    (path,) = (path for path in shared.glob(f"*/{PROBES}*") if not path.suffix)
    with path.open("rb") as file:
        # The default signal would end this process.
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        assert second.read() == Health()
    assert second.read() == KNOWN


@pytest.mark.parametrize(("size", "known"), [(8 << 20, KNOWN), ((8 << 20) + 1, Health())])
def test_large_file(board: Callable[..., Board], shared: Path, size: int, known: Health) -> None:
    """A process ignores a file of more than 8 MiB."""
    first, second = board(), board()
    first.post(KNOWN)
    (path,) = (path for path in shared.glob(f"*/{PROBES}*") if not path.suffix)
    data = path.read_bytes()
    padding = size - len(data) - len(marshal.dumps("", module.FORMAT))
    path.write_bytes(data + marshal.dumps("x" * padding, module.FORMAT))
    assert second.read() == known


@pytest.mark.parametrize(
    "data",
    [b"(\0\0\0\x10", b"(\x40\0\0\0" * 20, b"l\0\0\0\x10", b"u\0\0\0\x10"],
    ids=["tuple", "nested tuples", "number", "text"],
)
def test_counts_exceed_the_data(shared: Path, monkeypatch: pytest.MonkeyPatch, data: bytes) -> None:
    """Root does not load a file that announces more than it contains. `marshal` would allocate all of it."""
    need_root("only root can act as another user")
    with contextlib.closing(Board("targets", user=65534)) as root:
        root.post(KNOWN)
        (path,) = (path for path in shared.glob(f"*/{PROBES}*") if not path.suffix)
        path.write_bytes(data)
        monkeypatch.setattr(module, "marshal", Mock(loads=Mock(side_effect=MemoryError)))
        assert root.read() == Health()


def test_no_free_descriptor(board: Callable[..., Board], monkeypatch: pytest.MonkeyPatch) -> None:
    """A process that cannot open the file keeps what it knows, and reads the file later."""
    first, second = board(), board()
    first.post(KNOWN)
    assert second.read() == KNOWN
    first.post(Health())
    with monkeypatch.context() as patch:
        patch.setattr(second, "_open", Mock(side_effect=OSError(errno.EMFILE, "")))
        assert second.read() == KNOWN
    assert second.read() == Health()


def test_full(board: Callable[..., Board], shared: Path) -> None:
    """If /dev/shm is full, the others keep what they know until it expires. They still learn that all was ready."""
    need_root("a file system of its own")
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", shared], check=True)
    try:
        first, second = board(), board()
        first.post(KNOWN)
        with contextlib.suppress(OSError), open(shared / "large", "wb", 0) as file:
            while file.write(b"x" * 4096):
                pass
        first.post(Health())
        assert second.read() == KNOWN
        first.mark_ready()
        assert second.was_ready
        first.close()
        second.close()
    finally:
        subprocess.run(["umount", shared], check=True)


def test_missing(monkeypatch: pytest.MonkeyPatch, board: Callable[..., Board]) -> None:
    """Without /dev/shm, each process has all roles, except for a port that another process serves."""
    monkeypatch.setattr(module, "FOLDER", "/missing")
    first, second = board(), board()
    in_use = [OSError(errno.EADDRINUSE, "in use")]
    begun: list[str] = []
    served = threading.Event()

    def serve() -> None:
        if in_use:
            raise in_use.pop()
        served.set()

    first.lead((PROBES, lambda: begun.append("first")))
    second.lead(("8081", serve), (PROBES, lambda: begun.append("second")))
    assert begun == ["first", "second"]
    assert served.wait(30)
