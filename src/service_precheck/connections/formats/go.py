"""Split `USER:PASSWORD@tcp(HOST:PORT)/DATABASE?NAME=VALUE`, with any character in the password.

See "DSN (Data Source Name)" in the README of go-sql-driver/mysql.
"""

import re
from collections.abc import Callable

from service_precheck.connections.connection import Parts
from service_precheck.connections.kinds import Kind
from service_precheck.connections.text import Text
from service_precheck.core.errors import invalid
from service_precheck.core.secrets import Password
from service_precheck.core.text import percent_decoded

from . import url

_DSN = re.compile(
    r"(?:(?P<userinfo>.*)@)?(?P<network>tcp|unix)\((?P<place>[^()]*+)\)(?P<rest>[/?].*|)"
)


def split(text: Text, kind: Kind) -> Parts:
    """Return the parts of the text after the prefix. Raises UsageError."""
    # The driver decodes nothing, but golang-migrate does.
    decode: Callable[[str], str] = percent_decoded if kind.prefix else str
    found = _DSN.fullmatch(text.outline)
    if not found:
        raise invalid("this is not a valid DSN", "write USER:PASSWORD@tcp(HOST:PORT)/DATABASE")
    user, password = text.group(found, "userinfo").cut(":")
    path, query = text.group(found, "rest").cut("?")
    place = text.group(found, "place").joined(decode)
    address = ("socket" if found["network"] == "unix" else "host", place)
    return Parts(
        kind,
        user=user.joined(decode),
        password=Password(password.joined(decode)),
        database=path.joined(decode).removeprefix("/"),
        parameters=(address, *url.parameters(query, decode)),
        problems=url.query_problems(query, kind),
    )
