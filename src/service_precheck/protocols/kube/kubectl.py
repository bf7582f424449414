"""Translate kubectl's command lines into targets, to show them in messages.

The gate loads this module only when a target is wrong.
"""

from __future__ import annotations

import re
import shlex

from service_precheck.kubernetes.kinds import built_in
from service_precheck.kubernetes.known_kinds import group_of
from service_precheck.net.json_rules import Rule
from service_precheck.targets.target import quoted

from .paths import full_kind

# The options of kubectl that a target can express, and their short forms.
_VALUES = {
    "-l": "--selector",
    "-n": "--namespace",
    **{name: name for name in ("--context", "--for", "--kubeconfig", "--timeout")},
    **{name: name for name in ("--namespace", "--selector")},
}
_FLAGS = {"-A": "--all-namespaces", "-w": "--watch"}
# The options that only select the cluster and the namespace.
_PLACES = {"--context", "--kubeconfig", "--namespace"}
_COMMANDS = (["wait"], ["rollout", "status"])
# The conditions that a target checks even without `#condition=`.
_DEFAULTS = {
    "customresourcedefinition": "established",
    "job": "complete",
    "node": "ready",
    "pod": "ready",
}
# `.status.conditions[?(@.type=="Ready")].status` is the status of the condition Ready.
_CONDITION = re.compile(r"""\{?\.status\.conditions\[\?\(@\.type==['"]?(\w+)['"]?\)\]\.status\}?""")


def translate(line: str) -> str:
    """Return the targets that do what a command line of kubectl does, with spaces between them.

    The line may also be only the end of a command, such as `job/migrate` or `pod/web -n shop`. If there is no
    such target, return "".
    """
    try:
        words, given = _read(shlex.split(line))
    except ValueError:
        return ""
    is_command = words[:1] in (["kubectl"], ["oc"])
    if is_command:
        del words[0]
        if words[:1] == ["get"] and given.keys() <= _PLACES:
            # With names, it succeeds if the objects exist. With a selector, it succeeds even if none does.
            words[0], given["--for"] = "wait", "create"
    if words[:1] == ["rollout"] and re.fullmatch("0+[smh]?", given.get("--timeout", "")):
        # This command then waits for ever, but `wait` checks only once.
        del given["--timeout"]
    for command in _COMMANDS:
        if words[: len(command)] == command:
            del words[: len(command)]
            break
    else:
        if is_command:
            return ""
    if words and "/" not in words[0]:
        kind, *names = words
        # k8s-wait-for calls a job that may restart `job-wr`.
        kind = kind.removesuffix("-wr")
        words = [f"{kind}/{name}" for name in names] or [kind]
    if not is_command and not given and not all(_is_object(word) for word in words):
        return ""
    try:
        targets = [_target(word, given) for word in words]
    except ValueError:
        return ""
    return " ".join(targets) if all(targets) else ""


def _is_object(word: str) -> bool:
    """Return whether a word certainly names an object, unlike the web page `api.shop/healthz`."""
    kind = word.split("/")[-2 if "/" in word else 0]
    name, dot, group = kind.partition(".")
    return bool(built_in(kind) or (group_of(name) == group if dot else full_kind(kind)))


def _read(line: list[str]) -> tuple[list[str], dict[str, str]]:
    """Return the words of a command line that are not options, and its options by their long names.

    Raises ValueError for an option that no target can express.
    """
    words = []
    given = {}
    rest = iter(line)
    for word in rest:
        if word[:1] != "-":
            words.append(word)
            continue
        name, equals, value = word.partition("=")
        if name[:2] in _VALUES and name[2:]:
            # In `-lapp=web`, the value follows the short name.
            name, equals, value = word[:2], "=", word[2:].removeprefix("=")
        if _VALUES.get(name) in given:
            raise ValueError(f"a second {name} has no translation")
        if name in _VALUES:
            given[_VALUES[name]] = value if equals else next(rest, "")
        elif value not in ("", "true"):
            raise ValueError(f"this value of {name} has no translation")
        elif (name := _FLAGS.get(name, name)) in ("--all", "--all-namespaces", "--watch"):
            given[name] = "true"
        else:
            raise ValueError(f"{name} has no translation")
    return words, given


def _target(word: str, given: dict[str, str]) -> str:
    """Return the target for an object and the options of kubectl, or "" if there is none.

    `word` is `KIND/NAME`, or only `KIND` for several objects. People also write `NAMESPACE/KIND/NAME`.
    """
    parts = word.split("/")
    name = parts.pop() if len(parts) > 1 else ""
    kind = parts.pop()
    namespace = parts.pop() if parts else ""
    full = full_kind(kind)
    known = built_in(full)
    several = {"--all", "--all-namespaces", "--selector"} & given.keys()
    if not full or bool(name) == bool(several) or parts:
        return ""
    options = ""
    if "--selector" in given:
        options += f"#selector={quoted(given['--selector'])}"
    everywhere = "--all-namespaces" in given and (known is None or known.namespaced)
    if everywhere:
        options += "#all-namespaces"
    elif "--all" in given:
        options += "#all"
    options += _expectation("" if known is None else known.name, given.get("--for", ""))
    # A negative time limit makes kubectl wait for a week, or for ever.
    limit = () if given.get("--timeout", "").startswith("-") else ("timeout",)
    for option in (*limit, "kubeconfig", "context"):
        if value := given.get(f"--{option}"):
            options += f"#{option}={quoted(value)}"
    namespace = given.get("--namespace", namespace)
    if everywhere or (known is not None and not known.namespaced):
        namespace = ""
    return f"kube://{'/'.join(filter(None, (namespace, full, name)))}{options}"


def _expectation(kind: str, expected: str) -> str:
    """Return the option that does what `--for` does, or "" if it is the default for this kind.

    Raises ValueError if the option would mean something else.
    """
    how, _, what = expected.partition("=")
    if how == "delete":
        return "#absent"
    if how == "create":
        return "#exists"
    if how == "jsonpath":
        how, what = "condition", _CONDITION.sub(r"\1", what)
        path, equals, value = what.partition("=")
        if "." in path:
            # kubectl compares the whole text. For the gate, `a|b` would mean "a or b".
            rule = Rule(what)
            if (rule.sign, rule.texts) != (equals, (value.strip("'\""),) if equals else ()):
                raise ValueError("the comparison has no translation")
            return f"#jsonpath={quoted(what)}"
    name, _, status = what.partition("=")
    if status.lower() in ("", "true"):
        what = name
    if not what or _DEFAULTS.get(kind) == what.lower():
        return ""
    return f"#condition={quoted(what)}"
