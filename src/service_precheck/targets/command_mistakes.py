"""Explain that somebody gave the gate the command or the variables of another tool, and show the right targets.

The gate loads this module only if its input contains a mistake, or if it starts with the name of such a tool.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence

from service_precheck.core.errors import Masked, Mistake, suggestion

from .commands import LONGEST, MIGRATION, checked, recognized, without_application
from .shell import split
from .target import Option
from .tools import COMMAND
from .values import FLAG

_PAGE = "see 'What you have, what you write' in the documentation (docs/arriving.md)"
_ONLY_CHECKS = " (use exec:// only for a program that just checks, because the gate kills each attempt at its time limit)"
# Commands that differ from their translations, and the remarks about this.
_REMARKS = {
    r"\bruok\W*\|": (
        " (unlike ruok, this needs a quorum; if other servers start only after this wait, write only HOST:PORT)"
    ),
    r"\brabbitmq(?:-diagnostics|ctl) [^;&|]*\bping\b": (
        " (unlike ping, this needs a node that has finished starting; do not let its peers wait for this target)"
    ),
    r"^(?!.*pg_isready).*\w://[^\s/?]*(?::\$[^\s/?]*@|[/?]\S*\$)": (
        " (after the scheme, a variable's value must not be percent-encoded or contain a query, "
        "because the gate encodes it)"
    ),
    r"pg_isready [^;&|]*(?<= )(?:-U|--username)": (
        " (like pg_isready, a target without a user does not log in; "
        "to check the user and the database, see psql in docs/arriving.md)"
    ),
    r"(?:mysqladmin|mariadb-admin)(?=[^;&|]* ping\b)[^;&|]* (?:-[up]|--user|--password)": (
        " (like mysqladmin ping, a target without #user= is ready even if the password is wrong; "
        "to check the login, add #user= and #password-env=)"
    ),
}
_INITIATED = " (this target waits until a replica set is initiated; before rs.initiate(), write only HOST:PORT)"
_TIME_LIMIT = " (in an init container, leave out the time limit)"
_LOOPBACK = re.compile(
    r"(?!exec:)(?:not\()?(?:\w+://(?:[^/#]*@)?)?(localhost|127\.[\d.]+|\[::1\])(?![\w.$-])"
)
# The variables in which other tools look for their targets. The first two belong to docker-compose-wait, the others
# to kubernetes-entrypoint. In the targets, {0} stands for `NAMESPACE/`, and {1} for the name.
_VARIABLES = {
    "WAIT_HOSTS": "{}",
    "WAIT_PATHS": "file://{}",
    "DEPENDENCY_SERVICE": "kube://{0}service/{1}",
    "DEPENDENCY_JOBS": "kube://{0}job/{1}",
    "DEPENDENCY_DEPLOYMENT": "kube://{0}deployment/{1}",
    "DEPENDENCY_DAEMONSET": "kube://{0}daemonset/{1}#same-node",
    "DEPENDENCY_SOCKET": "unix://{}",
    "DEPENDENCY_JOBS_JSON": "kube://{0}job{1}",
    "DEPENDENCY_POD_JSON": "kube://{0}pod{1}#min=1",
}
# Other variables of these tools, which have no translation.
_UNTRANSLATED = (
    *("WAIT_AFTER", "WAIT_AFTER_HOSTS", "WAIT_BEFORE", "WAIT_BEFORE_HOSTS", "WAIT_COMMAND"),
    *("WAIT_HOSTS_TIMEOUT", "WAIT_TIMEOUT"),
    *("DEPENDENCY_CONFIG", "DEPENDENCY_CONTAINER", "DEPENDENCY_CUSTOM_RESOURCE"),
)


def explain_arguments(arguments: Sequence[str], options: Mapping[str, Option]) -> Mistake | None:
    """Return a mistake if the gate's arguments are the command of another tool, after the gate's own `options`."""
    arguments = without_application(arguments)
    start = 0
    while start < len(arguments) and arguments[start].startswith("--"):
        name, equals, _ = arguments[start].removeprefix("--").partition("=")
        if name not in options:
            break
        start += 1 if equals or options[name].kind is FLAG else 2
    # A shell splits `WAIT_HOSTS=a:1, b:2` into two arguments. Compose files have `WAIT_HOSTS: a:1`.
    found = re.match(r"(\w+)(?:=|: )([^ ,]*(?: *, *[^ ,]*)*)", " ".join(arguments[start:]))
    if found and found[1] in _VARIABLES and " " in found[0] and "JSON" not in found[1]:
        return explain_variables({found[1]: found[2].strip("\"'")})
    tool, translation, part = recognized(arguments[start:])
    if not tool:
        return None
    translation.sort(key=lambda word: (word == COMMAND, not word.startswith("--")))
    return _mistake(tool, translation, f"argument {start + 1}", _remarks(" ".join(arguments)), part)


def with_missing_dashes(mistake: Mistake, texts: Sequence[tuple[str, str]]) -> Mistake:
    """Return a mistake of the gate, with advice about `--` if its argument may be a part of a command.

    `texts` contains the targets with their places.
    """
    kind, _, number = mistake.place.partition(" ")
    if kind != "argument" or not number.isdecimal():
        return mistake
    before = next((text for text, place in texts if place == f"argument {int(number) - 1}"), "")
    if mistake.wrong == "a path needs a scheme" and "file://" in mistake.right:
        right = f"to run it as a command, put -- before it; to wait for the file, {mistake.right}"
    elif mistake.right.endswith("lists all options") and re.fullmatch(r"[\w./-]+", before):
        right = f"if it belongs to a command, put -- before the command; otherwise, {mistake.right}"
    else:
        return mistake
    right += ". To replace a command with targets, put the whole command in quotes"
    return Mistake(Masked(mistake.given), mistake.wrong, right, mistake.place)


def explain_command(text: str) -> Mistake | None:
    """Return a mistake if the text of a target is the command of another tool."""
    if mistake := explain_variables(dict([text.split("=", 1)]) if "=" in text else {}):
        return mistake
    text = _without_brackets(text)
    # `mongo #timeout=5s` is a target with a space before its option, not a command with a comment.
    if len(text) > LONGEST or re.fullmatch(r"[^\s#]+ #[a-z-]+=.*", text):
        return None
    words = split(text)
    tool, translation, part = recognized(words, text)
    if not tool:
        return _explain_substitution(text)
    limits = [f"#{word[2:].replace(' ', '=')}" for word in translation if word[:9] == "--timeout"]
    targets = [word + "".join(limits) for word in translation if word[:2] != "--"]
    after = f", and end the gate's arguments with {COMMAND}" * (COMMAND in translation)
    return _mistake(tool, targets, "", after + _remarks(" ".join(words)), part)


def _without_brackets(text: str) -> str:
    """Return the command in a list such as `["sh", "-c", "..."]`. Return any other text unchanged."""
    try:
        words = json.loads(text)
    except (RecursionError, ValueError):
        return text
    if not isinstance(words, list) or not all(isinstance(word, str) for word in words):
        return text
    if words[:1] == ["CMD-SHELL"]:
        return " ".join(words)
    # In double quotes, a variable remains a variable.
    escaped = (re.sub(r'["\\]', r"\\\g<0>", word) for word in words)
    return " ".join(word if re.fullmatch(r"[\w./:=-]+", word) else f'"{word}"' for word in escaped)


def _remarks(command: str) -> str:
    """Return the remarks about the differences between a command and its translation."""
    return "".join(remark for pattern, remark in _REMARKS.items() if re.search(pattern, command))


def _explain_substitution(text: str) -> Mistake | None:
    """Return a mistake if a target has a shell's command, such as `$(ls -A /x)`, before its options."""
    if text.startswith("exec:") or not re.search(r"\$\([\w./-]+ ", text.partition("#")[0]):
        return None
    wrong = "$(...) contains a shell command, which the gate does not run"
    if not (text.startswith("$(") and text.endswith(")")):
        return Mistake("", wrong, "put its output in an environment variable, and write $(NAME)")
    # The arguments of other commands may be secrets.
    shown = text if re.fullmatch(r"\$\((cat|find|ls) [\w ./*-]+\)", text) else "$(COMMAND ...)"
    right = suggestion(f'exec:///bin/sh#arg=-c#arg=test -n "{shown}"')
    return Mistake("", wrong, f"{right} to wait until it prints something")


def explain_variables(environment: Mapping[str, str]) -> Mistake | None:
    """Return a mistake if there are variables in which other tools look for their targets."""
    names = [name for name in environment if name in _VARIABLES and environment[name].strip()]
    if not names:
        return None
    targets = []
    for name in names:
        text, form = environment[name], _VARIABLES[name]
        if name.endswith("_JSON"):
            targets += _with_labels(text, form)
            continue
        for place in filter(None, (place.strip() for place in text.split(","))):
            namespace, colon, thing = place.rpartition(":")
            where = f"{namespace}/" if colon else ""
            targets.append(form.format(place) if "{}" in form else form.format(where, thing))
    part = next(filter(environment.get, _UNTRANSLATED), "")
    try:
        targets = [] if part else checked(targets)
    except ValueError:
        targets = []
    return _mistake("another tool", targets, ", ".join(names), part=part)


def _with_labels(text: str, form: str) -> list[str]:
    """Translate the objects that kubernetes-entrypoint selects by their labels."""
    targets = []
    try:
        for thing in json.loads(text):
            selector = ",".join(
                f"{name}={value}" for name, value in thing.get("labels", {}).items()
            )
            where = f"{thing['namespace']}/" if "namespace" in thing else ""
            target = form.format(where, f"/{thing['name']}" if "name" in thing else "")
            same = "#same-node" * bool(thing.get("requireSameNode"))
            targets.append(f"{target}{selector and f'#selector={selector}'}{same}")
    except (AttributeError, TypeError, ValueError):
        return []
    return targets


def _mistake(
    tool: str, translation: Sequence[str], place: str, after: str = "", part: str = ""
) -> Mistake:
    """Return the mistake that shows a translation, or the `part` of the command that prevents one."""
    if MIGRATION in translation:
        wrong = "this command migrates a database, but the gate kills a check at its time limit"
        right = (
            f"wait for the database, and run the migration after it: '$(DATABASE_URL)' {COMMAND}"
        )
        return Mistake("", wrong, right, place)
    if any("***" in word for word in translation):
        after = f", with your own value in place of ***{after}"
    if any(word.startswith("--timeout") or "#timeout=" in word for word in translation):
        after += _TIME_LIMIT
    if any(word.startswith("exec://") for word in translation):
        after += _ONLY_CHECKS
    if any(word.startswith("mongodb://") and "#role=" not in word for word in translation):
        after += _INITIATED
    if local := next(filter(None, map(_LOOPBACK.match, translation)), None):
        if re.search("#unix-socket=(?!PATH)", local.string):
            # The command names the socket, so the service may have no port.
            after += " (from another container, mount the socket's folder)"
        else:
            after += f" (from another container, write the service's name instead of {local[1]}"
            after += ", and remove #unix-socket" * ("#unix-socket=" in local.string) + ")"
    # An option and its value are two arguments.
    words = (word for one in translation for word in (one.split() if one[:2] == "--" else [one]))
    right = suggestion(*words) + after if translation else _PAGE
    but = part and f", but the gate cannot translate {part}"
    return Mistake("", f"this is written for {tool}{but}", right, place)
