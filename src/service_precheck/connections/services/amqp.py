"""Read the URLs of RabbitMQ's clients, and those of Celery, such as `pyamqp://guest@localhost//`.

See "URI Query Parameters" in RabbitMQ's documentation, and "URLs" under "Connections and
transports" in kombu's. aio-pika calls the CA file `cafile`.

Drivers disagree about a path with several parts, such as `/%2f/messages`. For kombu, the whole path
is the vhost. Symfony and pika take only its first part, and Symfony also has `?vhost=`.
"""

from collections.abc import Mapping
from urllib.parse import urlencode

from service_precheck.connections.connection import Connection, Failover, Parts
from service_precheck.connections.demands import Demands, Tls
from service_precheck.connections.hosts import LOCALHOST, read_host
from service_precheck.connections.parameters import Parameters
from service_precheck.core.secrets import NO_PASSWORD, Password
from service_precheck.core.text import percent_decoded

# These parameters do not change whether a client can use the broker, so the gate ignores them.
_HARMLESS = ("channel_max", "connection_timeout", "heartbeat", "fail_if_no_peer_cert")


def read(parts: Parts, _environment: Mapping[str, str]) -> Connection:
    """Return what a URL requires. Raises UsageError."""
    # A URL may allow several mechanisms, and the probe chooses one.
    mechanisms = [value for name, value in parts.parameters if name.lower() == "auth_mechanism"]
    given = Parameters([pair for pair in parts.parameters if pair[0].lower() != "auth_mechanism"])
    is_kombu = parts.kind.driver == "kombu"
    if not is_kombu:
        given.reject_driver(parts.kind, "AMQP", "write amqp://, or amqps:// for TLS")
    given.reject_contradictions()
    hosts = tuple(read_host(percent_decoded(host)) for host in parts.hosts)
    demands = _take_demands(given) if parts.kind.scheme == "amqps" else Demands()
    # Celery's documentation has `amqp://guest@localhost//`.
    has_defaults = is_kombu or parts.user == "guest"
    vhost = given.take("vhost") or parts.database
    is_ambiguous = len(parts.segments) > 1 and vhost == parts.database != "/" and not is_kombu
    connection = Connection(
        parts.kind.scheme,
        (LOCALHOST,) if is_kombu and not hosts else hosts,
        Failover.ANY,
        user=parts.user,
        password=parts.password,
        default_user="guest" if has_defaults else "",
        default_password=Password("guest") if has_defaults else NO_PASSWORD,
        demands=demands,
        database="" if vhost == "/" else vhost,
        segments=parts.segments if is_ambiguous else (),
        query=urlencode([("auth_mechanism", name) for name in mechanisms if name]),
    )
    return given.finish(connection, _HARMLESS)


def _take_demands(given: Parameters) -> Demands:
    if given.get("verify") in ("verify_peer", "verify_none"):
        # Some clients ignore this parameter, and always verify. So only `#insecure` turns that off.
        del given["verify"]
    name = given.take("server_name_indication")
    return Demands(
        Tls.VERIFIED,
        ca=given.take("cacertfile", "cafile", "capath", "ssl_ca_certs"),
        server_name="" if name == "disable" else name,
        cert=given.take("certfile", "ssl_certfile"),
        key=given.take("keyfile", "ssl_keyfile"),
    )
