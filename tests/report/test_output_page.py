"""The documentation's page about output matches the schema of the JSON events."""

import re

from harness.guides import DOCS
from tests.report.reading import SCHEMA


def test_page_lists_the_events_of_the_schema() -> None:
    """The page lists exactly the events of the schema."""
    page = (DOCS / "reference/commands.md").read_text()
    sentence = page.partition("events-v1.json")[2].partition(". ")[0]
    assert set(re.findall(r"`([a-z]+)`", sentence)) == set(SCHEMA["properties"]["event"]["enum"])
