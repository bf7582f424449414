"""Find the stacks in files and folders."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass

from service_precheck.stack.model.objects import Stack

from .gaps import BrokenFile, Unseen
from .manifests import Manifests


@dataclass(frozen=True)
class Inputs:
    """The stacks in the input, and the parts that could not be read."""

    stacks: list[Stack]
    broken: list[BrokenFile]
    unseen: Counter[Unseen]


def read_stacks(paths: list[str], namespace: str = "default") -> Inputs:
    """Read files and folders. `-` is standard input. Raises OperatorError."""
    manifests = Manifests(paths, namespace)
    return Inputs([manifests.stack], [], Counter(Unseen.TEMPLATE for _ in manifests.templates))
