"""The layout of the live table, for terminals with at least 20 columns.

A wide terminal shows the reason beside its dependency, and a narrow one below it. Reasons wrap.
If the terminal has too few rows, the table only counts the dependencies that are ready. Then it
cuts reasons to one line, and finally counts the other dependencies that do not fit.
"""

import io
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

import rich.table
from rich.cells import cell_len
from rich.console import Console, Group, RenderableType
from rich.padding import Padding
from rich.table import Column
from rich.text import Text

from service_precheck.core.text import seconds
from service_precheck.engine.state import State, starts_anyway_in
from service_precheck.system.environment import command_name

from .words import MAX_EXPLAINED, brief_reason, name, shown_members, word

# With fewer columns than these, reasons get their own lines, the heading is short, and times go.
MIN_WIDE_COLUMNS, MIN_HEADING_COLUMNS, MIN_TIME_COLUMNS = 64, 50, 28
TIMES_HEAD = "  time  next  "
MARKS = {"ready": "✓", "waiting": "•", "failed": "✗", "optional": "-", "warning": "!"}
TO_ASCII = str.maketrans("✓•✗…", "+.x~")
COLOURS = {
    "ready": "green",
    "waiting": "yellow",
    "failed": "red",
    "optional": "",
    "warning": "magenta",
}


class Style:
    """The colours and characters for the terminal. They depend on NO_COLOR and on the locale.

    Without a locale, the encoding is UTF-8, as for Python itself (PEP 538).
    """

    def __init__(self, environment: Mapping[str, str], verbose: bool) -> None:
        locales = (environment.get(key) for key in ("LC_ALL", "LC_CTYPE", "LANG"))
        self.has_unicode = "UTF8" in next(filter(None, locales), "UTF-8").upper().replace("-", "")
        self.has_colours = not environment.get("NO_COLOR")
        self.verbose = verbose


class Row(NamedTuple):
    """A dependency, and the indent that shows how many groups contain it."""

    state: State
    indent: str
    # True if there is only one line for the reason.
    is_cut: bool = False

    @property
    def label(self) -> str:
        """The indented name."""
        return self.indent + name(self.state)

    def label_in(self, width: int) -> Text:
        """Return the label for a column. A URL that is too long starts at its host."""
        if cell_len(self.label) <= width:
            return _unwrapped(self.label)
        return _unwrapped(re.sub(r"\w+://([^/@ ]*@)?(?=[\w\[])", "", self.label))


class Table:
    """Lays out `states` in lines of at most `columns` cells, `waited` seconds after the start.

    `ready_after` maps the name and target of a dependency to the seconds until it was ready.
    """

    def __init__(
        self,
        states: tuple[State, ...],
        waited: float,
        ready_after: Mapping[tuple[str, str], float],
        columns: int,
        style: Style,
    ) -> None:
        self._states = states
        self._waited = waited
        self._ready_after = ready_after
        self._columns = columns
        self._is_wide = columns >= MIN_WIDE_COLUMNS
        self._style = style
        # Texts come from servers, so they are never markup.
        self._console = Console(
            file=io.StringIO(),
            width=columns,
            color_system="standard" if style.has_colours else None,
            force_terminal=False,
            markup=False,
            emoji=False,
            highlight=False,
        )
        self._ready_count = sum(1 for state in states if state.ready)
        has_optional = any(state.optional for state in states)
        self._state_width = len("- optional " if has_optional else "• waiting ")

    def frame(self, height: int, timeout: float | None, below: Sequence[str] = ()) -> list[str]:
        """Return the table while the gate waits, in at most `height` lines.

        The sentences in `below` follow the table, as far as there is room.
        """
        room = height - 2 if self._is_wide else height - 1
        rows, counts = self._select(room if self._is_wide else room // 2)
        if not counts and self._ready_count > 1 and sum(self._heights(rows)) > room:
            rows, counts = self._select(len(rows) - 1)
        rows = self._cut(rows, room - len(counts))
        heading = _unwrapped(self._heading(timeout))
        body = self._body(rows, final=False)
        lines = self._render([heading, *body, *counts])[:height]
        more = self._render(below[:height])
        if len(lines) < height < len(lines) + len(more):
            more[height - len(lines) - 1 :] = self._render([_unwrapped("(more hints do not fit)")])
        return [*lines, *more][:height]

    def summary(self, closing: list[str]) -> list[str]:
        """Return the lines that stay on the screen: whole reasons and hints, then `closing`."""
        rows, counts = self._select(MAX_EXPLAINED + 2)
        return self._render([*self._body(rows, final=True), *counts, *closing])

    def _select(self, limit: int) -> tuple[list[Row], list[Text]]:
        """Return the rows to show and the lines that count the others, at most `limit` in all."""
        rows = list(_rows(self._states))
        if len(rows) <= limit:
            return rows, []
        rows = [row for row in rows if row.indent or not row.state.ready]
        counts = []
        if ready := self._ready_count:
            noun = "others" if ready > 1 else "other"
            counts.append(self._state_cell("ready") + f"{ready} {noun}")
        if len(rows) + len(counts) > limit:
            # Members of groups yield to the other dependencies.
            blocking = [row for row in rows if not row.state.ready]
            by_depth = sorted(range(len(blocking)), key=lambda index: blocking[index].indent)
            rows = [blocking[index] for index in sorted(by_depth[: max(0, limit - 2)])]
            if more := len(blocking) - len(rows):
                counts.insert(0, _unwrapped(f"  and {more} more not ready", "dim"))
        return rows, counts

    def _cut(self, rows: list[Row], room: int) -> list[Row]:
        """Return the rows for `room` lines. Ready ones lose lines first, then the longest."""
        rows = list(rows)
        heights = self._heights(rows)
        cut_height = 1 if self._is_wide else 2
        order = sorted(range(len(rows)), key=lambda at: (rows[at].state.ready, heights[at]))
        for index in reversed(order):
            if sum(heights) <= room:
                break
            rows[index] = rows[index]._replace(is_cut=True)
            heights[index] = min(heights[index], cut_height)
        return rows

    def _heights(self, rows: list[Row]) -> list[int]:
        """Return the number of lines that each row of a frame needs."""
        *_, reason_width = self._widths(rows, final=False)
        heights = []
        for row in rows:
            if self._is_wide:
                heights.append(self._reason_height(row, reason_width))
            elif row.state.ready:
                heights.append(1)
            else:
                heights.append(1 + self._reason_height(row, self._columns - self._indent(row)))
        return heights

    def _reason_height(self, row: Row, width: int) -> int:
        return len(self._reason(row, width).wrap(self._console, width))

    def _heading(self, timeout: float | None) -> str:
        waited = seconds(int(self._waited))
        count = f"{self._ready_count} of {len(self._states)} ready"
        if self._columns < MIN_HEADING_COLUMNS:
            return f"{count}, {waited}"
        heading = f"{command_name()}: {count} after {waited}"
        if (left := starts_anyway_in(self._states, int(self._waited), timeout)) is not None:
            return f"{heading}, starts anyway in {seconds(round(left))}"
        if timeout is None:
            return heading
        return f"{heading}, gives up in {seconds(max(0, round(timeout - self._waited)))}"

    def _body(self, rows: list[Row], *, final: bool) -> Iterator[RenderableType]:
        """Yield the rows. The `final` table has hints, but no times of next attempts."""
        widths = self._widths(rows, final=final)
        if self._is_wide and rows and not final:
            heads = ("  state", "dependency", TIMES_HEAD.rjust(widths[2]), "reason")
            yield _grid(widths, (Text(head, "dim") for head in heads))
        for row in rows:
            state = row.state
            cells = [self._state_cell(word(state)), row.label_in(widths[1])]
            if self._is_wide:
                times = Text(self._times(state, final).rjust(widths[2]))
                yield _grid(widths, [*cells, times, self._reason(row, widths[3])])
            else:
                yield from self._narrow_row(row, cells, final)
            hint = state.verdict.hint if state.verdict else ""
            if final and hint and not state.ready and not shown_members(state):
                yield Padding.indent(f"hint: {hint}", 4)

    def _narrow_row(self, row: Row, cells: list[Text], final: bool) -> Iterator[RenderableType]:
        time = f" {self._time(row.state, final)}" if self._columns >= MIN_TIME_COLUMNS else " "
        name_width = self._columns - self._state_width - len(time)
        yield _grid((self._state_width, name_width, len(time)), [*cells, Text(time)])
        if final or not row.state.ready:
            indent = self._indent(row)
            yield Padding.indent(self._reason(row, self._columns - indent), indent)

    def _indent(self, row: Row) -> int:
        """Return the indent of a reason below its dependency."""
        return min(len(row.indent) + 2, self._columns // 2)

    def _widths(self, rows: list[Row], *, final: bool) -> tuple[int, int, int, int]:
        """Return the widths of the state, the name, the times and the reason.

        Long names are cut to leave room for the reasons, but keep at least 30% of the line.
        """
        times = max((len(self._times(row.state, final)) for row in rows), default=0)
        if not final:
            times = max(times, len(TIMES_HEAD))
        room = self._columns - self._state_width - times
        names = max((cell_len(row.label) for row in rows), default=0)
        reasons = max((cell_len(self._without_cause(row.state)) for row in rows), default=0)
        names = max(len("dependency"), min(names, max(self._columns * 3 // 10, room - reasons)))
        return self._state_width, names, times, room - names

    def _state_cell(self, state: str) -> Text:
        text = f"{MARKS[state]} {state}".ljust(self._state_width)
        return Text.assemble((text, COLOURS[state]), no_wrap=True)

    def _times(self, state: State, final: bool) -> str:
        """Return the time so far and the time of the next attempt, with their margins."""
        time = f"  {self._time(state, final)}  "
        return time if final else f"{time}{_next(state):4}  "

    def _time(self, state: State, final: bool) -> str:
        if state.ready:
            return seconds(self._ready_after.get((state.name, state.target), state.waited))
        return seconds(self._waited if final else int(self._waited))

    def _sentence(self, state: State) -> str:
        reason = brief_reason(state).removeprefix(f"{name(state)} ")
        if self._style.verbose:
            return f"(attempt {state.attempts}) {reason}"
        return reason

    def _without_cause(self, state: State) -> str:
        return self._sentence(state).removesuffix(f" [{state.cause}]")

    def _reason(self, row: Row, width: int) -> Text:
        """Return the whole reason, or one line of it. To fit into `width`, the cause goes first."""
        reason = self._sentence(row.state)
        if not row.is_cut:
            return Text(reason, overflow="fold")
        if cell_len(reason) > width:
            reason = self._without_cause(row.state)
        return _unwrapped(reason)

    def _render(self, parts: Iterable[RenderableType]) -> list[str]:
        """Return lines with escape sequences."""
        with self._console.capture() as capture:
            self._console.print(Group(*parts))
        text = capture.get()
        if not self._style.has_unicode:
            text = text.translate(TO_ASCII)
        return [line.rstrip() for line in text.splitlines()]


def _grid(widths: Iterable[int], cells: Iterable[Text]) -> RenderableType:
    """Return one row as a table of its own, so that a hint below it can use the whole line."""
    grid = rich.table.Table.grid(*(Column(width=width) for width in widths))
    grid.add_row(*cells)
    return grid


def _unwrapped(text: str, style: str = "") -> Text:
    return Text(text, style, no_wrap=True, overflow="ellipsis")


def _rows(states: tuple[State, ...], indent: str = "") -> Iterator[Row]:
    """Yield each dependency. After a group, yield the members that explain its state."""
    for state in states:
        yield Row(state, indent)
        yield from _rows(shown_members(state), f"{indent}  ")


def _next(state: State) -> str:
    """Return the time until the next attempt in four columns, or `now` during an attempt."""
    if state.ready or state.failed:
        return ""
    if state.skipped and state.verdict is not None and state.verdict.final:
        return ""
    if state.retry_in is None:
        return "now"
    if state.retry_in > 59:
        return ">1m"
    return "<1 s" if state.retry_in < 1 else seconds(round(state.retry_in))
