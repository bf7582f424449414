"""Split `USER:PASSWORD@tcp(HOST:PORT)/DATABASE?NAME=VALUE`, with any character in the password.

See "DSN (Data Source Name)" in the README of go-sql-driver/mysql.
"""

from collections.abc import Callable

from service_precheck.connections.kinds import Kind
from service_precheck.connections.text import Text
from service_precheck.core.secrets import Password
from service_precheck.core.text import percent_decoded

from . import url
from .parts import Parts


def split(text: Text, kind: Kind) -> Parts:
    """Return the parts of the text after the prefix."""
    # The driver decodes nothing, but golang-migrate does.
    decode: Callable[[str], str] = percent_decoded if kind.prefix else str
    start = max(text.outline.rfind("tcp("), text.outline.rfind("unix("))
    userinfo = text.outline[:start].removesuffix("@")
    user, password = text[: len(userinfo)].cut(":")
    network, rest = text[start:].cut("(")
    place, rest = rest.cut(")")
    path, query = rest.cut("?")
    address = ("socket" if network.outline == "unix" else "host", place.joined(decode))
    return Parts(
        kind,
        user=user.joined(decode),
        password=Password(password.joined(decode)),
        database=path.joined(decode).removeprefix("/"),
        parameters=(address, *url.parameters(query, decode)),
        problems=url.query_problems(query, kind),
    )
