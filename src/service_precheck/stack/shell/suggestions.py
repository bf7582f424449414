"""Suggest the targets that replace the command or the variables of another tool.

A suggestion names what it leaves out, but need not be equivalent. It repeats only the parts of a
command whose meaning is known, because any other may be a secret.
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import dropwhile
from posixpath import basename

from service_precheck.arguments import MISSING_SUBCOMMANDS, SUBCOMMANDS
from service_precheck.catalogue.rows import MIN_QUORUM_SIZE
from service_precheck.connections.kinds import canonical
from service_precheck.core.errors import InvalidInput, UsageError, suggestion
from service_precheck.core.project import documentation
from service_precheck.kubernetes.kinds import built_in
from service_precheck.protocols.kube.paths import full_kind
from service_precheck.reading import parse
from service_precheck.targets.advice.foreign_schemes import SPECIAL
from service_precheck.targets.spelling import quoted

from .script import SHELLS, Command, Context, commands_of
from .syntax import UNKNOWN
from .tools import FILE_TESTS, INERT, WAIT_FOR_KIND, Role
from .waits import (
    OWN_COMMAND,
    Address,
    File,
    Resource,
    ToolArguments,
    Wait,
    waits_in_variables,
    waits_of,
)

MAX_TARGETS = 20
_SEE_GUIDE = f"see 'Replace a wait script' in the documentation ({documentation('guides/charts')})"
_UDP = "a UDP port, which the gate cannot check"
_VARIABLE = re.compile(r"\$\{([A-Za-z_]\w*)\}")
# A name needs no suffix for the pod's own namespace.
_OWN_NAMESPACE = re.compile(r"\.\$\(cat [\w/.]+/serviceaccount/namespace\)(?:\.svc[\w.]*)?")
# These names of tools are usual names of hosts, too.
_ALSO_HOSTS = ("host", "mongo", "ping")
# The conditions that a target checks even without `#condition=`.
_DEFAULT_CONDITIONS = {
    "customresourcedefinition": "established",
    "job": "complete",
    "node": "ready",
    "pod": "ready",
}
_FOR_JOBS = "wait for what the Job creates, or use #timeout=5m#on-timeout=start"
_FOR_ROLLOUTS = "wait for one ready pod, with kube://service/NAME, which ignores the rollout"
_FOR_MEMBERS = "put the members of a quorum into quorum(...)"
# The kind in `kube://[NAMESPACE/]KIND/NAME`, or in `kube://[NAMESPACE/]KIND#selector=`.
_NAMED_KIND = re.compile(r"kube://(?:[^/#]+/)?([^/#]+)/")
_SELECTED_KIND = re.compile(r"kube://(?:[^/#]+/)?([^/#]+)#(?:selector|all)")
_ORDINAL = re.compile(r"-\d+\b")


def suggest(arguments: Sequence[str]) -> InvalidInput | None:
    """Return an error with the targets to write, or None if the arguments are not a command.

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
    if advice.targets and words[0] == "dockerize" and "dockerize" not in arguments:
        return advice.error("these are dockerize's flags")
    if advice.targets or has_loop or is_shell or _UDP in advice.left_out:
        return advice.error("this is a command, not a target")
    return None


def _command_line(arguments: Sequence[str]) -> list[str]:
    """Return the command in the gate's arguments, with the program that an image would add."""
    words = list(dropwhile(re.compile(r"--|-t$|\d+[a-z]*$").match, arguments))
    words = [re.sub(r"\$\(([A-Z_]\w*)\)|\$([A-Z_]\w*)", r"${\1\2}", word) for word in words]
    words = [_OWN_NAMESPACE.sub("", word) for word in words]
    if not words or re.match(r"[\w+.-]+(?:[:#]|\((?!\)))", words[0]):
        # This is a URL, an address or a group.
        return []
    return _with_program(words)


def _with_program(words: list[str]) -> list[str]:
    """Return a command that starts with its program, or [] if the words are hosts."""
    first = words[0]
    line = " ".join(words)
    starts_with_kind = WAIT_FOR_KIND.fullmatch(first.partition(" ")[0])
    if starts_with_kind and ":" not in line:
        return ["k8s-wait-for", *line.split()]
    if " " in first:
        return ["sh", "-c", "\n".join(words)]
    if "=" in first or first in ("until", "while"):
        return ["sh", "-c", line]
    has_options = any(re.match(r"-\w|--host", word) for word in words)
    if first in _ALSO_HOSTS and not has_options:
        return []
    if re.match(r"tcp \S+:|http https?:", line):
        return ["wait4x", *words]
    if first in ("-wait", "-timeout"):
        return ["dockerize", *words]
    if first == "-c":
        return ["sh", *words]
    return words


class _Advice:
    """The targets for some commands, and descriptions of all that they leave out."""

    def __init__(self) -> None:
        self.targets: list[str] = []
        self.left_out: list[str] = []
        # True if the next command gets the output of a check.
        self._reads_output = False

    def error(self, problem: str) -> InvalidInput:
        """Return the error that shows the targets."""
        if not self.targets:
            return InvalidInput(problem, SPECIAL["udp"] if _UDP in self.left_out else _SEE_GUIDE)
        remedy = suggestion(*dict.fromkeys(self.targets))
        if OWN_COMMAND in self.left_out:
            remedy += " -- COMMAND"
        if left_out := [part for part in dict.fromkeys(self.left_out) if part != OWN_COMMAND]:
            remedy += f" (this suggestion leaves out {', '.join(left_out)})"
        if changes := _safer_waits(self.targets):
            remedy += f"; but in a long-running pod, {', and '.join(changes)}"
        return InvalidInput(problem, remedy)

    def add_command(self, command: Command, *, has_loop: bool) -> None:
        """Add the targets for a command. `has_loop` is True if its script retries anything."""
        context = command.context
        checks = waits_of(command)
        waits = [wait for wait in checks if _has_clear_goal(wait, context, has_loop=has_loop)]
        waits += waits_in_variables(command.variables)
        if not waits:
            self._leave_out(command)
            return
        for wait in waits:
            self._add_wait(wait, is_inspected=context.is_inspected)
        if context.is_inspected:
            self.left_out.append("the test of the output")
        if context.is_conditional or not context.is_certain:
            self.left_out.append("the script's conditions and alternatives")
        self._reads_output = context.is_inspected

    def _leave_out(self, command: Command) -> None:
        is_filter = self._reads_output and command.program in ("grep", "test")
        if not is_filter and command.program not in ("", *INERT):
            self.left_out.append("other commands")
        self._reads_output = False

    def _add_wait(self, wait: Wait, *, is_inspected: bool) -> None:
        """Add the target for a wait, with those options that are valid for it."""
        target = self._target(wait, is_inspected=is_inspected)
        options = list(self._options(wait.arguments, is_inspected=is_inspected))
        has_room = len(self.targets) < MAX_TARGETS
        if has_room:
            target = self._with_options(target, options)
        if not has_room or not target:
            self.left_out.append(_UDP if wait.scheme == "udp" else "a wait")
            return
        self.left_out += wait.arguments.left_out
        target = _VARIABLE.sub(r"env(\1)", target)
        self.targets.append(f"not({target})" if wait.is_inverted else target)

    def _target(self, wait: Wait, *, is_inspected: bool) -> str:
        """Return the target for the subject of a wait. It may be empty or invalid."""
        subject = wait.subject
        if isinstance(subject, File):
            path = quoted(subject.path.rstrip("/"))
            return FILE_TESTS[subject.operator].format(path)
        if isinstance(subject, Address):
            return self._server_target(subject, wait)
        target = _kube_target(subject, wait.arguments)
        if wait.arguments.kubectl_verb == "get" and not is_inspected:
            target += "#exists"
        return target

    def _with_options(self, target: str, options: list[str]) -> str:
        """Return a target with the options that the gate accepts, or "" if it is invalid."""
        complete = target + "".join(options)
        if _is_valid(complete):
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
            self.left_out.append("the credentials or the query in the URL")
        path = self._path(address, wait)
        server = address.host
        if address.port:
            server += f":{address.port}"
        if not address.scheme and re.fullmatch(r"\$\{\w*(URL|URI|DSN)\}", server):
            return server + path
        may_have_port = address.port or _VARIABLE.fullmatch(server)
        if wait.scheme == "tcp" and not may_have_port:
            return ""
        if wait.arguments.tool.scheme == "etcd":
            tls = "#tls" if address.scheme == "https" else ""
            return f"etcd://{server}{tls}"
        if wait.scheme in ("", "dns", "tcp"):
            return _unambiguous(server)
        return f"{wait.scheme}://{server}{path}"

    def _path(self, address: Address, wait: Wait) -> str:
        """Return the path of a server's target, which may name a database."""
        path = address.path
        database = wait.arguments.last(Role.DATABASE)
        if database != address.host and re.fullmatch(r"[\w${}-]+", database):
            path = f"/{database}"
        elif "=" in database:
            self.left_out.append("the other settings of the connection")
        has_user = any(option.startswith("#user=") for option, _ in wait.arguments.options)
        needs_login = canonical(wait.scheme.partition("+")[0]) in ("mongodb", "mysql", "postgresql")
        if path and not has_user and needs_login:
            self.left_out.append("the database")
            return ""
        return path

    def _options(self, arguments: ToolArguments, *, is_inspected: bool) -> Iterator[str]:
        """Yield the options of a target. A password is never among them."""
        for option, value in arguments.options[:MAX_TARGETS]:
            if option.startswith("#expect-header"):
                # wait4x writes NAME=VALUE.
                yield option.format(quoted(value.replace("=", ":", 1)))
            elif not option.startswith("#all"):
                yield option.format(quoted(value))
        if Role.PASSWORD in arguments:
            # A text such as `$ecret` may be the password itself.
            variable = re.fullmatch(r"\$\{([A-Z_]+)\}", arguments.last(Role.PASSWORD))
            yield f"#password-env={variable[1]}" if variable else "#password-file=PATH"
        if arguments.tool.scheme == "http" and not is_inspected:
            yield _status_options(arguments)
        limit = arguments.last(Role.TIMEOUT)
        if limit not in ("", "0", "0s"):
            duration = f"{limit}s" if limit.isdecimal() else quoted(limit)
            yield f"#timeout={duration}"
        query = arguments.last(Role.QUERY).lower().rstrip("; ")
        if query not in ("", "select 1", r"\q"):
            self.left_out.append("the query")


def _unambiguous(server: str) -> str:
    """Return a bare address, with a scheme if the gate would take it for something else."""
    if server in SUBCOMMANDS or server in MISSING_SUBCOMMANDS:
        return f"dns://{server}"
    # In wait-on's syntax, `tcp:80` is a port of localhost.
    return f"tcp://{server}" if server.startswith("tcp:") else server


def _status_options(arguments: ToolArguments) -> str:
    """Return the options with which a target accepts the same statuses as an HTTP client."""
    fails_for_errors = Role.FAILS in arguments
    follows_redirects = Role.FOLLOWS in arguments
    if fails_for_errors and follows_redirects:
        return "#redirects=any"
    if fails_for_errors:
        return "#status=200-399"
    if follows_redirects:
        return "#status=2xx#status=400-599#redirects=any"
    return "#status=200-599"


def _has_clear_goal(wait: Wait, context: Context, *, has_loop: bool) -> bool:
    """Return False if the script may need the opposite of a check, or may not need it at all."""
    if not isinstance(wait.subject, File):
        # `while CHECK | grep TEXT` may wait for a start or for an end.
        return not (context.goal is False and context.is_inspected)
    if context.is_retried:
        return context.goal is not None or not wait.is_inverted
    # Scripts test many optional files.
    return context.goal is not None and not has_loop


def _kube_target(resource: Resource, arguments: ToolArguments) -> str:
    kind = full_kind(resource.kind)
    if not kind:
        return ""
    path = "/".join(filter(None, (resource.namespace, kind, resource.name)))
    target = f"kube://{path}"
    if resource.selector:
        target += f"#selector={quoted(resource.selector)}"
    flags = dict(arguments.options)
    if "#all-namespaces" in flags:
        target += "#all-namespaces"
    elif "#all" in flags:
        target += "#all"
    return target + _condition_option(resource)


def _condition_option(resource: Resource) -> str:
    """Return the option that does what `kubectl wait --for` does."""
    match resource.condition.split("=", 1):
        case ["delete"]:
            return "#absent"
        case ["create"]:
            return "#exists"
        case ["jsonpath", rule]:
            # A comparison with the data of a Secret contains this data.
            if built_in(resource.kind) == built_in("secret"):
                return f"#jsonpath={UNKNOWN}"
            return f"#jsonpath={quoted(rule)}"
        case [_, condition]:
            kind = built_in(resource.kind)
            condition = re.sub("(?i)=true$", "", condition)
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
        parse(example)
    except UsageError:
        return False
    return True


def _safer_waits(targets: list[str]) -> list[str]:
    """Return what a long-running pod should do instead of waiting for these targets."""
    changes = [_safer_wait(target) for target in targets]
    siblings = Counter(_ORDINAL.sub("", target) for target in set(targets))
    if any(count >= MIN_QUORUM_SIZE for count in siblings.values()):
        changes.append(_FOR_MEMBERS)
    return list(dict.fromkeys(filter(None, changes)))


def _safer_wait(target: str) -> str:
    written = _SELECTED_KIND.match(target) or _NAMED_KIND.match(target)
    kind = built_in(written[1]) if written else None
    if kind is None or "#absent" in target:
        return ""
    if kind.name == "job":
        return _FOR_JOBS
    if re.search("#(condition|exists|jsonpath|same-node)", target):
        return ""
    if kind.name in ("daemonset", "deployment", "statefulset"):
        return _FOR_ROLLOUTS
    if kind.name == "pod" and "#selector=" in target:
        return _FOR_ROLLOUTS
    return ""
