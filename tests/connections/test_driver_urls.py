"""The gate accepts a driver's URL wherever it knows the translation, and misses no option."""

import pytest

from service_precheck import check
from service_precheck.core.errors import UsageError
from service_precheck.protocols.http.options import CONTAINS
from service_precheck.reading import parse, parse_all
from service_precheck.system import extras
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.options.security import INSECURE, VERIFY_CA, wants_tls

PG, MY, MONGO = "postgresql://app@db:5432/shop", "mysql://app@db:3306/shop", "mongodb://db:27017/"


def from_variable(url: str, options: str = "", **variables: str) -> Node:
    return parse_all([(f"env(URL){options}", "")], {"URL": url, **variables}).members[0]


def error_of(text: str) -> str:
    with pytest.raises(UsageError) as caught:
        parse(text)
    return str(caught.value)


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        *((f"{name}://app@db/shop", PG) for name in ("pg", "psql", "timescale", "sqla+postgresql")),
        (f"{PG}?requiressl=1", f"{PG}#insecure"),
        (f"{PG}?sslcert=/c", f"{PG}#sslcert=/c"),
        (
            f"{PG}?sslrootcert=/ca&sslcert=/c&sslkey=/k",
            f"{PG}#sslcert=/c#sslkey=/k#tls=require#ca=/ca",
        ),
        (f"{PG}?sslrootcert=system&sslcert=/c&sslkey=/k", f"{PG}#sslcert=/c#sslkey=/k#tls=require"),
        (f"{PG}?sslcert=/c&sslcertmode=disable", PG),
        (f"{PG}?ssl_min_protocol_version=TLSv1.3", f"{PG}#min-tls=1.3"),
        (f"{PG}?require_auth=!password,!none,!md5", f"{PG}#require-auth=scram-sha-256"),
        ("mysqlgis://app@db/shop", MY),
        ("postgresql://app@d%62/shop", PG),
        (f"{PG}?server_side_binding=true&role=owner&timeout=5", PG),
        ("postgresql://app@%2Frun%2Fpg/a", "postgresql://app@localhost:5432/a#unix-socket=/run/pg"),
        ("mongodb://%2Frun%2Fm.sock", "mongodb://localhost:27017/#unix-socket=/run/m.sock"),
        (f"{MONGO}?tls=true&tlsCAFile=/ca", f"{MONGO}#tls#ca=/ca"),
        (f"{MONGO}?tlsCertificateKeyFile=/c", f"{MONGO}#tls#cert=/c"),
        (f"{MONGO}?tls=true&tlsInsecure=true", f"{MONGO}#insecure"),
        (f"{MONGO}?tls=true&tlsInsecure=false", f"{MONGO}#tls"),
        (f"{MONGO}?authMechanism=GSSAPI&authMechanismProperties=A:b", f"{MONGO}#mechanism=GSSAPI"),
        ("amqp://app:pw@mq/a/b", "amqp://app:***@mq:5672/a/b"),
        ("amqp://guest@mq//;", "amqp://guest:***@mq:5672/"),
        ("amqp://one;amqp://two", "any(amqp://one:5672/, amqp://two:5672/)"),
        ("amqp://a:p,)@b//;redis://c/1;", "any(amqp://a:***@b:5672/, redis://c:6379/1)"),
        ("confluentkafka://a;kafka://b", "any(kafka://a:9092/, kafka://b:9092/)"),
        ("sentinel://:pw@db/2", "redis://:***@db:26379/2#is-sentinel"),
        ("rediscache://a,b:7/1", "any(redis://a:6379/1, redis://b:7/1)"),
        ("pymemcache://app:pw@cache/?key_prefix=shop", "memcached://cache:11211"),
        ("elasticsearch7s://a/es/shop?TIMEOUT=5", "elasticsearch://a:9200/shop#tls#prefix=/es"),
    ],
)
def test_translation(url: str, expected: str) -> None:
    """The URL becomes this target, and a harmless parameter does not change that."""
    assert str(from_variable(url)) == expected
    if "?" not in url and ";" not in url:
        assert str(from_variable(f"{url}?connect_timeout=5")) == expected


@pytest.mark.parametrize("scheme", ["postgresql", "mysql", "amqp"])
def test_a_database_without_a_user(scheme: str) -> None:
    """A note shows what the gate does not check."""
    (target,) = leaves(parse(f"{scheme}://db/shop"))
    assert "neither logs in nor checks" in target.notes[0]
    (target,) = leaves(parse(f"{scheme}://app:pw@db/shop"))
    assert not target.notes


def test_a_list_of_brokers_cannot_contain_a_program() -> None:
    """A variable must not give control of the gate."""
    with pytest.raises(UsageError):
        from_variable("amqp://one;exec:///bin/true")


@pytest.mark.parametrize(
    "url",
    [
        *("sqlite:////absent/a.db", "sqlite://:memory:", "sqlite+aiosqlite:///a b.db"),
        *("sqlite3:db/a.sqlite3", "jdbc:sqlite:a.db", "sqlite:///%kernel.project_dir%/a.db"),
    ],
)
def test_sqlite(url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """There is no server to wait for, so the gate needs no driver, unless an option does."""
    monkeypatch.setattr(extras, "find_spec", lambda _: None)
    monkeypatch.setenv("URL", url)
    assert check("env(URL)").ready
    assert "SQLite" in next(leaves(from_variable(url))).notes[0]
    for option in ("#table=orders", "#migration-tool=rails#migration=1"):
        with pytest.raises(UsageError):
            check(f"env(URL){option}")


@pytest.mark.parametrize(
    ("url", "options", "mode", "checks_name"),
    [
        (f"{PG}?sslmode=verify-ca&sslrootcert=/ca", "", "verify-full", False),
        (f"{PG}?sslmode=verify-ca", "#ca=/ca", "", False),
        (f"{PG}?sslrootcert=/ca", "", "verify-ca", False),
        (f"{PG}?sslrootcert=/ca", "", "verify-full", True),
        (f"{PG}?sslmode=verify-ca", "", "", True),
        (f"{PG}?sslmode=verify-ca&sslrootcert=system", "", "", True),
        (f"{PG}?sslmode=verify-ca&sslrootcert=/ca", "#tls=require", "", True),
        (f"{PG}?sslmode=verify-ca&sslrootcert=/ca", "#server-name=a", "", True),
        (f"{PG}?sslrootcert=/ca", "", "prefer", True),
        (f"{MY}?ssl_mode=VERIFY_IDENTITY&ssl_ca=/ca&ssl_check_hostname=false", "", "", True),
        (PG, "#ca=/ca", "verify-ca", True),
        (f"{MY}?ssl-mode=VERIFY_CA&ssl-ca=/ca", "", "", False),
        (f"{MY}?ssl_ca=/ca&ssl_check_hostname=false", "", "", False),
        (f"{MY}?ssl_ca=/ca&ssl_verify_cert=true&ssl_verify_identity=true", "", "", True),
        (f"{MY}?ssl-mode=VERIFY_CA", "", "", True),
        (f"{MONGO}?tlsCAFile=/ca&tlsAllowInvalidHostnames=true", "", "", False),
        (f"{MONGO}?tlsAllowInvalidHostnames=true", "", "", True),
        ("rediss://db?ssl_ca_certs=/ca&ssl_check_hostname=false", "", "", False),
        ("rediss://db?ssl_check_hostname=false", "", "", True),
    ],
)
def test_verify_ca(url: str, options: str, mode: str, checks_name: bool) -> None:
    """Only the user's own CA file can replace the check of the name. `mode` is PGSSLMODE."""
    (target,) = leaves(from_variable(url, options, PGSSLMODE=mode))
    assert wants_tls(target)
    assert not target[INSECURE]
    assert target[VERIFY_CA] != checks_name


@pytest.mark.parametrize(
    ("text", "corrected"),
    [
        (f"{PG}?role=primary", "write #role=primary at the end"),
        (f"{PG}?role=primary&sslmode=disable&table=a", "write #role=primary#table=NAME at"),
        (f"{PG}#name=db&role=primary", "write '#name=db#role=primary'"),
        (f"{PG}#name=db,role=primary", "write '#name=db#role=primary'"),
        (f"{PG}&Role=primary", "write #role=primary at"),
        ("elasticsearch://search?tls", "add #tls"),
        ("sqlite:///a.db?table=a", "write #table=NAME at"),
        ("host=db user=app role=primary", "write #role=primary at"),
        (f"{MY}?galera", "write #galera at"),
        (f"{MONGO}?role=primary", "write #role=primary at"),
        ("redis://:tulip7@db?role=primary", "write #role=primary at"),
        ("redis://a,b#name=db&role=primary", "write redis://a,b#name=db#role=primary"),
        ("http://api/#name=api&status=204", "write http://api/#name=api#status=204"),
        ("http://api/#name=api&header=X-Key:tulip7", "write # before each option"),
    ],
)
def test_a_misplaced_option(text: str, corrected: str) -> None:
    """The gate would ignore the option, so it rejects the target, and shows the right one."""
    assert corrected in error_of(text)
    assert "tulip7" not in error_of(text)


def test_a_correction_is_made_from_the_typed_text() -> None:
    """The user can paste it. It contains neither the URL nor a masked password."""
    with pytest.raises(UsageError) as caught:
        from_variable("postgresql://app:tulip7@db/shop", "#role=primary&table=t")
    assert str(caught.value).endswith("write 'env(URL)#role=primary#table=t'")
    with pytest.raises(UsageError, match="did you mean postgresql://") as caught:
        from_variable("postgress://app:tulip7@db/shop")
    assert "app" not in str(caught.value)


@pytest.mark.parametrize(
    "url",
    [
        f"{PG}?password=a&table=tulip7",
        "redis://a?key=x;redis://:tulip7@b",
        "redis://a?key=x;password=tulip7",
        "redis://a?key=x,password=tulip7",
    ],
)
def test_the_corrected_target_shows_no_password(url: str) -> None:
    """The output masks a URL's query, but not the option that the gate would make of it."""
    assert "tulip7" not in error_of(url)


@pytest.mark.parametrize("scheme", ["amqp", "mysql", "postgresql", "mongodb", "elasticsearch"])
@pytest.mark.parametrize("password", ["12/tulip7", "a@b/tulip7"])
def test_a_password_does_not_become_a_path(scheme: str, password: str) -> None:
    """The start of a password with a slash may look like a port or a host."""
    assert "tulip7" not in error_of(f"{scheme}://app:{password}@db")


def test_a_server_for_sqlite_is_not_ready_at_once() -> None:
    """libSQL's URLs start like those of SQLite."""
    assert "no scheme" in error_of("sqlite+libsql://db:8080")
    assert "needs a scheme" in error_of("sqlite:8080/health")


def test_a_password_that_resembles_an_option() -> None:
    """In a connection string, an & is ordinary text."""
    (target,) = leaves(parse("host=db user=app password=a&table=b"))
    assert target.password.reveal() == "a&table=b"


def test_a_sentinels_url_needs_a_name_for_a_role() -> None:
    """The sentinel itself would never pass the check."""
    assert "add #sentinel=NAME" in error_of("sentinel://:tulip7@a#role=primary")


def test_texts_that_only_resemble_options() -> None:
    """An HTTP URL's query, free text and a variable's value stay as they are."""
    url = "http://api/?status=1&role=primary"
    (target,) = leaves(from_variable(url, "#contains=a&name=b#name=env(N)", N="R&D,status=1"))
    assert target.query == "status=1&role=primary"
    assert (target[CONTAINS], target.name) == (("a&name=b",), "R&D,status=1")
