"""Tests for the layout of the live table, without a terminal. They cover any states, widths and
heights."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from service_precheck.engine.state import State
from service_precheck.report.table import Style, Table, shortened, wrapped
from tests.report.states import group, leaf, unchecked

STYLE = Style({"LANG": "C.UTF-8", "NO_COLOR": "1"}, False)

names = st.text(st.characters(codec="utf-8"), min_size=1, max_size=200)
leaves = st.one_of(
    names.map(unchecked),
    names.map(leaf),
    st.builds(
        lambda name, seen: leaf(name, "refused", seen, hint=seen), names, st.text(max_size=600)
    ),
)
nodes = st.one_of(
    leaves,
    st.builds(
        lambda name, members: group(name, *members), names, st.lists(leaves, min_size=1, max_size=5)
    ),
)


def frame(
    states: tuple[State, ...], columns: int, rows: int = 24, waited: float = 12.0
) -> list[str]:
    """Return the lines of a frame."""
    table = Table(states, waited, {}, columns, STYLE)
    return [line.rendered(STYLE) for line in table.frame(rows, None)]


@given(st.lists(nodes, max_size=40), st.integers(20, 200), st.integers(4, 50))
def test_frame_fits_any_screen(states: list[State], columns: int, rows: int) -> None:
    """No line is wider than the screen, and the table has no more lines than the screen."""
    table = Table(tuple(states), 12.0, {}, columns, STYLE)
    lines = table.frame(rows, 60.0)
    assert 1 <= len(lines) <= rows
    assert all(line.width == len(line.rendered(STYLE)) <= columns for line in lines)
    assert all(
        line.width <= columns for line in table.summary(["a sentence about all of them " * 5])
    )


@given(st.text(st.characters(codec="utf-8")), st.integers(1, 50))
def test_wrapped_text_loses_nothing_but_spaces(text: str, columns: int) -> None:
    """Each wrapped line fits the width. Together, the lines contain all characters of the text except
    for some spaces."""
    lines = wrapped(text, columns)
    assert all(len(line) <= columns for line in lines)
    assert "".join(lines).replace(" ", "") == text.replace(" ", "")


@given(st.text(), st.integers(0, 50))
def test_shortened_text_fits(text: str, columns: int) -> None:
    """A shortened text fits, even if there is no room for the mark that shows the cut."""
    assert len(shortened(text, columns, "...")) <= columns
    assert shortened(text, len(text), "...") == text


def test_wide_row_has_everything_in_columns() -> None:
    """On a wide screen, each column has a heading. The reason does not repeat the dependency's name."""
    db = leaf("db", "refused", "10.0.0.1:5432 refused the connection")
    assert frame((db, leaf("a:1", "refused", "a:1 refused the connection")), 80) == [
        "service-precheck: 0 of 2 ready after 12 s",
        "  state   dependency  time  next  reason",
        "• waiting db          12 s  <1 s  10.0.0.1:5432 refused the connection [refused]",
        "• waiting a:1         12 s  <1 s  refused the connection [refused]",
    ]


def test_optional_dependency_is_not_waiting() -> None:
    """The table marks an optional dependency that is not ready, and keeps the columns aligned."""
    cache = leaf("cache", "refused", "refused the connection", optional=True)
    assert frame((leaf("db", "refused", "refused the connection"), cache, leaf("a")), 80) == [
        "service-precheck: 1 of 3 ready after 12 s",
        "  state    dependency  time  next  reason",
        "• waiting  db          12 s  <1 s  refused the connection [refused]",
        "- optional cache       12 s  <1 s  refused the connection [refused]",
        "✓ ready    a            1 s        accepts connections",
    ]


def test_heads_are_above_short_times() -> None:
    """The heading `time` is right above its column, even if the times in the column are shorter than the
    heading."""
    db = leaf("db", "refused", "10.0.0.1:5432 refused the connection")
    _, heads, row = frame((db,), 80, waited=0.4)
    assert heads.index("time") + len("time") == row.index(" 0 s") + len(" 0 s")
    assert heads.index("next") == row.index("<1 s")
    assert heads.index("reason") == row.index("10.0.0.1")


def test_long_name_leaves_room_for_reasons() -> None:
    """The table cuts a long name only if a reason needs the room."""
    name = "https://api.shop.example/a/long/path"
    seen = "GET /a/long/path returned 503, expected 2xx"
    row = frame((leaf(name, "not-ready", seen),), 100)[2]
    assert row == f"• waiting https://api.shop.example/a/long/…  12 s  <1 s  {seen}"
    row = frame((leaf(name, "not-ready", seen * 2),), 100)[2]
    assert row.startswith("• waiting https://api.shop.example/a/lo…  12 s  <1 s  GET ")
    assert name in frame((leaf(name, "refused", "refused"),), 100)[2]


def test_cause_yields_to_the_sentence() -> None:
    """If a reason is too long for its row, the table omits the cause. If that is not enough, the table
    also cuts the end of the reason."""
    db = leaf("db", "refused", "10.0.0.1:5432 refused the connection")
    assert frame((db,), 79)[2].endswith("refused the connection")
    assert frame((db,), 69)[2].endswith("refused the connecti…")


def test_narrow_row_has_its_reason_below() -> None:
    """With only 40 columns, the reason is on a line of its own, below its dependency."""
    _, row, reason = frame((leaf("db", "refused", "10.0.0.1:5432 refused the new connection"),), 40)
    assert row.split() == ["•", "waiting", "db", "12", "s"]
    assert reason == "  10.0.0.1:5432 refused the new connect…"


def test_group_that_is_ready_hides_its_members() -> None:
    """The table shows a group's members only while the group is not ready."""
    waiting = frame((group("any", leaf("a", "refused", "no"), leaf("b", "refused", "no")),), 80)
    assert [line.split()[2] for line in waiting[2:]] == ["any", "a", "b"]
    assert waiting[3].startswith("• waiting   a ")
    ready = frame((group("any", leaf("a", "refused", "no"), leaf("b")),), 80)
    assert [line.split()[2] for line in ready[2:]] == ["any"]


def test_time_of_a_ready_dependency_does_not_grow() -> None:
    """The table shows when a dependency became ready, not when the gate checked it last."""
    table = Table((leaf("db"),), 99.0, {("db", "db"): 3.0}, 80, STYLE)
    (row, _) = table.summary(["open"])
    assert "  3 s  " in row.rendered(STYLE)


def test_summary_of_very_many_is_short() -> None:
    """The summary of a thousand dependencies lists the first ones that are not ready, and counts the
    others."""
    states = (
        *(leaf(f"up{n}") for n in range(500)),
        *(leaf(f"n{n}", "refused", "no") for n in range(500)),
    )
    table = Table(states, 9.0, {}, 80, STYLE)
    lines = [line.rendered(STYLE) for line in table.summary(["done"])]
    assert len(lines) < 50
    assert lines[0].startswith("• waiting n0 ")
    assert any("and 460 more" in line for line in lines)
    assert any("500" in line for line in lines)
