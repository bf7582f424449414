"""Find secrets in text from outside, however they are spelled, and replace them with `***`.

A server that repeats a secret may change it in three ways. Each has its own step:

1. It may encode the whole secret, as in base64. `_spellings` lists these forms in advance.
2. It may escape some characters, as in JSON. `_mark_through_escapes` also searches decoded text.
3. It may cut the secret. `_fragments` finds a start or an end that remains.

The steps work on *marks*: a byte for each character of a text, which is 1 if it must be masked.
"""

import base64
from collections.abc import Collection, Iterator
from itertools import groupby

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
# The first characters of the escapes in JSON, URLs and HTML.
_ESCAPE_STARTS = "\\%&"
# A text may have passed through this many encoders, in any order.
MAX_LAYERS = 3
# These often follow a text that a server has cut.
_SIGNS_OF_A_CUT = ("'", '"', "`", "...", "\u2026")
# The shortest fragment of a secret that we mask next to a cut, and the shortest elsewhere.
MIN_CUT_LENGTH = 4
MIN_PART_LENGTH = 8


class Redactor:
    """Masks some secrets. Everybody may read the text `public`, such as the target's address."""

    def __init__(self, secrets: Collection[str], public: str) -> None:
        self._spellings = {_plus_as_space(form) for form in _spellings(secrets, public)}
        self._public = _plus_as_space(public)

    def redact(self, text: str) -> str:
        """Return a text with `***` for each word that contains a secret, or a fragment of one."""
        marks = self._mark_through_escapes(text, MAX_LAYERS, searched={})
        if 1 not in marks:
            return text
        parts, start = [], 0
        for is_marked, run in groupby(marks):
            end = start + len(bytes(run))
            parts.append("***" if is_marked else text[start:end])
            start = end
        return "".join(parts)

    def _mark_through_escapes(self, text: str, layers: int, searched: dict[str, int]) -> bytearray:
        """Return the marks for a text, after undoing up to `layers` rounds of escapes.

        Different orders of decoding often give the same text. `searched` has each earlier result,
        with the layers that were left then.
        """
        marks = self._mark(_plus_as_space(text))
        if layers == 0:
            return marks
        for escape_start, plain in _decodings(text):
            if searched.get(plain, 0) >= layers:
                continue
            searched[plain] = layers
            plain_marks = self._mark_through_escapes(plain, layers - 1, searched)
            if 1 in plain_marks:
                more = spread(plain_marks, text, escape_start)
                marks = bytearray(map(max, marks, more, strict=False))
        return marks

    def _mark(self, text: str) -> bytearray:
        """Return the marks for a text as it is."""
        marks = bytearray(len(text))
        for start, end in self._spans(text):
            marks[start:end] = b"\1" * (end - start)
        return marks

    def _spans(self, text: str) -> Iterator[tuple[int, int]]:
        """Yield the start and the end of each word with a whole secret, its start, or its end."""
        reversed_text, reversed_public = text[::-1], self._public[::-1]
        for spelling in self._spellings:
            yield from _occurrences(spelling, text)
            yield from _fragments(spelling, text, self._public)
            # The end of a secret is the start of the reversed secret.
            for start, end in _fragments(spelling[::-1], reversed_text, reversed_public):
                yield len(text) - end, len(text) - start


def _spellings(secrets: Collection[str], public: str) -> Iterator[str]:
    """Yield the texts that would reveal these secrets."""
    # Many programs remove the white space around a value.
    stripped = [secret.strip() for secret in secrets if len(secret.strip()) > 2]
    for secret in {*secrets, *stripped}:
        if _is_public(secret, public):
            continue
        yield secret
        yield from _encodings(secret)
        # Host names change their case, and a part of a secret may look like an escape.
        unescaped = (plain for _, plain in _decodings(secret))
        for variant in (secret.lower(), secret.upper(), *unescaped):
            if len(variant) >= MIN_CUT_LENGTH and not _is_public(variant, public):
                yield variant


def _is_public(value: str, public: str) -> bool:
    """Return True if everybody may read a text, although it is also a secret.

    An example is the login `postgres:postgres`. Servers repeat the user's name in their messages,
    and a `***` in its place would reveal the password.
    """
    is_part_of_usual_message = value.lower() in _USUAL_WORDS
    return is_part_of_usual_message or value in public


def _encodings(secret: str) -> Iterator[str]:
    """Yield the forms in which a server may repeat a secret, apart from those with escapes."""
    try:
        # A variable may contain bytes that are not UTF-8.
        raw = secret.encode("utf-8", "surrogateescape")
    except UnicodeEncodeError:
        raw = secret.encode("utf-8", "surrogatepass")
    yield from _in_base64(raw)
    yield raw.hex()
    yield raw.hex().upper()
    # This is UTF-16 that was read as UTF-8.
    yield "\0".join(secret)
    lines = secret.strip()
    if "\n" in lines or "\r" in lines:
        # Redis replaces each of these characters with a space.
        yield lines.replace("\r", " ").replace("\n", " ")
    if not secret.isascii():
        yield raw.decode("utf-8", "replace")
        # The head of an HTTP response is decoded as Latin-1, although many servers write UTF-8.
        yield raw.decode("latin-1")


def _in_base64(raw: bytes) -> Iterator[str]:
    """Yield how some bytes look inside a longer text in base64, in both of its alphabets."""
    # Three bytes become four characters, so the result depends on the number of bytes before.
    # Leave out the characters at both ends that also contain bits of other bytes.
    for bytes_before, shared_characters in ((0, 0), (1, 2), (2, 3)):
        padded = bytes(bytes_before) + raw
        own = base64.b64encode(padded).decode()[shared_characters : len(padded) * 4 // 3]
        if len(own) >= MIN_CUT_LENGTH:
            yield own
            yield own.replace("+", "-").replace("/", "_")


def _decodings(text: str) -> Iterator[tuple[str, str]]:
    """Yield the start of each kind of escape in a text, and the text with these decoded."""
    for escape_start in _ESCAPE_STARTS:
        if escape_start in text and (plain := decoded(text, escape_start)) != text:
            yield escape_start, plain


def _plus_as_space(text: str) -> str:
    """In a URL, one of these characters can replace the other."""
    return text.replace("+", " ")


def _occurrences(spelling: str, text: str) -> Iterator[tuple[int, int]]:
    """Yield the start and the end of each word that contains a whole spelling."""
    end = 0
    while (start := text.find(spelling, end)) >= 0:
        start, end = _whole_word(text, start, start + len(spelling))
        yield start, end


def _fragments(spelling: str, text: str, public: str) -> Iterator[tuple[int, int]]:
    """Yield the start and the end of each word that contains enough of a spelling's start."""
    prefix = spelling[:MIN_CUT_LENGTH]
    end = 0
    while (start := text.find(prefix, end)) >= 0:
        end = start + len(prefix)
        limit = min(len(text), start + len(spelling))
        while end < limit and text[end] == spelling[end - start]:
            end += 1
        if not _is_public(text[start:end], public) and not _may_be_chance(text, start, end):
            start, end = _whole_word(text, start, end)
            yield start, end


def _may_be_chance(text: str, start: int, end: int) -> bool:
    """Return True if an ordinary word may happen to share this fragment with a secret."""
    is_short = end - start < MIN_PART_LENGTH
    if _is_cut_at(text, end):
        is_inside_word = start > 0 and text[start - 1].isalnum()
        return is_short and is_inside_word
    return is_short or text[start:end].isalpha()


def _is_cut_at(text: str, position: int) -> bool:
    if position < len(text) and text[position] in _ESCAPE_STARTS:
        # Skip an escape, which the cut may have left incomplete.
        rest = text[position + 1 : position + 9]
        position += 1 + len(rest) - len(rest.lstrip("#ux0123456789abcdefABCDEF"))
    return position == len(text) or text.startswith(_SIGNS_OF_A_CUT, position)


def _whole_word(text: str, start: int, end: int) -> tuple[int, int]:
    """Widen a span to whole words, because the rest of a word could help to guess the secret."""
    while start > 0 and text[start - 1].isalnum():
        start -= 1
    while end < len(text) and text[end].isalnum():
        end += 1
    return start, end
