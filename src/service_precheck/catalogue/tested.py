"""The real servers that our tests run, for `precheck help SCHEME`. The gate never loads this list.

A test that starts a server passes its version to `harness.facts.check_version`, which fails for a
version that is missing here.
"""

# The keys are schemes. A variant with TLS has the servers of its plain scheme.
TESTED_SERVERS: dict[str, tuple[str, ...]] = {
    "amqp": ("RabbitMQ 3.10",),
    "cassandra": ("Cassandra 5.0",),
    "clickhouse": ("ClickHouse 18.16",),
    "elasticsearch": (
        "OpenSearch 2.19",
        "Elasticsearch 5.6",
        "Elasticsearch 7.17",
        "Elasticsearch 8.19",
    ),
    "etcd": ("etcd 3.4", "etcd 3.6"),
    "grpc": ("grpcio 1.86",),
    "influxdb": ("InfluxDB 1.6",),
    "kafka": ("Kafka 4.4",),
    "kube": ("Kubernetes 1.34",),
    "memcached": ("memcached 1.6",),
    "mongodb": ("MongoDB 8.0",),
    "mqtt": ("Mosquitto 2.0",),
    "mysql": ("MariaDB 10.11", "MySQL 9.7"),
    "nats": ("NATS 2.9", "NATS 2.15"),
    "postgresql": ("PostgreSQL 15", "PgBouncer 1.18", "Pgpool-II 4.3"),
    "redis": ("Redis 7.0", "Valkey 9.1"),
    "s3": ("MinIO 2025", "SeaweedFS 4.09"),
    "temporal": ("Temporal 1.31",),
    "zookeeper": ("ZooKeeper 3.8", "ZooKeeper 3.9"),
}
