"""Find a percent sign in a LIKE pattern that the parser would decode, as in `LIKE '%20240101'`."""

from __future__ import annotations

from collections.abc import Iterator

from .groups import GROUP_START
from .problems import rejected

_OPERATORS = frozenset(("like", "ilike", "similar"))


def reject_bare_percent(text: str) -> None:
    """Raise Rejected if a query has a needless escape in a pattern. `text` has its variables."""
    needed = ("23", "25", "29", "2C") if GROUP_START.match(text) else ("23", "25")
    for option in text.split("#")[1:]:
        # A tool that encodes a whole query also encodes its spaces.
        if not option.startswith("query=") or " " not in option:
            continue
        # `quoted` writes `$(` in this way.
        patterns = _patterns(option.replace("$%28", ""))
        if any(_is_bare(rest, needed) for pattern in patterns for rest in pattern.split("%")[1:]):
            message = "a % in a LIKE pattern would be decoded together with the next two characters"
            advice = "write %25 for the wildcard %; write a space or another character as it is"
            raise rejected(message, advice, f"#{option}")


def _patterns(query: str) -> Iterator[str]:
    """Yield the strings after LIKE. One word may come between them, as in `LIKE BINARY 'a'`."""
    for quote in "'\"":
        parts = query.split(quote)
        is_pattern = False
        for before, string in zip(parts[::2], parts[1::2], strict=False):
            # A doubled quote continues a string, and so does `||`.
            if before.strip() not in ("", "||"):
                is_pattern = not _OPERATORS.isdisjoint(
                    before.lower().replace("(", " ").split()[-2:]
                )
            if is_pattern:
                yield string


def _is_bare(rest: str, needed: tuple[str, ...]) -> bool:
    """Return True if the % before `rest` is probably a wildcard, but may pass as an escape."""
    code = rest[:2].upper()
    if code == "40":
        # `quoted` encodes @, as in `'%25%40example.com'`.
        return not rest[2:3].isalpha()
    # A single byte above 7F is not UTF-8, so the parser already rejects it.
    is_ascii = len(code) == 2 and code[0] in "01234567" and code[1] in "0123456789ABCDEF"
    return code == "$(" or (is_ascii and code not in needed)
