"""Read which dependencies block a gate, from its lines, JSON events or termination log.

docs/reference/output.md describes these formats.
"""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import takewhile

from service_precheck.command_line import GATE
from service_precheck.core.causes import Cause
from service_precheck.core.verdict import NO_ANSWER
from service_precheck.kubernetes.objects import Json, parts, text

_TIME = r"\d{4}-\d\d-\d\dT[\d:]{8}Z "
_CHANGE = re.compile(rf"{_TIME}(ready|waiting|failed|optional): (.+?)(?: \(attempt \d+\))?$")
_OF_MONITOR = re.compile(rf"{_TIME}(up|doubtful|down|unknown): (.+)")
_REMINDER = re.compile(rf"{_TIME}still waiting after [^:]+: (.+?)(; and \d+ more)?$")
_CAUSE = re.compile(rf" \[({'|'.join(Cause)})\]$")
_GAVE_UP = re.compile(rf"{_TIME}  +(.+)")
# A name ends before a colon and a space. If the gate's sentence starts with the name, only the
# space follows.
_NAME = re.compile(r"[a-z]+\(.*?\)(?=: )|[\w -]{1,40}(?=: )|\S+?(?=:? )")


@dataclass(frozen=True)
class Line:
    """The gate's latest line about a dependency. `cause` is "" if the gate does not wait for it."""

    name: str
    text: str
    cause: str

    def is_about(self, name: str) -> bool:
        """Return True if the line is about the dependency with this display name."""
        return self.text.startswith((f"{name}: ", f"{name} ", f"{name}#"))


def read(log: str) -> list[Line]:
    """Return the latest line about each dependency. For another program's log, there is none."""
    return list({line.name: line for row in log.splitlines() for line in _lines(row)}.values())


def read_monitor(log: str) -> list[Line]:
    """Return the latest line about each dependency that is down, from a monitor's log."""
    latest = {}
    for change in filter(None, map(_OF_MONITOR.match, log.splitlines())):
        cause = _CAUSE.search(change[2]) if change[1] == "down" else None
        line = _line(change[2], cause[1] if cause else "")
        latest[line.name] = line
    return [line for line in latest.values() if line.cause]


def read_termination_log(log: str) -> list[Line]:
    """Return the lines of a gate's termination log, which start with the name."""
    return [line for row in log.splitlines() for line in _blocking(row.strip())]


def read_mistakes(log: str) -> list[str]:
    """Return the indented lines below a heading that starts with the name of the gate."""
    heading, *rows = log.split("\n")
    indented = takewhile(lambda row: row.startswith("  "), rows)
    return list(indented) if heading.startswith(f"{GATE}: ") else []


def _lines(row: str) -> Iterator[Line]:
    if change := _CHANGE.match(row):
        word, words = change.groups()
        yield from _blocking(words) if word in ("waiting", "failed") else [_line(words, "")]
    elif reminder := _REMINDER.match(row):
        for words in re.split(rf"(?<=\]); |(?<={NO_ANSWER}); ", reminder[1]):
            yield from _blocking(words)
    elif last := _GAVE_UP.match(row):
        yield from _blocking(last[1])
    elif row.startswith('{"v":1,"event":'):
        try:
            event = json.loads(row)
        except (ValueError, RecursionError):
            return
        for state in [event] if "ready" in event else parts(event, "blocking"):
            yield from _state(state)


def _blocking(words: str) -> Iterator[Line]:
    """Yield the line for a dependency that is not ready, if the gate knows a cause yet."""
    if cause := _CAUSE.search(words):
        yield _line(words, cause[1])


def _line(words: str, cause: str) -> Line:
    name = _NAME.match(words)
    return Line(name[0] if name else words, words, cause)


def _state(state: Json) -> Iterator[Line]:
    name, seen, cause = (text(state, field) for field in ("name", "seen", "cause"))
    words = seen if seen.startswith(f"{name} ") else f"{name}: {seen}"
    if state.get("ready") or state.get("optional"):
        yield Line(name, words, "")
    elif cause in tuple(Cause):
        yield Line(name, f"{words} [{cause}]", cause)
