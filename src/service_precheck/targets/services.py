"""Suggest a target for a service without a scheme, and name what that target leaves out."""

from __future__ import annotations

import re

from service_precheck.core.errors import suggestion

from .problems import Problem

ONLY_PORT = " to check only the port"
# Schemes that other tools use, and our scheme for the same service.
RENAMED = {
    "pg": "postgresql",
    "pgsql": "postgresql",
    "psql": "postgresql",
    "minio": "s3",
    "s3a": "s3",
    "es": "elasticsearch",
    "elastic": "elasticsearch",
    "cql": "cassandra",
    "scylla": "cassandra",
    "scylladb": "cassandra",
    "rabbit": "amqp",
    "rabbitmq": "amqp",
    "plaintext": "kafka",
    "sasl_plaintext": "kafka",
    "redis-cluster": "redis",
    "ssl": "tls",
    "zk": "zookeeper",
    "k8s": "kube",
    "kubernetes": "kube",
    "socket": "unix",
    "ws": "http",
    "wss": "https",
}
# Services without a scheme of their own. For each of them, the table contains a target that proves
# as much as possible, and the service's usual port. The braces stand for the host and the port of
# the user's URL. If the target needs another port than a URL of the service, it contains this port,
# and the usual port is 0.
WITHOUT_SCHEME = {
    "bolt": ("http://{}:7474/", 0),
    "bolt+s": ("tls://{}", 7687),
    "clickhouse": ("http://{}:8123/ping", 0),
    "cockroachdb": ("http://{}:8080/health?ready=1", 0),
    "consul": ("http://{}/v1/status/leader#contains=:", 8500),
    # An anonymous login, and the result code 0 (RFC 4511 section 4.2).
    "ldap": (
        (
            "tcp://{}#send=0\\x0c\\x02\\x01\\x01\\x60\\x07\\x02\\x01\\x03\\x04\\0\\x80\\0"
            "#expect=\\x0a\\x01\\0"
        ),
        389,
    ),
    "ldaps": ("tls://{}", 636),
    "memcached": ("tcp://{}#send=version\\r\\n#expect=VERSION", 11211),
    # CONNECT without a user, and a CONNACK that accepts the connection (MQTT 3.1.1 section 3.2).
    "mqtt": (
        "tcp://{}#send=\\x10\\x0c\\0\\x04MQTT\\x04\\x02\\0\\0\\0\\0#expect=\\x20\\x02\\0\\0",
        1883,
    ),
    "mqtts": ("tls://{}", 8883),
    "mssql": ("{}", 1433),
    "mysqlx": ("{}", 33060),
    "nats": ("http://{}:8222/healthz", 0),
    "neo4j": ("http://{}:7474/", 0),
    "neo4j+s": ("tls://{}", 7687),
    "oracle": ("{}", 1521),
    "redshift": ("{}", 5439),
    "smtp": ("tcp://{}#expect=220", 25),
    "smtps": ("tls://{}", 465),
    "sqlserver": ("{}", 1433),
    "ssh": ("tcp://{}#expect=SSH", 22),
    "vault": ("http://{}/v1/sys/health", 8200),
}
# What the path of a URL names, by its scheme.
_PATHS = {
    **dict.fromkeys(("bolt", "clickhouse", "cockroachdb", "db2", "firebird"), "the database"),
    **dict.fromkeys(
        ("mssql", "mysqlx", "neo4j", "oracle", "redshift", "sqlserver"), "the database"
    ),
    **dict.fromkeys(("ldap", "ldaps"), "the base DN"),
    **dict.fromkeys(("mqtt", "mqtts"), "the topic"),
}
# What a URL or a connection string can ask for, and how it does so.
_FEATURES = {
    "the login": r"^sasl|[^:]@|\b(?:user(?: ?id|name)?|uid|password|pwd|token) *=",
    "the database": r"\b(?:database(?:name)?|db(?:name)?|initial catalog|service_name) *=",
    "TLS": r"^\w+[+_](?:s|ssc|ssl|(?:start)?tls):|^(?:clickhouse|couchbase|ftp|imap|pop3|stomp)s:"
    r"|\b(?:encrypt|secure|ssl(?:mode)?|(?:start)?tls) *= *(?:1|true|yes|require|strict|verify)",
}
# What our scheme in `RENAMED` checks only with further options, or never.
NOT_IMPLIED = {
    "redis-cluster": "the state of the cluster, unless you add #cluster",
    "sasl_plaintext": "the login, unless the target has one",
    "ssl": "a login, or the protocol inside TLS",
    "ws": "the WebSocket handshake",
    "wss": "the WebSocket handshake",
}
# Schemes for which we cannot build a target from the URL.
SPECIAL = {
    "sctp": (
        "the gate cannot check SCTP; wait for kube://service/NAME, or run a client with exec://"
    ),
    "udp": (
        "the gate cannot check a UDP port; write dns://NAME#server=ADDRESS for a DNS server, "
        "or run a client with exec://"
    ),
    "sqlite": "write file:///PATH to wait for the file, because SQLite has no server",
    "sentinel": "write redis+sentinel://HOST:26379/NAME, with the name of the primary",
    "redis-sentinel": "write redis+sentinel://HOST:26379/NAME, with the name of the primary",
}


def suggest(message: str, service: str, text: str) -> Problem:
    """Return a problem whose advice is the target for a service. `text` is the user's URL."""
    form, usual = WITHOUT_SCHEME[service]
    # In `jdbc:sqlserver://HOST:PORT;database=shop`, parameters follow the port.
    where = re.split("[/?;]", text.partition("://")[2])[0].rpartition("@")[2]
    targets = []
    for place in ("HOST", *where.split(",")):
        host, _, port = place.rpartition(":")
        if not port.isdecimal():
            host, port = place, str(usual)
        targets.append(form.format(f"{host or 'HOST'}:{port}" if usual else host or "HOST"))
    example, first, *others = targets
    corrected = f"any({', '.join((first, *others))})" if others else first
    omitted = features(text, service)
    if form.startswith("tls://"):
        omitted = [*(feature for feature in omitted if feature != "TLS"), "the protocol inside TLS"]
    if not usual and f"//{where}/" not in first:
        omitted.append("the port that clients use")
    after = ("" if "://" in form else ONLY_PORT) + caveat(*omitted)
    return Problem(message, suggestion(example), corrected=corrected, remark=after)


def features(text: str, service: str) -> list[str]:
    """Return what a URL or a connection string asks for besides a host and a port.

    The result contains only fixed phrases, such as "the login", and never a part of the text.
    """
    found = [name for name, sign in _FEATURES.items() if re.search(sign, text, re.IGNORECASE)]
    address = text.rpartition("@")[2].split("//", 1)[-1]
    # Oracle's older URLs have the form HOST:PORT:DATABASE.
    if re.match(r"[^/?#;]*/[^?#;]|[\w.-]+:\d+:\w", address):
        found.append(_PATHS.get(service.partition("+")[0], "the path"))
    return list(dict.fromkeys(found))


def caveat(*omitted: str) -> str:
    """Return the remark after a suggested target that leaves out these checks, or ""."""
    *first, last = omitted or [""]
    listed = f"{', '.join(first)} or {last}" if first else last
    return listed and f" (this does not check {listed})"
