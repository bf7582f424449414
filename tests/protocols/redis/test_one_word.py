"""In `redis://WORD@cache`, the word is a password for some drivers, and a user for others."""

import pytest

from harness.attempts import ask_with, single, verdict_on
from harness.process import call
from harness.sockets import Behaviour, Connection, Server
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.protocols.redis.client import encode
from service_precheck.system import clock
from tests.discovery.examples import both, doubt_in

# The gate masks longer words wherever they appear, which would hide a fault in the probe.
WORD = "tu7"
AS_PASSWORD, AS_USER = encode(("AUTH", WORD)), encode(("AUTH", WORD, ""))


def accepting(login: bytes) -> Behaviour:
    """Return the behaviour of a server that accepts only this AUTH command."""

    def behave(connection: Connection) -> None:
        while request := connection.read():
            if b"AUTH" in request:
                connection.write(b"+OK\r\n" if request == login else b"-WRONGPASS invalid\r\n")
            else:
                connection.write(b"+PONG\r\n")

    return behave


def logins_at(server: Server) -> int:
    return sum(connection.received.count(b"AUTH") for connection in server.connections)


@pytest.mark.parametrize("text", ["auto", "env(REDIS_URL)", "{}"])
@pytest.mark.parametrize(
    ("login", "cause", "count"),
    [(AS_PASSWORD, None, 1), (AS_USER, None, 2), (b"", "auth-refused", 2)],
)
def test_both_meanings(text: str, login: bytes, cause: str | None, count: int) -> None:
    """The password comes first, and no message shows the word."""
    with Server(accepting(login)) as server:
        url = f"redis://{WORD}@{server.address}"
        verdict = ask_with(text.format(url), REDIS_URL=url)
    assert verdict.cause == cause
    assert logins_at(server) == count
    assert WORD not in verdict.seen + verdict.hint


def test_later_attempts_know_the_meaning() -> None:
    """A monitor causes only one failed login for a user without a password."""
    first, second = (Attempt(clock.monotonic() + 30, Shared()) for _ in range(2))
    second.states = first.states
    with Server(accepting(AS_USER)) as server:
        leaf = single(f"redis://{WORD}@{server.address}", {})
        assert verdict_on(leaf, first).ready
        assert verdict_on(leaf, second).ready
    assert logins_at(server) == 3


@pytest.mark.parametrize("setting", ["REDIS_SSL_CIPHERS=HIGH", "CACHE_REDIS_TLS=true"])
def test_doubts_apply_to_the_word(setting: str) -> None:
    """The gate withholds it if TLS may be required."""
    for (target,) in both(f"REDIS_URL=redis://tulip7@cache | {setting}"):
        assert not target.has_credentials()
        assert doubt_in(target)
        assert "tulip7" not in f"{target} {doubt_in(target)}"


@pytest.mark.parametrize("text", ["auto", "env(REDIS_URL)"])
@pytest.mark.parametrize(
    ("password", "login", "count"),
    [
        ("kettle", encode(("AUTH", WORD, "kettle")), 1),
        (WORD, AS_PASSWORD, 1),
        (WORD, encode(("AUTH", WORD, WORD)), 2),
    ],
)
def test_beside_a_separate_password(text: str, password: str, login: bytes, count: int) -> None:
    """The word is then the user, unless it is that password. The output still masks it."""
    with Server(accepting(login)) as server:
        variables = {"REDIS_URL": f"redis://{WORD}@{server.address}", "REDIS_PASSWORD": password}
        verdict = ask_with(text, **variables)
    assert verdict.ready
    assert logins_at(server) == count
    target = single(text, variables)
    assert WORD not in f"{verdict.seen} {target} {target.short_name(with_port=True)}"


def test_a_wrong_separate_password() -> None:
    """The gate does not fall back to the default user, which may need no password."""
    with Server(accepting(AS_PASSWORD)) as server:
        variables = {"REDIS_URL": f"redis://{WORD}@{server.address}", "REDIS_PASSWORD": "wrong"}
        assert ask_with("auto", **variables).cause == "auth-refused"


def test_explain_masks_the_word() -> None:
    """Its list of a target's parts shows other users."""
    variables = {"REDIS_URL": f"redis://{WORD}@127.0.0.1", "REDIS_PASSWORD": "stale"}
    done = call("explain", "env(REDIS_URL)", env=variables)
    assert "user *** with a password" in done.stdout
    assert WORD not in done.stdout + done.stderr
