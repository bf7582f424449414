"""A user who follows a hint about migrations gets a target that the gate accepts."""

import re
from collections.abc import Iterator
from itertools import product
from pathlib import Path
from unittest import mock

import pytest

from service_precheck import reading
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.migrations.check import check_migrations
from service_precheck.migrations.tools import BY_NAME
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.sql import MAX_ALL_ROWS, Row
from service_precheck.targets.target import Target
from tests.migrations.folders import example_text

URL = "postgresql://app@db/shop"
RAILS = "#migration-tool=rails#migration=7"

pytestmark = pytest.mark.parametrize("address", [URL, "env(DATABASE_URL)"])


@pytest.fixture(autouse=True)
def folders(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Enter a folder with a subfolder for each tool. `PATH` is like Alembic's."""
    monkeypatch.chdir(tmp_path)
    for name, tool in (*BY_NAME.items(), ("PATH", BY_NAME["alembic"])):
        file = Path(name, tool.example_file or "README")
        file.parent.mkdir(parents=True)
        file.write_text(example_text(tool))
    # Django reads only packages.
    Path("django/shop/migrations/__init__.py").touch()


def parse(text: str) -> Target:
    """Return a target, after the gate has checked its folders. Raises UsageError."""
    (target,) = reading.parse_all([(text, "")], {"DATABASE_URL": URL}).members
    assert isinstance(target, Target)
    return target


def followed(options: str, hint: str) -> Iterator[str]:
    """Yield the options that result from each choice in a hint."""
    for advice in hint.split("; "):
        kept = options
        if "replace the options for migrations" in advice:
            kept = ""
        elif old := re.search(r"\b(?:remove|replace|write)[a-z ]* (#[a-z-]+=)", advice):
            kept = re.sub(f"{old[1]}[^#]*", "", options)
        if advice.startswith("remove"):
            yield kept
        for name, values in re.findall(r"(#[a-z-]+=)(\S+?(?: or \S+?)*)(?=[,.]? |$)", advice):
            yield from (kept + name + value for value in values.split(" or "))


def assert_accepted(address: str, options: str, hints: list[str]) -> None:
    """Check that the gate accepts each result of following all the hints."""
    results = [options]
    for hint in hints:
        results = [result for so_far in results for result in followed(so_far, hint)]
    assert results, hints
    for result in results:
        parse(address + result)


def hints_for(text: str) -> list[str]:
    """Return the advice of each error in a target."""
    try:
        parse(text)
    except UsageError as error:
        return [found.correction for found in error.errors]
    return []


@pytest.mark.slow
@pytest.mark.parametrize("tool", ["", *BY_NAME])
def test_each_combination_of_options(address: str, tool: str) -> None:
    """One correction is enough, whichever options the user has combined."""
    for parts in product(
        [f"#migration-tool={tool}" if tool else ""],
        ["", "#migration=42", "#migration=V42__a.sql"],
        ["", f"#migration-dir={tool or 'alembic'}"],
        ["", "#migration-table=history"],
        ["", "#on-unknown-revision=wait"],
    ):
        options = "".join(parts)
        assert_accepted(address, options, hints_for(address + options))


@pytest.mark.parametrize(
    "options",
    [
        "#migration-dir=flyway#migration=V2",
        "#migration-dir=flyway#on-unknown-revision=ready",
    ],
)
def test_errors_that_the_files_show(address: str, options: str) -> None:
    """The same holds if the gate takes the tool from a folder."""
    (hint,) = hints_for(address + options)
    assert_accepted(address, options, [hint])


@pytest.mark.parametrize(
    ("options", "tables", "rows"),
    [
        (RAILS, [("other", "schema_migrations", "version")], []),
        (RAILS, [("my shop", "schema_migrations", "version")], []),
        (RAILS, [("public", "schema_migrations", "id")], []),
        (RAILS, [("public", f"{s}chema_migrations", "version") for s in "sS"], []),
        (RAILS, [("public", "schema_migrations", "version")], [("1",)] * MAX_ALL_ROWS),
        (
            "#migration-tool=django#migration=shop.0006_add",
            [("public", "django_migrations", column) for column in ("id", "app", "name")],
            [("1", "shop", "0006_add_notes")],
        ),
        (
            "#migration-dir=alembic#on-unknown-revision=wait",
            [("public", "alembic_version", "version_num")],
            [("later",)],
        ),
    ],
    ids=["schema", "odd schema", "columns", "two tables", "long", "short id", "unknown revision"],
)
def test_hints_while_waiting(
    address: str, options: str, tables: list[tuple[str, str, str]], rows: list[Row]
) -> None:
    """The same holds for each state of a database in which the gate proposes an option."""
    session = mock.Mock(peer="db", missing_table_hint="")
    session.list_columns.return_value = [
        (*column, *["t" if column[0] == "public" else "f"] * 2, "t") for column in tables
    ]
    session.select.return_value = rows
    with pytest.raises(NotReady) as caught:
        check_migrations(parse(address + options), session, Attempt(0, Shared()))
    assert_accepted(address, options, [caught.value.verdict.hint])
