"""The parts of the input that could not be read."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from enum import Enum, auto


@dataclass(frozen=True, order=True)
class BrokenFile:
    """A file or folder that the user must correct. `problem` never quotes a value."""

    file: str
    line: int
    problem: str
    remedy: str = "correct it"

    @classmethod
    def at(cls, source: str, problem: str, remedy: str) -> BrokenFile:
        """Return a problem of the object with this `Object.source`."""
        file, _, line = source.rpartition(":")
        return cls(file, int(line), problem, remedy)

    @property
    def source(self) -> str:
        """The file and the line, in the form of `Object.source`."""
        return f"{self.file}:{self.line}"


class SkipReason(Enum):
    """The kinds of input whose objects or values are unknown, although nothing need be wrong."""

    TEMPLATE = auto()
    CHART = auto()
    UNAVAILABLE = auto()
    OTHER_VERSION = auto()
    UNRENDERED = auto()
    UNUSED_CHART = auto()
    REMOTE = auto()
    SOURCE = auto()
    APPLICATION = auto()
    GENERATOR = auto()
    TOOL = auto()
    PLUGIN = auto()
    ENCRYPTED = auto()
    ABSENT = auto()
    OUTSIDE = auto()
    UNLISTED = auto()
    UNBUILT = auto()
    COMPOSE = auto()
    HELMFILE = auto()


@dataclass(frozen=True)
class SkippedInput:
    """One unseen part. `key` tells parts apart, and may contain a secret.

    `place` is a path, or the name and the version of a chart.
    """

    kind: SkipReason
    place: str
    key: str = field(default="", repr=False)


SkippedInputs = set[SkippedInput | BrokenFile]


def shown_path(entry: str) -> str:
    """Return a path for a message, unless it may be a misplaced URL or value, with a secret."""
    return entry if re.fullmatch(r"[\w./ -]{1,200}", entry) else "a path in it"
