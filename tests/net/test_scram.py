"""Tests for the SCRAM login, with the examples of the RFCs and with hostile servers.

The protocols' own tests log in to real servers.
"""

import hashlib
from collections.abc import Iterator
from unittest import mock

import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.core.errors import NotReady
from service_precheck.net import scram
from service_precheck.net.scram import Scram

# The examples are from RFC 5802 section 5 and RFC 7677 section 3.
EXAMPLES = {
    "SCRAM-SHA-1": (
        b"fyko+d2lbbFgONRv9qkxdawL",
        b"r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,s=QSXCR+Q6sek8bf92,i=4096",
        b"c=biws,r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=",
        b"v=rmF9pqV8S7suAoZWja4dJRkFsKQ=",
    ),
    "SCRAM-SHA-256": (
        b"rOprNGfwEbeRWgbNEkqO",
        b"r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
        (
            b"c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
            b"p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
        ),
        b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
    ),
}


@pytest.fixture(autouse=True)
def empty_cache() -> Iterator[None]:
    """Keep the fake keys of one test away from the others."""
    scram._salted_password.cache_clear()
    yield
    scram._salted_password.cache_clear()


def login(mechanism: str, nonce: bytes) -> Scram:
    client = Scram(mechanism, "user", "pencil", "db:1")
    client._nonce = nonce
    client._bare = b"n=user,r=" + nonce
    return client


@pytest.mark.parametrize("mechanism", EXAMPLES)
def test_examples(mechanism: str) -> None:
    """We send exactly the messages that the RFC's example contains."""
    nonce, server_first, final, server_final = EXAMPLES[mechanism]
    client = login(mechanism, nonce)
    assert client.first() == b"n,,n=user,r=" + nonce
    assert client.final(server_first) == final
    client.verify(server_final)


def test_fake_server() -> None:
    """If the server cannot prove that it knows the password, the cause is `protocol`. If the server
    refuses the login, the verdict shows why."""
    nonce, server_first, _, _ = EXAMPLES["SCRAM-SHA-256"]
    client = login("SCRAM-SHA-256", nonce)
    client.final(server_first)
    with pytest.raises(NotReady) as caught:
        client.verify(b"v=AAAA")
    assert caught.value.verdict.cause == "protocol"
    with pytest.raises(NotReady) as caught:
        client.verify(b"e=invalid-proof")
    assert caught.value.verdict.cause == "auth-refused"
    assert "invalid-proof" in caught.value.verdict.seen


@pytest.mark.parametrize(
    "challenge",
    [
        b"",
        b"r=other,s=QSXCR+Q6sek8bf92,i=4096",
        b"r={nonce},s=QSXCR+Q6sek8bf92,i=4096",
        b"r={nonce}x,s=,i=4096",
        b"r={nonce}x,s=QSX,i=4096",
        b"r={nonce}x,s=QSXCR+Q6sek8bf92,i=0",
        b"r={nonce}x,s=QSXCR+Q6sek8bf92,i=-5",
    ],
)
def test_invalid_challenges(challenge: bytes) -> None:
    """If the server's challenge is invalid, the cause is `protocol`."""
    client = login("SCRAM-SHA-256", b"abc")
    with pytest.raises(NotReady) as caught:
        client.final(challenge.replace(b"{nonce}", b"abc"))
    assert caught.value.verdict.cause == "protocol"


@pytest.mark.parametrize("mechanism", ["SCRAM-SHA-1", "SCRAM-SHA-256", "SCRAM-SHA-512"])
@pytest.mark.parametrize(
    ("min_iterations", "rounds", "cause"),
    [
        (4096, 4095, "protocol"),
        (4096, 4096, None),
        (4096, 1_000_000, None),
        (4096, 1_000_001, "unsupported"),
        (4096, 10**4000, "unsupported"),
        (1, 0, "protocol"),
        (1, 1, None),
        (1, 1_000_001, "unsupported"),
    ],
)
def test_iteration_counts(
    mechanism: str,
    min_iterations: int,
    rounds: int,
    cause: str | None,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """We refuse a challenge with too few or too many iterations. Too few make the password easy to
    guess. Too many would take so long that the gate reacts late to signals."""
    monkeypatch.setattr(hashlib, "pbkdf2_hmac", lambda *_: bytes(32))
    client = Scram(mechanism, "user", "pencil", "db:1", min_iterations=min_iterations)
    challenge = b"r=%b-and-more,s=c2FsdA==,i=%d" % (client._nonce, rounds)
    if cause is None:
        assert client.final(challenge)
        return
    with pytest.raises(NotReady) as caught:
        client.final(challenge)
    assert caught.value.verdict.cause == cause
    expected = f"below {min_iterations}" if cause == "protocol" else "allows at most 1000000"
    assert expected in caught.value.verdict.seen
    assert ("lower the server's" in caught.value.verdict.hint) == (cause == "unsupported")


@pytest.mark.parametrize(
    ("rounds", "shown"), [(2 * 10**9, "2000000000"), (10**30, f"more than {10**19}")]
)
def test_the_message_has_the_servers_iteration_count(rounds: int, shown: str) -> None:
    """A long number is not cut without notice."""
    client = Scram(
        ["SCRAM-SHA-1", "SCRAM-SHA-256", "SCRAM-SHA-512"][0],
        "user",
        "pencil",
        "db:1",
        min_iterations=1,
    )
    with pytest.raises(NotReady) as caught:
        client.final(b"r=%b-and-more,s=c2FsdA==,i=%d" % (client._nonce, rounds))
    assert f"requires {shown} iterations" in caught.value.verdict.seen


@given(
    challenge=st.binary(max_size=200),
    mechanism=st.sampled_from(["SCRAM-SHA-1", "SCRAM-SHA-256", "SCRAM-SHA-512"]),
)
def test_any_reply(challenge: bytes, mechanism: str) -> None:
    """Whatever bytes the server sends, the login succeeds or fails with a cause. It never raises
    another exception."""
    client = Scram(mechanism, "user", "pencil", "db:1")
    for step in (client.final, client.verify):
        with pytest.raises(NotReady):
            step(challenge)


def test_escaped_names() -> None:
    """Commas and equals signs in a user name are escaped (RFC 5802 section 5.1)."""
    assert Scram("SCRAM-SHA-1", "a,b=c", "x", "db:1").first().startswith(b"n,,n=a=2Cb=3Dc,r=")


def test_salted_passwords_are_cached(monkeypatch: pytest.MonkeyPatch) -> None:
    """A second login with the same password and salt does not derive the key again. The cache has a
    limited size."""
    computed = []

    def count(*what: object) -> bytes:
        computed.append(what)
        return bytes(32)

    monkeypatch.setattr(hashlib, "pbkdf2_hmac", count)
    for number in (1, 1, 2, 1, *range(200)):
        client = login("SCRAM-SHA-256", b"nonce")
        client.final(b"r=nonce-and-more,s=c2FsdA==,i=%d" % (4096 + number))
    assert len(computed) == len(set(computed)) == 200
    assert scram._salted_password.cache_info().currsize < 200


def test_openssl_refuses_the_parameters() -> None:
    """In FIPS mode, a short salt ends the login with a cause."""
    with (
        mock.patch("hashlib.pbkdf2_hmac", side_effect=ValueError),
        pytest.raises(NotReady) as caught,
    ):
        login("SCRAM-SHA-256", b"nonce").final(b"r=nonce-and-more,s=c2FsdA==,i=4096")
    assert caught.value.verdict.cause == "unsupported"
