"""The log names the parameters of a URL that the gate does not know."""

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.reading import parse, parse_all
from service_precheck.targets.groups import leaves

NOTE = "the gate does not know ?magic=, and ignores it"


@pytest.mark.parametrize(
    ("text", "notes"),
    [
        ("mongodb://db/?magic=1", (NOTE,)),
        ("mongodb+srv://db.example.net/?retryWrites=true&magic=1&magic=2", (NOTE,)),
        ("mongodb://db/?replicaset=rs0&w=majority&appName=shop&tls=true&tlsInsecure=false", ()),
        ("amqp://broker?magic=1", (NOTE,)),
        ("amqp://broker?a=1&b=2", ("the gate does not know ?a=, ?b=, and ignores them",)),
        ("amqps://broker?heartbeat=10&magic=1", (NOTE,)),
        ("pyamqp://broker//?magic=1", (NOTE,)),
        ("amqp://broker?heartbeat=10&auth_mechanism=plain", ()),
        ("amqps://broker?auth_mechanism=external#cert=/c", ()),
        ("amqp://broker?auth_mechanism=external&auth_mechanism=PLAIN", ()),
        # A part without a value may be the end of a password.
        ("mongodb://db/?magic=open&sesame", (NOTE,)),
    ],
)
def test_an_unknown_parameter_gets_a_note(text: str, notes: tuple[str, ...]) -> None:
    """The note names each parameter that the gate ignores, unless it is harmless or may be part of
    a password."""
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
    """The rest of a password after a bare & looks like a parameter.

    The note only counts these parameters.
    """
    (target,) = leaves(parse(f"jdbc:postgresql://db/shop?user=app&{query}"))
    assert target.notes == (f"the gate does not know {note}",)


@pytest.mark.parametrize(
    "url",
    [
        "mongodb://app:hunter22@db/?retryWrites=true?replicaSet=rs1",
        "mongodb://app:hunter22@db/?tls=true?w=1",
        "mongodb+srv://app:hunter22@db.example.org/?appName=x?tls=true",
        "postgresql://app:hunter22@db/shop?application_name=x?sslmode=require",
        "jdbc:postgresql://db/shop?user=app?password=hunter22",
        "mysql://app:hunter22@db/shop?charset=utf8?ssl=true",
        "app:hunter22@tcp(db)/shop?parseTime=true?tls=true",
        "redis://db?timeout=5?password=hunter22",
        "amqp://app:hunter22@db/?heartbeat=5?auth_mechanism=external",
        "pyamqp://app:hunter22@db/?heartbeat=5?ssl=1",
    ],
)
def test_a_second_question_mark(url: str) -> None:
    """A parameter must not vanish in the value of the one before it."""
    with pytest.raises(UsageError) as caught:
        parse(url)
    (error,) = caught.value.errors
    assert "the URL contains a second ?" in str(error)
    assert "hunter22" not in str(error)


@pytest.mark.parametrize(
    "url",
    [
        "jdbc:mariadb://db/shop?user=app&password=a?b=c",
        "postgresql://app@db/shop?application_name=who?&sslmode=require",
        "mongodb://db/?appName=a%3Fb=c",
        "http://web/login?next=/cart?item=1",
    ],
)
def test_a_question_mark_in_a_value(url: str) -> None:
    """Passwords and the URLs of pages may contain any text.

    Other values may contain a ? that starts no parameter.
    """
    assert len([*leaves(parse(url))]) == 1


@pytest.mark.parametrize(
    ("url", "right"),
    [
        ("kafka://db?security.protocol=SSL", "write #tls"),
        ("elasticsearch://app:hunter22@db?ssl=true", "add #tls"),
        ("amqp://app:hunter22@db?ssl=true", "use amqps://"),
        ("pyamqp://db?ssl=1", "use amqps://"),
        ("redis://db?password=hunter22&ssl=true", "use rediss://"),
        ("mongodb://db/?useTls=1", "add #tls,"),
        ("mysql://db?useTls=1", "add #tls=require"),
        ("jdbc:postgresql://db/shop?useSSL=true", "add #tls=require"),
    ],
)
def test_a_request_for_tls_is_not_ignored(url: str, right: str) -> None:
    """The gate must not send a login in plain text if the URL requests TLS."""
    with pytest.raises(UsageError, match=right) as caught:
        parse(url)
    assert "hunter22" not in str(caught.value)


@pytest.mark.parametrize(
    "url",
    [
        "redis://db?ssl=False",
        "rediss://db?ssl=true",
        "amqps://db?ssl=true",
        "rediss://db?skip_verify=false",
        "clickhouse://db?secure=1&verify=true",
        "mysql://db?useTls=1#tls=require",
        "postgresql://db?sslmode=require&useSSL=true",
    ],
)
def test_an_unknown_parameter_that_does_not_decide_about_tls(url: str) -> None:
    """A note is enough if the parameter is off, or if the target already meets its demand."""
    (target,) = leaves(parse(url))
    assert "does not know" in target.notes[0]
