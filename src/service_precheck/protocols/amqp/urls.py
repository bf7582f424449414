"""Read the URLs of RabbitMQ's clients, and those of Celery, such as `pyamqp://guest@localhost//`.

See "URI Query Parameters" in RabbitMQ's documentation, and "URLs" under "Connections and
transports" in kombu's. aio-pika calls the CA file `cafile`.
"""

from collections.abc import Mapping
from urllib.parse import urlencode

from service_precheck.core.errors import invalid
from service_precheck.core.text import percent_decoded
from service_precheck.targets.drivers.demands import Demands, Tls, reject_contradictions, take
from service_precheck.targets.drivers.driver_urls import DriverAddress, pairs, split

# These parameters do not change whether a client can use the broker, so the gate ignores them.
_HARMLESS = ("channel_max", "connection_timeout", "heartbeat", "fail_if_no_peer_cert")


def read(scheme: str, driver: str, url: str, _environment: Mapping[str, str]) -> DriverAddress:
    """Return what a URL requires. Raises UsageError."""
    address = split(url)
    address.hosts = [percent_decoded(host) for host in address.hosts]
    if driver == "kombu":
        address.default_credentials = ("guest", "guest")
        address.hosts = address.hosts or ["localhost"]
    elif driver:
        raise invalid(
            "the gate does not know this variant of AMQP", "write amqp://, or amqps:// for TLS"
        )
    elif address.user == "guest":
        # Celery's documentation has `amqp://guest@localhost//`.
        address.default_credentials = ("guest", "guest")
    if address.path == "/":
        address.path = ""
    parameters = [(name.lower(), value) for name, value in pairs(url) if value]
    address.query = urlencode([pair for pair in parameters if pair[0] == "auth_mechanism"])
    others = [pair for pair in parameters if pair[0] not in ("auth_mechanism", *_HARMLESS)]
    reject_contradictions(others)
    address.unknown = dict(others)
    address.demands = _read_tls(address.unknown) if scheme == "amqps" else Demands()
    return address


def _read_tls(given: dict[str, str]) -> Demands:
    """Remove the parameters for TLS, and return their demands."""
    if given.get("verify") in ("verify_peer", "verify_none"):
        # Some clients ignore this parameter, and always verify. So only `#insecure` turns that off.
        del given["verify"]
    name = take(given, "server_name_indication")
    return Demands(
        Tls.VERIFIED,
        ca=take(given, "cacertfile", "cafile", "capath", "ssl_ca_certs"),
        server_name="" if name == "disable" else name,
        cert=take(given, "certfile", "ssl_certfile"),
        key=take(given, "keyfile", "ssl_keyfile"),
    )
