"""Read what a report has written."""

import json
import os
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, cast

import jsonschema

from service_precheck.report.plain import Plain
from tests.report import states

SCHEMA = json.loads((Path(__file__).parents[2] / "docs/schemas/events-v1.json").read_text())
VALIDATOR = jsonschema.Draft202012Validator(SCHEMA)


def known(schema: dict[str, Any]) -> set[str]:
    """Return the names of all fields that a part of the schema defines."""
    names = set(schema.get("properties", {}))
    for part in (*schema.get("allOf", ()), *schema.get("oneOf", ())):
        names |= known(SCHEMA["$defs"][part["$ref"].rpartition("/")[2]] if "$ref" in part else part)
    return names


def events(text: str) -> list[dict[str, Any]]:
    """Return the events in a gate's output. Fail if an event does not match the schema, or if its
    number is not the next one."""
    found = [json.loads(line) for line in text.splitlines()]
    for event in found:
        VALIDATOR.validate(event)
        assert set(event) <= known(SCHEMA)
    assert [event["n"] for event in found] == list(range(1, len(found) + 1))
    return found


CLOCK = re.compile(r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ ")


def texts(log: str) -> list[str]:
    """Return the lines of a log without their timestamps. Fail if a line has no timestamp."""
    lines = log.splitlines()
    assert all(CLOCK.match(text) for text in lines)
    return [CLOCK.sub("", text) for text in lines]


def written(use: Callable[[Plain], None], gate: states.Gate, *, quiet: bool = False) -> list[str]:
    """Return the lines that a report writes about a gate."""
    reading, writing = os.pipe()
    report = Plain(writing, verbose=False, quiet=quiet)
    report.begin(cast("Any", gate))
    use(report)
    os.close(writing)
    with os.fdopen(reading) as pipe:
        return texts(pipe.read())
