"""Tests of roles, lag and promotion, with a primary and its hot standby.

The probe logs in as a user whose only privilege is the role pg_read_all_stats, or as one without
it.
"""

import re
from collections.abc import Callable, Iterator

import pytest

from harness.attempts import Ask
from harness.process import Gate
from harness.protocols.postgresql.server import PostgreSQL, works

pytestmark = pytest.mark.xdist_group("postgresql")

WORD = "kettle-of-fish"
Pair = tuple[PostgreSQL, PostgreSQL]
QUICK = "wal_retrieve_retry_interval = 50ms"


def target(server: PostgreSQL, options: str = "", user: str = "app") -> str:
    return f"postgresql://{user}:{WORD}@{server.address}/postgres{options}"


def make_accounts(primary: PostgreSQL) -> None:
    """Create a user for the probe, and one for an application that writes."""
    for name in ("app", "writer"):
        primary.sql(f"CREATE ROLE {name} LOGIN PASSWORD '{WORD}'")
    primary.sql("GRANT pg_read_all_stats TO app")
    primary.sql("CREATE TABLE IF NOT EXISTS stock (id int); GRANT ALL ON stock TO writer")


def takes_writes(server: PostgreSQL) -> bool:
    """Return True if the application can write."""
    place = f"postgresql://writer:{WORD}@{server.address}/postgres"
    return works(place, "INSERT INTO stock VALUES (1)")


def has_received(primary: PostgreSQL, standby: PostgreSQL) -> bool:
    ((sent,),) = primary.sql("SELECT pg_current_wal_flush_lsn()")
    return standby.sql(f"SELECT pg_last_wal_receive_lsn() >= '{sent}'") == [(True,)]


@pytest.fixture(scope="module")
def pair() -> Iterator[Pair]:
    """A primary and its hot standby."""
    with PostgreSQL() as primary:
        make_accounts(primary)
        with primary.standby(QUICK) as standby:
            yield primary, standby


def test_roles(pair: Pair, ask: Ask) -> None:
    """`role=primary` is ready only on the primary, which is the only server on which an application
    can write."""
    primary, standby = pair
    verdict = ask(target(primary, "#role=primary"))
    assert verdict.seen.startswith(f"{primary.address} takes writes (database postgres, ")
    assert takes_writes(primary)
    verdict = ask(target(standby, "#role=primary"))
    assert verdict.cause == "read-only"
    assert verdict.seen == f"{standby.address} is a standby, not the primary"
    assert not takes_writes(standby)
    assert ask(target(standby, "#role=replica")).seen.startswith(f"{standby.address} serves reads ")
    verdict = ask(target(primary, "#role=replica"))
    assert verdict.cause == "not-ready"
    assert verdict.seen == f"{primary.address} is a primary, not a standby"
    assert ask(target(primary)).ready
    assert ask(target(standby)).ready


def test_unlogged_table(pair: Pair, ask: Ask) -> None:
    """A standby lists an unlogged table in its catalog, but cannot read it."""
    primary, standby = pair
    primary.sql(
        "CREATE UNLOGGED TABLE cache (id int); CREATE TABLE durable (id int);"
        "GRANT SELECT ON cache, durable TO app"
    )
    standby.wait_until(lambda: ask(target(standby, "#table=durable")).ready)
    assert ask(target(primary, "#table=cache")).ready
    verdict = ask(target(standby, "#table=cache"))
    assert verdict.cause == "not-ready"
    assert "unlogged" in verdict.seen
    assert not works(target(standby), "TABLE cache")


def test_read_only_primary(pair: Pair, ask: Ask) -> None:
    """With `role=primary`, a primary is not ready if its sessions are read-only by default."""
    primary, _ = pair
    for name in ("app", "writer"):
        primary.sql(f"ALTER ROLE {name} SET default_transaction_read_only = on")
    try:
        verdict = ask(target(primary, "#role=primary"))
        assert verdict.cause == "read-only"
        assert "default_transaction_read_only is on" in verdict.seen
        assert not takes_writes(primary)
        assert ask(target(primary)).ready
    finally:
        for name in ("app", "writer"):
            primary.sql(f"ALTER ROLE {name} RESET default_transaction_read_only")
    assert ask(target(primary, "#role=primary")).ready
    assert takes_writes(primary)


def test_lag(pair: Pair, ask: Ask) -> None:
    """While a standby's replay is paused, the standby lags behind.

    While nobody writes to the primary, the lag is 0.
    """
    primary, standby = pair
    near, far = target(standby, "#max-lag=1ms"), target(standby, "#role=replica#max-lag=1h")
    primary.sql("CREATE TABLE news (id int)")
    standby.wait_until(lambda: ask(near).ready)
    # Nobody has written since the last transaction. However old that transaction is, the standby
    # does not lag behind.
    assert re.search(r", (has replayed everything|0 s behind|1 ms behind) ", ask(near).seen)
    standby.sql("SELECT pg_wal_replay_pause()")
    standby.wait_until(
        lambda: standby.sql("SELECT pg_get_wal_replay_pause_state()") == [("paused",)]
    )
    primary.sql("INSERT INTO news VALUES (1)")
    standby.wait_until(lambda: has_received(primary, standby))
    verdict = ask(near)
    assert verdict.cause == "replica-lag"
    assert "behind, and #max-lag= allows 1 ms" in verdict.seen
    assert standby.sql("SELECT count(*) FROM news") == [(0,)]
    assert ask(far).ready
    standby.sql("SELECT pg_wal_replay_resume()")
    standby.wait_until(lambda: ask(near).ready)
    assert standby.sql("SELECT count(*) FROM news") == [(1,)]
    assert ask(target(primary, "#max-lag=1ms")).ready


def test_lag_without_the_grant(pair: Pair, ask: Ask) -> None:
    """If the user may not see the receiver's status, only a recent transaction proves a small lag.

    The command in the hint makes an idle standby ready.
    """
    primary, standby = pair
    near = target(standby, "#max-lag=1ms", "writer")
    assert takes_writes(primary)
    standby.wait_until(lambda: ask(target(standby, "#max-lag=1h", "writer")).ready)
    standby.wait_until(lambda: ask(target(standby, "#max-lag=1ms")).ready)
    verdict = ask(near)
    assert verdict.cause == "replica-lag"
    assert verdict.seen.endswith("writer is not allowed to see whether the standby streams")
    assert verdict.hint == "run GRANT pg_read_all_stats TO writer on the primary"
    primary.sql("GRANT pg_read_all_stats TO writer")
    standby.wait_until(lambda: ask(near).ready)
    primary.sql("REVOKE pg_read_all_stats FROM writer")


def test_standby_on_another_timeline(ask: Ask) -> None:
    """A standby that is ahead of the new primary keeps its receiver, but never streams.

    It lags for every user.
    """
    with PostgreSQL() as old:
        make_accounts(old)
        with old.standby() as new, old.standby(QUICK) as standby:
            new.stop()
            assert takes_writes(old)
            standby.wait_until(lambda: standby.sql("TABLE stock") == [(1,)])
            old.crash()
            new.start()
            new.wait_until(new.answers)
            assert new.sql("SELECT pg_promote()") == [(True,)]
            source = f"host={new.folder} port={new.port} user=postgres"
            standby.sql(f"ALTER SYSTEM SET primary_conninfo = '{source}'")
            standby.sql("SELECT pg_reload_conf()")
            standby.wait_until(lambda: "forked off" in standby.log)
            for user in ("writer", "app") * 10:
                assert ask(target(standby, "#max-lag=1ms", user)).cause == "replica-lag"


def test_standby_without_its_primary(pair: Pair, ask: Ask) -> None:
    """If a standby has lost its primary, it counts as lagging behind.

    This is true even if it has replayed everything that it received.
    """
    primary, standby = pair
    near = target(standby, "#max-lag=1ms")
    standby.wait_until(lambda: ask(near).ready)
    primary.stop()
    try:
        standby.wait_until(lambda: not ask(near).ready)
        verdict = ask(near)
        assert verdict.cause == "replica-lag"
        assert "it receives nothing from its primary" in verdict.seen
        assert ask(target(standby, "#role=replica")).ready
        # Right after its start, the standby may not know of any transaction.
        standby.stop()
        standby.start()
        standby.wait_until(lambda: ask(target(standby)).ready)
        verdict = ask(target(standby, "#max-lag=1h"))
        assert verdict.ready or verdict.cause == "replica-lag"
    finally:
        primary.start()
    primary.wait_until(primary.answers)
    # The standby reconnects. Nobody has written in the meantime, so it does not lag behind.
    standby.wait_until(lambda: ask(near).ready)
    assert ask(target(standby)).ready


def test_hot_standby_off(pair: Pair, ask: Ask) -> None:
    """If `hot_standby` is off, a standby accepts no clients. The hint shows how to change that."""
    primary, _ = pair
    with primary.standby("hot_standby = off", awaited=False) as standby:
        standby.wait_until(lambda: "Hot standby mode is disabled" in ask(target(standby)).seen)
        for text in (target(standby), f"postgresql://{standby.address}"):
            verdict = ask(text)
            assert verdict.cause == "starting"
            assert "57P03: the database system is not accepting connections" in verdict.seen
            assert "hot_standby=on" in verdict.hint
        assert not works(target(standby))


def test_promotion(gate: Callable[..., Gate], ask: Ask) -> None:
    """A gate that waits for a primary opens when the standby is promoted."""
    with PostgreSQL() as primary:
        make_accounts(primary)
        with primary.standby(QUICK) as standby:
            waiting = gate(target(standby, "#role=primary"))
            waiting.wait_output("read-only")
            assert not takes_writes(standby)
            primary.stop()
            assert waiting.running()
            assert standby.sql("SELECT pg_promote()") == [(True,)]
            assert waiting.wait().status == 0
            assert takes_writes(standby)
            assert ask(target(standby, "#role=replica")).cause == "not-ready"
