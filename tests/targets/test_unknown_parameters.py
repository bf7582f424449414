"""The log names the parameters of a URL that the gate does not know."""

from __future__ import annotations

import pytest

from service_precheck.targets.grammar import leaves, parse_all

NOTE = "the gate does not know ?magic=, and ignores it"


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
        # A part without a value may be the end of a password.
        ("mongodb://db/?magic=open&sesame", (NOTE,)),
    ],
)
def test_an_unknown_parameter_gets_a_note(text: str, notes: tuple[str, ...]) -> None:
    """The note names each parameter that the gate ignores, unless it is harmless or may be part of a password."""
    (target,) = leaves(parse_all([(text, "f:1")]))
    assert target.notes == notes
