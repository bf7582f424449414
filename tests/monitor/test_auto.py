"""The servers of `auto` in the monitor: their severity, their names and their logins."""

from unittest.mock import patch

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.runtime import Caller
from service_precheck.core.verdict import Verdict
from service_precheck.engine import session
from service_precheck.monitor.health import Health, Status
from service_precheck.monitor.watcher import Watcher
from service_precheck.reading import expanded, parse_all
from service_precheck.system import clock
from service_precheck.targets.groups import leaves
from tests.discovery.examples import LOGIN, SHOP, variables
from tests.engine.simulated import DOWN, UP, Simulation

DB = f"DATABASE_URL={SHOP}"
NO_NAME = Verdict(Cause.NAME_NOT_FOUND, "no such name")


def root_for(settings, *targets):
    environment = variables(settings)
    written = parse_all([(text, "") for text in targets or ["auto"]], environment)
    return expanded(written, environment, Caller.MONITOR)


def health(settings, verdicts, target="auto"):
    """Return the results after a simulated minute. `verdicts` has those of some hosts."""
    return watched(root_for(settings, target), lambda found, _: verdicts.get(found.host, UP), 60.0)


def watched(root, attempt, seconds):
    probe = patch.object(session, "probe", attempt)
    with Simulation() as sim, probe, patch("service_precheck.monitor.watcher.Workers") as workers:
        workers.return_value = sim
        watcher = Watcher(root, 10.0, lambda _: None, lambda _: None, Health())
        sim.at(seconds, watcher.close)
        watcher.run()
        return watcher.health()


@pytest.mark.parametrize(
    ("settings", "verdicts", "severity"),
    [
        (DB, {"db": DOWN}, "outage"),
        (f"{DB} | REDIS_HOST=cache", {"cache": DOWN}, "outage"),
        (f"{DB} | REDIS_HOST=cache", {"db": NO_NAME}, "outage"),
        ("REDIS_HOST=cache", {"cache": NO_NAME}, "outage"),
        (f"{DB} | REDIS_HOST=old", {"old": NO_NAME}, "minor"),
        (f"{DB} | MEMCACHED_HOST=cache", {"cache": DOWN}, "minor"),
    ],
)
def test_the_severity(settings, verdicts, severity):
    """The replica stays ready in any case, and only a minor dependency is called optional."""
    found = health(settings, verdicts)
    (down,) = [dependency for dependency in found.dependencies if not dependency.is_up]
    assert found.severity == severity
    assert found.status == Status.WARN
    assert down.is_optional == (severity == "minor")


@pytest.mark.parametrize(
    ("more", "severity"), [("DB_CONNECTION=sqlite", "minor"), ("A=1", "outage")]
)
def test_a_sidecar_that_never_starts(more, severity):
    """The only server may be a leftover only beside SQLite."""
    settings = f"KUBERNETES_SERVICE_HOST=10.96.0.1 | REDIS_URL=redis://:pw@localhost | {more}"
    assert health(settings, {"localhost": DOWN}).severity == severity


def test_the_options():
    """The user can say that the application needs all servers, or none."""
    assert health(DB, {"db": DOWN}, "auto#required").status == Status.FAIL
    assert health(DB, {"db": DOWN}, "auto#optional").severity == "minor"


@pytest.mark.parametrize("settings", ["A=1", "DB_HOST=$(PG_HOST)"])
def test_no_server_is_not_an_error(settings):
    """The monitor must not keep its application down."""
    assert not root_for(settings).members


@pytest.mark.parametrize(
    ("settings", "names"),
    [
        ("REDIS_URL=redis://:tulip7@cache:6379/0", ["cache"]),
        (f"DB_HOST=db.shop.svc | {LOGIN}", ["db"]),
        ("REDIS_URL=redis://10.0.0.7", ["10.0.0.7"]),
        ("A_URL=redis://cache.a | B_URL=redis://cache.b", ["cache.a", "cache.b"]),
        ("A_URL=redis://one | B_URL=postgres://one", ["one:6379", "one:5432"]),
        (f"A_URL={SHOP} | B_URL=postgres://app:pw@db/logs", ["db/shop", "db/logs"]),
        (f"A_URL={SHOP} | B_URL=postgres://owner:other@db/shop", ["A_URL", "B_URL"]),
    ],
)
def test_the_names(settings, names):
    """Each is the shortest one that no other server could have."""
    assert [node.name for node in root_for(settings).members] == names


@pytest.mark.parametrize(
    ("settings", "logs_in"),
    [
        (DB, ["postgresql"]),
        ("REDIS_URL=redis://:pw@cache", ["redis"]),
        ("MONGO_URL=mongodb://app:pw@docs", ["mongodb"]),
        (f"DB_HOST=db | {LOGIN}", ["postgresql", "mysql"]),
        ("MONGO_URL=mongodb://app:pw@docs/?authMechanism=PLAIN&tls=true", []),
        ("DATABASE_URL=mysql://app:pw@db/shop", ["mysql"]),
        ("AMQP_URL=amqp://app:pw@mq", []),
    ],
)
def test_it_logs_in_where_that_is_safer(settings, logs_in):
    """Elsewhere, it needs a written `#login`. It never asks about writes."""
    targets = list(leaves(root_for(settings)))
    assert [target.scheme.name for target in targets if target.has_credentials()] == logs_in
    assert not any(target.expects_writes for target in targets)
    assert all(target.has_credentials() for target in leaves(root_for(settings, "auto#login")))


@pytest.mark.parametrize(
    ("target", "expected"),
    [
        ("auto", [0, 600, 1200]),
        ("env(DATABASE_URL)#optional", [0, 600, 1200]),
        ("auto#required", [0, 10, 30, 70, 670, 1270]),
        ("env(DATABASE_URL)", [0, 10, 30, 70, 670, 1270]),
    ],
)
def test_refused_logins_at_mysql(target, expected):
    """fail2ban never sees five in ten minutes. Only a replica that is not ready retries sooner."""
    times = []

    def refused(*_):
        times.append(clock.monotonic())
        return Verdict(Cause.AUTH_REFUSED, "access denied")

    found = watched(root_for("DATABASE_URL=mysql://app:pw@db/shop", target), refused, 1500.0)
    assert [round(time - times[0]) for time in times] == expected
    assert "only after 10 min" in found.dependencies[0].state.verdict.hint
