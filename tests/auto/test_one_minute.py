"""The gate holds for each server, except where a healthy application looks the same."""

import pytest

from service_precheck.auto.planning.writers import Writes
from service_precheck.auto.probes.procedure import plan_of
from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine.gate import LATE_RESTART_SECONDS
from service_precheck.engine.state import ExitStatus
from service_precheck.report import words
from service_precheck.report.termination import TerminationLog
from service_precheck.system import environment
from service_precheck.targets.groups import leaves
from tests.auto.simulated import (
    CREATABLE,
    DB,
    FULL,
    MISSING,
    NO_NAME,
    READ_ONLY,
    SILENT,
    outcome,
)
from tests.discovery.examples import LOGIN, SHOP, nodes
from tests.engine.simulated import DOWN, UP

NO_FILE = Verdict(Cause.LOCAL, "lacks the file", client_may_fix=True)
EXCEPTIONS = [
    (f"{DB} | NATS_URL=nats://old", {"old": NO_NAME}, "leftover"),
    (f"{DB} | KAFKA_BROKERS=a:9092,b:9092", {9092: NO_NAME}, "leftover"),
    (f"{DB} | REDIS_HOST=old | REDIS_PASSWORD=", {"old": NO_NAME}, "leftover"),
    (f"{DB} | REDIS_HOST=old | REDIS_PASSWORD=null", {"old": NO_NAME}, "leftover"),
    (f"{DB} | REDIS_HOST=127.0.0.1", {"127.0.0.1": DOWN}, "leftover"),
    ("DB_CONNECTION=sqlite | REDIS_HOST=old", {"old": NO_NAME}, "leftover"),
    ("DB_HOST=/run/postgresql | REDIS_HOST=old", {"old": NO_NAME}, "leftover"),
    (DB, {"db": CREATABLE}, "may create the database"),
    (DB, {"db": lambda time: SILENT if time else CREATABLE}, "may create the database"),
    (f"DB_HOST=db | {LOGIN}", {5432: CREATABLE, 3306: DOWN}, "may create the database"),
    ("REDIS_URL=redis://cache", {"cache": FULL}, "a worker"),
    (f"{DB}?sslmode=verify-ca&sslrootcert=/ca", {"db": NO_FILE}, "write that file"),
    ("MEMCACHED_HOST=cache", {"cache": DOWN}, "Memcached"),
    (f"{DB} | REPORTS_DB_URL=postgres://a:b@olap/shop", {"olap": READ_ONLY}, "a replica"),
    (f"{DB} | LEGACY_DB_URL=mysql://a:b@olap/shop", {"olap": READ_ONLY}, "a replica"),
]


@pytest.mark.parametrize(("settings", "verdicts", "reason"), EXCEPTIONS)
def test_it_goes_on_after_a_minute(settings, verdicts, reason, tmp_path):
    """The log and the termination message say why."""
    ended = outcome(settings, verdicts)
    (skipped,) = ended.started_without
    assert 60 <= ended.waited < 63
    assert reason in words.reason(skipped)
    (path := tmp_path / "message").touch()
    TerminationLog(str(path)).end(ended)
    assert reason in path.read_text()


@pytest.mark.parametrize(("settings", "verdicts", "_"), EXCEPTIONS)
def test_required_allows_no_exception(settings, verdicts, _):
    """Neither does `check`, which probes once."""
    assert outcome(settings, verdicts, "auto#required").opened_by_hand
    assert outcome(settings, verdicts, once=True).status is ExitStatus.FAILED


@pytest.mark.parametrize(
    ("settings", "verdicts"),
    [
        (DB, {"db": DOWN}),
        (DB, {"db": MISSING}),
        (DB, {"db": SILENT}),
        (DB, {"db": READ_ONLY}),
        (f"{DB} | REDIS_HOST=cache", {"cache": DOWN}),
        (f"{DB} | REDIS_HOST=cache", {"cache": FULL.replace(client_may_fix=False)}),
        (f"{DB} | REDIS_HOST=cache", {"db": NO_NAME}),
        (f"{DB} | REDIS_URL=redis://:pw@cache", {"cache": NO_NAME}),
        (f"{DB} | REDIS_HOST=cache", {"cache": lambda time: DOWN if time < 5 else NO_NAME}),
        (f"{DB} | REDIS_URL=redis://:pw@localhost", {"localhost": DOWN}),
        ("REDIS_HOST=localhost", {"localhost": DOWN}),
        (f"{DB} | KAFKA_BROKERS=a:9092,b:9092", {"a": NO_NAME, "b": DOWN}),
        (f"{DB} | KAFKA_BROKERS=mq:9092 | KAFKA_SASL_PASSWORD=pw", {"mq": NO_NAME}),
        (f"{DB} | REDIS_HOST=cache", {"cache": Verdict(Cause.RESOLVER_TIMEOUT, "no reply")}),
        ("REDIS_HOST=cache", {"cache": NO_NAME}),
        ("REDIS_HOST=cache | NATS_URL=nats://mq", {"cache": NO_NAME, "mq": NO_NAME}),
        (f"{DB} | REPORTS_DB_URL=postgres://a:b@olap/shop", {"db": READ_ONLY}),
        (f"SHOP_DB_URL={SHOP} | REDIS_HOST=cache", {"db": READ_ONLY}),
        (f"SHOP_DB_URL={SHOP} | READ_DB_URL=postgres://a:b@olap/shop", {"db": READ_ONLY}),
        (f"A_DB_URL={SHOP} | B_DB_URL=postgres://a:b@olap/shop", {5432: READ_ONLY}),
    ],
)
def test_it_holds(settings, verdicts, monkeypatch):
    """Each of these states is close to an exception."""
    monkeypatch.setattr(environment, "CONTAINER_FILES", ())
    assert outcome(settings, verdicts).opened_by_hand


def test_a_withheld_password_counts():
    """The setting is not a leftover, even if the gate sends nothing."""
    settings, verdicts = f"{DB} | REDIS_HOST=cache", {"db": NO_NAME}
    assert outcome(settings, verdicts, "auto#login=false").opened_by_hand
    assert outcome(f"{settings} | DB_SSLMODE=require", verdicts).opened_by_hand


@pytest.mark.parametrize(
    ("settings", "verdicts"),
    [
        (DB, {"db": lambda time: DOWN if time < 91 else CREATABLE}),
        (DB, {"db": lambda time: DOWN if 50 < time < 91 else CREATABLE}),
        (f"{DB} | NATS_URL=nats://old", {"old": NO_NAME, "db": lambda t: DOWN if t < 91 else UP}),
    ],
)
def test_the_minute_begins_with_the_state(settings, verdicts):
    """A Job may be about to create the database, however long its server took."""
    assert 151 <= outcome(settings, verdicts).waited < 155


def late_api(time):
    return DOWN if time < 91 else UP


def test_a_server_that_fails_late():
    """The last check finds it after a long wait for something else."""
    verdicts = {"api": late_api, "cache": lambda t: UP if t < 80 else DOWN}
    assert outcome("REDIS_HOST=cache", verdicts, "auto", "api:80").opened_by_hand


def test_a_skipped_server_blocks_again_in_another_state():
    """The gate is still waiting for another target when the server goes down."""
    verdicts = {
        "api": late_api,
        "db": lambda t: DOWN if t > 80 else CREATABLE,
    }
    assert outcome(DB, verdicts, "auto", "api:80").opened_by_hand


@pytest.mark.parametrize(
    "verdict",
    [
        Verdict(Cause.NOT_READY, "is new", awaits_cluster=True),
        Verdict(Cause.NO_QUORUM, "is alone"),
        SILENT,
    ],
)
def test_a_port_of_a_new_cluster(verdict):
    """The Job that forms the cluster waits for such a port. `auto` finds only its clients."""
    ended = outcome("A=1", {"mongo": verdict}, "mongo:27017")
    assert ended.started_without[0].skip_reason
    assert 60 <= ended.waited < 63
    assert outcome("MONGO_HOST=mongo", {"mongo": verdict}).opened_by_hand
    assert outcome("A=1", {"mongo": DOWN}, "mongo:27017").opened_by_hand


@pytest.mark.parametrize("target", ["auto", "env(DATABASE_URL)"])
def test_it_restarts_for_an_address_that_may_be_corrected(target):
    """An application without a gate would crash, and read the Secret again."""
    ended = outcome(DB, {"db": NO_NAME}, target, is_restarted=True)
    assert ended.status is ExitStatus.RESTART
    assert LATE_RESTART_SECONDS <= ended.waited < LATE_RESTART_SECONDS + 5
    assert "the settings for postgresql://" in words.sentence(ended)
    # An outage must not use up the retries of a Job.
    assert outcome(DB, {"db": NO_NAME}, target, is_in_pod=True).opened_by_hand


@pytest.mark.parametrize(
    ("target", "verdict"),
    [("db:5432", NO_NAME), ("env(DATABASE_URL)", Verdict(Cause.MIGRATION_PENDING, "is behind"))],
)
def test_it_does_not_restart_if_no_variable_is_in_doubt(target, verdict):
    """The target has no variable, or its login works."""
    assert outcome(DB, {"db": verdict}, target, is_restarted=True).opened_by_hand


def test_two_databases_share_the_pace_of_one_account():
    """Together, their first five logins come no faster than those of a restarting application."""
    times = []
    refused = Verdict(Cause.AUTH_REFUSED, "refuses the login")
    settings = "A_URL=mysql://app:pw@db/a | B_URL=mysql://app:pw@db/b"
    outcome(settings, {"db": lambda time: times.append(time) or refused})
    assert times[:5] == pytest.approx([0, 0, 30, 70, 150])


@pytest.mark.parametrize(
    ("settings", "writes"),
    [
        (DB, Writes.YES),
        ("PGHOST=db", Writes.YES),
        ("SHOP_PRIMARY_DB_HOST=db", Writes.YES),
        ("DB_READ_WRITE_HOST=db", Writes.YES),
        ("DB_HOST=db.standby.svc", Writes.YES),
        ("DB_HOST=db | DB_READ_HOST=db", Writes.YES),
        (f"{DB}?target_session_attrs=read-write", Writes.YES),
        (f"{DB}?target_session_attrs=any", Writes.YES),
        (f"REPORTS_DB_URL={SHOP}", Writes.PERHAPS),
        (f"DATABASE_URL_2={SHOP}", Writes.PERHAPS),
        (f"READ_DATABASE_URL={SHOP}", Writes.NO),
        ("REDIS_REPLICA_HOST=cache", Writes.NO),
        ("DB_HOST=db-ro", Writes.NO),
        ("DB_HOST=shop.reader.postgres.database.azure.com", Writes.NO),
        ("DB_HOST=shop.writer.postgres.database.azure.com", Writes.YES),
        ("DB_HOST=shop-r.shop.svc", Writes.NO),
        ("DB_HOST=shop.cluster-ro-abc.eu-west-1.rds.amazonaws.com", Writes.NO),
        (f"{DB}?target_session_attrs=prefer-standby", Writes.NO),
        (f"{DB}?options=-c%20default_transaction_read_only%3Don", Writes.NO),
        ("MONGO_URL=mongodb://a:b@docs/?readPreference=secondary", Writes.NO),
    ],
)
def test_the_marks_of_a_replica(settings, writes):
    """`env(NAME)` never asks about writes."""
    (found,) = nodes(settings, "auto")
    (named,) = nodes(settings, f"env({settings.partition('=')[0]})")
    assert {target.expects_writes for target in leaves(found)} == {writes is not Writes.NO}
    assert {plan_of(target).is_main for target in leaves(found)} == {writes is Writes.YES}
    assert not any(target.expects_writes for target in leaves(named))


@pytest.mark.parametrize(
    ("other", "count"),
    [
        ("READ_DATABASE_URL=postgres://app:pw@old/shop", 1),
        ("DB_HOST=old:5432", 0),
        ("PG_HOST=old | PG_USER=app | PG_PASSWORD=pw | PG_DB=other", 0),
        ("SHOP_DB_HOST=old", 0),
    ],
)
def test_a_list_of_hosts_outlasts_a_failover(other, count):
    """Another setting that names only the old primary does not shorten the list."""
    settings = f"DB_URL=postgres://app:pw@old,db/shop?target_session_attrs=read-write | {other}"
    writer, *readers = nodes(settings, "auto")
    assert [target.host for target in leaves(writer)] == ["old", "db"]
    assert not any(reader.expects_writes for reader in readers)
    assert len(readers) == count


@pytest.mark.parametrize(
    "url",
    ["MONGO_REPLICA_SET_URL=mongodb://old,db", "A=mongodb://old,db/?readPreference=secondary"],
)
def test_a_replica_set_outlasts_a_failover(url):
    """The driver finds the new primary, wherever it prefers to read."""
    (found,) = nodes(f"MONGO_HOST=old | {url}", "auto")
    assert {host for target in leaves(found) for host, _ in target.hosts} == {"old", "db"}


def test_a_list_for_readers_cannot_replace_the_primary():
    """The gate waits for the primary, even if another member of the list answers."""
    writer, readers = nodes("PG_HOST=db | PG_READ_HOST=db,db2", "auto")
    assert (writer.host, writer.expects_writes) == ("db", True)
    assert [target.host for target in leaves(readers)] == ["db", "db2"]


@pytest.mark.parametrize(("target", "waited"), [("auto#never-locks", 13), ("auto", 30)])
def test_a_late_user_where_nothing_locks(target, waited):
    """The option of `auto` applies to each server."""
    refused = Verdict(Cause.AUTH_REFUSED, "refuses the login")
    ended = outcome(DB, {"db": lambda time: UP if time > 12 else refused}, target)
    assert waited - 1 <= ended.waited <= waited
