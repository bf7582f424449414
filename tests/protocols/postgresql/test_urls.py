"""The URLs of PostgreSQL's drivers become targets that require the same.

`real/test_drivers.py` compares them with the drivers.
"""

from urllib.parse import unquote

import psycopg
import pytest
from hypothesis import given
from hypothesis import strategies as st
from psycopg.conninfo import conninfo_to_dict

from service_precheck.connections.services.postgresql import HARMLESS
from service_precheck.core.errors import UsageError
from service_precheck.reading import parse, parse_all
from service_precheck.targets.groups import leaves

ONE = "postgresql://app@db/shop"


@pytest.mark.parametrize(
    ("url", "same"),
    [
        ("postgresql://db/shop?user=app&application_name=x", ONE),
        ("postgresql://app@db/shop?sslmode=disable", f"{ONE}#tls=off"),
        ("PostgreSQL://app@db/shop?sslmode=verify-full", f"{ONE}#tls=require"),
        ("postgresql://app@db/shop?sslmode=no-verify", f"{ONE}#insecure"),
        ("postgresql://app@db/shop?sslmode=require&sslcert=/c", f"{ONE}#sslcert=/c#insecure"),
        ("postgresql://app@db/shop?sslmode=verify-full&sslrootcert=system", f"{ONE}#tls=require"),
        ("postgresql://app@db/shop?sslmode=verify-full#insecure", f"{ONE}#insecure"),
        ("postgresql://app@db/shop?sslmode=disable#ca=/x", f"{ONE}#ca=/x"),
        (
            "postgresql://app@db/shop?sslaccept=strict&sslcert=/ca",
            f"{ONE}#tls=require#ca=/ca",
        ),
        (
            "postgresql://app@%2Frun%2Fpg:5433/shop?connect_timeout=1",
            "postgresql://app@localhost:5433/shop#unix-socket=/run/pg",
        ),
        (
            "postgresql://app@/shop?host=/run/pg&port=5433&sslmode=verify-full",
            "postgresql://app@localhost:5433/shop#unix-socket=/run/pg",
        ),
        (
            "host=db hostaddr=10.0.0.1 user=app dbname=shop sslmode=verify-full",
            "postgresql://app@10.0.0.1/shop#tls=require#server-name=db",
        ),
        (
            r"host=db user=app dbname = shop password='a \'b%23'",
            "postgresql://app:a 'b%23@db/shop",
        ),
        ("pgsql:host=db;port=5433;dbname=shop#user=app", "postgresql://db:5433/shop#user=app"),
        ("jdbc:postgresql:shop?user=app", "postgresql://app@localhost/shop"),
        ("jdbc:p6spy:postgresql://db/shop?user=app", ONE),
        (
            "jdbc:postgresql://db/shop#user=a#password-file=/p",
            "postgresql://db/shop#user=a#password-file=/p",
        ),
        ("r2dbc:pool:postgresql://app@db/shop?sslMode=require", f"{ONE}#insecure"),
        (f"{ONE}?target_session_attrs=read-write", f"{ONE}#role=primary"),
        (f"{ONE}?target_session_attrs=read-only", f"{ONE}#role=read-only"),
        (f"{ONE}?target_session_attrs=primary", f"{ONE}#role=not-standby"),
        (f"{ONE}?target_session_attrs=standby", f"{ONE}#role=replica"),
        ("jdbc:postgresql://db/shop?user=app&targetServerType=secondary", f"{ONE}#role=read-only"),
        (
            "dotnet:postgresql:Host=db;Uid=app;Database=shop;Target Session Attributes=Primary",
            f"{ONE}#role=not-standby",
        ),
        (
            "postgresql+pg8000://app@db/shop?unix_sock=/run/.s.PGSQL.1",
            "postgresql://app@localhost/shop#unix-socket=/run/.s.PGSQL.1",
        ),
        ("r2dbcs:postgresql://app@db/shop", f"{ONE}#tls=require"),
        (
            "jdbc:postgresql://a,b:1/shop?user=app&targetServerType=primary#name=x",
            (
                "any(postgresql://app@a/shop#role=primary, "
                "postgresql://app@b:1/shop#role=primary)#name=x"
            ),
        ),
    ],
)
def test_a_url_and_its_target(url: str, same: str) -> None:
    """The parameters that matter become options, and options of the target replace them."""
    assert parse(url) == parse(same)


@pytest.mark.parametrize(
    ("query", "options"),
    [
        ("options=-c+search_path%3Dshop", "#options=-c search_path=shop"),
        ("options=-ca%3D1+-cb%3DGMT%2B3", "#options=-ca=1 -cb=GMT+3"),
        ("options=--a%3D1+--b%3Dread%5C+committed", r"#options=--a=1 --b=read\ committed"),
        ("options=-c%20timezone%3DGMT+3", "#options=-c timezone=GMT+3"),
        ("options=-c+a%3D1&sslrootcert=/a+b", "#tls=require#ca=/a+b#options=-c a=1"),
        ("search_path=shop,+public", "#search-path=shop,%20public"),
    ],
)
def test_a_plus_in_the_query(query: str, options: str) -> None:
    """It is a space, except where the URL also works with libpq, which keeps it."""
    assert parse(f"{ONE}?{query}") == parse(ONE + options)


def test_a_url_without_a_login() -> None:
    """The gate cannot check the database then, and says so."""
    for url in ("jdbc:postgresql://db/shop", "host=db dbname=shop"):
        (target,) = leaves(parse(url))
        assert target == parse("postgresql://db/shop")
        assert "neither logs in nor checks the database" in target.notes[0]
        assert "#user=NAME#password-env=VARIABLE" in target.notes[0]


def test_a_connection_string_in_a_variable() -> None:
    """A password can contain characters that have a meaning in targets, and the string can be in a
    group."""
    password = "a#b$c%d,e)f$(DSN)"
    for dsn in (f"host=db user=app password={password}", f"app:{password}@tcp(db:3306)/x"):
        for text in ("$(DSN)#name=x", "any($(DSN)#name=x, b)"):
            target = next(leaves(parse_all([(text, "")], {"DSN": dsn})))
            assert (target.host, target.user, target.password.reveal()) == ("db", "app", password)


@pytest.mark.parametrize(
    ("url", "message"),
    [
        (
            "jdbc:postgresql://a,b/shop?targetServerType=primary",
            "?targetServerType= needs credentials (",
        ),
        (
            "any(b, jdbc:postgresql://db:x/shop)",
            "the port is not valid",
        ),
        ("jdbc:postgresql://app:hunter22@db/shop", "write ?user=NAME&password=..."),
        ("jdbc:postgresql://db/x?user=a&ssl=true&sslkey=/k.pk8", "add #cert=PATH#key=PATH"),
        ("postgresql://app@db/shop?sslmode=yes", "the TLS mode is unknown"),
        ("postgresql://app@db/shop?target_session_attrs=rw", "use one of any, read-write"),
        ("postgresql://app@db/?host=a%23optional", "the host name is not valid"),
        ("postgresql://app:a@b/hunter22@db/x", "an @, /, ? or # that is not encoded"),
        ("postgresql+asyncpg://app:a@b/hunter22@db", "an @, /, ? or # that is not encoded"),
        ("postgresql://app@a,b,c/shop?port=1,2", "write one port, or one for each host"),
        ("postgresql://app@/shop?host=/a,/b", "write any(...) with a target for each"),
        (
            "host=db:x user=app password=hunter22",
            "the port is not valid",
        ),
        ("host=db user=app sslmode=requier password=hunter22", "the TLS mode is unknown"),
        ("host=db user=app sslrootcert= password=hunter22", "a setting has no value"),
        ("host=db user= password = hunter22", "a setting has no value"),
        ("pgsql:host=db;user=app;options=;password=hunter22", "a setting has no value"),
        ("host=db user=app password hunter22", "is not a setting"),
        ("pgsql:host=db;password hunter22;user=app", "is not a setting"),
        ("host=db user=app password=my hunter22 dbname=shop", "is not a setting"),
        ("host=db user=app dbname:shop", "is not a setting"),
        ("host=db user=app password='hunter22", "is not closed"),
        ("host=db user=app dbname='a password = hunter22 port=1'", "inside the value of another"),
        ("host=db user=app;password=hunter22", "inside the value of another"),
        ("a=b", "the host name is not valid"),
        ("jdbc:h2:mem:x", "an embedded database"),
        (
            "Host=db;Port=5433;Database=x;Username=app;Password=hunter22",
            "does not show which kind of server it is for",
        ),
        (
            "Server=db;Port=3307;Database=x;Uid=app;Pwd=hunter22",
            "does not show which kind of server it is for",
        ),
        (
            "Server=db;Initial Catalog=x;Password=hunter22",
            "does not show which kind of server it is for",
        ),
        ("cockroachdb://root@db:26257/x", "For a SQLAlchemy dialect"),
    ],
)
def test_errors(url: str, message: str) -> None:
    """There is one message, which refers to the URL and shows no secret."""
    with pytest.raises(UsageError) as caught:
        parse(url)
    (error,) = caught.value.errors
    assert message in str(error)
    assert "hunter22" not in str(error)


SETTINGS = st.tuples(
    st.sampled_from(["user", "dbname", "application_name", "host"]),
    st.sampled_from(["=", "=", "=", "=", " = ", "= ", " ", ":"]),
    st.sampled_from(
        ["a", "b", "c", "", "''", "'a b'", r"a\ b", r"'a\''", "a b", "'a", "a'", "%41"]
    ),
).map("".join)
PASSWORDS = st.tuples(
    st.sampled_from(["password=", "password = "]),
    st.sampled_from(["Zq1", "'Zq1 Zq2'", "Zq1 Zq2", "'Zq1", "Zq1=Zq2", "Zq1 Zq2=Zq3", "'Zq1'Zq2"]),
).map("".join)


@pytest.mark.slow
@given(st.lists(SETTINGS, max_size=2), PASSWORDS, st.lists(SETTINGS, max_size=2))
def test_connection_strings_agree_with_libpq(
    before: list[str], password: str, after: list[str]
) -> None:
    """The gate rejects the syntax that libpq rejects, reads the same values, and never shows the
    password."""
    text = " ".join(("host=db user=app", *before, password, *after))
    target = None
    try:
        target = next(leaves(parse(text)))
        shown = f"{target} {target.notes}"
    except UsageError as error:
        shown = str(error)
    assert "Zq" not in shown
    if target is None:
        return
    if "the gate does not know" in shown:
        # Other drivers know more names, so the gate only logs a note.
        with pytest.raises(psycopg.ProgrammingError, match="invalid connection option"):
            conninfo_to_dict(text)
        return
    theirs = conninfo_to_dict(text)
    assert (target.host, target.user) == (theirs["host"], theirs["user"])
    assert target.password.reveal() == theirs.get("password", "")
    assert unquote(target.path).removeprefix("/") == theirs.get("dbname", "")


def test_parameters_without_effect() -> None:
    """The gate ignores these parameters silently, and names any other in a note."""
    harmless = "&".join(f"{name}=1" for name in HARMLESS)
    (target,) = leaves(parse(f"{ONE}?{harmless}&magic=2"))
    assert target.notes == ("the gate does not know ?magic=, and ignores it",)


def test_unknown_settings_for_tls() -> None:
    """The gate does not drop a setting for TLS silently if it does not know the value."""
    with pytest.raises(UsageError, match="use true or false"):
        parse("postgresql://app@db/shop?ssl=yes")


def test_prismas_schema_becomes_the_search_path() -> None:
    """The name is in quotes, because its case matters. The other parameters keep their meaning."""
    url = "postgresql://app@db/shop?schema=a&sslaccept=strict&sslcert=/ca"
    assert parse(url) == parse('postgresql://app@db/shop#tls=require#ca=/ca#search-path="a"')
