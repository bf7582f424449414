"""A setting that demands security becomes an option or an error."""

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.protocols.postgresql.options import SESSION_OPTIONS
from service_precheck.reading import parse, parse_all
from service_precheck.targets.target import Target

PG, MY = "postgresql://app@db/shop", "mysql://app@db/shop"
JDBC = "jdbc:postgresql://db/shop?user=app"
FACTORY = "sslfactory=org.postgresql.ssl"


@pytest.mark.parametrize(
    ("url", "same"),
    [
        (f"{PG}?ssl=true", f"{PG}#tls=require"),
        (f"{PG}?requiressl=1", f"{PG}#insecure"),
        (f"{PG}?sslnegotiation=direct", f"{PG}#insecure#tls-first"),
        (f"{PG}?sslnegotiation=direct#tls=off", f"{PG}#tls=off"),
        (f"{PG}?sslnegotiation=postgres", PG),
        (f"{JDBC}&sslNegotiation=direct&ssl=true", f"{PG}#tls=require#tls-first"),
        (
            "Host=db:5432;Uid=app;Database=shop;SSL Mode=Require;SSL Negotiation=Direct",
            f"{PG}#insecure#tls-first",
        ),
        (f"{PG}?channel_binding=require#ca=/ca", f"{PG}#channel-binding#ca=/ca"),
        (f"{PG}?sslrootcert=/ca#tls=require", f"{PG}#ca=/ca#tls=require"),
        (f"{PG}?sslcert=/c&sslkey=/k#insecure", f"{PG}#sslcert=/c#sslkey=/k#insecure"),
        (f"{PG}?sslcert=/c#key=/k", f"{PG}#cert=/c#key=/k"),
        (f"{PG}?sslcert=/ca#insecure", f"{PG}#insecure"),
        (f"{PG}?sslcert=/c&sslmode=disable", f"{PG}#tls=off"),
        (f"{MY}?sslcert=/ca", f"{MY}#sslcert=/ca#insecure"),
        (f"{MY}?sslcert=/c&sslkey=/k", f"{MY}#insecure#cert=/c#key=/k"),
        (f"{PG}?sslaccept=strict&sslrootcert=/ca", f"{PG}#tls=require#ca=/ca"),
        (f"{JDBC}&channelBinding=require", f"{PG}#insecure#channel-binding"),
        (
            (
                f"{JDBC}&sslmode=require&sslfactoryarg=file:/ca"
                "&sslfactory=org.postgresql.ssl.SingleCertValidatingFactory"
            ),
            f"{PG}#tls=require#ca=/ca#verify-ca",
        ),
        (f"{MY}?ssl-mode=REQUIRED&ssl-ca=/ca", f"{MY}#tls=require#ca=/ca#verify-ca"),
        (f"{MY}?ssl-mode=PREFERRED&tls=true", f"{MY}#tls=require"),
        (f"{MY}?ssl-mode=REQUIRED&ssl_verify_cert=true", f"{MY}#tls=require"),
        (f"{MY}?ssl_verify_cert=required", f"{MY}#tls=require"),
        (f"{MY}?ssl_verify_cert=required&ssl_ca=/ca", f"{MY}#tls=require#ca=/ca"),
        (f"{MY}?ssl_verify_cert=none", MY),
        ("redis://a?scheme=tls&ssl[cafile]=/ca", "rediss://a#ca=/ca"),
        ("amqps://a?cacertfile=/ca&verify=verify_peer", "amqps://a#ca=/ca"),
        ("amqps://a?server_name_indication=b&certfile=/c", "amqps://a#server-name=b#cert=/c"),
        ("clickhouse://a:1?secure=true&ca_cert=/ca", "clickhouse://a:1#tls#ca=/ca"),
        ("clickhouse://a:1?ca_cert=/ca#tls", "clickhouse://a:1#ca=/ca#tls"),
        ("clickhouse://a:1?secure=true&referer=http://b", "clickhouse://a:1#tls"),
        ("jdbc:ch://a:1?ssl=true&sslmode=strict&sslrootcert=/ca", "clickhouse://a:1#tls#ca=/ca"),
        ("sqlserver://a?certificate=/ca", "sqlserver://a?encrypt=true#ca=/ca"),
        ("jdbc:sqlserver://a.b.c;hostNameInCertificate=*.b.c", "sqlserver://a.b.c?encrypt=true"),
        (f"{PG}?sslmode=verify-full&{FACTORY}.NonValidatingFactory", f"{PG}#tls=require"),
        (f"{PG}?ssl=verify-full&{FACTORY}.NonValidatingFactory", f"{PG}#tls=require"),
        (f"{PG}?ssl=true&{FACTORY}.NonValidatingFactory", f"{PG}#insecure"),
        (f"{JDBC}&sslmode=disable&{FACTORY}.DefaultJavaSSLFactory", f"{PG}#tls=off"),
        (f"{MY}?auth_plugin=mysql_native_password", MY),
        (MY + '?ssl={"minVersion":"TLSv1.2","rejectUnauthorized":true}', f"{MY}#tls=require"),
        ("amqp://a?login_method=PLAIN", "amqp://a"),
        ("amqps://a?ssl_cert_reqs=CERT_REQUIRED&ssl_ca_certs=/ca", "amqps://a#ca=/ca"),
        ("rediss://a?verifyPeer=FULL", "rediss://a"),
        ("jdbc:sqlserver://a;sslProtocol=TLSv1.2", "jdbc:sqlserver://a"),
        ("jdbc:sqlserver://a;authenticationScheme=nativeAuthentication", "jdbc:sqlserver://a"),
    ],
)
def test_honoured(url: str, same: str) -> None:
    """Each demand becomes an option. The user's own options replace only what they contradict."""
    assert parse(url) == parse(same)


@pytest.mark.parametrize(
    ("url", "message"),
    [
        (f"{PG}?sslmode=verify-full&sslcrl=/crl", "?sslcrl="),
        (f"{PG}?channel_binding=required", "?channel_binding="),
        (f"{PG}?channel_binding=require#tls=off", "needs TLS"),
        (f"{PG}#sslkey=/k", "add #sslcert=PATH"),
        (f"{PG}?sslcert=/a%00b", "remove %00"),
        (f"{PG}#tls-first", "add #tls=require"),
        (f"{PG}?require_auth=gss", "?require_auth="),
        (f"{PG}?require_auth=md5,!none", "?require_auth="),
        (f"{PG}?service=shop", "?service="),
        (f"{PG}?SSL%20Mode=VerifyFull", "does not support the security"),
        (f"{PG}?sslmode=require&TrustServerCertificate=false", "add #tls=require"),
        (f"{PG}?sslmode=verify-full&sslMode=disable", "twice"),
        (f"{JDBC}&sslfactory=com.shop.Own", "?sslfactory="),
        (f"{JDBC}&password=a&hunter22ssl=b", "in a parameter"),
        (f"{JDBC}&socketFactory=com.shop.Own", "?socketFactory="),
        (f"{MY}?tls=custom", "add #ca=PATH"),
        (f"{MY}?tls=false&serverPubKey=own", "?serverPubKey="),
        (f"{MY}?allowNativePasswords=false", "?allowNativePasswords="),
        (f"{MY}?read_default_file=/my.cnf", "?read_default_file="),
        (MY + '?ssl={"ca":"hunter22"}', "?ssl="),
        ("mysql+ssl://app@tcp(db)/shop", "#tls=require"),
        ("redis://a?protocol=tls", "use rediss://"),
        ("rediss://a?ssl_validate_ocsp=true", "?ssl_validate_ocsp="),
        ("amqp://a?cacertfile=/ca", "?cacertfile="),
        ("amqp+ssl://a", "amqps://"),
        ("amqp://app:hunter22@a?auth_mechanism=external", "?auth_mechanism="),
        ("amqps://a?ssl_options={'ca_certs':'/ca'}", "?ssl_options="),
        ("mongodb+srv://a.example.net/?tlsCRLFile=/crl", "?tlsCRLFile="),
        ("mongodb://a/?tlsInsecure=false", "?tls=true"),
        ("mongodb://a/?tls=true&tls=false", "keep one"),
        ("jdbc:sqlserver://a;trustStore=/x", "add #ca=PATH"),
        ("jdbc:sqlserver://a;integratedSecurity=true", "?integratedSecurity="),
        (
            "jdbc:oracle:thin:@a/b?oracle.net.encryption_client=REQUIRED",
            "does not support the security",
        ),
        (f"{MY}?auth_plugin=authentication_kerberos_client", "?auth_plugin="),
        (MY + '?ssl={"minVersion":"TLSv1.3"}', "?ssl="),
        (f"{PG}?sslmode=require&rejectUnauthorized=true", "add #tls=require"),
        ("mongodb://a/?ssl_cert_reqs=CERT_REQUIRED", "add #tls"),
        ("jdbc:sqlserver://a;sslProtocol=TLSv1.3", "?sslProtocol="),
        ("mongodb://a/?ssl_cert_reqs=CERT_NONE", "add #tls"),
    ],
)
def test_rejected(url: str, message: str) -> None:
    """The error names the setting or the remedy, but no secret."""
    with pytest.raises(UsageError) as caught:
        parse(url)
    assert message in str(caught.value)
    assert "hunter22" not in str(caught.value)


@pytest.mark.parametrize(
    ("ending", "environment", "options"),
    [
        ("", {"PGSSLMODE": "disable"}, ""),
        ("", {"PGREQUIRESSL": "1"}, "#insecure"),
        ("", {"PGSSLCERT": "/c", "PGSSLKEY": "/k"}, "#sslcert=/c#sslkey=/k"),
        ("", {"PGSSLKEY": "/k"}, ""),
        ("?sslmode=disable", {"PGSSLNEGOTIATION": "direct"}, "#tls=off"),
        ("?sslmode=require", {"PGSSLNEGOTIATION": "direct"}, "#insecure#tls-first"),
        ("?sslnegotiation=direct", {"PGSSLMODE": "verify-full"}, "#tls=require#tls-first"),
        ("#insecure", {"PGSSLMODE": "verify-full", "PGSSLROOTCERT": "/ca"}, "#insecure"),
        ("#tls=require", {"PGSSLROOTCERT": "/ca"}, "#ca=/ca#tls=require"),
        ("#cert=/c", {"PGSSLMODE": "require"}, "#tls=require#cert=/c"),
        ("?sslrootcert=/ca", {"PGSSLMODE": "disable"}, "#tls=require#ca=/ca"),
        ("#unix-socket=/run", {"PGSSLMODE": "verify-full"}, "#unix-socket=/run"),
        ("#require-auth=md5", {"PGREQUIREAUTH": "password"}, "#require-auth=md5"),
    ],
)
def test_variables(ending: str, environment: dict[str, str], options: str) -> None:
    """A variable applies only where the target is silent, and never weakens it."""
    assert parse_all([(PG + ending, "")], environment).members == (parse(PG + options),)


@pytest.mark.parametrize(
    ("text", "is_used"),
    [
        (PG, True),
        ("postgres://db/shop#user=app", True),
        ("host=db user=app", True),
        ("postgresql://db", False),
        ("jdbc:postgresql://db/shop?user=app", False),
        ("r2dbc:postgresql://app@db/shop", False),
        ("postgresql://app:own@db", False),
        ("host=db user=app password=''", False),
        (f"{PG}#password-file=/run/secret", False),
        # The fast tests run without botocore.
        pytest.param(f"{PG}#aws-iam#aws-region=eu-west-1", False, marks=pytest.mark.slow),
        (MY, False),
    ],
)
def test_pgpassword(text: str, is_used: bool) -> None:
    """Only a PostgreSQL target with a user and no password uses PGPASSWORD, if it has a value."""
    same = parse(f"{text}#password-env=PGPASSWORD" if is_used else text)
    for value, expected in (("hunter22", same), ("", parse(text))):
        (target,) = parse_all([(text, "")], {"PGPASSWORD": value}).members
        assert isinstance(target, Target)
        assert isinstance(expected, Target)
        assert dict(target.given) == dict(expected.given)


@pytest.mark.parametrize(
    ("text", "options"),
    [
        (PG, "-c search_path=other"),
        (f"{PG}?options=-crole%3Dreader", "-crole=reader"),
        (f"{PG}#options=-crole=reader", "-crole=reader"),
        ("jdbc:postgresql://db/shop?user=app", ""),
    ],
)
def test_pgoptions(text: str, options: str) -> None:
    """As in libpq, the variable applies unless the target has options of its own."""
    (target,) = parse_all([(text, "")], {"PGOPTIONS": "-c search_path=other"}).members
    assert isinstance(target, Target)
    assert target[SESSION_OPTIONS] == options


@pytest.mark.parametrize(
    "ending",
    [
        "gssapiServiceName=mongodb&authenticationDatabase=admin&3t.alwaysShowAuthDB=true",
        "ssl=true&sslValidate=true",
        "ssl=true&ssl_ca_certs=bundle.pem#ca=/ca",
        "tls=true&tlsCAFile=bundle.pem#ca=/ca",
        "tlsInsecure=true#insecure",
        "ssl=true&ssl_cert_reqs=CERT_NONE",
    ],
)
def test_ordinary_urls_of_mongodb(ending: str) -> None:
    """Users need not change these URLs, which may be in a Secret."""
    assert str(parse(f"mongodb://a/?{ending}")).startswith("mongodb://a:27017/")


def test_variables_hide_no_error() -> None:
    """A second URL does not become the name of a database."""
    with pytest.raises(UsageError, match="several URLs"):
        parse_all([(f"{PG},postgresql://b", "")], {"PGSSLMODE": "require"})


def test_variables_of_the_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the variables that the caller passes apply, so `lint` does not apply its own."""
    monkeypatch.setenv("PGGSSENCMODE", "require")
    assert parse_all([(f"{PG}?sslmode=require", "")], {}).members == (parse(f"{PG}#insecure"),)
    with pytest.raises(UsageError, match="PGGSSENCMODE"):
        parse_all([(PG, "")], {"PGGSSENCMODE": "require"})
