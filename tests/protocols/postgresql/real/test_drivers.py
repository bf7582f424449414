"""The gate opens for a driver's URL exactly when the driver itself can use the database."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.attempts import Ask, ask_with
from harness.daemon import Daemon
from harness.fixtures import Enter
from harness.ports import free_port
from harness.process import need
from harness.protocols.postgresql.server import HBA, PostgreSQL, works
from harness.tls import Authority
from tests.protocols.databases import (
    PASSWORD,
    java,
    node_postgres_works,
    opens,
    outcome,
    sqlalchemy_works,
)

pytestmark = pytest.mark.xdist_group("postgresql")

# The values replace the names in braces. `down` is a port that nobody listens on.
LOGIN = "user=app&password=kettle+of%2Bfish"
JAVA = {
    f"jdbc:postgresql://{{up}}/shop?{LOGIN}": True,
    "jdbc:postgresql://{up}/shop?user=app&password=kettle%20of+fish": False,
    f"jdbc:postgresql://{{up}}/nosuch?{LOGIN}": False,
    f"jdbc:postgresql://{{down}}/shop?{LOGIN}": False,
    f"jdbc:postgresql://{{down}},{{up}}/shop?{LOGIN}": True,
    f"jdbc:postgresql://{{standby}}/shop?{LOGIN}&targetServerType=primary": False,
    f"jdbc:postgresql://{{standby}},{{up}}/shop?{LOGIN}&targetServerType=primary": True,
    f"jdbc:postgresql://{{standby}}/shop?{LOGIN}&targetServerType=preferSecondary": True,
    f"jdbc:postgresql://{{up}}/shop?{LOGIN}&targetServerType=secondary": False,
    f"jdbc:postgresql://{{up}}/archive?{LOGIN}&targetServerType=secondary": True,
    f"jdbc:postgresql://{{up}}/archive?{LOGIN}&targetServerType=primary": False,
    f"jdbc:postgresql://{{up}}/shop?{LOGIN}&ssl=true": False,
    f"jdbc:postgresql://{{up}}/shop?{LOGIN}&ssl=true&sslrootcert={{ca}}": True,
    f"jdbc:postgresql://{{up}}/shop?{LOGIN}&ssl=true&sslrootcert={{other}}": False,
    f"jdbc:postgresql://{{up}}/shop?{LOGIN}&sslmode=require&sslrootcert={{other}}": True,
    f"jdbc:postgresql://{{up}}/shop?{LOGIN}&sslmode=require"
    "&sslfactory=org.postgresql.ssl.NonValidatingFactory": True,
    f"jdbc:postgresql://{{up}}/shop?{LOGIN}&ssl=true"
    "&sslfactory=org.postgresql.ssl.DefaultJavaSSLFactory": False,
    f"jdbc:postgresql://{{plain}}/shop?{LOGIN}&sslmode=require": False,
    f"jdbc:postgresql://{{plain}}/shop?{LOGIN}&sslmode=prefer": True,
    f"jdbc:postgresql://{{up}}/shop?{LOGIN}&port=1": False,
    f"jdbc:postgresql://{{up}}/shop?{LOGIN}&options=-c%20role=nobody_yet": False,
}
AT = "app:kettle%20of%2Bfish@"
PYTHON = {
    f"postgresql+psycopg://{AT}{{up}}/shop": True,
    "postgresql+psycopg://app:kettle+of%2Bfish@{up}/shop": False,
    f"postgresql+psycopg://{AT}{{standby}}/shop?target_session_attrs=read-write": False,
    f"postgresql+psycopg://{AT}{{standby}}/shop?target_session_attrs=read-only": True,
    f"postgresql+psycopg://{AT}/shop?host={{down}}&host={{up}}": True,
    f"postgresql+psycopg://{AT}/shop?host={{socket}}&port={{port}}": True,
    f"postgresql+psycopg://{AT}{{up}}/shop?sslmode=require&sslrootcert={{ca}}": True,
    f"postgresql+psycopg://{AT}{{up}}/shop?sslmode=require&sslrootcert={{other}}": False,
    f"postgresql+psycopg://{AT}{{up}}/shop?options=-c+search_path%3Dshop": True,
    f"postgresql+psycopg://{AT}{{up}}/shop?options=-c+role%3Dnobody_yet": False,
    f"postgresql+psycopg://{{up}}/shop?{LOGIN}": True,
    f"postgresql+asyncpg://{AT}{{up}}/shop?ssl=require": True,
    f"postgresql+asyncpg://{AT}{{plain}}/shop?ssl=require": False,
    f"postgresql+asyncpg://{AT}{{up}}/nosuch": False,
    f"postgresql+asyncpg://{AT}/shop?host={{down}}&host={{up}}": True,
}
WORDS = "user=app password='kettle of+fish'"
LIBPQ = {
    f"host=127.0.0.1 port={{port}} dbname=shop {WORDS}": True,
    f"host=127.0.0.1 port={{port}} dbname=shop {WORDS} sslmode=verify-full "
    f"sslrootcert={{other}}": False,
    f"host={{socket}} port={{port}} dbname = shop {WORDS}": True,
    f"host=localhost hostaddr=127.0.0.1 port={{port}} {WORDS} dbname=shop": True,
    f"host=127.0.0.1,127.0.0.1 port=1,{{port}} dbname=shop {WORDS}": True,
    "host=127.0.0.1 port={port} dbname=shop user=app password=kettle\\ of+fish": True,
    "host=127.0.0.1 port={port} dbname=shop user=app password=kettle": False,
    "postgresql://app:kettle%20of%2Bfish@{down},{up}/shop?target_session_attrs=read-write": True,
    "postgresql://app:kettle%20of%2Bfish@{standby}/shop?target_session_attrs=primary": False,
    f"postgresql://{AT}db.invalid:{{port}}/shop?hostaddr=127.0.0.1": True,
    f"postgresql://{AT}db.invalid:{{port}}/shop?host={{socket}}": True,
    f"postgresql://{AT}{{up}}/shop?port=1": False,
    f"postgresql://{AT}{{down}}/shop?port={{port}}": True,
    f"postgresql://{AT}{{up}}/shop?options=-c%20role%3Dnobody_yet": False,
    f"postgresql://{AT}{{up}}/shop?options=-c%20search_path%3Dshop,public": True,
    f"postgresql://{AT}{{up}}/shop?options=-c%20timezone%3DGMT+3": True,
    f"postgresql://{{up}}/shop?{LOGIN}": False,
    f"postgresql://{AT}{{up}}/shop?options=-cdefault_transaction_read_only%3Don"
    "&target_session_attrs=read-write": False,
    "postgresql:///shop?host=127.0.0.1&port={port}&user=app&password=kettle%20of%2Bfish": True,
}


@pytest.fixture(scope="module")
def places(authority: Authority) -> Iterator[dict[str, object]]:
    """A primary, its standby, and a server without TLS. The database `archive` is read-only."""
    role = f"CREATE ROLE app LOGIN PASSWORD '{PASSWORD}'"
    with (
        PostgreSQL(hba=HBA, authority=authority) as server,
        server.standby() as standby,
        PostgreSQL(hba=HBA) as plain,
        Authority() as other,
    ):
        for database in (server, plain):
            database.sql(role)
            database.sql("CREATE DATABASE shop OWNER app")
        server.sql("CREATE DATABASE archive")
        server.sql("ALTER DATABASE archive SET default_transaction_read_only = on")
        standby.wait_until(
            lambda: bool(standby.sql("SELECT 1 FROM pg_database WHERE datname='shop'"))
        )
        yield {
            "up": server.address,
            "standby": standby.address,
            "plain": plain.address,
            "down": "127.0.0.1:1",
            "port": server.port,
            "socket": server.folder,
            "ca": authority.file,
            "other": other.file,
        }


def test_java(places: dict[str, object], ask: Ask) -> None:
    """pgJDBC decides in the same way."""
    expected = {url.format(**places): works for url, works in JAVA.items()}
    assert java([*expected]) == expected
    assert {url: opens(url, ask) for url in expected} == expected


@pytest.mark.parametrize("text", PYTHON)
def test_sqlalchemy(text: str, places: dict[str, object], ask: Ask) -> None:
    """SQLAlchemy decides in the same way, with psycopg and asyncpg."""
    url = text.format(**places)
    assert sqlalchemy_works(url) == opens(url, ask) == PYTHON[text]


@pytest.mark.parametrize("text", LIBPQ)
def test_libpq(text: str, places: dict[str, object], ask: Ask) -> None:
    """libpq decides in the same way, for URLs and for connection strings."""
    url = text.format(**places)
    assert works(url) == opens(url, ask) == LIBPQ[text]


@pytest.mark.parametrize(
    ("place", "accepted"),
    [
        ("{up}/shop", {"read-write", "primary"}),
        ("{up}/archive", {"read-only", "primary"}),
        ("{standby}/shop", {"read-only", "standby"}),
    ],
)
def test_target_session_attrs(
    place: str, accepted: set[str], places: dict[str, object], ask: Ask
) -> None:
    """For libpq, a primary can be read-only without being a standby."""
    for value in ("read-write", "read-only", "primary", "standby"):
        url = f"postgresql://{AT}{place.format(**places)}?target_session_attrs={value}"
        assert works(url) == opens(url, ask) == (value in accepted), value


@pytest.mark.parametrize(
    ("options", "is_valid"),
    [
        ("-c+search_path%3Dshop", True),
        ("-csearch_path%3Dshop+-ctimezone%3DGMT%2B3", True),
        ("-c+role%3Dnobody_yet", False),
    ],
)
def test_node_postgres(options: str, is_valid: bool, places: dict[str, object], ask: Ask) -> None:
    """Its URLs look like those of libpq, but a + is a space."""
    url = f"postgresql://{AT}{places['up']}/shop?options={options}"
    assert node_postgres_works(url) == opens(url, ask) == is_valid


@pytest.mark.parametrize("parameter", ["currentSchema", "schema", "options=-csearch_path"])
def test_a_table_must_be_in_the_schema_of_the_url(
    parameter: str, places: dict[str, object], ask: Ask
) -> None:
    """A table in another schema does not count, because the application would not find it."""
    url = f"jdbc:postgresql://{places['up']}/shop?{LOGIN}&{parameter}"
    assert opens(f"{url}=information_schema#table=tables", ask)
    assert not opens(f"{url}=public#table=tables", ask)


def test_direct_tls_behind_a_router(
    places: dict[str, object], authority: Authority, ask: Ask, enter: Enter, tmp_path: Path
) -> None:
    """The router needs TLS at once, with the server's name and PostgreSQL's protocol in it."""
    port, made = free_port(), authority.issue()
    (tmp_path / "pem").write_text(made.chain.read_text() + made.key.read_text())
    (tmp_path / "haproxy.cfg").write_text(
        "defaults\n mode tcp\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n"
        f"frontend router\n bind 127.0.0.1:{port} ssl crt {tmp_path}/pem alpn postgresql\n"
        " use_backend shop if { ssl_fc_sni localhost } { ssl_fc_alpn postgresql }\n"
        f"backend shop\n server one {places['plain']}\n"
    )
    router = Daemon(need("haproxy", "haproxy"), "-db", "-f", str(tmp_path / "haproxy.cfg"))
    usual = f"postgresql://{AT}localhost:{port}/shop?sslmode=require"
    direct = f"{usual}&sslnegotiation=direct"
    enter(router).wait_until(lambda: works(direct))
    expected = {
        usual: False,
        direct: True,
        direct.replace("kettle", "pot"): False,
        direct.replace("localhost", "127.0.0.1"): False,
        f"{direct}&hostaddr=127.0.0.1": True,
    }
    for url, is_usable in expected.items():
        assert works(url) == opens(url, ask) == is_usable, url
    jdbc = f"jdbc:postgresql://localhost:{port}/shop?{LOGIN}&sslmode=require&sslNegotiation=direct"
    for variables in (
        {"DATABASE_URL": direct},
        {"DATABASE_URL": jdbc},
        {"DATABASE_URL": usual, "PGSSLNEGOTIATION": "direct"},
    ):
        verdict = ask_with("auto", **variables)
        assert verdict.ready
        assert not verdict.login_unchecked
        assert ask_with("auto#login=false", **variables).login_required
    untrusted = ask_with("auto", DATABASE_URL=direct.replace("require", "verify-full"))
    assert untrusted.ready
    assert "not trusted" in untrusted.login_reason


@pytest.mark.parametrize("place", ["up", "plain"])
@pytest.mark.parametrize(
    ("query", "variables"),
    [
        ("", {"PGSSLCERT": "/missing.crt"}),
        ("", {"PGSSLCERT": "/dev/null/a.crt", "PGSSLKEY": "/missing.key"}),
        ("", {"PGSSLKEY": "/missing.key"}),
        ("?sslcert=/missing.crt&sslmode=prefer", {}),
        ("?sslcert=/missing.crt&sslkey=/missing.key&sslmode=prefer", {}),
    ],
)
def test_a_missing_client_certificate(
    place: str,
    query: str,
    variables: dict[str, str],
    places: dict[str, object],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """libpq goes on without it, with or without TLS."""
    url = f"postgresql://{AT}{places[place]}/shop{query}"
    with monkeypatch.context() as patch:
        for name, value in variables.items():
            patch.setenv(name, value)
        assert works(url)
    assert outcome(url, **variables) == "logged in"
    assert outcome(url.replace("kettle", "pot"), **variables) == "auth-refused"


def test_a_client_certificate_that_arrives_late(
    places: dict[str, object], authority: Authority, tmp_path: Path
) -> None:
    """The gate sends it once it exists. Until then, `auto` says why it cannot log in."""
    made, late = authority.client("app"), tmp_path / "client.crt"
    made.key.chmod(0o600)
    query = f"?sslcert={late}&sslkey={made.key}"
    with PostgreSQL(hba=(HBA[0], "hostssl all all all cert"), authority=authority) as server:
        server.sql("CREATE ROLE app LOGIN")
        url = f"postgresql://{AT}{server.address}/postgres{query}"
        assert not works(url)
        assert ask_with(url).cause == "tls-client-cert"
        assert "does not exist here" in ask_with("auto", DATABASE_URL=url).login_reason
        late.write_text(made.chain.read_text())
        for same in (url, f"{url}&sslmode=prefer"):
            assert works(same)
            assert outcome(same) == "logged in"
    plain = f"postgresql://{AT}{places['plain']}/shop{query}"
    assert outcome(plain) == "tls-plaintext"
    assert works(f"{plain}&sslmode=prefer")
    assert outcome(f"{plain}&sslmode=prefer") == "logged in"


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        (f"{AT}{{up}}/shop?sslcert={{ca}}", "logged in"),
        (f"{AT}{{up}}/shop?sslcert={{ca}}&sslmode=require", "logged in"),
        (f"{AT}{{up}}/shop?sslcert={{ca}}&sslmode=verify-full", "logged in"),
        ("app:wrong@{up}/shop?sslcert={ca}", "auth-refused"),
        (f"{AT}{{up}}/shop?sslcert={{other}}", "skipped"),
        (f"{AT}{{plain}}/shop?sslcert={{ca}}", "skipped"),
        (f"{AT}{{plain}}/shop?sslcert={{ca}}&sslmode=require", "tls-plaintext"),
    ],
)
def test_prismas_authority(url: str, expected: str, places: dict[str, object]) -> None:
    """Only a server with a certificate from `sslcert` gets the password."""
    assert outcome(f"postgresql://{url.format(**places)}") == expected
