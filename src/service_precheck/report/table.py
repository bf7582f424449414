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

from .words import MAX_EXPLAINED, brief_reason, name, shown_members, title, word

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
    # The seconds until the gate skips the dependency, or None if the row does not announce that.
    skipped_in: float | None = None

    @property
    def label(self) -> list[str]:
        """The indented title and the kind. The members of a group differ only in their names."""
        return self._with_kind(name(self.state) if self.indent else title(self.state))

    def label_in(self, width: int, *, wraps: bool) -> Text:
        """Return the label for a column. A URL that is too long starts at its host."""
        label = self.label
        if cell_len(label[0]) > width:
            label = self._with_kind(re.sub(r"\w+://([^/@ ]*@)?(?=[\w\[])", "", label[0].lstrip()))
        has_two_lines = wraps and not self.is_cut and cell_len(" ".join(label)) > width
        return _unwrapped((f"\n{self.indent}" if has_two_lines else " ").join(label))

    def _with_kind(self, text: str) -> list[str]:
        kind = _kind(self.state)
        is_needed = kind and not text.startswith(f"{kind}://")
        return [self.indent + text, f"({kind})"] if is_needed else [self.indent + text]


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
        all_rows = [
            row._replace(skipped_in=starts_anyway_in((row.state,), int(self._waited), timeout))
            for row in _rows(self._states)
        ]
        rows, counts = self._select(all_rows, room if self._is_wide else room // 2)
        if not counts and self._ready_count > 1 and sum(self._heights(rows)) > room:
            rows, counts = self._select(all_rows, len(rows) - 1)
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
        rows, counts = self._select(list(_rows(self._states)), MAX_EXPLAINED + 2)
        return self._render([*self._body(rows, final=True), *counts, *closing])

    def _select(self, rows: list[Row], limit: int) -> tuple[list[Row], list[Text]]:
        """Return the rows to show and the lines that count the others, at most `limit` in all."""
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
        _, name_width, _, reason_width = self._widths(rows, final=False)
        heights = []
        for row in rows:
            if self._is_wide:
                label = row.label_in(name_width, wraps=True).split()
                heights.append(max(len(label), self._reason_height(row, reason_width)))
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
            cells = [self._state_cell(word(state)), row.label_in(widths[1], wraps=self._is_wide)]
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

        To leave room for the reasons, kinds go below their names. Then long names are cut, but they
        keep at least 30% of the line.
        """
        times = max((len(self._times(row.state, final)) for row in rows), default=0)
        if not final:
            times = max(times, len(TIMES_HEAD))
        room = self._columns - self._state_width - times
        names = max((cell_len(" ".join(row.label)) for row in rows), default=0)
        wrapped = max((cell_len(part) for row in rows for part in row.label), default=0)
        reasons = max((cell_len(self._without_cause(row)) for row in rows), default=0)
        least = min(wrapped, self._columns * 3 // 10)
        names = max(len("dependency"), min(names, max(least, room - reasons)))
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

    def _sentence(self, row: Row) -> str:
        """Return the reason, without an address at its start if the label has that, too."""
        reason = brief_reason(row.state)
        for address in (name(row.state), row.state.host):
            if address in row.label[0]:
                reason = reason.removeprefix(f"{address} ")
        return f"(attempt {row.state.attempts}) {reason}" if self._style.verbose else reason

    def _without_cause(self, row: Row) -> str:
        return self._sentence(row).removesuffix(f" [{row.state.cause}]")

    def _reason(self, row: Row, width: int) -> Text:
        """Return the whole reason, or one line of it. To fit into `width`, the cause goes first."""
        reason = self._sentence(row)
        if not row.is_cut:
            if row.skipped_in is not None:
                reason += f"\nthe gate skips it in {seconds(round(row.skipped_in))}"
            return Text(reason, overflow="fold")
        if cell_len(reason) > width:
            reason = self._without_cause(row)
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


def _kind(state: State) -> str:
    """Return the scheme of a dependency, or "" for a bare address and for a written group."""
    if state.members and title(state) != name(state):
        return _kind(state.members[0])
    scheme = re.match(r"[\w+]+(?=://)", state.target)
    return scheme[0] if scheme else "/".join(state.products).lower()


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
