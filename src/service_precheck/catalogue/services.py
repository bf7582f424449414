"""The catalogue, with one row for each service. `rows.py` explains the fields.

The help lists the schemes in this order. If two rows fit a server, the first one counts.
"""

from .rows import (
    Category,
    HandshakeLimit,
    KnownService,
    NativePorts,
    Substitute,
    TlsScheme,
)

# An anonymous login, and the result code 0 (RFC 4511 section 4.2).
_LDAP_LOGIN = r"#send=0\x0c\x02\x01\x01\x60\x07\x02\x01\x03\x04\0\x80\0#expect=\x0a\x01\0"

SERVICES = (
    KnownService("dns", probe="dns", urls_name_servers=False),
    KnownService("tcp", probe="tcp"),
    KnownService("tls", probe="tls", shared_ports=(443,), urls_name_servers=False),
    KnownService(
        "http",
        probe="http.probe",
        tls=TlsScheme("https", 443),
        shared_ports=(80,),
        urls_name_servers=False,
    ),
    KnownService("unix", probe="unix", nicknames=("socket",), urls_name_servers=False),
    KnownService("file", probe="file", urls_name_servers=False),
    KnownService("exec", probe="exec", urls_name_servers=False),
    KnownService(
        "mysql",
        Category.DATABASE,
        probe="mysql.probe",
        aliases=(
            *("mysql2", "mysqli", "mariadb", "trilogy", "mysqlgis", "mysql-connector"),
            *("pdo-mysql", "pdo_mysql"),
        ),
        ports=(3306,),
        negotiates_tls=True,
        handshake_limit=HandshakeLimit(
            # A short packet with the number 0, the protocol version 10 and a server version.
            rb"(?s).\0\0\0\n\d",
            "MySQL and MariaDB block an address after 100 connections without a login",
        ),
    ),
    KnownService(
        "postgresql",
        Category.DATABASE,
        probe="postgresql.probe",
        aliases=(
            *("postgres", "pg", "pgsql", "psql", "ecto", "postgis", "pgx", "pgx5", "pgmq"),
            *("timescale", "timescaledb", "timescalegis", "pdo-pgsql", "pdo_pgsql"),
        ),
        products=("cnpg", "pgbouncer", "pgvector"),
        ports=(5432, 6432),
        negotiates_tls=True,
    ),
    # This row precedes Redis, because `redis+sentinel://` leads to a sentinel.
    KnownService("sentinel", Category.COORDINATION, ports=(26379,), has_quorum=True),
    KnownService(
        "redis",
        Category.CACHE,
        probe="redis.probe",
        tls=TlsScheme("rediss", aliases=("valkeys",)),
        aliases=("valkey", "rediscache"),
        products=("dragonfly", "keydb"),
        ports=(6379,),
    ),
    KnownService(
        "memcached",
        Category.CACHE,
        probe="memcached",
        aliases=("memcache", "pymemcache", "pylibmc"),
        ports=(11211,),
    ),
    KnownService(
        "mongodb",
        Category.DATABASE,
        probe="mongodb.probe",
        products=("mongo",),
        ports=(27017,),
        has_quorum=True,
    ),
    KnownService(
        "zookeeper",
        Category.COORDINATION,
        probe="zookeeper.probe",
        nicknames=("zk",),
        ports=(2181,),
        has_quorum=True,
    ),
    KnownService(
        "etcd",
        Category.COORDINATION,
        probe="etcd.probe",
        ports=(2379,),
        has_quorum=True,
        urls_name_servers=False,
        serves_http=True,
    ),
    KnownService(
        "kafka",
        Category.QUEUE,
        probe="kafka.probe",
        aliases=("confluentkafka",),
        products=("redpanda",),
        nicknames=("plaintext",),
        shared_ports=(9092, 29092),
        has_quorum=True,
    ),
    KnownService(
        "cassandra",
        Category.DATABASE,
        probe="cassandra.probe",
        products=("cql", "scylla"),
        nicknames=("scylladb",),
        ports=(9042,),
    ),
    KnownService(
        "amqp",
        Category.QUEUE,
        probe="amqp.probe",
        tls=TlsScheme("amqps", 5671),
        aliases=("pyamqp", "librabbitmq"),
        products=("rabbitmq",),
        nicknames=("rabbit",),
        ports=(5672, 5671),
    ),
    KnownService(
        "nats",
        Category.QUEUE,
        probe="nats.probe",
        ports=(4222,),
        has_quorum=True,
        has_other_protocols=True,
    ),
    KnownService(
        "mqtt",
        Category.QUEUE,
        probe="mqtt",
        tls=TlsScheme("mqtts", 8883),
        products=("emqx", "mosquitto", "vernemq"),
        ports=(1883, 8883),
        has_other_protocols=True,
    ),
    KnownService(
        "elasticsearch",
        Category.DATABASE,
        probe="elasticsearch.probe",
        aliases=("opensearch",),
        nicknames=("es", "elastic"),
        shared_ports=(9200,),
        serves_http=True,
    ),
    KnownService(
        "influxdb", Category.DATABASE, probe="http.influxdb", shared_ports=(8086,), serves_http=True
    ),
    # This row precedes ClickHouse, because `clickhouse-minio:9000` is an object store.
    KnownService(
        "s3",
        Category.DATABASE,
        probe="s3.probe",
        tls=TlsScheme("s3s", 443),
        products=("minio",),
        nicknames=("s3a",),
        shared_ports=(9000,),
        urls_name_servers=False,
        serves_http=True,
    ),
    KnownService(
        "clickhouse",
        Category.DATABASE,
        probe="http.clickhouse",
        aliases=("ch", "clickhousedb"),
        shared_ports=(8123, 9000, 8443, 9440),
        native=NativePorts("ClickHouse", (9000, 9440), http=8123, https=8443),
        has_other_protocols=True,
        port_depends_on_driver=True,
        serves_http=True,
    ),
    KnownService("grpc", probe="grpc.probe", tls=TlsScheme("grpcs")),
    KnownService("temporal", Category.QUEUE, probe="grpc.temporal", shared_ports=(7233,)),
    KnownService(
        "kube", probe="kube.probe", nicknames=("k8s", "kubernetes"), urls_name_servers=False
    ),
    # These have no probe of their own.
    KnownService("cockroachdb", Category.DATABASE, products=("cockroach",), ports=(26257,)),
    KnownService("couchdb", Category.DATABASE, ports=(5984,), serves_http=True),
    KnownService("firebird", Category.DATABASE, shared_ports=(3050,)),
    KnownService("mssql", Category.DATABASE, products=("sqlserver",), ports=(1433,)),
    KnownService(
        "neo4j",
        Category.DATABASE,
        substitutes=(
            Substitute("neo4j", "http://{}:7474/"),
            Substitute("neo4j+s", "tls://{}", 7687),
            Substitute("bolt", "http://{}:7474/"),
            Substitute("bolt+s", "tls://{}", 7687),
        ),
        products=("bolt",),
        ports=(7687,),
    ),
    KnownService("oracle", Category.DATABASE, ports=(1521,)),
    KnownService(
        "meilisearch",
        Category.DATABASE,
        products=("meili",),
        shared_ports=(7700,),
        serves_http=True,
    ),
    KnownService("qdrant", Category.DATABASE, shared_ports=(6333, 6334), serves_http=True),
    KnownService("typesense", Category.DATABASE, shared_ports=(8108,), serves_http=True),
    KnownService("solr", Category.DATABASE, ports=(8983,), serves_http=True),
    KnownService(
        "consul",
        Category.COORDINATION,
        substitutes=(Substitute("consul", "http://{}/v1/status/leader#contains=:", 8500),),
        shared_ports=(8500,),
        has_quorum=True,
        urls_name_servers=False,
    ),
    KnownService(
        "activemq", Category.QUEUE, products=("artemis",), ports=(61616,), urls_name_servers=False
    ),
    KnownService("pulsar", Category.QUEUE, ports=(6650,)),
    KnownService(
        "ldap",
        substitutes=(
            Substitute("ldap", "tcp://{}" + _LDAP_LOGIN, 389),
            Substitute("ldaps", "tls://{}", 636),
        ),
    ),
    KnownService(
        "smtp",
        substitutes=(
            Substitute("smtp", "tcp://{}#expect=220", 25),
            Substitute("smtp+tls", "tls://{}#starttls=smtp", 587),
            Substitute("smtps", "tls://{}", 465),
        ),
    ),
    KnownService(
        "ssh", substitutes=(Substitute("ssh", "tcp://{}#expect=SSH", 22),), urls_name_servers=False
    ),
    KnownService(
        "vault",
        substitutes=(
            Substitute("vault", "http://{}/v1/sys/health?standbyok=true&perfstandbyok=true", 8200),
        ),
        urls_name_servers=False,
    ),
    KnownService("ws", tls=TlsScheme("wss", 443), shared_ports=(80,), urls_name_servers=False),
    KnownService(
        "otlp",
        Category.TELEMETRY,
        products=(
            *("alertmanager", "alloy", "apm", "datadog", "exporter", "fluent", "fluentd"),
            *("grafana", "graphite", "jaeger", "logstash", "loki", "metrics", "mimir"),
            *("opentelemetry", "otel", "otelcol", "prometheus", "pushgateway", "pyroscope"),
            *("statsd", "syslog", "telegraf", "tempo", "thanos", "zipkin"),
        ),
        ports=(4317, 4318, 6831, 6832, 8125, 8126, 9125, 9411, 14250, 14268, 24224),
        urls_name_servers=False,
    ),
)
