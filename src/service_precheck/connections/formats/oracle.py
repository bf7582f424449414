"""Split `jdbc:oracle:thin:USER/PASSWORD@ADDRESS?NAME=VALUE`.

See "Data Sources and URLs" in Oracle's JDBC Developer's Guide.
"""

import re

from service_precheck.connections.connection import Parts
from service_precheck.connections.kinds import Kind
from service_precheck.connections.text import Text
from service_precheck.core.errors import invalid
from service_precheck.core.secrets import Password
from service_precheck.core.text import percent_decoded

from . import url

# The login is optional, and the password may be in quotes.
_URL = re.compile(
    r'jdbc:oracle:(?:thin|oci8?):(?P<user>[^/@]*)(?:/(?:"(?P<quoted>.*)"|(?P<bare>.*)))?'
    r"@(?:tcp:)?(?://)?(?P<rest>[^@]+)"
)


def split(text: Text, kind: Kind) -> Parts:
    """Return the parts of a URL. Its one host is the whole address. Raises UsageError."""
    found = _URL.fullmatch(text.outline)
    if not found:
        advice = "write jdbc:oracle:thin:USER/PASSWORD@//HOST:PORT/SERVICE"
        raise invalid("this is not a valid Oracle URL", advice)
    address, query = text.group(found, "rest").cut("?")
    password = text.group(found, "quoted") or text.group(found, "bare")
    return Parts(
        kind,
        hosts=(address.joined(),),
        user=text.group(found, "user").joined(),
        password=Password(password.joined()),
        parameters=tuple(pair for pair in url.parameters(query, percent_decoded) if pair[1]),
    )
