"""A target, with all that a gate needs for it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import IntEnum, auto

from service_precheck.stack.model.api.sources import EnvFrom, EnvVar, VolumeMount


class Strength(IntEnum):
    """How much a target proves, from the least to the most."""

    PORT = auto()
    PROTOCOL = auto()
    URL = auto()


@dataclass(frozen=True)
class TargetCheck:
    """The text of a target, and what it needs.

    caveat: why it is not stronger, or "".
    port: for a protocol without credentials, the weaker check of only its port.
    """

    target: str
    strength: Strength
    caveat: str = ""
    variables: Sequence[EnvVar] = ()
    mounts: Sequence[VolumeMount] = ()
    env_from: Sequence[EnvFrom] = ()
    port: TargetCheck | None = None
