"""Read the literal parts of a Go template. Nothing runs it. See Go's package text/template."""

from __future__ import annotations

import re
from collections.abc import Mapping

from .unknown import MARK

_ACTION = re.compile(r"\{\{(.*?)(?:\}\}|\Z)", re.DOTALL)
# `.host` or `index . "pooler-host"`
_INPUT = re.compile(r'\.(\w+)|index +\. +"([^"]+)"')
_BLOCK = re.compile(r"(?:if|range|with|define|block)\b")
# A comment or an assignment prints nothing.
_SILENT = re.compile(r"/\*|\$\w+ *:?=")
# A longer input is not a part of an address, and its copies could fill the memory.
MAX_INPUT_LENGTH = 1000


def rendered(template: str, inputs: Mapping[str, str]) -> str:
    """Return a template's text. Each block, and each action but a known input, becomes a mark."""
    first, *rest = _ACTION.split(template)
    pieces = [first]
    depth = 0
    for written, following in zip(rest[::2], rest[1::2], strict=True):
        action = written.strip("-").strip()
        if depth == 0:
            if written.startswith("-"):
                pieces[-1] = pieces[-1].rstrip()
            pieces.append(_output(action, inputs))
        if _BLOCK.match(action):
            depth += 1
        elif action == "end":
            depth -= 1
        if depth == 0:
            pieces.append(following.lstrip() if written.endswith("-") else following)
    return "".join(pieces)


def _output(action: str, inputs: Mapping[str, str]) -> str:
    if _SILENT.match(action):
        return ""
    if use := _INPUT.fullmatch(action):
        value = inputs.get(use[1] or use[2])
        if value and len(value) <= MAX_INPUT_LENGTH:
            return value
    return MARK
