"""The parts of the input that could not be read."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum


@dataclass(frozen=True, order=True)
class BrokenFile:
    """A manifest that the user must correct. `problem` never quotes a value."""

    file: str
    line: int
    problem: str
    remedy: str = "correct it"


class Unseen(Enum):
    """The kinds of input whose objects or values are unknown, although nothing is wrong."""

    TEMPLATE = "template"
