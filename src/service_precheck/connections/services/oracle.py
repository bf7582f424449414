"""Read the addresses and properties of Oracle's JDBC driver. The gate uses python-oracledb.

See "Data Sources and URLs" in Oracle's JDBC Developer's Guide.
"""

import re
from collections.abc import Mapping
from urllib.parse import urlencode

from service_precheck.catalogue.lookup import default_port
from service_precheck.connections.connection import Connection, Parts
from service_precheck.connections.demands import ON
from service_precheck.connections.hosts import Host, read_host
from service_precheck.connections.parameters import Parameters

_SYNONYMS = {
    **dict.fromkeys(("username", "uid"), "user"),
    "my_wallet_directory": "wallet_location",
    "pwd": "password",
    "tns_admin": "config_dir",
}
# python-oracledb has these, too.
_PASSED_ON = ("config_dir", "ssl_server_cert_dn", "wallet_location", "wallet_password")
# `HOST:PORT:SID` or `HOST:PORT/SERVICE`. The port is optional.
_EASY_CONNECT = re.compile(r"([\w.-]+|\[[\w:]+\])(?>(?::(\d+))?)(?::([\w.$-]+)|/([\w.$-]+))")
# `tcps://HOST:PORT/`, or a descriptor with a single `(HOST=...)(PORT=...)`.
_ONLY_HOST = re.compile(
    r"(?i)(?:tcps://|(?>.*?\(HOST=))([\w.-]+)(?::|\)\(PORT=)(\d+)[/)](?!.*HOST=)"
)


def read(parts: Parts, _environment: Mapping[str, str]) -> Connection:
    """Return what a URL requires. It has no host if only the driver can find one."""
    given = Parameters(parts.parameters, lambda name: _SYNONYMS.get(name.lower(), name.lower()))
    query = {name: given.pop(name).strip('"') for name in _PASSED_ON if name in given}
    if given.get("ssl_server_dn_match", "").lower() in ON:
        # python-oracledb does this by default.
        del given["ssl_server_dn_match"]
    (address,) = parts.hosts
    hosts: tuple[Host, ...] = ()
    sid = ""
    if easy := _EASY_CONNECT.fullmatch(address):
        name, port, sid, service = easy.groups("")
        hosts = (read_host(name, port).or_port(default_port("oracle")),)
        if service:
            query["service_name"] = service
    else:
        # The driver reads descriptors, aliases, lists of hosts and tcps://.
        query["dsn"] = address
        if place := _ONLY_HOST.match(address.replace(" ", "")):
            hosts = (read_host(place[1], place[2]),)
    connection = Connection(
        "oracle+oracledb",
        hosts,
        user=given.pop("user", parts.user),
        password=given.take_password(parts.password),
        database=sid,
        query=urlencode(query),
    )
    return given.finish(connection)
