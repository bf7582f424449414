"""Read the part of the shell's language that people use to wait: commands, pipes, `&&`, parentheses and loops.

`parse` accounts for each character of a script, and raises `Unknown` for all other syntax. It knows no programs.
`commands` decides what a script does.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass

from .tools import VARIABLE, Unknown

OUTPUT, ERRORS = "1", "2"

# Spaces, a continued line, or a comment.
_GAP = re.compile(r"(?:[ \t\r]|\\\r?\n|#[^\n]*)*")
_REDIRECTION = re.compile(r"(\d?)(>[>&|]?|<[<>&]?)|&>>?")
_OPERATOR = re.compile(rf"{_REDIRECTION.pattern}|&&|\|[|&]|;;|[;&|()\n]")
# The text of `$(...)`. It may contain quotes and variables, but no other parentheses and no comment.
_INNER = (
    r"""(?:'[^']*'|\\"[^"\\`()]*\\"|"(?:\\.|\$\(\w+\)|[^"\\`()])*"|\\.|\$\(\w+\)|[^()'"\\`#])*+"""
)
# The pieces of a word that have the same meaning with and without double quotes around them.
_EXPANSIONS = (
    r"(?P<continuation>\\\r?\n)",
    rf"(?P<variable>{VARIABLE.pattern})",
    rf"\$\((?P<script>{_INNER})\)|`(?P<old_script>[^`\\]*)`",
    r"""(?P<parameter>\$\{[^{}()'"\\`]*\})""",
    r"(?P<unknown>\$[({]|`)",
)
_UNQUOTED = re.compile(
    "|".join(_EXPANSIONS)
    + r"""|(?P<other_quotes>\$['"])|'(?P<quoted>[^']*)'|\\(?P<escaped>.)|(?P<text>[^ \t\r\n;&|()<>])""",
    re.DOTALL,
)
_QUOTED = re.compile("|".join(_EXPANSIONS) + r'|\\(?P<escaped>[$`"\\])|(?P<text>.)', re.DOTALL)
_UNFINISHED = {"'": "a quote that is not closed", "\\": "the backslash at its end"}
# What people write after the command of a health check. It changes only the exit status of a failure.
_EXIT = re.compile(r"\|\| (?:exit(?: [1-9]\d*)?|false)(?: [;\n])*")
_KEYWORDS = ("do", "done", "for", "until", "while")
# The parser reads these keywords as programs, because they may start the application after the last wait.
BRANCHES = {"case": "a branch with case", "if": "a branch with if"}


class Word(str):  # noqa: SLOT000 slots cannot have defaults
    """A word without its quotes, or an operator. It has variables as `${NAME}`, and commands as `$(COMMAND)`."""

    # The text for the parser. It is empty if the word has quotes, so that `";"` and `\done` are only words.
    syntax = ""
    # The commands whose output the shell puts into this word.
    scripts: tuple[str, ...] = ()
    # True if a part only looks like a variable, as in `'$NAME'`.
    has_false_variable = False
    # The part that we cannot read. After it, the limits of words may be wrong.
    unknown = ""


@dataclass(frozen=True)
class Command:
    """A program with its arguments."""

    words: list[Word]
    # The streams that a pipe after the command would get: `OUTPUT`, `ERRORS`, both or none.
    streams: set[str]
    # The host and the port to which Bash connects for `</dev/tcp/HOST/PORT`, if any.
    connection: tuple[str, ...]


@dataclass(frozen=True)
class Loop:
    """A loop with `until` or `while`."""

    keyword: str
    condition: list[Step]
    body: list[Step]


@dataclass(frozen=True)
class Group:
    """Steps in parentheses."""

    steps: list[Step]


@dataclass(frozen=True)
class Step:
    """A loop, a group or a pipe of commands. A single command is the shortest pipe."""

    part: Loop | Group | list[Command]
    follows_and: bool
    is_negated: bool


def split(text: str) -> list[Word]:
    """Return the words and the operators of any text, without its comments and its first empty lines."""
    words: list[Word] = []
    at = 0
    while (gap := _GAP.match(text, at)) and gap.end() < len(text):
        if operator := _OPERATOR.match(text, gap.end()):
            word, at = Word(operator[0]), operator.end()
            word.syntax = word
        else:
            word, at = _word(text, gap.end())
        if words or word.syntax != "\n":
            words.append(word)
    return words


def _word(text: str, start: int) -> tuple[Word, int]:
    """Return the word that starts at a position, and the position after it."""
    # In `literal`, a space stands for each expansion.
    value = literal = unknown = ""
    scripts = []
    at, in_quotes = start, False
    while piece := (_QUOTED if in_quotes else _UNQUOTED).match(text, at):
        at, kind = piece.end(), piece.lastgroup or ""
        if piece[0] == '"':
            in_quotes = not in_quotes
        elif piece[0] in _UNFINISHED and not in_quotes:
            unknown = _UNFINISHED[piece[0]]
        elif kind in ("text", "quoted", "escaped"):
            value, literal = value + piece[kind], literal + piece[kind]
        elif kind in ("script", "old_script"):
            # Compose and JSON need `\"` even here, in `sh -c "... $(curl \"URL\") ..."`.
            scripts.append(piece[kind].replace('\\"', '"') if in_quotes else piece[kind])
            value, literal = f"{value}$({scripts[-1]})", f"{literal} "
        elif kind != "continuation":
            value, literal = value + VARIABLE.sub(r"${\1\2\3}", piece[0]), f"{literal} "
            if kind in ("unknown", "other_quotes"):
                unknown = "this use of `" if piece[0] == "`" else "this use of $"
    word = Word(value)
    word.syntax = "" if re.search(r"""['"]|\\[^\r\n]""", text[start:at]) else value
    word.scripts = tuple(scripts)
    word.has_false_variable = bool(re.search(r"\$[\w{]", literal))
    word.unknown = unknown or _UNFINISHED["'"] * in_quotes
    return word, at


def parse(text: str) -> list[Step]:
    """Return the steps of a script. It may end within a loop, as a line copied from a script does."""
    words = split(text)
    if unknown := next((word.unknown for word in words if word.unknown), ""):
        raise Unknown(unknown)
    syntax = [word.syntax for word in words]
    if "||" in syntax and _EXIT.fullmatch(" ".join(syntax[syntax.index("||") :])):
        del words[syntax.index("||") :]
    try:
        return list(_Parser(words).steps(until=""))
    except RecursionError:
        raise Unknown("so many nested commands") from None


class _Parser:
    """The words of a script that remain to be read."""

    def __init__(self, words: list[Word]) -> None:
        self._words = deque(words)
        # The words for the last branch so far. Its syntax may look like a mistake.
        self._branch = ""

    @property
    def _next(self) -> str:
        return self._words[0].syntax if self._words else ""

    def _take(self, *choices: str) -> str:
        """Read and return the next word if it is one of these operators or keywords. Otherwise, return ""."""
        return self._words.popleft() if self._words and self._next in choices else ""

    def _skip(self, *choices: str) -> None:
        while self._take(*choices):
            pass

    def steps(self, until: str) -> Iterator[Step]:
        """Read steps up to a keyword or an operator, or to the end of the script."""
        follows_and = False
        self._skip("\n", ";")
        while follows_and or (self._words and not (until and self._take(until))):
            is_negated = bool(self._take("!"))
            yield Step(self._part(), follows_and, is_negated)
            follows_and = bool(self._take("&&"))
            if not follows_and and self._words and self._next not in ("\n", ";", until or ";"):
                raise self._unexpected()
            self._skip("\n", ";")

    def _part(self) -> Loop | Group | list[Command]:
        part: Loop | Group
        if keyword := self._take("until", "while"):
            part = Loop(keyword, list(self.steps(until="do")), list(self.steps(until="done")))
        elif self._take("("):
            part = Group(list(self.steps(until=")")))
        else:
            pipe = [self._command()]
            while self._take("|"):
                self._skip("\n")
                pipe.append(self._command())
            return pipe
        # No pipe may follow, so it does not matter where the messages go.
        while _REDIRECTION.fullmatch(self._next):
            if self._redirect({}):
                raise Unknown("a redirection from or to a file")
        return part

    def _command(self) -> Command:
        words: list[Word] = []
        destinations = {OUTPUT: OUTPUT, ERRORS: ERRORS}
        connection: tuple[str, ...] = ()
        self._branch = BRANCHES.get(self._next, self._branch)
        while self._words and (words or self._next not in _KEYWORDS):
            if _REDIRECTION.fullmatch(self._next):
                connection += self._redirect(destinations)
            elif _OPERATOR.fullmatch(self._next):
                break
            else:
                words.append(self._words.popleft())
        if not words and not connection:
            raise self._unexpected()
        streams = {stream for stream, goal in destinations.items() if goal == OUTPUT}
        return Command(words, streams, connection)

    def _redirect(self, destinations: dict[str, str]) -> tuple[str, ...]:
        """Read a redirection, and note where the streams now go. Return the host and the port if it connects."""
        sign = self._words.popleft()
        goal = self._words.popleft() if self._words else ""
        stream = sign.rstrip("<>&|") or ("0" if "<" in sign else OUTPUT)
        connection = re.fullmatch(r"/dev/tcp/([^/]+)/([^/]+)", goal)
        if sign.endswith(">&") and goal in (OUTPUT, ERRORS):
            destinations[stream] = destinations.get(goal, "")
        elif "<<" not in sign and (connection or goal == "/dev/null"):
            destinations |= dict.fromkeys((OUTPUT, ERRORS) if "&" in sign else (stream,), goal)
        else:
            # The gate neither reads nor writes this file.
            raise Unknown("a redirection from or to a file")
        return connection.groups() if connection else ()

    def _unexpected(self) -> Unknown:
        """Return the error about the next word, which cannot follow the words before it."""
        if self._next == "for":
            return Unknown("a loop with for")
        if self._next in ("(", ")"):
            return Unknown(self._branch or "these parentheses")
        if self._next.strip() and _OPERATOR.fullmatch(self._next):
            return Unknown(f"the operator {self._next}")
        return Unknown(self._branch or "a script with a syntax error")
