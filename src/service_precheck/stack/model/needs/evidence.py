"""How we know of a dependency."""

from dataclasses import dataclass
from enum import StrEnum


class Origin(StrEnum):
    """The kind of place that names a dependency."""

    GATE = "gate"
    ANNOTATION = "annotation"
    LOOP = "wait-loop"
    PROBE = "probe"
    FLUX = "flux"
    VARIABLE = "variable"
    ARGUMENT = "argument"
    FILE = "file"
    SECRET = "secret"  # noqa: S105


@dataclass(frozen=True)
class Evidence:
    """The place that names a dependency. It never contains a value, which may be a secret.

    `name` is that of the variable, option, file or annotation, if there is one. With SECRET, a
    Secret provides this variable or file.
    """

    origin: Origin
    container: str = ""
    name: str = ""

    def __str__(self) -> str:
        """Return a short phrase, such as `variable DB_HOST` or `wait loop in setup`."""
        if self.origin is Origin.SECRET:
            return f"{self.name} from a Secret"
        if self.origin is Origin.FLUX:
            return f"Flux's {self.name}"
        origin = self.origin.replace("-", " ")
        return f"{origin} {self.name}" if self.name else f"{origin} in {self.container}"
