"""Read the URLs of redis-py, Celery and other clients of Redis.

See `Redis.from_url` in redis-py's documentation, and "Using Redis" in Celery's.
"""

from collections.abc import Mapping

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.errors import invalid
from service_precheck.targets.drivers.demands import (
    OFF,
    TLS_SCHEMES,
    Demands,
    Tls,
    may_demand,
    reject_contradictions,
    take,
)
from service_precheck.targets.drivers.driver_urls import DriverAddress, pairs, split, with_port
from service_precheck.targets.target import quoted

# These parameters do not change whether a client can use the server, so the gate ignores them.
HARMLESS = frozenset(
    (
        *("client_name", "decode_responses", "encoding", "family", "health_check_interval"),
        *("max_connections", "protocol", "retry_on_timeout", "socket_connect_timeout"),
        *("socket_keepalive", "socket_timeout", "timeout"),
    )
)
_ABOUT_TLS = ("ssl_cert_reqs", "ssl_check_hostname", "ssl_ca_certs", "ssl_certfile", "ssl_keyfile")
_SENTINEL_LOGIN = {"sentinel_username": "sentinel-user", "sentinel_password": "sentinel-password"}


def read(scheme: str, driver: str, url: str, _environment: Mapping[str, str]) -> DriverAddress:
    """Return what a URL requires. `scheme` is redis, rediss or sentinel. Raises UsageError."""
    address, given = split(url), _parameters(url)
    user, password = given.pop("username", ""), given.pop("password", "")
    address.user = address.user or user
    address.password = address.password or password
    if driver == "socket":
        # `redis+socket:///run/redis.sock?virtual_host=3`
        address.options.append(f"unix-socket={quoted(f'/{address.path}')}")
        address.hosts, address.path = ["localhost"], given.pop("virtual_host", "")
    elif driver == "sentinel":
        # `redis+sentinel://sentinel-0,sentinel-1:26379/mymaster/3`
        name, _, address.path = address.path.partition("/")
        _read_sentinels(address, given, name)
    elif driver:
        raise invalid(f"there is no driver {scheme}+{driver}", f"write {scheme}://HOST")
    elif scheme == "sentinel":
        # Celery has the name of the primary in another setting: `sentinel://sentinel-0/3`.
        address.scheme = "redis"
        _read_sentinels(address, given, "")
    for name, option in _SENTINEL_LOGIN.items():
        if value := given.pop(name, ""):
            address.options.append(f"{option}={quoted(value, b' $')}")
    address.path = given.pop("db", address.path.strip("/"))
    address.demands = Demands()
    if given.get("scheme", "").lower() in TLS_SCHEMES:
        # Predis and Laravel turn TLS on in this way.
        del given["scheme"]
        address.scheme = scheme = "rediss"
    if scheme == "rediss":
        address.demands = _read_tls(given)
    elif found := [name for name in _ABOUT_TLS if name in given]:
        # With such a URL, redis-py raises an error, and Celery's broker client uses TLS.
        raise invalid(
            f"?{found[0]}= needs TLS", "start the URL with rediss, or remove the parameter"
        )
    address.unknown = {
        name: value
        for name, value in given.items()
        if name not in HARMLESS or may_demand(name, value)
    }
    return address


def _read_sentinels(address: DriverAddress, given: dict[str, str], name: str) -> None:
    """Treat the hosts as sentinels. A parameter may replace the `name` of their primary."""
    name = take(given, "master_name", "sentinel_service_name") or name
    address.options.append(f"sentinel={quoted(name)}" if name else "is-sentinel")
    address.hosts = [with_port(host, str(default_port("sentinel"))) for host in address.hosts]


def _parameters(url: str) -> dict[str, str]:
    """Return the first value of each parameter that is not empty. A `+` stands for a space."""
    reject_contradictions(pairs(url))
    given: dict[str, str] = {}
    for name, value in pairs(url.replace("+", "%20")):
        if value:
            given.setdefault(name, value)
    return given


def _read_tls(given: dict[str, str]) -> Demands:
    """Remove the parameters for TLS, and return their demands."""
    tls = Tls.VERIFIED
    if given.pop("ssl_check_hostname", "true").lower() in OFF:
        tls = Tls.VERIFIED_CA
    if given.pop("ssl_cert_reqs", "").lower().removeprefix("cert_") == "none":
        tls = Tls.ENCRYPTED
    return Demands(
        tls,
        ca=take(given, "ssl_ca_certs", "ssl_ca_path", "ssl[cafile]"),
        cert=take(given, "ssl_certfile"),
        key=take(given, "ssl_keyfile"),
    )
