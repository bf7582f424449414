"""The projects for the tools of Node.js, other than Prisma. See `projects`."""

import json
import shutil
from pathlib import Path

from harness.process import Gate, need_cached
from tests.migrations.real.databases import BRAKE, ShopDatabase
from tests.migrations.real.projects import PROGRAMS, MigratingProject, create, drop, installed
from tools.servers import npm


class NodeProject(MigratingProject):
    """A project whose tool runs in `programs/migrate.mjs`, under the name `library`."""

    library: str
    migrate_words = ("up",)
    revert_words = ("down",)

    def __init__(self, root: Path, database: ShopDatabase) -> None:
        super().__init__(root, database)
        (root / "node_modules").symlink_to(installed(npm.folder()) / "node_modules")
        shutil.copy(PROGRAMS / "migrate.mjs", root)
        self.url = database.owner_url(database.scheme)

    def tool(self, *words: str) -> Gate:
        command = [need_cached("node"), "migrate.mjs", self.library, self.url]
        return Gate(*words, command=command, cwd=self.root)


def _compiled(name: str, text: str) -> dict[str, str]:
    """Return the files that TypeScript's compiler writes for one module."""
    return {f"{name}.js": text, f"{name}.js.map": "{}", f"{name}.d.ts": "export {};"}


class _ScriptProject(NodeProject):
    """A project whose migrations export `up` and `down`. `execute` runs the statement `text`."""

    execute: str
    has_declarations = True

    def id(self, number: int) -> str:
        return f"202601{number:02}120000_orders"

    def files(self, number: int) -> dict[str, str]:
        text = f"""
            const execute = (context, text) => {self.execute};
            exports.up = async (context) => {{
                await execute(context, "{BRAKE}");
                await execute(context, "{create(number)}");
            }};
            exports.down = (context) => execute(context, "{drop(number)}");
        """
        files = _compiled(self.id(number), text)
        if not self.has_declarations:
            del files[f"{self.id(number)}.d.ts"]
        return files


class KnexProject(_ScriptProject):
    """A project with Knex, which would take a declaration for a migration."""

    name = library = "knex"
    execute = "context.raw(text)"
    has_declarations = False


class KyselyProject(_ScriptProject):
    """A project with Kysely."""

    name = library = "kysely"
    execute = 'require("kysely").sql.raw(text).execute(context)'


class UmzugProject(_ScriptProject):
    """A project with Sequelize and Umzug."""

    name, library = "sequelize", "umzug"
    execute = "context.context.query(text)"


class SequelizeProject(_ScriptProject):
    """A project with Sequelize's command line."""

    name = "sequelize"
    execute = "context.sequelize.query(text)"
    migrate_words = ("db:migrate",)
    revert_words = ("db:migrate:undo",)

    def tool(self, *words: str) -> Gate:
        command = [need_cached("node"), "node_modules/sequelize-cli/lib/sequelize"]
        return Gate(*words, f"--url={self.url}", command=command, cwd=self.root)


class TypeOrmProject(NodeProject):
    """A project with TypeORM. The names of its files differ from those of its classes."""

    name = library = "typeorm"

    def id(self, number: int) -> str:
        return f"Orders{1769860800000 + number}"

    def files(self, number: int) -> dict[str, str]:
        text = f"""
            module.exports = class {self.id(number)} {{
                async up(runner) {{
                    await runner.query("{BRAKE}");
                    await runner.query("{create(number)}");
                }}
                down = (runner) => runner.query("{drop(number)}");
            }};
        """
        return _compiled(f"{number}-add-orders", text)


class DrizzleProject(NodeProject):
    """A project with Drizzle 1.0, whose files look like Prisma's."""

    name = library = "drizzle"
    revert_words = ()

    def id(self, number: int) -> str:
        return f"202601{number:02}120000_orders"

    def script(self, number: int) -> str:
        return f"{BRAKE};--> statement-breakpoint\n{create(number)};"

    def files(self, number: int) -> dict[str, str]:
        folder = self.id(number)
        return {f"{folder}/migration.sql": self.script(number), f"{folder}/snapshot.json": "{}"}


class OldDrizzleProject(DrizzleProject):
    """A project with Drizzle before 1.0, which has a journal."""

    library = "old-drizzle"
    supports_id = False

    def id(self, number: int) -> str:
        return str(1769860800000 + number)

    def files(self, number: int) -> dict[str, str]:
        entries = [
            {"when": int(self.id(each)), "tag": f"{each:04}_orders", "breakpoints": True}
            for each in (*self.numbers, number)
        ]
        journal = json.dumps({"entries": entries})
        return {f"{number:04}_orders.sql": self.script(number), "meta/_journal.json": journal}
