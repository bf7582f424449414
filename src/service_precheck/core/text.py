"""Make text and durations safe and easy to read."""

import re
from collections.abc import Iterable
from urllib.parse import unquote

# The usual reason for a line break at the end of a value.
ECHO_ADDS_LINE_BREAK = "`echo | base64` adds a line break to a Secret, so use `printf %s`"


def percent_decoded(text: str) -> str:
    """Return `text` without its percent-encoding. Invalid UTF-8 becomes U+FFFD."""
    return unquote(text.encode("utf-8", "surrogateescape"))


def escaped(text: str, limit: int = 500) -> str:
    """Return `text` as one line that no terminal and no CI system can take for a command.

    Control characters, bidirectional characters and the marks of CI commands are escaped. A text of
    more than `limit` characters is cut and ends with "...".
    """
    cut = text[:limit]
    if not cut.isprintable():
        cut = "".join(c if c.isprintable() else _escape(ord(c)) for c in cut)
    if "##" in cut or "::" in cut:
        cut = _without_commands(cut)
    return f"{cut}..." if len(text) > limit else cut


def _without_commands(text: str) -> str:
    """Escape the marks with which a line of a log becomes a command of a CI system.

    Azure Pipelines, GitHub Actions and TeamCity search the whole line for `##[`, `##vso[` or
    `##teamcity[`. GitHub Actions also runs a line that starts with `::NAME::` or
    `::NAME KEY=VALUE::`.
    """
    text = text.replace("##", "\\x23\\x23")
    if text.count("::") > 1:
        words = text.split(" ")
        text = " ".join(
            f"\\x3a{word[1:]}" if word.startswith("::") and word[2:3].isalpha() else word
            for word in words
        )
    return text


def safe_for_ci(output: str) -> str:
    """Return a whole output without commands for CI systems. JSON keeps its meaning.

    `escaped` cannot see a command that arises only when texts are joined or wrapped.
    """
    output = re.sub(r"##(?=\w*\[)", r"#\\u0023", output)
    # A line may start with an address, such as ::1 or ::ffff:10.0.0.1.
    return re.sub(r"(?m)^([^\S\n]*)::(?!\d|ffff:)", r"\1\\x3a:", output)


def _escape(code: int) -> str:
    return f"\\x{code:02x}" if code < 0x100 else chr(code).encode("unicode_escape").decode()


def seconds(duration: float) -> str:
    """Write a duration for people: `20 ms`, `0.4 s`, `12 s`, `2 min 5 s`, `1 h 4 min`."""
    if 0 < duration < 0.05:
        return f"{max(1, round(duration * 1000))} ms"
    if duration < 9.95:
        return f"{duration:.1f}".removesuffix(".0") + " s"
    whole = round(duration)
    if whole < 60:
        return f"{whole} s"
    if whole < 3600:
        return f"{whole // 60} min {whole % 60} s" if whole % 60 else f"{whole // 60} min"
    minutes = whole % 3600 // 60
    return f"{whole // 3600} h {minutes} min" if minutes else f"{whole // 3600} h"


def duration(elapsed: float) -> str:
    """Return a duration in a single unit, such as `40 s` or `12 min`."""
    for unit, length in (("days", 86_400), ("h", 3600), ("min", 60)):
        if elapsed >= 2 * length:
            return f"{int(elapsed / length)} {unit}"
    return f"{int(elapsed)} s" if elapsed >= 1 else "less than 1 s"


def counted(number: int, noun: str) -> str:
    """Return `1 pod` or `2 pods`, for a noun with a regular plural."""
    if number == 1:
        return f"1 {noun}"
    return f"{number} {noun}s"


def listed(names: Iterable[object], word: str = "and") -> str:
    """Return `a`, `a and b`, or `a, b and c`."""
    texts = list(map(str, names))
    if len(texts) < 2:
        return "".join(texts)
    return f"{', '.join(texts[:-1])} {word} {texts[-1]}"
