"""Recognise a database's URL whose driver does not connect to the host in it.

A connector, such as that of Cloud SQL, finds the server in its own way. The host is then a dummy,
or it does not speak the database's protocol. The gate must not wait for it.
"""

import re

from service_precheck.core.errors import InvalidInput, UsageError

from .connection import Parts
from .demands import OFF

# A pattern for the start of a URL, and what its driver does instead of connecting to the host.
_SCHEMES = {
    r"prisma(\+\w+)?://": "reaches the database through Prisma's HTTP service",
    r"r2dbcs?:(pool:)?gcp:": "reaches the database through Cloud SQL's connector",
    r"(jdbc|r2dbc):tc:": "starts a database of its own with Testcontainers",
    r"(jdbc:)?mysqlx?\+srv:": "looks up the database in an SRV record",
}
# With one of these parameters, a driver may ignore the host. The case of a name does not matter.
PARAMETERS = (
    *("cloudSqlInstance", "alloydbInstanceName", "socketFactory", "socketFactoryClass"),
    *("dnsSrv", "pipe", "namedPipePath"),
)
# These factories are the defaults of MySQL's Connector/J, and do connect to the host.
_PLAIN_FACTORIES = ("com.mysql.cj.protocol.standard", "com.mysql.jdbc.standard")
_ADVICE = "remove this target, or write one with an address at which the gate reaches the server"


class IgnoredHost(UsageError):
    """Raised if the host of a string is not where its driver finds the database."""


def reject_scheme(text: str) -> None:
    """Raise IgnoredHost if a URL starts with the scheme of a connector."""
    start = text.partition(":")[0].lower()
    if not start.startswith(("prisma", "jdbc", "r2dbc", "mysql+", "mysqlx")):
        # Most runs need not compile the patterns.
        return
    for pattern, action in _SCHEMES.items():
        if re.match(pattern, text, re.IGNORECASE):
            raise IgnoredHost(InvalidInput(f"the URL's driver {action}", _ADVICE))


def reject_parameters(parts: Parts) -> None:
    """Raise IgnoredHost if a parameter chooses a connector."""
    if parts.kind.scheme not in ("mssql", "mysql", "postgresql"):
        return
    values = {name.lower(): value.lower() for name, value in parts.parameters}
    for name in PARAMETERS:
        value = values.get(name.lower(), "")
        if value and value not in OFF and not value.startswith(_PLAIN_FACTORIES):
            problem = f"?{name}= decides where the driver connects, and the gate cannot follow it"
            raise IgnoredHost(InvalidInput(problem, _ADVICE))
