"""`discover` turns settings into targets."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.auto.planning.found_targets import Discovery, discover
from service_precheck.discovery.servers.search import MAX_TARGETS
from service_precheck.reading import parse
from service_precheck.targets import auto
from service_precheck.targets.groups import Group, leaves

POD = ("shop-0", "10.1.0.7")


def discovered(lines: str, *targets: str, pod: tuple[str, ...] | None = None) -> Discovery:
    """Return the anonymous targets for settings like `A=1 | B=2`."""
    pairs = (line.partition("=") for line in lines.split(" | "))
    written = [parse(text) for text in (*targets, "auto#login=false")]
    return discover({name: value for name, _, value in pairs}, auto.merged(written), written, pod)


def names(found: Discovery) -> str:
    return " ".join(
        node.with_member_names() if isinstance(node, Group) else node.name for node in found.targets
    )


POSTGRESQL, MYSQL, REDIS = "postgresql://db:5432/", "mysql://db:3306/", "redis://kv:6379/"
FOUND = {
    # URLs
    "ANYTHING=postgres://app:pw@db/shop?sslmode=verify-full": POSTGRESQL,
    "URL=postgres://app:p#w'x@db/shop": POSTGRESQL,
    'DATABASE_URL="postgresql://db"': POSTGRESQL,
    "URL=db+postgresql+psycopg2://app:pw@db/shop": POSTGRESQL,
    "URL=postgresql:///shop?host=db": POSTGRESQL,
    "URL=postgresql://db/shop?gssencmode=require": POSTGRESQL,
    "URL=jdbc:mysql://db/shop?useSSL=true&trustCertificateKeyStoreUrl=file:/a.jks": MYSQL,
    "URL=jdbc:sqlserver://db:1434;databaseName=shop;user=sa;password=p@ss": "db:1434",
    "URL=jdbc:sqlserver://db;user=sa;password=a;b": "db:1433",
    "URL=jdbc:oracle:thin:app/pw@//db:1522/shop": "db:1522",
    "URL=rediss://:pw@kv:6380/2": "rediss://kv:6380/",
    "REDIS_URL=tls://kv:6380": "rediss://kv:6380/",
    "REDIS_URL=tls://kv": "rediss://kv:6379/",
    "URL=postgresql://app:ab/Cd+9=@db/shop?sslmode=oops": POSTGRESQL,
    "URL=redis://[fd00::1]": "redis://[fd00::1]:6379/",
    "URL=amqps://app:pw@mq/shop": "amqps://mq:5671/",
    "URL=mongodb+srv://app:pw@c0.example.net/shop": "mongodb://c0.example.net:27017/",
    "URL=clickhouse://olap:9000": "olap:9000",
    "URL=bolt://graph": "graph:7687",
    "JAVA_OPTS=-Xmx1g -Da=jdbc:mysql://db/shop -Db=redis://kv": f"{MYSQL} {REDIS}",
    "JAVA_OPTS=-Da=redis://kv -Db=redis://b -Dmail=a@b.c": f"{REDIS} redis://b:6379/",
    "URL=mongodb+srv://[::1]/shop": "mongodb://[::1]:27017/",
    'JSON={"url": "jdbc:mysql://db/shop?user=a@b", "password": "p@ss"}': MYSQL,
    # Connection strings
    "X=host=db user=app password='a b'": POSTGRESQL,
    "X=app:p@ss@tcp(db)/shop": MYSQL,
    "X=mysql:host=db;dbname=shop": MYSQL,
    "ConnectionStrings__Main=Host=db;Port=5432;Username=app;Password=pw": POSTGRESQL,
    "X=Server=tcp:db,1434;Initial Catalog=shop;User ID=sa;Password=pw": "db:1434",
    "X=Server=db;Database=shop": f"any({POSTGRESQL}, {MYSQL}, db:1433)",
    "ConnectionStrings__Redis=kv:6380,password=p@ss,abortConnect=false": "redis://kv:6380/",
    "ConnectionStrings__Redis=kv,abortConnect=false": REDIS,
    # Hosts
    "DATASOURCES_DEFAULT_HOST=mariadb": "mysql://mariadb:3306/",
    "PGHOST=db": POSTGRESQL,
    "DB_HOST=db | DB_PORT=3306": MYSQL,
    "DB_HOST=db | DB_CONNECTION=pgsql": POSTGRESQL,
    "DB_HOST=db | DB=mariadb": MYSQL,
    "DB_READ_HOST=db | DB_PORT=3306": MYSQL,
    "DB_HOST=shop-postgresql.prod.svc": "postgresql://shop-postgresql.prod.svc:5432/",
    "STATE_DB_URL=db:3306/shop?a=b": MYSQL,
    "DB_URL=a:3306,b:3306/?serverTimezone=UTC": "any(mysql://a:3306/, mysql://b:3306/)",
    "CACHE_HOST=nats": "nats://nats:4222/",
    "DB_HOST=db | DB_PORT=7777": "db:7777",
    "DB_HOST=db": f"any({POSTGRESQL}, {MYSQL})",
    "JOBS_HOST=kv | JOBS_PORT=6379": REDIS,
    "REDIS_HOST=kv | REDIS_PORT=tcp://10.96.0.9:6379": REDIS,
    "Store_Server=db | Store_Port=5432": POSTGRESQL,
    "STORE_SERVER=db | STORE_PORT=5432": POSTGRESQL,
    "REDIS_HOST=kv | REDIS_HOST_PORT=6380": "redis://kv:6380/",
    "ES_HOST=http://logs | ES_PORT=9200": "elasticsearch://logs:9200/",
    "MYSQL_SERVICE_HOST=db": MYSQL,
    "ES_URL=https://elastic:pw@logs:9243": "elasticsearch://logs:9243/",
    "MEILI_HOST=http://index:7700": "http://index:7700/",
    "MEILI_HOST=https://index": "https://index:443/",
    "BROKER_URL=ssl://mq:61617": "tls://mq:61617",
    "DB_HOST_SQLSERVER=db | DB_USER_SQLSERVER=sa | DB_PASSWORD_SQLSERVER=Tulip7": "db:1433",
    "SOLR_URL=http://index:8983/solr/shop": "http://index:8983/",
    "SOLR_URL=http://gateway/solr/shop": "gateway:80",
    "DB_CONN=postgres | DB_HOST=db": POSTGRESQL,
    "ARGS=serve --db postgres://db quietly": POSTGRESQL,
    "CONFIG=cache:\n  url: redis://kv\nlog level": REDIS,
    "RABBITMQ_HOST=mq | RABBITMQ_SSL=true": "amqps://mq:5671/",
    "TEMPORAL_ADDRESS=flow:7233": "temporal://flow:7233/",
    "SQL_HOST=temporal-rw": "any(postgresql://temporal-rw:5432/, mysql://temporal-rw:3306/)",
    "DB_HOST=temporal.example.com | DB_PORT=6543": "temporal.example.com:6543",
    "TEMPORAL_DB_HOST=db": f"any({POSTGRESQL}, {MYSQL})",
    "DB_HOST=temporal-db": "any(postgresql://temporal-db:5432/, mysql://temporal-db:3306/)",
    # Names that only resemble those of secrets
    "TOKEN_STORE=redis://kv": REDIS,
    "ACCESS_TOKEN_REDIS_HOST=kv": REDIS,
    "KEY_VALUE_STORE_HOST=kv | KEY_VALUE_STORE_PORT=6379": REDIS,
    "TOKEN_KAFKA_BROKERS=a:9092": "kafka://a:9092/",
    "ConnectionStrings__TokenDb=Host=db;Port=5432;Username=app;Password=pw": POSTGRESQL,
    "KEYDB_HOST=kv": REDIS,
    # Lists
    "KAFKA_BROKERS=a:9093, b:9093": "any(kafka://a:9093/, kafka://b:9093/)",
    "KAFKA_BOOTSTRAP_SERVERS=SASL_SSL://a:1,SASL_SSL://b:1": "any(kafka://a:1/, kafka://b:1/)",
    "X=a:2181,b:2181/shop": "any(zookeeper://a:2181/, zookeeper://b:2181/)",
    'ES_HOSTS=["http://a:1","http://b:1"]': "any(elasticsearch://a:1/, elasticsearch://b:1/)",
    "BROKER_URL=sentinel://a;sentinel://b": "any(a:26379, b:26379)",
    # One server in several settings
    "A=redis://kv/1 | B=redis://KV/2 | REDIS_HOST=kv": REDIS,
    "DB_HOST=db | URL=postgres://db": POSTGRESQL,
    "A_DB_HOST=db:7 | URL=postgres://db:7": "postgresql://db:7/",
}
NOT_FOUND = (
    "API_URL=http://api:8080",
    "SMTP_HOST=mail | SMTP_PORT=25",
    "S3_ENDPOINT=http://minio:9000",
    "ELASTIC_APM_SERVER_URL=http://apm:8200",
    "KAFKA_SCHEMA_REGISTRY_URL=http://registry:8081",
    "RABBITMQ_MANAGEMENT_URL=http://rabbitmq:15672",
    "DB_URL=db:5432/shop?host=other",
    "DB_URL=db:5432/shop?a=b&user=other",
    "DB_URL=a:3306,b:3306/?a=b;user=other",
    "RABBITMQ_VHOST=rabbitmq",
    "TEMPORAL_UI_URL=http://temporal-ui:8080 | TEMPORAL_NAMESPACE=shop",
    "CACHE_DRIVER=redis | REDIS_IMAGE=redis:7 | POSTGRES_DB=postgres | REDIS_HOST=",
    "DB_BACKUP_TIME=03:30 | POSTGRES_VERSION=postgres:16",
    "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092",
    "REDIS_SERVICE_HOST=10.96.0.9 | REDIS_PORT_6379_TCP=tcp://10.96.0.9:6379",
    "DATABASE_URL=sqlite:///shop.db",
    "DATABASE_URL=shop.db",
    "ConnectionStrings__Db=Data Source=shop.db;Cache=Shared",
    "DATABASE_URL=postgresql://app@localhost/shop?host=/run/postgresql",
    "DB_HOST=localhost:/run/mysqld.sock",
    "REDIS_HOST=0.0.0.0",
    "REDIS_HOST=none",
    "TRACKER_DATASOURCE=events",
    "DB_HOST=$(MISSING)",
    "DB_HOST=db | DB_PORT=$(MISSING)",
    "DB_PASSWORD=postgres:5432 | DB_SECRET_VALUE=postgres:5432",
    "REDIS_URL=redis://pw;x://y@kv",
    "ES_ENABLED=false | ES_HOST=es | DB_TYPE=sqlite3 | DB_HOST=db",
    "MEMCACHED_ENABLED=False | MEMCACHED_LOCATION=memcached:11211",
    "CI_COMMIT_MESSAGE=Stop using redis://old:6379",
    "CI_COMMIT_MESSAGE=fix: redis://old:6379 is gone",
    "TAGS=host=web1 env=prod",
    "REDIS_URL=kv:6379,hunter2",
    "REDIS_URL=redis://Tulip7?x1@cache:6379",
    "REDIS_URL=redis://app:12?a=b@cache",
    "PRECHECK_TARGETS=redis://kv",
    "DATABASE_URL=exec:///bin/true",
    "DATABASE_URL=file:///etc/passwd",
    "DATABASE_URL=any(exec:///bin/true, db:5432)",
    "REDIS_HOST=kv#send=FLUSHALL",
)


@pytest.mark.parametrize("settings", FOUND)
def test_found(settings: str) -> None:
    """Each form of an address becomes a target without credentials."""
    found = discovered(settings)
    assert names(found) == FOUND[settings]
    for node in found.targets:
        assert not any(target.has_credentials() or target.user for target in leaves(node))


@pytest.mark.parametrize(
    "word", ["PASSWORD", "DBPASS", "PWD", "PW", "PSW", "SECRETS", "AUTHTOKEN", "API_KEY"]
)
@pytest.mark.parametrize(
    "form",
    [
        "DATABASE_{}_SQLSERVER",
        "DB_{}_SQL_SERVER",
        "DB_{}_MYSQL_HOST",
        "MQ_{}_MQTT_BROKER",
        "{}_REDIS_SERVER",
    ],
)
@pytest.mark.parametrize("value", ["Tulip7Rose9", "tulip7:1234", "tulip7-redis"])
def test_a_secret_is_not_a_host(word: str, form: str, value: str) -> None:
    """The gate would write it to the log, and send it to the DNS server."""
    assert "tulip7" not in repr(discovered(f"{form.format(word)}={value}")).lower()


@pytest.mark.parametrize("settings", NOT_FOUND)
def test_not_found(settings: str) -> None:
    """Other services, local files and unreadable values yield no target."""
    assert names(discovered(settings)) == ""


@pytest.mark.parametrize("host", ["localhost", "127.0.0.2", "::1", "shop-0.shop", "10.1.0.7"])
def test_the_pod_itself(host: str) -> None:
    """An init container cannot wait for its own pod. Elsewhere, these are ordinary hosts."""
    found = discovered(f"REDIS_HOST={host}", pod=POD)
    assert not found.targets
    assert str(found.skipped["REDIS_HOST"]).startswith("it names this pod")
    assert len(discovered(f"REDIS_HOST={host}").targets) == 1


@pytest.mark.parametrize(
    "target",
    [
        *("auto#ignore=REDIS_HOST", "auto#ignore=redis_*", "auto#ignore=kv", "auto#ignore=*:6379"),
        *("auto#ignore=OTHER#ignore=k*", "redis://KV#role=primary", "any(kv:6379, b:1)"),
    ],
)
def test_the_user_overrules_a_guess(target: str) -> None:
    """`#ignore=` or an explicit target drops one guess, and keeps the other."""
    found = discovered("REDIS_HOST=kv | PGHOST=db", target, "db:8080")
    assert (names(found), list(found.skipped)) == (POSTGRESQL, ["REDIS_HOST"])


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        ("rabbit://app:tulip7@mq-0:5672,app:tulip7@mq-1:5672/shop", "credentials for each host"),
        ("amqp://app:tulip7@mq-0,app:tulip7@mq-1", "credentials for each host"),
        (
            "jdbc:postgresql://${DB_HOST:localhost}:5432/shop",
            "placeholder that the gate cannot replace",
        ),
        ("redis://:tulip7@kv:${PORT}", "placeholder that the gate cannot replace"),
    ],
)
def test_the_reason_to_skip_a_url(value: str, reason: str) -> None:
    """The gate explains why it skips the URL of a backing service, whatever its name is."""
    found = discovered(f"TRANSPORT_URL={value}")
    assert not found.targets
    assert reason in str(found.skipped["TRANSPORT_URL"])
    assert "tulip7" not in repr(found)


def test_the_number_of_targets_is_bounded() -> None:
    """The settings beyond the limit count as skipped."""
    found = discovered(" | ".join(f"URL_{number}=redis://kv{number}" for number in range(70)))
    assert (len(found.targets), len(found.skipped)) == (MAX_TARGETS, 70 - MAX_TARGETS)


@given(
    st.sampled_from(
        (
            *("postgres://app:{}@db/shop", "redis://:{}@db", "http://elastic:{}@db:9200"),
            *("mongodb://app:{}@db/shop?w=1", "neo4j://app:{}@db", "app:{}@tcp(db)/shop"),
            *("app:{}@db:5432/shop", "db:6379,password={}", "redis://db:6379,password={}"),
            *("Host=db;Database=shop;Password={}", "host=db user=app password={}"),
            *("jdbc:sqlserver://db;password={}", "jdbc:mysql://db/shop?password={}"),
        )
    ),
    st.lists(st.sampled_from((*"@:/?#,;= \"'%[]()&", "zq", "4711")), max_size=7),
)
def test_no_part_of_a_password_is_shown(form: str, pieces: list[str]) -> None:
    """Even a password that is not encoded never becomes a host or a port."""
    shown = repr(discovered(f"ELASTICSEARCH_URL={form.format(''.join(pieces))}"))
    assert "zq" not in shown
    assert "4711" not in shown
