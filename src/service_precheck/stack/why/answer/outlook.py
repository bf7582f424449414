"""Whether a cause can go away without a fix. `precheck rollout` decides by this when to stop."""

from enum import Enum, auto


class Outlook(Enum):
    """The outlook of a diagnosis. `rollout` stops for it, in this order:

    HOPELESS: when it has seen the cause twice in a row.
    REFUSED: after the grace period. No other workload changes the answer of a registry.
    LASTING: after the grace period, which begins when nothing else in the release is starting.
    UNSCHEDULABLE: likewise, but twice as long, because a new node takes time.
    OPEN: only at the timeout. This is the default.
    """

    HOPELESS = auto()
    REFUSED = auto()
    LASTING = auto()
    UNSCHEDULABLE = auto()
    OPEN = auto()
