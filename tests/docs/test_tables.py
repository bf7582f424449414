"""The tables in the documentation match the code: schemes, options, causes and exit statuses."""

import ast
import re
from pathlib import Path

import pytest

import service_precheck
from bench import docs_tables as all_tables
from docgen import docs_tables, scheme_tables
from harness.command_line import understand
from harness.process import CLI, GATE, run
from service_precheck.arguments import GATE_OPTIONS, SUBCOMMANDS, variable
from service_precheck.core import remedies
from service_precheck.core.causes import Cause
from service_precheck.targets import schemes

ROOT = Path(__file__).parents[2]
DOCS = ROOT / "docs"


def first_column(page: Path, mark: str) -> list[str]:
    """Return the first column of a table, without Markdown."""
    (body,) = re.findall(
        rf"^<!-- {mark} -->\n(.*?)^<!-- end -->", page.read_text(), re.MULTILINE | re.DOTALL
    )
    cells = [line.split("|")[1].strip() for line in body.splitlines() if line.startswith("|")]
    return [re.sub(r"[`\[\]]|\(.*\)", "", cell) for cell in cells[2:]]


def test_tables_are_up_to_date(capsys: pytest.CaptureFixture[str]) -> None:
    """All tables in the documentation are up to date, so `make docs` would not change any page."""
    status = all_tables.main(["--check"])
    assert status == 0, f"run `make docs`: {capsys.readouterr().out}"


def test_outdated_pages_are_found_and_updated(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The check fails if a table is outdated.

    Without `--check`, the program updates the table instead.
    """
    page = tmp_path / "docs/page.md"
    page.parent.mkdir()
    page.write_text(
        "before\n<!-- sidecar -->\n<!-- scheme:tcp -->\nstale\n<!-- end -->\n"
        "after `<!-- causes -->`\n"
    )
    assert docs_tables.main(["--check"], page.parent) == 1
    assert "page.md: outdated" in capsys.readouterr().out
    assert "stale" in page.read_text()
    assert docs_tables.main([], page.parent) == 0
    text = page.read_text()
    assert text.startswith("before\n<!-- sidecar -->\n<!-- scheme:tcp -->\n\n**Ready proves")
    assert "stale" not in text
    assert text.endswith("<!-- end -->\nafter `<!-- causes -->`\n")
    assert docs_tables.main(["--check"], page.parent) == 0


def test_page_shows_a_file(tmp_path: Path) -> None:
    """The mark `file:PATH` becomes a block of code with the file's content."""
    mark = "<!-- file:examples/compose/db-password -->\n"
    page = tmp_path / "page.md"
    page.write_text(f"{mark}<!-- end -->\n")
    docs_tables.main([], tmp_path)
    assert page.read_text() == f"{mark}```text\nchange-me\n```\n<!-- end -->\n"


def test_unknown_mark_is_an_error(tmp_path: Path) -> None:
    """An unknown mark for a table raises an error, so that a typo cannot produce an empty table."""
    (tmp_path / "page.md").write_text("<!-- option:tcp -->\n<!-- end -->\n")
    with pytest.raises(KeyError, match="option:tcp"):
        docs_tables.main([], tmp_path)


@pytest.mark.slow
def test_the_help_lists_all_schemes() -> None:
    """`--help` and the code list the same schemes.

    Each scheme states what "ready" proves, and what it does not prove.
    """
    help_text = run("--help", command=GATE).stdout
    section = help_text.partition("\nschemes:\n")[2].partition("\n\n")[0]
    listed = section.replace(",", " ").split()
    assert listed == [*schemes.BUILT_IN, "mssql", "oracle"]
    for name in schemes.BUILT_IN:
        scheme = schemes.load(name)
        assert scheme is not None
        assert scheme.name == name
        assert scheme.proves
        assert scheme.not_proves
        assert scheme.example.startswith(f"{name}://")


def test_examples_of_schemes_are_targets() -> None:
    """The example of each scheme is a valid target."""
    for name in schemes.BUILT_IN:
        scheme = schemes.load(name)
        assert scheme is not None
        understand([scheme.example], {})


@pytest.mark.slow
def test_the_help_lists_all_options() -> None:
    """`--help` lists all options of the gate with their variables."""
    help_text = run("--help", command=GATE).stdout
    expected = [f"--{option.name}" for option in GATE_OPTIONS]
    in_help = re.findall(r"^  (?:-\w[^,\n]*, )?(--[a-z-]+)", help_text, re.MULTILINE)
    assert [option for option in in_help if option not in ("--help", "--version")] == expected
    for option in GATE_OPTIONS:
        assert f"[{variable(option)}]" in help_text


@pytest.mark.slow
def test_exit_statuses_are_on_the_page() -> None:
    """The gate's page explains the same exit statuses as `--help`."""
    help_text = run("--help", command=GATE).stdout.partition("exit status:")[2]
    statuses = set(re.findall(r"128\+N|\b\d+\b", help_text))
    page = (DOCS / "reference/commands.md").read_text()
    listed = set(re.findall(r"^\| (\d+|128\+N) \|", page, re.MULTILINE))
    assert listed == statuses


@pytest.mark.slow
def test_subcommands_are_on_the_page_and_in_the_help() -> None:
    """The CLI's page and `precheck --help` list all subcommands."""
    help_text = run("--help", command=CLI).stdout.partition("subcommands:")[2]
    listed = [
        subcommand.removeprefix("precheck ")
        for subcommand in first_column(DOCS / "reference/commands.md", "subcommands")
    ]
    assert listed == list(SUBCOMMANDS)
    assert re.findall(r"^  ([a-z]+) ", help_text, re.MULTILINE) == list(SUBCOMMANDS)


def test_library_page_describes_every_public_name() -> None:
    """The library's reference has a section for each public name, with its signature."""
    page = (DOCS / "reference/library.md").read_text()
    assert sorted(re.findall(r"^### (\w+)$", page, re.MULTILINE)) == service_precheck.__all__
    assert "\nMonitor.serve(port: int, *, host: str = '', app: str = '') -> None\n" in page


def test_every_cause_has_an_explanation() -> None:
    """The code and the manual explain each cause once, in whole sentences and in the
    same order."""
    assert tuple(remedies.ADVICE) == tuple(Cause)
    for advice in remedies.ADVICE.values():
        for text in filter(None, (advice.meaning, advice.anywhere, *advice.by_runtime.values())):
            assert text.endswith(".")
            assert text.count("`") % 2 == 0
            assert text == " ".join(text.split())
    page = (DOCS / "reference/commands.md").read_text()
    assert tuple(re.findall(r"^- `(.+?)`: ", page, re.MULTILINE)) == tuple(Cause)


# Every probe that opens a connection can report these causes.
OF_CONNECTIONS = {
    *("name-not-found", "no-addresses", "resolver-failure", "resolver-timeout", "wildcard"),
    "ambiguous-name",
    *("refused", "mesh", "unreachable", "connect-timeout", "closed-early", "no-reply", "protocol"),
    "local",
    *("tls-expired", "tls-name", "tls-untrusted", "tls-client-cert", "tls-plaintext"),
    # The engine can report these causes for any target.
    *("lost", "not-ready"),
}
PACKAGE = Path(schemes.__file__).parents[1]
# The causes in these modules are already in OF_CONNECTIONS.
SHARED = {
    *("core/", "net/dns", "net/mesh.py", "net/tls.py"),
    *("net/attempt.py", "net/connect.py", "net/sockets.py", "net/stream.py"),
    *("targets/target.py", "targets/options/security.py", "targets/values.py"),
    *("probing/causes.py", "probing/connections.py"),
}


def module_of(name: str) -> Path:
    """Return the path of the module that defines a scheme."""
    return (PACKAGE / "protocols").joinpath(*schemes.BUILT_IN[name].split(".")).with_suffix(".py")


def causes_in(module: Path, seen: set[Path]) -> set[str]:
    """Return the causes in a probe's module and in the modules that it imports."""
    if module in seen:
        return set()
    seen.add(module)
    source = module.read_text()
    # The scheme's own list proves nothing.
    code = re.sub(r"\bcauses=\([^)]*\)", "", source)
    found = {Cause[name].value for name in re.findall(r"\bCause\.([A-Z_]+)", code)}
    for node in ast.walk(ast.parse(source)):
        if not isinstance(node, ast.ImportFrom):
            continue
        folder = module.parent if node.level else PACKAGE.parent
        base = folder.joinpath(*(node.module or "").split("."))
        for path in (base, *(base / alias.name for alias in node.names)):
            file = path.with_suffix(".py")
            if not file.exists():
                continue
            inside = file.relative_to(PACKAGE).as_posix()
            if not inside.startswith(tuple(SHARED)):
                found |= causes_in(file, seen)
    return found


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [name for name in schemes.BUILT_IN if scheme_tables.scheme(name).cost]
)
def test_causes_of_services_match_the_code(name: str) -> None:
    """Each service's scheme lists all specific causes that its code can report, and no others."""
    listed = set(scheme_tables.scheme(name).causes)
    in_code = causes_in(module_of(name), set())
    missing, impossible = (
        sorted(in_code - OF_CONNECTIONS - listed),
        sorted(listed - in_code - OF_CONNECTIONS),
    )
    where = f"`causes` in {module_of(name).relative_to(PACKAGE)}"
    assert not missing, (
        f"the probe or a module that it imports can report {missing}; add them to {where}"
    )
    assert not impossible, f"the code never reports {impossible}; remove them from {where}"
