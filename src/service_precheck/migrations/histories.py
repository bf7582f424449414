"""What the rows in each tool's table mean. `tools` lists the values that each row contains."""
# ruff: noqa: ARG002, D102 History documents the methods

import re
from abc import ABC, abstractmethod
from collections.abc import Iterable
from enum import Enum

from service_precheck.net.sql import Row, is_true

# Flyway accepts underscores in place of dots.
VERSION = re.compile(r"[0-9]{1,50}(?:[._][0-9]{1,50})*")
NUMBER = re.compile("[0-9]{1,50}")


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

    def is_beyond(self, baseline: str) -> bool:
        """Return True if a migration that follows a baseline file has succeeded."""
        return False

    def latest(self, needed: str) -> str:
        """Return the id to compare with a `needed` one in a message, or "" if there is none."""
        return next(reversed(self.applied), "")

    def skipped_app(self, needed: str) -> str:
        """Return the app of a `needed` migration if only other apps have rows, or else ""."""
        return ""


def version_of(text: str) -> tuple[int, ...]:
    """Return the numbers in a VERSION. As in Flyway, 1.1, 001_1 and 1.1.0 are the same."""
    numbers = [int(part) for part in re.split("[._]", text)]
    while numbers and numbers[-1] == 0:
        numbers.pop()
    return tuple(numbers)


class FlywayHistory(History):
    """Flyway adds a row after each step. A baseline stands for all versions up to its own."""

    def __init__(self, rows: Iterable[Row]) -> None:
        self._versions: dict[tuple[int, ...], str] = {}
        self._baseline: tuple[int, ...] | None = None
        super().__init__(rows)

    def add(self, row: list[str]) -> None:
        _, name, kind, has_succeeded = row
        # Repeatable migrations have no version. DELETE only notes that a file is gone.
        if not VERSION.fullmatch(name) or kind in ("SCHEMA", "DELETE"):
            return
        version = version_of(name)
        self._versions.pop(version, None)
        self.unfinished.pop(name, None)
        if not is_true(has_succeeded):
            self.unfinished[name] = Progress.FAILED
        elif not kind.startswith("UNDO"):
            self._versions[version] = name
            if kind.endswith("BASELINE"):
                self._baseline = version

    def includes(self, migration: str) -> bool:
        version = version_of(migration)
        if self._baseline is not None and version <= self._baseline:
            return True
        return version in self._versions

    def is_beyond(self, baseline: str) -> bool:
        return any(version > version_of(baseline) for version in self._versions)

    def latest(self, needed: str) -> str:
        return max(self._versions.values(), key=version_of, default="")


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


class RailsHistory(History):
    """Rails adds a row after each migration. An older one may come later, from another branch."""

    def add(self, row: list[str]) -> None:
        (name,) = row
        if NUMBER.fullmatch(name):
            self.applied[str(int(name))] = None

    def includes(self, migration: str) -> bool:
        return str(int(migration)) in self.applied

    def latest(self, needed: str) -> str:
        return max(self.applied, key=int, default="")


class DjangoHistory(History):
    """Django adds a row after each migration, and for each one that a squashed one replaces."""

    def add(self, row: list[str]) -> None:
        _, app, name = row
        self.applied[f"{app}.{name}"] = None

    def latest(self, needed: str) -> str:
        app = needed.partition(".")[0]
        # The names are numbered. The last row may be that of an old squashed migration.
        names = (name for name in self.applied if name.startswith(f"{app}."))
        return max(names, default="")

    def skipped_app(self, needed: str) -> str:
        return needed.partition(".")[0] if self.applied and not self.latest(needed) else ""
