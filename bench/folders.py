"""The CPU time to compare a folder of migrations with a database that has them all."""

import compileall
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from harness.protocols.postgresql.server import PostgreSQL

from .competitors import GATE, Programs
from .launch import Launcher, in_turns
from .results import MILLI, Goal, Row
from .server_states import PASSWORD

ALEMBIC = "alembic current"
COUNTS = (50, 5000)
REVISION = '''"""Add a table."""
import sqlalchemy as sa
from alembic import op

revision: str = "r{number}"
down_revision: str | None = {parent!r}
branch_labels: str | None = None
depends_on: str | None = None

def upgrade() -> None:
    op.create_table("t{number}", sa.Column("id", sa.Integer(), primary_key=True))

def downgrade() -> None:
    op.drop_table("t{number}")
'''
ENVIRONMENT = """
from alembic import context
from sqlalchemy import create_engine
with create_engine({url!r}).connect() as connection:
    context.configure(connection=connection)
    context.run_migrations()
"""


def measure(programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Measure the gate, and Alembic's own check with its compiled files."""
    with PostgreSQL() as server, Launcher() as launcher:
        server.sql(f"CREATE USER app SUPERUSER PASSWORD '{PASSWORD}'")
        server.sql("CREATE TABLE alembic_version AS SELECT '' AS version_num")
        address = f"app:{PASSWORD}@{server.address}/postgres?sslmode=disable"
        for count in COUNTS:
            server.sql(f"UPDATE alembic_version SET version_num = 'r{count}'")
            with tempfile.TemporaryDirectory() as name:
                _write_project(Path(name), count, f"postgresql+psycopg://{address}")
                options = f"#migration-dir={name}/versions#on-unknown-revision=wait"
                alembic = [sys.executable, "-m", "alembic", f"--config={name}/alembic.ini"]
                commands = {
                    GATE: [programs.gate, f"postgresql://{address}{options}"],
                    ALEMBIC: [*alembic, "current", "--check-heads"],
                }
                runs = in_turns(launcher, commands, 2 if quick else 15)
            cpu = {program: [run.cpu * MILLI for run in own] for program, own in runs.items()}
            yield Row(f"folders/{count}", "ms", cpu, Goal(0.5, ALEMBIC))


def _write_project(root: Path, count: int, url: str) -> None:
    (root / "alembic.ini").write_text("[alembic]\nscript_location = %(here)s\n")
    (root / "env.py").write_text(ENVIRONMENT.format(url=url))
    (root / "versions").mkdir()
    for number in range(1, count + 1):
        text = REVISION.format(number=number, parent=f"r{number - 1}" if number > 1 else None)
        (root / f"versions/r{number}_table.py").write_text(text)
    compileall.compile_dir(root, quiet=1)
