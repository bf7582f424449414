"""The failures after which the gate goes on without a target. `engine.waivers` applies them."""

from collections.abc import Collection
from enum import Enum, StrEnum, auto
from typing import NamedTuple

from service_precheck.core.causes import Cause

SECONDS = 60.0


class SkipReason(StrEnum):
    """Why the gate goes on. Each value follows the word "because"."""

    LEFTOVER = "its setting seems to be a leftover"
    CREATED_BY_APPLICATION = "the application may create the database"
    SECOND_ACCOUNT = "a second account may prepare the database"
    WRITTEN_BY_COMMAND = "the command may write that file"
    STARTED_LATER = "this pod may start that server later"
    EMPTIED_BY_WORKER = "a worker may have to empty it"
    MEMCACHED = "Memcached stores nothing that must last"
    REPLICA = "it is probably a replica"
    WRITE_TIMEOUT = "the timeout of auto limits the wait for writes"
    SILENT_PORT = "its port is open, and may have another protocol"
    NEW_CLUSTER = "this pod may have to form the cluster"


class Condition(Enum):
    """What must be true in addition to the cause."""

    NONE = auto()
    # These are attributes of the verdict.
    CLIENT_MAY_FIX = auto()
    AWAITS_CLUSTER = auto()
    # The previous verdict had a waiver with the same reason.
    CONTINUES = auto()
    OTHER_SERVER_WORKS = auto()
    # The other one must be of a similar kind, and may be the primary.
    OTHER_DATABASE_WORKS = auto()


class Waiver(NamedTuple):
    """The gate goes on if the verdicts on a target have had one of the `causes` for some `seconds`.

    absences: if there are any, every verdict since the start must have had one of these causes.
        Such a waiver says only that nothing is at one address, so an alternative may still work.
    """

    reason: SkipReason
    causes: Collection[Cause]
    condition: Condition = Condition.NONE
    absences: frozenset[Cause] = frozenset()
    seconds: float = SECONDS
