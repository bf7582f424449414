"""A terminal emulator for tests of the live table.

It fails if the table uses an escape sequence that some terminals may not know.
"""

import re

# An escape sequence of ECMA-48: its start, private marker, parameters and final byte.
SEQUENCE = re.compile(r"\x1b\[(\??)([0-9;]*)([A-Za-z])")


class Screen:
    """The screen of a terminal, which changes with a program's output.

    `scrolled` counts the lines that have left the screen at the top.
    """

    def __init__(self, columns: int, rows: int) -> None:
        self.columns, self.rows = columns, rows
        # Each cell is a character with the parameters of its colour, such as "32".
        self.cells: list[list[tuple[str, str]]] = [[] for _ in range(rows)]
        self.colour = ""
        self.row = self.column = 0
        self.cursor = self.wraps = True
        self.scrolled = 0
        # The number of times that a line was too long for the screen.
        self.folded = 0
        self.frames: list[list[str]] = []

    @property
    def lines(self) -> list[str]:
        """The text on the screen, without empty lines at the end."""
        rows = ("".join(character for character, _ in cells).rstrip() for cells in self.cells)
        text = "\n".join(rows).rstrip()
        return text.split("\n")

    def feed(self, text: str) -> None:
        """Update the screen with a program's output."""
        at = 0
        while at < len(text):
            character = text[at]
            if character == "\x1b":
                match = SEQUENCE.match(text, at)
                assert match, f"unknown sequence: {text[at : at + 12]!r}"
                self._control(*match.groups())
                at = match.end()
                continue
            at += 1
            if character == "\r":
                self.column = 0
            elif character == "\n":
                self._down()
            elif character != "\x18":
                assert character.isprintable(), f"{character!r} on a terminal"
                self._put(character)

    def _put(self, character: str) -> None:
        if self.column == self.columns:
            self.folded += 1
            if self.wraps:
                self.column = 0
                self._down()
            else:
                self.column -= 1
        cells = self.cells[self.row]
        cells.extend([(" ", "")] * (self.column + 1 - len(cells)))
        cells[self.column] = character, self.colour
        self.column += 1

    def _down(self) -> None:
        if self.row == self.rows - 1:
            self.cells = [*self.cells[1:], []]
            self.scrolled += 1
        else:
            self.row += 1

    def _control(self, private: str, parameters: str, final: str) -> None:
        known = (private, final, parameters)
        if final == "m" and not private:
            self.colour = "" if parameters == "0" else parameters
            return
        if final == "A" and not private:
            assert int(parameters or 1) <= self.row, "the cursor leaves the table"
            self.row -= int(parameters or 1)
        elif known == ("", "K", "2"):
            self.cells[self.row] = []
        elif known == ("", "J", ""):
            # On a real terminal, a cursor at the right edge is on the last character, not after it.
            edge = min(self.column, self.columns - 1)
            self.cells[self.row] = self.cells[self.row][:edge]
            for row in range(self.row + 1, self.rows):
                self.cells[row] = []
        elif private and parameters == "25":
            self.cursor = final == "h"
        elif private and parameters == "7":
            if final == "h" and not self.wraps:
                self.frames.append(self.lines)
            self.wraps = final == "h"
        else:
            raise AssertionError(f"unknown sequence: {known}")
