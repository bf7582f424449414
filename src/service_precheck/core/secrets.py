"""The secrets of the target that a thread is probing."""

from __future__ import annotations

import _thread
from typing import Self

from .text import escaped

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
