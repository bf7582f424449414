"""Read the URLs of NATS, whose clients repeat the scheme: `nats://a:4222,nats://b:4222`."""

from collections.abc import Mapping, Sequence

from service_precheck.connections.connection import Connection, Parts, Unsupported
from service_precheck.connections.hosts import NO_HOST, read_host
from service_precheck.connections.parameters import Parameters
from service_precheck.core.errors import InvalidInput, UsageError


def read(parts: Parts, _environment: Mapping[str, str]) -> Connection:
    """Return what one URL requires. Raises UsageError."""
    given = Parameters(parts.parameters)
    given.reject_driver(parts.kind, "NATS", "write nats://, with #tls for TLS")
    if not parts.hosts:
        raise UsageError(NO_HOST)
    if given or parts.database:
        advice = "write nats://HOST:PORT, and add #tls for TLS or #stream=NAME for a stream"
        given.reject("NATS has no paths or parameters", advice)
    connection = Connection(
        "nats",
        tuple(map(read_host, parts.hosts)),
        user=parts.user,
        password=parts.password,
        database=parts.database,
    )
    return given.finish(connection)


def merged(servers: Sequence[Connection]) -> Connection:
    """Return one connection with the hosts of all URLs in a list."""
    unsupported = [setting for server in servers for setting in server.unsupported]
    if len({(server.user, server.password) for server in servers}) > 1:
        advice = "write any(A, B) with a target for each"
        unsupported.append(
            Unsupported(InvalidInput("the servers have different credentials", advice))
        )
    hosts = tuple(host for server in servers for host in server.hosts)
    return servers[0]._replace(hosts=hosts, unsupported=tuple(unsupported))
