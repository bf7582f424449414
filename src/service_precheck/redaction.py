"""Find secrets in text from outside, however they are spelled there, and replace them with `***`.

The gate loads this module only if a target has a secret and a message contains text from outside.
"""

from __future__ import annotations

from binascii import b2a_base64

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator

    from .model import Secrets

# Words from the usual messages of servers. Some people use such a word as their password. If it were masked,
# everybody could guess it from the rest of the sentence.
_USUAL = (
    "access account administrator authenticate authentication authorization basic bearer broker "
    "client cluster connection credentials database default denied digest disabled elastic error "
    "exception failed failure forbidden gateway guest host internal invalid kafka localhost login "
    "master message missing mongodb monitor mysql name native negotiate nginx node operator "
    "permission plugin postgresql primary private proxy rabbitmq read ready reason redis refused "
    "replica request required role root secret security sentinel server service session standby "
    "starting status system test timeout token unauthorized unavailable unknown username welcome "
    "zookeeper using password: wrong"
)
# A server may cut the text that it repeats. At least SHORTEST characters of a secret are found next to one of
# these marks, and at the start and the end of a text. Elsewhere, at least PART characters are found.
_CUTS = ("'", '"', "`", "...", "\u2026")
SHORTEST, PART = 4, 8

# The characters, besides letters and digits, that URL encoders leave as they are. The first set is for
# strict encoders, the second for JavaScript, and the third for paths in Go.
_LEFT_AS_IS = ("-._~", "-._~!*'()", "-._~$&+=:@")
_IN_JSON = {'"': '\\"', "\\": "\\\\", "/": "\\/", "\n": "\\n", "\r": "\\r", "\t": "\\t"}
_IN_HTML = {"&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&#39;"}


def redact(text: str, secrets: Secrets) -> str:
    """Return `text` with `***` in place of each word that contains a secret, or a part of one."""
    if secrets.forms is None:
        hidden = {value for value in secrets.values if not _is_public(value, secrets.public)}
        forms = {form for value in hidden for form in (value, *_spellings(value))}
        secrets.forms = tuple(sorted(forms, key=len, reverse=True))
    for form in secrets.forms:
        end = 0
        while (at := text.find(form, end)) >= 0:
            text, end = _without_word(text, at, at + len(form))
    for form in secrets.forms:
        text = _without_start(text, form, secrets.public)
    # The end of a secret is the start of the reversed secret.
    text, public = text[::-1], secrets.public[::-1]
    for form in secrets.forms:
        text = _without_start(text, form[::-1], public)
    return text[::-1]


def _without_word(text: str, at: int, end: int) -> tuple[str, int]:
    """Return `text` with `***` in place of the part between two positions, and the position after the `***`.

    If this part is inside a word, replace the whole word. The rest of it could help to guess the secret.
    """
    while at and text[at - 1].isalnum():
        at -= 1
    while end < len(text) and text[end].isalnum():
        end += 1
    return f"{text[:at]}***{text[end:]}", at + 3


def _is_public(value: str, public: str) -> bool:
    """Return True if everybody may read a text, although it is also a secret.

    An example is the login `postgres:postgres`. Servers repeat the user's name in their messages, and a `***`
    in its place would reveal the password.
    """
    return value in public or value.lower() in _USUAL


def _without_start(text: str, form: str, public: str) -> str:
    """Return `text` with `***` in place of each word that contains only the start of a secret."""
    start = form[:SHORTEST]
    end = 0
    while (at := text.find(start, end)) >= 0:
        end = at + len(start)
        while end < len(text) and end - at < len(form) and text[end] == form[end - at]:
            end += 1
        if _is_part(text, at, end, public):
            text, end = _without_word(text, at, end)
    return text


def _is_part(text: str, at: int, end: int, public: str) -> bool:
    """Return True if a text between two positions is probably the start of a secret, and not a usual word."""
    part = text[at:end]
    if _is_public(part, public):
        return False
    if end == len(text) or text.startswith(_CUTS, end):
        return len(part) >= PART or not (at and text[at - 1].isalnum())
    return len(part) >= PART and not part.isalpha()


def _spellings(value: str) -> Iterator[str]:
    """Yield other spellings of a value, which a server may use when it repeats the value."""
    try:
        # A variable may contain bytes that are not UTF-8.
        raw = value.encode("utf-8", "surrogateescape")
    except UnicodeEncodeError:
        raw = value.encode("utf-8", "surrogatepass")
    for before in range(3):
        # In base64, a text looks different after one or two other bytes. Leave out the characters that also
        # depend on the text around the value.
        encoded = b2a_base64(b"\0" * before + raw, newline=False).decode("ascii")
        found = encoded[before and before + 1 : (before + len(raw)) * 4 // 3]
        if len(found) >= SHORTEST:
            yield found
            yield found.replace("+", "-").replace("/", "_")
    yield raw.hex()
    yield raw.hex().upper()
    if value.isascii() and value.isalnum():
        return
    yield raw.decode("utf-8", "replace")
    # The head of an HTTP response is decoded as Latin-1, although many servers write UTF-8 there.
    yield raw.decode("latin-1")
    for form in ("%{:02X}", "%{:02x}"):
        for kept in _LEFT_AS_IS:
            percent = "".join(
                chr(byte)
                if chr(byte) in kept or (byte < 128 and chr(byte).isalnum())
                else form.format(byte)
                for byte in raw
            )
            yield percent
            yield percent.replace("%20", "+")
    for plain in ("", "/"):
        escaped = "".join(c if c == plain else _IN_JSON.get(c, c) for c in value)
        yield escaped
        yield "".join(c if c.isascii() else f"\\u{ord(c):04x}" for c in escaped)
    yield "".join(_IN_HTML.get(c, c) for c in value)
