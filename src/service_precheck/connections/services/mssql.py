"""Read the properties of SQL Server's drivers. The gate connects with pymssql.

See "Setting the connection properties" for Microsoft's JDBC driver.
"""

from collections.abc import Mapping

from service_precheck.catalogue.lookup import default_port
from service_precheck.connections.connection import Connection, Parts, Remedy
from service_precheck.connections.demands import OFF, ON, Demands, Tls
from service_precheck.connections.hosts import NO_HOST, Host, read_host
from service_precheck.connections.parameters import Parameters
from service_precheck.core.errors import UsageError, invalid

_SYNONYMS = {
    **dict.fromkeys(("databasename", "initial catalog"), "database"),
    **dict.fromkeys(("username", "uid", "user id"), "user"),
    "portnumber": "port",
    "pwd": "password",
}
# fmt: off
_ABOUT_CERTIFICATE = (
    "certificate", "hostnameincertificate", "truststore", "trustservercertificate",
    "trustservercertificateca",
)
# fmt: on
_HARMLESS = ("applicationname", "logintimeout")


def read(parts: Parts, _environment: Mapping[str, str]) -> Connection:
    """Return what a URL requires. Raises UsageError."""
    given = Parameters(parts.parameters, lambda name: _SYNONYMS.get(name.lower(), name.lower()))
    name, _, instance = given.pop("servername", "").partition("\\")
    if not name:
        raise UsageError(NO_HOST._replace(correction="write jdbc:sqlserver://HOST:PORT;NAME=VALUE"))
    host = read_host(name, given.pop("port", ""))
    if (instance := given.pop("instancename", instance)) and not host.port:
        if not instance.replace("_", "").isalnum():
            raise invalid("the name of the instance is not valid", "write the port instead")
        host = Host(f"{host.name}\\{instance}")
    else:
        host = host.or_port(default_port("mssql"))
    if parts.kind.driver == "go" and given.keys().isdisjoint(_ABOUT_CERTIFICATE):
        # Unlike those for Java, .NET and Prisma, the drivers for Go and Rails demand no TLS.
        given.setdefault("encrypt", "false")
    demands = _take_demands(given, name)
    connection = Connection(
        "mssql+pymssql",
        (host,),
        user=given.pop("user", ""),
        password=given.take_password(parts.password),
        demands=demands,
        database=given.pop("database", ""),
        query="encryption=require" if demands.tls >= Tls.ENCRYPTED else "",
    )
    return given.finish(connection, _HARMLESS)


def _take_demands(given: Parameters, host: str) -> Demands:
    """Remove the properties for security that pymssql can honour, and return their demands."""
    # Microsoft's drivers have this default since version 10.2 for Java, and version 4 for .NET.
    encrypt = given.pop("encrypt", "true").lower()
    trusts_any = given.pop("trustservercertificate", "").lower() in ON
    tls = Tls.ENCRYPTED if trusts_any else Tls.VERIFIED
    if encrypt in (*OFF, "optional"):
        tls = Tls.UNSPECIFIED
    elif encrypt not in (*ON, "mandatory"):
        given.reject("pymssql does not support this encryption mode", "write encrypt=true")
    if given.take("truststore") and tls is Tls.VERIFIED:
        problem = "the URL names a Java key store, which the gate cannot read"
        given.reject_demand(problem, "add #ca=PATH with a PEM file", unless=Remedy.CA)
    # pymssql checks the host's name. Azure's URLs contain the wildcard for that name.
    name = given.get("hostnameincertificate")
    if tls is not Tls.VERIFIED or name in (host, f"*.{host.partition('.')[2]}"):
        given.pop("hostnameincertificate", "")
    if tls >= Tls.ENCRYPTED and given.get("authentication", "").lower() == "sqlpassword":
        del given["authentication"]
    return Demands(tls, ca=given.take("certificate", "trustservercertificateca"))
