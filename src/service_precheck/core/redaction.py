"""Find secrets in text from outside, however they are spelled, and replace them with `***`."""

import base64
from collections.abc import Collection, Iterator

from .escapes import decoded, spread

# Words from the usual messages of servers. Some people use such a word as their password. If it
# were masked, everybody could guess it from the rest of the sentence.
_USUAL_WORDS = (
    "access account administrator authenticate authentication authorization basic bearer broker "
    "client cluster connection credentials database default denied digest disabled elastic error "
    "exception failed failure forbidden gateway guest host internal invalid kafka localhost login "
    "master message missing mongodb monitor mysql name native negotiate nginx node operator "
    "permission plugin postgresql primary private proxy rabbitmq read ready reason redis refused "
    "replica request required role root secret security sentinel server service session standby "
    "starting status system test timeout token unauthorized unavailable unknown username welcome "
    "zookeeper using password: wrong"
)
# A server may cut the text that it repeats. At least MIN_CUT_LENGTH characters of a secret are
# found next to one of these marks, and at the start and the end of a text. Elsewhere, at least
# MIN_PART_LENGTH characters are found.
_CUTS = ("'", '"', "`", "...", "\u2026")
MIN_CUT_LENGTH = 4
MIN_PART_LENGTH = 8

# The first characters of the escapes in JSON, URLs and HTML. A text may have passed through several
# encoders, so this module undoes up to MAX_LAYERS of them, in every order.
_MARKS = "\\%&"
MAX_LAYERS = 3


def spellings(secrets: Collection[str], public: str) -> tuple[str, ...]:
    """Return the texts that would reveal these secrets. Everybody may read the text `public`."""
    # Many programs remove the white space around a value.
    values = {*secrets, *(secret.strip() for secret in secrets if len(secret.strip()) > 2)}
    hidden = {value for value in values if not _is_public(value, public)}
    # A server may leave a part of a secret as it is, although this part looks like an escape.
    variants = {plain for value in hidden for _, plain in _decodings(value)}
    # Host names and many identifiers are converted to one case.
    variants |= {case(value) for value in hidden for case in (str.lower, str.upper)}
    forms = {form for value in hidden for form in (value, *_encodings(value))}
    forms |= {
        form for form in variants if len(form) >= MIN_CUT_LENGTH and not _is_public(form, public)
    }
    return tuple({_spaced(form) for form in forms})


def redact(text: str, forms: tuple[str, ...], public: str) -> str:
    """Return `text` with `***` for each word that contains one of `spellings`, or a part of it."""
    flags = _find_in_layers(text, forms, _spaced(public), MAX_LAYERS, {})
    parts: list[str] = []
    end = 0
    while (at := flags.find(1, end)) >= 0:
        parts += (text[end:at], "***")
        end = flags.find(0, at)
        end = len(text) if end < 0 else end
    return "".join(parts) + text[end:]


def _spaced(text: str) -> str:
    """Return `text` with a space for each `+`. In a URL, one can replace the other."""
    return text.replace("+", " ")


def _decodings(text: str) -> Iterator[tuple[str, str]]:
    """Yield the mark of each kind of escape in `text`, and the text with these decoded."""
    for mark in _MARKS:
        if mark in text and (plain := decoded(text, mark)) != text:
            yield mark, plain


def _find_in_layers(
    text: str, forms: tuple[str, ...], public: str, layers: int, seen: dict[str, int]
) -> bytearray:
    """Return 1 for each character of `text` that must be masked, and 0 for all others.

    `seen` contains the decoded texts that were searched already, with their further layers.
    """
    flags = _find(_spaced(text), forms, public)
    for mark, plain in _decodings(text) if layers else ():
        if seen.get(plain, -1) >= layers - 1:
            continue
        seen[plain] = layers - 1
        inner = _find_in_layers(plain, forms, public, layers - 1, seen)
        if 1 in inner:
            flags = bytearray(map(max, flags, spread(inner, text, mark)))
    return flags


def _find(text: str, forms: tuple[str, ...], public: str) -> bytearray:
    """Do the same as `_find_in_layers`, but decode nothing."""
    flags = bytearray(len(text))
    for form in forms:
        end = 0
        while (at := text.find(form, end)) >= 0:
            end = _flag_word(flags, text, at, at + len(form))
        _flag_starts(flags, text, form, public)
    # The end of a secret is the start of the reversed secret.
    flags, text, public = flags[::-1], text[::-1], public[::-1]
    for form in forms:
        _flag_starts(flags, text, form[::-1], public)
    return flags[::-1]


def _flag_word(flags: bytearray, text: str, at: int, end: int) -> int:
    """Set the flags between two positions, and return the position after the last one that was set.

    If this part is inside a word, flag the whole word. The rest of it could help to guess the
    secret.
    """
    while at and text[at - 1].isalnum():
        at -= 1
    while end < len(text) and text[end].isalnum():
        end += 1
    flags[at:end] = b"\1" * (end - at)
    return end


def _is_public(value: str, public: str) -> bool:
    """Return True if everybody may read a text, although it is also a secret.

    An example is the login `postgres:postgres`. Servers repeat the user's name in their messages,
    and a `***` in its place would reveal the password.
    """
    return value in public or value.lower() in _USUAL_WORDS


def _flag_starts(flags: bytearray, text: str, form: str, public: str) -> None:
    """Set the flags of each word that contains only the start of a secret."""
    start = form[:MIN_CUT_LENGTH]
    end = 0
    while (at := text.find(start, end)) >= 0:
        end = at + len(start)
        while end < len(text) and end - at < len(form) and text[end] == form[end - at]:
            end += 1
        if _is_part(text, at, end, public):
            end = _flag_word(flags, text, at, end)


def _is_part(text: str, at: int, end: int, public: str) -> bool:
    """Return True if a text between two positions is a secret's start, not a usual word."""
    part = text[at:end]
    if _is_public(part, public):
        return False
    if end < len(text) and text[end] in _MARKS:
        # The cut may be inside an escape.
        after = text[end + 1 : end + 9]
        end += 1 + len(after) - len(after.lstrip("#ux0123456789abcdefABCDEF"))
    if end == len(text) or text.startswith(_CUTS, end):
        return len(part) >= MIN_PART_LENGTH or not (at and text[at - 1].isalnum())
    return len(part) >= MIN_PART_LENGTH and not part.isalpha()


def _encodings(value: str) -> Iterator[str]:
    """Yield the spellings of a value that a server may use, apart from those with escapes."""
    try:
        # A variable may contain bytes that are not UTF-8.
        raw = value.encode("utf-8", "surrogateescape")
    except UnicodeEncodeError:
        raw = value.encode("utf-8", "surrogatepass")
    for before in range(3):
        # In base64, a text looks different after one or two other bytes. Leave out the characters
        # that also depend on the text around the value.
        encoded = base64.b64encode(b"\0" * before + raw).decode("ascii")
        found = encoded[before and before + 1 : (before + len(raw)) * 4 // 3]
        if len(found) >= MIN_CUT_LENGTH:
            yield found
            yield found.replace("+", "-").replace("/", "_")
    yield raw.hex()
    yield raw.hex().upper()
    # UTF-16 that was read as UTF-8.
    yield "\0".join(value)
    if "\n" in (lines := value.strip()) or "\r" in lines:
        # Redis replaces each of these characters with a space.
        yield lines.replace("\r", " ").replace("\n", " ")
    if value.isascii():
        return
    yield raw.decode("utf-8", "replace")
    # The head of an HTTP response is decoded as Latin-1, although many servers write UTF-8 there.
    yield raw.decode("latin-1")
