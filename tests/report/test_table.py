"""Tests for the layout of the live table, without a terminal. They cover any states, widths and
heights."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from rich.cells import cell_len

from service_precheck.core.causes import Cause
from service_precheck.engine.state import State
from service_precheck.report.table import Style, Table
from tests.report.states import group, leaf, unchecked

STYLE = Style({"LANG": "C.UTF-8", "NO_COLOR": "1"}, False)

names = st.text(st.characters(codec="utf-8"), min_size=1, max_size=200)
leaves = st.one_of(
    names.map(unchecked),
    names.map(leaf),
    names.map(lambda name: leaf("redis://kv", Cause.REFUSED, found_in=(name,), skip_after=30.0)),
    st.builds(
        lambda name, seen: leaf(name, Cause.REFUSED, seen, hint=seen), names, st.text(max_size=600)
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
    return table.frame(rows, None)


@pytest.mark.slow
@settings(max_examples=40, deadline=None)
@given(st.lists(nodes, max_size=40), st.integers(20, 200), st.integers(4, 50))
def test_frame_fits_any_screen(states: list[State], columns: int, rows: int) -> None:
    """No line is wider than the screen, and the table has no more lines than the screen."""
    table = Table(tuple(states), 12.0, {}, columns, STYLE)
    lines = table.frame(rows, 60.0)
    assert 1 <= len(lines) <= rows
    assert all(cell_len(line) <= columns for line in lines)
    assert all(
        cell_len(line) <= columns for line in table.summary(["a sentence about all of them " * 5])
    )


def test_outside_text_is_not_markup() -> None:
    """Names, reasons and hints appear as they are, even if they look like the markup of rich."""
    text = "[/x][red]:dog:"
    table = Table((leaf(text, Cause.REFUSED, text + "!", hint=text),), 1.0, {}, 80, STYLE)
    assert "".join(table.summary([text])).count(text) == 4


def test_large_group_shows_its_first_members() -> None:
    """If the members of a group do not fit, they leave room for the other dependencies."""
    members = (leaf(f"m{number}", Cause.REFUSED) for number in range(30))
    *lines, count = frame((group("any", *members), leaf("db", Cause.REFUSED)), 80, rows=8)
    assert [line.split()[2] for line in lines[2:]] == ["any", "m0", "m1", "db"]
    assert count == "  and 28 more not ready"


def test_wide_row_has_everything_in_columns() -> None:
    """On a wide screen, each column has a heading.

    The reason does not repeat the dependency's name.
    """
    db = leaf("db", Cause.REFUSED, "10.0.0.1:5432 refused the connection")
    assert frame((db, leaf("a:1", Cause.REFUSED, "a:1 refused the connection")), 80) == [
        "precheck: 0 of 2 ready after 12 s",
        "  state   dependency  time  next  reason",
        "• waiting db          12 s  <1 s  10.0.0.1:5432 refused the connection [refused]",
        "• waiting a:1         12 s  <1 s  refused the connection [refused]",
    ]


def test_optional_dependency_is_not_waiting() -> None:
    """The table marks an optional dependency that is not ready, and keeps the columns aligned."""
    cache = leaf("cache", Cause.REFUSED, "refused the connection", optional=True)
    assert frame((leaf("db", Cause.REFUSED, "refused the connection"), cache, leaf("a")), 80) == [
        "precheck: 1 of 3 ready after 12 s",
        "  state    dependency  time  next  reason",
        "• waiting  db          12 s  <1 s  refused the connection [refused]",
        "- optional cache       12 s  <1 s  refused the connection [refused]",
        "✓ ready    a            1 s        accepts connections",
    ]


def test_heads_are_above_short_times() -> None:
    """The heading `time` is right above its column, even if the times in the column are shorter
    than the heading."""
    db = leaf("db", Cause.REFUSED, "10.0.0.1:5432 refused the connection")
    _, heads, row = frame((db,), 80, waited=0.4)
    assert heads.index("time") + len("time") == row.index(" 0 s") + len(" 0 s")
    assert heads.index("next") == row.index("<1 s")
    assert heads.index("reason") == row.index("10.0.0.1")


def test_long_name_leaves_room_for_reasons() -> None:
    """The table shortens a long name only if a reason needs the room."""
    name = "https://api.shop.example/a/long/path"
    seen = "GET /a/long/path returned 503, expected 2xx"
    row = frame((leaf(name, Cause.NOT_READY, seen),), 100)[2]
    assert row == f"• waiting api.shop.example/a/long/path       12 s  <1 s  {seen}"
    assert frame((leaf(name, Cause.NOT_READY, seen),), 100)[3].startswith("          (https) ")
    row = frame((leaf(name, Cause.NOT_READY, seen * 2),), 100)[2]
    assert row.startswith("• waiting api.shop.example/a/long/path    12 s  <1 s  GET ")
    assert name in frame((leaf(name, Cause.REFUSED, "refused"),), 100)[2]


REFUSAL = '10.0.0.1:5432 refused the login: password authentication failed for user "app"'


def test_reason_wraps_at_80_columns() -> None:
    """People need the end of a reason, and the host and the kind more than the user."""
    db = leaf("postgresql://app:***@db:5432/shop", Cause.AUTH_REFUSED, REFUSAL)
    assert frame((db,), 80)[2:] == [
        "• waiting db:5432/shop              12 s  <1 s  10.0.0.1:5432 refused the login:",
        "          (postgresql)                          password authentication failed",
        '                                                for user "app" [auth-refused]',
    ]


@pytest.mark.parametrize("columns", [40, 80])
@pytest.mark.parametrize("ready", range(18, 25))
def test_ready_rows_yield_to_a_reason(ready: int, columns: int) -> None:
    """However many dependencies are ready, the one that blocks has its whole reason."""
    states = (*(leaf(f"up{n}") for n in range(ready)), leaf("db", Cause.AUTH_REFUSED, REFUSAL))
    assert REFUSAL in " ".join(" ".join(frame(states, columns)).split())


@pytest.mark.parametrize(("columns", "count"), [(80, 12), (80, 22), (40, 7), (40, 11)])
def test_wrapping_hides_no_dependency(columns: int, count: int) -> None:
    """The table cuts reasons before it leaves out a dependency that blocks."""
    states = tuple(leaf(f"db{n}", Cause.AUTH_REFUSED, REFUSAL) for n in range(count))
    assert sum("10.0.0.1:5432" in line for line in frame(states, columns)) == count


def test_cause_yields_to_the_sentence() -> None:
    """If the screen has no line left for a long reason, the table omits the cause.

    If that is not enough, the table also cuts the end of the reason.
    """
    db = leaf("db", Cause.REFUSED, "10.0.0.1:5432 refused the connection")
    assert frame((db, db), 79, rows=4)[2].endswith("refused the connection")
    assert frame((db, db), 69, rows=4)[2].endswith("refused the connecti…")


def test_narrow_row_has_its_reason_below() -> None:
    """With only 40 columns, the reason is on a line of its own, below its dependency."""
    _, row, *reason = frame(
        (leaf("db", Cause.REFUSED, "10.0.0.1:5432 refused the new connection"),), 40
    )
    assert row.split() == ["•", "waiting", "db", "12", "s"]
    assert reason == ["  10.0.0.1:5432 refused the new", "  connection [refused]"]


def test_group_that_is_ready_hides_its_members() -> None:
    """The table shows a group's members only while the group is not ready."""
    waiting = frame(
        (group("any", leaf("a", Cause.REFUSED, "no"), leaf("b", Cause.REFUSED, "no")),), 80
    )
    assert [line.split()[2] for line in waiting[2:]] == ["any", "a", "b"]
    assert waiting[3].startswith("• waiting   a ")
    ready = frame((group("any", leaf("a", Cause.REFUSED, "no"), leaf("b")),), 80)
    assert [line.split()[2] for line in ready[2:]] == ["any"]


def test_time_of_a_ready_dependency_does_not_grow() -> None:
    """The table shows when a dependency became ready, not when the gate checked it last."""
    table = Table((leaf("db"),), 99.0, {("db", "db"): 3.0}, 80, STYLE)
    (row, _) = table.summary(["open"])
    assert "  3 s  " in row


def test_summary_of_very_many_is_short() -> None:
    """The summary of a thousand dependencies lists the first ones that are not ready, and counts
    the others."""
    states = (
        *(leaf(f"up{n}") for n in range(500)),
        *(leaf(f"n{n}", Cause.REFUSED, "no") for n in range(500)),
    )
    table = Table(states, 9.0, {}, 80, STYLE)
    lines = table.summary(["done"])
    assert len(lines) < 50
    assert lines[0].startswith("• waiting n0 ")
    assert any("and 460 more" in line for line in lines)
    assert any("500" in line for line in lines)


FOUND = leaf(
    "postgresql://app:***@db:5432/shop",
    Cause.AUTH_REFUSED,
    REFUSAL,
    found_in=("DATABASE_URL", "DB_URL"),
)


def test_found_server_has_its_variable_and_kind() -> None:
    """The address appears only in the reason. If that needs the room, the kind moves down."""
    assert frame((FOUND,), 80)[2:] == [
        "• waiting DATABASE_URL  12 s  <1 s  10.0.0.1:5432 refused the login: password",
        '          (postgresql)              authentication failed for user "app"',
        "                                    [auth-refused]",
    ]
    assert frame((FOUND,), 160)[2].startswith("• waiting DATABASE_URL (postgresql)  12 s ")
    assert frame((FOUND,), 40)[1] == "• waiting DATABASE_URL (postgresql) 12 s"


@pytest.mark.parametrize(
    ("state", "label"),
    [
        (
            leaf("app@db/shop", found_in=("DB_HOST",), products=("PostgreSQL", "MySQL")),
            "DB_HOST (postgresql/mysql)",
        ),
        (leaf("db:1433", found_in=("MSSQL_HOST",)), "MSSQL_HOST"),
        (leaf("redis://kv", found_in=("A\x1b",)), "A\\x1b (redis)"),
        (leaf("redis://kv").replace(name="cache"), "cache (redis)"),
        (leaf("redis://kv"), "redis://kv"),
        (group("any(a, b)", leaf("redis://a"), leaf("mysql://b")), "any(a, b)"),
    ],
)
def test_labels(state: State, label: str) -> None:
    """A row adds the kind only if the gate knows it, and the name does not show it."""
    assert frame((state,), 120)[2].startswith(f"✓ ready   {label}  ")


def test_found_list_has_its_variable_once() -> None:
    """Its members show their addresses, which their reasons do not repeat."""
    members = (
        leaf(f"kafka://{host}", Cause.REFUSED, f"{host} refused", host=host, found_in=("BROKERS",))
        for host in ("10.0.0.1:9092", "10.0.0.2:9092")
    )
    assert frame((group("any(...)", *members),), 80)[2:] == [
        "• waiting BROKERS (kafka)          12 s  now   0 of 1 ready [too-few]",
        "• waiting   kafka://10.0.0.1:9092  12 s  <1 s  refused [refused]",
        "• waiting   kafka://10.0.0.2:9092  12 s  <1 s  refused [refused]",
    ]


@pytest.mark.parametrize("rows", range(12, 25))
def test_kinds_hide_no_dependency(rows: int) -> None:
    """On a low screen, a kind gives up its own line, even beside a reason of one line."""
    short = leaf("redis://kv", Cause.REFUSED, "no", found_in=("REDIS_URL",))
    lines = frame((FOUND, *[short] * 9), 80, rows)
    assert sum("REDIS_URL" in line for line in lines) == 9
