"""Causes and verdicts, and how to show text and secrets to people.

A verdict is immutable. The text output, the JSON lines and the library all use the same object.
"""

from __future__ import annotations

import _thread

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Collection
    from typing import Self

# All causes. The module `causes` explains each of them, and a test checks that it explains them all. The
# gate does not load that module.
CAUSES = (
    "name-not-found",
    "no-addresses",
    "resolver-failure",
    "resolver-timeout",
    "wildcard",
    "ambiguous-name",
    "refused",
    "mesh",
    "unreachable",
    "connect-timeout",
    "closed-early",
    "no-reply",
    "protocol",
    "tls-expired",
    "tls-name",
    "tls-untrusted",
    "tls-client-cert",
    "tls-plaintext",
    "unexpected-status",
    "unexpected-body",
    "redirect",
    "starting",
    "read-only",
    "replica-lag",
    "no-leader",
    "no-quorum",
    "overloaded",
    "alarm",
    "auth-required",
    "auth-refused",
    "no-such-database",
    "missing-object",
    "not-ready",
    "failed",
    "forbidden",
    "too-few",
    "lost",
    "unsupported",
    "local",
)

# An attempt with one of these causes did not reach the server, so it cost the server nothing. The cause
# `name-not-found` is not in this list, because looking up a name costs the DNS server a query.
NOT_REACHED = frozenset(("refused", "mesh", "unreachable", "connect-timeout"))


# After a password or token was replaced, a server may still repeat the old one. So the last MOST_READ secrets that
# a target has read from files and servers are masked, but at most MOST_LENGTH characters, because the spellings
# of a secret take up 20 times as much memory.
MOST_READ, MOST_LENGTH = 8, 4096


class Secrets:
    """The secrets of one target.

    A server can repeat what it received, so `printable` must mask the target's secrets in every text from
    outside. Use this object in a `with` block. In the block, `printable` searches for these secrets, and
    `keep_secret` adds to them. This affects only the thread that runs the block.

    `given` contains the secrets in the target's text. `public` is text about the target that everybody may
    read, such as its address.
    """

    __slots__ = ("_before", "forms", "given", "public", "values")

    def __init__(self, given: tuple[str, ...] = (), public: str = "") -> None:
        self.given = given
        self.public = public
        # These are the keys. The last ones were used most recently.
        self.values: dict[str, None] = dict.fromkeys(given)
        # All spellings of the secrets, or None if nobody has needed them yet.
        self.forms: tuple[str, ...] | None = None
        self._before: Secrets | None = None

    def __enter__(self) -> Self:
        self._before, _thread_own.secrets = _thread_own.secrets, self
        return self

    def __exit__(self, *_: object) -> None:
        _thread_own.secrets = self._before

    def add(self, value: str) -> None:
        """Mask one more secret."""
        if value not in self.values:
            self.forms = None
        self.values.pop(value, None)
        self.values[value] = None

    def forget(self) -> None:
        """Stop masking old secrets. See MOST_READ. Keep those in the target's text, and the newest one."""
        read = [value for value in self.values if value not in self.given]
        kept = read[-MOST_READ:]
        while len(kept) > 1 and sum(map(len, kept)) > MOST_LENGTH:
            del kept[0]
        if len(kept) < len(read):
            self.values = dict.fromkeys((*self.given, *kept))
            self.forms = None


class _ThreadOwn(_thread._local):  # noqa: SLF001 the name of `threading.local` in C
    """Variables of which each thread has its own copy."""

    secrets: Secrets | None = None


_thread_own = _ThreadOwn()


def keep_secret(value: str) -> str:
    """Mask `value` from now on in all text from outside that concerns this target, and return it.

    Call it for each secret, in the function that reads an option or in the probe. `printable` also finds
    other spellings of the value, such as base64. Values with fewer than three characters are not masked,
    because almost every text contains them.
    """
    if _thread_own.secrets is not None and len(value) >= 3:
        _thread_own.secrets.add(value)
    return value


def forget_secrets() -> None:
    """Forget old secrets that this thread's target has read from files and servers."""
    if _thread_own.secrets is not None:
        _thread_own.secrets.forget()


def percent_decoded(text: str) -> str:
    """Return `text` without its percent-encoding. An invalid `%` stays as it is."""
    first, *rest = text.encode("utf-8", "surrogateescape").split(b"%")
    decoded = first
    for part in rest:
        try:
            decoded += bytes.fromhex(part[:2].decode("ascii").ljust(2, "-")) + part[2:]
        except ValueError:
            decoded += b"%" + part
    return decoded.decode("utf-8", "replace")


def percent_encoded(text: str, plain: Collection[int]) -> str:
    """Return `text` in UTF-8, with each byte percent-encoded except those in `plain`."""
    raw = text.encode("utf-8", "surrogateescape")
    return "".join(chr(byte) if byte in plain else f"%{byte:02X}" for byte in raw)


def redacted(text: str) -> str:
    """Return `text` with `***` in place of each secret of this thread's target."""
    secrets = _thread_own.secrets
    if secrets is None or not secrets.values:
        return text
    from .redaction import redact

    return redact(text, secrets)


def printable(text: str, limit: int = 500) -> str:
    """Return text from outside as one line that is safe to show.

    Use it for everything that a server, a command, a file or an API object says. It masks the target's
    secrets, and then does the same as `escaped`. The order matters, because a part of a secret could not be
    found later.
    """
    return escaped(redacted(text), limit)


def escaped(text: str, limit: int = 500) -> str:
    """Return `text` as one line that no terminal and no CI system can take for a command.

    Control characters, bidirectional characters and the marks of CI commands are escaped. A text of more than
    `limit` characters is cut and ends with "...".
    """
    cut = text[:limit]
    if not cut.isprintable():
        cut = "".join(c if c.isprintable() else _escape(ord(c)) for c in cut)
    if "##" in cut or "::" in cut:
        cut = _without_commands(cut)
    return f"{cut}..." if len(text) > limit else cut


def _without_commands(text: str) -> str:
    """Escape the marks with which a line of a log becomes a command of a CI system.

    Azure Pipelines, GitHub Actions and TeamCity search the whole line for `##[`, `##vso[` or `##teamcity[`.
    GitHub Actions also runs a line that starts with `::NAME::` or `::NAME KEY=VALUE::`.
    """
    text = text.replace("##", "\\x23\\x23")
    if text.count("::") > 1:
        words = text.split(" ")
        text = " ".join(
            f"\\x3a{word[1:]}" if word.startswith("::") and word[2:3].isalpha() else word
            for word in words
        )
    return text


def _escape(code: int) -> str:
    return (
        f"\\x{code:02x}"
        if code < 0x100
        else f"\\u{code:04x}"
        if code < 0x10000
        else f"\\U{code:08x}"
    )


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


_MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")


def epoch(year_text: str, month: str, day_text: str, clock: str) -> float:
    """Return the Unix time of a date and time in UTC, such as "2026", "Nov", "23", "04:15:00".

    Raises ValueError if they are invalid. Certificates and HTTP headers contain times in this form.
    """
    parts = (year_text, day_text, *clock.split(":"))
    if not all(part.isascii() and part.isdecimal() and len(part) < 5 for part in parts):
        raise ValueError("no such moment")
    year, day, hour, minute, second = map(int, parts)
    number = _MONTHS.index(month) + 1
    # Count days since 1970. Years start in March, so that a leap day is the last day of a year.
    year -= number < 3
    days = 365 * year + year // 4 - year // 100 + year // 400
    days += (153 * ((number + 9) % 12) + 2) // 5 + day - 719_469
    return float(days * 86_400 + hour * 3600 + minute * 60 + second)


class Frozen:
    """The base of immutable classes, which are compared and printed by the values of their slots.

    `dataclass(frozen=True)` does the same, but takes 10 ms to import.
    """

    __slots__: tuple[str, ...] = ()

    def _set(self, **values: object) -> None:
        for name, value in values.items():
            object.__setattr__(self, name, value)

    def __setattr__(self, name: str, value: object) -> None:
        raise AttributeError(f"{type(self).__name__} is immutable")

    def __delattr__(self, name: str) -> None:
        raise AttributeError(f"{type(self).__name__} is immutable")

    def __setstate__(self, state: tuple[None, dict[str, object]]) -> None:
        # By default, `pickle` and `copy` would assign to each slot.
        self._set(**state[1])

    def _values(self) -> tuple[object, ...]:
        return tuple(getattr(self, name) for name in self.__slots__)

    def __eq__(self, other: object) -> bool:
        if type(other) is not type(self):
            return NotImplemented
        return self._values() == other._values()

    def __hash__(self) -> int:
        return hash((type(self), self._values()))

    def __repr__(self) -> str:
        inner = ", ".join(f"{name}={getattr(self, name)!r}" for name in self.__slots__)
        return f"{type(self).__name__}({inner})"


class Verdict(Frozen):
    """The result of one probe.

    cause: None if the dependency is ready, or else one of `CAUSES`.
    seen: what the probe proved, or what it saw and expected, in one sentence without a full stop.
    hint: what the reader can do about it; empty if unknown.
    retry_after: the number of seconds to wait before a retry can be useful; None if unknown.
    final: True if waiting longer cannot change the result.
    inconclusive: True if the verdict proves nothing about the dependency itself, because the probe failed or saw
        only a part of it. Such a verdict never makes `not(...)` ready.
    age: how many seconds before the probe another target's probe learned this; 0 if the probe itself did.
    shortage: True if the probe could not run, because this process lacks descriptors, sockets, memory or processes.
    urgent: True if the user may have to change the target. The log then shows the hint at once.
    """

    __slots__ = (
        "age",
        "cause",
        "final",
        "hint",
        "inconclusive",
        "retry_after",
        "seen",
        "shortage",
        "urgent",
    )
    cause: str | None
    seen: str
    hint: str
    retry_after: float | None
    final: bool
    inconclusive: bool
    age: float
    shortage: bool
    urgent: bool

    def __init__(
        self,
        cause: str | None,
        seen: str,
        hint: str = "",
        retry_after: float | None = None,
        final: bool = False,
        inconclusive: bool = False,
        age: float = 0.0,
        shortage: bool = False,
        urgent: bool = False,
    ) -> None:
        if cause is not None and cause not in CAUSES:
            raise ValueError(f"no such cause: {cause}")
        self._set(
            cause=cause,
            seen=escaped(seen),
            hint=escaped(hint),
            retry_after=None if retry_after is None else float(retry_after),
            final=final,
            inconclusive=inconclusive,
            age=age,
            shortage=shortage,
            urgent=urgent,
        )

    @property
    def ready(self) -> bool:
        """True if the dependency is ready."""
        return self.cause is None

    @property
    def urgent_hint(self) -> str:
        """The hint if the verdict is urgent, or else ""."""
        return self.hint if self.urgent else ""

    def replace(self, **changes: object) -> Verdict:
        """Return a copy with some fields changed."""
        fields = {name: getattr(self, name) for name in self.__slots__}
        fields.update(changes)
        return Verdict(**fields)


def ready(seen: str) -> Verdict:
    """Return the verdict for a dependency that is ready. `seen` states what was proven ("accepts writes")."""
    return Verdict(None, seen)
