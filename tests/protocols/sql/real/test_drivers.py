"""The real drivers of SQL Server and Oracle, against closed, silent and scripted ports."""

import signal
import sys
from queue import Queue

import pytest

from harness.attempts import Ask
from harness.ports import free_port
from harness.process import Gate, run
from harness.sockets import Connection, Server, hang
from harness.tls import Authority
from tests.protocols.sql.scripted import refuse_login, refuse_service, sql_server

MSSQL = "mssql+pymssql://app:canary@{}/shop"
ORACLE = "oracle+oracledb://app:canary@{}/?service_name=shop"
both = pytest.mark.parametrize("url", [MSSQL, ORACLE], ids=["mssql", "oracle"])
MONITOR = """
import sys, time
from service_precheck import Monitor
Monitor(sys.argv[1], every=1).start()
time.sleep(60)
"""


def silent(drivers: Queue[Connection]) -> Server:
    """Return a server that never replies, and reports the connections that send something."""

    def behave(connection: Connection) -> None:
        if connection.read():
            drivers.put(connection)
            hang(connection)

    return Server(behave)


@both
def test_closed_port(url: str, ask: Ask) -> None:
    """A closed port has its usual cause, so `not` works."""
    target = url.format(f"127.0.0.1:{free_port()}")
    assert ask(target).cause == "refused"
    assert run(f"not({target})").status == 0


@pytest.mark.parametrize("url", ["mssql://app:canary@?host={}", "oracle://app:canary@?dsn={}/x"])
def test_driver_meets_closed_port(url: str, ask: Ask) -> None:
    """If only the driver knows the address, the verdict contains its error."""
    verdict = ask(url.format(f"127.0.0.1:{free_port()}"), 30)
    assert verdict.cause == "not-ready"
    assert "refused" in verdict.seen
    assert "CONNECTION_ID" not in verdict.seen


@both
def test_deadlines(url: str, ask: Ask) -> None:
    """The deadlines of the attempt and the gate end a driver that hangs."""
    with Server() as server:
        assert ask(url.format(server.address), 1.5).cause == "no-reply"
        target = f"{url.format(server.address)}#attempt-timeout=1h"
        assert run("--timeout=1.5s", target).status == 124
        assert all(connection.ended.wait(10) for connection in server.connections)


@both
def test_sigterm(url: str) -> None:
    """SIGTERM ends the gate and its driver."""
    drivers: Queue[Connection] = Queue()
    with (
        silent(drivers) as server,
        Gate(f"{url.format(server.address)}#attempt-timeout=1h") as gate,
    ):
        connection = drivers.get(timeout=30)
        gate.signal(signal.SIGTERM)
        assert gate.wait().status == 143
        assert connection.ended.wait(10)


@pytest.mark.parametrize(
    ("url", "program"),
    [(MSSQL, ("-c", MONITOR)), (ORACLE, ("-m", "service_precheck"))],
    ids=["monitor", "gate"],
)
def test_attempts_do_not_pile_up(url: str, program: tuple[str, str]) -> None:
    """A driver ends before the next one connects. The last one ends even after SIGKILL."""
    drivers: Queue[Connection] = Queue()
    with silent(drivers) as server:
        target = f"{url.format(server.address)}#attempt-timeout=4s"
        with Gate(target, command=(sys.executable, *program)) as gate:
            first, second = drivers.get(timeout=30), drivers.get(timeout=30)
            assert first.ended.is_set()
            gate.signal(signal.SIGKILL)
            assert second.ended.wait(15)


@pytest.mark.parametrize(
    "url",
    [
        (
            "jdbc:oracle:thin:app/canary@(DESCRIPTION=(ADDRESS=(HOST=127.0.0.1)(PORT={}))"
            "(CONNECT_DATA=(SERVICE_NAME=shop)))"
        ),
        (
            "oracle://app:canary@(DESCRIPTION = (ADDRESS=(HOST=127.0.0.1)(PORT={}))"
            "(CONNECT_DATA=(SERVICE_NAME=shop)))?retry_count=0"
        ),
        "oracle+oracledb_async://app:canary@127.0.0.1:{}?service_name=shop",
    ],
)
def test_oracle_listener(url: str, ask: Ask) -> None:
    """The listener's code decides the cause, also with an asynchronous driver."""
    with Server(refuse_service) as server:
        verdict = ask(url.format(server.port), 30)
    assert verdict.cause == "no-such-database", verdict


def test_oracle_keeps_tls() -> None:
    """With tcps://, the driver starts with a TLS handshake."""
    drivers: Queue[Connection] = Queue()
    with silent(drivers) as server, Gate(f"jdbc:oracle:thin:a/b@tcps://{server.address}/shop"):
        assert drivers.get(timeout=30).received.startswith(b"\x16\x03")


@pytest.mark.parametrize(
    ("name", "ending", "is_in_system", "logs_in"),
    [
        ("localhost", "", False, False),
        ("localhost", "", True, True),
        ("localhost", "#ca={}", False, True),
        ("other", "#ca={}", False, False),
        ("other", ";trustServerCertificate=true", False, True),
    ],
)
def test_sql_server_certificate(
    ask: Ask,
    authority: Authority,
    monkeypatch: pytest.MonkeyPatch,
    name: str,
    ending: str,
    is_in_system: bool,
    logs_in: bool,
) -> None:
    """By default, only a trusted server gets the login. Its refusal has the right cause."""
    if is_in_system:
        monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))
    with Server(refuse_login(authority.issue(name))) as server:
        url = f"jdbc:sqlserver://localhost:{server.port};user=app;password=canary"
        verdict = ask(url + ending.format(authority.file), 30)
    assert verdict.cause == ("auth-refused" if logs_in else "not-ready"), verdict
    assert logs_in or "#ca=" in verdict.hint
    assert "canary" not in verdict.seen


@pytest.mark.parametrize(
    ("properties", "cause"),
    [
        ("user=app;password=canary;database=my shop#table=orders#query=SELECT 1", None),
        ("user=app;password=canary;database=absent", "no-such-database"),
        ("user=app;password=wrong;database=shop", "auth-refused"),
        ("database=shop", "auth-required"),
    ],
)
def test_sql_server_login(ask: Ask, properties: str, cause: str | None) -> None:
    """A missing database, a wrong login and no login have their own causes. Nothing commits."""
    with Server(sql_server) as server:
        verdict = ask(f"jdbc:sqlserver://{server.address};encrypt=false;{properties}", 30)
        sent = b"".join(connection.received for connection in server.connections)
    assert verdict.cause == cause, verdict
    assert "DB-Lib" not in verdict.seen
    assert cause or "my shop".encode("utf-16-le") in sent
    assert "commit tran".encode("utf-16-le") not in sent.lower()
