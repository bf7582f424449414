"""Tests for the values of options.

A valid value can be read and written, and a message about a wrong one contains a correction.
"""

import re
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.core.errors import UsageError
from service_precheck.core.secrets import Password
from service_precheck.core.text import seconds
from service_precheck.protocols.dns import EXPECT
from service_precheck.targets import schemes, values
from service_precheck.targets.common_options import COMMON, TIMEOUT
from service_precheck.targets.options.dns import ABSOLUTE, TYPE
from service_precheck.targets.options.readiness import MIN
from service_precheck.targets.spelling import quoted
from service_precheck.targets.target import Scheme, Target
from service_precheck.targets.values import ValueKind, choice, read_duration, write_duration


def load(name: str) -> Scheme:
    scheme = schemes.load(name)
    assert scheme is not None
    return scheme


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        ("1500ms", 1.5),
        ("5m", 300),
        ("1h30m", 5400),
        ("90", 90),
        ("0.5", 0.5),
        (".5", 0.5),
        ("1.5s", 1.5),
        ("250us", 0.00025),
        ("1h1m1s1ms", 3661.001),
        (" 3s ", 3),
        ("0", 0),
    ],
)
def test_durations_as_kubernetes_and_go_write_them(text: str, seconds: float) -> None:
    """A duration can combine several units, like 1m30s. A number without a unit means seconds."""
    assert read_duration(text) == seconds


@pytest.mark.parametrize(
    "text",
    [
        "",
        " ",
        "s",
        "5x",
        "1.2.3s",
        "-5s",
        "+5s",
        "5 s",
        "1e9",
        "٣s",
        "nan",
        "inf",
        "5s3",
        "9" * 400,
        "1d",
    ],
)
def test_anything_else_is_not_a_duration(text: str) -> None:
    """A message about a wrong duration shows correct examples."""
    with pytest.raises(UsageError, match="500ms"):
        read_duration(text)


@given(st.floats(1e-6, 9e8).map(lambda seconds: round(seconds, 6)))
def test_durations_round_trip(seconds: float) -> None:
    """A duration of whole microseconds does not change when it is written and read again."""
    assert read_duration(write_duration(seconds)) == seconds


@pytest.mark.parametrize(
    ("seconds", "text"),
    [(3600, "1h"), (5400, "90m"), (90, "90s"), (1.5, "1500ms"), (0.00025, "0.00025s"), (60, "1m")],
)
def test_durations_are_written_short(seconds: float, text: str) -> None:
    """A duration is written in the largest unit that needs no fraction."""
    assert write_duration(seconds) == text


@pytest.mark.parametrize(
    ("text", "size"),
    [
        ("0", 0),
        ("10", 10),
        ("4Ki", 4096),
        ("1Mi", 1_048_576),
        ("1GiB", 1_073_741_824),
        ("4KiB", 4096),
        ("10M", 10_000_000),
        ("1g", 10**9),
        ("5B", 5),
    ],
)
def test_sizes(text: str, size: int) -> None:
    """A size is a number of bytes. It may have a decimal or a binary unit."""
    assert values.SIZE.read(text) == size


@pytest.mark.parametrize(
    ("kind", "text", "said"),
    [
        (values.SIZE, "", "is not a size"),
        (values.SIZE, "4KK", "is not a size"),
        (values.SIZE, "-1", "is not a size"),
        (values.SIZE, "1.5M", "is not a size"),
        (values.NUMBER, "0", "1 to 1000000"),
        (values.NUMBER, "x", "is not a whole number"),
        (values.NUMBER, "1.0", "is not a whole number"),
        (values.NUMBER, "٣", "is not a whole number"),
        (values.NUMBER, "9" * 5000, "is not a whole number"),
        (values.COUNT, "-1", "is not a whole number"),
        (values.PORT, "0", "1 to 65535"),
        (values.PORT, "65536", "1 to 65535"),
        (values.FLAG, "yes", "neither true nor false"),
        (values.TEXT, "", "empty"),
        (values.DURATION, "0s", "must be greater than zero"),
        (choice("a", "b"), "c", "use a or b"),
    ],
)
def test_values_that_are_refused(kind: ValueKind[Any], text: str, said: str) -> None:
    """A value that does not suit its option raises an error that says why."""
    with pytest.raises(UsageError, match=said):
        kind.read(text)


@pytest.mark.slow
@given(st.sampled_from(["SIZE", "NUMBER", "COUNT", "PORT", "FLAG", "DURATION", "TEXT"]), st.text())
def test_no_value_crashes(name: str, text: str) -> None:
    """Any text is a value that can be written and read again, or raises UsageError."""
    kind: ValueKind[Any] = getattr(values, name)
    try:
        value = kind.read(text)
    except UsageError:
        return
    assert kind.read(kind.write(value)) == value


@pytest.mark.parametrize("name", sorted(schemes.BUILT_IN))
def test_each_table_of_options_is_complete(name: str) -> None:
    """In each scheme, every option has a unique name and a description.

    Its default can be written and read again.
    """
    scheme = load(name)
    table = (*scheme.options, *COMMON)
    names = [option.name for option in table]
    duplicates = sorted({option for option in names if names.count(option) > 1})
    assert not duplicates, f"{name}:// has duplicate options; remove or rename them: {duplicates}"
    for option in table:
        assert option.name == option.name.lower()
        assert option.meaning
        assert not option.meaning.endswith(".")
        defaults: tuple[object, ...] = ()
        if isinstance(option.default, tuple):
            defaults = option.default
        elif option.default not in (None, ""):
            defaults = (option.default,)
        for default in defaults:
            assert option.kind.read(option.kind.write(default)) == default
    assert scheme.proves
    assert scheme.not_proves


def test_defaults_for_people() -> None:
    """The help shows a default as you would write it in a target.

    It shows nothing if there is none.
    """
    texts = {option.name: option.default_text() for option in load("dns").options}
    assert texts["min"] == "1"
    assert texts["absolute"] == "false"
    assert texts["type"] == texts["expect"] == ""


def test_options_of_a_target() -> None:
    """A value in the target replaces the default.

    An option that appears several times keeps the order of its values.
    """
    target = Target(
        load("dns"), host="db", given=(("expect", "10.0.0.1"), ("min", 2), ("expect", "10.0.0.2"))
    )
    assert target[EXPECT] == ("10.0.0.1", "10.0.0.2")
    assert target[MIN] == 2
    assert target[TIMEOUT] is None
    assert target[TYPE] == ""
    assert target[ABSOLUTE] is False
    assert Target(load("dns"), host="db")[EXPECT] == ()


@given(st.text(st.characters(exclude_categories=["Cs"]), max_size=40))
def test_a_quoted_value_can_be_part_of_a_target(text: str) -> None:
    """`quoted` encodes all characters that would end the value or change its meaning."""
    spelled = quoted(text)
    assert spelled.isascii()
    assert spelled.isprintable()
    assert "#" not in spelled
    assert "$(" not in spelled
    assert spelled == spelled.strip()


def test_changing_the_options_of_a_target() -> None:
    """A new value replaces all earlier ones. A flag that is off was written, but is not set."""
    target = Target(load("dns"), host="db").with_option(EXPECT, ("a",)).with_option(ABSOLUTE, False)
    assert (target.has(ABSOLUTE), target.is_set(ABSOLUTE)) == (True, False)
    changed = target.with_option(EXPECT, ("b", "c")).without(ABSOLUTE)
    assert str(changed) == "dns://db#expect=b#expect=c"


def test_a_password_does_not_show() -> None:
    """No text of a password or of its target contains the value."""
    target = Target(load("redis"), host="cache", port=6379, password=Password("hunter2"))
    for value in (target.password, target):
        assert "hunter2" not in str(value) + repr(value) + f"{value}"


@pytest.mark.slow
def test_mypy_knows_the_types_of_options(tmp_path: Path) -> None:
    """mypy reports each line that misuses an option, and no other line."""
    api = pytest.importorskip("mypy.api")
    lines = (
        "from service_precheck.plugin import NUMBER, TEXT, Option, Target",
        "SIZE, TAG = Option('size', NUMBER, ''), Option('tag', TEXT, '', many=True)",
        "target: Target",
        "tags: tuple[str, ...] = target.with_option(SIZE, 1)[TAG]",
        "size: int = target[SIZE]  # wrong",
        "target['size']  # wrong",
        "target.with_option(TAG, 'a')  # wrong",
        "Option('size', NUMBER, '', 'a')  # wrong",
    )
    report, _, _ = api.run(["--cache-dir", str(tmp_path), "-c", "\n".join(lines)])
    reported = {lines[int(line) - 1] for line in re.findall(r"<string>:(\d+): error", report)}
    assert reported == {line for line in lines if line.endswith("# wrong")}


def test_a_target_is_immutable() -> None:
    """A target cannot be changed. Two targets with the same fields are equal, and can be keys of a
    dictionary."""
    option, other = Target(load("dns"), host="db"), Target(load("dns"), host="db")
    assert option == other
    assert len({option, other}) == 1
    with pytest.raises(AttributeError):
        option.host = "x"  # type: ignore[misc]


@pytest.mark.parametrize(
    ("duration", "text"),
    [
        (0, "0 s"),
        (0.0002, "1 ms"),
        (0.02, "20 ms"),
        (0.05, "0.1 s"),
        (0.94, "0.9 s"),
        (1, "1 s"),
        (125, "2 min 5 s"),
    ],
)
def test_durations_for_people(duration: float, text: str) -> None:
    """In messages, a short duration is in milliseconds, so that it does not look like zero."""
    assert seconds(duration) == text
