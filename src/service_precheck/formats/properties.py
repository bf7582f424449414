"""Read a properties file as `java.util.Properties` does."""

import javaproperties

from .text import InvalidText

# Spring starts a further document with one of these lines.
_SEPARATORS = ("#---", "!---")
# The library's time grows with the square of their number.
MAX_CONTINUED_LINES = 1000


def read(text: str) -> list[dict[str, str]]:
    """Return the settings in each document. Raises InvalidText."""
    if text.count("\\\n") + text.count("\\\r") > MAX_CONTINUED_LINES:
        raise InvalidText(f"more than {MAX_CONTINUED_LINES:,} lines end with \\", 0, "join them")
    documents: list[dict[str, str]] = [{}]
    line = 1
    try:
        for element in javaproperties.parse(text):
            if isinstance(element, javaproperties.KeyValue):
                documents[-1][element.key] = element.value
            elif element.source.rstrip() in _SEPARATORS:
                documents.append({})
            line += element.source.count("\n")
    except javaproperties.InvalidUEscapeError:
        problem = "this is not a valid properties file, because four digits must follow \\u"
        raise InvalidText(problem, line, "write \\\\ for a backslash") from None
    return documents
