"""Describe a public name of the library in Markdown, from its signature and its docstring."""

import dataclasses
import inspect
import re
from annotationlib import Format
from enum import Enum
from typing import TYPE_CHECKING

import service_precheck

if TYPE_CHECKING:
    from collections.abc import Callable

# These members have no underscore, because other packages use them. Applications do not.
INTERNAL = {
    "health",
    "recorder",
    "replace",
    "request_recorder",
    "targets",
    "urgent_hint",
    "kind",
    "part",
    "member",
    "corrected",
    "remark",
}
# Applications create these classes. They only read the attributes of the others.
CONSTRUCTED = {"CallLimits", "Monitor"}
# The docstrings of these classes explain attributes that few programs read.
BRIEF = {"InvalidInput", "State", "Verdict"}
MAX_LINE_LENGTH = 72


def describe(name: str) -> str:
    """Return the section about a name in `service_precheck.__all__`."""
    value = getattr(service_precheck, name)
    parts = [f"### {name}"]
    if not inspect.isclass(value) or name in CONSTRUCTED:
        parts.append(signature(name, value))
    elif issubclass(value, Exception):
        parts.append(f"Inherits from {listed([base.__name__ for base in value.__bases__])}.")
    elif not issubclass(value, Enum):
        parts.append(f"Attributes: {listed(attributes(value))}.")
    parts.append(summary(value) if name in BRIEF else docstring(value))
    members = vars(value) if inspect.isclass(value) else {}
    for key, member in members.items():
        if key in INTERNAL or (key.startswith("_") and key != "__getitem__"):
            continue
        if isinstance(member, property):
            parts.append(f"`{name}.{key}`: {summary(member)}")
        elif inspect.isfunction(member):
            parts += [signature(f"{name}.{key}", member), summary(member)]
    return "\n\n".join(parts) + "\n"


def attributes(kind: type) -> list[str]:
    return [name for name in inspect.signature(kind).parameters if name not in INTERNAL]


def listed(names: list[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def summary(value: object) -> str:
    """Return the first paragraph of a docstring."""
    return docstring(value).partition("\n\n")[0]


def docstring(value: object) -> str:
    """Return a docstring. Lines such as `name: meaning` become the items of a list."""
    paragraphs = (inspect.getdoc(value) or "").split("\n\n")
    field = re.compile(r"^([a-z_]+): ", re.MULTILINE)
    return "\n\n".join(
        field.sub(r"- `\1`: ", text) if field.match(text) else text for text in paragraphs
    )


def signature(name: str, function: Callable[..., object]) -> str:
    """Return a block of code with the parameters of a function or a class."""
    found = inspect.signature(function, annotation_format=Format.STRING)
    words: list[str] = []
    for parameter in found.parameters.values():
        if parameter.kind is parameter.KEYWORD_ONLY and not any(word[0] == "*" for word in words):
            words.append("*")
        if parameter.name != "self":
            words.append(declaration(parameter))
    start = f"{'await ' * inspect.iscoroutinefunction(function)}{name}("
    end = ")" if inspect.isclass(function) else f") -> {found.return_annotation}"
    text = f"{start}{', '.join(words)}{end}"
    if len(text) > MAX_LINE_LENGTH:
        text = "\n".join((start, *(f"    {word}," for word in words), end))
    return f"```text\n{text}\n```"


def declaration(parameter: inspect.Parameter) -> str:
    star = "*" * (parameter.kind is parameter.VAR_POSITIONAL)
    text = f"{star}{parameter.name}: {parameter.annotation}"
    if parameter.default is parameter.empty:
        return text
    if dataclasses.is_dataclass(parameter.default):
        return f"{text} = {type(parameter.default).__name__}()"
    return f"{text} = {parameter.default!r}"
