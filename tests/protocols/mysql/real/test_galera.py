"""Tests of the option `galera`, with a cluster of one node and a cluster of three."""

import contextlib
from collections.abc import Callable, Iterator
from contextlib import closing
from typing import Any

import pymysql
import pytest

from harness.attempts import Ask
from harness.ports import free_port
from harness.process import Gate
from harness.protocols.mysql.mariadb import MariaDB
from tests.protocols.mysql.checks import ACCOUNTS, inserts, not_ready, until

# With these times, the cluster soon notices that a node does not reply. The function `galera` adds
# the value of the last setting, `pc.wait_prim_timeout`. A node exits if it does not find its
# cluster within this time.
TIMES = (
    "evs.keepalive_period=PT0.3S;evs.inactive_check_period=PT0.3S;evs.suspect_timeout=PT2S;"
    "evs.inactive_timeout=PT4S;pc.announce_timeout=PT1S;gcache.size=8M;pc.wait_prim_timeout="
)


def galera(port: int, others: str = "") -> MariaDB:
    """Return a cluster node that uses `port` to connect to other nodes.

    It joins the nodes in `others` (HOST:PORT,...). If there are none, it starts a new cluster.
    """
    own = f"gmcast.listen_addr=tcp://127.0.0.1:{port};ist.recv_addr=127.0.0.1:{free_port()}"
    return MariaDB(
        *("--binlog-format=ROW", "--innodb-autoinc-lock-mode=2", "--wsrep-on=ON"),
        "--wsrep-provider=/usr/lib/galera/libgalera_smm.so",
        *(f"--wsrep-cluster-address=gcomm://{others}", "--wsrep-cluster-name=bed"),
        *("--wsrep-node-address=127.0.0.1", "--wsrep-sst-method=rsync"),
        f"--wsrep-sst-receive-address=127.0.0.1:{free_port()}",
        f"--wsrep-provider-options={own};{TIMES}{'PT40S' if others else 'PT2S'}",
        *(() if others else ("--wsrep-new-cluster",)),
    )


def has_joined(server: MariaDB) -> bool:
    """Return True if a node has joined its cluster.

    A node accepts clients even before it has joined, and closes their connections when it has
    received the data of the others.
    """
    try:
        return server.status("wsrep_ready") == {"wsrep_ready": "ON"}
    except pymysql.OperationalError:
        return False


@pytest.fixture(scope="module")
def node() -> Iterator[MariaDB]:
    """The only node of a cluster."""
    with galera(free_port()) as server:
        until(lambda: has_joined(server))
        server.sql(*ACCOUNTS)
        yield server


@pytest.fixture(scope="module")
def trio() -> Iterator[list[MariaDB]]:
    """The three nodes of a cluster."""
    ports = [free_port() for _ in range(3)]
    members = ",".join(f"127.0.0.1:{port}" for port in ports)
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(galera(ports[0]))]
        until(lambda: has_joined(nodes[0]))
        nodes[0].sql(*ACCOUNTS)
        for port in ports[1:]:
            nodes.append(stack.enter_context(galera(port, members)))
            until(lambda: has_joined(nodes[-1]))
        yield nodes


def of_galera(server: MariaDB, options: str = "") -> str:
    return f"mysql://app:geheim-17@{server.place}#galera{options}"


def primary(server: MariaDB) -> str:
    return f"mysql://app:geheim-17@{server.place}#role=primary"


def test_galera(ask: Ask, node: MariaDB) -> None:
    """A working node is ready and accepts writes. The verdict contains the size of its cluster."""
    verdict = ask(of_galera(node, "#role=primary"))
    assert verdict.ready, verdict
    assert "is Synced in a Primary component of size 1, takes writes" in verdict.seen
    assert ask(primary(node)).seen == f"{node.place} takes writes ({node.version})"
    assert inserts(node, 1)


@pytest.mark.parametrize(("mode", "row"), [("ALL", 3), ("ALL_KILL", 4)])
def test_galera_rejects_queries(ask: Ask, node: MariaDB, mode: str, row: int) -> None:
    """A node is not ready while `wsrep_reject_queries` is set, although it is synced."""
    try:
        # ALL_KILL may also close the connection that sets it.
        with contextlib.suppress(pymysql.OperationalError):
            node.sql(f"SET GLOBAL wsrep_reject_queries = {mode}")
        assert not inserts(node, row)
        for target in (primary(node), of_galera(node), of_galera(node, "#role=primary")):
            not_ready(ask(target), "not-ready", f"wsrep_reject_queries is {mode}", "= NONE")
    finally:
        node.sql("SET GLOBAL wsrep_reject_queries = NONE")
    assert ask(primary(node)).ready
    assert inserts(node, row)


def test_galera_turned_off(ask: Ask) -> None:
    """While `wsrep_on` is off, a node takes writes but does not replicate them."""
    with galera(free_port()) as server:
        until(lambda: has_joined(server))
        server.sql(*ACCOUNTS)
        server.sql("SET GLOBAL wsrep_reject_queries = ALL", "SET GLOBAL wsrep_on = OFF")
        not_ready(ask(of_galera(server)), "not-ready", "wsrep_on is off")
        assert ask(primary(server)).ready
        assert inserts(server, 1)


def test_galera_without_its_library(ask: Ask) -> None:
    """A server without a provider takes writes, even if `wsrep_on` is set."""
    with MariaDB("--wsrep-on=ON", "--binlog-format=ROW") as server:
        server.sql(*ACCOUNTS)
        assert inserts(server, 1)
        assert ask(primary(server)).ready
        not_ready(ask(of_galera(server)), "not-ready", "is not a node of a Galera cluster")


def test_galera_desynced(ask: Ask, node: MariaDB) -> None:
    """A node is not ready while it sends its data to another node.

    The same is true while its variable `wsrep_desync` is on.
    """
    node.sql("SET GLOBAL wsrep_desync = ON")
    try:
        not_ready(ask(of_galera(node)), "not-ready", "has the state Donor/Desynced, not Synced")
        assert ask(of_galera(node).replace("#galera", "")).ready
        # The node still takes writes.
        assert ask(primary(node)).ready
        assert inserts(node, 5)
    finally:
        node.sql("SET GLOBAL wsrep_desync = OFF")
    until(lambda: ask(of_galera(node)).ready)


def test_galera_alone(ask: Ask, node: MariaDB, gate: Callable[..., Gate]) -> None:
    """A node that has left its cluster still accepts logins, but no application can use it.

    With the option `galera`, it is not ready.
    """
    login = f"mysql://app:geheim-17@{node.place}"
    sql: dict[str, Any] = {"host": node.host, "port": node.port}
    # The node closes its connections while it leaves, even after it reports Disconnected. This
    # statement returns only after that, when the node has stopped looking for the new cluster.
    node.sql(f"SET GLOBAL wsrep_cluster_address = 'gcomm://127.0.0.1:{free_port()}'")
    not_ready(ask(of_galera(node)), "no-quorum", "has the cluster status Disconnected")
    assert ask(primary(node)).cause == "no-quorum"
    # Without `galera`, the target is ready, because `SELECT 1` works.
    assert ask(login).ready
    with closing(node.connect(**sql, user="app", password="geheim-17")) as connection:
        with connection.cursor() as cursor:
            cursor.execute("SELECT 1")
            with pytest.raises(pymysql.MySQLError, match="1047"):
                cursor.execute("SELECT 1 FROM shop.orders")
    assert not inserts(node, 2)
    not_ready(ask(f"{login}/shop#table=orders"), "not-ready", "1047: WSREP", "#galera")
    waiting = gate(of_galera(node))
    waiting.wait_output("cluster status")
    node.sql("SET GLOBAL wsrep_cluster_address = 'gcomm://'")
    assert waiting.wait().status == 0
    assert inserts(node, 2)


def test_a_node_joins_its_cluster(trio: list[MariaDB], gate: Callable[..., Gate]) -> None:
    """A node that rejoins its cluster replies before it is ready.

    It is ready when it has received the data of the other nodes.
    """
    first, _, last = trio
    last.stop()
    assert inserts(first, 10)
    waiting = gate(of_galera(last, "#role=primary"), "-v")
    waiting.wait_output("[refused]")
    last.launch()
    done = waiting.wait()
    assert done.status == 0, done.stderr
    assert "is Synced in a Primary component of size 3, takes writes" in done.stderr
    assert last.sql("SELECT 1 FROM shop.orders WHERE id = 10")
    assert inserts(last, 11)


def test_a_node_without_the_others(
    trio: list[MariaDB], ask: Ask, gate: Callable[..., Gate]
) -> None:
    """If two of three nodes hang, the third still accepts logins.

    It is not ready until the other two continue.
    """
    first, second, last = trio
    for hung in (first, second):
        hung.daemon.pause()
    try:
        until(lambda: ask(of_galera(last)).cause == "no-quorum")
        assert "has the cluster status non-Primary" in ask(of_galera(last)).seen
        # Without `galera`, the target is ready, because `SELECT 1` works.
        assert ask(of_galera(last).replace("#galera", "")).ready
        assert not inserts(last, 12)
        not_ready(ask(primary(last)), "no-quorum", "has the cluster status non-Primary")
        waiting = gate(of_galera(last))
        waiting.wait_output("[no-quorum]")
    finally:
        for hung in (first, second):
            hung.daemon.resume()
    assert waiting.wait().status == 0
    assert inserts(last, 12)
    until(lambda: bool(first.sql("SELECT 1 FROM shop.orders WHERE id = 12")))
