"""Read the URLs of redis-py, Celery and other clients of Redis.

See `Redis.from_url` in redis-py's documentation, and "Using Redis" in Celery's. Symfony has
`?dbindex=`, and Lettuce `?database=`.
"""

import re
from collections.abc import Mapping

from service_precheck.catalogue.lookup import default_port
from service_precheck.connections.connection import Connection, Failover, Parts
from service_precheck.connections.demands import OFF, TLS_SCHEMES, Demands, Tls, may_demand
from service_precheck.connections.hosts import LOCALHOST, read_host
from service_precheck.connections.parameters import Parameters
from service_precheck.core.secrets import Password

# These parameters do not change whether a client can use the server, so the gate ignores them.
# fmt: off
HARMLESS = (
    "client_name", "decode_responses", "encoding", "family", "health_check_interval",
    "max_connections", "protocol", "retry_on_timeout", "socket_connect_timeout", "socket_keepalive",
    "socket_timeout", "timeout",
)
# fmt: on
_ABOUT_TLS = ("ssl_cert_reqs", "ssl_check_hostname", "ssl_ca_certs", "ssl_certfile", "ssl_keyfile")


def read(parts: Parts, _environment: Mapping[str, str]) -> Connection:
    """Return what a URL requires. Raises UsageError."""
    given = Parameters(parts.parameters, normalised=str)
    given.reject_contradictions()
    # In redis-py, the first value that is not empty counts.
    given.update(pair for pair in reversed(parts.parameters) if pair[1])
    found = _take_servers(parts, given)
    uses_tls = parts.kind.scheme == "rediss"
    if given.get("scheme", "").lower() in TLS_SCHEMES:
        # Predis and Laravel turn TLS on in this way.
        del given["scheme"]
        uses_tls = True
    if not uses_tls and (names := [name for name in _ABOUT_TLS if given.get(name)]):
        # With such a URL, redis-py raises an error, and Celery's broker client uses TLS.
        advice = "start the URL with rediss, or remove the parameter"
        given.reject_demand(f"?{names[0]}= needs TLS", advice)
    user, password = given.take("username"), Password(given.take("password"))
    connection = found._replace(
        scheme="rediss" if uses_tls else "redis",
        user=parts.user or user,
        password=parts.password or password,
        demands=_take_demands(given) if uses_tls else Demands(),
        database=given.take("db", "dbindex")
        or _database_in(given.take("database") or found.database),
        sentinel_user=given.take("sentinel_username"),
        sentinel_password=Password(given.take("sentinel_password")),
    )
    harmless = [name for name in HARMLESS if not may_demand(name, given.get(name, ""))]
    return given.finish(connection, harmless)


def _database_in(path: str) -> str:
    """Return the path without a name at its end, such as Symfony's stream or a prefix for keys.

    Any other text stays, so that the target rejects a placeholder or the rest of a password.
    """
    found = re.fullmatch(r"(?:(\d+)/|(?=[^\W\d]))[\w.:/-]+", path.strip("/"))
    return found[1] or "" if found else path.strip("/")


def _take_servers(parts: Parts, given: Parameters) -> Connection:
    """Return the hosts, the socket or the sentinels, and the database in the path."""
    scheme, driver, database = parts.kind.scheme, parts.kind.driver, parts.database
    if driver == "socket":
        # `redis+socket:///run/redis.sock?virtual_host=3`
        number = given.take("virtual_host")
        return Connection(scheme, (LOCALHOST,), socket=f"/{database}", database=number)
    hosts = tuple(map(read_host, parts.hosts))
    if "sentinel" not in (scheme, driver):
        if driver:
            given.reject(f"there is no driver {scheme}+{driver}", f"write {scheme}://HOST")
        return Connection(scheme, hosts, Failover.ANY, database=database)
    # Celery has the name of the primary in another setting: `sentinel://sentinel-0/3`.
    primary = ""
    if driver:
        # `redis+sentinel://sentinel-0,sentinel-1:26379/mymaster/3`
        primary, _, database = database.partition("/")
    return Connection(
        scheme,
        tuple(host.or_port(default_port("sentinel")) for host in hosts),
        Failover.ANY,
        database=database,
        is_sentinel=True,
        primary_name=given.take("master_name", "sentinel_service_name") or primary,
    )


def _take_demands(given: Parameters) -> Demands:
    tls = Tls.VERIFIED
    if given.take("ssl_check_hostname").lower() in OFF:
        tls = Tls.VERIFIED_CA
    requirement = given.take("ssl_cert_reqs").lower().removeprefix("cert_")
    if requirement == "none":
        tls = Tls.ENCRYPTED
    return Demands(
        tls,
        ca=given.take("ssl_ca_certs", "ssl_ca_path", "ssl[cafile]"),
        cert=given.take("ssl_certfile"),
        key=given.take("ssl_keyfile"),
        named_check=Tls.VERIFIED_CA if requirement == "required" else Tls.UNSPECIFIED,
    )
