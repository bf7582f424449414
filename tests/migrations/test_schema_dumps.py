"""The migrations that the gate requires after Laravel's `schema:dump --prune`."""

from pathlib import Path

import pytest

from service_precheck.core.errors import UsageError
from tests.migrations.folders import ids, write

OLD, NEW, ADDED = "0001_01_01_000000_users", "2026_01_01_000000_notes", "2026_02_01_000000_tags"
POSTGRESQL = (
    f"COPY public.migrations (id, migration, batch) FROM stdin;\n1\t{NEW}\t1\n2\t{OLD}\t2\n\\.\n"
)
MYSQL = f"INSERT INTO `migrations` (`id`, `migration`, `batch`) VALUES (2,'{NEW}',1);\n"
SQLITE = f"INSERT INTO migrations VALUES(3,'{ADDED}',1);\n"


@pytest.mark.parametrize("folder", ["migrations", "schema"])
@pytest.mark.parametrize(
    ("name", "text"),
    [("pgsql-schema.sql", POSTGRESQL), ("mysql-schema.sql", MYSQL), ("mysql-schema.dump", MYSQL)],
    ids=["PostgreSQL", "MySQL", "older MySQL"],
)
def test_only_a_dump(folder: str, name: str, text: str, tmp_path: Path) -> None:
    """The gate needs the dump's newest migration. The dump for tests with SQLite does not count."""
    write(tmp_path / "schema", name, text=text)
    write(tmp_path / "schema", "sqlite-schema.sql", text=SQLITE)
    assert ids(tmp_path / folder) == [NEW]


@pytest.mark.parametrize(
    ("file", "text", "expected"),
    [
        (".gitkeep", "", [NEW]),
        (f"{ADDED}.php", "", [ADDED]),
        (f"{ADDED}.php", "function shouldRun() { return false; }", [NEW]),
        (f"{ADDED}.php", "function shouldRun() { return on(); }", [NEW, ADDED]),
    ],
)
def test_files_after_a_dump(file: str, text: str, expected: list[str], tmp_path: Path) -> None:
    """The row of a later file proves that the schema is loaded, but only if that file must run."""
    write(tmp_path, "schema/pgsql-schema.sql", text=POSTGRESQL)
    write(tmp_path / "migrations", file, text=text)
    assert ids(tmp_path / "migrations") == expected


def test_the_dump_of_another_connection(tmp_path: Path) -> None:
    """`#migration-ignore=` leaves it out."""
    write(tmp_path, "schema/mysql-schema.sql", text=MYSQL)
    write(tmp_path, "schema/tenant-schema.sql", text=MYSQL.replace(NEW, ADDED))
    assert ids(tmp_path / "migrations", "#migration-ignore=tenant-schema.sql") == [NEW]


@pytest.mark.parametrize(
    ("folder", "text"), [("migratoins", MYSQL), ("migrations", "CREATE TABLE users ();")]
)
def test_a_missing_folder_is_still_an_error(folder: str, text: str, tmp_path: Path) -> None:
    """A dump does not replace a wrong path, and proves nothing without its rows."""
    write(tmp_path, "schema/mysql-schema.sql", text=text)
    with pytest.raises(UsageError, match="does not exist"):
        ids(tmp_path / folder)
