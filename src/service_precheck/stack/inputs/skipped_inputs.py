"""The parts of the input that could not be read."""

from dataclasses import dataclass
from enum import Enum, auto

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.base import Object


def split_source(source: str) -> tuple[str, int]:
    """Return the file and the line in an `Object.source`. The line is 0 if it is unknown."""
    file, _, line = source.rpartition(":")
    return (file, int(line)) if line.isdecimal() else (source, 0)


@dataclass(frozen=True, order=True)
class BrokenFile:
    """A file or folder that the user must correct. `problem` never quotes a value."""

    file: str
    line: int
    problem: str
    remedy: str = "correct it"

    @classmethod
    def at(cls, owner: Object | Document, problem: str, remedy: str) -> BrokenFile:
        """Return a problem of an object."""
        if owner.helm_template:
            problem = f"{owner.helm_template}: {problem}"
        return cls(*split_source(owner.source), problem, remedy)

    @property
    def source(self) -> str:
        """The file and the line, in the form of `Object.source`."""
        return f"{self.file}:{self.line}" if self.line else self.file


class SkipReason(Enum):
    """The kinds of input whose objects or values are unknown, although nothing need be wrong."""

    CHART = auto()
    KUSTOMIZATION = auto()
    # An object of Flux or Argo CD whose own objects are not in the input.
    RELEASE = auto()
    TEMPLATE = auto()
    LINK = auto()
    ENCRYPTED = auto()
    COMPOSE = auto()
    LARGE = auto()
