"""If other settings may protect a password better than its connection does, the gate sends none."""

import re

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.discovery.tls_doubts.rules import MAX_COMPARED_SETTINGS
from service_precheck.targets.groups import leaves
from service_precheck.targets.options.security import wants_tls
from service_precheck.targets.target import Target
from tests.discovery.examples import LOGIN, PG, SHOP, both, doubt_in, first, nodes, spelled

URL = f"DATABASE_URL={SHOP}"
STRICT_URL = f"{URL}?sslmode=verify-full"
MYSQL = f"DB_HOST=db | DB_PORT=3306 | {LOGIN}"
REDIS = "REDIS_HOST=kv | REDIS_PASSWORD=pw"
REDIS_URL = "REDIS_URL=redis://:pw@kv"
SPRING = "SPRING_DATASOURCE_URL=jdbc:postgresql://db/shop?user=app&password=pw"

# fmt: off
# A connection, and further settings. The first of these keeps the password back.
DOUBTS = [
    # Another setting demands more of the same server.
    (PG, "DATABASE_URL=postgres://db/shop?sslmode=verify-full"),
    (PG, "DATABASE_URL=postgres://app:pw@db.shop.svc/shop?sslmode=verify-full"),
    (PG, "DATABASE_URL=postgres://db/shop?sslcrl=/a"),
    (PG, "JAVA_OPTS=-Xmx1g -Durl=jdbc:postgresql://db/shop?sslmode=require"),
    (f"{PG} | DB_SSLMODE=require", "DATABASE_URL=postgres://db/shop?sslmode=verify-full"),
    (f"{PG} | DB_SSL=false", "DATABASE_URL=postgres://db/shop?sslmode=require"),
    (f"{PG} | DB_SSL=true", "DATABASE_URL=postgres://db/shop?sslmode=verify-full&sslrootcert=/ca"),
    (f"DB_HOST=db | {LOGIN}", "DATABASE_URL=mysql://db.shop.svc/shop?sslMode=REQUIRED"),
    (URL, "POSTGRES_HOST=db | POSTGRES_SSL=true"),
    (URL, "POSTGRES_HOST=db | POSTGRES_OPTIONS=channel_binding=require"),
    (f"DB_READ_HOST=copy:5432 | {LOGIN}", "DB_URL=postgres://db/shop?sslmode=require"),
    (f"DB_READ_HOST=copy | {PG}", "DATABASE_URL=postgres://db/shop?sslmode=require"),
    (PG, "ConnectionStrings__Shop=Host=db;Username=app;SSL Mode=VerifyFull"),
    (f"{PG} | DB_SSLMODE=require", "DATABASE_URL=postgres://db/shop?sslcert=/ca.pem"),
    (REDIS, "REDIS_TLS_URL=rediss://kv:6380"),
    (REDIS_URL, "SESSIONS=redis://kv?ssl=true"),
    # A setting with another prefix may demand TLS.
    (MYSQL, "MYSQL_ATTR_SSL_CA=/ca.pem"),
    (URL, "DB_SSLMODE=verify-full"),
    (URL, "DB_OPTIONS=sslmode=require"),
    (URL, "DB_URL=postgres://${USER}@${HOST}/shop?sslmode=require"),
    (URL, "DB_OPTIONS=channel_binding=require"),
    (URL, "PG_SSL_ALLOW_SELF_SIGNED=true"),
    (URL, "DB_SSLMODE=verify-full | DB_HOST=localhost"),
    (URL, "DB_SSLMODE=verify-full | DB_SSL_HOST=pg.example"),
    (f"{PG} | DB_SSLMODE=prefer", "PG_SSL=true"),
    (f"{MYSQL} | DB_SSLMODE=required", "MYSQL_ATTR_SSL_CA=/ca.pem"),
    (REDIS, "JAVA_OPTS=-Durl=jdbc:postgresql://db/shop -Dspring.redis.ssl=true"),
    (REDIS, "REDIS_CONNECTION_TYPE=ssl"),
    (f"{PG} | DB_SSLMODE=require", "PG_SSL_REJECT_UNAUTHORIZED=true"),
    (f"{PG} | DB_SSLMODE=require", "PG_SSL_CA_BUNDLE=/ca.pem"),
    (f"APP_{URL}", "APP_DB_SSLMODE=require | APP_DB_HOST=localhost"),
    (URL, "POSTGRES_DB_SSL=true | POSTGRES_DB_HOST=localhost"),
    (URL, "DISABLE_DB_SSL=false"),
    (URL, "PGSSL=true"),
    (URL, "CONFIG=rails['db_sslmode'] = 'require'"),
    (URL, "SHOP_DB_SSL=true | SHOP_HOST=shop.example"),
    (URL, "DB_SSL=true | DB_READ_HOST=copy"),
    (f"SHOP_DSN={SHOP}", "SHOP_DB_SSL=true"),
    ("JOBS__CELERY__BROKER_URL=redis://:pw@kv", "JOBS__CELERY__SSL_ACTIVE=True"),
    ("REDIS_CACHE_HOST=kv | REDIS_CACHE_PASSWORD=pw", "REDIS_SSL=true | REDIS_HOST=other"),
    ("CACHE_REDIS_URL=redis://:pw@kv", "REDIS_SSL=true | REDIS_HOST=other"),
    ("ES_HOST=a | ES_USER=app | ES_PASSWORD=pw", "OPENSEARCH_URL=https://${ES_HOST}"),
    ("MQ_URL=amqp://app:pw@mq", "RABBITMQ_USE_SSL=1"),
    ("MONGO_URL=mongodb://app:pw@db", "DB_TLS=true"),
    # The connection's own settings
    (PG, "DB_SSL_REJECT_UNAUTHORIZED=false"),
    (PG, "DB_SSL_ALLOW_INVALID_CERTIFICATES=true"),
    (f"{PG} | DB_SSLMODE=require", "DB_SSL_ALLOW_SELF_SIGNED=false"),
    (PG, "DB_OPTIONS=ssl=false&sslmode=require"),
    (MYSQL, "DB_OPTIONS=SSL Mode=VerifyFull"),
    (f"{REDIS} | REDIS_SSL=false", "REDIS_URL=rediss://kv:${REDIS_PORT}"),
    (PG, "DB_OPTIONS=sslmode=disable&require_auth=scram-sha-256"),
    (MYSQL, "DB_OPTIONS=allowPublicKeyRetrieval=false"),
    (REDIS, "REDIS_OPTIONS=scheme=tls"),
    (PG, "DB_SSL=false | DB_SSL_MODE=require"),
    (REDIS, "REDIS_TLS=true | REDIS_TLS_DISABLED=true"),
    (PG, "DB_SSL_CA=-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE----- | DB_SSL=false"),
    (PG, "DB_SSL_KEY_BASE64=LS0tLS1CRUdJTg== | DB_SSL=false"),
    (URL, "DB_SSL_CERT=MIIB/zCC | DB_SSL=false"),
    ("SESSION_REDIS_HOST=kv | SESSION_REDIS_PASSWORD=pw", "SESSION_REDIS_TLS_SKIP_VERIFY=true"),
    (REDIS, "REDIS_TLS_INSECURE=true"),
    (REDIS_URL, "CACHE_SSL_VERIFY=false"),
    (REDIS, "SENTINEL_TLS=true"),
    (PG, 'DB_OPTIONS={"ssl":\n  {"mode": 1}}'),
    (REDIS, "REDIS_CA_PEM=-----BEGIN CERTIFICATE-----"),
    (REDIS, "REDIS_CA_BASE64=TUlJQg=="),
    (PG, "DB_ROOT=LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0t | DB_SSL=false"),
    (PG, "DB_OPTIONS=${EXTRA}"),
    (PG, "DB_OPTIONS=connect_timeout=5&${EXTRA}"),
    (URL, "SQLALCHEMY_ENGINE_OPTIONS={'connect_args': {'ssl': True}}"),
    (URL, 'SQLALCHEMY_ENGINE_OPTIONS={"connect_args": {"ssl": true}}'),
    (REDIS_URL, "CACHES={'default': {'OPTIONS': {'ssl': True}}}"),
    (f"{REDIS} | REDIS_SSL=false", 'CONFIG={"port": ${PORT}, "redis.ssl": true}'),
    (f"{PG} | DB_SSLMODE=require", 'CONFIG={"port": ${PORT}, "db.sslmode": "verify-full"}'),
    # A name without a kind of server
    (URL, "production.dialectOptions.ssl=true | production.dialect=postgres"),
    (URL, 'TYPEORM_DRIVER_EXTRA={"ssl": true} | TYPEORM_CONNECTION=postgres'),
    (URL, 'KNEX={"client": "pg", "connection": {"ssl": true}}'),
    (MYSQL, "client.ssl-mode=VERIFY_IDENTITY"),
    (MYSQL, "production.sslca=/ca.pem"),
    (URL, "MAIL_SSLMODE=verify-full"),
    # A variant
    (SPRING, 'SPRING_APPLICATION_JSON={"spring": {"datasource": {"a": {"b": {"ssl": true}}}}}'),
    (SPRING, 'SPRING_APPLICATION_JSON={"spring.datasource.url": "jdbc:mysql://${H}?ssl=true"}'),
    (PG, 'NODE_CONFIG={"db": {"ssl": true}} | DB_SSL=false'),
    (PG, "NODE_CONFIG={db: {ssl: {ca: 'a'}}, /* JSON5 */}"),
    (PG, "CONFIG={'db': {'ssl': True}}"),
    (PG, r'CONFIG={"inner": "{\"db\": {\"ssl\": true}}"}'),
    (REDIS_URL, 'SERVICES=[{"redis": {"socket": {"tls": true}}}]'),
    (PG, "DB_SSL_MODE=verify-full | DB_SSLMODE=prefer"),
]
# These settings cost no login.
HARMLESS = [
    (PG, "DB_SSL=false | DB_SSL_CA=/ca.pem | PG_SSL=true"),
    (f"{PG} | DB_SSLMODE=require", "PG_SSL=true | SQL_SSL_REPLICA=true"),
    (URL, "PG_SSL_ALLOW_SELF_SIGNED=false | POSTGRES_SSL_DISABLE_HOST_VERIFICATION=false"),
    (PG, "DATABASE_URL=postgres://other/shop?sslmode=verify-full"),
    (PG, "CACHE_URL=rediss://db"),
    (PG, "MYSQL_ATTR_SSL_CA=/ca.pem | REDIS_TLS=true | SMTP_SSL_MODE=required | FORCE_SSL=true"),
    (PG, "SSL_MODE=letsencrypt | SSL_CERT_FILE=/ca.pem | DB_BACKUP_S3_USE_SSL=false"),
    (PG, "DB_INITDB_ARGS=--auth-host=scram-sha-256"),
    (URL, "REPORTS_DB_HOST=other | REPORTS_DB_SSL=true"),
    (URL, "DB_REPORTS_HOST=other | DB_REPORTS_SSL=true"),
    (URL, "DB_SSL=false | DB_SSL_CA=/ca.pem | PG_SSLMODE=prefer | SQL_SSL_CERT="),
    (URL, "OTHER_URL=postgres://db:5433/shop?sslmode=verify-full"),
    (f"{URL}?sslmode=disable", "DB_SSL=true"),
    (REDIS_URL, "SQS_QUEUE_URL=https://sqs.example/1 | UPSTASH_REDIS_REST_URL=https://kv.example"),
    (URL, "FIREBASE_DATABASE_URL=https://shop.example | DB_BACKUP_URL=https://files.example"),
    (URL, "REPORTS_DB_HOST=127.0.0.1 | REPORTS_DB_SSL=true"),
    (URL, "SHOP_ENABLE_DATABASE_SSL=no | SHOP_VERIFY_DATABASE_SSL=yes | DISABLE_PG_SSL=true"),
    (PG, "DB_SSL=false | DB_SSL_CA=certs/ca.pem | DB_SSL_KEY=none"),
    (PG, "DB_INSECURE=true"),
    (PG, f"DB_{'_' * 300}=x"),
    (URL, "MAIL_OPTIONS={'use_tls': True} | LOG_FORMAT={\"a\": \"$ssl_protocol\", \"b\": $status}"),
    (URL, "MAIL_DRIVER=smtp | MAIL_TLS=true | DRIVER=postgres | SMTP_TLS=true"),
    (URL, "jobs.adapter=redis | jobs.ssl=true"),
    (URL, "production.adapter=postgresql | production.sslmode=prefer"),
    (URL, "SESSION_DRIVER=database | SESSION_SECURE_COOKIE=true | SESSION_ENCRYPT=true"),
    (REDIS, "SESSION_DRIVER=redis | SESSION_SECURE_COOKIE=true | SESSION_ENCRYPT=true"),
    (REDIS, "EMAIL_BACKEND=djcelery_email.backends.CeleryEmailBackend | EMAIL_USE_TLS=True"),
    (STRICT_URL, "SQLALCHEMY_OPTIONS={'echo': True, 'connect_args': {'sslmode': 'verify-full'}}"),
    (REDIS_URL, "CACHES={'default': {'TIMEOUT': None, 'OPTIONS': {'ssl': False}}}"),
    (URL, "APP_DRIVER=postgres | APP_SMTP_TLS=true"),
    (URL, "SMTP_SSLCA=/ca.pem | LDAP_TLS_MODE=verify-full"),
    (PG, "DB_OPTIONS=-c search_path=${SCHEMA}"),
    (PG, 'NODE_CONFIG={"db": {"ssl": false, "port": "${PORT}"}, "smtp": {"tls": true}}'),
    (PG, 'LOG_FORMAT={"time": %t, "status": %s} | GREETING={{ ssl }}'),
    (SPRING, 'SPRING_APPLICATION_JSON={"server": {"ssl": {"enabled": true}}}'),
    (REDIS_URL, "REDIS_OPENSSL_VERIFY_MODE=none"),
    (REDIS_URL, "REDIS_TLS_URL=rediss://:pw@kv:6380"),
    (REDIS_URL, "BROKER_URL=amqp://mq | BROKER_USE_SSL=true | DB_SSL=true"),
    ("ES_HOST=a | ES_USER=app | ES_PASSWORD=pw", "DB_SSL=true"),
    ("MONGO_HOST=db | MONGO_USER=app | MONGO_PASSWORD=pw", "MONGO_OPTIONS=authSource=admin"),
]
# fmt: on


def logins(settings: str, *texts: str) -> list[Target]:
    """Return the targets that would send a password."""
    targets = (target for node in nodes(settings, *texts) for target in leaves(node))
    return [target for target in targets if target.has_password()]


@pytest.mark.parametrize(("connection", "others"), DOUBTS)
def test_a_doubt(connection: str, others: str) -> None:
    """Both forms send no password, and name the setting. Each target in the warning logs in."""
    settings = f"{connection} | {others}"
    for targets in both(settings):
        assert not any(target.has_credentials() for target in targets)
        (note,) = set(map(doubt_in, targets))
        assert others.partition("=")[0] in note.partition("; to log in")[0]
        strict, lax = re.findall(r"env\(\w+\)\S+", note)
        assert {wants_tls(target) for target in logins(settings, strict)} == {True}
        assert {wants_tls(target) for target in logins(settings, lax)} == {False}


@pytest.mark.parametrize(("connection", "others"), HARMLESS)
def test_no_doubt(connection: str, others: str) -> None:
    """Both forms log in as they do without these settings."""
    expected = [spelled(targets) for targets in both(connection)]
    assert ":pw@" in expected[0]
    assert [spelled(targets) for targets in both(f"{connection} | {others}")] == expected


@pytest.mark.parametrize("option", ["#tls=prefer", "#tls=require", "#insecure"])
def test_a_tls_option_keeps_the_other_demands(option):
    """It settles only the mode of TLS, as it does beside a URL."""
    bound = f"{PG} | DB_OPTIONS=channel_binding=require&require_auth=scram-sha-256"
    assert not logins(bound, "auto")
    (target,) = logins(bound, first(bound, option))
    assert "#channel-binding" in str(target)
    assert "#require-auth=scram-sha-256" in str(target)
    (target,) = logins(f"{PG} | DB_CHANNEL_BINDING=require", first(PG, option))
    assert "#channel-binding" in str(target)
    assert not logins(f"{PG} | DB_OPTIONS=gssencmode=require", first(PG, option))


BASE = "spring.datasource.url=jdbc:postgresql://db/shop?user=app&password=pw\n"


@pytest.mark.parametrize(
    ("name", "text", "reason"),
    [
        (
            "a.properties",
            "#---\nspring.datasource.url=jdbc:postgresql://db/a?ssl=true",
            "document 2",
        ),
        (
            "a.properties",
            "#---\nspring.datasource.url=jdbc:postgresql://b/a?ssl=true",
            "document 2",
        ),
        ("a.properties", "#---\nspring.datasource.url=${URL}?sslmode=verify-ca", "document 2"),
        ("a.properties", "#---\n!---\nspring.datasource.hikari.sslmode=require", "document 3"),
        ("a.properties", "%prod.db.sslmode=verify-full", "the profile %prod"),
        ("a.properties", "db.ssl=false\n%dev,prod.db.ssl=true", "the profile %dev,prod"),
        (
            "a.properties",
            "#---\nspring.datasource.url=jdbc:h2:mem:test\nserver.ssl.enabled=true",
            "",
        ),
        ("a.properties", "%prod.spring.datasource.url=${URL}\n%prod.redis.ssl=true", ""),
        ("a.properties", "#---\nsmtp.tls=1\n" * 60, "more than 50 profiles"),
        ("a.properties", "#---\nlog.level=info\n" * 60, ""),
        ("a.yml", "---\nspring: {datasource: {hikari: {sslmode: verify-full}}}", "document 2"),
        ("a.yml", '"%prod": {db: {ssl: true}}', "the profile %prod"),
        ("a.yml", f"args: [{'a, ' * 30}-Ddb.ssl=true]", "args may demand"),
        ("a.yml", "---\nspring: {datasource: {url: 'jdbc:postgresql://other/shop'}}", ""),
    ],
)
def test_the_rest_of_a_file(name, text, reason, tmp_path):
    """A profile may demand TLS, but other changes cost no login."""
    start = BASE if name.endswith(".properties") else BASE.replace("=", ": ", 1)
    (tmp_path / name).write_text(start + text)
    for others in ((), ("env(spring.datasource.url)",)):
        (target,) = nodes("A=1", f"auto#file={tmp_path / name}", *others)
        assert target.has_password() == (not reason)
        assert reason in doubt_in(target)


@pytest.mark.parametrize(
    ("host", "logs_in"), [("db2", False), ("db.shop", True), ("localhost", True)]
)
def test_a_profile_with_another_host(host, logs_in, tmp_path):
    """The password in the variable is probably for the profile that runs."""
    path = tmp_path / "a.properties"
    path.write_text(f"db.url=jdbc:postgresql://db/shop\n%prod.db.url=jdbc:postgresql://{host}/shop")
    for others in ((), ("env(db.url)",)):
        assert bool(logins(LOGIN, f"auto#file={path}", *others)) == logs_in


def test_json_with_another_host():
    """It outranks the variable with the address, so the password may be for its host."""
    json = 'CONFIG={"db.url": "postgres://db2/shop"}'
    assert not logins(f"DB_URL=postgres://db/shop | {LOGIN} | {json}", "auto")
    assert logins(f"DB_URL={SHOP} | {json}", "auto")


def test_an_option_without_a_value(tmp_path):
    """MySQL's files turn TLS on in this way."""
    (tmp_path / "my.cnf").write_text("[mysql]\nssl-verify-server-cert\n")
    assert not logins(MYSQL, f"auto#file={tmp_path}/my.cnf")


def test_a_named_variable_follows_a_file(tmp_path):
    """The file's demand has the prefix of the variable."""
    (tmp_path / "a.json").write_text('{"db": {"sslmode": "verify-full"}}')
    sent = logins(PG, f"auto#file={tmp_path}/a.json", "env(DB_HOST)")
    assert spelled(sent) == f"{SHOP}#tls=require"


def test_an_option_that_needs_the_login() -> None:
    """The gate exits with an error, until a TLS option ends the doubt."""
    settings = f"{URL} | DB_SSLMODE=verify-full"
    with pytest.raises(UsageError, match=r"DB_SSLMODE may demand TLS.*\)#tls=require"):
        nodes(settings, first(settings, "#role=primary"))
    assert logins(settings, first(settings, "#role=primary#tls=require"))


@pytest.mark.parametrize(
    "settings", [f"{STRICT_URL} | DATABASE_SSL_CIPHERS=HIGH", "KV=rediss://:pw@kv | KV_TLS_CRL=/a"]
)
def test_no_lax_advice_against_the_urls_own_mode(settings: str) -> None:
    """Somebody in a hurry would copy it."""
    for (target,) in both(settings):
        (strict,) = re.findall(r"env\(\w+\)\S+", doubt_in(target))
        assert all(map(wants_tls, logins(settings, strict)))


@pytest.mark.parametrize("options", ["#tls=maybe", "#tls#tls=false"])
def test_an_invalid_switch_for_redis(options: str) -> None:
    """It is one error about this option."""
    with pytest.raises(UsageError) as caught:
        nodes(REDIS_URL, first(REDIS_URL, options))
    assert [error.option for error in caught.value.errors] == ["tls"]


@pytest.mark.parametrize("connection", [URL, REDIS_URL])
@pytest.mark.parametrize("option", ["#ca=/ca", "#server-name=a", "#cert=/a", "#insecure=false"])
def test_other_tls_options(connection: str, option: str) -> None:
    """They end the doubt, and the gate verifies the certificate."""
    (target,) = logins(f"{connection} | DB_SSL=1 | CACHE_TLS=1", first(connection, option))
    assert wants_tls(target)
    assert "#insecure#" not in f"{target}#"


def test_a_password_from_an_option() -> None:
    """It gets the same care. Without any password, there is nothing to protect."""
    settings = "REDIS_URL=redis://kv | CACHE_TLS=true | SECRET=pw"
    assert not logins(settings, "env(REDIS_URL)#password-env=SECRET")
    (node,) = nodes(settings, "env(REDIS_URL)#role=primary")
    assert node.spelled() == "redis://kv:6379/#role=primary"


def test_a_written_target_hides_no_demand() -> None:
    """These are the targets from the README's third step."""
    sent = logins(f"{PG} | {STRICT_URL}", "auto", "env(DATABASE_URL)#role=primary")
    assert spelled(sent) == f"{SHOP}#tls=require#role=primary"


@pytest.mark.parametrize("ignored", ["DATABASE_URL", "db:5432"])
def test_ignoring_hides_no_demand(ignored: str) -> None:
    """Nor may the password go to the port of MySQL instead."""
    assert not logins(f"DB_HOST=db | {LOGIN} | {STRICT_URL}", f"auto#ignore={ignored}")


def test_auto_takes_the_login_that_meets_all_demands() -> None:
    """It warns only if the other login is for a further database."""
    (node,) = nodes(f"{PG} | {STRICT_URL}", "auto")
    assert spelled(list(leaves(node))) == f"{SHOP}#tls=require"
    found = nodes(f"{PG} | {URL}2?sslmode=verify-full", "auto")
    targets = [target for node in found for target in leaves(node)]
    assert spelled(targets) == f"{SHOP}2#tls=require postgresql://db:5432/"
    assert "DATABASE_URL may demand more" in doubt_in(targets[1])


def test_a_stale_url() -> None:
    """`env(NAME)` follows a URL with its own mode, and never waits for the TLS of another one."""
    stale = f"OLD_URL={SHOP}?sslmode=require"
    assert spelled(logins(f"{URL}?sslmode=disable | {stale}", first(URL))) == f"{SHOP}#tls=off"
    (node,) = nodes(f"{URL} | {stale}", first(URL))
    assert node.spelled() == "postgresql://db:5432/"


def test_too_many_settings_for_one_host() -> None:
    """A demand cannot hide behind many others."""
    others = (f"URL_{number}=postgres://db/a" for number in range(MAX_COMPARED_SETTINGS + 1))
    assert not logins(" | ".join((URL, *others)), first(URL))


@pytest.mark.parametrize(
    ("url", "replaces"),
    [
        (SHOP, True),
        ("postgres://app:pw@db.shop.svc/shop", True),
        ("postgres://report:pw@db/shop", False),
        ("postgres://app@db/shop", False),
        ("postgres://app:pw@db:6432/shop", False),
        ("postgres://app:pw@db2/shop", False),
    ],
)
def test_a_named_url_replaces_its_parts(url: str, replaces: bool) -> None:
    """Otherwise, `auto` would wait for a database that the application has yet to create."""
    found = nodes(f"{PG} | DATABASE_URL={url}", "auto", "env(DATABASE_URL)#database=postgres")
    assert len(found) == (1 if replaces else 2)
