"""The ClickHouse probe against the real server, compared with ClickHouse's own client."""

import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.clickhouse import PASSWORD, ClickHouse
from harness.facts import check_version
from harness.process import Gate
from harness.tls import Authority


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, authority: Authority) -> Iterator[ClickHouse]:
    """A server with the large table `shop.orders`."""
    with ClickHouse(tmp_path_factory.mktemp("clickhouse"), authority.issue()) as server:
        server.wait_until(server.works)
        check_version("clickhouse", f"ClickHouse {server.query('SELECT version()')}")
        server.query("CREATE DATABASE shop")
        server.query("CREATE TABLE shop.orders ENGINE = Log AS SELECT * FROM numbers(100000)")
        yield server


def url(port: int, user: str = "app", password: str = PASSWORD) -> str:
    """Return a target with a login."""
    return f"clickhouse://{user}:{password}@127.0.0.1:{port}"


def test_start_and_restart(ask: Ask, authority: Authority, tmp_path: Path) -> None:
    """The client works as soon as the gate opens, also after a crash."""
    server = ClickHouse(tmp_path, authority.issue())
    target = f"{url(server.http)}/shop"
    with Gate(url(server.http)) as gate, server:
        assert gate.wait(50).status == 0
        assert server.query("CREATE DATABASE shop") is not None
        server.stop(signal.SIGKILL)
        assert ask(target).cause == "refused"
        server.start()
        server.wait_until(lambda: ask(target).ready)
        assert server.query("SELECT 1", database="shop")


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("user", "password", "database", "cause"),
    [
        ("app", PASSWORD, "shop", None),
        ("", PASSWORD, "shop", None),
        ("app", "wrong", "shop", "auth-refused"),
        ("nobody", PASSWORD, "shop", "auth-refused"),
        ("", "", "shop", "auth-required"),
        ("app", PASSWORD, "shop&x", "no-such-database"),
    ],
)
def test_login_and_database(
    server: ClickHouse, ask: Ask, user: str, password: str, database: str, cause: str | None
) -> None:
    """The probe is ready exactly if the client works."""
    assert ask(f"{url(server.http, user, password)}/{database}").cause == cause
    assert bool(server.query("SELECT 1", user or "default", password, database)) == (cause is None)


@pytest.mark.parametrize("user", ["app", "reader"])
@pytest.mark.parametrize(
    ("option", "cause"),
    [
        ("table=orders#table=system.one", None),
        ("table=orders#table=orders` --", "missing-object"),
        ("query=SELECT count() + 1 FROM orders;", None),
        ("query=SELECT toUInt64(0)", "missing-object"),
        ("query=SELECT NULL", "missing-object"),
        ("query=SELECT 1 WHERE 0", "missing-object"),
        ("query=DROP TABLE orders", "forbidden"),
        ("query=SELECT 1 FORMAT CSV", "not-ready"),
        ("query=SELECT 1, throwIf(number = 900000) FROM system.numbers", "not-ready"),
    ],
)
def test_tables_and_queries(
    server: ClickHouse, ask: Ask, user: str, option: str, cause: str | None
) -> None:
    """Both options work with and without a read-only profile, and a query cannot write."""
    verdict = ask(f"{url(server.http, user)}/shop#{option}")
    assert verdict.cause == cause, verdict


def test_tls_and_native_ports(server: ClickHouse, ask: Ask, authority: Authority) -> None:
    """TLS checks the certificate. On a native port, the hint names the right one."""
    trust = f"#ca={authority.file}"
    assert ask(url(server.https) + trust).ready
    assert ask(f"{url(server.https)}?secure=true").cause == "tls-untrusted"
    for target in (url(server.native), url(server.native_tls), url(server.native_tls) + trust):
        assert "use the HTTP port (8123" in ask(target).hint


def test_a_slow_query_runs_only_once(server: ClickHouse) -> None:
    """The queries of earlier attempts do not pile up until the application cannot run its own."""
    query = "SELECT count() FROM numbers(700000) WHERE sleep(2) = 0"
    with Gate("--verbose", f"{url(server.http)}#attempt-timeout=1s#query={query}") as gate:
        gate.wait_output("Code: 216")
        running = "SELECT count() FROM system.processes WHERE query_id LIKE 'precheck-%'"
        assert server.query(running) == "1"
