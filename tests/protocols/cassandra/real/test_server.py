"""Tests of the Cassandra probe with real nodes.

A target must be ready exactly when the driver cassandra-driver can do the same with the same login.
"""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.facts import check_version
from harness.opening import opened
from harness.process import Gate
from harness.protocols.cassandra.server import ADMIN, LOGINS, Cassandra, encryption
from harness.tls import Authority
from service_precheck.core.verdict import Verdict
from tests.protocols.cassandra.driver import Driver

pytestmark = [pytest.mark.xdist_group("cassandra"), pytest.mark.timeout(300)]

APP = {"user": "app", "password": "of-the-app"}
SCHEMA = (
    "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
    # There is only one node, so two of the three replicas are missing.
    "CREATE KEYSPACE wide WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
    'CREATE TABLE shop.orders (id int, "Day" text, PRIMARY KEY ((id, "Day")))',
    "CREATE TABLE shop.hidden (id int PRIMARY KEY)",
    "CREATE TABLE wide.orders (id int PRIMARY KEY)",
    "INSERT INTO shop.orders (id, \"Day\") VALUES (1, 'Monday')",
    "CREATE ROLE app WITH PASSWORD = 'of-the-app' AND LOGIN = true",
    "GRANT SELECT ON shop.orders TO app",
    "GRANT SELECT ON KEYSPACE wide TO app",
)


@pytest.fixture(scope="module")
def driver() -> Iterator[Driver]:
    """Start the process of the driver."""
    with Driver() as started:
        yield started


@pytest.fixture(scope="module")
def node(authority: Authority, driver: Driver) -> Iterator[Cassandra]:
    """Start a node that requires a login, and create the tables of the tests."""
    with Cassandra(settings=LOGINS | encryption(authority)) as started:
        user, password = ADMIN
        started.wait_until(lambda: driver.works(started.place, user=user, password=password))
        assert driver.works(started.place, *SCHEMA, user=user, password=password)
        yield started


def check_blocked(verdict: Verdict, cause: str, *words: str) -> None:
    """Assert that the verdict has this cause.

    Each of `words` must be in its text or in its hint.
    """
    assert verdict.cause == cause, verdict
    for word in words:
        assert word in f"{verdict.seen} | {verdict.hint}"


def test_ready(node: Cassandra, ask: Ask, driver: Driver) -> None:
    """A ready verdict lists what the probe has checked."""
    at = f"cassandra://app:{APP['password']}@{node.place}"
    login = f"{node.place} accepts the login of app, answers queries"
    about = "(release 5.0.9, data center datacenter1)"
    assert ask(at).seen == f"{login} {about}"
    assert ask(f"{at}/shop").seen == f"{login}, has the keyspace shop {about}"
    verdict = ask(f"{at}/shop#table=orders#consistency=LOCAL_QUORUM")
    table = "can read shop.orders at the level local_quorum"
    assert verdict.seen == f"{login}, has the keyspace shop, {table} {about}"
    check_version("cassandra", "Cassandra 5.0.9")
    statement = "SELECT * FROM shop.orders"
    assert driver.works(node.place, statement, level="LOCAL_QUORUM", keyspace="shop", **APP)


@pytest.mark.parametrize("user", ["app", "nobody"])
def test_refused_login(
    node: Cassandra, user: str, ask: Ask, tmp_path: Path, driver: Driver
) -> None:
    """The node refuses a wrong password and an unknown user."""
    secret = tmp_path / "password"
    secret.write_text("of-nobody\n")
    verdict = ask(f"cassandra://{user}@{node.place}/shop#password-file={secret}")
    check_blocked(verdict, "auth-refused", f"username {user} and/or password are incorrect")
    assert not driver.works(node.place, user=user, password="of-nobody")


def test_without_a_login(node: Cassandra, ask: Ask, driver: Driver) -> None:
    """A target without a login is ready if the node replies, unless it has a table."""
    verdict = ask(f"cassandra://{node.place}")
    assert verdict.seen == f"{node.place} requires authentication (no credentials given)"
    assert "the keyspace was not checked" in ask(f"cassandra://{node.place}/shop").seen
    check_blocked(ask(f"cassandra://{node.place}/shop#table=orders"), "auth-required", "#user=")
    assert not driver.works(node.place)


@pytest.mark.parametrize(
    ("path", "cause", "words"),
    [
        ("nowhere", "no-such-database", "has no keyspace nowhere"),
        ("Shop", "no-such-database", "write shop"),
        ("shop#table=none", "missing-object", "has no table shop.none"),
        ("shop#table=Orders", "missing-object", "write orders"),
        ("shop#table=hidden", "forbidden", "GRANT SELECT ON shop.hidden TO app"),
        ("wide#table=orders#consistency=quorum", "no-quorum", "2 replicas required, 1 up"),
        ("wide#table=orders#consistency=all", "no-quorum", "`nodetool status wide`"),
        ("wide#table=orders#consistency=local_quorum", "no-quorum", "in this node's data center"),
        ("shop#table=orders#consistency=two", "no-quorum", "2 replicas required, 1 up"),
        ("shop#table=orders#consistency=each_quorum", None, "at the level each_quorum"),
        ("wide#table=orders", None, "can read wide.orders at the level local_one"),
        ("wide", None, "has the keyspace wide"),
    ],
)
def test_keyspaces_and_tables(
    node: Cassandra, path: str, cause: str | None, words: str, ask: Ask, driver: Driver
) -> None:
    """The driver can read a table exactly when the probe can."""
    verdict = ask(f"cassandra://app:{APP['password']}@{node.place}/{path}", 20)
    assert verdict.cause == cause, verdict
    assert words in f"{verdict.seen} | {verdict.hint}"
    keyspace, _, options = path.partition("#table=")
    table, _, level = options.partition("#consistency=")
    statements = [f'SELECT * FROM "{table}"'] if table else []
    level = level.upper() or "LOCAL_ONE"
    works = driver.works(node.place, *statements, level=level, keyspace=keyspace, **APP)
    assert works == verdict.ready


def test_tls(node: Cassandra, authority: Authority, ask: Ask, driver: Driver) -> None:
    """The probe uses TLS only on the port that requires it, and hints at a wrong choice."""
    secure = f"localhost:{node.secure_port}"
    login = f"cassandra://app:{APP['password']}@"
    assert ask(f"{login}{secure}/shop#ca={authority.file}").ready
    assert driver.works(secure, keyspace="shop", ca=str(authority.file), **APP)
    check_blocked(ask(f"{login}{secure}#tls"), "tls-untrusted")
    check_blocked(ask(f"{login}{secure}"), "closed-early", "#tls")
    assert not driver.works(secure, **APP)
    check_blocked(ask(f"{login}{node.place}#tls"), "tls-plaintext", "remove #tls")


def test_no_harm(node: Cassandra, ask: Ask) -> None:
    """Many attempts leave no warning and no error in the node's log."""
    at = f"cassandra://app:{APP['password']}@{node.place}/shop#table=orders"
    before = len(node.log)
    for _ in range(10):
        assert ask(at, 20).ready
        assert ask(f"cassandra://{node.place}").ready
    added = node.log[before:].splitlines()
    assert [line for line in added if line.startswith(("WARN", "ERROR"))] == []


def test_several_hosts(node: Cassandra, ask: Ask) -> None:
    """One host is enough. After a refused login, the probe tries no other host."""
    at = f"127.0.0.1:1,{node.place}"
    assert ask(f"cassandra://app:{APP['password']}@{at}/shop", 20).ready
    verdict = ask(f"cassandra://app:of-nobody@{node.place},127.0.0.1:1", 20)
    check_blocked(verdict, "auth-refused")
    assert "refused the connection" not in verdict.seen


def test_frozen_node(node: Cassandra, ask: Ask) -> None:
    """A node that hangs accepts connections but does not reply."""
    node.pause()
    try:
        check_blocked(ask(f"cassandra://{node.place}", 0.5), "no-reply", node.place)
    finally:
        node.resume()


def test_gate_while_nodes_start(gate: Callable[..., Gate], driver: Driver) -> None:
    """One gate opens when the first node has started, and another when enough replicas are up.

    The nodes accept only the newest version of the protocol.
    """
    newest = {"native_transport_allow_older_protocols": False}
    with Cassandra(settings=newest, started=False) as newest_node:
        first = gate("--output", "json", "-v", f"cassandra://{newest_node.place}")
        first.wait_output('"refused"')
        newest_node.start()
        assert opened(first, lambda: driver.works(newest_node.place)) == {"refused"}

        replication = "{'class': 'SimpleStrategy', 'replication_factor': 2}"
        create = f"CREATE KEYSPACE shop WITH replication = {replication}"
        assert driver.works(
            newest_node.place, create, "CREATE TABLE shop.orders (id int PRIMARY KEY)"
        )
        target = f"cassandra://{newest_node.place}/shop#table=orders"
        second = gate("--output", "json", "-v", f"{target}#consistency=quorum")
        second.wait_output('"no-quorum"')
        with Cassandra(settings=newest, seed=newest_node, started=False) as two:
            two.start()
            read = "SELECT * FROM shop.orders"
            causes = opened(second, lambda: driver.works(newest_node.place, read, level="QUORUM"))
            # The second node may not know the new table at first.
            assert {"no-quorum"} <= causes <= {"no-quorum", "not-ready"}
