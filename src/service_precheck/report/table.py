"""The table of the live view, for terminals with at least 20 columns.

A wide terminal shows each dependency in one row. A narrow one shows the reason in a second row. If the
terminal has too few rows, the table shows only how many dependencies are ready, and lists the others. If
there are still too few rows, it lists as many of them as fit, and counts the rest.
"""

from __future__ import annotations

from collections.abc import Mapping

from service_precheck.core.text import seconds
from service_precheck.engine.state import State

from .words import MOST_EXPLAINED, brief_reason, name, shown_members, word

# A terminal with at least this many columns shows each dependency in one row.
WIDE = 64
MARKS = {"ready": "✓", "waiting": "•", "failed": "✗", "optional": "-"}
ASCII_MARKS = {"ready": "+", "waiting": ".", "failed": "x", "optional": "-"}
COLOURS = {"ready": "32", "waiting": "33", "failed": "31", "faint": "2"}
# The width of the first column: a mark, a space, the longest word and a space. With optional dependencies, the
# longest word has one more character.
LEAD = 10


class Style:
    """The colours and characters for the terminal. They depend on NO_COLOR and on the locale.

    Without a locale, the encoding is UTF-8, as for Python itself (PEP 538).
    """

    __slots__ = ("colours", "cut", "marks", "verbose")

    def __init__(self, environment: Mapping[str, str], verbose: bool) -> None:
        locale = (environment.get(key) for key in ("LC_ALL", "LC_CTYPE", "LANG"))
        encoding = next(filter(None, locale), "UTF-8").upper().replace("-", "")
        unicode = "UTF8" in encoding
        self.marks = MARKS if unicode else ASCII_MARKS
        self.cut = "…" if unicode else "..."
        self.colours = {} if environment.get("NO_COLOR") else COLOURS
        self.verbose = verbose


class Line:
    """A line that consists of pieces of text, each with its own style. It is cut to a given width."""

    __slots__ = ("_pieces", "width")

    def __init__(self, pieces: list[tuple[str, str]], columns: int, cut: str) -> None:
        self._pieces: list[tuple[str, str]] = []
        self.width = 0
        for style, text in pieces:
            text = shortened(text, columns - self.width, cut)
            if text:
                self._pieces.append((style, text))
                self.width += len(text)

    def rendered(self, style: Style) -> str:
        """Return the line with its colours."""
        return "".join(
            f"\x1b[{style.colours[name]}m{text}\x1b[m" if name in style.colours else text
            for name, text in self._pieces
        )


class Table:
    """Lays out `states` in lines of at most `columns` characters, `waited` seconds after the start.

    `ready_after` maps the name and target of each ready dependency to the seconds until it was ready.
    """

    __slots__ = ("_columns", "_lead", "_ready_after", "_states", "_style", "_waited")

    def __init__(
        self,
        states: tuple[State, ...],
        waited: float,
        ready_after: Mapping[tuple[str, str], float],
        columns: int,
        style: Style,
    ) -> None:
        self._states = states
        self._ready_after = ready_after
        self._waited = waited
        self._columns = columns
        self._lead = LEAD + any(state.optional for state in states)
        self._style = style

    def frame(self, rows: int, timeout: float | None) -> list[Line]:
        """Return the table while the gate waits, in at most `rows` lines."""
        head = self._line([("", self._heading(timeout))])
        every = _flattened(self._states)
        lines = [head, *self._rows(every)]
        if len(lines) <= rows:
            return lines
        ready = sum(state.ready for state in self._states)
        back = [row for row in every if row[0] or not row[1].ready]
        lines = [head, *self._rows(back), *self._count(ready)]
        if len(lines) <= rows:
            return lines
        # There are still too many rows. Show as many dependencies as fit, without the members of groups.
        back = [row for row in back if not row[0]]
        below = self._count(ready)
        fits = min(len(back), rows)
        while True:
            lines = [head, *self._rows(back[:fits]), *self._more(len(back) - fits), *below]
            if len(lines) <= rows or not fits:
                return lines[:rows]
            fits -= 1

    def summary(self, closing: list[str]) -> list[Line]:
        """Return the lines that stay on the screen: each dependency with its whole reason, then `closing`."""
        every, ready = _flattened(self._states), 0
        if len(every) > MOST_EXPLAINED:
            every = [row for row in every if row[0] or not row[1].ready]
            ready = sum(state.ready for state in self._states)
        lines = self._rows(every[:MOST_EXPLAINED], whole=True)
        lines += self._more(len(every) - MOST_EXPLAINED) if len(every) > MOST_EXPLAINED else []
        lines += self._count(ready)
        for text in closing:
            lines += [self._line([("", part)]) for part in wrapped(text, self._columns)]
        return lines

    def _heading(self, timeout: float | None) -> str:
        good = sum(state.ready for state in self._states)
        waited = seconds(int(self._waited))
        count = f"{good} of {len(self._states)} ready"
        if self._columns < 50:
            return f"{count}, {waited}"
        left = "" if timeout is None else seconds(max(0, round(timeout - self._waited)))
        return f"service-precheck: {count} after {waited}{left and f', gives up in {left}'}"

    def _rows(self, every: list[tuple[int, State]], *, whole: bool = False) -> list[Line]:
        wait = max((len(self._wait(state, whole)) for _, state in every), default=0)
        wait = wait if whole else max(wait, len("time"))
        width = self._name_width(every, wait)
        lines = []
        if self._columns >= WIDE and every and not whole:
            heads = (
                f"{'  state':{self._lead}}{'dependency':{width}}  {'time':>{wait}}  next  reason"
            )
            lines.append(self._line([("faint", heads)]))
        for depth, state in every:
            lines += self._row(depth, state, width, wait, whole)
        return lines

    def _name_width(self, every: list[tuple[int, State]], wait: int) -> int:
        """Return the width of the column with the names.

        Long names are cut to leave room for the reasons, but the column keeps at least 30% of the width.
        """
        longest = max((2 * depth + len(name(state)) for depth, state in every), default=0)
        reasons = max((len(self._reason(state, 0)) for _, state in every), default=0)
        room = self._columns - self._lead - wait - len("    next  ") - reasons
        return max(len("dependency"), min(longest, max(self._columns * 3 // 10, room)))

    def _wait(self, state: State, whole: bool) -> str:
        if state.ready:
            return seconds(self._ready_after.get((state.name, state.target), state.waited))
        return seconds(self._waited if whole else int(self._waited))

    def _row(self, depth: int, state: State, width: int, most: int, whole: bool) -> list[Line]:
        """Return the lines about a dependency.

        With `whole`, they contain the whole reason, and not the time of the next attempt.
        """
        how, indent = word(state), "  " * depth
        lead = [(how, f"{self._style.marks[how]} {how:{self._lead - 3}} ")]
        called = indent + name(state)
        wait = self._wait(state, whole)
        if self._columns >= WIDE:
            fixed = f"{shortened(called, width, self._style.cut):{width}}  {wait:>{most}}  "
            if not whole:
                fixed += f"{_next(state):4}  "
            parts = self._parts(state, self._columns - self._lead - len(fixed), whole)
            lines = [self._line([*lead, ("", fixed), ("", parts[0])])]
            offset = " " * (self._lead + len(fixed))
            lines += [self._line([("", offset + part)]) for part in parts[1:]]
        else:
            room = self._columns - self._lead - len(wait) - 1
            if room >= 12:
                called = f"{shortened(called, room, self._style.cut):{room}} {wait}"
            lines = [self._line([*lead, ("", called)])]
            if not state.ready or whole:
                under = f"  {indent}"
                parts = self._parts(state, self._columns - len(under), whole)
                lines += [self._line([("", under + part)]) for part in parts]
        hint = state.verdict.hint if state.verdict is not None else ""
        if whole and hint and not state.ready and not shown_members(state):
            hints = wrapped(f"hint: {hint}", self._columns - 4)
            lines += [self._line([("", f"    {part}")]) for part in hints]
        return lines

    def _parts(self, state: State, columns: int, whole: bool) -> list[str]:
        """Return the lines of the reason. Without `whole`, there is only one line, which may be cut."""
        if whole:
            return wrapped(self._reason(state, None), columns)
        return [self._reason(state, columns)]

    def _reason(self, state: State, columns: int | None) -> str:
        """Return the reason and the cause. Leave out the cause if both together need more than `columns`."""
        reason = brief_reason(state).removeprefix(f"{name(state)} ")
        if self._style.verbose:
            reason = f"(attempt {state.attempts}) {reason}"
        if columns is not None and len(reason) > columns:
            reason = reason.removesuffix(f" [{state.cause}]")
        return reason

    def _count(self, ready: int) -> list[Line]:
        if not ready:
            return []
        text = f"{self._style.marks['ready']} {'ready':{self._lead - 3}} "
        return [
            self._line([("ready", text), ("", f"{ready} {'other' if ready == 1 else 'others'}")])
        ]

    def _more(self, left: int) -> list[Line]:
        if not left:
            return []
        return [self._line([("faint", f"  and {left} more not ready")])]

    def _line(self, pieces: list[tuple[str, str]]) -> Line:
        return Line(pieces, self._columns, self._style.cut)


def _flattened(states: tuple[State, ...], depth: int = 0) -> list[tuple[int, State]]:
    """Return each dependency with its depth. After a group, return the members that explain its state."""
    rows = []
    for state in states:
        rows.append((depth, state))
        rows += _flattened(shown_members(state), depth + 1)
    return rows


def _next(state: State) -> str:
    """Return the time until the next attempt, or `now` during an attempt."""
    if state.ready or state.failed:
        return ""
    if state.retry_in is None:
        return "now"
    return "<1 s" if state.retry_in < 1 else seconds(round(state.retry_in))


def shortened(text: str, columns: int, cut: str) -> str:
    """Return `text`, cut to at most `columns` characters. A cut text ends with `cut`."""
    if len(text) <= columns:
        return text
    return text[: max(0, columns - len(cut))] + cut[: max(0, columns)]


def wrapped(text: str, columns: int) -> list[str]:
    """Return `text` in lines of at most `columns` characters. Break it at spaces where possible."""
    lines = []
    while len(text) > columns:
        end = text.rfind(" ", columns // 3, columns + 1)
        end = columns if end < 0 else end
        lines.append(text[:end])
        text = text[end:].lstrip(" ")
    return [*lines, text] if text or not lines else lines
