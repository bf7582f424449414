"""If the gate cannot or will not log in, it checks the server without credentials.

The protocols' folders test the same rule with real servers.
"""

import json
from collections.abc import Iterator

import pytest

from harness.attempts import Ask, verdict_on
from harness.process import Gate
from harness.sockets import Connection, Server
from service_precheck import check
from service_precheck.integrations.django.writes import noticing_writes
from service_precheck.monitor import status_page
from service_precheck.monitor.health import Condition, Dependency, Health
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.reading import parse
from service_precheck.report import results
from service_precheck.system import clock
from service_precheck.targets.groups import leaves

CLEAR_TEXT = b"R\0\0\0\x08\0\0\0\x03"
GSSAPI = b"R\0\0\0\x08\0\0\0\x07"
OAUTH = b"R\0\0\0\x15\0\0\0\x0aOAUTHBEARER\0\0"
STARTING = b"E\0\0\0\x16C57P03\0Mstarting\0\0"


def postgresql(to_app: bytes, to_others: bytes = CLEAR_TEXT) -> Server:
    """Return a server without TLS that has one reply for the user `app`, and one for the others."""

    def behave(connection: Connection) -> None:
        connection.read()
        connection.write(b"N")
        connection.write(to_app if b"user\0app\0" in connection.read() else to_others)
        connection.read()

    return Server(behave)


@pytest.fixture
def url() -> Iterator[str]:
    """The URL of a server that asks for the password in clear text, and must never get it."""
    with postgresql(CLEAR_TEXT) as server:
        yield f"postgresql://app:tulip7@{server.address}/shop"
    assert not any(b"tulip7" in client.received for client in server.connections)


@pytest.mark.parametrize("form", ["{}", "any({}, 127.0.0.1:1)"])
def test_every_result_shows_the_unchecked_login(url: str, form: str) -> None:
    """The library, the JSON and the status page do not claim more than the gate has checked."""
    outcome = check(form.format(url))
    (state,) = outcome.states
    assert state.ready
    assert state.login_unchecked
    assert '"login_unchecked": true' in json.dumps(results.document(outcome))
    page = status_page.render(Health((Dependency(state, condition=Condition.UP),)))
    assert "(login not checked)" in page
    assert "requires the password in clear text" in page


@pytest.mark.slow
def test_the_gate_warns_once(url: str) -> None:
    """The warning shows how to make the gate log in."""
    with Gate("--output", "json", f"{url}#successes=3") as gate:
        result = gate.wait()
    events = [json.loads(line) for line in result.stdout.splitlines()]
    (warning,) = filter(None, (event.get("warning") for event in events))
    assert "#tls=off" in warning
    assert events[-2]["login_unchecked"]
    assert result.status == 0


@pytest.mark.parametrize(
    "more",
    [
        *("#role=primary", "#max-lag=1s", "#table=a", "#column=a.b", "#privilege=create"),
        *(
            "#extension=vector",
            "#migration-tool=rails#migration=1",
            "#query=SELECT 1",
            "?target_session_attrs=primary",
        ),
        *("#on-auth-refused=fail", "?sslmode=require", "#channel-binding", "?require_auth=md5"),
    ],
)
def test_no_fallback_if_the_target_asks_for_more(url: str, more: str, ask: Ask) -> None:
    """An option that needs the login, or a security demand, keeps the gate closed."""
    assert ask(url + more).cause in ("unsupported", "tls-plaintext")


@pytest.mark.parametrize("request_", [GSSAPI, OAUTH])
def test_an_unsupported_method(request_: bytes, ask: Ask) -> None:
    """The method is only a limit of the gate, unless the target forbids it."""
    with postgresql(request_) as server:
        url = f"postgresql://app:tulip7@{server.address}/shop"
        assert ask(url).ready
        assert ask(f"{url}?require_auth=scram-sha-256").cause == "unsupported"


def test_the_second_check_can_fail(ask: Ask) -> None:
    """A login that the gate has given up does not make the target ready on its own."""
    with postgresql(CLEAR_TEXT, to_others=STARTING) as server:
        assert ask(f"postgresql://app:tulip7@{server.address}").cause == "starting"


def test_djangos_check_of_writes_does_not_prevent_the_fallback(url: str) -> None:
    """The user has not asked for that check."""
    (target,) = leaves(noticing_writes(parse(url)))
    verdict = verdict_on(target, Attempt(clock.monotonic() + 30, Shared()))
    assert (verdict.ready, verdict.login_unchecked) == (True, True)
