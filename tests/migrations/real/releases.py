"""Compare the gates of one version of an application with a real client."""

import re
from dataclasses import dataclass
from enum import Enum

from harness.attempts import probe
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Shared
from tests.migrations.real.databases import ShopDatabase


class Waiting(Enum):
    """Why a gate waits: the verdict's cause, and the words about an unfinished migration."""

    PENDING = "migration-pending", ""
    RUNNING = "migration-pending", "is running"
    DIRTY = "migration-pending", "is running or has failed"
    FAILED = "migration-failed", "has failed"

    def __init__(self, cause: str, progress: str) -> None:
        self.cause = cause
        self.progress = progress


@dataclass(frozen=True)
class Release:
    """A version of the application. Each of its `targets` waits for the schema of its `query`."""

    database: ShopDatabase
    query: str
    targets: list[str]

    def verdicts(self) -> list[Verdict]:
        """Make one attempt on each target."""
        return [probe(target, Shared(), timeout=30) for target in self.targets]

    def assert_starts(self) -> None:
        """Check that the client works, and that each gate is open."""
        assert self.database.application_can(self.query)
        for verdict in self.verdicts():
            assert verdict.ready, verdict

    def assert_waits(self, reason: Waiting = Waiting.PENDING, text: str = "") -> None:
        """Check that the client fails, and that each gate waits for this reason, with this text."""
        assert not self.database.application_can(self.query)
        for verdict in self.verdicts():
            assert verdict.cause == reason.cause, verdict
            assert not verdict.final
            progress = re.findall("is running|has failed", verdict.seen)
            assert " or ".join(progress) == reason.progress, verdict
            assert text in verdict.seen, verdict
