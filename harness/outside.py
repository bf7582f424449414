"""Find text from outside that enters a message without `printable`.

`printable` masks secrets, and escapes commands for terminals and CI systems. Most tests would pass
without it, because their servers are friendly. So the fixture `outside` marks everything that a
connection or a command returns. The mark survives decoding, slicing and splitting. If an f-string
inserts marked text into a message, the test fails. The fixture applies to all tests below a
`conftest.py` that imports it.

h11, h2, json and urllib return new objects without the mark, so the fixture also marks their
results.
"""

import functools
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any
from urllib.parse import quote

import pytest

from service_precheck.core import secrets
from service_precheck.core.verdict import Verdict
from service_precheck.formats import json
from service_precheck.net import grpc, http1, http2, protobuf
from service_precheck.net.attempt import Attempt
from service_precheck.net.http1 import Location
from service_precheck.net.stream import Stream
from service_precheck.protocols.http import probe as http_probe
from service_precheck.protocols.s3 import client as s3_client
from service_precheck.system.command import Command

# Private characters around marked text that an f-string has inserted. Some probes percent-encode
# them.
START, END = "\ue0f0", "\ue0f1"
MAX_MARKED_BYTES = 65_536
MARKS = (START, END, quote(START), quote(END))


class OutsideText(str):
    """Text from outside."""

    __slots__ = ()

    def __format__(self, spec: str) -> str:
        return f"{START}{self!s:{spec}}{END}"


class OutsideData(bytes):
    """Data from outside."""

    __slots__ = ()

    def __getitem__(self, key: Any) -> Any:  # noqa: ANN401 a byte or a slice
        found = bytes.__getitem__(self, key)
        return found if type(key) is int else OutsideData(found)


def marked(value: Any) -> Any:  # noqa: ANN401 any value that a method returns
    """Return a value with a mark on all texts and data in it."""
    kind = type(value)
    if kind is bytes:
        return OutsideData(value)
    if kind is str:
        return OutsideText(value)
    if kind in (list, tuple):
        return kind(map(marked, value))
    if kind is dict:
        return {marked(key): marked(item) for key, item in value.items()}
    return value


def unmarked(text: str) -> str:
    """Return a text without its mark, and without the marks that f-strings have inserted."""
    for mark in MARKS:
        text = text.replace(mark, "")
    return str(text)


def _keep_marks(kind: type, name: str) -> None:
    """Let a method of `str` or `bytes` return marked values."""
    original = getattr(kind, name)
    setattr(kind, name, lambda *arguments: marked(original(*arguments)))


for _kind in (OutsideText, OutsideData):
    for _name in (
        *("__add__", "lower", "lstrip", "partition", "removeprefix"),
        *("removesuffix", "replace", "rpartition", "rsplit", "rstrip", "split", "splitlines"),
        *("strip", "title", "upper"),
    ):
        _keep_marks(_kind, _name)
_keep_marks(OutsideData, "decode")
_keep_marks(OutsideText, "encode")
_keep_marks(OutsideText, "__getitem__")


def _marks_result(original: Callable[..., object]) -> Callable[..., object]:
    def method(given: Any, *more: object) -> object:  # noqa: ANN401 an object or its data
        result = original(given, *more)
        # Marking thousands of texts takes too long. Such a long reply is only a test of limits.
        long = any(
            isinstance(data, bytes) and len(data) > MAX_MARKED_BYTES for data in (given, result)
        )
        return result if long else marked(result)

    return method


def _marks_head(original: Callable[..., http1.Response]) -> Callable[..., http1.Response]:
    def request(*arguments: object, **options: object) -> http1.Response:
        response = original(*arguments, **options)
        response.reason, response.headers = marked((response.reason, response.headers))
        return response

    return request


def _marks_pieces(original: Callable[..., Iterator[bytes]]) -> Callable[..., Iterator[bytes]]:
    return lambda response: map(marked, original(response))


def _marks_response(original: Callable[..., http2.Response]) -> Callable[..., http2.Response]:
    def request(
        self: object, headers: object, secret: http2.Headers, body: bytes
    ) -> http2.Response:
        # A token may come from an earlier reply, and hpack cannot encode a subclass of bytes.
        response = original(self, headers, [(name, str(value)) for name, value in secret], body)
        return replace(response, fields=marked(response.fields), body=marked(response.body))

    return request


def _unmarks_text(original: Callable[..., str]) -> Callable[..., str]:
    return lambda text, *more: original(unmarked(text), *more)


def _checked(original: Callable[..., None]) -> Callable[..., None]:
    """Let the constructor of `Verdict` refuse text that contains a mark, and a long hint."""

    # The monitor's records take their fields from this signature.
    @functools.wraps(original)
    def create(
        self: Verdict, cause: object, seen: str, hint: str = "", *more: object, **fields: object
    ) -> None:
        for text in (seen, hint):
            found = any(mark in text for mark in MARKS)
            assert not found, f"use printable(...) for the marked part of this message: {text}"
        sentences = re.split(r"; (?!GRANT )|(?<=\w)\. (?=[A-Z])", hint)
        assert len(sentences) <= 2, f"shorten this hint to two sentences: {hint}"
        original(self, cause, str(seen), str(hint), *more, **fields)

    return create


def _written(original: Callable[..., None]) -> Callable[..., None]:
    """Remove the marks from data that a probe sends.

    A request may contain text from an earlier reply.
    """

    def write(self: Stream, data: bytes) -> None:
        text = unmarked(data.decode("utf-8", "surrogateescape"))
        original(self, text.encode("utf-8", "surrogateescape"))

    return write


def _signed(original: Callable[..., object]) -> Callable[..., object]:
    """Sign a region from an earlier reply as the server will receive it: without marks."""
    return lambda keys, region, *more: original(keys, unmarked(region), *more)


def _followed(original: Callable[..., Location | None]) -> Callable[..., Location | None]:
    """Mark the host and the path of a redirect, but not the marks in them."""

    def follow(base: Location, reference: str) -> Location | None:
        found = original(replace(base, host=unmarked(base.host)), unmarked(reference))
        if found is None or type(reference) is str:
            return found
        return Location(found.scheme, marked(found.host), found.port, marked(found.path))

    return follow


@pytest.fixture(autouse=True)
def outside() -> Iterator[None]:
    """Fail if text from outside enters a message without `printable`."""
    with pytest.MonkeyPatch.context() as patch:
        for owner, name, change in (
            (Stream, "_taken", _marks_result),
            (Stream, "write", _written),
            (json, "parse", _marks_result),
            (http1, "request", _marks_head),
            (http1.Response, "body", _marks_pieces),
            (http1.Response, "read_body", _marks_result),
            (http1.Response, "read_start", _marks_result),
            (http2.Connection, "request", _marks_response),
            (protobuf.Message, "text", _marks_result),
            (grpc, "unquote", _marks_result),
            (http_probe, "follow", _followed),
            (s3_client, "sign", _signed),
            (secrets, "redacted", _unmarks_text),
            (secrets, "escaped", _unmarks_text),
            (Verdict, "__init__", _checked),
        ):
            patch.setattr(owner, name, change(getattr(owner, name)))
        # An address cannot contain a secret, even if a server has named it. If the look-up fails,
        # `connect` itself masks the name.
        addresses = Attempt.addresses
        patch.setattr(
            Attempt,
            "addresses",
            lambda self, host, *more, **options: tuple(
                map(str, addresses(self, unmarked(host), *more, **options))
            ),
        )
        for name in ("output", "errors"):
            patch.setattr(Command, name, property(_marks_result(getattr(Command, name).fget)))
        yield
