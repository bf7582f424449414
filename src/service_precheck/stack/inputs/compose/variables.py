"""The uses of variables in a Compose file. Compose itself inserts the values."""

from __future__ import annotations

import re

from service_precheck.stack.inputs.renderer import INHERITED
from service_precheck.stack.model.api.unknown import unknown
from service_precheck.stack.model.containers.settings import Meaning, key_named
from service_precheck.stack.shell.expansion import SECRET_NAME

# Compose gets these variables from the caller. A file must not see them.
CALLERS = re.compile(rf"{INHERITED.pattern}|DOCKER_C(ONFIG|LI_\w+)|PWD|OLDPWD|TMPDIR")

_START = re.compile(r"\$\$|(?P<sign>\$\{?)(?P<name>\w+)")
# `$NAME`, `${NAME}` or `${NAME:?message}`
_WITHOUT_DEFAULT = re.compile(
    r"\$\$|\$(?P<bare>[A-Za-z_]\w*)"
    r"|\$\{(?P<name>\w++)(?:(?P<colon>:?)\?(?>(?:[^{}]|\{\w*+\})*))?\}"
)
_WITH_DEFAULT = re.compile(r"\$\{\w++:?-([^${}]*+)\}")
# A name, `HOST:PORT` or a URL without a password. `*` is a variable.
_HARMLESS = re.compile(
    r"""(?: [\w+:*]++:?// (?: (?:[\w.*-]*+:)? \*++ @ )? )?
    [\w.*-]++ (?::[\d*]++)? (?:/[\w./*-]*+)? (?P<query>\?[\w.=&*-]*+)?""",
    re.VERBOSE,
)


def with_defaults(text: str, default: str = "") -> str:
    """Give each variable a default, because the user's shell may set it. This is a mark if ""."""

    def replacement(use: re.Match[str]) -> str:
        name = use["bare"] or use["name"]
        if not name:
            return use[0]
        return f"${{{name}{use['colon'] or ''}-{default or unknown(name)}}}"

    return _WITHOUT_DEFAULT.sub(replacement, _START.sub(_hide_callers, text))


def _hide_callers(use: re.Match[str]) -> str:
    if use["name"] and CALLERS.fullmatch(use["name"]):
        return f"{use['sign']}HIDDEN_{use['name']}"
    return use[0]


def has_variables(text: str) -> bool:
    """Return True if Compose inserts a value into a text."""
    return any(use["name"] for use in _START.finditer(text))


def may_be_printed(name: str, text: str) -> bool:
    """Return True if the text for a variable clearly has no password, not even as a default."""
    if "$$" in text or "*" in text:
        return False
    rest = _WITH_DEFAULT.sub(r"*\1", _WITHOUT_DEFAULT.sub("*", text))
    if not rest.strip("*"):
        return True
    is_user = name.lower().endswith(("user", "name"))
    if SECRET_NAME.search(name) or (key_named(name).meaning is Meaning.LOGIN and not is_user):
        return False
    found = _HARMLESS.fullmatch(rest)
    if found is None:
        return False
    parameters = re.findall(r"[?&]([^=&]*)", found["query"] or "")
    return all(key_named(parameter).meaning is not Meaning.LOGIN for parameter in parameters)
