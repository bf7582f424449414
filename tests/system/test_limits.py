"""The gate's verdicts stay right with little memory or CPU time, and with few threads, descriptors
or permissions."""

import os
import re
import shlex
import signal
import subprocess
import sys
import sysconfig
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from harness.http_servers import ScriptedHTTP, respond
from harness.lateness import as_if_punctual
from harness.limits import PID1, Cgroup
from harness.names import ScriptedDNS
from harness.netns import Etc, NetworkNamespace, resolv_conf
from harness.process import GATE, SOURCE, Gate, Wrapper, need_root, run
from harness.sockets import Connection, Full, Server, hang
from harness.tls import TLS, Authority
from tests.monitor.running import until

pytestmark = pytest.mark.slow


@pytest.fixture
def closed() -> Iterator[str]:
    """Return a port that refuses connections."""
    with Server(hang, opened=False) as server:
        yield f"127.0.0.1:{server.port}"


@pytest.fixture
def open_port() -> Iterator[str]:
    """Return a port that accepts connections."""
    with Server(hang) as server:
        yield f"127.0.0.1:{server.port}"


@pytest.mark.system
def test_32_mib_of_memory(open_port: str) -> None:
    """32 MiB of memory is enough to probe names and ports."""
    with Cgroup(memory=32 << 20) as group:
        assert run("localhost", open_port, inside=[group]).status == 0
        closed_ports = [f"127.0.0.{host}:1" for host in range(1, 101)]
        assert run("--timeout=1s", *closed_ports, inside=[group]).status == 124


@pytest.mark.system
def test_48_mib_of_memory(open_port: str, authority: Authority) -> None:
    """48 MiB of memory is enough to probe names, ports, pages and TLS, even with the memory that
    the kernel uses for the gate."""
    with ExitStack() as stack:
        web = stack.enter_context(ScriptedHTTP())
        web.on("/", respond(200, b"x" * 100_000))
        secure = stack.enter_context(ScriptedHTTP(tls=TLS(authority.issue())))
        secure.on("/", respond(200))
        names = stack.enter_context(ScriptedDNS())
        names.add("db.shop", "A", "10.0.0.1")
        targets = [
            *("localhost", f"dns://db.shop#server=127.0.0.1:{names.port}", open_port, web.url),
            f"https://localhost:{secure.port}/#ca={authority.file}",
            *("exec:///bin/true", "file:///etc/passwd"),
        ]
        group = stack.enter_context(Cgroup(memory=48 << 20))
        done = run(*targets, inside=[group])
        assert (done.status, group.peak <= 48 << 20) == (0, True), done.stderr


@pytest.mark.system
def test_little_cpu_time(open_port: str, closed: str) -> None:
    """With a twentieth of a CPU, the gate still opens, gives up and handles signals."""
    with Cgroup(cpu=0.05) as group:
        assert run("localhost", open_port, inside=[group]).status == 0
        done = run(open_port, closed, "--timeout=2s", inside=[group])
        assert done.status == 124
        assert f"{closed} refused the connection [refused]" in done.stderr
        with Gate(closed, inside=[group]) as gate:
            gate.wait_output("[refused]")
            gate.signal(signal.SIGTERM)
            assert gate.wait(20).status == 143


@pytest.mark.system
def test_little_cpu_time_and_a_late_server(closed: str) -> None:
    """With a twentieth of a CPU, the gate still notices a server that starts later."""
    with Cgroup(cpu=0.05) as group, Server(hang, opened=False) as server, Server(hang) as other:
        targets = [f"127.0.0.1:{server.port}", f"127.0.0.1:{other.port}"]
        with Gate(*targets, inside=[group]) as gate:
            gate.wait_output("[refused]")
            server.open_after(2.0)
            assert gate.wait().status == 0


def requires_a_long_computation(connection: Connection) -> None:
    """Behave like a PostgreSQL server whose SCRAM login needs the largest number of iterations that
    the gate accepts."""
    if len(connection.read()) == 8:
        # The client asked for TLS.
        connection.write(b"N")
        connection.read()
    connection.write(b"R\0\0\0\x17\0\0\0\x0aSCRAM-SHA-256\0\0")
    nonce = connection.read().partition(b"r=")[2]
    challenge = b"\0\0\0\x0br=" + nonce + b"x,s=c2FsdA==,i=1000000"
    connection.write(b"R" + (len(challenge) + 4).to_bytes(4, "big") + challenge)
    hang(connection)


@pytest.mark.system
def test_a_signal_during_a_login() -> None:
    """With a twentieth of a CPU, computing this login takes 6 s. SIGTERM ends the gate much sooner,
    because the main thread does not compute."""
    delays = []
    with Server(requires_a_long_computation) as server, ExitStack() as stack:
        target = f"postgresql://app:some-word@{server.address}/shop"
        gates = []
        for _ in range(5):
            group = stack.enter_context(Cgroup(cpu=0.05))
            gates.append(stack.enter_context(Gate(target, inside=[group])))
        server.wait_connections(len(gates))
        while not all(b"r=" in connection.received for connection in server.connections):
            time.sleep(0.001)
        time.sleep(1.5)
        sent = time.monotonic()
        for gate in gates:
            gate.signal(signal.SIGTERM)
        for gate in gates:
            assert gate.wait().status == 143
            delays.append(time.monotonic() - sent)
    # The kernel itself stops the whole group for up to 0.4 s after it has used more than its share.
    assert sorted(delays)[2] < 1.0


@pytest.mark.system
def test_a_read_only_file_system(open_port: str) -> None:
    """The gate works on a read-only file system, because it needs no temporary files."""
    need_root("a mount namespace")
    # The checkout may be on a file system of its own.
    checkout = shlex.quote(str(SOURCE.parent))
    steps = (
        *("mount --bind / /mnt", "mount -o remount,ro,bind /mnt", "mount -t proc proc /mnt/proc"),
        f"mount --bind -o ro {checkout} /mnt{checkout}",
        *("mount --rbind /dev /mnt/dev", 'exec chroot /mnt "$@"'),
    )
    words = ["unshare", "--mount", "--pid", "--fork", "sh", "-c", " && ".join(steps), "sh"]
    touch = run(command=[*words, "touch", "/precheck-was-here"])
    assert "Read-only" in touch.stderr
    done = run("localhost", open_port, command=[*words, *GATE])
    assert done.status == 0, done.stderr


@pytest.mark.system
@pytest.mark.parametrize("user", [12345, 2**31 - 2])
def test_a_user_without_a_name(user: int, open_port: str, closed: str, tmp_path: Path) -> None:
    """The gate works for a user without an entry in the passwd file. It can also start a command as
    this user."""
    log = tmp_path / "log"
    log.touch()
    done = run(open_port, "localhost", "--", "id", "-u", user=user, cwd="/")
    assert (done.status, done.stdout) == (0, f"{user}\n")
    words = [closed, "--timeout=200ms", f"--termination-log={log}"]
    assert run(*words, user=user).status == 124


@pytest.mark.system
def test_a_user_without_capabilities(open_port: str) -> None:
    """The gate needs no capabilities. It also works if the process must not gain new privileges."""
    need_root("another user")
    # This user cannot read root's home folder, which may contain Python, the sources and libraries.
    folders = {sys.base_prefix: "python", SOURCE: "src", sysconfig.get_path("purelib"): "lib"}
    steps = ["mount -t tmpfs tmpfs /mnt"]
    for folder, name in folders.items():
        steps += [f"mkdir /mnt/{name}", f"mount --bind {shlex.quote(str(folder))} /mnt/{name}"]
    words = ["unshare", "--mount", "sh", "-c", " && ".join([*steps, 'exec "$@"']), "sh"]
    words += ["setpriv", "--no-new-privs", "--inh-caps=-all", "--bounding-set=-all"]
    words += ["--reuid=12345", "--regid=12345", "--clear-groups"]
    words += ["env", "PYTHONPATH=/mnt/src:/mnt/lib", "LD_LIBRARY_PATH=/mnt/python/lib"]
    words += [f"/mnt/python/bin/python{sysconfig.get_python_version()}", *GATE[1:]]
    done = run(open_port, "localhost", command=words, cwd="/")
    assert done.status == 0, done.stderr


@pytest.mark.system
@pytest.mark.parametrize("more", [0, 1])
def test_few_threads(more: int, open_port: str, closed: str) -> None:
    """If the gate can start few threads or none, it probes the targets one after the other. All
    verdicts are still right."""
    with ExitStack() as stack:
        ports = [f"127.0.0.1:{stack.enter_context(Server(hang)).port}" for _ in range(8)]
        group = stack.enter_context(Cgroup(pids=1 + more))
        done = run(*ports, "localhost", inside=[group])
        assert done.status == 0, done.stderr
        words = [*ports, closed, "--timeout=1500ms"]
        done = run(*words, inside=[group])
    assert done.status == 124
    assert f"{closed} refused the connection [refused]" in done.stderr
    assert f"waiting for a free thread: threads are limited to {more}" in done.stderr
    assert "[local]" in done.stderr
    for port in ports:
        assert f"ready: {port} accepts" in done.stderr


@pytest.mark.system
def test_no_threads_and_a_signal(closed: str) -> None:
    """If no other thread can start, the main thread makes the attempts.

    A signal still ends the gate.
    """
    with Cgroup(pids=1) as group, Full() as full:
        with Gate(f"127.0.0.1:{full.port}", closed, inside=[group]) as gate:
            time.sleep(0.5)
            gate.signal(signal.SIGTERM)
            assert gate.wait(5).status == 143


@pytest.mark.parametrize("limit", [5, 6, 9])
def test_few_descriptors(limit: int, open_port: str, closed: str) -> None:
    """If no file descriptor is free for an attempt, the cause is `local`, and the gate retries
    later. No verdict blames a server."""
    with ExitStack() as stack:
        ports = [f"127.0.0.1:{stack.enter_context(Server(hang)).port}" for _ in range(20)]
        names = stack.enter_context(ScriptedDNS())
        names.add("db.shop", "A", "10.0.0.1")
        known = f"dns://db.shop#server=127.0.0.1:{names.port}"
        unknown = f"dns://nothing.shop#server=127.0.0.1:{names.port}"
        words = [
            *ports,
            "localhost",
            closed,
            known,
            unknown,
            "--interval=25ms",
            "-v",
            "--timeout=1500ms",
        ]
        limited = ["prlimit", f"--nofile={limit}", *GATE]
        done = run(*words, command=limited)
    assert done.status == 124, done.stderr
    for line in done.stderr.splitlines():
        if "waiting: " not in line or "(attempt " not in line:
            continue
        cause = line.split("[")[-1].split("]")[0]
        expected = {"local"}
        if closed in line:
            expected |= {"refused"}
        if "nothing.shop" in line:
            expected |= {"name-not-found"}
        assert cause in expected, line


def test_descriptors_are_reused() -> None:
    """Ten file descriptors are enough to probe twenty ports."""
    with ExitStack() as stack:
        ports = [f"127.0.0.1:{stack.enter_context(Server(hang)).port}" for _ in range(20)]
        done = run(*ports, "localhost", command=["prlimit", "--nofile=10", *GATE])
        assert done.status == 0, done.stderr


def test_no_descriptor_leaks(closed: str) -> None:
    """The number of open descriptors does not grow, however many attempts the gate makes."""
    with ExitStack() as stack:
        hanging = stack.enter_context(Server(hang))
        names = stack.enter_context(ScriptedDNS())
        web = stack.enter_context(ScriptedHTTP())
        web.on("/", respond(503))
        gate = stack.enter_context(
            Gate(
                *(closed, f"dns://x.shop#server=127.0.0.1:{names.port}", f"{web.url}/"),
                f"tls://127.0.0.1:{hanging.port}#attempt-timeout=20ms",
                "exec:///bin/false",
                *("--interval=30ms", "-v"),
            )
        )
        gate.wait_output("(attempt 5)")
        counts = []
        for attempt in (20, 40):
            gate.wait_output(f"(attempt {attempt})")
            counts.append(min(len(gate.fds()) for _ in range(200)))
        # Attempts that are running use a few descriptors. A leak would add dozens.
        assert counts[1] < counts[0] + 8


def test_threads_start_on_demand(closed: str) -> None:
    """A single target needs one thread besides the main thread.

    If several targets do not reply, the gate starts one thread for each, up to 128.
    """
    with Gate(closed, "--interval=25ms", "-v") as gate:
        gate.wait_output("(attempt 40)")
        assert len(gate.threads()) == 2
    with Full() as full:
        for count, threads in ((7, 8), (300, 129)):
            targets = [f"127.0.0.1:{full.port}#name=n{n}" for n in range(count)]
            with Gate(*targets) as gate:
                end = time.monotonic() + 20
                while len(gate.threads()) < threads and time.monotonic() < end:
                    time.sleep(0.02)
                time.sleep(0.2)
                assert len(gate.threads()) == threads


def test_changes_of_the_wall_clock() -> None:
    """A timeout of one second lasts one second, even if the system's clock jumps by hours."""
    jumping = (
        "import time, itertools; jumps = itertools.count(1); real = time.time; "
        "time.time = lambda: real() + 3600 * next(jumps); "
        "time.gmtime = lambda *args: (2001, 2, 3, 4, 5, 6, 0, 0, 0); "
    )
    with Server(hang, opened=False) as server:
        command = [*GATE[:-1], jumping + GATE[-1]]
        started = time.monotonic()
        done = run(f"127.0.0.1:{server.port}", "--timeout=1s", command=command)
        assert done.status == 124
        assert time.monotonic() - started >= 1.0
        assert "gave up after 1 s" in as_if_punctual(done.stderr, 1)


def test_deadlines_do_not_use_the_wall_clock() -> None:
    """The code that sets and enforces deadlines never reads the system's clock."""
    patterns = ("engine/*", "system/*", "net/dns/*", "net/attempt", "net/connect", "net/stream")
    for pattern in patterns:
        for path in SOURCE.glob(f"service_precheck/{pattern}.py"):
            assert not re.search(r"time\.time|datetime", path.read_text()), path


@pytest.mark.system
def test_a_thousand_targets_in_48_mib() -> None:
    """With 48 MiB of memory, the gate returns the right verdict on each of a thousand targets,
    although 900 of them are silent."""
    with NetworkNamespace("10.54.0.1") as netns, ExitStack() as stack:
        netns.drop("10.54.0.1")
        server = stack.enter_context(Server(hang, place=netns))
        refusing = stack.enter_context(Server(hang, place=netns, opened=False))
        targets = [f"10.54.0.1:{10_000 + n}#attempt-timeout=1s" for n in range(900)]
        targets += [f"127.0.0.1:{server.port}#name=open{n}" for n in range(50)]
        targets += [f"127.0.0.1:{refusing.port}#name=closed{n}" for n in range(50)]
        group = stack.enter_context(Cgroup(memory=48 << 20))
        inside: list[Wrapper] = [netns, group]
        gate = stack.enter_context(Gate("--from", "-", inside=inside, stdin=subprocess.PIPE))
        gate.stdin.write("\n".join(targets).encode())
        gate.stdin.close()
        # The gate probes the targets in order. Once the last one has a verdict, all of them have
        # one.
        gate.wait_output("closed49", 100)
        gate.wait_output("10.54.0.1:10899 did not answer", 100)
        # An open port gets its verdict later than a closed one, because it must stay open.
        until(lambda: gate.stderr.count(" ready: open") > 40)
        gate.signal(signal.SIGTERM)
        done = gate.wait()
        assert done.status == 143
        assert group.peak <= 48 << 20
    lines = [line for line in done.stderr.splitlines() if " waiting: " in line]
    silent = [line for line in lines if "10.54.0.1" in line]
    closed = [line for line in lines if ": closed" in line]
    opened = [line for line in done.stderr.splitlines() if " ready: open" in line]
    # Some lines may be missing, because the gate skips a line if the pipe is full.
    assert len(silent) > 850
    assert len(closed) > 40
    assert len(opened) > 40
    assert all("[connect-timeout]" in line for line in silent)
    assert all("[refused]" in line for line in closed)


@pytest.mark.system
def test_any_of_a_thousand_targets() -> None:
    """With 48 MiB of memory, the gate opens for a group in which only the last of a thousand
    members replies."""
    with NetworkNamespace("10.54.0.1") as netns, Server(hang, place=netns) as server:
        netns.drop("10.54.0.1")
        members = ", ".join(f"10.54.0.1:{10_000 + n}#attempt-timeout=500ms" for n in range(999))
        with Cgroup(memory=48 << 20) as group:
            done = run(
                f"any({members}, 127.0.0.1:{server.port})",
                inside=[netns, group],
                timeout=120,
            )
        assert done.status == 0, done.stderr


def test_a_hundred_targets_need_little_cpu_time(closed: str) -> None:
    """Probing a hundred targets at the highest rate uses less than a quarter of a CPU."""
    with Server(hang, opened=False) as server:
        targets = [f"127.0.0.1:{server.port}#name=n{n}" for n in range(100)]
        done = run(*targets, "--timeout=6s", "-q", metered=True)
    assert done.status == 124
    assert done.cpu < 1.5


@pytest.mark.system
def test_process_1_reaps_orphans() -> None:
    """As process 1, the gate reaps the processes that `exec` targets leave behind.

    It does not reap a program whose exit status a probe still needs.
    """
    script = "(sleep 0.05 & ) ; (sleep 0.01 & ) ; exit 3"
    target = f"exec:///bin/sh#arg=-c#arg={script}#interval=20ms"
    with Gate(target, "-v", "--interval=20ms", inside=[PID1]) as gate:
        gate.wait_output("(attempt 12)")
        zombies = []
        for _ in range(50):
            children = Path(f"/proc/{gate.pid}/task/{gate.pid}/children").read_text().split()
            zombies.append(len(children))
            time.sleep(0.01)
        gate.signal(signal.SIGTERM)
        done = gate.wait()
    # At most one program is running. All other children are orphans, or programs that the gate has
    # not reaped yet.
    assert min(zombies) <= 2
    assert max(zombies) < 12
    attempts = [line for line in done.stderr.splitlines() if "(attempt " in line]
    assert all("exited with status 3" in line for line in attempts)


@pytest.mark.system
def test_process_1_keeps_every_exit_status() -> None:
    """As process 1, the gate runs many `exec` targets at once.

    Each probe gets the exit status of its own program.
    """
    targets = [f"not(exec:///bin/sh#arg=-c#arg=exit {n})" for n in range(1, 30)]
    done = run(*targets, "exec:///bin/true", "-v", inside=[PID1])
    assert done.status == 0, done.stderr
    assert "exit status of" not in done.stderr


def test_silent_targets_do_not_block_others() -> None:
    """While sixty probes wait for silent servers, the gate still notices another server that
    starts."""
    with Server(hang) as server, Full() as full, Server(hang, opened=False) as late:
        silent = [f"127.0.0.1:{full.port}#name=s{n}" for n in range(60)]
        text = f"any(all({', '.join(silent)}), all(127.0.0.1:{server.port}, 127.0.0.1:{late.port}))"
        threading.Timer(0.5, late.open).start()
        done = run(text)
    assert done.status == 0


@pytest.mark.system
def test_a_pods_resolver(netns: NetworkNamespace) -> None:
    """The names of two pods appear in DNS one after the other.

    The gate finds each name as soon as it appears.
    """
    zone = "default.svc.cluster.local"
    search = [zone, "svc.cluster.local", "cluster.local"]
    with (
        ScriptedDNS(host="10.53.0.2", port=53, place=netns) as names,
        Etc(resolv_conf("10.53.0.2", search=search, options="ndots:5")) as etc,
        Gate("db-0.db", "db-1.db", inside=[netns, etc]) as gate,
    ):
        gate.wait_output("waiting: db-1.db")
        names.negative_ttl = 0
        for n in range(2):
            names.add(f"db-{n}.db.{zone}", "A", f"10.22.0.{n + 1}")
            gate.wait_output(f"ready: db-{n}.db")
        assert gate.wait().status == 0


def test_the_number_of_requests() -> None:
    """The server gets one request for each attempt that the gate reports.

    If the first attempt succeeds, the server gets no further requests.
    """
    with ScriptedHTTP() as web:
        web.on("/", respond(503))
        web.on("/ready", respond(200))
        words = [f"{web.url}/#name=down", f"{web.url}/ready#name=up", "-v", "--timeout=1s"]
        done = run(*words)
        paths = [request.target for request in web.requests]
    lines = [line for line in done.stderr.splitlines() if "(attempt " in line]
    down = sum("waiting: down" in line for line in lines)
    # When the timeout passes, one more attempt may be running. The gate does not report it.
    assert down <= paths.count("/") <= down + 1
    assert (sum("ready: up" in line for line in lines), paths.count("/ready")) == (1, 1)


def test_a_file_that_is_a_pipe(tmp_path: Path) -> None:
    """The timeout works even if a certificate's file is a pipe without a writer."""
    pipe = tmp_path / "ca"
    os.mkfifo(pipe)
    with Server(hang) as server:
        done = run(f"tls://localhost:{server.port}#ca={pipe}", "--timeout=500ms")
    assert done.status == 124
