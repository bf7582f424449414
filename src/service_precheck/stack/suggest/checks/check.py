"""A target, with all that a gate needs for it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import IntEnum, auto

from service_precheck.stack.model.api.sources import ValueFrom, VolumeMount


class Strength(IntEnum):
    """How much a target proves, from the least to the most."""

    PORT = auto()
    PROTOCOL = auto()
    LOGIN = auto()
    DATABASE = auto()


@dataclass(frozen=True)
class TargetCheck:
    """The text of a target, and what it needs. `limit` is the reason why it is not stronger."""

    target: str
    strength: Strength
    limit: str
    variables: Mapping[str, ValueFrom]
    mounts: Sequence[VolumeMount]
