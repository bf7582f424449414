"""Read the status of a Kubernetes object, and describe it to people.

See "Typical status properties" in Kubernetes' "API Conventions".
"""

from dataclasses import dataclass

from service_precheck.core.secrets import printable, redacted

from .masking import masked_message
from .objects import Json, number, part, parts, text

MAX_REASON_LENGTH = 200
MAX_LISTED = 8
# The name of a field that contains a state ends with one of these words.
STATE_NAMES = ("phase", "state", "status", "health")


@dataclass(frozen=True)
class ReportedCondition:
    """One item of `status.conditions`.

    Attributes:
        status: usually "True", "False" or "Unknown"; empty if it is missing or not a string.
        is_outdated: True if the condition describes an older generation of the object.
    """

    type: str
    status: str
    reason: str
    message: str
    is_outdated: bool

    @property
    def is_true(self) -> bool:
        """True if the status is "True", in any case."""
        return self.status.lower() == "true"

    @property
    def explanation(self) -> str:
        """The text "Reason: message", safe to show."""
        return ": ".join(map(quoted, filter(None, (self.reason, self.message))))

    def __str__(self) -> str:
        return f"{printable(self.type, 60)}={printable(self.status, 40) or '?'}"


def quoted(message: str, limit: int = MAX_REASON_LENGTH) -> str:
    """Return the start of a controller's text, without anything that looks like a secret."""
    return printable(masked_message(redacted(message)), limit)


def conditions(resource: Json) -> list[ReportedCondition]:
    """Return the conditions of an object.

    As in `kubectl wait`, a condition without `observedGeneration` has that of the whole status.
    If both are missing, the condition is current.
    """
    generation = number(resource, "metadata", "generation")
    observed = number(resource, "status", "observedGeneration", default=generation)
    return [
        ReportedCondition(
            type=text(item, "type"),
            status=text(item, "status"),
            reason=text(item, "reason"),
            message=text(item, "message"),
            is_outdated=number(item, "observedGeneration", default=observed) < generation,
        )
        for item in parts(resource, "status", "conditions")
    ]


def contents(resource: Json) -> str:
    """Return a clause that lists the conditions and fields in an object's status.

    It shows only the values of states and flags, because other fields may contain secrets.
    """
    states = _states(part(resource, "status"))
    shown = {"conditions", "observedGeneration", *(path.partition(".")[0] for path in states)}
    items = [
        *map(str, conditions(resource)),
        *(f"{printable(path, 60)}={quoted(value, 40)}" for path, value in states.items()),
        *(printable(name, 40) for name in part(resource, "status") if name not in shown),
    ]
    if len(items) > MAX_LISTED:
        items[MAX_LISTED:] = [f"and {len(items) - MAX_LISTED} more"]
    return f"its status has {', '.join(items)}" if items else "its status is empty"


def options_for(resource: Json) -> str:
    """Return the options that can define "ready" for an object, and what they leave unchecked."""
    names = [condition.type for condition in conditions(resource)]
    name = names[0] if len(names) == 1 else "NAME"
    path = next(iter(_states(part(resource, "status"))), "FIELD")
    options = f"#condition={name}, #jsonpath=.status.{path}:VALUE or #exists"
    return f"{printable(options, MAX_REASON_LENGTH)}; the gate then ignores the rest of the status"


def _states(status: Json) -> dict[str, str]:
    """Return the states and flags in the first two levels of a status, by their paths."""
    nested = {
        f"{outer}.{name}": value for outer in status for name, value in part(status, outer).items()
    }
    return {
        path: value if isinstance(value, str) else str(value).lower()
        for path, value in (status | nested).items()
        if isinstance(value, bool)
        or (isinstance(value, str) and path.lower().endswith(STATE_NAMES))
    }
