"""The pages about schemes and targets show only valid targets, and all options."""

import re
import shlex
from pathlib import Path

import pytest
import yaml

from docgen import scheme_tables
from harness.command_line import understand
from harness.guides import DOCS
from service_precheck import reading
from service_precheck.core.errors import UsageError, suggestion
from service_precheck.targets import schemes
from service_precheck.targets.common_options import COMMON

TARGETS = DOCS / "reference/targets.md"
AWS = DOCS / "guides/aws.md"
PAGES = [*sorted((DOCS / "schemes").glob("*.md")), TARGETS, AWS, DOCS / "guides/wait-scripts.md"]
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
    reading.parse_all([(target, "")], VARIABLES, probed=False)


@page_by_page
def test_targets_are_valid(page: Path) -> None:
    """All targets on the page are valid, except for examples of errors."""
    text = page.read_text()
    spans = [span for span in in_sentences(text) if TARGET.match(span) and not PATTERN.search(span)]
    # The table for other tools has several targets in one cell.
    words = [word for span in spans for word in re.split(r" (?=kube://)", span)]
    for example in (*in_blocks(text), *words):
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
    """The gate accepts each rule for JSON on the page about HTTP."""
    text = (DOCS / "schemes/http.md").read_text().partition("## Values in JSON")[2]
    rules = [span for span in in_sentences(text) if span.startswith("#json=")]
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


def test_manifest_for_aws_is_valid() -> None:
    """The gate accepts the arguments in the guide for AWS."""
    (block,) = re.findall(r"```yaml\n(.*?)```", AWS.read_text(), re.DOTALL)
    (container,) = yaml.safe_load(block)["initContainers"]
    assert len(understand(container["args"], {}).root.members) == len(container["args"])


@pytest.mark.parametrize("name", NAMES)
def test_every_scheme_has_a_complete_page(name: str) -> None:
    """A scheme's page has all marks and an example. It or a shared page explains each option."""
    scheme = scheme_tables.scheme(name)
    text = scheme_tables.page_of(name, DOCS).read_text()
    for kind in ("proves", "options", "details"):
        assert f"<!-- {kind}:{scheme.plain or name} -->" in text
    assert any(example.startswith(f"{name}://") for example in in_blocks(text))
    for shared in ("schemes/index.md", "reference/migrations.md"):
        text += (DOCS / shared).read_text()
    rows = set(re.findall(r"^\| `#([a-z-]+)", text, re.MULTILINE))
    assert {option.name for option in (*scheme.options, *COMMON)} <= rows


def test_suggestions_are_on_their_page() -> None:
    """The page about services without a scheme lists exactly the targets that error messages
    suggest."""
    text = (DOCS / "schemes/others.md").read_text()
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
