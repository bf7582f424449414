"""Read the level, the message and the error of a log line in JSON or logfmt."""

import json
import re
from collections.abc import Iterator
from typing import NamedTuple

# The names of the fields in lower case, the best first. A dot may stand for a nested object.
# CloudNativePG wraps PostgreSQL's own lines in `record`, and Serilog's names start with `@`.
_LEVELS = (
    *("record.error_severity", "level_name", "level", "lvl", "levelname", "loglevel"),
    *("log.level", "severity", "@l", "@level"),
)
_MESSAGES = (
    *("record.message", "msg", "message", "fields.message", "renderedmessage", "messagetemplate"),
    *("@m", "@mt", "@message"),
)
_ERRORS = (
    *("record.detail", "error", "err", "error.message", "err.message", "fields.error"),
    *("attr.error", "attr.errmsg"),
    *("exception", "exception.message", "thrown.message", "stack_trace", "exc_info", "@x"),
)
# pino and Bunyan write numbers.
_LEVEL_NAMES = {10: "trace", 20: "debug", 30: "info", 40: "warn", 50: "error", 60: "fatal"}
_PAIR = re.compile(r'([\w.@/-]++)=("(?>(?:\\.|[^"\\])*)"|[^\s"]*+)(?:\s++|$)')
_LOGFMT = re.compile(rf"(?>(?:{_PAIR.pattern})+)")


class Record(NamedTuple):
    """The parts of a line that a reader needs. Each may be "", or have several lines."""

    level: str
    message: str
    error: str


def read(line: str) -> Record | None:
    """Return None if a line has another format, or has neither a message nor an error."""
    try:
        fields = dict(_fields(line.strip()))
    except (ValueError, RecursionError):
        return None
    level = _first(fields, _LEVELS)
    if isinstance(number := fields.get("level"), int) and not level:
        level = _LEVEL_NAMES.get(number, "")
    message = _first(fields, _MESSAGES)
    if level and not message:
        # This is structlog's name. In a line without a level, it may mean anything.
        message = _first(fields, ("event",))
    error = _first(fields, _ERRORS)
    return Record(level, message, error) if message or error else None


def _fields(line: str) -> Iterator[tuple[str, object]]:
    if line.startswith("{"):
        for name, value in json.loads(line).items():
            yield name.lower(), value
            if isinstance(value, dict):
                yield from ((f"{name}.{key}".lower(), inner) for key, inner in value.items())
    elif _LOGFMT.fullmatch(line):
        for name, value in _PAIR.findall(line):
            yield name.lower(), _unquoted(value) if value.startswith('"') else value


def _unquoted(value: str) -> str:
    try:
        return str(json.loads(value, strict=False))
    except ValueError:
        # Go has more escapes than JSON.
        return value[1:-1].replace('\\"', '"')


def _first(fields: dict[str, object], names: tuple[str, ...]) -> str:
    texts = (value.strip() for value in map(fields.get, names) if isinstance(value, str))
    return next(filter(None, texts), "")
