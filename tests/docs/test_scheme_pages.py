"""The pages about schemes and targets show only valid targets."""

import re
import shlex
from pathlib import Path

import pytest

from docgen import scheme_tables
from harness.guides import DOCS, section
from service_precheck import reading
from service_precheck.core.errors import UsageError, suggestion
from service_precheck.targets import schemes
from service_precheck.targets.common_options import COMMON

TARGETS = DOCS / "reference/targets.md"
SERVICES = sorted((DOCS / "services").glob("*.md"))
PAGES = [*SERVICES, TARGETS]
page_by_page = pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
NAMES = (*schemes.BUILT_IN, "mssql")
TARGET = re.compile(r"(?:[a-z0-9+:]+://|(?:all|any|quorum|atleast|not)\()\S")
# In sentences, `tcp://HOST:PORT`, `not(...)` and `any(A, B)` show a pattern, not a real target.
PATTERN = re.compile(r"\b(?:HOST|NAME|A)\b|\.\.\.")
# The first target is an example of an error. The second needs the package in
# examples/custom-scheme.
INVALID = {"neo4j://graph:7687", "smtp://mail.shop.svc:25"}
VARIABLES = {
    "DATABASE_URL": "postgresql://app@db/shop",
    "DB_HOST": "db",
    "DB_PASSWORD": "secret",
    "DB_PORT": "5432",
}


def in_blocks(text: str) -> list[str]:
    """Return the targets in the code blocks of a page, either on their own lines or in commands."""
    found = []
    for language, block in re.findall(r"^```(\w*)\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        for line in block.splitlines():
            if line.startswith("precheck '"):
                found += shlex.split(line)[1:]
            elif line.startswith("$ precheck "):
                found += filter(TARGET.match, shlex.split(line))
            elif language == "text" and (target := re.sub(r"(^|\s+)# .*", "", line)):
                found.append(target)
    return found


def in_sentences(text: str) -> list[str]:
    """Return the texts between backquotes in the sentences and tables of a page."""
    prose = re.sub(r"^```.*?^```$", "", text, flags=re.MULTILINE | re.DOTALL)
    return re.findall(r"`([^`\n]+)`", prose)


def parse(target: str) -> None:
    """Raise UsageError if a target is invalid, even with the variables that the pages use."""
    reading.parse(target, VARIABLES)


@page_by_page
def test_targets_are_valid(page: Path) -> None:
    """All targets on the page are valid, except for examples of errors."""
    text = page.read_text()
    spans = [span for span in in_sentences(text) if TARGET.match(span) and not PATTERN.search(span)]
    for example in (*in_blocks(text), *spans):
        if example in INVALID:
            with pytest.raises(UsageError):
                parse(example)
                pytest.fail(f"{example} is valid now; see step 6 in contributing/protocols.md")
        else:
            parse(example)


@page_by_page
def test_options_exist(page: Path) -> None:
    """Each option that the sentences of a page name belongs to a scheme."""
    rows = [*COMMON, *(row for name in NAMES for row in scheme_tables.scheme(name).options)]
    spans = [span for span in in_sentences(page.read_text()) if span.startswith("#")]
    assert set(re.findall(r"#([a-z-]+)", " ".join(spans))) <= {row.name for row in rows}


def test_rules_for_json_are_valid() -> None:
    """The gate accepts each rule for JSON in the section about HTTP."""
    text = section((DOCS / "services/general.md").read_text(), "HTTP endpoints")
    rules = [span for span in in_sentences(text) if re.match("#json=.", span)]
    assert rules
    for rule in rules:
        parse(f"http://api/{rule}")


def test_urls_of_drivers_are_targets() -> None:
    """Each URL and connection string in the table of drivers is a target."""
    text = TARGETS.read_text().partition("## Your application's URL")[2].partition("\n## ")[0]
    urls = re.findall(r"^\| `(.+?)` \|", text, re.MULTILINE)
    assert urls
    for url in urls:
        parse(url)


@pytest.mark.parametrize("name", NAMES)
def test_every_scheme_has_a_section(name: str) -> None:
    """One section has the scheme's mark, and an example of it or of its variant with TLS."""
    plain = scheme_tables.scheme(name).plain or name
    sections = [part for page in SERVICES for part in page.read_text().split("\n## ")]
    (text,) = (part for part in sections if f"<!-- scheme:{plain} -->" in part)
    assert any(example.startswith(plain) for example in in_blocks(text))


def test_suggestions_are_on_their_page() -> None:
    """The manual's targets for services without a scheme are those that errors suggest."""
    text = (DOCS / "services/others.md").read_text()
    rows = re.findall(r"^\| [\w ]+ \| `([^`]+)` \|", text, re.MULTILINE)
    assert rows
    for target in rows:
        reading.parse(target)
        host = re.split("[:/]+", target.rpartition("://")[2])[0]
        assert host not in schemes.BUILT_IN, (
            f"{host} has a scheme now; see step 6 in contributing/protocols.md"
        )
        with pytest.raises(UsageError) as caught:
            reading.parse(f"{host}://{host}")
        (error,) = caught.value.errors
        assert re.split(r" to check only| \(this", error.correction)[0] == suggestion(target)
