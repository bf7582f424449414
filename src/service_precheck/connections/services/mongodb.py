"""Read MongoDB's connection strings. For `mongodb+srv://`, the probe finds the hosts.

See "Connection String", "URI Options" and "Authentication" in the specifications for MongoDB
drivers. Drivers ignore the case of the parameters' names, and so does the gate.
"""

import re
from collections.abc import Mapping
from urllib.parse import quote, urlencode

from service_precheck.connections.connection import Connection, Parts, Remedy
from service_precheck.connections.demands import Demands, Tls
from service_precheck.connections.hosts import LOCALHOST, read_host
from service_precheck.connections.parameters import Parameters
from service_precheck.core.text import percent_decoded

# fmt: off
# The parameters that the probe interprets.
QUERY = (
    "authSource", "directConnection", "loadBalanced", "readPreference", "replicaSet",
    "srvServiceName",
)
MECHANISMS = (
    "SCRAM-SHA-256", "SCRAM-SHA-1", "PLAIN", "GSSAPI", "MONGODB-AWS", "MONGODB-CR", "MONGODB-OIDC",
    "MONGODB-X509",
)
# These parameters do not change whether a driver can connect, so the gate ignores them.
_HARMLESS = (
    "appName", "compressors", "connectTimeoutMS", "heartbeatFrequencyMS", "journal",
    "maxIdleTimeMS", "maxPoolSize", "minPoolSize", "readConcernLevel", "retryReads", "retryWrites",
    "serverSelectionTimeoutMS", "socketTimeoutMS", "timeoutMS", "w", "wTimeoutMS",
    # Only the mechanisms that the gate does not use have properties.
    "authMechanismProperties",
)
# fmt: on


def read(parts: Parts, _environment: Mapping[str, str]) -> Connection:
    """Return what a URL requires. Raises UsageError."""
    given = Parameters(parts.parameters)
    given.reject_driver(parts.kind, "MongoDB", "write mongodb://")
    given.reject_contradictions()
    is_srv = parts.kind.scheme == "mongodb+srv"
    place = percent_decoded(",".join(parts.hosts))
    is_socket = len(parts.hosts) == 1 and "/" in place and place.endswith(".sock") and not is_srv
    if is_srv and ":" in place:
        given.reject("mongodb+srv:// takes no port, because DNS contains it", "remove the port")
    kept = {name: given.pop(name.lower()) for name in QUERY if name.lower() in given}
    if not re.fullmatch(r"[A-Za-z\d_-]{1,62}", kept.get("srvServiceName", "mongodb"), re.ASCII):
        given.reject("?srvServiceName= is not the name of a service", "use letters, digits and -")
        del kept["srvServiceName"]
    connection = Connection(
        "mongodb",
        (LOCALHOST,) if is_socket else tuple(map(read_host, parts.hosts)),
        socket=place if is_socket else "",
        user=parts.user,
        password=parts.password,
        demands=_take_demands(given, is_default=is_srv),
        database=parts.database,
        query=urlencode(kept, quote_via=quote, errors="surrogateescape"),
        is_srv=is_srv,
        srv_service=kept.get("srvServiceName", ""),
        mechanism=_take_mechanism(given),
    )
    return given.finish(connection, _HARMLESS)


def _take_mechanism(given: Parameters) -> str:
    mechanism = given.pop("authmechanism", "").upper()
    if mechanism in MECHANISMS:
        return mechanism
    if mechanism not in ("", "DEFAULT"):
        given.reject(
            "the value of ?authMechanism= is unknown", f"use one of {', '.join(MECHANISMS)}"
        )
    return ""


def _take_demands(given: Parameters, *, is_default: bool) -> Demands:
    uses_tls = _take_switch(given, "tls", "ssl")
    allows_any_certificate = _take_switch(given, "tlsInsecure", "tlsAllowInvalidCertificates")
    allows_any_name = _take_switch(given, "tlsAllowInvalidHostnames")
    ca = given.take("tlscafile", "ssl_ca_certs")
    cert = given.take("tlscertificatekeyfile", "ssl_certfile")
    if uses_tls is False:
        return Demands(Tls.OFF)
    if not any((uses_tls, is_default, ca, cert, allows_any_certificate, allows_any_name)):
        if False in (allows_any_certificate, allows_any_name):
            problem = "a parameter about certificates turns TLS on in some drivers"
            given.reject_demand(problem, "add ?tls=true or ?tls=false", unless=Remedy.TLS)
        return Demands()
    if given.take("tlscertificatekeyfilepassword") and cert:
        problem = "the gate cannot read a key that has a passphrase"
        given.reject_demand(problem, "add #cert=PATH with an unencrypted key", unless=Remedy.CERT)
    if allows_any_certificate:
        return Demands(Tls.ENCRYPTED, ca, cert=cert)
    return Demands(Tls.VERIFIED_CA if allows_any_name else Tls.VERIFIED, ca, cert=cert)


def _take_switch(given: Parameters, *synonyms: str) -> bool | None:
    """Remove boolean parameters that mean the same. Return their value, or None without any."""
    values = {name: given.pop(name.lower()) for name in synonyms if name.lower() in given}
    for name, value in values.items():
        if value not in ("true", "false"):
            given.reject_demand(f"the value of ?{name}= is unknown", "use true or false")
    if len(set(values.values())) > 1:
        given.reject_demand(f"{' and '.join(values)} contradict each other", "remove one of them")
    return "true" in values.values() if values else None
