"""Each target in the guide's table works with its real tool."""

import re
from pathlib import Path

import pytest

from harness.guides import guide
from harness.process import Gate
from tests.migrations.real.databases import ShopDatabase
from tests.migrations.real.projects import AlembicProject, MigratingProject

pytestmark = pytest.mark.timeout(400)

OPTIONS = dict(re.findall(r"(?m)^\| (.+?) \| .+ \| `(#.+)` \|$", guide("migrations")))
PROJECTS = {getattr(kind, "name", ""): kind for kind in MigratingProject.__subclasses__()}
# A project writes the guide's migration for the number 42, or for one of these.
NUMBERS = {"Prisma": 31, "Rails": 20260131120000}


def pod(tool: str, database: ShopDatabase) -> Gate:
    """Return the gate with the guide's target for a tool. A `with` block starts it."""
    return Gate(f"env(DATABASE_URL){OPTIONS[tool]}", env={"DATABASE_URL": database.target})


@pytest.mark.parametrize("tool", [tool for tool in OPTIONS if tool != "any tool"])
def test_the_target_of_each_tool(tool: str, database: ShopDatabase, tmp_path: Path) -> None:
    """The gate waits for an empty database, opens after the migration, and after a later one."""
    project = PROJECTS[tool.lower()](tmp_path, database)
    number = NUMBERS.get(tool, 42)
    project.add(number)
    with pod(tool, database) as first:
        first.wait_output("[migration-pending]")
        project.migrate()
        assert first.wait().status == 0

    project.add(number + 1)
    project.migrate()
    with pod(tool, database) as restarted:
        assert restarted.wait().status == 0


def test_the_target_for_any_tool(database: ShopDatabase, tmp_path: Path) -> None:
    """The gate waits while the table lacks the column, and opens after the migration."""
    database.sql("CREATE TABLE orders (id int); ALTER TABLE orders OWNER TO owner")
    project = AlembicProject(tmp_path, database)
    upgrade = "def upgrade(): op.execute('ALTER TABLE orders ADD note text')"
    project.write(
        "a.py", f"from alembic import op\nrevision = 'a'\ndown_revision = None\n{upgrade}"
    )
    with pod("any tool", database) as gate:
        gate.wait_output("[missing-object]")
        project.migrate()
        assert gate.wait().status == 0
