"""Suggest the targets that replace the command or the variables of another tool.

A suggestion names what it leaves out, but need not be equivalent. It repeats only the parts of a
command whose meaning is known, because any other may be a secret.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import dropwhile
from posixpath import basename

from service_precheck.catalogue.lookup import (
    login_rules,
)
from service_precheck.core.errors import Mistake, OperatorError, suggestion
from service_precheck.kubernetes.kinds import built_in
from service_precheck.protocols.kube.paths import full_kind
from service_precheck.targets.parsing.grammar import parse_all
from service_precheck.targets.target import quoted

from .script import SHELLS, Command, Context, commands_of
from .syntax import UNKNOWN
from .tools import FILE_TESTS, INERT, WAIT_FOR_KIND, Role
from .waits import Address, Arguments, File, Resource, Wait, waits_in_variables, waits_of

MAX_TARGETS = 20
_PAGE = "see 'Replace a wait script' in the documentation (docs/guides/migrate.md)"
_VARIABLE = re.compile(r"\$\{([A-Za-z_]\w*)\}")
# A name needs no suffix for the pod's own namespace.
_OWN_NAMESPACE = re.compile(r"\.\$\(cat [\w/.]+/serviceaccount/namespace\)(?:\.svc[\w.]*)?")
# These names of tools are usual names of hosts, too.
_ALSO_HOSTS = ("host", "mongo", "ping")
# The statuses that an HTTP client accepts, by whether it fails for errors and follows redirects.
_STATUSES = {
    (False, False): "#status=200-599",
    (True, False): "#status=200-399",
    (False, True): "#status=2xx#status=400-599#redirects=any",
    (True, True): "#redirects=any",
}
# The conditions that a target checks even without `#condition=`.
_DEFAULT_CONDITIONS = {
    "customresourcedefinition": "established",
    "job": "complete",
    "node": "ready",
    "pod": "ready",
}


def suggest(arguments: Sequence[str]) -> Mistake | None:
    """Return a mistake with the targets to write, or None if the arguments are not a command.

    The command may be one argument or several, and may follow options of the gate.
    """
    words = _command_line(arguments)
    commands = list(dict.fromkeys(commands_of(words, may_be_set=lambda _: True)))
    advice = _Advice()
    has_loop = any(command.context.is_retried for command in commands)
    for command in commands:
        advice.add_command(command, has_loop=has_loop)
    if re.search(r"\$\{\w+:?[-=]", " ".join(words)):
        advice.left_out.append("the defaults of variables")
    is_shell = bool(words) and basename(arguments[0]) in SHELLS
    if advice.targets or has_loop or is_shell:
        return advice.mistake("this is a command, not a target")
    return None


def suggest_for_variables(environment: Mapping[str, str]) -> Mistake | None:
    """Return a mistake with the targets to write, if variables contain those of another tool."""
    advice = _Advice()
    for name, value in environment.items():
        waits = list(waits_in_variables({name: value}))
        for wait in waits:
            advice.add_wait(wait)
        if value and not waits and re.fullmatch("(WAIT|DEPENDENCY)_[A-Z_]+", name):
            advice.left_out.append(name)
    return advice.mistake("the variables are for another tool") if advice.targets else None


def _command_line(arguments: Sequence[str]) -> list[str]:
    """Return the command in the gate's arguments, with the program that an image would add."""
    words = list(dropwhile(re.compile(r"--|\d+[a-z]*$").match, arguments))
    words = [re.sub(r"\$\(([A-Z_]\w*)\)|\$([A-Z_]\w*)", r"${\1\2}", word) for word in words]
    words = [_OWN_NAMESPACE.sub("", word) for word in words]
    if not words or re.match(r"[\w+.-]+(?:[:#]|\((?!\)))", words[0]):
        # This is a URL, an address or a group.
        return []
    if WAIT_FOR_KIND.fullmatch(words[0].partition(" ")[0]) and ":" not in "".join(words):
        return ["k8s-wait-for", *" ".join(words).split()]
    if " " in words[0] or "=" in words[0] or words[0] in ("until", "while"):
        return ["sh", "-c", "\n".join(words) if " " in words[0] else " ".join(words)]
    if words[0] in _ALSO_HOSTS and not any(re.match(r"-\w|--host", word) for word in words):
        return []
    if re.match(r"tcp \S+:|http https?:", " ".join(words)):
        return ["wait4x", *words]
    if words[0] in ("-wait", "-timeout"):
        return ["dockerize", *words]
    return ["sh", *words] if words[0] == "-c" else words


class _Advice:
    """The targets for some commands, and descriptions of all that they leave out."""

    def __init__(self) -> None:
        self.targets: list[str] = []
        self.left_out: list[str] = []
        # True if the next command gets the output of a check.
        self._reads_output = False

    def mistake(self, problem: str) -> Mistake:
        """Return the mistake that shows the targets."""
        if not self.targets:
            return Mistake("", problem, _PAGE)
        remedy = suggestion(*dict.fromkeys(self.targets))
        if self.left_out:
            remedy += f" (this leaves out {', '.join(dict.fromkeys(self.left_out))})"
        return Mistake("", problem, remedy)

    def add_command(self, command: Command, *, has_loop: bool) -> None:
        """Add the targets for a command. `has_loop` is True if its script retries anything."""
        waits = [
            wait
            for wait in waits_of(command)
            if _has_clear_goal(wait, command.context, has_loop=has_loop)
        ]
        waits += waits_in_variables(command.variables)
        for wait in waits:
            self.add_wait(wait, is_inspected=command.context.is_inspected)
        if waits and command.context.is_inspected:
            self.left_out.append("the test of the output")
        if waits and (command.context.is_conditional or not command.context.is_certain):
            self.left_out.append("the script's conditions and alternatives")
        is_filter = self._reads_output and command.program in ("grep", "test")
        if not waits and not is_filter and command.program not in ("", *INERT):
            self.left_out.append("other commands")
        self._reads_output = bool(waits) and command.context.is_inspected

    def add_wait(self, wait: Wait, *, is_inspected: bool = False) -> None:
        """Add the target for a wait, with those options that are valid for it."""
        match wait.subject:
            case File(path, operator):
                target = FILE_TESTS[operator].format(quoted(path.rstrip("/")))
            case Resource() as resource:
                only_reads = wait.arguments.values[Role.OBJECT][:1] == ["get"] and not is_inspected
                target = _kube_target(resource, wait.arguments) + ("#exists" if only_reads else "")
            case Address() as address:
                target = self._server_target(address, wait)
        options = list(self._options(wait.arguments, is_inspected=is_inspected))
        target = self._with_options(target, options) if len(self.targets) < MAX_TARGETS else ""
        if not target:
            self.left_out.append("a wait")
            return
        self.left_out += wait.arguments.left_out
        target = _VARIABLE.sub(r"env(\1)", target)
        self.targets.append(f"not({target})" if wait.is_inverted else target)

    def _with_options(self, target: str, options: list[str]) -> str:
        """Return a target with the options that the gate accepts, or "" if it is invalid."""
        if _is_valid(complete := target + "".join(options)):
            return complete
        if not _is_valid(target):
            return ""
        for option in options:
            if _is_valid(target + option):
                target += option
            else:
                self.left_out.append(option.partition("=")[0])
        return target

    def _server_target(self, address: Address, wait: Wait) -> str:
        if address.is_shortened:
            self.left_out.append("the login or the query in the URL")
        database, path = wait.arguments.last(Role.DATABASE), address.path
        if database != address.host and re.fullmatch(r"[\w${}-]+", database):
            path = f"/{database}"
        elif "=" in database:
            self.left_out.append("the other settings of the connection")
        has_user = any(option.startswith("#user=") for option, _ in wait.arguments.options)
        rules = login_rules(wait.scheme.partition("+")[0])
        if path and not has_user and rules.database_needs_login:
            self.left_out.append("the database")
            path = ""
        server = f"{address.host}:{address.port}" if address.port else address.host
        if not address.scheme and re.fullmatch(r"\$\{\w*(URL|URI|DSN)\}", server):
            return server + path
        if wait.scheme == "tcp" and not address.port and not _VARIABLE.fullmatch(server):
            return ""
        if wait.arguments.tool.scheme == "etcd":
            return f"etcd://{server}{'#tls' if address.scheme == 'https' else ''}"
        return server if wait.scheme in ("", "dns", "tcp") else f"{wait.scheme}://{server}{path}"

    def _options(self, arguments: Arguments, *, is_inspected: bool) -> Iterator[str]:
        """Yield the options of a target. A password is never among them."""
        for option, value in arguments.options[:MAX_TARGETS]:
            if not option.startswith("#all"):
                yield option.format(quoted(value))
        if Role.PASSWORD in arguments:
            # A text such as `$ecret` may be the password itself.
            variable = re.fullmatch(r"\$\{([A-Z_]+)\}", arguments.last(Role.PASSWORD))
            yield f"#password-env={variable[1]}" if variable else "#password-file=PATH"
        if arguments.tool.scheme == "http" and not is_inspected:
            yield _STATUSES[Role.FAILS in arguments, Role.FOLLOWS in arguments]
        if (limit := arguments.last(Role.TIMEOUT)) not in ("", "0", "0s"):
            yield f"#timeout={limit}s" if limit.isdecimal() else f"#timeout={quoted(limit)}"
        if arguments.last(Role.QUERY).lower().rstrip("; ") not in ("", "select 1", r"\q"):
            self.left_out.append("the query")


def _has_clear_goal(wait: Wait, context: Context, *, has_loop: bool) -> bool:
    """Return False if the script may need the opposite of a check, or may not need it at all."""
    if not isinstance(wait.subject, File):
        # `while CHECK | grep TEXT` may wait for a start or for an end.
        return not (context.goal is False and context.is_inspected)
    if context.is_retried:
        return context.goal is not None or not wait.is_inverted
    # Scripts test many optional files.
    return context.goal is not None and not has_loop


def _kube_target(resource: Resource, arguments: Arguments) -> str:
    kind = full_kind(resource.kind)
    if not kind:
        return ""
    path = "/".join(filter(None, (resource.namespace, kind, resource.name)))
    selector = f"#selector={quoted(resource.selector)}" if resource.selector else ""
    flags = dict(arguments.options)
    extent = next((flag for flag in ("#all-namespaces", "#all") if flag in flags), "")
    return f"kube://{path}{selector}{extent}{_condition_option(resource)}"


def _condition_option(resource: Resource) -> str:
    """Return the option that does what `kubectl wait --for` does."""
    match resource.condition.split("=", 1):
        case ["delete"]:
            return "#absent"
        case ["create"]:
            return "#exists"
        case ["jsonpath", rule]:
            # A comparison with the data of a Secret contains this data.
            is_secret = built_in(resource.kind) == built_in("secret")
            return f"#jsonpath={UNKNOWN if is_secret else quoted(rule)}"
        case [_, condition]:
            kind, condition = built_in(resource.kind), re.sub("(?i)=true$", "", condition)
            if not kind or _DEFAULT_CONDITIONS.get(kind.name) != condition.lower():
                return f"#condition={quoted(condition)}"
    return ""


def _is_valid(target: str) -> bool:
    """Return True if the gate accepts a target, given likely values of its variables."""
    example = re.sub(r"^\$\{\w*(URL|URI|DSN)\}", "https://host", target)
    example = re.sub(r"(?<=:)\$\{[A-Za-z_]\w*\}", "1", example)
    example = _VARIABLE.sub("name", example)
    if not example or "$" in example:
        return False
    try:
        parse_all([(example, "")], {}, probed=False)
    except OperatorError:
        return False
    return True
