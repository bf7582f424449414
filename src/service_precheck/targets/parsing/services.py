"""Suggest a target for a service without a scheme, and name what that target leaves out."""

import re

from service_precheck.core.errors import suggestion
from service_precheck.targets.problems import Problem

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
    "mqtt+ssl": "mqtts",
    "rabbit": "amqp",
    "rabbitmq": "amqp",
    "plaintext": "kafka",
    "zk": "zookeeper",
    "k8s": "kube",
    "kubernetes": "kube",
    "socket": "unix",
}
# An anonymous login, and the result code 0 (RFC 4511 section 4.2).
_LDAP_LOGIN = r"#send=0\x0c\x02\x01\x01\x60\x07\x02\x01\x03\x04\0\x80\0#expect=\x0a\x01\0"
# For services without a scheme: the target that proves the most, and the usual port. The braces
# stand for the host and the port in the user's URL, or only for its host if the usual port is 0.
WITHOUT_SCHEME = {
    "bolt": ("http://{}:7474/", 0),
    "bolt+s": ("tls://{}", 7687),
    "consul": ("http://{}/v1/status/leader#contains=:", 8500),
    "ldap": ("tcp://{}" + _LDAP_LOGIN, 389),
    "ldaps": ("tls://{}", 636),
    "memcached": ("tcp://{}#send=version\\r\\n#expect=VERSION", 11211),
    "neo4j": ("http://{}:7474/", 0),
    "neo4j+s": ("tls://{}", 7687),
    "smtp": ("tcp://{}#expect=220", 25),
    "smtp+tls": ("tls://{}#starttls=smtp", 587),
    "smtps": ("tls://{}", 465),
    "ssh": ("tcp://{}#expect=SSH", 22),
    "vault": ("http://{}/v1/sys/health", 8200),
}
# Schemes for which we cannot build a target from the URL.
SPECIAL = {
    "clickhouses": "write clickhouse://HOST#tls",
    "redis-cluster": "write redis://HOST#cluster",
    "redis-sentinel": "write redis+sentinel://HOST:26379/NAME, with the name of the primary",
    "sasl_plaintext": "write kafka://HOST:PORT#user=NAME#password-env=VARIABLE",
    "sctp": "the gate cannot check SCTP; wait for kube://service/NAME, or run a client with exec://",
    "sentinel": "write redis+sentinel://HOST:26379/NAME, with the name of the primary",
    "ssl": "write tls://HOST:PORT (this does not check a login, or the protocol inside TLS)",
    "udp": "the gate cannot check a UDP port; write dns://NAME#server=ADDRESS for a DNS server, "
    "or run a client with exec://",
    "ws": "use http:// (this does not check the WebSocket handshake)",
    "wss": "use https:// (this does not check the WebSocket handshake)",
}


def suggest(message: str, service: str, rest: str) -> Problem:
    """Return a problem whose advice is the target for a service. `rest` follows the URL's `://`."""
    form, usual = WITHOUT_SCHEME["smtp+tls" if service == "smtp" and ":587" in rest else service]
    example = form.format(f"HOST:{usual}" if usual else "HOST")
    corrected = ""
    if found := re.fullmatch(r"([\w.-]+|\[.*\])(?::(\d+))?(?:[/?].*)?", rest):
        corrected = form.format(f"{found[1]}:{found[2] or usual}" if usual else found[1])
    omitted = "the protocol inside TLS" if form.startswith("tls://") else "TLS"
    omitted += "" if usual else ", the port that clients use"
    remark = f" (this does not check {omitted}, a login, or what the path names)"
    return Problem(message, suggestion(example), corrected=corrected, remark=remark)
