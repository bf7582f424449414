"""Find a percent sign in a LIKE pattern that the parser would decode, as in `LIKE '%20240101'`."""

import re
from collections.abc import Iterator

from service_precheck.core.errors import invalid
from service_precheck.targets.groups import GROUP_START

_OPERATORS = frozenset(("like", "ilike", "similar"))
# An escape of an ASCII character, or a % before a variable. The parser already rejects a single
# byte above 7F. `quoted` encodes @, as in `'%25%40example.com'`.
_ESCAPE = r"%((?!40[^\W\d_])[0-7][0-9A-Fa-f]|\$\(|env\()"


def reject_bare_percent(text: str) -> None:
    """Raise UsageError if a query has a needless escape in a pattern. `text` has its variables."""
    needed = ("23", "25", "29", "2C") if GROUP_START.match(text) else ("23", "25")
    for option in text.split("#")[1:]:
        # A tool that encodes a whole query also encodes its spaces.
        if not option.startswith("query=") or " " not in option:
            continue
        # `quoted` writes `$(` and `env(` in this way.
        patterns = _patterns(option.replace("$%28", "").replace("env%28", ""))
        if any(code.upper() not in needed for code in re.findall(_ESCAPE, " ".join(patterns))):
            message = "a % in a LIKE pattern would be decoded together with the next two characters"
            advice = "write %25 for the wildcard %; write a space or another character as it is"
            raise invalid(message, advice, part=f"#{option}")


def _patterns(query: str) -> Iterator[str]:
    """Yield the strings after LIKE. One word may come between them, as in `LIKE BINARY 'a'`."""
    for quote in "'\"":
        parts = query.split(quote)
        is_pattern = False
        for before, string in zip(parts[::2], parts[1::2], strict=False):
            # A doubled quote continues a string, and so does `||`.
            if before.strip() not in ("", "||"):
                words = before.lower().replace("(", " ").split()
                is_pattern = not _OPERATORS.isdisjoint(words[-2:])
            if is_pattern:
                yield string
