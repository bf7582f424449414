"""One migration that an application needs."""

from enum import Enum, auto
from typing import NamedTuple


class Kind(Enum):
    """When a migration runs."""

    ONCE = auto()
    # Flyway's baselines, and its repeatable migrations.
    IN_A_NEW_DATABASE = auto()
    AFTER_EACH_CHANGE = auto()
    # Umzug's SQL files.
    WITH_A_RESOLVER = auto()
    # Laravel asks the migration's `shouldRun()`, and adds no row if that returns false.
    ON_A_CONDITION = auto()


class Migration(NamedTuple):
    """A migration from a file, or from `#migration=`. The log shows its `id`.

    replaces: the ids of the migrations that Django has squashed into this one.
    java_class: the name of the class, if Flyway runs it as one.
    checksum: Flyway's checksum of a repeatable migration, or None if the gate cannot compute it.
    timestamp: the time in Drizzle's journal, in milliseconds.
    sha256: the hash of Drizzle's file in hexadecimal, or None if the file is missing.
    subfolder: where TypeORM's file is below the folder, or "".
    """

    id: str
    kind: Kind = Kind.ONCE
    replaces: tuple[str, ...] = ()
    java_class: str = ""
    checksum: int | None = None
    timestamp: int = 0
    sha256: str | None = None
    subfolder: str = ""
