"""Fill the tables in the documentation with data from the code.

`make docs` does this for all pages. On each page, two lines like these enclose a table. The program
replaces everything between them:

    <!-- scheme:http -->
    <!-- end -->

| mark              | table                                                                |
|-------------------|----------------------------------------------------------------------|
| `subcommands`     | all `precheck` commands                                              |
| `kinds`           | the kinds of cause that `precheck why` names                         |
| `outlooks`        | when `precheck rollout` stops for each cause                         |
| `rules`           | the rules of `precheck lint`                                         |
| `action`          | the inputs of the GitHub Action                                      |
| `readme`          | the README, as the front page of the site                            |
| `api:NAME`        | the signature and the docstring of a public name of the library      |
| `file:PATH`       | a file as a fenced block; PATH starts at the root of the repository  |

`docgen.scheme_tables` has the marks for schemes and causes. `bench.docs_tables` adds the tables
with results of the benchmark.
"""

import re
from pathlib import Path
from typing import TYPE_CHECKING

import yaml

from docgen import docs_api, scheme_tables
from service_precheck.arguments import SUBCOMMANDS
from service_precheck.stack.lint.findings import DESCRIPTIONS
from service_precheck.stack.why.answer.cause_kinds import CAUSE_KINDS
from service_precheck.stack.why.answer.outlook import Outlook, Reason

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence


ROOT = Path(__file__).resolve().parent.parent
DOCS = ROOT / "docs"
# Tests find examples by similar marks, which have no end.
MARKS = re.compile(
    r"^<!-- ([a-z]+(?::[\w./-]+)?) -->\n((?:(?!<!--).*\n)*)<!-- end -->$", re.MULTILINE
)


def content(mark: str, docs: Path) -> str:
    """Return the table that belongs to a mark. Raise KeyError for an unknown mark."""
    kind, _, name = mark.partition(":")
    if kind in scheme_tables.KINDS:
        return scheme_tables.content(mark)
    if kind == "readme":
        return front_page(docs.parent / "README.md")
    if kind == "api":
        return docs_api.describe(name)
    if kind == "file":
        return fenced(ROOT / name)
    return {
        "subcommands": subcommands,
        "kinds": kinds,
        "outlooks": outlooks,
        "rules": rules,
        "action": action,
    }[mark]()


def main(
    arguments: Sequence[str], docs: Path = DOCS, content: Callable[[str, Path], str] = content
) -> int:
    """Fill the tables of all pages. With `--check`, only return 1 if a page is outdated."""
    check = "--check" in arguments
    outdated = []
    for page in (*docs.parent.glob("README.md"), *sorted(docs.rglob("*.md"))):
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


def front_page(readme: Path) -> str:
    """Return the README with links that start in `docs`, and without those that leave it."""
    text = readme.read_text().partition("\n[Contributing]")[0]
    # `make names` makes the README's links absolute.
    text = re.sub(r"\]\((https://[^)]*/HEAD/)?docs/", "](", text)
    return re.sub(r"(?m)^<!--.*\n\n?", "", text) + "\n"


def action() -> str:
    inputs = yaml.safe_load((ROOT / "action.yml").read_text())["inputs"]
    return table(
        ("input", "default", "meaning"),
        (
            (code(name), code(row.get("default")), row["description"])
            for name, row in inputs.items()
        ),
    )


def fenced(path: Path) -> str:
    """Return a file as a block of code, without the `---` at the start of a manifest."""
    language = {".py": "python", ".yml": "yaml", "": "text"}.get(path.suffix, path.suffix[1:])
    text = path.read_text().removeprefix("---\n")
    return f"```{language}\n{text}```\n"


def code(text: str) -> str:
    return f"`{text}`" if text else ""


def rules() -> str:
    return table(("rule", "problem"), ((code(rule), text) for rule, text in DESCRIPTIONS.items()))


def subcommands() -> str:
    return table(
        ("subcommand", "what it does"),
        ((code(f"precheck {name}"), purpose) for name, purpose in SUBCOMMANDS.items()),
    )


def outlooks() -> str:
    rows = (
        (outlook.value, "; ".join(reason.words for reason in Reason if reason.outlook is outlook))
        for outlook in Outlook
    )
    return table(("it stops", "for these causes"), rows)


def kinds() -> str:
    return table(
        ("kind", "meaning"), ((code(kind), meaning) for kind, meaning in CAUSE_KINDS.items())
    )
