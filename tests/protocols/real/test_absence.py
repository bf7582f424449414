"""Tests that `not(...)` does not take a database that still answers for one that is gone.

Somebody who waits for the old primary to go, and then starts the new one, would otherwise have two.
"""

from collections.abc import Callable

import pytest

from harness.attempts import Ask
from harness.fixtures import Enter
from harness.process import Gate
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis
from service_precheck import check
from service_precheck.engine.state import ExitStatus

pytestmark = pytest.mark.xdist_group("absence")


def test_postgresql_that_starts(gate: Callable[..., Gate], ask: Ask) -> None:
    """A standby without `hot_standby` replies to every client that it is starting.

    The gate opens only when this server has stopped.
    """
    with PostgreSQL() as primary, primary.standby("hot_standby = off", awaited=False) as server:
        target = f"postgresql://{server.address}"
        server.wait_until(lambda: ask(target).cause == "starting")
        waiting = gate(f"not({target})")
        waiting.wait_output("so it may still be there [starting]")
        server.stop()
        assert waiting.wait().status == ExitStatus.OPEN
        assert "so it is gone" in waiting.stderr
        server.start()


def test_redis_that_loads(gate: Callable[..., Gate], enter: Enter, ask: Ask) -> None:
    """A server that loads its data refuses commands.

    The gate opens only when this server has stopped.
    """
    slow = ("--key-load-delay", "500", "--loading-process-events-interval-bytes", "1024")
    server = enter(Redis("--rdbcompression", "no", *slow))
    fill = "for i=1,4000 do redis.call('set','k'..i,string.rep('x',100)) end return 1"
    server.client().eval(fill, 0)
    server.client().save()
    server.stop()
    server.start()
    server.daemon.wait_until(lambda: ask(f"redis://{server.place}").cause == "starting")
    waiting = gate(f"not(redis://{server.place})")
    waiting.wait_output("so it may still be there [starting]")
    waiting.wait_output("so it is still there [not-ready]")
    server.stop()
    assert waiting.wait().status == ExitStatus.OPEN


def test_a_lock_outlasts_a_restart(gate: Callable[..., Gate], enter: Enter) -> None:
    """The gate opens only when Redis itself reports that the key is gone."""
    server = enter(Redis())
    server.tell("SET", "lock", "held")
    server.tell("SAVE")
    server.stop()
    waiting = gate(f"not(redis://{server.place}#key=lock)")
    waiting.wait_output("so it may still be there [refused]")
    server.start()
    waiting.wait_output("so it is still there")
    server.tell("DEL", "lock")
    assert waiting.wait().status == ExitStatus.OPEN


def test_a_wrong_name_in_a_query_proves_nothing() -> None:
    """`not(...#query=)` waits until no job runs. A typing error must not open the gate."""
    with PostgreSQL() as postgresql, MariaDB() as mariadb:
        for url in (
            f"postgresql://postgres@{postgresql.address}#unix-socket={postgresql.folder}",
            f"mysql://root@{mariadb.place}/mysql",
        ):
            assert check(f"not({url}#query=SELECT 1 WHERE 1=0)").ready
            assert check(f"not({url}#query=SELECT 1=0)").ready
            assert not check(f"not({url}#query=SELECT 1 WHERE stat=0)").ready
