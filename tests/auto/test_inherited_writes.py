"""Beside `auto`, a target that asks for more never checks less."""

import pytest

from harness.process import call
from service_precheck.core.causes import Cause
from service_precheck.core.runtime import Caller
from service_precheck.core.verdict import Verdict
from service_precheck.reading import expanded, parse_all
from service_precheck.targets.groups import leaves
from tests.auto.simulated import CREATABLE, DB, FULL, READ_ONLY, outcome
from tests.discovery.examples import PG, SHOP, nodes, variables
from tests.engine.simulated import DOWN

CACHE = "REDIS_URL=redis://cache"
REPORTS = f"{DB} | REPORTS_DB_URL=postgres://a:b@olap/shop"


def asks(settings, *targets):
    return any(leaf.expects_writes for node in nodes(settings, *targets) for leaf in leaves(node))


@pytest.mark.parametrize(
    ("settings", "target"),
    [
        *((DB, f"env(DATABASE_URL)#{option}") for option in ("column=a.b", "tls=prefer", "name=a")),
        (DB, "env(DATABASE_URL)#user=owner#password-env=DATABASE_URL"),
        (DB, f"{SHOP}#table=orders"),
        (DB, "any(env(DATABASE_URL)#table=a, env(DATABASE_URL)#table=b)"),
        (PG, "env(DB_HOST)#database=shop"),
        (PG, "postgresql://env(DB_USER):env(DB_PASSWORD)@env(DB_HOST)/shop#table=orders"),
        (f"{DB} | DB_HOST=db", "env(DATABASE_URL)#table=orders"),
        (CACHE, "env(REDIS_URL)#key=warm"),
        (CACHE, "redis://cache#key=warm"),
        (CACHE, "cache:6379"),
        ("DB_URL=postgres://app:pw@db,cache/shop", "env(DB_URL)#table=orders"),
        ("DB_HOST=db | DB_USER=app | DB_PASSWORD=pw", "env(DB_HOST)#database=shop"),
    ],
)
def test_it_keeps_the_question(settings, target):
    """Without `auto`, or with one that does not wait for that server, nothing asks."""
    assert len(nodes(settings, "auto", target)) == 1
    assert asks(settings, "auto", target)
    assert not asks(settings, target)
    assert not asks(settings, "auto#ignore=db#ignore=cache", target)
    assert not asks(settings, "auto#optional", target)


@pytest.mark.parametrize(
    ("settings", "targets"),
    [
        (DB, ["env(DATABASE_URL)"]),
        (DB, ["env(DATABASE_URL)", "env(DATABASE_URL)#table=orders"]),
        (DB, ["env(DATABASE_URL)", f"{SHOP}#table=orders"]),
        (CACHE, ["env(REDIS_URL)", "redis://cache/1"]),
        ("REDIS_HOSTS=a,b", ["redis://a", "redis://b"]),
        ("DB_URL=postgres://app:pw@a,b/shop", ["postgres://app:pw@b/shop#table=orders"]),
        (DB, ["env(DATABASE_URL)#role=replica#table=orders"]),
        (DB, ["env(DATABASE_URL)#max-lag=5s"]),
        (DB, [f"{SHOP}#role=read-only"]),
        (DB, ["not(env(DATABASE_URL)#table=lock)"]),
        (CACHE, ["env(REDIS_URL)#link"]),
        (f"READ_{DB}", ["env(READ_DATABASE_URL)#table=orders"]),
        ("DATABASE_URL=postgres://a:b@db-ro/shop", ["env(DATABASE_URL)#table=orders"]),
    ],
)
def test_it_drops_the_question(settings, targets):
    """These are the ways to accept a replica."""
    assert not asks(settings, "auto", *targets)


def test_a_reader_at_the_same_server():
    """Without a replica, both variables often have the same value."""
    targets = ("auto", "env(DATABASE_URL)#table=a", "env(READ_DATABASE_URL)")
    assert asks(f"{DB} | READ_{DB}", *targets)


def test_the_monitor_does_not_ask():
    """A running application still reads."""
    environment = variables(DB)
    written = parse_all([("auto", ""), ("env(DATABASE_URL)#table=a", "")], environment)
    (target,) = expanded(written, environment, Caller.MONITOR).members
    assert not target.expects_writes


@pytest.mark.parametrize(
    ("settings", "verdicts", "targets", "seconds"),
    [
        (CACHE, {"cache": FULL}, ["auto", "env(REDIS_URL)#key=warm"], 60),
        (REPORTS, {"olap": READ_ONLY}, ["auto", "env(REPORTS_DB_URL)#table=a"], 60),
        (DB, {"db": READ_ONLY}, ["auto#timeout=3m", "env(DATABASE_URL)#table=a"], 180),
    ],
)
def test_the_question_has_the_limits_of_auto(settings, verdicts, targets, seconds):
    """Otherwise, an option would keep a healthy application down."""
    assert seconds <= outcome(settings, verdicts, *targets).waited < seconds + 3


@pytest.mark.parametrize(
    ("settings", "verdict", "targets"),
    [
        (DB, READ_ONLY, ["auto", "env(DATABASE_URL)#table=a"]),
        (DB, CREATABLE, ["auto", "env(DATABASE_URL)#table=a"]),
        (DB, Verdict(Cause.MISSING_OBJECT, "no"), ["auto#timeout=3m", "env(DATABASE_URL)#table=a"]),
        (CACHE, FULL, ["auto#required", "env(REDIS_URL)#key=warm"]),
        (CACHE, FULL, ["auto#required", "cache:6379"]),
        ("AMQP_URL=amqp://a:b@db", FULL, ["auto", "env(AMQP_URL)#alarms"]),
        ("MEMCACHED_HOST=db", DOWN, ["auto", "env(MEMCACHED_HOST)#name=a"]),
    ],
)
def test_the_options_allow_no_exception(settings, verdict, targets):
    """The one-minute rule never skips what the user has written."""
    assert outcome(settings, {"db": verdict, "cache": verdict}, *targets).opened_by_hand


def test_explain():
    """It shows the question that the user has not written."""
    done = call("explain", "auto", "env(DATABASE_URL)#table=a", env=variables(DB))
    assert "must also take writes" in done.stdout
