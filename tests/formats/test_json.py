"""Tests for the gate's JSON parser. We compare its results with those of the standard library."""

import json as stdlib
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.formats import json

JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(max_size=5),
    lambda inner: (
        st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=3), inner, max_size=3)
    ),
    max_leaves=8,
)


@pytest.mark.slow
@given(value=JSON, indent=st.sampled_from((None, 2)))
def test_valid_json(value: object, indent: int | None) -> None:
    """We parse every value as the standard library does, with and without white space around it."""
    raw = f" \n{stdlib.dumps(value, indent=indent)}\r\n".encode()
    assert json.parse(raw) == value
    assert json.parse(b"\xef\xbb\xbf" + raw) == value


@given(
    raw=st.one_of(
        st.binary(max_size=20), st.text(alphabet='{}[]",:0123456789.eE+-tfn ').map(str.encode)
    )
)
def test_any_bytes(raw: bytes) -> None:
    """We accept exactly the texts that the standard library accepts, and return the same values."""
    try:
        expected = stdlib.loads(raw.decode())
    except ValueError:
        with pytest.raises(ValueError, match=r"."):
            json.parse(raw)
    else:
        assert repr(json.parse(raw)) == repr(expected)


@pytest.mark.parametrize("stack_size", [0, 256 << 10])
@pytest.mark.parametrize(("start", "end"), [("[", "]"), ('{"a":', "}")])
@pytest.mark.parametrize(("levels", "value"), [(1_000_000, "0"), (2000, r'"\ud800"')])
def test_deeply_nested_json(levels: int, value: str, start: str, end: str, stack_size: int) -> None:
    """Deeply nested JSON raises ValueError, even in a thread with a small stack."""
    raw = f"{start * levels}{value}{end * levels}".encode()
    before = threading.stack_size(stack_size)
    try:
        with ThreadPoolExecutor() as pool, pytest.raises(ValueError, match="nested too deeply"):
            pool.submit(json.parse, raw).result()
    finally:
        threading.stack_size(before)


def test_incomplete_characters() -> None:
    """We replace each escape that stands for half a character, because such a text cannot be
    encoded."""
    raw = rb'{"\udfff": ["a\ud800b", "\uD83D\ude00", "\\ud800"]}'
    assert json.parse(raw) == {"\ufffd": ["a\ufffdb", "\U0001f600", r"\ud800"]}


@pytest.mark.parametrize("length", [40, 41, 4300, 60_000])
def test_long_numbers(length: int) -> None:
    """We read very long integers as floats, because CPython cannot convert integers of more than
    4300 digits to text."""
    value = json.parse(b"9" * length)
    assert isinstance(value, int if length == 40 else float)
    assert float(value)
