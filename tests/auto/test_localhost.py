"""A server at `localhost` may be a sidecar, may start later, or may be a framework's default."""

import math
import socket

import pytest

from harness.ports import free_port
from harness.process import call
from service_precheck.auto.planning import localhost
from service_precheck.core.causes import Cause
from service_precheck.core.runtime import Caller
from service_precheck.core.verdict import Verdict
from service_precheck.discovery.servers.addresses import Address
from service_precheck.reading import expanded, parse_all
from service_precheck.system import environment
from tests.auto.simulated import DB, outcome
from tests.discovery.examples import LOGIN, nodes, variables
from tests.engine.simulated import DOWN

WITH_PASSWORD, WITHOUT = "REDIS_URL=redis://:pw@localhost", "REDIS_HOST=localhost"
POD = "KUBERNETES_SERVICE_HOST=10.96.0.1"
REFUSED_LOGIN = Verdict(Cause.AUTH_REFUSED, "refuses the login")
PLACES = [("machine", True), ("container", True), ("pod", True), ("pod", False)]


@pytest.fixture
def settings_in(monkeypatch):
    """Return a function that moves the gate to a runtime, and returns the variables for it."""

    def move(runtime, setting, *, is_closed):
        monkeypatch.setattr(localhost, "is_closed", lambda _: is_closed)
        monkeypatch.setattr(environment, "CONTAINER_FILES", (__file__,) * (runtime != "machine"))
        return f"{setting} | {POD}" if runtime == "pod" else setting

    return move


def waited(settings, verdicts, *targets, has_command):
    ended = outcome(settings, verdicts, *targets, has_command=has_command)
    return math.inf if ended.opened_by_hand else ended.waited


@pytest.mark.parametrize(
    ("setting", "target", "seconds"),
    [
        (WITH_PASSWORD, "auto", (math.inf, math.inf, 60, 0)),
        (WITHOUT, "auto", (60, 0, 0, 0)),
        (WITH_PASSWORD, "auto#required", (math.inf, math.inf, math.inf, 0)),
        (WITHOUT, "auto#required", (math.inf, math.inf, 0, 0)),
    ],
)
def test_a_closed_port(setting, target, seconds, settings_in):
    """An init container never waits for a server that its pod may start later."""
    found = []
    for runtime, has_command in PLACES:
        settings = settings_in(runtime, f"{DB} | {setting}", is_closed=True)
        found.append(waited(settings, {"localhost": DOWN}, target, has_command=has_command))
    assert found == pytest.approx(seconds, abs=2)


@pytest.mark.parametrize("setting", [WITH_PASSWORD, WITHOUT])
@pytest.mark.parametrize(("runtime", "has_command"), PLACES)
def test_an_open_port(setting, runtime, has_command, settings_in):
    """The gate checks it like any other server, even if the port closes later."""
    settings = settings_in(runtime, f"{DB} | {setting}", is_closed=False)
    verdicts = {"localhost": lambda time: DOWN if time else Verdict(Cause.STARTING, "is loading")}
    assert waited(settings, verdicts, has_command=has_command) == math.inf


def test_a_database_of_unknown_kind(settings_in):
    """MySQL's closed port does not excuse a wrong password at PostgreSQL's."""
    settings = settings_in("pod", f"DB_HOST=localhost | {LOGIN}", is_closed=False)
    assert waited(settings, {5432: REFUSED_LOGIN, 3306: DOWN}, has_command=True) == math.inf
    assert waited(settings, {"localhost": DOWN}, has_command=True) == pytest.approx(60, abs=2)


def test_a_list_with_this_pod(settings_in):
    """The pod may be a member of that cluster."""
    assert not nodes(
        settings_in("pod", "KAFKA_BROKERS=localhost:9092,b:9092", is_closed=False), "auto"
    )


def test_the_note(settings_in):
    """The gate says what it has left out. `explain` does not try the port."""
    env = variables(settings_in("pod", WITHOUT, is_closed=True))
    assert "skipped REDIS_HOST: it names this pod" in call("check", env=env).stderr
    assert "may go on without it" in call("explain", env=env).stdout


@pytest.mark.slow
@pytest.mark.parametrize("host", ["localhost", "127.0.0.1"])
def test_real_ports(host):
    """Only a listener counts."""
    with socket.create_server(("127.0.0.1", free_port())) as listener:
        address = Address(host, listener.getsockname()[1])
        assert not localhost.is_closed(address)
    assert localhost.is_closed(address)


@pytest.mark.parametrize(("runtime", "count"), [("container", 1), ("pod", 0)])
@pytest.mark.parametrize("caller", [Caller.MONITOR, Caller.CHECK])
def test_the_monitor_and_check(caller, runtime, count, settings_in):
    """They must notice that a container's own Redis is down."""
    env = variables(settings_in(runtime, WITHOUT, is_closed=True))
    assert len(expanded(parse_all([("auto", "")], env), env, caller).members) == count


@pytest.mark.parametrize(("runtime", "helps"), [("container", True), ("pod", False)])
def test_the_note_has_a_remedy(runtime, helps, settings_in):
    """In a pod, `auto#required` would not help, so the note does not offer it there."""
    env = variables(settings_in(runtime, WITHOUT, is_closed=True))
    note, *_ = expanded(parse_all([("auto", "")], env), env, Caller.GATE_WITH_COMMAND).notes
    assert "nothing listens" in note
    assert ("auto#required" in note) is helps
