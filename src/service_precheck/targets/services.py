"""Suggest a target for a service without a scheme, and name what that target leaves out."""

from __future__ import annotations

import re

from service_precheck.core.errors import suggestion

from .problems import Problem

ONLY_PORT = " to check only the port (this does not check TLS, a login or a database)"
# Schemes that other tools use, and our scheme for the same service.
RENAMED = {
    "pg": "postgresql",
    "pgsql": "postgresql",
    "psql": "postgresql",
    "minio": "s3",
    "s3a": "s3",
    "es": "elasticsearch",
    "elastic": "elasticsearch",
    "clickhouses": "clickhouse",
    "cql": "cassandra",
    "scylla": "cassandra",
    "scylladb": "cassandra",
    "mqtt+ssl": "mqtts",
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
    "mysqlx": ("{}", 33060),
    "neo4j": ("http://{}:7474/", 0),
    "neo4j+s": ("tls://{}", 7687),
    "redshift": ("{}", 5439),
    "smtp": ("tcp://{}#expect=220", 25),
    "smtp+tls": ("tls://{}#starttls=smtp", 587),
    "smtps": ("tls://{}", 465),
    "ssh": ("tcp://{}#expect=SSH", 22),
    "vault": ("http://{}/v1/sys/health", 8200),
}
# What our scheme in `RENAMED` checks only with further options, or never.
NOT_IMPLIED = {
    "clickhouses": "TLS, unless you add #tls",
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
    "sentinel": "write redis+sentinel://HOST:26379/NAME, with the name of the primary",
    "redis-sentinel": "write redis+sentinel://HOST:26379/NAME, with the name of the primary",
}


def suggest(message: str, service: str, text: str) -> Problem:
    """Return a problem whose advice is the target for a service. `text` is the user's URL."""
    form, usual = WITHOUT_SCHEME["smtp+tls" if re.match(r"smtp:.*:587\b", text) else service]
    # In `jdbc:redshift://HOST:PORT;database=shop`, parameters follow the port.
    where = re.split("[/?;]", text.partition("://")[2])[0].rpartition("@")[2]
    targets = []
    for place in ("HOST", *where.split(",")):
        host, _, port = place.rpartition(":")
        if not port.isdecimal():
            host, port = place, str(usual)
        targets.append(form.format(f"{host or 'HOST'}:{port}" if usual else host or "HOST"))
    example, first, *others = targets
    corrected = f"any({', '.join((first, *others))})" if others else first
    if "://" not in form:
        return Problem(message, suggestion(example), corrected=corrected, remark=ONLY_PORT)
    omitted = "the protocol inside TLS" if form.startswith("tls://") else "TLS"
    if not usual and f"//{where}/" not in first:
        omitted += ", the port that clients use"
    remark = caveat(f"{omitted}, a login, or what the path names")
    return Problem(message, suggestion(example), corrected=corrected, remark=remark)


def caveat(omitted: str) -> str:
    """Return the remark after a suggested target that leaves out these checks, or ""."""
    return omitted and f" (this does not check {omitted})"
