"""Explain why the path of a `kube:` target names no object, and show the right target in full.

The gate loads this module only when a target is wrong.
"""

from __future__ import annotations

from service_precheck.core.errors import closest, suggestion
from service_precheck.core.secrets import printable
from service_precheck.kubernetes import kinds
from service_precheck.kubernetes.known_kinds import group_of
from service_precheck.targets.target import Target

from .options import is_kind, is_word

_FORM = "kube://[NAMESPACE/]KIND"


def explain_path(target: Target, *, several: bool) -> str:
    """Return what is wrong with a target's path, and what to write instead.

    A target for `several` objects has the path `[NAMESPACE/]KIND`. Any other one ends with a name.
    """
    parts = target.path.split("/")
    options = target.spelled().removeprefix(target.address())
    if parts[0] == "*" and len(parts) == 2 and (kind := full_kind(parts[1])):
        options = options.replace("#all", "", 1) if target.flag("all") else options
        return "'*' is not a namespace; " + suggestion(f"kube://{kind}#all-namespaces{options}")
    if " " in target.path:
        from .kubectl import translate

        if right := translate(target.path):
            return f"this is written for kubectl; {suggestion(right + options)}"
    for part in filter(None, parts):
        if not is_word(part):
            characters = "letters, digits, hyphens, dots and colons"
            return f"{printable(part)!r} is not a valid name; use {characters}"
    # The place of the kind in the path. A namespace may precede it.
    at = next((i for i, part in enumerate(parts[:2]) if full_kind(part)), None)
    if not all(parts) or len(parts) > 3 or (at is None and len(parts) < 2):
        what, form = ("a kind", "#selector=...") if several else ("an object", "/NAME")
        return f"the target does not name {what}; write {_FORM}{form}"
    if at is None:
        return _unknown(parts, options, several=several)
    before, word, names = parts[:at], parts[at], parts[at + 1 :]
    kind = full_kind(word)
    where = "/".join((*before, kind))
    if several and names:
        right = f"kube://{where}{options}"
        return f"the target names both {names[-1]!r} and several objects; write {right}"
    if not several and not names:
        ways = f"kube://{where}/NAME, kube://{where}#selector=...{options} or kube://{where}#all{options}"
        return f"the name of the {kind} is missing; write {ways}"
    if len(names) == 2:
        right = f"kube://{names[0]}/{kind}/{names[1]}{options}"
        return f"the namespace must come before the kind; write {right}"
    right = f"kube://{'/'.join((where, *names))}{options}"
    return f"there is no built-in kind {word!r}; write {right}"


def full_kind(word: str) -> str:
    """Return a kind as a target must write it, or "" if the kind is unknown.

    For `certificate`, this is `certificate.cert-manager.io`.
    """
    if is_kind(word):
        return word
    group = group_of(word)
    return f"{word}.{group}" if group else ""


def _unknown(parts: list[str], options: str, *, several: bool) -> str:
    """Explain a path in which no part is a known kind."""
    at = len(parts) - (1 if several else 2)
    word = parts[at]
    wrong = f"there is no built-in kind {word!r}"
    # Make no suggestion for a shorter word, because it resembles too many short names.
    if "." not in word and len(word) > 3 and (near := closest(word, kinds.names())):
        parts[at] = near
        return f"{wrong}; " + suggestion(f"kube://{'/'.join(parts)}{options}")
    right = "write other kinds as KIND.GROUP, such as certificate.cert-manager.io"
    if len(parts) == 2 and not several:
        right = f"write kube://{word}/KIND/{parts[1]} if it is a namespace, and {right[6:]}"
    return f"{wrong}; {right}"
