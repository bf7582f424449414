"""A URL is an error if its login may end at another `@` than the gate assumes."""

from __future__ import annotations

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.targets.groups import leaves
from service_precheck.targets.parsing.grammar import parse


@pytest.mark.parametrize(
    "url",
    [
        "postgresql+psycopg2://postgres:/Zq@postgres:5432/shop",
        "postgresql+psycopg2://app:8374/Zq@db/shop",
        "postgresql+psycopg2://app:Zq/8374@db:5432/shop",
        "postgresql+psycopg2://app:8374@Zq@db/shop",
        "postgresql+psycopg2://app:8374/Zq?a=b@db/shop",
        "postgresql+psycopg2://app:Zq@#8374@db/shop",
        "db+postgresql://app:8374@Zq@db/shop",
        "postgresql://postgres:/Zq@postgres/shop",
        "postgresql://app:8374/Zq@db/shop?sslmode=disable",
        "postgresql://app:8374?Zq=b@db/shop",
        "r2dbc:postgresql://app:8374/Zq@db/shop",
        "mysql+pymysql://app:Zq/8374@db/shop",
        "mysql://app:8374/Zq@db",
        "mysql://app:a@Zq/8374@db/shop",
        "mongodb://app:8374@Zq@db/shop",
        "mongodb+srv://app:8374@Zq@db.example.net",
        "redis://default:/Zq@cache/0",
        "amqp://app:/Zq@broker",
        "any(b:1, postgresql+psycopg2://app:8374/Zq@db/shop)",
    ],
)
def test_an_ambiguous_login(url: str) -> None:
    """The message names the encodings, and shows no part of the password."""
    with pytest.raises(UsageError, match=r"not encoded.*write %40.*%2F") as caught:
        parse(url)
    assert "Zq" not in str(caught.value)
    assert "8374" not in str(caught.value)


@pytest.mark.parametrize(
    "url",
    [
        "redis://:a@b@db/0",
        "redis://db:6379?password=a@b/c",
        "http://app:a@b@db/",
        "http://db:80/@scope/name",
        "app:a@b/c@tcp(db:3306)/shop",
        "mysql://app:a@b@tcp(db:3306)/shop",
        "mysql+pymysql://app@server:pw@db/shop",
        "postgresql+psycopg2://app:pw@db:5432/a%40b?application_name=a@b",
        "postgresql+psycopg2://db:5432/shop#user=app@server",
        "postgresql://db:5432/shop?user=app@server",
        "jdbc:postgresql://db:5432/shop?user=app@server&password=a@b/c",
        "mongodb://app:pw@db:10255/?appName=@shop@",
    ],
)
def test_an_at_sign_that_the_driver_reads_as_the_gate_does(url: str) -> None:
    """These URLs stay valid."""
    (target,) = leaves(parse(url))
    assert target.host == "db"
    assert not target.notes


@pytest.mark.parametrize("url", ["postgresql://app:a@b@db/shop", "mysql://app:a@b@db/x?charset=a"])
def test_an_at_sign_that_only_some_drivers_accept(url: str) -> None:
    """The URL does not name its driver, so the gate only adds a note."""
    (target,) = leaves(parse(url))
    assert target.password.reveal() == "a@b"
    assert "write %40" in target.notes[0]


@pytest.mark.parametrize("scheme", ["kafka", "etcd", "cassandra", "amqp", "postgresql", "http"])
def test_a_login_for_each_host(scheme: str) -> None:
    """The first host must not vanish in the password. With %40, such a password is possible."""
    with pytest.raises(UsageError, match="credentials for each") as caught:
        parse(f"{scheme}://app:Zq1@a:1,app:Zq2@b:2")
    assert "Zq" not in str(caught.value)
    (target,) = leaves(parse(f"{scheme}://app:Zq1%40a:1,app:Zq2@b:2"))
    assert target.password.reveal() == "Zq1@a:1,app:Zq2"


@pytest.mark.parametrize(
    ("url", "has_note"),
    [
        ("mongodb://app:a+b@db", True),
        ("mongodb+srv://app:a+b@db.example.net", True),
        ("mongodb://a+b:a%2Bb@db", True),
        ("mongodb://app:a%2Bb@db/?appName=a+b", False),
        ("postgresql+psycopg2://app:a+b@db/shop", False),
        ("redis://:a+b@db", False),
        ("amqp://app:a+b@db", False),
    ],
)
def test_a_plus_sign(url: str, has_note: bool) -> None:
    """The gate keeps a + in a login, as SQLAlchemy, redis-py and Kombu do.

    PyMongo reads it as a space.
    """
    (target,) = leaves(parse(url))
    assert target.password.reveal() == "a+b"
    assert ["%2B" in note for note in target.notes] == [True] * has_note
