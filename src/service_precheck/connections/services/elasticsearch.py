"""Read URLs such as `elasticsearch7s://search/orders`, which django-environ has for Haystack.

The last part of the path is an index. Applications usually create their own index, so the gate
does not wait for it.
"""

from collections.abc import Mapping

from service_precheck.connections.connection import Connection, Failover, Parts
from service_precheck.connections.demands import Demands, Tls
from service_precheck.connections.hosts import read_host
from service_precheck.connections.parameters import Parameters

_INDEX_NOTE = (
    "the gate does not check the index in the path; add #index=NAME to wait for it, "
    "or #prefix=PATH if a proxy serves the API there"
)


def read(parts: Parts, _environment: Mapping[str, str]) -> Connection:
    """Return what a URL requires. Raises UsageError."""
    given = Parameters([(name, value or "true") for name, value in parts.parameters])
    given.reject_driver(parts.kind, "Elasticsearch", "write elasticsearch://, with #tls for TLS")
    if "/_" in f"/{parts.database}":
        advice = "remove the path, or use http:// to check that endpoint"
        given.reject("the gate chooses the API endpoint itself", advice)
    prefix, _, index = parts.database.rpartition("/")
    connection = Connection(
        "elasticsearch",
        tuple(map(read_host, parts.hosts)),
        Failover.ANY,
        user=parts.user,
        password=parts.password,
        demands=Demands(Tls.VERIFIED if parts.kind.scheme.endswith("s") else Tls.UNSPECIFIED),
        database=index,
        prefix=f"/{prefix}" if prefix else "",
        notes=(_INDEX_NOTE,) if index else (),
    )
    return given.finish(connection)
