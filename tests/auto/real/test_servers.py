"""`auto` accepts each real server, also with passwords and with TLS only, and waits for a start."""

from pathlib import Path

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from harness.attempts import ask_auto, ask_with
from harness.brokers import Mosquitto, Nats
from harness.clickhouse import ClickHouse
from harness.daemon import Daemon
from harness.fixtures import Enter
from harness.ports import free_port
from harness.process import need
from harness.protocols.amqp.server import RabbitMQ
from harness.protocols.cassandra.server import LOGINS, Cassandra, encryption
from harness.protocols.elasticsearch.server import Elasticsearch7
from harness.protocols.etcd.server import Etcd
from harness.protocols.influxdb.server import InfluxDB
from harness.protocols.kafka.server import Kafka, keystore
from harness.protocols.memcached.server import memcached
from harness.protocols.mongodb.server import MongoDB
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import MySQL
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis, Sentinel
from harness.protocols.temporal.server import Temporal
from harness.protocols.zookeeper.server import Ensemble, ZooKeeper
from harness.tls import Authority, Certificate
from harness.webservers import Nginx
from tests.monitor.running import until
from tests.protocols.elasticsearch.opensearch_security import SecuredOpenSearch


@pytest.fixture
def untrusted(authority: Authority) -> Certificate:
    return authority.issue()


def assert_ready(variable: str, *values: str) -> None:
    for value in values:
        verdict = ask_auto(**{variable: value})
        assert verdict.ready, (value, verdict)


def warns(variable: str, value: str) -> bool:
    """Return True if `auto` opens with a warning, because the server requires a login."""
    verdict = ask_with("auto", **{variable: value})
    assert verdict.ready, verdict
    assert verdict.login_unchecked == bool(verdict.warning)
    return verdict.login_unchecked


@pytest.mark.smoke
@pytest.mark.parametrize("rule", ["host all all all scram-sha-256", "hostssl all all all cert"])
def test_postgresql(rule: str, authority: Authority) -> None:
    """The server never sees the application's user."""
    with PostgreSQL(
        "log_connections=on", hba=("local all postgres trust", rule), authority=authority
    ) as server:
        assert_ready("DB_URL", f"postgres://shopper:pw@{server.address}/x?sslmode=verify-full")
        assert_ready("DB_HOST", server.address)
        assert "shopper" not in server.log
        assert warns("PGHOST", server.address)


def test_postgresql_that_trusts_its_clients() -> None:
    """It refuses the user that the gate invents, but needs no password."""
    with PostgreSQL(hba=("local all postgres trust", "host all all all trust")) as server:
        assert not warns("PGHOST", server.address)


def test_temporal() -> None:
    """The frontend's health service answers."""
    with Temporal() as server:
        server.wait_serving()
        assert "SERVING" in ask_auto(TEMPORAL_ADDRESS=server.address).seen


def test_postgresql_that_accepts_no_connections() -> None:
    """The gate waits as long as the server's own client fails."""
    with PostgreSQL() as server, server.connect():
        server.stop_accepting()
        assert not server.answers()
        assert ask_auto(PGHOST=server.address).cause == "starting"


def test_mysql(enter: Enter) -> None:
    """MariaDB needs a password, and MySQL needs TLS, too."""
    for server in (enter(MariaDB()), enter(MySQL("--require-secure-transport=ON"))):
        assert_ready("DB_URL", server.place, f"mysql://a:b@{server.place}?ssl-mode=VERIFY_IDENTITY")
        assert warns("MYSQL_HOST", server.place)
        assert warns("DB_HOST", server.place)


@pytest.mark.smoke
def test_redis(enter: Enter, untrusted: Certificate, authority: Authority) -> None:
    """The server with TLS also requires a client certificate."""
    plain, port = enter(Redis()), free_port()
    tls = ("--tls-cert-file", untrusted.chain, "--tls-key-file", untrusted.key, "--tls-port", port)
    secure = Redis(*map(str, (*tls, "--tls-ca-cert-file", authority.file, "--port", 0)), port=port)
    others = (Redis("--requirepass", "secret"), Sentinel(plain), secure)
    places = [enter(server).place for server in others]
    assert_ready("REDIS_URL", plain.place, *places, f"rediss://{secure.place}")
    assert [warns("REDIS_URL", place) for place in (plain.place, *places[:2])] == [
        False,
        True,
        False,
    ]


def test_redis_that_loads_its_data() -> None:
    """The gate waits as long as the server's own client fails."""
    slow = ("--key-load-delay", "50000", "--loading-process-events-interval-bytes", "1024")
    with Redis("--rdbcompression", "no", *slow) as server:
        server.client().mset({str(number): "x" * 1024 for number in range(4000)})
        server.client().save()
        server.stop()
        server.start()
        until(lambda: ask_auto(REDIS_HOST=server.place).cause != "refused")
        assert ask_auto(REDIS_HOST=server.place).cause == "starting"
        with pytest.raises(redis.BusyLoadingError):
            server.client().get("1")


def test_memcached(untrusted: Certificate, tmp_path: Path) -> None:
    """With SASL or TLS, the server closes on a plain request."""
    tls = ("--enable-ssl", "-o", f"ssl_chain_cert={untrusted.chain},ssl_key={untrusted.key}")
    for options in ((), ("--enable-sasl",), tls):
        with memcached(*options, SASL_CONF_PATH=str(tmp_path)) as (_, port):
            assert_ready("MEMCACHE_SERVERS", f"127.0.0.1:{port}")
            assert warns("MEMCACHE_SERVERS", f"127.0.0.1:{port}") == ("--enable-sasl" in options)


def test_mongodb(authority: Authority) -> None:
    """The settings need not show that the server requires TLS."""
    with MongoDB(login=("app", "secret")) as server:
        assert_ready("MONGO_URL", server.place)
        assert warns("MONGO_URL", server.place)
    with MongoDB() as server:
        assert not warns("MONGO_URL", server.place)
    with MongoDB(authority=authority, demand=True) as server:
        assert_ready("MONGO_URL", server.place, f"mongodb://{server.place}/?tls=true")


def test_rabbitmq(authority: Authority) -> None:
    """The broker always requires a password."""
    with RabbitMQ(authority=authority) as server:
        assert_ready("AMQP_URL", server.place, server.tls_place, f"amqps://{server.tls_place}")
        assert warns("AMQP_URL", server.place)


def test_kafka(untrusted: Certificate, authority: Authority) -> None:
    """Each kind of listener is ready."""
    listeners = {"PLAIN": "PLAINTEXT", "LOGIN": "SASL_PLAINTEXT", "SECURE": "SSL"}
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    settings = {
        "listener.name.secure.ssl.keystore.type": "PEM",
        "listener.name.secure.ssl.keystore.location": keystore(untrusted, authority.folder),
        "listener.name.login.sasl.enabled.mechanisms": "PLAIN",
        "listener.name.login.plain.sasl.jaas.config": f'{module} required user_app="secret";',
    }
    with Kafka(1, listeners, settings) as cluster:
        assert_ready("KAFKA_BROKERS", *map(cluster.where, listeners))
        warned = [name for name in listeners if warns("KAFKA_BROKERS", cluster.where(name))]
        assert warned == ["LOGIN"]


def test_nats(untrusted: Certificate, tmp_path: Path, enter: Enter) -> None:
    """With `handshake_first`, the server is silent until the client starts TLS."""
    servers = (
        Nats(tmp_path),
        Nats(tmp_path, "authorization {token: secret}"),
        Nats(tmp_path, certificate=untrusted),
        Nats(tmp_path, newest=True, certificate=untrusted, tls="handshake_first: true"),
    )
    places = [enter(server).wait_listening().place for server in servers]
    assert_ready("NATS_URL", *places, *(f"tls://{place}" for place in places[2:]))
    assert [warns("NATS_URL", place) for place in places[:2]] == [False, True]


def test_mqtt(untrusted: Certificate, tmp_path: Path, enter: Enter) -> None:
    """Both brokers require a password."""
    plain = enter(Mosquitto(tmp_path)).wait_listening().place
    secure = enter(Mosquitto(tmp_path, certificate=untrusted)).wait_listening().place
    assert_ready("MQTT_URL", plain, secure, f"mqtts://{secure}")
    assert warns("MQTT_URL", plain)


def test_zookeeper(untrusted: Certificate) -> None:
    """The port for TLS is silent. A server without a quorum closes, but is not ready."""
    with ZooKeeper(tls=untrusted) as server:
        assert_ready("ZK_HOSTS", server.place, f"127.0.0.1:{server.secure_port}")
        assert not warns("ZK_HOSTS", server.place)
    with Ensemble(3, started=False) as ensemble:
        alone = ensemble.servers[0]
        alone.start()
        alone.wait_until(lambda: "not currently serving" in alone.word("srvr"))
        assert ask_auto(ZK_HOSTS=alone.place).cause == "no-quorum"


def test_etcd(untrusted: Certificate, authority: Authority) -> None:
    """One member requires a password, and the other a client certificate."""
    with Etcd() as server:
        server.wait_serving()
        assert not warns("ETCD_ENDPOINTS", f"http://{server.place}")
        server.ctl("user", "add", "root:secret")
        server.ctl("user", "grant-role", "root", "root")
        assert server.ctl("auth", "enable").returncode == 0
        assert_ready("ETCD_ENDPOINTS", f"http://{server.place}")
        assert warns("ETCD_ENDPOINTS", f"http://{server.place}")
    with Etcd(certificate=untrusted, demand=authority) as server:
        server.wait_until(lambda: "serving client traffic securely" in server.log)
        assert_ready("ETCD_ENDPOINTS", server.place, f"https://{server.place}")


def test_cassandra(authority: Authority) -> None:
    """Both ports require a password."""
    with Cassandra(settings=LOGINS | encryption(authority)) as node:
        assert_ready("CASSANDRA_SEEDS", node.place, f"{node.host}:{node.secure_port}")
        assert warns("CASSANDRA_SEEDS", node.place)


def test_elasticsearch(authority: Authority) -> None:
    """With the Security plugin, OpenSearch requires TLS and a password."""
    with Elasticsearch7() as node:
        assert_ready("ES_URL", f"http://{node.place}")
        assert not warns("ES_URL", f"http://{node.place}")
    with SecuredOpenSearch(authority) as secured:
        assert_ready("OPENSEARCH_URL", secured.place, f"https://{secured.place}")
        assert warns("OPENSEARCH_URL", f"https://{secured.place}")


def test_clickhouse(untrusted: Certificate, tmp_path: Path) -> None:
    """The native ports are ready, although the gate does not speak their protocol."""
    with ClickHouse(tmp_path, untrusted) as server:
        server.wait_until(lambda: "Ready for connections" in server.log)
        ports = (server.http, server.https, server.native, server.native_tls)
        assert_ready("CLICKHOUSE_URL", *(f"127.0.0.1:{port}" for port in ports))
        assert_ready("CLICKHOUSE_URL", f"https://127.0.0.1:{server.https}")


def test_influxdb(untrusted: Certificate) -> None:
    """The server requires TLS and a password."""
    with InfluxDB(untrusted, logins=True) as server:
        server.wait_until(lambda: "Listening on HTTP" in server.log)
        assert_ready("INFLUXDB_URL", server.address, f"https://{server.address}")


@pytest.mark.smoke
@pytest.mark.parametrize("check", ["check inter 100ms", ""], ids=["checked", "retried"])
def test_haproxy_with_tls(check: str, untrusted: Certificate, tmp_path: Path, enter: Enter) -> None:
    """It completes the handshake even without a server. If it does not check its server, it keeps
    the connection open for three seconds. The gate waits as long as Redis' client fails."""
    server, port = enter(Redis()), free_port()
    (tmp_path / "tls.pem").write_text(untrusted.chain.read_text() + untrusted.key.read_text())
    (tmp_path / "haproxy.cfg").write_text(
        "listen redis\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n"
        f" bind 127.0.0.1:{port} ssl crt {tmp_path}/tls.pem\n server one {server.place} {check}\n"
    )
    proxy = enter(Daemon(need("haproxy", "haproxy"), "-db", "-f", f"{tmp_path}/haproxy.cfg"))
    client = redis.Redis(port=port, ssl=True, ssl_cert_reqs="none", retry=Retry(NoBackoff(), 0))
    urls = f"rediss://127.0.0.1:{port}", f"127.0.0.1:{port}"
    proxy.wait_until(lambda: ask_auto(REDIS_URL=urls[0]).cause != "refused")
    assert client.ping()
    assert_ready("REDIS_URL", *urls)
    server.stop()
    with pytest.raises(redis.ConnectionError):
        client.ping()
    assert [ask_auto(REDIS_URL=url).cause for url in urls] == ["closed-early"] * 2


@pytest.mark.smoke
@pytest.mark.parametrize("name", ["MEILI_HOST", "INFLUXDB_URL"])
def test_nginx_without_a_server(name: str, untrusted: Certificate, enter: Enter) -> None:
    """It returns 502, also if the settings do not show that it requires TLS."""
    location = f"location / {{ proxy_pass http://127.0.0.1:{free_port()}; }}"
    nginx = enter(Nginx(location, certificate=untrusted))
    for url in (nginx.url, nginx.https_url, f"127.0.0.1:{nginx.https_port}"):
        verdict = ask_auto(**{name: url})
        assert (verdict.ready, "502" in verdict.seen) == (False, True), verdict
