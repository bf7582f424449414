"""An application's project for each migration tool. It writes the files, and runs the real tool.

Migration N creates the table `orders_N`, which version N of the application reads.
"""

import contextlib
import shutil
import subprocess
import sys
import tempfile
import time
from abc import ABC, abstractmethod
from collections.abc import Iterator
from importlib import resources
from pathlib import Path
from textwrap import dedent

import pytest

from harness.process import Gate, need, need_cached
from tests.migrations.real.databases import BRAKE, BRAKE_TABLE, PASSWORD, ShopDatabase
from tests.migrations.real.releases import Release
from tools.servers import maven, npm

PROGRAMS = Path(__file__).with_name("programs")
# The seconds that a tool may take on an overloaded machine.
PATIENCE = 120


def create(number: int) -> str:
    """Return the statement that a migration exists for."""
    return f"CREATE TABLE orders_{number} (id int)"


def drop(number: int) -> str:
    """Return the statement that reverts a migration."""
    return f"DROP TABLE orders_{number}"


def script(statement: str) -> str:
    """Return an SQL file that executes a statement, unless the test holds or breaks it."""
    return f"{BRAKE};\n{statement};\n"


def installed(folder: Path) -> Path:
    """Return a folder that `tools.servers` creates, or skip the test."""
    if not folder.exists():
        pytest.skip(f"needs {folder.name} (python -m tools.install services)")
    return folder


def _class_path(tool: str) -> str:
    return ":".join([".", *(f"{installed(maven.folder(name))}/libs/*" for name in (tool, "jdbc"))])


def _java(tool: str) -> list[str]:
    quick_start = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xverify:none")
    return [need("java", "default-jdk-headless"), *quick_start, "-cp", _class_path(tool)]


class MigratingProject(ABC):
    """A project in the folder `root`. Its migrations are in `root/migrations`."""

    # The value of #migration-tool=.
    name: str
    migrate_words: tuple[str, ...]
    # The arguments that go back from 10 to 9. Flyway's free edition and Prisma have none.
    revert_words: tuple[str, ...] = ()
    # Whether the gate supports #migration= and #migration-dir= for this tool.
    supports_id = True
    supports_folder = True
    folder_options = ""

    def __init__(self, root: Path, database: ShopDatabase) -> None:
        self.root = root
        self.database = database
        self.folder = root / "migrations"
        self.folder.mkdir()
        self.numbers: list[int] = []

    @abstractmethod
    def tool(self, *words: str) -> Gate:
        """Return the tool's process with these arguments. A `with` block starts it."""

    @abstractmethod
    def files(self, number: int) -> dict[str, str]:
        """Return the name and the text of each file of the next migration."""

    def id(self, number: int) -> str:
        """Return the value of #migration= for a migration."""
        return str(number)

    def target(self, migration: str) -> str:
        """Return a target that waits for the migration with this id."""
        return f"{self.database.target}#migration-tool={self.name}#migration={migration}"

    def write(self, name: str, text: str) -> None:
        """Write a file in the folder of migrations."""
        file = self.folder / name
        file.parent.mkdir(exist_ok=True)
        file.write_text(text)

    def add(self, number: int) -> Release:
        """Add a migration, and return the version of the application that needs it."""
        for name, text in self.files(number).items():
            self.write(name, text)
        self.numbers.append(number)
        return self.release(number)

    def release(self, number: int) -> Release:
        """Return a version that needs this migration, with its own copy of the current files."""
        targets = []
        if self.supports_id:
            targets.append(self.target(self.id(number)))
        if self.supports_folder:
            image = Path(tempfile.mkdtemp(dir=self.root))
            copy = shutil.copytree(self.folder, image / "shop/migrations")
            targets.append(f"{self.database.target}#migration-dir={copy}{self.folder_options}")
        return Release(self.database, f"SELECT id FROM orders_{number}", targets)

    def run(self, *words: str) -> None:
        """Run the tool, which must succeed."""
        with self.tool(*words) as tool:
            done = tool.wait(PATIENCE)
        assert done.status == 0, done.stdout + done.stderr

    def migrate(self) -> None:
        """Apply all migrations."""
        self.run(*self.migrate_words)

    @contextlib.contextmanager
    def running(self, *words: str) -> Iterator[None]:
        """Run the tool, and hold it inside its first migration until the block ends."""
        with contextlib.ExitStack() as stack:
            with self.database.locked(BRAKE_TABLE):
                tool = stack.enter_context(self.tool(*words))
                while not self.database.is_blocked("owner"):
                    assert tool.running(), tool.stdout + tool.stderr
                    time.sleep(0.2)
                yield
            done = tool.wait(PATIENCE)
        assert done.status == 0, done.stdout + done.stderr

    def fail(self, *settings: str) -> None:
        """Run the next migration, and make it fail."""
        with self.database.broken(), self.tool(*settings, *self.migrate_words) as tool:
            done = tool.wait(PATIENCE)
        assert done.status != 0
        assert "pressure" in done.stdout + done.stderr, done.stdout + done.stderr

    def repair(self) -> None:  # noqa: B027 most tools need no repair
        """Allow the tool to try the last migration again, after it has failed."""


class FlywayProject(MigratingProject):
    """A project with Flyway."""

    name = "flyway"
    migrate_words = ("migrate",)

    def tool(self, *words: str) -> Gate:
        command = [*_java("flyway"), str(PROGRAMS / "RunFlyway.java")]
        settings = (f"url={self.database.jdbc_url}", f"locations=filesystem:{self.folder}")
        env = {"REDGATE_DISABLE_TELEMETRY": "true"}
        return Gate(*settings, *words, command=command, cwd=self.root, env=env)

    def add_class(self, name: str, version: str, statement: str) -> None:
        """Compile a migration that states its version in its code."""
        source = self.root / f"{name}.java"
        source.write_text(f"""
            package migrations;
            import org.flywaydb.core.api.*;
            import org.flywaydb.core.api.migration.*;
            public class {name} implements JavaMigration {{
                public MigrationVersion getVersion() {{
                    return MigrationVersion.fromVersion("{version}");
                }}
                public String getDescription() {{ return "orders"; }}
                public Integer getChecksum() {{ return null; }}
                public boolean canExecuteInTransaction() {{ return true; }}
                public void migrate(Context context) throws Exception {{
                    context.getConnection().createStatement().execute("{statement}");
                }}
            }}
        """)
        javac = need("javac", "default-jdk-headless")
        subprocess.run([javac, "-cp", _class_path("flyway"), "-d", self.root, source], check=True)

    def files(self, number: int) -> dict[str, str]:
        return {f"V{number}__orders.sql": script(create(number))}

    def repair(self) -> None:
        self.run("repair")


class LiquibaseProject(MigratingProject):
    """A project with Liquibase."""

    name = "liquibase"
    migrate_words = ("update",)
    revert_words = ("rollback-count", "--count=1")
    supports_folder = False

    def __init__(self, root: Path, database: ShopDatabase) -> None:
        super().__init__(root, database)
        (root / "all.yaml").write_text("databaseChangeLog: [includeAll: {path: migrations}]")

    def tool(self, *words: str) -> Gate:
        command = [*_java("liquibase"), "liquibase.integration.commandline.LiquibaseCommandLine"]
        settings = (f"--url={self.database.jdbc_url}", "--changelog-file=all.yaml")
        return Gate("--analytics-enabled=false", *words, *settings, command=command, cwd=self.root)

    def files(self, number: int) -> dict[str, str]:
        header = f"--liquibase formatted sql\n--changeset ann:{number}\n"
        return {f"{number:04}.sql": f"{header}{script(create(number))}--rollback {drop(number)};\n"}


class PrismaProject(MigratingProject):
    """A project with Prisma's WebAssembly engine, which cannot migrate MySQL."""

    name = "prisma"
    migrate_words = ("deploy",)

    def __init__(self, root: Path, database: ShopDatabase) -> None:
        super().__init__(root, database)
        (root / "node_modules").symlink_to(installed(npm.folder()) / "node_modules")
        shutil.copy(PROGRAMS / "prisma.config.mjs", root)
        provider = 'provider = "postgresql"\n'
        schema = f'datasource db {{\n{provider}url = env("DATABASE_URL")\n}}\n'
        (root / "schema.prisma").write_text(schema)
        self.write("migration_lock.toml", provider)

    def tool(self, *words: str) -> Gate:
        command = [need_cached("node"), "node_modules/prisma/build/index.js", "migrate"]
        env = {
            "DATABASE_URL": self.database.owner_url("postgresql"),
            # Without these, Prisma looks for updates, and downloads engines that it does not use.
            "CHECKPOINT_DISABLE": "1",
            "PRISMA_QUERY_ENGINE_LIBRARY": "/bin/true",
            # `resolve` runs the native engine, but only to check that the database is reachable.
            "PRISMA_SCHEMA_ENGINE_BINARY": "/bin/true",
        }
        return Gate(*words, command=command, cwd=self.root, env=env)

    def id(self, number: int) -> str:
        return f"202601{number:02}120000_orders"

    def files(self, number: int) -> dict[str, str]:
        return {f"{self.id(number)}/migration.sql": script(create(number))}

    def repair(self) -> None:
        self.run("resolve", "--rolled-back", self.id(self.numbers[-1]))


class GolangMigrateProject(MigratingProject):
    """A project with golang-migrate."""

    name = "golang-migrate"
    migrate_words = ("up",)
    revert_words = ("down", "1")

    def tool(self, *words: str) -> Gate:
        settings = (f"-path={self.folder}", f"-database={self.database.go_url}")
        return Gate(*settings, *words, command=[need_cached("migrate")])

    def files(self, number: int) -> dict[str, str]:
        return {
            f"{number:06}_orders.up.sql": script(create(number)),
            f"{number:06}_orders.down.sql": script(drop(number)),
        }

    def repair(self) -> None:
        self.run("force", self.id(self.numbers[-2]))


class RailsProject(MigratingProject):
    """A project with Rails' Active Record. Its files have numbers with leading zeros."""

    name = "rails"
    migrate_words = ("db:migrate",)
    revert_words = ("db:rollback",)

    def tool(self, *words: str) -> Gate:
        command = [need("/usr/bin/ruby", "ruby"), str(PROGRAMS / "rails.rb")]
        url = self.database.owner_url(self.database.rails_scheme)
        return Gate(url, *words, command=command, cwd=self.root)

    def files(self, number: int) -> dict[str, str]:
        text = f"""\
            class Orders{number} < ActiveRecord::Migration[6.1]
              def change
                up_only {{ execute "{BRAKE}" }}
                create_table :orders_{number}
              end
            end
        """
        return {f"{number:03}_orders{number}.rb": dedent(text)}


class DjangoProject(MigratingProject):
    """A project with Django, and its application `shop`."""

    name = "django"
    migrate_words = ("migrate",)
    revert_words = ("migrate", "shop", "0009")

    def __init__(self, root: Path, database: ShopDatabase) -> None:
        super().__init__(root, database)
        settings = f"""\
            import pymysql
            pymysql.install_as_MySQLdb()
            INSTALLED_APPS = ["shop"]
            MIGRATION_MODULES = dict(shop="migrations")
            DATABASES = dict(default=dict(
                ENGINE="django.db.backends.{database.scheme}", NAME="{database.name}",
                HOST="127.0.0.1", PORT={database.port}, USER="owner", PASSWORD="{PASSWORD}",
            ))
        """
        (root / "settings.py").write_text(dedent(settings))
        (root / "shop").mkdir()
        self.write("__init__.py", "")

    def tool(self, *words: str) -> Gate:
        command = [sys.executable, "-m", "django"]
        return Gate(*words, "--settings=settings", command=command, cwd=self.root)

    def id(self, number: int) -> str:
        return f"shop.{number:04}_orders"

    def files(self, number: int) -> dict[str, str]:
        parents = [("shop", f"{parent:04}_orders") for parent in self.numbers[-1:]]
        text = f"""\
            from django.db import migrations
            class Migration(migrations.Migration):
                dependencies = {parents}
                operations = [migrations.RunSQL({[BRAKE, create(number)]}, "{drop(number)}")]
        """
        return {f"{number:04}_orders.py": dedent(text)}


class AlembicProject(MigratingProject):
    """A project with Alembic."""

    name = "alembic"
    migrate_words = ("upgrade", "heads")
    revert_words = ("downgrade", "-1")
    supports_id = False
    folder_options = "#on-unknown-revision=ready"

    def __init__(self, root: Path, database: ShopDatabase) -> None:
        super().__init__(root, database)
        settings = """\
            [alembic]
            script_location = .
            version_locations = migrations
            path_separator = os
        """
        environment = f"""\
            from alembic import context
            from sqlalchemy import create_engine
            engine = create_engine("{database.owner_url(database.sqlalchemy_scheme)}")
            with engine.connect() as connection:
                context.configure(connection=connection)
                with context.begin_transaction():
                    context.run_migrations()
        """
        (root / "alembic.ini").write_text(dedent(settings))
        (root / "env.py").write_text(dedent(environment))
        template = resources.files("alembic") / "templates/generic/script.py.mako"
        (root / "script.py.mako").write_text(template.read_text())

    def tool(self, *words: str) -> Gate:
        return Gate(*words, command=[sys.executable, "-m", "alembic"], cwd=self.root)

    def id(self, number: int) -> str:
        return f"rev{number}"

    def files(self, number: int) -> dict[str, str]:
        parent = self.id(self.numbers[-1]) if self.numbers else None
        return {f"{self.id(number)}_orders.py": self.revision(number, parent)}

    def revision(self, number: int, parent: str | None, depends_on: str | None = None) -> str:
        """Return the text of a revision's file."""
        text = f"""\
            from alembic import op
            revision = "{self.id(number)}"
            down_revision = {parent!r}
            depends_on = {depends_on!r}
            def upgrade():
                op.execute("{BRAKE}")
                op.execute("{create(number)}")
            def downgrade():
                op.execute("{drop(number)}")
        """
        return dedent(text)
