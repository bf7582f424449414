"""The keywords of .NET's drivers, in lower case and without spaces, hyphens or underscores.

Sources: "Connection String Parameters" for Npgsql, "Connection Options" for MySqlConnector,
MySql.Data and Microsoft.Data.SqlClient, and "Configuration" for StackExchange.Redis.
"""

import re
from collections.abc import Mapping
from typing import NamedTuple


def plain(word: str) -> str:
    """Return a word in lower case, without spaces, hyphens or underscores."""
    return re.sub("[ _-]", "", word.lower())


class Keywords(NamedTuple):
    """The keywords of the drivers for one protocol. Each text is a list of words.

    service: the module under `services` that reads the parameters.
    parameters: the keywords for each of its parameters.
    harmless: the keywords that do not change whether a server is ready.
    unsupported: the keywords that the gate cannot honour, unless they are off.
    signs: for some parameters, a pattern for the values that show the protocol.
    """

    service: str
    parameters: Mapping[str, str]
    harmless: str
    unsupported: str
    signs: Mapping[str, str]

    def parameter(self, keyword: str) -> str:
        """Return the parameter that a keyword sets, or ""."""
        for name, synonyms in self.parameters.items():
            if keyword in synonyms.split():
                return name
        return ""

    def accepts(self, keyword: str) -> bool:
        """Return True if the drivers have this keyword."""
        others = (*self.harmless.split(), *self.unsupported.split())
        return keyword in others or bool(self.parameter(keyword))

    def is_sign(self, keyword: str, value: str) -> bool:
        """Return True if the value of a keyword shows this protocol."""
        pattern = self.signs.get(self.parameter(keyword))
        return bool(pattern and re.fullmatch(pattern, value.lower()))


_POOL = """applicationname commandtimeout connectionlifetime maxpoolsize minpoolsize
    persistsecurityinfo pooling"""
# The drivers for other servers, such as Oracle, Firebird, ClickHouse and RabbitMQ, also use these.
# So they can rule a protocol out, but they do not show one.
WIDESPREAD = f"""{_POOL} addr address app characterset charset compress connectiontimeout
    connecttimeout database datasource db encoding enlist host initialcatalog integratedsecurity
    keepalive language loadbalance maximumpoolsize minimumpoolsize name options packetsize password
    port protocol proxy pwd server ssl sslmode timeout timezone uid usecompression user userid
    username version""".split()
# ODBC and OLE DB have other rules for quotes, and other defaults.
OF_OTHER_APIS = ("driver", "dsn", "provider")
OF_WINDOWS = ("integratedsecurity", "trustedconnection")

POSTGRESQL = Keywords(
    "postgresql",
    parameters={
        "host": "host server",
        "port": "port",
        "dbname": "database db",
        "user": "username userid uid",
        "password": "password pwd psw",
        "sslmode": "sslmode",
        "sslnegotiation": "sslnegotiation",
        "sslrootcert": "rootcertificate",
        "sslcert": "sslcertificate",
        "sslkey": "sslkey",
        "trustservercertificate": "trustservercertificate",
        "channel_binding": "channelbinding",
        "require_auth": "requireauth",
        "gssencmode": "gssencryptionmode",
        "target_session_attrs": "targetsessionattributes",
        "search_path": "searchpath",
        "options": "options",
    },
    harmless=f"""{_POOL} arraynullabilitymode autoprepareminusages cancellationtimeout
        clientencoding connectionidlelifetime connectionpruninginterval encoding enlist
        hostrecheckseconds includeerrordetail includefailedbatchedcommand internalcommandtimeout
        keepalive loadbalancehosts loadbalancetimeout loadtablecomposites logparameters
        maxautoprepare maximumpoolsize minimumpoolsize multiplexing noresetonclose readbuffersize
        servercompatibilitymode socketreceivebuffersize socketsendbuffersize
        tcpkeepalive tcpkeepaliveinterval tcpkeepalivetime timeout timezone writebuffersize""",
    unsupported="checkcertificaterevocation integratedsecurity",
    signs={"port": "5432", "host": ".*:5432", "sslmode": "disable|allow|prefer|require"},
)
MYSQL = Keywords(
    "mysql",
    parameters={
        "host": "host server datasource address addr networkaddress",
        "port": "port",
        "protocol": "protocol connectionprotocol",
        "dbname": "database initialcatalog",
        "user": "user username userid uid",
        "password": "password pwd",
        "sslmode": "sslmode",
        "sslca": "sslca cacertificatefile",
        "sslcert": "sslcert",
        "sslkey": "sslkey",
        "tlsversion": "tlsversion",
        "allowpublickeyretrieval": "allowpublickeyretrieval",
    },
    harmless=f"""{_POOL} allowbatch allowloadlocalinfile allowuservariables allowzerodatetime
        autoenlist cancellationtimeout characterset charset compress connectionidletimeout
        connectionreset connectiontimeout connecttimeout convertzerodatetime datetimekind
        defaultcommandtimeout dnscheckinterval guidformat ignorecommandtransaction ignoreprepare
        interactivesession keepalive loadbalance maximumpoolsize minimumpoolsize
        nobackslashescapes oldguids pipelining treattinyasboolean useaffectedrows usecompression
        usexatransactions""",
    unsupported="""certificatefile certificatestorelocation certificatethumbprint
        integratedsecurity serverrsapublickeyfile serverspn tlsciphersuites""",
    signs={"port": "3306", "sslmode": "none|disabled|preferred|required"},
)
SQL_SERVER = Keywords(
    "mssql",
    parameters={
        "host": "server datasource address addr networkaddress",
        "database": "database initialcatalog",
        "user": "user userid uid",
        "password": "password pwd",
        "encrypt": "encrypt",
        "trustservercertificate": "trustservercertificate",
        "hostnameincertificate": "hostnameincertificate",
        "authentication": "authentication",
    },
    harmless=f"""{_POOL} app applicationintent columnencryptionsetting connectionreset
        connectiontimeout connectretrycount connectretryinterval connecttimeout currentlanguage
        enlist ipaddresspreference language loadbalancetimeout multipleactiveresultsets
        multisubnetfailover packetsize poolblockingperiod timeout transactionbinding
        transparentnetworkipresolution typesystemversion workstationid wsid""",
    unsupported="""attachdbfilename integratedsecurity servercertificate serverspn
        trustedconnection userinstance""",
    signs={"host": r"tcp:[^/]*|[^,]*, *\d+|\(local(db)?\).*|\.|[\w.-]+\\\w+"},
)
REDIS = Keywords(
    "redis",
    parameters={
        "host": "host",
        "db": "defaultdatabase",
        "user": "user",
        "password": "password",
        "ssl": "ssl",
        "sslhost": "sslhost",
        "sslprotocols": "sslprotocols",
        "sentinel": "servicename",
        "sentinel-user": "sentineluser",
        "sentinel-password": "sentinelpassword",
    },
    harmless="""abortconnect allowadmin asynctimeout channelprefix configchannel configcheckseconds
        connectretry connecttimeout highintegrity keepalive name preserveasyncorder protocol proxy
        resolvedns responsetimeout setlib synctimeout tcpkeepalive tiebreaker version
        writebuffer""",
    # `defaults` names a set of defaults, which may turn TLS on.
    unsupported="checkcertificaterevocation defaults tunnel",
    signs={"host": ".*:(6379|6380|26379)"},
)
# These are enough for `auto`, which needs only the hosts.
UNKNOWN_PROTOCOL = Keywords(
    "",
    parameters={
        "host": "host server datasource",
        "port": "port",
        "database": "database initialcatalog",
    },
    harmless="",
    unsupported="",
    signs={},
)
DATABASES = {"postgresql": POSTGRESQL, "mysql": MYSQL, "sqlserver": SQL_SERVER}
PROTOCOLS = {**DATABASES, "redis": REDIS}
