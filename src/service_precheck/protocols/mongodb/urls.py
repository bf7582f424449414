"""Read a URL that starts with `mongodb+srv://`. The module `seedlist` finds its hosts in DNS."""

from collections.abc import Mapping

from service_precheck.core.errors import invalid
from service_precheck.targets.drivers.demands import Demands, Tls
from service_precheck.targets.drivers.driver_urls import DriverAddress, pairs, split


def read(_scheme: str, _driver: str, url: str, _environment: Mapping[str, str]) -> DriverAddress:
    """Return what a URL requires. Raises UsageError."""
    address = split(url)
    if ":" in "".join(address.hosts):
        raise invalid("mongodb+srv:// takes no port, because DNS contains it", "remove the port")
    address.group = ""
    address.query = url.partition("?")[2]
    address.options = ["srv"]
    if not {"tls", "ssl"} & {name.lower() for name, _ in pairs(url)}:
        # Only these URLs use TLS by default.
        address.demands = Demands(Tls.VERIFIED)
    return address
