"""Tests with a primary of MySQL or MariaDB and its replicas, including the promotion of a
replica."""

import contextlib
import select
import socket
import threading
from collections.abc import Callable, Iterator
from functools import partial

import pytest

from harness.attempts import Ask
from harness.process import Gate
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import MySQL
from tests.protocols.mysql.checks import ACCOUNTS, inserts, not_ready, until

pytestmark = pytest.mark.xdist_group("mysql")

# This is the only privilege that `role=replica` needs.
PRIVILEGE = {MariaDB: "REPLICA MONITOR", MySQL: "REPLICATION CLIENT"}


class Group:
    """A primary with two read-only replicas."""

    def __init__(self, product: type[MariaDB], stack: contextlib.ExitStack) -> None:
        self.product = product
        self.primary, self.first, self.second = (
            stack.enter_context(product("--log-bin=log", f"--server-id={number}"))
            for number in (1, 2, 3)
        )
        self.primary.sql(*ACCOUNTS, f"GRANT {PRIVILEGE[product]} ON *.* TO watch@'%'")
        for replica in (self.first, self.second):
            replica.replicate(self.primary)
            replica.sql("SET GLOBAL read_only = 1")
            until(partial(knows, replica, "watch"))

    def run(self, server: MariaDB, command: str) -> None:
        """Execute a command such as `START REPLICA`, in the product's own syntax."""
        server.sql(f"{command} " if self.product is MySQL else command.replace("REPLICA", "SLAVE"))


def knows(server: MariaDB, user: str) -> bool:
    return bool(server.sql(f"SELECT 1 FROM mysql.user WHERE user = '{user}'"))


@pytest.fixture(scope="module", params=[MariaDB, MySQL])
def group(request: pytest.FixtureRequest) -> Iterator[Group]:
    """Run each test with a group of MariaDB servers, and then with a group of MySQL servers."""
    with contextlib.ExitStack() as stack:
        yield Group(request.param, stack)


def replica_of(server: MariaDB, options: str = "") -> str:
    return f"mysql://watch:geheim-17@{server.place}#role=replica{options}"


def primary(server: MariaDB) -> str:
    return f"mysql://app:geheim-17@{server.place}#role=primary"


def has(server: MariaDB, number: int) -> bool:
    return bool(server.sql(f"SELECT 1 FROM shop.orders WHERE id = {number}"))


def test_roles(ask: Ask, group: Group) -> None:
    """A target is ready only if the server has the role that the target requires.

    An application can write only to the primary.
    """
    source = f"127.0.0.1:{group.primary.port}"
    verdict = ask(primary(group.primary))
    assert verdict.seen == f"{source} takes writes ({group.primary.version})"
    assert inserts(group.primary, 1)
    not_ready(ask(replica_of(group.primary)), "not-ready", "is not a replica", "set up replication")
    for replica in (group.first, group.second):
        not_ready(ask(primary(replica)), "read-only", "read_only is on")
        assert not inserts(replica, 2)
        until(partial(has, replica, 1))
        verdict = ask(replica_of(replica, "#max-lag=5s"))
        assert verdict.ready, verdict
        assert f"replicates from {source}, " in verdict.seen
        # `max-lag` implies `role=replica`.
        assert ask(replica_of(replica).replace("role=replica", "max-lag=5s")).ready


def test_the_only_privilege(ask: Ask, group: Group) -> None:
    """`role=replica` needs one privilege. If the user lacks it, the hint names it."""
    verdict = ask(replica_of(group.first).replace("watch", "app"))
    not_ready(verdict, "forbidden", "1227: Access denied", f"GRANT {PRIVILEGE[MariaDB]}")
    grants = "\n".join(row[0] for row in group.primary.sql("SHOW GRANTS FOR watch@'%'"))
    assert grants.count("GRANT") == 1
    assert ask(replica_of(group.first)).ready


def test_a_replica_that_lags(ask: Ask, group: Group, gate: Callable[..., Gate]) -> None:
    """With `max-lag`, a replica that lags behind is not ready, and the gate waits.

    Without `max-lag`, the replica is ready.
    """
    with group.first.connect() as holder, holder.cursor() as cursor:
        cursor.execute("LOCK TABLES shop.orders READ")
        assert inserts(group.primary, 10)
        lags = replica_of(group.first, "#max-lag=1s")
        until(lambda: not ask(lags).ready)
        not_ready(
            ask(lags), "replica-lag", f"behind {group.primary.place}, and #max-lag= allows 1 s"
        )
        assert not has(group.first, 10)
        assert ask(replica_of(group.first)).ready
        assert ask(replica_of(group.second, "#max-lag=1s")).ready
        waiting = gate(lags)
        waiting.wait_output("behind")
        cursor.execute("UNLOCK TABLES")
    assert waiting.wait().status == 0
    until(lambda: has(group.first, 10))


def test_a_replica_that_is_stopped(ask: Ask, group: Group) -> None:
    """If replication has stopped on a server, the verdict names the stopped thread.

    The other replica is still ready.
    """
    for thread in ("SQL", "IO"):
        group.run(group.first, f"STOP REPLICA {thread}_THREAD")
        not_ready(
            ask(replica_of(group.first)), "not-ready", f"the {thread} thread is stopped", "START"
        )
        assert ask(replica_of(group.second)).ready
        group.run(group.first, f"START REPLICA {thread}_THREAD")
        until(lambda: ask(replica_of(group.first)).ready)


def test_a_replica_that_broke(ask: Ask, group: Group) -> None:
    """If a replica cannot apply a change, the verdict contains the server's error."""
    group.first.sql("INSERT INTO shop.orders VALUES (20)")
    assert inserts(group.primary, 20)
    until(lambda: not ask(replica_of(group.first)).ready)
    not_ready(ask(replica_of(group.first)), "not-ready", "the SQL thread is stopped (error 1062")
    group.first.sql("DELETE FROM shop.orders WHERE id = 20")
    group.run(group.first, "START REPLICA")
    until(lambda: ask(replica_of(group.first)).ready)


def test_a_promotion(ask: Ask, group: Group, gate: Callable[..., Gate]) -> None:
    """After the primary dies, the gate opens as soon as the promoted replica accepts writes."""
    group.primary.kill()
    lost = replica_of(group.first)
    until(lambda: not ask(lost).ready)
    not_ready(ask(lost), "not-ready", "the IO thread is connecting (error 20")
    waiting = gate(primary(group.first))
    waiting.wait_output("read_only is on")
    assert not inserts(group.first, 30)
    group.run(group.first, "STOP REPLICA")
    group.run(group.first, "RESET REPLICA ALL")
    assert waiting.running()
    group.first.sql("SET GLOBAL read_only = 0")
    assert waiting.wait().status == 0
    assert inserts(group.first, 30)
    assert ask(primary(group.first)).ready
    not_ready(ask(lost), "not-ready", "is not a replica")


def forward(listener: socket.socket, source: MariaDB, release: threading.Event) -> None:
    """Forward a replica's connection, but delay its request for the binary log until `release` is
    set."""
    with listener.accept()[0] as near, socket.create_connection((source.host, source.port)) as far:
        with contextlib.suppress(ConnectionError):
            while data := (sender := select.select([near, far], [], [])[0][0]).recv(65_536):
                # This is the sequence number 0, followed by COM_BINLOG_DUMP.
                if sender is near and data[3:5] == b"\x00\x12":
                    release.wait(30)
                (far if sender is near else near).sendall(data)


def test_a_replica_that_has_read_nothing(ask: Ask) -> None:
    """MariaDB reports a lag of 0 before the first event arrives.

    This does not satisfy `max-lag`.
    """
    release = threading.Event()
    with contextlib.ExitStack() as stack:
        group = Group(MariaDB, stack)
        replica, lags = group.first, replica_of(group.first, "#max-lag=1s")
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        stack.callback(release.set)
        threading.Thread(
            target=forward, args=(listener, group.primary, release), daemon=True
        ).start()
        port = listener.getsockname()[1]
        replica.sql("STOP SLAVE", f"CHANGE MASTER TO MASTER_PORT={port}, MASTER_USE_GTID=slave_pos")
        assert inserts(group.primary, 1)
        replica.sql("START SLAVE")
        until(lambda: ask(replica_of(replica)).ready)
        assert replica.record("SHOW SLAVE STATUS")["Seconds_Behind_Master"] == 0
        not_ready(ask(lags), "replica-lag", "has not read anything")
        release.set()
        until(lambda: has(replica, 1) and ask(lags).ready)
        # The replica also becomes ready if the source has no changes to send.
        group.second.sql("STOP SLAVE", "CHANGE MASTER TO MASTER_USE_GTID=slave_pos", "START SLAVE")
        until(lambda: ask(replica_of(group.second, "#max-lag=1s")).ready)
