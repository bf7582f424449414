"""Read the path of a `kube:` target. If it names no object, show the right target in full."""

import re

from service_precheck.core.errors import InvalidInput, UsageError, closest, invalid, suggestion
from service_precheck.core.secrets import printable
from service_precheck.kubernetes import kinds
from service_precheck.kubernetes.known_kinds import group_of
from service_precheck.targets.options.kube import ALL, ALL_NAMESPACES, SELECTOR
from service_precheck.targets.target import Target

_FORM = "kube://[NAMESPACE/]KIND"


def read_names(target: Target) -> tuple[str, str, str]:
    """Return the three parts of the path `[NAMESPACE/]KIND/NAME`. Raises UsageError.

    If the target is about several objects, its path ends with the kind, and the name is empty.
    """
    parts = target.path.split("/")
    several = bool(target[SELECTOR] or target[ALL] or target[ALL_NAMESPACES])
    name = "" if several else parts.pop()
    word = parts.pop() if parts else ""
    namespace = parts.pop() if parts else ""
    if parts or not all(map(is_word, target.path.split("/"))) or not is_kind(word):
        raise UsageError(_explain_path(target, several=several))
    kind = kinds.built_in(word)
    if namespace and not kinds.is_namespace(namespace):
        characters = "up to 63 lower-case letters and digits, with - between them"
        raise invalid(f"{namespace!r} is not a valid namespace", f"use {characters}")
    if kind is not None and name and not kinds.is_object_name(kind, name):
        characters = "lower-case letters and digits, with - and . between them"
        raise invalid(f"{name!r} is not a valid name for a {kind.name}", f"use {characters}")
    if kind is not None and namespace and not kind.namespaced:
        ending = f"/{name}" if name else ""
        raise invalid(f"a {kind.name} has no namespace", f"write kube://{word}{ending}")
    return namespace, word.lower(), name


def is_word(text: str) -> bool:
    """Return whether a text can be a part of the path. Names may have further rules."""
    # In a URL, . and .. would lead to another path.
    return bool(re.fullmatch(r"[A-Za-z0-9._:-]{1,253}", text)) and text not in (".", "..")


def is_kind(word: str) -> bool:
    """Return whether a word names a built-in kind, or has the form of a custom kind."""
    group = word.lower().partition(".")[2]
    return kinds.built_in(word) is not None or (group not in ("", "v1") and all(word.split(".")))


def _explain_path(target: Target, *, several: bool) -> InvalidInput:
    """Return what is wrong with a target's path, and what to write instead.

    A target for `several` objects has the path `[NAMESPACE/]KIND`. Any other one ends with a name.
    """
    parts = target.path.split("/")
    options = str(target).removeprefix(target.address())
    if parts[0] == "*" and len(parts) == 2 and (kind := full_kind(parts[1])):
        options = options.replace("#all", "", 1) if target[ALL] else options
        return InvalidInput(
            "'*' is not a namespace", suggestion(f"kube://{kind}#all-namespaces{options}")
        )
    for part in filter(None, parts):
        if not is_word(part):
            characters = "letters, digits, hyphens, dots and colons"
            return InvalidInput(f"{printable(part)!r} is not a valid name", f"use {characters}")
    # The place of the kind in the path. A namespace may precede it.
    kind_index = next((i for i, part in enumerate(parts[:2]) if full_kind(part)), None)
    if not all(parts) or len(parts) > 3 or (kind_index is None and len(parts) < 2):
        what, form = ("a kind", "#selector=...") if several else ("an object", "/NAME")
        return InvalidInput(f"the target does not name {what}", f"write {_FORM}{form}")
    if kind_index is None:
        return _unknown(parts, options, several=several)
    before, word, names = parts[:kind_index], parts[kind_index], parts[kind_index + 1 :]
    kind = full_kind(word)
    where = "/".join((*before, kind))
    if several and names:
        right = f"kube://{where}{options}"
        return InvalidInput(
            f"the target names both {names[-1]!r} and several objects", f"write {right}"
        )
    if not several and not names:
        ways = (
            f"kube://{where}/NAME, kube://{where}#selector=...{options} or "
            f"kube://{where}#all{options}"
        )
        return InvalidInput(f"the name of the {kind} is missing", f"write {ways}")
    if len(names) == 2:
        right = f"kube://{names[0]}/{kind}/{names[1]}{options}"
        return InvalidInput("the namespace must come before the kind", f"write {right}")
    right = f"kube://{'/'.join((where, *names))}{options}"
    return InvalidInput(f"there is no built-in kind {word!r}", f"write {right}")


def full_kind(word: str) -> str:
    """Return a kind as a target must write it, or "" if the kind is unknown.

    For `certificate`, this is `certificate.cert-manager.io`.
    """
    if is_kind(word):
        return word
    group = group_of(word)
    return f"{word}.{group}" if group else ""


def _unknown(parts: list[str], options: str, *, several: bool) -> InvalidInput:
    """Explain a path in which no part is a known kind."""
    kind_index = len(parts) - (1 if several else 2)
    word = parts[kind_index]
    problem = f"there is no built-in kind {word!r}"
    # Make no suggestion for a shorter word, because it resembles too many short names.
    # A word of another length is more likely another kind, such as `deploymentconfig`.
    as_long = [name for name in kinds.names() if abs(len(name) - len(word)) <= 2]
    if "." not in word and len(word) > 3 and (near := closest(word, as_long)):
        parts[kind_index] = near
        return InvalidInput(problem, suggestion(f"kube://{'/'.join(parts)}{options}"))
    right = "other kinds as KIND.GROUP, such as certificate.cert-manager.io"
    if len(parts) == 2 and not several:
        right = f"kube://{word}/KIND/{parts[1]} if it is a namespace, and {right}"
    return InvalidInput(problem, f"write {right}")
