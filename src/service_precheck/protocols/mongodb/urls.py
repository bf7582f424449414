"""Read MongoDB's connection strings. For `mongodb+srv://`, the module `seedlist` finds the hosts.

See "Connection String", "URI Options" and "Authentication" in the specifications for MongoDB
drivers. Drivers ignore the case of the parameters' names, and so does the gate.
"""

from collections.abc import Mapping
from urllib.parse import quote, urlencode

from service_precheck.core.errors import InvalidInput, invalid
from service_precheck.core.text import percent_decoded
from service_precheck.targets.drivers.demands import Demands, Tls, reject_contradictions, take
from service_precheck.targets.drivers.driver_urls import DriverAddress, pairs, split
from service_precheck.targets.target import quoted

from .options import ALL_MECHANISMS, QUERY

# These parameters do not change whether a driver can connect, so the gate ignores them.
_HARMLESS = (
    *("appName", "compressors", "connectTimeoutMS", "heartbeatFrequencyMS", "journal"),
    *("maxIdleTimeMS", "maxPoolSize", "minPoolSize", "readConcernLevel", "retryReads"),
    *("retryWrites", "serverSelectionTimeoutMS", "socketTimeoutMS", "timeoutMS", "w", "wTimeoutMS"),
    # Only the mechanisms that the gate does not use have properties.
    "authMechanismProperties",
)


def read(scheme: str, driver: str, url: str, _environment: Mapping[str, str]) -> DriverAddress:
    """Return what a URL requires. Raises UsageError."""
    if driver:
        raise invalid("the gate does not know this variant of MongoDB", "write mongodb://")
    if ";" in url.partition("?")[2]:
        # PyMongo accepts it between parameters, but other drivers do not.
        advice = "write & between parameters, or %3B in a value"
        raise invalid("the URL's query contains a semicolon", advice)
    uses_srv = scheme == "mongodb+srv"
    address = split(url)
    _read_hosts(address, uses_srv=uses_srv)
    parameters = pairs(url)
    reject_contradictions(parameters)
    given = {name.lower(): value for name, value in parameters}
    kept = {name: given.pop(name.lower()) for name in QUERY if name.lower() in given}
    address.query = urlencode(kept, quote_via=quote, errors="surrogateescape")
    _read_mechanism(address, given)
    address.demands = _read_tls(address, given, is_default=uses_srv)
    for name in _HARMLESS:
        given.pop(name.lower(), "")
    address.unknown = {name: value for name, value in parameters if given.get(name.lower())}
    return address


def _read_hosts(address: DriverAddress, *, uses_srv: bool) -> None:
    address.group = ""
    hosts = percent_decoded(",".join(address.hosts))
    if uses_srv and ":" in hosts:
        raise invalid("mongodb+srv:// takes no port, because DNS contains it", "remove the port")
    if uses_srv:
        address.options.append("srv")
    elif len(address.hosts) == 1 and "/" in hosts and hosts.endswith(".sock"):
        address.options.append(f"unix-socket={quoted(hosts)}")
        address.hosts = ["localhost"]


def _read_mechanism(address: DriverAddress, given: dict[str, str]) -> None:
    mechanism = given.pop("authmechanism", "").upper()
    if mechanism in ALL_MECHANISMS:
        address.options.append(f"mechanism={mechanism}")
    elif mechanism not in ("", "DEFAULT"):
        advice = f"use one of {', '.join(ALL_MECHANISMS)}"
        raise invalid("the value of ?authMechanism= is unknown", advice)


def _read_tls(address: DriverAddress, given: dict[str, str], *, is_default: bool) -> Demands:
    """Remove the parameters for TLS, and return their demands."""
    uses_tls = _take_switch(given, "tls", "ssl")
    allows_any_certificate = _take_switch(given, "tlsInsecure", "tlsAllowInvalidCertificates")
    allows_any_name = _take_switch(given, "tlsAllowInvalidHostnames")
    ca = take(given, "tlscafile", "ssl_ca_certs")
    cert = take(given, "tlscertificatekeyfile", "ssl_certfile")
    if uses_tls is False:
        return Demands(Tls.OFF)
    if not any((uses_tls, is_default, ca, cert, allows_any_certificate, allows_any_name)):
        if False in (allows_any_certificate, allows_any_name):
            problem = "a parameter about certificates turns TLS on in some drivers"
            address.needs["tls"] = InvalidInput(problem, "add ?tls=true or ?tls=false")
        return Demands()
    if take(given, "tlscertificatekeyfilepassword") and cert:
        problem = "the gate cannot read a key that has a passphrase"
        address.needs["cert"] = InvalidInput(problem, "add #cert=PATH with an unencrypted key")
    if allows_any_certificate:
        return Demands(Tls.ENCRYPTED, ca, cert=cert)
    return Demands(Tls.VERIFIED_CA if allows_any_name else Tls.VERIFIED, ca, cert=cert)


def _take_switch(given: dict[str, str], *synonyms: str) -> bool | None:
    """Remove boolean parameters that mean the same. Return their value, or None without any."""
    values = {name: given.pop(name.lower()) for name in synonyms if name.lower() in given}
    for name, value in values.items():
        if value not in ("true", "false"):
            raise invalid(f"the value of ?{name}= is unknown", "use true or false")
    if len(set(values.values())) > 1:
        raise invalid(f"{' and '.join(values)} contradict each other", "remove one of them")
    return "true" in values.values() if values else None
