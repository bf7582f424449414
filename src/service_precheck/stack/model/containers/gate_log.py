"""Read which dependencies block a gate, from its lines, JSON events or termination log.

The gate may have another version. So this module reads only the parts that
docs/reference/commands.md declares stable, and keeps each sentence only as a quote.
"""

import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from itertools import takewhile
from urllib.parse import unquote

from service_precheck.arguments import GATE
from service_precheck.core.causes import Cause
from service_precheck.core.text import escaped
from service_precheck.report import suffix
from service_precheck.report.words import MAX_NAME_LENGTH
from service_precheck.stack.model.api.conversion import Fields, convert

_TIME = r"\d{4}-\d\d-\d\dT[\d:]{8}Z "
# Reminders and the last message indent their lines.
_BLOCKING = re.compile(rf"{_TIME}(?:waiting: |failed: |  +)(.+)")
_NOT_BLOCKING = re.compile(rf"{_TIME}(?:ready|optional): (.+)")
_SKIPPED = re.compile(rf"{_TIME}warning: (.+)")
_DOWN = re.compile(rf"{_TIME}down: (.+)")
_NOT_DOWN = re.compile(rf"{_TIME}(?:up|doubtful|degraded|unknown): (.+)")


@dataclass(frozen=True)
class GateLine:
    """The gate's latest line about a dependency.

    name: the display name.
    written_cause: the cause as the gate wrote it, or "" if the gate does not wait for it.
    quote: the gate's sentence. Never decide anything on it, because any release may reword it.
    host: `HOST[:PORT]`, with commas between several; "" if there is none; None without the field.
    ip: the address to which the gate has resolved the first host, or "" if it is unknown.
    is_skipped: True if the dependency is not ready, but the gate no longer waits for it.
    found_in: in the result of a gate, the settings in which `auto` has found the target.
    is_optional: True if a monitor has marked the dependency as optional.
    """

    name: str
    written_cause: str = ""
    quote: str = ""
    host: str | None = None
    ip: str = ""
    is_skipped: bool = False
    found_in: tuple[str, ...] = ()
    is_optional: bool = False

    @property
    def has_unknown_cause(self) -> bool:
        """True if this version does not know the cause."""
        return self.written_cause not in ("", *Cause)

    @property
    def cause(self) -> Cause | None:
        """The cause, or None if the gate does not wait. An unknown cause counts as `not-ready`."""
        if not self.written_cause:
            return None
        if self.has_unknown_cause:
            return Cause.NOT_READY
        return Cause(self.written_cause)

    @property
    def target(self) -> str:
        """The text of the target or group, or only of its first host, or "" if it is unknown."""
        if self.host is None:
            return self.name if suffix.looks_like_target(self.name) else ""
        places = self.host.split(",")
        # For one server, the gate may try the ports of several products.
        is_one_host = len({place.rpartition(":")[0] for place in places}) == 1
        return f"any({', '.join(places)})" if places[1:] and is_one_host else places[0]

    def is_about(self, name: str) -> bool:
        """Return True if the line is about the dependency with this display name."""
        if self.name in (name, escaped(name, MAX_NAME_LENGTH)):
            return True
        # The gate adds options to the names of targets that have the same address.
        return self.name.startswith(f"{name}#")


class _JsonState(Fields, frozen=True):
    """A dependency in a JSON event."""

    name: str = ""
    ready: bool | None = None
    optional: bool = False
    skipped: bool = False
    cause: str = ""
    seen: str = ""
    host: str | None = None
    ip: str = ""


class _JsonEvent(_JsonState, frozen=True):
    """A JSON event. It is about one dependency, or lists those that are `blocking`."""

    blocking: tuple[_JsonState, ...] = ()


def read(log: str) -> list[GateLine]:
    """Return the latest line about each dependency. For another program's log, there is none."""
    return _latest(log, _of_gate)


def read_monitor(log: str) -> list[GateLine]:
    """Return the latest line about each dependency that is down, from a monitor's log."""
    return [line for line in _latest(log, _of_monitor) if line.cause]


def read_termination_log(log: str) -> list[GateLine]:
    """Return the lines of a gate's termination log, which start with the name."""
    return [line for row in log.splitlines() for line in _blocking(row.strip())]


def read_errors(log: str) -> list[str]:
    """Return the indented lines below a heading that starts with the name of the gate."""
    heading, *rows = log.split("\n")
    indented = takewhile(lambda row: row.startswith("  "), rows)
    return list(indented) if heading.startswith((f"{GATE}: ", "precheck: ")) else []


def _latest(log: str, read_row: Callable[[str], Iterator[GateLine]]) -> list[GateLine]:
    by_name = {line.name: line for row in log.splitlines() for line in read_row(row)}
    return list(by_name.values())


def _of_gate(row: str) -> Iterator[GateLine]:
    if found := _BLOCKING.match(row):
        yield from _blocking(found[1])
    elif found := _NOT_BLOCKING.match(row):
        yield _not_blocking(found[1])
    elif found := _SKIPPED.match(row):
        yield replace(_not_blocking(found[1]), is_skipped=True)
    elif row.startswith('{"v":1,"event":'):
        yield from _of_event(row)


def _of_monitor(row: str) -> Iterator[GateLine]:
    if found := _DOWN.match(row):
        yield from _blocking(found[1])
    elif found := _NOT_DOWN.match(row):
        yield _not_blocking(found[1])


def _blocking(words: str) -> Iterator[GateLine]:
    """Yield the line for a dependency that is not ready, if the gate knows a cause yet."""
    words, fields = _split_fields(words)
    cause = re.search(suffix.CAUSE, words)
    if cause is None:
        return
    name = _name(words, fields)
    quote = words[: cause.start()].removeprefix(f"{name}: ")
    found_in = tuple(filter(None, fields.get(suffix.FOUND_IN, "").split(",")))
    host, ip = fields.get("host"), fields.get("ip", "")
    is_optional = suffix.OPTIONAL in fields
    yield GateLine(name, cause[1], quote, host, ip, found_in=found_in, is_optional=is_optional)


def _not_blocking(words: str) -> GateLine:
    words, fields = _split_fields(words)
    return GateLine(_name(words, fields))


def _split_fields(words: str) -> tuple[str, dict[str, str]]:
    """Return a line without the fields at its end, and these fields."""
    found = re.search(suffix.FIELDS, words)
    if found is None:
        return words, {}
    fields = {}
    for pair in found[1].split():
        key, _, value = pair.partition("=")
        fields[key] = escaped(unquote(value))
    return words[: found.start()], fields


def _name(words: str, fields: dict[str, str]) -> str:
    if "name" in fields:
        return fields["name"]
    found = re.match(suffix.NAME, words)
    return found[0] if found else words


def _of_event(row: str) -> Iterator[GateLine]:
    try:
        event = convert(json.loads(row), _JsonEvent, "", []) or _JsonEvent()
    except ValueError, RecursionError:
        return
    states = event.blocking if event.ready is None else (event,)
    for state in states:
        if state.ready or state.optional or state.skipped:
            yield GateLine(state.name, is_skipped=state.skipped)
        elif re.fullmatch(suffix.WORD, state.cause):
            yield GateLine(state.name, state.cause, state.seen, state.host, state.ip)
