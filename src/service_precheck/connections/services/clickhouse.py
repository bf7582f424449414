"""Read the URLs of ClickHouse's drivers for Python, Java and Go."""

import re
from collections.abc import Mapping

from service_precheck.connections.connection import Connection, Failover, Parts
from service_precheck.connections.demands import Demands, Tls
from service_precheck.connections.hosts import read_host
from service_precheck.connections.parameters import Parameters

# The names in clickhouse-connect, in clickhouse-driver, and in the driver for Java or Go.
_CA_FILES = ("ca_cert", "ca_certs", "sslrootcert")
_HTTPS_PORT = 8443
# clickhouse-connect, too, chooses TLS by the port.
_TLS_PORTS = (443, _HTTPS_PORT, 9440)


def read(parts: Parts, _environment: Mapping[str, str]) -> Connection:
    """Return what a URL requires. Raises UsageError."""
    given = Parameters(parts.parameters)
    given.reject_contradictions()
    hosts = tuple(map(read_host, parts.hosts))
    demands = Demands()
    if _take_switches(parts, given) or any(host.port in _TLS_PORTS for host in hosts):
        demands = _take_demands(given)
        hosts = tuple(host.or_port(_HTTPS_PORT) for host in hosts)
    connection = Connection(
        "clickhouse",
        hosts,
        Failover.ANY,
        user=given.pop("user", given.pop("username", parts.user)),
        password=given.take_password(parts.password),
        demands=demands,
        database=given.pop("database", parts.database),
    )
    return given.finish(connection)


def _take_switches(parts: Parts, given: Parameters) -> bool:
    """Return True if the scheme or a parameter turns TLS on."""
    names = (parts.kind.prefix, parts.mode, given.pop("protocol", ""), given.pop("interface", ""))
    flags = {given.pop(name, "false").lower() for name in ("secure", "ssl")}
    return (
        any(re.search(r"(?i)https|tcps|grpcs|r2dbcs|secure|ssl|tls", name) for name in names)
        or not flags <= {"false", "0", "no", "off"}
        or any(map(given.get, _CA_FILES))
    )


def _take_demands(given: Parameters) -> Demands:
    """Only `#insecure` skips the check of the certificate."""
    if given.get("sslmode", "").lower() == "strict":
        del given["sslmode"]
    return Demands(
        Tls.VERIFIED,
        ca=given.take(*_CA_FILES),
        server_name=given.take("server_host_name", "server_hostname", "tls_server_name"),
        cert=given.take("client_cert", "certfile", "sslcert"),
        key=given.take("client_cert_key", "keyfile", "sslkey"),
    )
