"""Split `HOST:PORT;NAME=VALUE`, or Go's `USER:PASSWORD@HOST/INSTANCE?NAME=VALUE`.

See "Building the connection URL" for Microsoft's JDBC driver.
"""

import re

from service_precheck.connections.connection import Parts
from service_precheck.connections.kinds import Kind
from service_precheck.connections.text import Text
from service_precheck.core.errors import InvalidInput, UsageError, invalid
from service_precheck.core.secret_names import may_be_secret
from service_precheck.core.secrets import Password
from service_precheck.core.text import percent_decoded

from . import credentials, url

_ADDRESS = re.compile(
    r"(?P<servername>\[[\w:]+\]|[\w.\\%-]*)(?::(?P<port>\d+))?(?:/(?P<path>\w*))?"
    r"(?:\?(?P<query>[^@=;]*=[^;]*))?(?=;|$)"
)
# `;NAME=VALUE`, or `;NAME={VALUE}` with `}}` for a brace.
_PROPERTY = re.compile(
    r";(?P<name>[\w. ]++)= *+"
    r"(?:\{(?P<braced>(?>(?:[^}]|\}\})*))\} *|(?!\{)(?P<plain>[^;]*))(?=;|$)"
)
_INVALID = InvalidInput(
    "this is not a valid SQL Server URL",
    "write jdbc:sqlserver://HOST:PORT;NAME=VALUE, with { } around a value with a ;",
)


def split(text: Text, kind: Kind) -> Parts:
    """Return the parts of the text after the prefix, all as parameters. Raises UsageError."""
    start = credentials.hosts_start(text.outline, kind)
    address = _ADDRESS.match(text.outline, start)
    if not address:
        raise UsageError(_INVALID)
    properties = text[address.end() :]
    is_valid = not _PROPERTY.sub("", properties.outline).strip("; ")
    if not is_valid and "@" in properties:
        # The host may be a user, and the properties its password.
        raise UsageError(_INVALID)
    user, password = text[: max(start - 1, 0)].cut(":")
    fields = {
        "user": user,
        "servername": text.group(address, "servername"),
        "port": text.group(address, "port"),
        # A port makes an instance needless. Rails and Doctrine then write the database here.
        "database" if address["port"] else "instancename": text.group(address, "path"),
    }
    query = url.parameters(text.group(address, "query").replace("+", " "), percent_decoded)
    parameters = [(name, value.decoded()) for name, value in fields.items() if value]
    parameters += (pair for pair in query if pair[1])
    parameters += (_property(properties, found) for found in _PROPERTY.finditer(properties.outline))
    is_url = kind.prefix == "sqlserver://" and not properties
    return Parts(
        kind._replace(driver="go" if is_url else ""),
        password=Password(password.decoded()),
        parameters=tuple(parameters),
        problems=() if is_valid else (_INVALID,),
    )


def _property(text: Text, found: re.Match[str]) -> tuple[str, str]:
    name, plain = text.group(found, "name").joined().strip(), text.group(found, "plain")
    if "@" in plain and not (may_be_secret(name) or re.search("(?i)user|uid", name)):
        # In `sa:12;a=b@db`, the port and the property are really a password.
        raise invalid("a property contains an @", "put its value in { }, or write ; as %3B")
    braced = text.group(found, "braced").joined(lambda syntax: syntax.replace("}}", "}"))
    return name, braced or plain.strip().joined()
