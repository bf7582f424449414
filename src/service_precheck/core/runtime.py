"""Where the gate runs, and for which purpose. Advice and defaults differ between these."""

from enum import Enum, StrEnum, auto


class Runtime(StrEnum):
    """A pod of Kubernetes, another container, or a plain machine."""

    POD = "pod"
    CONTAINER = "container"
    MACHINE = "machine"


class Caller(Enum):
    """What will probe some targets."""

    # The application starts elsewhere, as after an init container.
    GATE = auto()
    # The application starts in the same container: it is the command, or has called `wait`.
    GATE_WITH_COMMAND = auto()
    CHECK = auto()
    MONITOR = auto()
