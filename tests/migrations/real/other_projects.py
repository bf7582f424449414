"""The projects for goose, dbmate, sqlx and Laravel. See `projects`."""

from harness.process import Gate, need, need_cached
from tests.migrations.real.databases import BRAKE
from tests.migrations.real.projects import (
    PROGRAMS,
    MigratingProject,
    create,
    drop,
    installed,
    script,
)
from tools.servers import npm


class GooseProject(MigratingProject):
    """A project with goose."""

    name = "goose"
    migrate_words = ("up", "-allow-missing")
    revert_words = ("down",)

    def tool(self, *words: str) -> Gate:
        url = self.database.go_url.removeprefix("mysql://")
        driver = "mysql" if self.database.scheme == "mysql" else "postgres"
        return Gate(f"-dir={self.folder}", driver, url, *words, command=[need_cached("goose")])

    def files(self, number: int) -> dict[str, str]:
        text = f"-- +goose Up\n{script(create(number))}-- +goose Down\n{drop(number)};\n"
        return {f"{number:05}_orders.sql": text}


class DbmateProject(MigratingProject):
    """A project with dbmate."""

    name = "dbmate"
    migrate_words = ("migrate",)
    revert_words = ("rollback",)

    def tool(self, *words: str) -> Gate:
        program = installed(npm.folder()) / "node_modules/@dbmate/linux-x64/bin/dbmate"
        url = self.database.owner_url(self.database.scheme)
        url += "" if self.database.scheme == "mysql" else "?sslmode=disable"
        settings = (f"--url={url}", f"--migrations-dir={self.folder}", "--no-dump-schema")
        return Gate(*settings, *words, command=[str(program)])

    def files(self, number: int) -> dict[str, str]:
        text = f"-- migrate:up\n{script(create(number))}-- migrate:down\n{drop(number)};\n"
        return {f"{number:03}_orders.sql": text}


class SqlxProject(MigratingProject):
    """A project with sqlx, whose files look like golang-migrate's."""

    name = "sqlx"
    migrate_words = ("run",)
    revert_words = ("revert",)

    def tool(self, *words: str) -> Gate:
        env = {"DATABASE_URL": self.database.owner_url(self.database.scheme)}
        return Gate(*words, command=[need_cached("sqlx"), "migrate"], cwd=self.root, env=env)

    def files(self, number: int) -> dict[str, str]:
        return {
            f"{number:04}_orders.up.sql": script(create(number)),
            f"{number:04}_orders.down.sql": script(drop(number)),
        }


class LaravelProject(MigratingProject):
    """A project with Laravel's migrator."""

    name = "laravel"
    migrate_words = ("up",)
    revert_words = ("down",)

    def tool(self, *words: str) -> Gate:
        command = [need("/usr/bin/php", "php-cli"), str(PROGRAMS / "laravel.php")]
        url = self.database.owner_url(self.database.scheme)
        return Gate(url, *words, command=command, cwd=self.root)

    def id(self, number: int) -> str:
        return f"2026_01_{number:02}_120000_orders"

    def files(self, number: int) -> dict[str, str]:
        text = f"""<?php
            use Illuminate\\Database\\Capsule\\Manager as DB;
            return new class extends Illuminate\\Database\\Migrations\\Migration {{
                function up() {{ DB::statement("{BRAKE}"); DB::statement("{create(number)}"); }}
                function down() {{ DB::statement("{drop(number)}"); }}
            }};
        """
        return {f"{self.id(number)}.php": text}
