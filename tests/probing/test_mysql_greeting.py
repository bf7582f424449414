"""MySQL blocks an address after 100 connections without a login.

A plain port finishes the handshake, and other probes slow down at its greeting.
"""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from harness.process import CLI, run
from harness.sockets import Server, say
from service_precheck.monitor.health import Health
from service_precheck.monitor.watcher import Watcher
from service_precheck.reading import parse_all

pytestmark = pytest.mark.slow

GREETING = b"\x5a\0\0\0\n5.5.5-10.11.6-MariaDB\0".ljust(94, b"x")
# This probe has used up the greeting, so it cannot finish the handshake.
PORT = "tcp://{}#expect=MariaDB"


def test_the_gate_slows_down_and_suggests_mysql() -> None:
    """The gate connects at most once a second, even with a shorter interval."""
    forms = [f"not({PORT})", f"{PORT}#successes=200", "http://{}", "tls://{}", "redis://{}"]
    with ExitStack() as stack:
        servers = {form: stack.enter_context(Server(say(GREETING))) for form in forms}
        targets = [form.format(server.address) for form, server in servers.items()]
        done = run("--timeout=1.9", "--interval=50ms", *targets)
    assert done.status == 124
    for server in servers.values():
        assert len(server.connections) <= 2
        assert f"write mysql://{server.address}" in done.stderr


def test_the_pauses_grow() -> None:
    """The gate connects after 0, 1 and 3 seconds, and for a last time shortly before its
    deadline."""
    with Server(say(GREETING)) as server:
        run("--timeout=5.5", f"not({PORT})".format(server.address))
        assert len(server.connections) <= 4


def test_one_successful_check_needs_no_advice() -> None:
    """One connection does no harm."""
    with Server(say(GREETING)) as server:
        done = run(PORT.format(server.address))
    assert done.status == 0
    assert "mysql://" not in done.stderr


def test_other_greetings_do_not_slow_the_gate_down() -> None:
    """Only MySQL counts these connections."""
    with Server(say(b"220 mail\r\n")) as server:
        done = run("--timeout=5", f"{server.address}#successes=6")
    assert done.status == 0
    assert "mysql://" not in done.stderr


def test_the_monitor_connects_at_most_once_a_second() -> None:
    """A shorter interval does not apply to a port of MySQL."""
    times: list[float] = []
    third = threading.Event()

    def post(_: Health) -> None:
        if len(server.connections) >= 3:
            times.append(time.monotonic())
            third.set()

    with Server(say(GREETING)) as server, ThreadPoolExecutor() as pool:
        root = parse_all([(f"{PORT}#interval=100ms".format(server.address), "")])
        watcher = Watcher(root, 10.0, post, lambda _: None, Health())
        began = time.monotonic()
        pool.submit(watcher.run)
        reached = third.wait(30)
        watcher.close()
    assert reached
    assert times[0] - began >= 2.0


@pytest.mark.parametrize(
    ("arguments", "env", "logs_in"),
    [
        (["check", "TARGET"], {}, True),
        (["check", "TARGET"], {"KUBERNETES_SERVICE_HOST": "10.96.0.1"}, True),
        (["TARGET"], {}, True),
        (["TARGET", "--", "true"], {}, False),
        (["TARGET"], {"KUBERNETES_SERVICE_HOST": "10.96.0.1"}, True),
        (["TARGET", "--annotations=."], {}, False),
    ],
)
def test_who_finishes_the_handshake(arguments, env, logs_in, tmp_path, monkeypatch) -> None:
    """fail2ban counts that login, and the application's own makes it needless."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "wait-for").touch()
    payload = b"\n8.0.33\0" + bytes(4) + b"12345678\0\0\x82" + bytes(16) + b"123456789012\0"
    with Server(say(len(payload).to_bytes(4, "little") + payload)) as server:
        target = f"{server.address}#settle=30s#attempt-timeout=1s"
        words = [target if word == "TARGET" else word for word in arguments]
        assert run(*words, env=env, command=CLI).status == 0
    assert (b"service-precheck-" in server.connections[0].received) == logs_in
