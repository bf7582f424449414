"""Fill the tables in the documentation with data from the code.

`make docs` does this for all pages. On each page, two lines like these enclose a table. The program
replaces everything between them:

    <!-- options:http -->
    <!-- end -->

| mark             | table                                                                    |
|------------------|--------------------------------------------------------------------------|
| `gate`           | the options of the gate and their variables                              |
| `verb:NAME`      | the options of a `precheck` command                                      |
| `verbs`          | all `precheck` commands                                                  |

`tools.scheme_tables` has the marks for schemes and causes. `bench.docs_tables` adds the tables with
results of the benchmark.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING

from service_precheck.cli import check, explain, graph, lint, monitor, rbac, why
from service_precheck.stack.why.answer import KINDS
from service_precheck.targets.command_line import GATE_OPTIONS, VERBS, spellings, variable
from service_precheck.targets.values import FLAG
from tools import scheme_tables

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from service_precheck.targets.target import Option

ROOT = Path(__file__).resolve().parent.parent
DOCS = ROOT / "docs"
# Tests find examples by similar marks, which have no end.
MARKS = re.compile(
    r"^<!-- ([a-z]+(?::[a-z0-9-]+)?) -->\n((?:(?!<!--).*\n)*)<!-- end -->$", re.MULTILINE
)
VERB_OPTIONS = {
    "check": check.OPTIONS,
    "explain": explain.OPTIONS,
    "lint": lint.OPTIONS,
    "why": why.OPTIONS,
    "monitor": monitor.OPTIONS,
    "graph": graph.OPTIONS,
    "rbac": rbac.OPTIONS,
}


def content(mark: str, docs: Path) -> str:
    """Return the table that belongs to a mark. Raise KeyError for an unknown mark."""
    kind, _, name = mark.partition(":")
    if kind in scheme_tables.KINDS:
        return scheme_tables.content(mark, docs)
    if kind == "verb":
        return options(VERB_OPTIONS[name], "--")
    return {
        "gate": gate,
        "verbs": verbs,
        "kinds": kinds,
    }[mark]()


def main(
    arguments: Sequence[str], docs: Path = DOCS, content: Callable[[str, Path], str] = content
) -> int:
    """Fill the tables of all pages. With `--check`, only return 1 if a page is outdated."""
    check = "--check" in arguments
    outdated = []
    for page in sorted(docs.rglob("*.md")):
        text = page.read_text()
        filled = MARKS.sub(
            lambda found: f"<!-- {found[1]} -->\n{content(found[1], docs)}<!-- end -->", text
        )
        if filled != text:
            outdated.append(page)
            if not check:
                page.write_text(filled)
    for page in outdated:
        print(f"{page.relative_to(docs.parent)}: {'outdated' if check else 'updated'}")
    return 1 if outdated and check else 0


def table(heads: Iterable[str], rows: Iterable[Iterable[str]]) -> str:
    """Return a Markdown table."""
    heads = list(heads)
    lines = [heads, ["---"] * len(heads), *rows]
    return "".join(
        f"| {' | '.join(cell.replace('|', chr(92) + '|') for cell in row)} |\n" for row in lines
    )


def code(text: str) -> str:
    return f"`{text}`" if text else ""


def value(option: Option) -> str:
    """Return the form that an option's value must have, such as `DURATION`."""
    return "" if option.kind is FLAG else code(option.kind.shape)


def default(option: Option) -> str:
    return "" if option.kind is FLAG and not option.default else code(option.default_text())


def meaning(option: Option) -> str:
    repeated = " (may be repeated)" if option.many else ""
    masked = " (its value is never shown)" if option.secret else ""
    if option.name == "proxy":
        masked = " (messages can show its host and port, but never its password)"
    return f"{option.meaning}{repeated}{masked}"


def options(rows: Iterable[Option], prefix: str = "#") -> str:
    rows = list(rows)
    if not rows:
        return "None.\n"
    return table(
        ("option", "value", "default", "meaning"),
        ((code(f"{prefix}{row.name}"), value(row), default(row), meaning(row)) for row in rows),
    )


def gate() -> str:
    rows = [
        (
            ", ".join(map(code, spellings(option))),
            value(option),
            default(option),
            code(variable(option)),
            meaning(option),
        )
        for option in GATE_OPTIONS
    ]
    return table(("option", "value", "default", "variable", "meaning"), rows)


def verbs() -> str:
    return table(
        ("verb", "what it does"),
        ((code(f"precheck {name}"), purpose) for name, purpose in VERBS.items()),
    )


def kinds() -> str:
    return table(("kind", "meaning"), ((code(kind), meaning) for kind, meaning in KINDS.items()))
