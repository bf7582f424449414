"""The MQTT probe against Mosquitto, compared with the client paho-mqtt."""

import re
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from paho.mqtt.client import Client
from paho.mqtt.enums import CallbackAPIVersion

from harness.attempts import Ask, ask_with, single, verdict_on
from harness.brokers import PASSWORD, USER, Mosquitto
from harness.facts import check_version
from harness.fixtures import Enter
from harness.opening import opened
from harness.process import Gate, need
from harness.tls import Authority
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.system import clock


@contextmanager
def connected(broker: Mosquitto, user: str = USER, password: str = PASSWORD) -> Iterator[Client]:
    """Return a client with a lasting session, after the broker has replied to its login."""
    client = Client(CallbackAPIVersion.VERSION2, "application", clean_session=False)
    client.username_pw_set(user, password)
    client.connect("127.0.0.1", broker.port)
    broker.wait_until(lambda: bool(client.loop()) or client.is_connected())
    yield client
    client.disconnect()


def publishes(client: Client) -> bool:
    """Return True if the broker confirms a message."""
    message = client.publish("orders", qos=1)
    while not message.rc and not client.loop():
        if message.is_published():
            return True
    return False


def works(broker: Mosquitto, user: str = USER, password: str = PASSWORD) -> bool:
    """Return True if a new client can publish."""
    try:
        with connected(broker, user, password) as client:
            return publishes(client)
    except OSError:
        return False


@pytest.mark.smoke
def test_start_and_new_account(tmp_path: Path, enter: Enter) -> None:
    """The gate opens when the client works: once the account exists, and after a restart."""
    broker = Mosquitto(tmp_path)
    target = f"mqtt://late:{PASSWORD}@{broker.place}"
    with Gate("--output=json", target) as gate:
        gate.wait_output('"refused"')
        enter(broker)
        gate.wait_output('"auth-refused"')
        assert not works(broker, "late")
        broker.add_user("late")
        broker.signal(signal.SIGHUP)
        # The broker may lock accounts, so the next login comes only after ten seconds.
        assert gate.wait().status == 0
        assert works(broker, "late")
    broker.stop(signal.SIGKILL)
    with Gate("--output=json", target) as gate:
        gate.wait_output('"refused"')
        broker.start()
        opened(gate, lambda: works(broker, "late"))
    check_version("mqtt", "Mosquitto " + re.findall(r"version (\S+)", broker.log)[0])


def test_wrong_and_missing_logins(tmp_path: Path, enter: Enter, ask: Ask) -> None:
    """A wrong login fails as it does for the client. Only some brokers require a login."""
    broker = enter(Mosquitto(tmp_path)).wait_listening()
    for password in ("wrong", "long" * 5000):
        assert not works(broker, password=password)
        assert ask(f"mqtt://{USER}:{password}@{broker.place}").cause == "auth-refused"
    assert ask(f"mqtt://{broker.place}").cause == "auth-required"
    public = enter(Mosquitto(tmp_path, "allow_anonymous true")).wait_listening()
    assert ask(f"mqtt://{public.place}").ready


def test_leaves_nothing_behind(tmp_path: Path, enter: Enter, ask: Ask) -> None:
    """Each attempt has its own ID and no will, disconnects cleanly, and leaves no session."""
    lines = ("persistence true", f"persistence_location {tmp_path}/")
    broker = enter(Mosquitto(tmp_path, *lines)).wait_listening()
    for _ in range(3):
        assert ask(f"mqtt://{USER}:{PASSWORD}@{broker.place}").ready
    broker.wait_until(lambda: len(set(re.findall(r"DISCONNECT from (\w+)", broker.log))) == 3)
    broker.wait_until(lambda: broker.log.count("DISCONNECT from") == 6)
    assert broker.log.count("No will message specified") == 6
    assert works(broker)
    broker.stop()
    sessions = (tmp_path / "mosquitto.db").read_bytes()
    assert b"application" in sessions
    assert b"precheck" not in sessions


@pytest.mark.parametrize(
    ("by_user", "user", "survives"),
    [("false", USER, True), ("true", "gate", True), ("true", USER, False)],
)
def test_displacement(by_user: str, user: str, survives: bool, tmp_path: Path, ask: Ask) -> None:
    """A client stays connected, unless the broker takes a shared user's name as the ID."""
    broker = Mosquitto(tmp_path, f"use_username_as_clientid {by_user}")
    broker.add_user("gate")
    with broker, connected(broker.wait_listening()) as client:
        assert ask(f"mqtt://{user}:{PASSWORD}@{broker.place}").ready
        assert publishes(client) == survives


@pytest.fixture
def by_user(tmp_path: Path, enter: Enter) -> Mosquitto:
    """Return a broker that takes the user's name as the client's ID."""
    broker = Mosquitto(tmp_path, "use_username_as_clientid true")
    broker.add_user("sensor")
    return enter(broker).wait_listening()


@pytest.mark.smoke
@pytest.mark.parametrize("qos", [1, 2])
@pytest.mark.parametrize("target", ["auto", "env(MQTT_URL)", "mqtt://app:env(PW)@env(PLACE)"])
def test_queued_messages_stay(target: str, qos: int, by_user: Mosquitto) -> None:
    """The application gets the messages that arrived while it was away."""

    def client(program: str, user: str, *more: str, lines: str = "") -> str:
        login = ("-p", str(by_user.port), "-u", user, "-P", PASSWORD, "-q", str(qos), "-t", "a")
        command = (need(program, "mosquitto-clients"), *login, *more)
        return subprocess.run(command, input=lines, capture_output=True, text=True).stdout

    subscriber = ("mosquitto_sub", USER, "-c", "-i", USER)
    client(*subscriber, "-E")
    client("mosquitto_pub", "sensor", "-l", lines="1\n2\n3\n4\n5\n")
    url = f"mqtt://{USER}:{PASSWORD}@{by_user.place}"
    assert ask_with(target, MQTT_URL=url, PW=PASSWORD, PLACE=by_user.place).ready
    assert client(*subscriber, "-C", "5", "-W", "30").split() == list("12345")


@pytest.mark.parametrize("target", ["auto", "auto#login"])
def test_auto_sends_no_login(target: str, by_user: Mosquitto) -> None:
    """A running replica stays connected, and the gate says what it has not checked."""
    with connected(by_user) as client:
        verdict = ask_with(target, MQTT_URL=f"mqtt://{USER}:{PASSWORD}@{by_user.place}")
        assert publishes(client)
    assert verdict.ready
    assert "does not log in" in verdict.warning


def test_only_one_login_into_a_shared_session(by_user: Mosquitto) -> None:
    """A monitor does not disconnect its application at each probe."""
    target, states = single(f"mqtt://{USER}:{PASSWORD}@{by_user.place}", {}), {}
    survived = []
    for _ in range(3):
        with connected(by_user) as client:
            attempt = Attempt(clock.monotonic() + 30, Shared())
            attempt.states = states
            assert "its own user" in verdict_on(target, attempt).warning
            survived.append(publishes(client))
    assert survived == [False, True, True]


def test_tls(tmp_path: Path, authority: Authority, ask: Ask) -> None:
    """The gate checks the broker's certificate, and logs in with its own."""
    line, own = "use_identity_as_username true", authority.client()
    with Mosquitto(tmp_path, line, certificate=authority.issue(), demand=authority) as broker:
        target = f"mqtts://{broker.wait_listening().place}"
        assert ask(f"{target}#ca={authority.file}#cert={own.chain}#key={own.key}").ready
        assert ask(f"{target}#ca={authority.file}").cause == "tls-client-cert"
        assert ask(target).cause == "tls-untrusted"
        assert "mqtts://" in ask(f"mqtt://{broker.place}").hint
