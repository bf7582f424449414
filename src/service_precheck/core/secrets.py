"""The secrets of the target that is being probed, and how to keep them out of messages."""

from contextvars import ContextVar
from typing import Self

from .redaction import Redactor
from .text import escaped

# A server may still repeat a password or token after it was replaced. So the last few secrets from
# files and servers stay masked. Their spellings take 20 times as much memory, hence the limits.
MAX_OLD_SECRETS = 8
MAX_OLD_SECRET_CHARACTERS = 4096
# In replies, mask a user or a parameter only if it is longer than this.
MAX_UNMASKED_LENGTH = 5

_current: ContextVar[Secrets | None] = ContextVar("secrets", default=None)


class Password:
    """A password that shows as `***` in every text, also in tracebacks. An empty one is false."""

    __slots__ = ("_value",)

    def __init__(self, value: str = "") -> None:
        self._value = value

    def reveal(self) -> str:
        """Return the password itself, to send it to its server or to mask it."""
        return self._value

    def __bool__(self) -> bool:
        return bool(self._value)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Password) and other._value == self._value

    def __hash__(self) -> int:
        return hash(self._value)

    def __str__(self) -> str:
        return "***" if self else ""

    def __repr__(self) -> str:
        return f"Password({str(self)!r})"


NO_PASSWORD = Password()


class Secrets:
    """The secrets of one target.

    A server can repeat what it received, so `printable` must mask the target's secrets in every
    text from outside. Use this object in a `with` block. There, `printable` searches for these
    secrets, and `keep_secret` adds to them. This affects only the thread that runs the block.

    `given` contains the secrets in the target's text. `public` is text about the target that
    everybody may read, such as its address.
    """

    def __init__(self, given: tuple[str, ...] = (), public: str = "") -> None:
        self.given = given
        self.public = public
        # An ordered set. The last secrets were used most recently.
        self.values: dict[str, None] = dict.fromkeys(given)
        self._redactor: Redactor | None = None
        self._outer: Secrets | None = None

    def __enter__(self) -> Self:
        self._outer = _current.get()
        _current.set(self)
        return self

    def __exit__(self, *_: object) -> None:
        _current.set(self._outer)

    def add(self, value: str) -> None:
        """Mask one more secret."""
        if value not in self.values:
            self._redactor = None
        self.values.pop(value, None)
        self.values[value] = None

    def forget(self) -> None:
        """Stop masking old secrets. Keep those in the target's text, and the newest one."""
        read = [value for value in self.values if value not in self.given]
        kept = read[-MAX_OLD_SECRETS:]
        while len(kept) > 1 and sum(map(len, kept)) > MAX_OLD_SECRET_CHARACTERS:
            del kept[0]
        if len(kept) < len(read):
            self.values = dict.fromkeys((*self.given, *kept))
            self._redactor = None

    def redact(self, text: str) -> str:
        """Return `text` with `***` in place of each word that contains a secret or its part."""
        if self._redactor is None:
            self._redactor = Redactor(self.values, self.public)
        return self._redactor.redact(text)


def keep_secret(value: str) -> str:
    """Mask `value` from now on in all text from outside that concerns this target, and return it.

    Call it for each secret, in the function that reads an option or in the probe. `printable` also
    finds other spellings of the value, such as base64. Values with fewer than three characters are
    not masked, because almost every text contains them.
    """
    if (secrets := _current.get()) and len(value) >= 3:
        secrets.add(value)
    return value


def forget_secrets() -> None:
    """Forget old secrets that this thread's target has read from files and servers."""
    if secrets := _current.get():
        secrets.forget()


def redacted(text: str) -> str:
    """Return `text` with `***` in place of each secret of this thread's target."""
    secrets = _current.get()
    return secrets.redact(text) if secrets and secrets.values else text


def printable(text: str, limit: int = 500) -> str:
    """Return text from outside as one line that is safe to show.

    Use it for every text from a server, a command, a file or an API object. It masks the target's
    secrets, and then does the same as `escaped`. The order matters, because a part of a secret
    could not be found later.
    """
    return escaped(redacted(text), limit)
