"""Read URLs such as `pymemcache://a,b/?key_prefix=shop`, which Django's libraries have."""

from collections.abc import Mapping

from service_precheck.connections.connection import Connection, Failover, Parts
from service_precheck.connections.hosts import read_host
from service_precheck.connections.parameters import Parameters

_NO_LOGIN = "the gate cannot log in to memcached, so it ignores the credentials"


def read(parts: Parts, _environment: Mapping[str, str]) -> Connection:
    """Return what a URL requires. Raises UsageError."""
    given = Parameters(parts.parameters)
    given.reject_driver(parts.kind, "memcached", "write memcached://, with #tls for TLS")
    connection = Connection(
        "memcached",
        tuple(map(read_host, parts.hosts)),
        Failover.ANY,
        database=parts.database,
        notes=(_NO_LOGIN,) if parts.user or parts.password else (),
    )
    return given.finish(connection)
