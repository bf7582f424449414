"""Where the credentials in a URL end. If that is in doubt, the URL is an error."""

import re
from contextlib import suppress

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from service_precheck.auto.planning.found_targets import discover
from service_precheck.core.errors import UsageError
from service_precheck.reading import parse
from service_precheck.targets.auto import merged
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target


@pytest.mark.parametrize(
    "url",
    [
        "postgresql+psycopg2://app:8374/Zq@db/shop",
        "postgresql+psycopg2://app:8374@Zq@db/shop",
        "postgresql+psycopg2://app:8374/Zq?a=b@db/shop",
        "postgresql+psycopg2://app:Zq@#8374@db/shop",
        "db+postgresql://app:8374@Zq@db/shop",
        "postgresql://app:8374/Zq@db/shop?sslmode=disable",
        "postgresql://app:8374?Zq=b@db/shop",
        "r2dbc:postgresql://app:8374/Zq@db/shop",
        "mysql://app:8374/Zq@db",
        "redis://Zq?8374@cache:6379",
        "postgresql://db:x/shop?password=8374@Zq",
        "postgresql://db:/shop?sslmode=verify-full&user=8374@Zq",
        "redis://cache:?auth=8374@Zq",
        "http://app:Zq/8374@api",
        "http://app:8374?Zq@api",
        "sqlserver://sa:8374;Zq@db",
        "s3://key:8374/Zq@minio",
        "mysql://app:a@Zq/8374@db/shop",
        "mongodb://app:8374@Zq@db/shop",
        "mongodb+srv://app:8374@Zq@db.example.net",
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
        "mysql://app:tcp(a)@db/shop",
        "sqlserver://db:1433?user+id=a@b&password=c",
        "app:a@tcp(db)/shop?loc=tcp(b)",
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


@pytest.mark.parametrize("password", [" ", " a", "a ", "a b"])
@pytest.mark.parametrize(
    ("scheme", "has_note"),
    [("postgresql", True), ("postgres", True), ("postgresql+psycopg", False)],
)
def test_a_space(scheme, has_note, password):
    """SQLAlchemy keeps it. libpq drops it at the ends of a password, and rejects it elsewhere."""
    target = read(f"{scheme}://app:{password}@db/shop")
    assert target.password.reveal() == password
    assert ["write %20" in note for note in target.notes] == [True] * has_note
    assert not read(f"{scheme}://app:{password.replace(' ', '%20')}@db/shop").notes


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


@pytest.mark.parametrize(
    "password", ["ab/Cd+9=", "ab?Cd9", "/Zq", "12a?b=c/d", "123456/a", 'a "b', "a#b/c"]
)
@pytest.mark.parametrize(
    "start",
    [
        "postgresql://app",
        "mysql+pymysql://app",
        "r2dbc:postgresql://app",
        "redis://",
        "amqp://app",
        "mongodb://app",
        "mssql://app",
        "sqlserver://app",
    ],
)
def test_a_pasted_password(start: str, password: str) -> None:
    """With one `@`, and no port after the first colon, the password ends at the `@`."""
    variables = {"URL": f"{start}:{password}@db/1"}
    (target,) = leaves(parse("env(URL)", variables))
    assert (target.host.partition("\\")[0], target.password.reveal()) == ("db", password)
    if not start.startswith("sqlserver"):
        (guess,) = discover(variables, merged(()), (), None).targets
        assert [leaf.host for leaf in leaves(guess)] == ["db"]


@pytest.mark.parametrize("separator", ";, ")
@pytest.mark.parametrize(
    "url",
    [
        "jdbc:mysql://db/shop?user=app{}",
        "app@tcp(db)/shop?x-migrations-table=own{}",
        "postgresql://app@db/shop?currentSchema=own{}",
        "postgresql://app@db/shop?sslrootcert=/ca{}",
        "postgresql://app{}@db/shop",
        "mongodb://app:a@db/?authSource=admin{}",
        "redis+sentinel://db/main{}",
        "redis+socket:///redis.sock{}",
        "elasticsearch://db/prefix{}/index",
    ],
)
def test_a_password_after_a_wrong_separator(url: str, separator: str) -> None:
    """It does not become a part of a setting that the output shows."""
    with pytest.raises(UsageError) as caught:
        parse(url.format(f"{separator}password=Zq"))
    assert "Zq" not in str(caught.value)


# Some pieces are markers, so that a test finds any part of a password.
PIECES = st.sampled_from((*"/?+=:,;&#[]!$@ ", "Zq", "zq=", "8374", "password="))
PASSWORDS = st.lists(PIECES, min_size=1, max_size=6).map("".join)
SCHEMES = st.sampled_from(("postgresql", "postgresql+psycopg", "mysql+pymysql", "mssql+pymssql"))
ENDS = st.sampled_from(("db", "db:7", "db/shop", "db:7/shop", "db/shop?charset=utf8"))
# Such a password starts like a port, or contains parameters, so the URL has a second reading.
DOUBTFUL = r"^\d{1,5}[/?,]|(^|/.*)\?.*=|password="


def read(url: str) -> Target | UsageError:
    """Return the first target for `env(URL)`, or the error."""
    try:
        return next(leaves(parse("env(URL)", {"URL": url})))
    except UsageError as error:
        return error


@pytest.mark.slow
@given(SCHEMES, PASSWORDS, ENDS)
def test_the_gate_reads_the_password_that_the_drivers_read(
    scheme: str, password: str, end: str
) -> None:
    """SQLAlchemy accepts all URLs with one `@`, and libpq some."""
    from psycopg import ProgrammingError  # noqa: PLC0415 the fast tests need neither
    from psycopg.conninfo import conninfo_to_dict  # noqa: PLC0415
    from sqlalchemy import make_url  # noqa: PLC0415

    assume("@" not in password and not re.search(DOUBTFUL, password))
    url = f"{scheme}://app:{password}@{end}"
    target, theirs = read(url), make_url(url)
    assert isinstance(target, Target)
    assert (target.host, target.password.reveal()) == (theirs.host, theirs.password)
    with suppress(ProgrammingError):
        # libpq stops at a slash. It then finds no password, and fails at the invalid port.
        if conninfo_to_dict(url).get("password", password) != password:
            assert "write %20" in target.notes[0]


@pytest.mark.slow
@given(SCHEMES | st.sampled_from(("redis", "amqp", "mongodb")), PASSWORDS, ENDS)
def test_no_part_of_a_password_shows(scheme: str, password: str, end: str) -> None:
    """However the gate reads a URL, the password is neither in the output nor in a host."""
    url = f"{scheme}://app:{password}@{end}"
    shown = repr(discover({"DATABASE_URL": url}, merged(()), (), None))
    result = read(url)
    if isinstance(result, UsageError):
        shown += str(result)
    elif not re.search(r"[?&]\w+=[^&]*$", password):
        # Otherwise, the URL may be valid as it stands, with the last @ in the value of a parameter.
        shown += f"{result} {result.notes}"
    assert "zq" not in shown.lower()
    assert "8374" not in shown
