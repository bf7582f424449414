"""Tests for reading a list one object at a time. We compare the results with those of the standard
library."""

import json as stdlib
import tracemalloc
from collections.abc import Iterator

import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.core.errors import NotReady
from service_precheck.kubernetes.list_reader import ListReader
from service_precheck.kubernetes.long_strings import MAX_STRING_BYTES, without_long_strings
from tests.kubernetes.objects import ANY_OBJECT, Object

VALUES = st.none() | st.integers() | st.text(max_size=300) | ANY_OBJECT
LISTS = st.dictionaries(st.sampled_from(["kind", "metadata", "items", "x"]), VALUES)


def pieces(text: bytes, size: int) -> Iterator[bytes]:
    """Return a text in pieces of the given size."""
    return (text[start : start + size] for start in range(0, len(text), size))


def read(text: bytes, size: int) -> tuple[list[Object], object]:
    """Return the objects and the metadata that the reader finds in a text."""
    reader = ListReader("peer", pieces(text, size))
    return list(reader.items()), reader.fields.get("metadata")


@pytest.mark.slow
@given(
    fields=LISTS,
    items=st.lists(ANY_OBJECT | VALUES) | VALUES,
    indent=st.sampled_from((None, 1)),
    ascii_only=st.booleans(),
    size=st.integers(1, 2000),
)
def test_any_list(
    fields: Object, items: object, indent: int | None, ascii_only: bool, size: int
) -> None:
    """The fields may have any order, and the pieces any size."""
    value = fields | {"items": items}
    text = stdlib.dumps(value, indent=indent, ensure_ascii=ascii_only).encode("utf-8", "replace")
    value = stdlib.loads(text)
    found = value["items"]
    objects = [item for item in found if isinstance(item, dict)] if isinstance(found, list) else []
    assert read(text, size) == (objects, value.get("metadata"))


@pytest.mark.slow
@given(
    text=st.binary(max_size=20) | st.text(alphabet='{}[]",: 0aitems').map(str.encode),
    size=st.integers(1, 9),
)
def test_any_reply(text: bytes, size: int) -> None:
    """Every other text leads to a verdict."""
    try:
        valid = isinstance(stdlib.loads(text.decode()), dict)
    except ValueError:
        valid = False
    if valid:
        read(text, size)
        return
    with pytest.raises(NotReady) as error:
        read(text, size)
    assert error.value.verdict.cause == "protocol"


@pytest.mark.parametrize(
    "text",
    [b'{"items":[{}', b'{"items":[{}]', b'{"items":[{}]}x', b"[]", b"", b'{"a":1,}', b"{1:2}"],
)
def test_an_incomplete_list(text: bytes) -> None:
    """A list counts only if the reply is complete."""
    with pytest.raises(NotReady, match="which is not a JSON object"):
        read(text, 4)


def test_objects_arrive_one_at_a_time() -> None:
    """The reader returns the first object before the rest of the list has arrived."""
    text = b'{"items":[{"a":1},' + b" " * 100_000
    assert next(ListReader("peer", pieces(text, 100)).items()) == {"a": 1}


def test_a_large_object_needs_three_times_its_size() -> None:
    """The reader needs memory for the bytes, the decoded text and the value, but for no other
    copy."""
    size = 1_400_000
    text = stdlib.dumps({"items": [{"data": {"k": "x" * size}}]}).encode()
    tracemalloc.start()
    try:
        objects, _ = read(text, 16_384)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert len(objects) == 1
    assert peak < 3.5 * size


@pytest.mark.slow
@given(
    texts=st.lists(st.text('"\\xn\n😀', max_size=6), max_size=4),
    ascii_only=st.booleans(),
    size=st.integers(1, 5000),
)
def test_only_long_strings_are_dropped(texts: list[str], ascii_only: bool, size: int) -> None:
    """A piece may end anywhere, also within an escape or a character."""
    data = {text: f"{text}{'x' * MAX_STRING_BYTES}x{text}" for text in texts}
    raw = stdlib.dumps(data, ensure_ascii=ascii_only).encode()
    found = list(without_long_strings(pieces(raw, size)))
    assert stdlib.loads(b"".join(found)) == dict.fromkeys(texts, "...")
    assert all(found)
