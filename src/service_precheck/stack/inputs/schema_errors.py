"""Judge and describe fields of the wrong type. Each object gets at most one message.

A wrong structure hides whole parts of an object, such as its containers, so its file is broken.
Any other schema error is a warning, because a script may replace the value before it applies the
file.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.model.objects.workloads import Workload

MAX_SHOWN_PATH = 200


@dataclass(frozen=True)
class WrongField:
    """The worst schema error of an object. With `is_error`, its file counts as broken."""

    owner: Object
    problem: str
    remedy: str
    is_error: bool


def wrong_fields(objects: Iterable[Object]) -> Iterator[WrongField]:
    """Yield the worst field of each object that has a wrong one. No text contains its value."""
    for resource in objects:
        errors = resource.schema_errors
        if not errors or not _has_known_schema(resource):
            continue
        worst = max(errors, key=lambda error: error.is_lost)
        fact, remedy = worst.expected.value
        problem = f"the field {worst.path[:MAX_SHOWN_PATH]} {fact}"
        if (count := len(set(errors))) > 1:
            problem += f" (one of {count} wrong fields)"
        yield WrongField(resource, problem, remedy, is_error=worst.is_lost and not resource.is_live)


def _has_known_schema(resource: Object) -> bool:
    """Return False for the files of other tools, and for forks such as Volcano's Job."""
    if isinstance(resource, Workload):
        group = resource.reference.group
        return group == resource.traits.group or "." not in group
    return type(resource) not in (Object, CustomResource)
