"""A hint proposes to start without a server only if the application may be able to."""

import pytest

from harness.attempts import verdict_on
from service_precheck.core.runtime import Caller
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.reading import expanded, parse_all
from service_precheck.system import clock
from service_precheck.targets.groups import leaves
from tests.discovery.examples import variables

DEAD = "postgres://app:pw@127.0.0.1:1/shop"


def hint(settings, *targets, caller=Caller.GATE):
    """Return the hint for the first setting, whose port is closed."""
    environment = variables(settings)
    written = parse_all([(text, "") for text in ("auto", *targets)], environment)
    found = leaves(expanded(written, environment, caller))
    (target,) = (target for target in found if next(iter(environment)) in target.found_in)
    verdict = verdict_on(target, Attempt(clock.monotonic() + 5, Shared()))
    assert verdict.cause == "refused"
    return verdict.hint


@pytest.mark.parametrize(
    ("more", "is_offered"),
    [
        ("A=1", False),
        ("REDIS_HOST=kv | ELASTICSEARCH_URL=http://search:9200", False),
        ("READ_DATABASE_URL=postgres://app:pw@replica/shop", False),
        ("OTHER_URL=postgres://app:pw@127.0.0.1:1/other", False),
        ("MONGO_URL=mongodb://docs", True),
        ("DB_CONNECTION=sqlite", True),
    ],
)
def test_the_only_database(more, is_offered):
    """Replicas, caches and further databases on the same server cannot replace it."""
    assert ("auto#ignore=DATABASE_URL" in hint(f"DATABASE_URL={DEAD} | {more}")) == is_offered


@pytest.mark.parametrize(("more", "is_offered"), [("A=1", False), ("PGHOST=db", True)])
def test_a_database_over_http(more, is_offered):
    """It may be the only one, too."""
    assert ("#ignore=" in hint(f"CLICKHOUSE_URL=http://127.0.0.1:1 | {more}")) == is_offered


def test_a_written_database_counts():
    """The dead one may then be a leftover."""
    settings = f"OLD_URL={DEAD} | DATABASE_URL=postgres://app:pw@db/shop"
    assert "auto#ignore=OLD_URL" in hint(settings, "env(DATABASE_URL)#table=orders")


def test_the_monitor_offers_no_way_to_start():
    """Its application is running, so its page and its log need the usual remedy."""
    settings = "REDIS_URL=redis://127.0.0.1:1"
    assert "auto#ignore=REDIS_URL" in hint(settings)
    assert hint(settings, caller=Caller.MONITOR) == ""
