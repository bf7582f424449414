"""Split a file, a variable or an annotation into targets. An annotation has further rules."""

import re
from collections.abc import Iterator

from service_precheck.core.errors import invalid

from .groups import Node, leaves

# The environment variable with targets, one on each line.
TARGETS_VARIABLE = "PRECHECK_TARGETS"
# Alone in the annotation, one of these words switches the gate off. The policy has the same list.
OFF_WORDS = ("false", "disabled", "none", "off")
# People mistake the annotation for a switch, and templates write some of these for a missing value.
_SWITCH_WORDS = ("true", "yes", "on", "enable", "enabled", "1", "no", "disable", "0", "null", "nil")


def lines(text: str, source: str) -> Iterator[tuple[str, str]]:
    """Yield the target on each line of a file or variable, with its place, such as `targets:3`."""
    for number, line in enumerate(re.split(r"\r\n?|\n", text), 1):
        if target := _without_comment(line.strip()):
            yield target, f"{source}:{number}"


def annotation_lines(text: str, source: str) -> list[tuple[str, str]]:
    """Like `lines`, but an annotation that consists of one of the OFF_WORDS has no targets."""
    found = list(lines(text, source))
    is_off = len(found) == 1 and found[0][0].lower() in OFF_WORDS
    return [] if is_off else found


def _without_comment(line: str) -> str:
    """Cut a line at a `#` that comes first or follows white space.

    An option or the rest of a password is not a comment. It stays, and the parser rejects it.
    """
    for mark in re.finditer(r"^#|(?<=\s)#(?!-*[^\W\d_](?:[^\W\d_]|-)*=)", line):
        before = line[: mark.start()]
        if not ("@" in line[mark.end() :] and _ends_in_password(before)):
            return before.rstrip()
    return line


def _ends_in_password(text: str) -> bool:
    """Return True if a text ends with `://NAME:TEXT`, and TEXT cannot be a port."""
    _, slashes, rest = text.rpartition("://")
    found = re.fullmatch(r"[^:/?#\[@,);$]*:(?!\$\(|env\(|[0-9]+\s*(?:[/?#,);]|$))[^@]*", rest)
    return bool(slashes and found)


def reject_switch(text: str) -> None:
    """Raise UsageError, because the word would otherwise be a host that never exists."""
    if text.lower() in OFF_WORDS:
        problem = "this word switches the gate off only if it is the whole annotation"
        advice = f"remove it or all other lines; for a host with this name, write dns://{text}"
        raise invalid(problem, advice)
    if text.lower() in _SWITCH_WORDS:
        advice = "write auto to wait for the application's servers, or off to wait for none"
        if text.isalpha():
            advice += f"; for a host with this name, write dns://{text}"
        raise invalid("the annotation takes targets, and this word is not one", advice)


def without_programs(node: Node) -> Node:
    """Return the node, or raise UsageError if an annotation must not contain it."""
    advice = "put this target into an init container of your own"
    for target in leaves(node):
        if target.scheme.name == "exec":
            raise invalid("an annotation cannot run a program", advice, part="exec")
        for option in target.given_options:
            if not option.allowed_in_annotation:
                problem = f"an annotation cannot use #{option.name}, which can run a program"
                raise invalid(problem, f"remove it, or {advice}", part=f"#{option.name}")
    return node
