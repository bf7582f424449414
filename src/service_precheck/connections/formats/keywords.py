"""Split the strings of libpq (`host=db password='a b'`) and of PHP's PDO (`mysql:host=db;port=1`).

See "Keyword/Value Connection Strings" in libpq's documentation, and "PDO Drivers" in PHP's.
"""

import re

from service_precheck.connections.connection import Parts
from service_precheck.connections.kinds import Format, Kind
from service_precheck.connections.text import Text
from service_precheck.core.errors import invalid

# Go's drivers also accept names like `app.tenant`.
_NAME = re.compile(r" *+(?P<name>[^\W\d][\w.-]*+) *+=")
# A value with or without quotes. A backslash escapes the next character.
_VALUE = re.compile(r" *+(?:'(?P<quoted>(?:\\.|[^\\'])*)'|(?!')(?P<bare>(?:\\.?|[^\\ ])*)) *+")


def split(text: Text, kind: Kind) -> Parts:
    """Return the parts of the text after the prefix. Raises UsageError."""
    if kind.scheme == "mysql":
        return Parts(kind, parameters=_between_semicolons(text))
    if kind.format is Format.PDO:
        # PHP's driver for PostgreSQL passes the string on to libpq.
        text = text.replace(";", " ")
    return Parts(kind, parameters=_between_spaces(text))


def _between_semicolons(text: Text) -> tuple[tuple[str, str], ...]:
    if re.search("(?i)(^|;) *(server|data ?source|database) *=", text.outline):
        raise invalid("PHP's driver needs host= and dbname=", "for .NET, start with dotnet:mysql:")
    pairs = (pair.cut("=") for pair in text.split(";") if pair)
    return tuple((name.joined(), value.joined()) for name, value in pairs)


def _between_spaces(text: Text) -> tuple[tuple[str, str], ...]:
    """Return the last value of each setting."""
    settings = {}
    outline, position = text.outline, 0
    while position < len(outline):
        name = _NAME.match(outline, position)
        if not name:
            raise invalid(
                "a word in the connection string is not a setting",
                "write NAME=VALUE, or NAME='VALUE' if the value contains a space",
            )
        if outline.startswith(" ", name.end()) and _NAME.match(outline, name.end()):
            raise invalid(
                "a setting has no value, so the driver would take the next setting as its value",
                "remove the empty setting, or write NAME=''",
            )
        found = _VALUE.match(outline, name.end())
        if not found:
            raise invalid("a quote in the connection string is not closed", "add ' after the value")
        value = text.group(found, "quoted") or text.group(found, "bare")
        settings[text.group(name, "name").joined()] = value.joined(_unescaped)
        position = found.end()
    return tuple(settings.items())


def _unescaped(text: str) -> str:
    return re.sub(r"\\(.?)", r"\1", text)
