"""The documentation's page about output matches the schema of the JSON events."""

import json
import re
from pathlib import Path

from tests.report.reading import SCHEMA, VALIDATOR

PAGE = (Path(__file__).parents[2] / "docs/reference/output.md").read_text()


def test_page_lists_the_events_of_the_schema() -> None:
    """The page lists exactly the events of the schema."""
    table = PAGE.partition("\n| event |")[2].partition("\n\n")[0]
    rows = re.findall(r"^\| `([a-z_]+)` \|", table, re.MULTILINE)
    assert set(rows) == set(SCHEMA["properties"]["event"]["enum"])


def test_examples_are_valid_events() -> None:
    """The events in the page's examples match the schema. Their numbers start at one."""
    (block,) = re.findall(r"```json\n(.*?)```", PAGE, re.DOTALL)
    events = [json.loads(line) for line in block.splitlines()]
    for event in events:
        VALIDATOR.validate(event)
    assert [event["n"] for event in events] == [1, 2]
