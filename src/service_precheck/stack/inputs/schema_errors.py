"""Judge and describe fields of the wrong type. Each object gets at most one message.

A wrong structure hides whole parts of an object, such as its containers, so its file is broken.
Any other schema error is a warning, because a script may replace the value before it applies the
file.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from service_precheck.stack.model.api.conversion import Expected, SchemaError
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.model.objects.workloads import Workload

from .skipped_inputs import BrokenFile

MAX_SHOWN_PATH = 200
# The problem and the remedy.
_WORDING = {
    Expected.BOOLEAN: ("is not a boolean", "write true or false"),
    Expected.LIST: ("is not a list", "start each item with a dash"),
    Expected.MAPPING: ("is not a mapping", "write keys with values, as in name: NAME"),
    Expected.NUMBER: ("is not a number", "write a whole number"),
    Expected.TEXT: ("is not a string", "write one value, in quotes if it contains a colon"),
    Expected.TIME: ("is not a timestamp", "remove it"),
    Expected.QUOTES: ("is not a string", "put its value in quotes"),
    Expected.NO_QUOTES: ("must not be a string", "remove the quotes"),
}


@dataclass(frozen=True)
class WrongField:
    """The worst schema error of an object, and the number of its `others`."""

    owner: Object
    schema_error: SchemaError
    others: int

    @property
    def is_error(self) -> bool:
        """True if the file counts as broken."""
        return self.schema_error.is_lost and not self.owner.is_live

    @property
    def problem(self) -> str:
        """The path of the field and what is wrong with it, without its value."""
        fact, _ = _WORDING[self.schema_error.expected]
        problem = f"the field {self.schema_error.path[:MAX_SHOWN_PATH]} {fact}"
        if self.others:
            problem += f" (one of {self.others + 1} wrong fields)"
        return problem

    @property
    def remedy(self) -> str:
        """What to write instead."""
        _, remedy = _WORDING[self.schema_error.expected]
        return remedy

    def as_broken_file(self) -> BrokenFile:
        """Return the error for the object's file."""
        return BrokenFile.at(self.owner, f"{self.owner}: {self.problem}", self.remedy)


def wrong_fields(objects: Iterable[Object]) -> Iterator[WrongField]:
    """Yield the worst field of each object that has a wrong one."""
    for resource in objects:
        if resource.schema_errors and _has_known_schema(resource):
            worst = max(resource.schema_errors, key=lambda schema_error: schema_error.is_lost)
            yield WrongField(resource, worst, len(set(resource.schema_errors)) - 1)


def _has_known_schema(resource: Object) -> bool:
    """Return False for the files of other tools, and for forks such as Volcano's Job."""
    if isinstance(resource, Workload):
        group = resource.reference.group
        return group == resource.traits.group or "." not in group
    return type(resource) not in (Object, CustomResource)
