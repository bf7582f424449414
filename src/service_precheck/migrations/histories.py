"""What the rows in each tool's table mean. `tools` lists the values that each row contains."""
# ruff: noqa: ARG002, D102 History documents the methods

import re
from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence
from enum import Enum

from service_precheck.net.sql import Row, is_true

from .migration import Kind, Migration

# Flyway accepts underscores in place of dots.
VERSION = re.compile(r"[0-9]{1,50}(?:[._][0-9]{1,50})*")
NUMBER = re.compile("[0-9]{1,50}")
SCRIPT_SUFFIXES = ("js", "cjs", "mjs", "ts", "cts", "mts", "coffee")


class Progress(Enum):
    """The state of a migration that has started, but has not succeeded."""

    RUNNING = "is running"
    FAILED = "has failed"
    # Some tools store the same for both.
    RUNNING_OR_FAILED = "is running or has failed"


class History(ABC):
    """The migrations in a table. The rows are in the order in which the tool wrote them.

    applied: the ids of the migrations that have succeeded.
    unfinished: the progress of other migrations, by their ids.
    """

    def __init__(self, rows: Iterable[Row]) -> None:
        self.applied: dict[str, None] = {}
        self.unfinished: dict[str, Progress] = {}
        for row in rows:
            self.add([value or "" for value in row])

    @abstractmethod
    def add(self, row: list[str]) -> None:
        """Take in the next row. NULL is an empty text."""

    def includes(self, migration: str) -> bool:
        """Return True if a migration has succeeded. Its id must be valid for the tool."""
        return migration in self.applied

    def required(self, files: Sequence[Migration]) -> Sequence[Migration]:
        """Return the migrations, at least one, without those that the tool evidently leaves out."""
        return files

    def missing(self, needed: Sequence[Migration]) -> list[Migration]:
        """Return those of an application's migrations that the tool has yet to complete."""
        return [migration for migration in needed if not self.includes(migration.id)]

    def skips(self, migration: Migration) -> bool:
        """Return True if the tool will never run a `missing` migration, because it is too old."""
        return False

    def latest(self, needed: str) -> str:
        """Return the id to compare with a `needed` one in a message, or "" if there is none."""
        return next(reversed(self.applied), "")

    def skipped_app(self, needed: str) -> str:
        """Return the app of a `needed` migration if only other apps have rows, or else ""."""
        return ""


class NamedHistory(History):
    """The tool adds a row after each migration, and deletes it after a rollback.

    The last value of a row is the name of a file or a class. A script has the suffix `.ts` in the
    source and `.js` in the image, so these do not count.
    """

    def add(self, row: list[str]) -> None:
        self.applied[_without_suffixes(row[-1])] = None

    def includes(self, migration: str) -> bool:
        return _without_suffixes(migration) in self.applied


def _without_suffixes(name: str) -> str:
    parts = name.split(".")
    while len(parts) > 1 and parts[-1] in SCRIPT_SUFFIXES:
        parts.pop()
    return ".".join(parts)


class SequelizeHistory(NamedHistory):
    """Beside scripts, SQL files may be only their data, so they count once one has a row."""

    def add(self, row: list[str]) -> None:
        # db-migrate's files and table fit, too. Its names start with a scope and a slash.
        super().add([row[0].rpartition("/")[2]])

    def required(self, files: Sequence[Migration]) -> Sequence[Migration]:
        runs_sql = any(name.endswith(".sql") for name in self.applied)
        return [each for each in files if runs_sql or each.kind is Kind.ONCE] or files

    def includes(self, migration: str) -> bool:
        # Umzug's resolver may drop the suffix.
        stem = migration.removesuffix(".sql").removesuffix(".up")
        return super().includes(migration) or stem in self.applied


class LaravelHistory(NamedHistory):
    """Laravel goes by name, so a later row shows that it has passed a conditional migration."""

    def required(self, files: Sequence[Migration]) -> Sequence[Migration]:
        last = max(self.applied, default="")
        return [each for each in files if each.kind is Kind.ONCE or each.id >= last] or files


class NumberedHistory(History):
    """Like NamedHistory, but a row has only the number at the start of the file's name."""

    def add(self, row: list[str]) -> None:
        (name,) = row
        self._record(name, has_succeeded=True)

    def _record(self, name: str, *, has_succeeded: bool) -> None:
        if not NUMBER.fullmatch(name):
            return
        if has_succeeded:
            self.applied[str(int(name))] = None
        else:
            self.applied.pop(str(int(name)), None)

    def includes(self, migration: str) -> bool:
        return str(int(migration)) in self.applied

    def latest(self, needed: str) -> str:
        return max(self.applied, key=int, default="")


class GooseHistory(NumberedHistory):
    """goose starts with a row for version 0. Its older releases add a row after a rollback."""

    def add(self, row: list[str]) -> None:
        _, name, is_applied = row
        self._record(name, has_succeeded=is_true(is_applied) and name != "0")


class SqlxHistory(NumberedHistory):
    """In MySQL, sqlx adds the row first, and marks it when the migration has succeeded."""

    def add(self, row: list[str]) -> None:
        name, has_succeeded = row
        self._record(name, has_succeeded=is_true(has_succeeded))
        if not is_true(has_succeeded):
            self.unfinished[name] = Progress.RUNNING_OR_FAILED


class OldDrizzleHistory(NumberedHistory):
    """Before 1.0, Drizzle stores a migration's timestamp, and runs only those after the latest.

    If somebody corrects a timestamp in the journal, only the hash still leads to the row. Two files
    may be equal, so each row counts for one of them.
    """

    def __init__(self, rows: Iterable[Row]) -> None:
        self._hashes: dict[str, str] = {}
        super().__init__(rows)

    def add(self, row: list[str]) -> None:
        timestamp, sha256 = row
        self._hashes[timestamp] = sha256
        self._record(timestamp, has_succeeded=True)

    def missing(self, needed: Sequence[Migration]) -> list[Migration]:
        in_journal = {str(migration.timestamp) for migration in needed}
        unclaimed = [sha256 for time, sha256 in self._hashes.items() if time not in in_journal]
        missing = []
        for migration in (each for each in needed if str(each.timestamp) not in self.applied):
            if migration.sha256 in unclaimed and self.skips(migration):
                unclaimed.remove(migration.sha256)
            else:
                missing.append(migration)
        return missing

    def skips(self, migration: Migration) -> bool:
        return any(int(timestamp) > migration.timestamp for timestamp in self.applied)


def version_of(text: str) -> tuple[int, ...]:
    """Return the numbers in a VERSION. As in Flyway, 1.1, 001_1 and 1.1.0 are the same."""
    numbers = [int(part) for part in re.split("[._]", text)]
    while numbers and numbers[-1] == 0:
        numbers.pop()
    return tuple(numbers)


class FlywayHistory(History):
    """Flyway adds a row after each step. A baseline stands for all versions up to its own.

    A later release may change a repeatable migration, so each checksum that has ever run counts. It
    may also delete a file, which `repair` then marks. That must not block an older version, so the
    mark counts only if the table has no later version than the application's files.
    """

    def __init__(self, rows: Iterable[Row]) -> None:
        self._versions: dict[tuple[int, ...], str] = {}
        self._deleted: set[tuple[int, ...]] = set()
        self._baseline: tuple[int, ...] | None = None
        # The name of each class that has run, by its version.
        self._classes: dict[tuple[int, ...], str] = {}
        # Each checksum with which a repeatable migration has run, by its description.
        self._checksums: dict[str, set[str]] = {}
        super().__init__(rows)

    def add(self, row: list[str]) -> None:
        _, name, kind, has_succeeded, description, script, checksum = row
        if kind == "SCHEMA" or (name and not VERSION.fullmatch(name)):
            return
        self.unfinished.pop(name or description, None)
        if not is_true(has_succeeded):
            self.unfinished[name or description] = Progress.FAILED
        if name:
            self._add_version(name, kind, script, has_succeeded=is_true(has_succeeded))
        elif is_true(has_succeeded) and kind != "DELETE":
            self._checksums.setdefault(description, set()).add(checksum)

    def _add_version(self, name: str, kind: str, script: str, *, has_succeeded: bool) -> None:
        version = version_of(name)
        if kind == "DELETE":
            self._deleted.add(version)
            return
        self._deleted.discard(version)
        self._versions.pop(version, None)
        if not has_succeeded or kind.startswith("UNDO"):
            return
        self._versions[version] = name
        if kind.endswith("BASELINE"):
            self._baseline = version
        elif kind != "SQL":
            self._classes[version] = script.rpartition(".")[2]

    def missing(self, needed: Sequence[Migration]) -> list[Migration]:
        once = (each for each in needed if each.kind is not Kind.AFTER_EACH_CHANGE)
        newest = max((version_of(migration.id) for migration in once), default=None)
        is_ahead = newest is not None and any(version > newest for version in self._versions)
        return [migration for migration in needed if not self._has(migration, is_ahead=is_ahead)]

    def _has(self, migration: Migration, *, is_ahead: bool) -> bool:
        if migration.kind is Kind.AFTER_EACH_CHANGE:
            description = migration.id.removeprefix("R__").replace("_", " ")
            checksums = self._checksums.get(description, set())
            if migration.checksum is None:
                return bool(checksums)
            return str(migration.checksum) in checksums
        version = version_of(migration.id)
        if self._baseline is not None and version <= self._baseline:
            return True
        if migration.kind is Kind.IN_A_NEW_DATABASE and is_ahead:
            return True
        if version in self._deleted and not is_ahead:
            return False
        # A class may state another version than its name shows, and leave that one to an SQL file.
        if migration.java_class:
            return version in self._classes or migration.java_class in self._classes.values()
        return version in self._versions

    def latest(self, needed: str) -> str:
        present = (name for version, name in self._versions.items() if version not in self._deleted)
        return max(present, key=version_of, default="")


class LiquibaseHistory(History):
    """Liquibase adds a row after each changeset. Only FILE::ID::AUTHOR has to be unique."""

    def add(self, row: list[str]) -> None:
        _, name, file, author, result = row
        if result in ("EXECUTED", "RERAN", "MARK_RAN"):
            self.applied[f"{file}::{name}::{author}"] = None
            self.applied.pop(name, None)
            self.applied[name] = None
        elif result == "FAILED":
            self.unfinished[name] = Progress.FAILED
        elif result == "LOCKED":
            self.unfinished["an update"] = Progress.RUNNING


class PrismaHistory(History):
    """Prisma adds a row before each try of a migration, and completes the row afterwards."""

    def add(self, row: list[str]) -> None:
        _, name, has_finished, is_rolled_back, has_error = row
        if is_true(is_rolled_back):
            return
        if is_true(has_finished):
            self.applied[name] = None
        elif is_true(has_error):
            self.unfinished[name] = Progress.FAILED
        else:
            self.unfinished[name] = Progress.RUNNING


class GolangMigrateHistory(History):
    """golang-migrate keeps one row. It writes the next version first, and marks it as dirty."""

    _highest_applied = -1
    _latest = ""

    def add(self, row: list[str]) -> None:
        name, is_clean = row
        if not NUMBER.fullmatch(name):
            return
        if is_true(is_clean):
            self._highest_applied = int(name)
            self._latest = name
        else:
            self._highest_applied = int(name) - 1
            self._latest = f"{name} (dirty)"
            self.unfinished[name] = Progress.RUNNING_OR_FAILED

    def includes(self, migration: str) -> bool:
        return int(migration) <= self._highest_applied

    def latest(self, needed: str) -> str:
        return self._latest


class DjangoHistory(History):
    """Django adds a row after each migration, and for each one that a squashed one replaces."""

    def add(self, row: list[str]) -> None:
        _, app, name = row
        self.applied[f"{app}.{name}"] = None

    def missing(self, needed: Sequence[Migration]) -> list[Migration]:
        # Django records a squashed migration only at the end of the next `migrate`.
        return [
            migration
            for migration in super().missing(needed)
            if not migration.replaces or not all(map(self.includes, migration.replaces))
        ]

    def latest(self, needed: str) -> str:
        app = needed.partition(".")[0]
        # The names are numbered. The last row may be that of an old squashed migration.
        names = (name for name in self.applied if name.startswith(f"{app}."))
        return max(names, default="")

    def skipped_app(self, needed: str) -> str:
        return needed.partition(".")[0] if self.applied and not self.latest(needed) else ""
