"""The pages about schemes contain only valid targets, and only causes that can occur."""

from __future__ import annotations

import re
import shlex
from pathlib import Path

import pytest

from service_precheck.core.errors import OperatorError, suggestion
from service_precheck.targets import grammar, schemes
from tests.docs.test_tables import DOCS, OF_CONNECTIONS, PACKAGE, causes_in, module_of
from tools import docs_tables

PAGES = sorted((DOCS / "schemes").glob("*.md"))
page_by_page = pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
TARGET = re.compile(r"(?:[a-z0-9+]+://|(?:all|any|quorum|atleast|not)\()\S")
# In sentences, `http://HOST:PORT` and `kube://shop/pod#selector=...` show a pattern, not a real
# target.
PATTERN = re.compile(r"\b[A-Z]{4,}\b|\.\.\.|…")
# The first targets are examples of mistakes. The last one needs the package in
# examples/custom-scheme.
INVALID = {
    *("kube://pod/A_b", "neo4j://graph:7687", "s3://uploads", "s3://uploads/orders/"),
    "smtp://mail.shop.svc:25",
}


def in_blocks(text: str) -> list[str]:
    """Return the targets in the code blocks of a page, either on their own lines or in commands."""
    found = []
    for block in re.findall(r"^```\w*\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        for line in block.splitlines():
            if line.startswith("service-precheck "):
                found += shlex.split(line)[1:]
            elif line.startswith("$ precheck "):
                found += filter(TARGET.match, shlex.split(line))
            elif TARGET.match(line):
                found.append(line)
    return found


def in_sentences(text: str) -> list[str]:
    """Return the targets in the sentences and tables of a page."""
    prose = re.sub(r"^```.*?^```$", "", text, flags=re.MULTILINE | re.DOTALL)
    spans = [span.replace("\\|", "|") for span in re.findall(r"`([^`\n]+)`", prose)]
    return [span for span in spans if TARGET.match(span) and not PATTERN.search(span)]


@page_by_page
def test_targets_are_valid(page: Path) -> None:
    """All targets on the page are valid, except for examples of mistakes."""
    text = page.read_text()
    for example in (*in_blocks(text), *in_sentences(text)):
        if example in INVALID:
            with pytest.raises(OperatorError):
                grammar.parse(example)
                pytest.fail(
                    f"{example} is valid now; for a new scheme, see step 6 in CONTRIBUTING.md"
                )
        else:
            grammar.parse(example)


def schemes_of(page: Path) -> list[str]:
    """Return the schemes that a page describes."""
    found = re.findall(r"^<!-- options:(\w+) -->$", page.read_text(), re.MULTILINE)
    return [name for name in found if name in schemes.BUILT_IN]


SECTIONS = ("Options", "Logins", "Permissions", "TLS", "Causes", "Cost", "Limits", "Examples")


@pytest.mark.parametrize(
    "page", [page for page in PAGES if schemes_of(page)], ids=lambda page: page.stem
)
def test_pages_have_the_same_sections(page: Path) -> None:
    """The pages about schemes have the same sections in the same order.

    A page with a section about logins also explains what the gate checks without a login.
    """
    text = page.read_text()
    found = [name for name in re.findall(r"^## (.+)$", text, re.MULTILINE) if name in SECTIONS]
    assert found == [name for name in SECTIONS if name in found]
    assert {"Options", "Causes", "Examples"} <= set(found)
    assert ("Logins" in found) == ("\n**Without a login**, " in text)


@pytest.mark.parametrize("name", schemes.BUILT_IN)
def test_page_has_examples(name: str) -> None:
    """The page about each scheme has at least two examples in code blocks."""
    page = docs_tables.page_of(name, DOCS)
    assert page
    shown = in_blocks((DOCS / "schemes" / page).read_text())
    assert any(example.startswith(f"{name}://") for example in shown), (
        f"add an example with {name}:// to {page}"
    )
    assert len(shown) >= 2


def causes_on(page: Path) -> set[str]:
    """Return the causes in the table of a page."""
    table = page.read_text().partition("\n## Causes")[2].partition("\n## ")[0]
    cells = re.findall(r"^\| (\[?`[^|]*) \|", table, re.MULTILINE)
    return {word for cell in cells for word in re.findall(r"`([a-z-]+)`", cell)}


@pytest.mark.parametrize(
    "page", [page for page in PAGES if schemes_of(page)], ids=lambda page: page.stem
)
def test_causes_match_the_code(page: Path) -> None:
    """The page about a scheme lists all causes that are specific to the scheme, and only causes
    that can occur."""
    listed = causes_on(page)
    own: set[str] = set()
    known = set(OF_CONNECTIONS)
    # The pages refer to these three tables. Causes such as `protocol` also occur without TLS, so
    # the table of `tls` does not cover them.
    shared = causes_on(DOCS / "schemes/tcp.md") | causes_on(DOCS / "schemes/dns.md")
    shared |= {cause for cause in causes_on(DOCS / "schemes/tls.md") if cause.startswith("tls-")}
    for name in schemes_of(page):
        scheme = docs_tables.scheme(name)
        own |= set(scheme.causes) | (causes_in(module_of(name), set()) - shared)
        known |= causes_in(module_of(name), set())
        if scheme.option("ca") is not None:
            known |= causes_in(PACKAGE / "net/tls.py", set())
        if name == "unix":
            known |= causes_in(PACKAGE / "net/connect.py", set())
    missing, impossible = sorted(own - listed), sorted(listed - known)
    where = f"the table of causes in docs/schemes/{page.name}"
    assert not missing, f"add {missing} to {where}"
    assert not impossible, f"the code never reports {impossible}; remove them from {where}"
    assert len(listed) >= 3, f"list at least three causes in {where}"


def test_suggestions_are_on_their_page() -> None:
    """The page about services without a scheme lists exactly the targets that error messages
    suggest."""
    text = (DOCS / "schemes/others.md").read_text()
    rows = re.findall(r"^\| [\w ]+ \| `([^`]+)` \|", text, re.MULTILINE)
    assert rows
    for target in rows:
        grammar.parse(target)
        host = re.split("[:/]+", target.rpartition("://")[2])[0]
        assert host not in schemes.BUILT_IN, (
            f"{host} has a scheme now; see step 6 in CONTRIBUTING.md"
        )
        with pytest.raises(OperatorError) as caught:
            grammar.parse(f"{host}://{host}")
        (mistake,) = caught.value.mistakes
        assert re.split(r" to check only| \(this", mistake.right)[0] == suggestion(target)
