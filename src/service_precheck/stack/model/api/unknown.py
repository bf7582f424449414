"""Represent the values that only the cluster will know, or that we keep from a renderer.

A whole value is `Unknown`. Inside a text, an unknown part is `MARK`. This is a reference to a
variable that nothing sets, so every reader of `$(NAME)` handles it, and it never passes for a host.
"""

from __future__ import annotations

import base64
import re
from dataclasses import dataclass

MARK_VARIABLE = "MASKED"
MARK = f"$({MARK_VARIABLE})"
# Helm gets this word instead, because charts check and escape their values. It is valid in names,
# in URLs and in YAML, and `urlquery` does not change it. The model never sees it.
HELM_MARK = "x0masked0"
_FROM_HELM = re.compile(
    f"{HELM_MARK}|{HELM_MARK.upper()}|{base64.b64encode(HELM_MARK.encode()).decode()}"
)


@dataclass(frozen=True)
class Unknown:
    """A value that is encrypted, or that comes from outside the input."""


def has_unknown_part(text: str) -> bool:
    """Return True if a text has a mark."""
    return MARK in text


def to_helm(text: str) -> str:
    """Return a text with its marks as Helm gets them."""
    return text.replace(MARK, HELM_MARK)


def from_helm(text: str) -> str:
    """Return a text from Helm with its marks as the model knows them."""
    return _FROM_HELM.sub(MARK, text)
