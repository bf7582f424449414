"""`auto` and `env(NAME)` turn the application's settings into the same logins."""

from pathlib import Path

import pytest

from harness.process import call
from service_precheck.auto.probes.procedure import plan_of
from service_precheck.core.errors import UsageError
from service_precheck.targets.groups import leaves
from tests.discovery.examples import (
    LOGIN,
    PG,
    SHOP,
    both,
    doubt_in,
    first,
    nodes,
    spelled,
    variables,
)

DOTNET = "Host=db;Username=app;Password=pw;Database=shop"
# fmt: off
LOGINS = {
    # Endings, in any spelling
    PG: SHOP,
    "PGHOST=db | PGUSER=app | PGPASSWORD=pw | PGDATABASE=shop | PGPASSFILE=/all": SHOP,
    "db.host=db | db.type=postgres | db.username=app | db.pass=pw | db.database=shop": SHOP,
    f"DB_HOST=db | {LOGIN}": f"{SHOP} mysql://app:pw@db:3306/shop",
    f"DB_HOST=db:7 | {LOGIN}": "postgresql://app:pw@db:7/shop mysql://app:pw@db:7/shop",
    f"DB_URL=jdbc:postgresql://db/shop | {LOGIN}": SHOP,
    f"DB_JDBC_URL=jdbc:postgresql://db/shop?targetServerType=primary | {LOGIN}":
        f"{SHOP}#role=primary",
    "MYSQL_HOST=db | MYSQL_USER=root | MYSQL_PASSWORD=": "mysql://root@db:3306/",
    "MYSQL_HOST=db | MYSQL_USER=app | MYSQL_PASSWORD= | MYSQL_PASSWORD_FILE=/run/pw":
        "mysql://app@db:3306/#password-file=/run/pw",
    "MONGO_HOST=a,b | MONGO_USER=app | MONGO_PASSWORD=pw | MONGO_DB=shop | MONGO_AUTH_SOURCE=admin":
        "mongodb://app:pw@a:27017,b:27017/shop?authSource=admin",
    "MONGO_URL=mongodb://app:pw@a | MONGO_DB=shop": "mongodb://app:pw@a:27017/",
    "MONGO_URL=mongodb://app:pw@a/shop | MONGO_AUTH_SOURCE=admin":
        "mongodb://app:pw@a:27017/shop?authSource=admin",
    "REDIS_URL=redis://kv | REDIS_PASSWORD=pw | REDIS_DB=3": "redis://:pw@kv:6379/3",
    "REDIS_HOST=kv | REDIS_USERNAME=null | REDIS_PASSWORD=a b#c ": "redis://:a b%23c%20@kv:6379/",
    "REDIS_HOST=kv | REDIS_HOST_PORT=7 | REDIS_HOST_PASSWORD=pw": "redis://:pw@kv:7/",
    "REDIS_HOST=kv | REDIS_HOST_USER=app | REDIS_HOST_PASSWORD=pw": "redis://app:pw@kv:6379/",
    f"{PG} | DB_HOST_USER=ubuntu": SHOP,
    "APP_DB_POSTGRES=db | APP_DB_USERNAME=app | APP_DB_PASSWORD=pw | APP_DB_DATABASE=shop": SHOP,
    "APP_DB_MYSQL=db | APP_DB_PORT=7 | APP_DB_USERNAME=app | APP_DB_PASSWORD=pw":
        "mysql://app:pw@db:7/",
    "DB_POSTGRES=postgres://app@db/shop | DB_POSTGRES_PASSWORD=pw": SHOP,
    "REDIS_SENTINEL_NODES=a:26379 | REDIS_SENTINEL_MASTER=main | REDIS_PASSWORD=pw"
    " | REDIS_SENTINEL_PASSWORD=other":
        "redis://:pw@a:26379/#sentinel=main#sentinel-password=other",
    "RABBITMQ_HOST=mq | RABBITMQ_USER=app | RABBITMQ_PASS=pw | RABBITMQ_VHOST=shop":
        "amqp://app:pw@mq:5672/shop",
    "AMQP_HOST=mq | AMQP_USER=app | AMQP_PASS=pw | AMQP_VHOST=%2F": "amqp://app:pw@mq:5672/",
    'ES_HOSTS=["https://a:1", "https://b:1"] | ES_USER=app | ES_PASSWORD=pw':
        "elasticsearch://app:pw@a:1/#tls elasticsearch://app:pw@b:1/#tls",
    "CLICKHOUSE_URL=http://olap:8123/shop | CLICKHOUSE_USER=app | CLICKHOUSE_PASSWORD=pw":
        "clickhouse://app:pw@olap:8123/shop",
    "STATE_DB_URL=db:5432/shop?a=b | STATE_DB_USER=app | STATE_DB_PASSWORD=pw": SHOP,
    "DB_URL=db:3306/shop?createDatabaseIfNotExist=true | DB_USER=app | DB_PASSWORD=pw":
        "mysql://app:pw@db:3306/",
    "NATS_URL=nats://app:pw@bus": "nats://app:pw@bus:4222/",
    # A string that the drivers of .NET for both PostgreSQL and MySQL accept
    f"ConnectionStrings__Shop={DOTNET}": f"{SHOP} mysql://app:pw@db:3306/shop",
    f"ConnectionStrings__Postgres={DOTNET}": SHOP,
    f"X={DOTNET};Port=7": "postgresql://app:pw@db:7/shop mysql://app:pw@db:7/shop",
    f"X={DOTNET} | PGSSLMODE=verify-full":
        f"{SHOP}#tls=require mysql://app:pw@db:3306/shop#tls=require",
    # Roles
    f"DB_READ_HOST=copy | {PG}": "postgresql://app:pw@copy:5432/shop",
    f"DB_HOST_REPLICA_2=copy | {PG}": "postgresql://app:pw@copy:5432/shop",
    f"DB_HOST_SLAVE=copy | {PG}": "postgresql://app:pw@copy:5432/shop",
    f"READ_DB_HOST=copy | {PG}": "postgresql://app:pw@copy:5432/shop",
    f"DB_READ_HOST=copy | DB_READ_USER=reader | DB_READ_PASSWORD=own | {PG}":
        "postgresql://reader:own@copy:5432/shop",
    # A URL's own credentials come first.
    f"DB_URL=postgres://own:other@db/x | {LOGIN}": "postgresql://own:other@db:5432/x",
    f"DB_URL=postgres://app@db | {LOGIN}": SHOP,
    f"DB_URL=jdbc:postgresql://db/shop | {PG}": SHOP,
    # TLS
    f"{PG} | DB_SSL=true": f"{SHOP}#tls=require",
    f"{PG} | DB_SSLMODE=verify-full": f"{SHOP}#tls=require",
    f"{PG} | PGSSLMODE=verify-full": f"{SHOP}#tls=require",
    f"{PG} | DB_SSL_MODE=REQUIRED": f"{SHOP}#insecure",
    f"{PG} | DB_OPTIONS=a=b&sslmode=verify-full": f"{SHOP}#tls=require",
    f"{PG} | DB_OPTIONS=sslmode=require&sslrootcert=//ca":
        f"{SHOP}#tls=require#ca=//ca#verify-ca",
    f"{PG} | DB_SSL_CA=/ca": f"{SHOP}#tls=require#ca=/ca",
    f"{PG} | DB_SSLMODE=require | DB_SSLROOTCERT=/ca": f"{SHOP}#tls=require#ca=/ca#verify-ca",
    f"{PG} | DB_SSL_CA=/ca | DB_SSL_REJECT_UNAUTHORIZED=false": f"{SHOP}#insecure",
    f"{PG} | DB_SSL=1 | DB_SSL_REJECT_UNAUTHORIZED=false": f"{SHOP}#insecure",
    f"{PG} | DB_SSL=false | DB_SSL_CA=/ca | DB_SSL_CIPHER=x": SHOP,
    f"{PG} | DB_SSLMODE=verify-full | DB_SSL_VERIFY=false": f"{SHOP}#tls=require",
    f"{PG} | DB_ENCRYPTION_KEY=x | DB_ACCESS_LOG=1 | DBT_SSL=1 | DB_A_HOST=a | DB_A_SSL=1": SHOP,
    f"DB_URL=db:3306/shop?tls=true | {LOGIN}": "mysql://app:pw@db:3306/shop#tls=require",
    f"DB_READ_HOST=db | {PG} | DB_SSL=true": f"{SHOP}#tls=require",
    f"DB_URL={SHOP}?sslmode=verify-full | DB_SSL=false": f"{SHOP}#tls=require",
    f"DB_URL={SHOP}?sslmode=verify-full&sslrootcert=/own | DB_SSL_CA=/other":
        f"{SHOP}#tls=require#ca=/own",
    f"DB_URL={SHOP}?sslmode=disable | DB_SSL=true": f"{SHOP}#tls=require",
    f"DB_URL={SHOP}?sslmode=verify-full | {PG}": f"{SHOP}#tls=require",
    "REDIS_HOST=kv | REDIS_PASSWORD=pw | REDIS_TLS_DISABLED=false": "rediss://:pw@kv:6379/",
    "REDIS_URL=redis://:pw@kv | REDIS_USE_TLS=yes | REDIS_TLS_CERT=/c | REDIS_TLS_KEY=/k":
        "rediss://:pw@kv:6379/#cert=/c#cert-key=/k",
    "AMQP_HOST=mq | AMQP_USER=app | AMQP_PASSWORD=pw | AMQP_SSL=true": "amqps://app:pw@mq:5671/",
    "REDIS_URL=redis://:pw@kv | REDIS_TLS=true | REDIS_TLS_URL= | REDIS_T_HOST=t":
        "rediss://:pw@kv:6379/",
    "REDIS_HOST=kv | REDIS_PASSWORD=pw | REDIS_SCHEME=rediss://": "rediss://:pw@kv:6379/",
    "ES_HOST=a | ES_USER=app | ES_PASSWORD=pw | ES_USE_HTTPS=1": "elasticsearch://app:pw@a:9200/#tls",
    "ES_URL=https://app:pw@a:1 | ES_VERIFY_CERTS=true": "elasticsearch://app:pw@a:1/#tls",
    "ES_URL=http://app:pw@a:1 | ES_CA_CERT=/ca": "elasticsearch://app:pw@a:1/",
    "ES_HOST=a | ES_USER=app | ES_PASSWORD=pw | ES_PORT=443": "elasticsearch://app:pw@a:443/#tls",
    "ES_URL=https://a:9200 | ES_HOST=a | ES_USER=app | ES_PASSWORD=pw":
        "elasticsearch://app:pw@a:9200/#tls",
    f"{PG} | DB_OPTIONS={{'sslmode': 'verify-full'}}": f"{SHOP}#tls=require",
    f"DB_HOST=db:3306 | {LOGIN} | DB_PARAMS=sslMode=REQUIRED&verifyServerCertificate=true":
        "mysql://app:pw@db:3306/shop#tls=require",
    f"DB_HOST=db | {LOGIN} | DB_OPTIONS=sslmode=verify-full&sslrootcert=/ca":
        f"{SHOP}#tls=require#ca=/ca mysql://app:pw@db:3306/shop#tls=require#ca=/ca",
    "AMQP_URL=amqps://mq | AMQP_HOST=mq | AMQP_USER=app | AMQP_PASSWORD=pw":
        "amqps://app:pw@mq:5671/",
    f"DB_HOST=db | {LOGIN} | PGSSLMODE=verify-full":
        f"{SHOP}#tls=require mysql://app:pw@db:3306/shop#tls=require",
    "NATS_URL=nats://app:pw@bus | NATS_TLS=true": "nats://app:pw@bus:4222/#tls",
    f"SHOP_DSN={SHOP} | SHOP_TLS_CERT=/server.crt | SHOP_SECURE_COOKIES=true": SHOP,
}
# The words of the warning, and the end of the target that it shows.
DOUBTS = {
    "REDIS_URL=redis://other | REDIS_HOST=own | REDIS_PASSWORD=pw":
        ("name different servers", "env(REDIS_URL)#password-env=VARIABLE"),
    "REDIS_HOST=kv | REDIS_URL=redis://kv:6380 | REDIS_PASSWORD=pw": ("different servers", ""),
    "PGHOST=db | PGPASSWORD=pw": ("no setting names the user", "env(PGHOST)#user=NAME"),
    f"DB_READ_HOST=copy | DB_READ_PASSWORD=own | {PG}": ("no setting names the user", ""),
    "REDIS_SENTINELS=a:26379 | REDIS_PASSWORD=pw": ("primary", "env(REDIS_SENTINELS)#sentinel="),
    f"{PG} | DB_PASS=other": ("DB_PASSWORD and DB_PASS differ", ""),
    "DB_URL=postgres://app@db | PGHOST=other | PGPASSWORD=pw": ("belongs to another server", ""),
    "DB_URL=postgres://app@db | PGUSER=other | PGPASSWORD=pw": ("another server or user", ""),
    "PGHOST=db | PGURL=jdbc:h2:tcp://db2/x | PGUSER=app | PGPASSWORD=pw": ("different servers", ""),
    f"{PG} | DB_SSLMODE=verify-full | DB_SSL_HOSTNAME=db": ("the TLS setting DB_SSL_HOSTNAME", ""),
    f"{PG} | DB_SSLMODE=prefer | DB_SSLROOTCERT=/ca": ("the TLS setting DB_SSLROOTCERT", ""),
    f"{PG} | DB_CHANNEL_BINDING=require": ("the TLS setting DB_CHANNEL_BINDING", ""),
    f"SHOP_DSN={SHOP} | SHOP_SSL_TRUSTSTORE=/a.jks": ("the TLS setting SHOP_SSL_TRUSTSTORE", ""),
    "REDIS_HOST=kv | REDIS_PASSWORD=vault:secret/data/shop#redis": ("placeholder", ""),
    f"{PG} | DB_SSL=maybe": ("the TLS setting DB_SSL", "env(DB_HOST)#tls=require "),
    f"{PG} | DB_SSL_TRUSTSTORE=/a.jks": ("the TLS setting DB_SSL_TRUSTSTORE", ""),
    f"{PG} | DB_SSL_CA=-----BEGIN CERTIFICATE-----": ("the TLS setting DB_SSL_CA", ""),
    f"{PG} | DB_SSL_CERT=/ca": ("the TLS setting DB_SSL_CERT", ""),
    f"{PG} | DB_SSL_VERIFY=true": ("the TLS setting DB_SSL_VERIFY", ""),
    f"DB_URL={SHOP}?sslcrl=/a": ("?sslcrl=", "postgresql://db:5432/DATABASE#user=NAME"),
    f"DB_URL={SHOP}?ssl_ciphers=x": ("?ssl_ciphers=", ""),
    f"X={DOTNET};SSL Mode=VerifyFull": ("the TLS setting X", "env(X)#tls=require "),
    "STORE=mongo://app:pw@db/shop": ("start with mongo://", "mongodb://db:27017#user="),
    "DB_URL=mongodb://${USER}:${PASSWORD}@db": ("placeholder", ""),
    "DB_URL=postgres://app:pw@db | DB_NAME=${TENANT}": ("the database is", "env(DB_URL)#database="),
    'PGHOST=db | PGUSER=app | PGPASSWORD="pw"': ("in quotes", ""),
}
WITHOUT_LOGIN = {
    f"DB_ANALYTICS_HOST=other | DB_ANALYTICS_PORT=5432 | {PG}": "postgresql://other:5432/",
    f"DB_READ_HOST=copy | DB_READ_USER=reader | {PG}": "postgresql://copy:5432/",
    "MYSQL_HOST=db | MYSQL_USER=app | MYSQL_ROOT_PASSWORD=pw": "mysql://db:3306/",
    "DB_HOST=db | DB_PORT=5432 | DB_USER=app | PGPASSWORD=pw": "postgresql://db:5432/",
    "HOST=db:5432 | USER=root | PASSWORD=pw": "postgresql://db:5432/",
    "REDIS_HOST=kv": "redis://kv:6379/",
    "KAFKA_BROKERS=a:9092,b:9092 | KAFKA_PASSWORD=pw": "kafka://a:9092/ kafka://b:9092/",
    "CLICKHOUSE_URL=clickhouse://app:pw@olap:9000": "olap:9000",
    "GRAPH=bolt://app:pw@graph": "graph:7687",
}
# fmt: on


@pytest.mark.parametrize("settings", LOGINS)
def test_logins(settings: str) -> None:
    """Both forms get the same user, password, database and TLS."""
    assert [spelled(targets) for targets in both(settings)] == [LOGINS[settings]] * 2


@pytest.mark.parametrize("settings", DOUBTS)
def test_doubts(settings: str) -> None:
    """Both forms send no password, and warn once. An option that needs the login is an error."""
    reason, advice = DOUBTS[settings]
    for targets in both(settings):
        assert not any(target.has_credentials() or target.user for target in targets)
        (note,) = set(map(doubt_in, targets))
        assert reason in note
        assert f"to log in, write {advice}" in note
    with pytest.raises(UsageError, match="to log in, write") as caught:
        nodes(settings, first(settings, "#role=primary"))
    assert reason in str(caught.value)


@pytest.mark.parametrize("settings", WITHOUT_LOGIN)
def test_without_a_login(settings: str) -> None:
    """If no setting has the server's password, both forms check it without a login."""
    for targets in both(settings):
        assert spelled(targets) == WITHOUT_LOGIN[settings]
        assert not any(plan_of(target).logs_in for target in targets)


@pytest.mark.parametrize(
    ("settings", "options", "expected"),
    [
        (PG, "#database=postgres", "postgresql://app:pw@db:5432/postgres"),
        (f"URL={SHOP}", "#database=postgres", "postgresql://app:pw@db:5432/postgres"),
        (PG, "#password-file=/pw", "postgresql://app@db:5432/shop#password-file=/pw"),
        (PG, "#user=app", SHOP),
        (f"URL={SHOP}", "#user=other", "postgresql://db:5432/shop#user=other"),
        (f"{PG} | DB_SSL=true", "#insecure", f"{SHOP}#insecure"),
        (f"{PG} | DB_SSL=maybe", "#ca=/ca", f"{SHOP}#ca=/ca"),
        ("PGHOST=db | PGPASSWORD=pw", "#user=app", "postgresql://app:pw@db:5432/"),
        (f"DB_HOST=db | {LOGIN}", "#galera", "mysql://app:pw@db:3306/shop#galera"),
        ("KAFKA_BROKERS=a:9092,b:9092", "#topic=t", "kafka://a:9092,b:9092/#topic=t"),
        ("ES_URL=http://logs:9200", "#status=green", "elasticsearch://logs:9200/#status=green"),
        (f"DB_ANALYTICS_HOST=a | {PG}", "", "any(postgresql://a:5432/, mysql://a:3306/)"),
        (f"DB_ANALYTICS_HOST=a | DB_ANALYTICS_PORT=7 | {PG}", "", "a:7"),
        ("S3_ENDPOINT=http://minio:9000", "", "s3://minio:9000/"),
        ("VAULT_ADDR=http://vault:8200", "", "http://vault:8200/v1/sys/health?standbyok=true"),
        # These keep the meaning of an inserted value.
        ("ES_URL=http://logs:9200", "#status=200", "http://logs:9200/#status=200"),
        ("ES_URL=http://logs:9200/_cat/health", "", "http://logs:9200/_cat/health"),
        ("SOLR_URL=http://index:8983/solr/shop/ping", "", "http://index:8983/solr/shop/ping"),
        ("API_URL=http://api | API_USER=app | API_PASSWORD=pw", "", "http://api:80/"),
        ("KEY_VAULT_URL=https://vault.example", "", "https://vault.example:443/"),
        ("S3_HOST=s3.example", "", "s3.example"),
        (PG, "#absolute", "db#absolute"),
    ],
)
def test_options_and_other_values(settings: str, options: str, expected: str) -> None:
    """Options outrank the settings, and may choose among the meanings of a variable."""
    (node,) = nodes(settings, first(settings, options))
    assert node.spelled().removesuffix("&perfstandbyok=true") == expected


@pytest.mark.parametrize(
    "reference",
    [
        *("file:///run/secrets/db", "file:/run/db", "/run/secrets/db", "$__file{/etc/db}"),
        *("sm://shop/db", "op://shop/db", "ref+vault://shop/db#password", "bao:shop/db#password"),
        "arn:aws:secretsmanager:eu-west-1:123456789012:secret:db",
        *("projects/shop/secrets/db/versions/1", "gcp:secretmanager:db", "ssm:/shop/db"),
        *("db@azurekeyvault", "@Microsoft.KeyVault(SecretName=db)", "<path:shop/db#password>"),
        *("ENC[AES256_GCM,data:abcd]", "/etc/secrets/db", "secretref:db", "$file{/etc/db}"),
        "op://shop/db\n",
    ],
)
def test_a_reference_to_a_secret(reference: str) -> None:
    """The server would count it as a wrong password, and might lock the account."""
    for (target,) in both(f"{PG} | DB_PASSWORD={reference}"):
        assert not target.has_credentials()
        assert "only a placeholder" in doubt_in(target)


@pytest.mark.parametrize("password", ["a:b", "a@b", "/a/b+c=", "$a1", "A1://b", "<a>", "arn"])
def test_a_password_that_resembles_a_reference(password: str) -> None:
    """Generated passwords contain any character."""
    for (target,) in both(f"{PG} | DB_PASSWORD={password}"):
        assert target.password.reveal() == password


def test_the_password_of_another_user() -> None:
    """It does not complete a URL that names its own user."""
    for targets in both("DB_URL=postgres://report@db/shop | DB_USER=admin | DB_PASSWORD=pw"):
        assert not any(target.has_password() for target in targets)


def test_a_key_needs_the_login() -> None:
    """For Redis, this option does not name the key of a certificate."""
    with pytest.raises(UsageError, match="to log in, write"):
        nodes("REDIS_HOST=a | REDIS_URL=redis://b | REDIS_PASSWORD=pw", "env(REDIS_HOST)#key=warm")


@pytest.mark.parametrize("name", ["DB_PASSWORD", "DB_NAME", "DB_USER", "DB_PORT"])
def test_a_partner_in_place_of_the_address(name: str) -> None:
    """The message shows the target to write, with the user's options."""
    with pytest.raises(UsageError, match="DB_HOST has the address") as caught:
        nodes(f"DB_READ_HOST=copy | {PG}", f"env({name})#table=orders")
    assert str(caught.value).endswith("write 'env(DB_HOST)#table=orders'")


@pytest.mark.parametrize(
    ("address", "advice"),
    [
        ("env(DB_HOST):env(DB_PORT)", "write 'env(DB_HOST)#table=orders'"),
        ("tcp://env(DB_HOST):5432", "write 'env(DB_HOST)#table=orders'"),
        ("env(DB_HOST):6432", "postgresql://"),
    ],
)
def test_a_port_with_the_option_of_a_login(address: str, advice: str) -> None:
    """The message shows the whole variable only if that leads to the same port."""
    with pytest.raises(UsageError) as caught:
        nodes(PG, f"{address}#table=orders")
    assert str(caught.value).endswith(advice)


@pytest.mark.parametrize(
    ("settings", "users"),
    [
        (f"A_URL={SHOP} | B_URL=postgres://app:other@db,db2/shop", []),
        ("A_URL=postgres://app@db/a | B_URL=postgres://ro@db,db2/b | PGPASSWORD=pw", []),
        ("A_URL=redis://:pw@kv | B_URL=redis://default:other@kv", []),
        (f"A={SHOP} | B=postgres://app:other@db2/shop | C=postgres://db,db2", ["app", "app"]),
        (f"A={SHOP} | PG_READ_HOST=db,db2 | PG_USER=ro | PG_PASSWORD=x", ["app", "ro", "ro"]),
        (f"{PG} | REPORTS_URL=postgres://ro:other@db,db2/reports", ["app", "ro", "ro"]),
        (f"A_URL=mysql://db/other | DATABASE_URL={SHOP} | DB_HOST=db", ["app"]),
    ],
)
def test_settings_that_share_a_host(settings: str, users: list[str]) -> None:
    """One account never gets two passwords, and a shared host does not join two servers."""
    targets = [target for node in nodes(settings, "auto") for target in leaves(node)]
    assert [target.user for target in targets if target.has_credentials()] == users


def test_a_variable_in_a_longer_target() -> None:
    """Only a whole `env(NAME)` means the connection."""
    found = nodes(PG, "dns://env(DB_HOST)", "env(DB_HOST):env(DB_PORT)", "mysql://env(DB_HOST)")
    assert [node.spelled() for node in found] == ["dns://db", "db:5432", "mysql://db:3306/"]


@pytest.mark.parametrize(
    "urls",
    [
        (SHOP, "postgresql://owner:other@db:5432/shop"),
        ("redis://:pw@kv:6379/", "redis://worker:other@kv:6379/"),
        ("amqp://app:pw@mq:5672/", "amqp://worker:other@mq:5672/"),
    ],
)
def test_each_url_with_its_own_account_logs_in(urls: tuple[str, str]) -> None:
    """The application needs both, for example one for its migrations."""
    found = nodes(f"A_URL={urls[0]} | B_URL={urls[1]}", "auto")
    assert {node.spelled(): node.found_in for node in found} == {
        urls[0]: ("A_URL",),
        urls[1]: ("B_URL",),
    }


@pytest.mark.parametrize(
    "other",
    [
        "B_URL=postgres://app:other@db/shop",
        "B_URL=postgres://other@db/shop | B_PASSWORD=other",
        "B_DB_HOST=db:5432 | B_DB_USER=other | B_DB_PASSWORD=other",
    ],
)
def test_several_logins_for_one_server(other: str) -> None:
    """One may be outdated. `auto` does not choose between them, but the user can."""
    settings = f"A_URL={SHOP} | {other}"
    named, (found,) = both(settings)
    assert spelled(named) == SHOP
    assert not found.has_credentials()
    assert doubt_in(found).endswith("for this server; to log in, write env(A_URL)")


@pytest.mark.parametrize(
    "settings",
    [
        "REDIS_HOST=kv | REDIS_PASSWORD=p\nw",
        f"DB_URL={SHOP}?target_session_attrs=x",
        "DB_URL=mssql+nothing://a:b@db",
    ],
)
def test_auto_never_rejects_a_value(settings: str) -> None:
    """The same value is an error in `env(NAME)`."""
    (node,) = nodes(settings, "auto")
    assert not any(target.has_credentials() for target in leaves(node))
    with pytest.raises(UsageError):
        nodes(settings, first(settings))


def test_several_databases_on_one_server() -> None:
    """`auto` waits for each of them, and its options apply to each."""
    settings = f"A_URL={SHOP}_cache | B_URL={SHOP} | C_URL={SHOP} | PGHOST=db"
    found = [one for node in nodes(settings, "auto#interval=1s") for one in leaves(node)]
    assert spelled(found) == f"{SHOP}_cache#interval=1s {SHOP}#interval=1s"
    assert [target.found_in for target in found] == [("A_URL", "C_URL", "PGHOST"), ("B_URL",)]


def test_several_kinds_of_servers_in_one_value() -> None:
    """None of them gets the password."""
    found = nodes("A_HOSTS=db:5432,kv:6379 | A_USER=app | A_PASSWORD=pw", "auto")
    assert [node.name for node in found] == ["postgresql://db:5432/", "redis://kv:6379/"]


def test_a_url_inside_a_longer_value() -> None:
    """The rest of the value may have further demands, and further secrets."""
    (node,) = nodes('CONFIG={"key":"hunter2","url":"redis://:pw@kv"}', "auto")
    (target,) = leaves(node)
    assert (target.name, doubt_in(target)) == ("redis://kv:6379/", "")


def test_one_password_of_libpq_for_two_servers() -> None:
    """`auto` does not know to which one it belongs."""
    settings = "A_URL=postgres://app@db | PGPASSWORD=pw"
    assert all(target.has_password() for (target,) in both(settings))
    (named,), (found,) = both(f"{settings} | B_URL=postgres://app@other")
    assert (named.has_password(), found.has_password()) == (True, False)


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("a.properties", "redis.host=kv\nredis.password=a #\\\\\n#---\nredis.host=dev", "a #\\"),
        ("a.json", '{"redis": {"host": "kv", "password": "pw", "tls": {}}}', ""),
    ],
)
def test_passwords_in_files(name: str, text: str, expected: str, tmp_path: Path) -> None:
    """The gate reads a password as the application does, and overlooks no profile or demand."""
    (tmp_path / name).write_text(text)
    (target,) = leaves(*nodes("OTHER=1", f"auto#file={tmp_path}/{name}"))
    assert (target.host, target.password.reveal()) == ("kv", expected)


def test_a_named_connection_replaces_the_guess() -> None:
    """It has no timeout, while the other server keeps that of `auto`."""
    settings = f"{PG} | REDIS_HOST=kv | REDIS_PASSWORD=pw"
    found = nodes(settings, "auto", "env(DB_HOST)#role=primary")
    cache = "redis://:pw@kv:6379/"
    assert [node.spelled() for node in found] == [f"{SHOP}#role=primary", cache]


@pytest.mark.parametrize("other", ["app:pw@db/test", "report:pw2@db/shop"])
def test_a_named_connection_keeps_other_logins_to_its_server(other: str) -> None:
    """Otherwise, following a hint about one database or user would drop the check of the other."""
    settings = f"DATABASE_URL=postgres://app:pw@db/shop | OTHER_URL=postgres://{other}"
    _, guessed = nodes(settings, "auto", "env(OTHER_URL)#database=postgres")
    assert guessed.spelled() == SHOP


def test_a_file(tmp_path: Path) -> None:
    """Its settings pair with each other, and with the variables."""
    path = tmp_path / "shop.ini"
    path.write_text('[database]\nhost = db\nport = 5432\nuser = "app"\npassword = ${SECRET}\n')
    (node,) = nodes("DATABASE_PASSWORD=pw | DATABASE_NAME=shop", f"auto#file={path}")
    assert spelled(list(leaves(node))) == SHOP
    (node,) = nodes("OTHER=1", f"auto#file={path}")
    assert "write env(database.host)#password-env=VARIABLE" in doubt_in(next(leaves(node)))


@pytest.mark.parametrize("target", ["auto", "env(DB_HOST)"])
def test_explain(target: str) -> None:
    """It names each variable that the login uses, and no other one."""
    settings = variables(f"{PG} | DB_SSL=true | DB_POOL=5") | {"DB_PASSWORD": "hunter2"}
    output = call("explain", target, env=settings).stdout
    assert "DB_HOST, DB_PORT, DB_USER, DB_PASSWORD, DB_NAME, DB_SSL\n" in output
    assert "hunter2" not in output


@pytest.mark.parametrize(
    "settings",
    [
        "REDIS_HOST=kv | REDIS_HOST_PASSWORD=pw | REDIS_PASSWORD=other",
        "REDIS_CACHE_HOST=kv | REDIS_HOST_PASSWORD=pw",
        "REDIS_READ_HOST=kv | REDIS_HOST_PASSWORD=pw",
        "REDIS_HOST=kv | REDIS_HOST_PASSWORD=pw | REDIS_HOST_PROTOCOL=rediss",
        "APP_DB_MYSQL=mysql://legacy/crm | APP_DB_USER=app | APP_DB_PASSWORD=pw",
        "APP_DB_MYSQL=db | APP_DB_USER=app | APP_DB_PASSWORD=pw | APP_DB_SSL_TRUSTSTORE=/a.jks",
        "REDMINE_DB_MYSQL=db | REDMINE_DB_PASSWORD=pw",
    ],
)
def test_the_names_of_images_leave_a_doubt(settings: str) -> None:
    """The gate waits for each server, but sends no password that may be another one's."""
    targets = [target for node in nodes(settings, "auto") for target in leaves(node)]
    assert targets
    assert not any(target.has_password() for target in targets)


@pytest.mark.parametrize(
    "settings",
    [
        "DB_POSTGRES=shop | DB_USERNAME=app | DB_PASSWORD=pw",
        "APP_DB_POSTGRES=shop | APP_HOST_POSTGRES=db",
        "APP_DB_MYSQL=a | APP_DB_POSTGRES=b | APP_DB_USERNAME=app | APP_DB_PASSWORD=pw",
        "USE_DB_MYSQL=true",
        "APP_PWD_DB_MYSQL=tulip7 | APP_PWD_DB_PORT=3306",
        *(
            f"APP_DB_POSTGRES=shop | APP_DB_USER=app | APP_DB_PASSWORD=pw | {host}"
            for host in ("APP_DB_HOST=/run/postgresql", "PGHOST=${DB}", "APP_HOST=db")
        ),
        "PASSWORD_DB_MYSQL=tulip7 | PASSWORD_DB_USER=app",
        "USE_DB_MYSQL=$(SWITCH)",
        "APP_DB_MYSQL=shop | APP_DB_PASSWORD=pw | DB_URL=sqlite:///shop.db",
        "APP_CACHE_REDIS=kv | APP_CACHE_PASSWORD=pw",
    ],
)
def test_a_name_that_only_ends_in_a_product(settings: str) -> None:
    """Its value may be a switch or a database's name, for which the gate would wait for ever."""
    assert [node.name for node in nodes(settings, "auto", "api:80")] == ["api:80"]


@pytest.mark.parametrize("value", ["shop", "mongodb://docs/logs"])
def test_such_a_name_beside_a_host(value: str) -> None:
    """It adds no further host, and casts no doubt on the other one's password."""
    settings = "APP_DB_HOST=db | APP_DB_PORT=5432 | APP_DB_USER=app | APP_DB_PASSWORD=pw"
    found = [node.spelled() for node in nodes(f"{settings} | APP_DB_MONGO={value}", "auto")]
    assert found[0] == "postgresql://app:pw@db:5432/"
    assert len(found) == 1 + ("://" in value)


def test_a_password_for_a_url_after_a_host() -> None:
    """It has the prefix of that URL, so the host does not get it."""
    found = nodes("REDIS_HOST=kv | REDIS_HOST_PASSWORD=pw | REDIS_HOST_URL=redis://other", "auto")
    assert [node.spelled() for node in found] == ["redis://kv:6379/", "redis://:pw@other:6379/"]


def test_a_url_without_its_scheme() -> None:
    """node-redis accepts this form, so the application may be healthy."""
    shown = call("explain", env={"REDIS_URL": "//kv:6379"}).stdout
    assert "REDIS_URL: it has no scheme" in shown
    assert "exits with status 2" not in shown
