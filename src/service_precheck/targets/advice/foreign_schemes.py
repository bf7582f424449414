"""Suggest a target for a scheme that only other tools have."""

import re

from service_precheck.catalogue.lookup import substitute_for
from service_precheck.catalogue.rows import Substitute
from service_precheck.catalogue.services import SERVICES
from service_precheck.core.errors import InvalidInput, suggestion

# Schemes for which we cannot build a target from the URL.
SPECIAL = {
    "clickhouses": "write clickhouse://HOST#tls",
    "http-get": "write http://, which sends GET",
    "https-get": "write https://, which sends GET",
    "redis-cluster": "write redis://HOST#cluster",
    "redis-sentinel": "write redis+sentinel://HOST:26379/NAME, with the name of the primary",
    "sasl_plaintext": "write kafka://HOST:PORT#user=NAME#password-env=VARIABLE",
    "sctp": "the gate cannot check SCTP; wait for kube://service/NAME, or run a client with exec://",
    "ssl": "write tls://HOST:PORT (this does not check credentials, or the protocol inside TLS)",
    "udp": "the gate cannot check a UDP port; write dns://NAME#server=ADDRESS for a DNS server, "
    "or run a client with exec://",
    "ws": "use http:// (this does not check the WebSocket handshake)",
    "wss": "use https:// (this does not check the WebSocket handshake)",
}


def our_scheme(name: str) -> str:
    """Return our scheme for the name of a product or a nickname, such as `rabbitmq`, or ""."""
    for service in SERVICES:
        if not service.probe:
            continue
        if name in service.products or name in service.nicknames:
            return service.name
        if service.tls and name == f"{service.name}+ssl":
            return service.tls.name
    return ""


def substituted(message: str, scheme: str, rest: str) -> InvalidInput | None:
    """Return a problem whose advice is a scheme's substitute, if it has one.

    `rest` follows the URL's `://`. The advice names what the substitute does not check.
    """
    substitute = substitute_for(scheme)
    if scheme == "smtp" and ":587" in rest:
        substitute = substitute_for("smtp+tls")
    if substitute is None:
        return None
    example = _filled(substitute, "HOST", None)
    corrected = ""
    if url := re.fullmatch(r"(?P<host>[\w.-]+|\[.*\])(?::(?P<port>\d+))?(?:[/?].*)?", rest):
        corrected = _filled(substitute, url["host"], url["port"])
    omitted = "the protocol inside TLS" if substitute.form.startswith("tls://") else "TLS"
    if substitute.port is None:
        omitted += ", the port that clients use"
    remark = f" (this does not check {omitted}, credentials, or the object in the path)"
    return InvalidInput(message, suggestion(example), corrected=corrected, remark=remark)


def _filled(substitute: Substitute, host: str, port: str | None) -> str:
    if substitute.port is None:
        return substitute.form.format(host)
    if port is None:
        port = str(substitute.port)
    return substitute.form.format(f"{host}:{port}")
