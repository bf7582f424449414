"""The log names the parameters of a URL that the gate does not know."""

from __future__ import annotations

import pytest

from service_precheck.targets.grammar import leaves, parse, parse_all

NOTE = "the gate does not know ?magic=, and ignores it"
MECHANISM = (
    "the gate ignores ?auth_mechanism=, because it supports only plain, and external with amqps://"
)


@pytest.mark.parametrize(
    ("text", "notes"),
    [
        ("mongodb://db/?magic=1", (NOTE,)),
        ("mongodb+srv://db.example.net/?retryWrites=true&magic=1&magic=2", (NOTE,)),
        ("mongodb://db/?replicaset=rs0&w=majority&appName=shop&tlsInsecure=false", ()),
        ("amqp://broker?magic=1", (NOTE,)),
        ("amqp://broker?a=1&b=2", ("the gate does not know ?a=, ?b=, and ignores them",)),
        ("amqps://broker?heartbeat=10&magic=1", (NOTE,)),
        ("pyamqp://broker//?magic=1", (NOTE,)),
        ("amqp://broker?heartbeat=10&auth_mechanism=plain", ()),
        ("amqp://broker?auth_mechanism=external", (MECHANISM,)),
        ("amqps://broker?auth_mechanism=bogus", (MECHANISM,)),
        ("amqps://broker?auth_mechanism=external#cert=/c", ()),
        ("amqp://broker?auth_mechanism=external&auth_mechanism=PLAIN", ()),
        # A part without a value may be the end of a password.
        ("mongodb://db/?magic=open&sesame", (NOTE,)),
    ],
)
def test_an_unknown_parameter_gets_a_note(text: str, notes: tuple[str, ...]) -> None:
    """The note names each parameter that the gate ignores, unless it is harmless or may be part of a password."""
    (target,) = leaves(parse_all([(text, "f:1")]))
    assert target.notes == notes


@pytest.mark.parametrize(
    ("query", "note"),
    [
        ("password=Zq7&Xw9=1", "a parameter, and ignores it"),
        ("password=Zq7&Xw9=1&b=2", "2 parameters, and ignores them"),
        ("magic=1&password=Zq7&Xw9=1", "?magic=, another parameter, and ignores them"),
    ],
)
def test_no_names_after_a_password(query: str, note: str) -> None:
    """The rest of a password after a bare & looks like a parameter. The note only counts these parameters."""
    (target,) = leaves(parse(f"jdbc:postgresql://db/shop?user=app&{query}"))
    assert target.notes == (f"the gate does not know {note}",)
