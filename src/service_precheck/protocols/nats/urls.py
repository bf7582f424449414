"""Read a list of servers as NATS clients write it: `nats://a:4222,nats://b:4222`."""

import re
from collections.abc import Mapping

from service_precheck.core.errors import invalid
from service_precheck.targets.drivers.driver_urls import DriverAddress, split
from service_precheck.targets.drivers.userinfo import precedes_url


def read(_scheme: str, driver: str, url: str, _environment: Mapping[str, str]) -> DriverAddress:
    """Return one address with the hosts of all URLs. Raises UsageError."""
    if driver:
        raise invalid(
            "the gate does not know this variant of NATS", "write nats://, with #tls for TLS"
        )
    urls = re.split(", *nats:(?=//)", url)
    servers = [split(part) for part in urls]
    if any(map(precedes_url, urls)) or not all(server.hosts for server in servers):
        raise invalid("the list of servers is not valid", "write nats://HOST:PORT,nats://HOST:PORT")
    if "?" in url or any(server.path for server in servers):
        advice = "write nats://HOST:PORT, and add #tls for TLS or #stream=NAME for a stream"
        raise invalid("NATS has no paths or parameters", advice)
    if len({(server.user, server.password) for server in servers}) > 1:
        raise invalid(
            "the servers have different credentials", "write any(A, B) with a target for each"
        )
    hosts = [host for server in servers for host in server.hosts]
    return DriverAddress(hosts, servers[0].user, servers[0].password, group="")
