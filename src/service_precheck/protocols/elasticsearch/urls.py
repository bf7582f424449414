"""Read URLs such as `elasticsearch7s://search/orders`, which django-environ has for Haystack.

The last part of the path is an index. Applications usually create their own index, so the gate
does not wait for it.
"""

from collections.abc import Mapping

from service_precheck.core.errors import invalid
from service_precheck.targets.drivers.demands import Demands, Tls
from service_precheck.targets.drivers.driver_urls import DriverAddress, pairs, split
from service_precheck.targets.target import quoted

_INDEX_NOTE = (
    "the gate does not check the index in the path; add #index=NAME to wait for it, "
    "or #prefix=PATH if a proxy serves the API there"
)


def read(scheme: str, driver: str, url: str, _environment: Mapping[str, str]) -> DriverAddress:
    """Return what a URL requires. Raises UsageError."""
    if driver:
        advice = "write elasticsearch://, with #tls for TLS"
        raise invalid("the gate does not know this variant of Elasticsearch", advice)
    address = split(url)
    address.scheme = "elasticsearch"
    if "/_" in f"/{address.path}":
        advice = "remove the path, or use http:// to check that endpoint"
        raise invalid("the gate chooses the API endpoint itself", advice)
    prefix, _, address.path = address.path.rpartition("/")
    if prefix:
        address.options.append(f"prefix=/{quoted(prefix)}")
    if address.path:
        address.notes.append(_INDEX_NOTE)
    address.demands = Demands(Tls.VERIFIED if scheme.endswith("s") else Tls.UNSPECIFIED)
    address.unknown = {name: value or "true" for name, value in pairs(url)}
    return address
