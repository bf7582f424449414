"""Find out what a command waits for, from its row in the table of tools."""

from __future__ import annotations

import re
from collections import defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache

from .script import Command
from .tools import DEPENDENCY_KINDS, FILE_TESTS, UNKNOWN_TOOL, WAIT_FOR_KIND, Role, Tool, tool_named

_VARIABLE = r"\$[{(][\w?]+[})]"
# urlsplit rejects variables as ports, and misreads a password that contains a slash.
_ADDRESS = re.compile(
    r"(?:(?P<scheme>[a-z][\w+]*)://)?(?P<login>[^/:@]*(?::(?!\d+/.*\?).*)?@)?"
    rf"(?P<host>(?:[\w.-]|{_VARIABLE})+|\[[\da-f:]+\])(?::(?P<port>\d{{1,5}}|{_VARIABLE}))?"
    rf"(?P<path>/(?:{_VARIABLE}|[^?#;])*+)?(?P<query>[?#;].*)?"
)
_PROXY_VARIABLES = frozenset(("all_proxy", "http_proxy", "https_proxy"))
MAX_ADDRESS_LENGTH = 1000


@dataclass(frozen=True)
class Address:
    """A server. Each part may be empty or contain an unknown variable."""

    scheme: str
    host: str
    port: str = ""
    path: str = ""
    # True if the URL also had a login or a query, which may be secrets.
    is_shortened: bool = False


@dataclass(frozen=True)
class Resource:
    """Objects in Kubernetes. `condition` has the form of `kubectl wait --for`."""

    kind: str
    name: str = ""
    namespace: str = ""
    selector: str = ""
    condition: str = ""


@dataclass(frozen=True)
class File:
    """A path, and the operator of `test` for it."""

    path: str
    operator: str


class Arguments:
    """The arguments of a tool, sorted by their meanings.

    `options` contains options for a target, each with its value. `left_out` describes the
    arguments that have no known meaning, without their values.
    """

    def __init__(self, tool: Tool, words: Sequence[str] = ()) -> None:
        self.tool = tool
        self.values: defaultdict[Role, list[str]] = defaultdict(list)
        self.options: list[tuple[str, str]] = []
        self.left_out: list[str] = []
        self._words = deque(words)
        self._operands = deque(tool.operands)
        while self._words:
            word = self._words.popleft()
            if word == "--":
                self.left_out.append("other commands")
                break
            if word.startswith("-"):
                self._read_option(word)
            elif not re.fullmatch(tool.verbs, word):
                self._read_operand(word)

    def __contains__(self, role: Role) -> bool:
        return bool(self.values[role]) or role in self.tool.implied

    def last(self, role: Role) -> str:
        """Return the last value with a meaning, or ""."""
        return self.values[role][-1] if self.values[role] else ""

    def _read_operand(self, word: str) -> None:
        role = self._operands[0] if self._operands else Role.LEFT_OUT
        if self._operands and not self.tool.repeats:
            self._operands.popleft()
        elif role is Role.ADDRESS and role in self and ":" not in word:
            # After the port in `wait-for db 80 serve`, the application's command starts.
            role = Role.PORT if word.isdecimal() else Role.LEFT_OUT
            self._operands.clear()
        self._add(role, word, "an argument")

    def _read_option(self, word: str) -> None:
        """Read `--name`, `--name=VALUE`, `-name`, or letters as in `-zw5`."""
        name, has_value, value = word.partition("=")
        if not name.startswith("--") and not _meaning(
            name, {**self.tool.options, **self.tool.flags}
        ):
            while len(word) > 2 and (flag := _meaning(word[:2], self.tool.flags)):
                self._add(flag, "", f"the option {word[:2]}")
                word = f"-{word[2:MAX_ADDRESS_LENGTH]}"
            name, has_value, value = word[:2], word[2:], word[2:].removeprefix("=")
        # An unusual name may contain a secret.
        is_usual = re.fullmatch(r"-[a-zA-Z46]|--(?!pass)[a-z-]{2,30}", name)
        label = f"the option {name}" if is_usual else "an option"
        if flag := _meaning(name, self.tool.flags):
            self._add(flag if value in ("", "true") else Role.LEFT_OUT, "", label)
            return
        role = _meaning(name, self.tool.options)
        # An unknown option may take a value, which must not pass for a host.
        if not has_value and self._words and (role or not re.match(r"-|\w+://", self._words[0])):
            value = self._words.popleft()
        self._add(role or Role.LEFT_OUT, value, label)

    def _add(self, role: Role | str, value: str, label: str) -> None:
        if isinstance(role, str):
            self.options.append((role, value))
            return
        self.values[role].append(value)
        if role in (Role.LEFT_OUT, Role.DETOUR) and value not in ("-", "/dev/null"):
            self.left_out.append(label)


@dataclass(frozen=True)
class Wait:
    """Something that a command checks.

    is_certain: True if the script cannot go on without the check, and the subject is its true one.
    is_inverted: True if the script waits until the check fails.
    is_retried: True if the script or the tool repeats the check.
    """

    subject: Address | Resource | File
    is_certain: bool = True
    is_inverted: bool = False
    is_retried: bool = True
    arguments: Arguments = field(default_factory=lambda: Arguments(UNKNOWN_TOOL), compare=False)

    @property
    def scheme(self) -> str:
        """The protocol in which the command checks a server, or "" for other subjects."""
        if not isinstance(self.subject, Address):
            return ""
        scheme = self.subject.scheme or self.arguments.tool.scheme
        return "tcp" if scheme == "dns" and self.subject.port else scheme


@lru_cache
def waits_of(command: Command) -> list[Wait]:
    """Return what a command checks. The list is empty for an unknown program."""
    context, program = command.context, command.program
    is_inverted = context.goal is False
    match [program, *command.arguments]:
        case ["test" | "[", *negation, operator, path] if operator in FILE_TESTS:
            is_inverted ^= negation == ["!"]
            wait = Wait(File(path, operator), context.is_certain, is_inverted, context.is_retried)
            return [wait] if negation in ([], ["!"]) else []
        case [_, kind, _, *_] if program.startswith("wait") and WAIT_FOR_KIND.fullmatch(kind):
            program = "k8s-wait-for"
        case ["getent" | "precheck", verb, *_] if not re.search("hosts|check|wait", verb):
            return []
    tool = tool_named(program)
    if tool is None:
        return []
    arguments = Arguments(tool, command.arguments)
    # A proxy may know other hosts than the pod does.
    has_proxy = tool.scheme == "http" and _PROXY_VARIABLES & set(map(str.lower, command.variables))
    is_direct = not has_proxy and Role.DETOUR not in arguments
    is_certain = context.is_certain and is_direct and not context.is_background
    action = arguments.values[Role.OBJECT][:1]
    if action == ["get"] and not context.is_retried:
        is_certain = False
    is_inverted ^= Role.INVERTS in arguments
    retries = tool.retries or action in (["wait"], ["rollout"])
    subjects = _resources(arguments) if tool.scheme == "kube" else _addresses(arguments, command)
    return [
        Wait(subject, is_certain, is_inverted, context.is_retried or retries, arguments)
        for subject in subjects
    ]


def is_waiting(command: Command) -> bool:
    """Return True for a waiter, and for any command that a loop repeats until it succeeds."""
    tool = tool_named(command.program)
    is_waiter = tool is not None and tool.retries and command.arguments[:1] != ("monitor",)
    return is_waiter or (command.context.is_retried and command.context.goal is True)


def waits_in_variables(variables: Mapping[str, str]) -> Iterator[Wait]:
    """Yield what docker-compose-wait and kubernetes-entrypoint wait for with these variables."""
    for variable, value in variables.items():
        for entry in value.replace(",", " ").split():
            if variable in DEPENDENCY_KINDS:
                namespace, _, name = entry.rpartition(":")
                wait = Wait(Resource(DEPENDENCY_KINDS[variable], name, namespace))
                if variable == "DEPENDENCY_DAEMONSET":
                    wait.arguments.options.append(("#same-node", ""))
                yield wait
            elif variable == "WAIT_HOSTS" and (address := parse_address(entry)):
                yield Wait(address)
            elif variable == "WAIT_PATHS":
                yield Wait(File(entry, "-e"))
            elif variable == "DEPENDENCY_SOCKET":
                yield Wait(File(entry, "-S"))


def parse_address(text: str) -> Address | None:
    """Return the server in a URL, in `HOST:PORT` or in a name, or None for any other text."""
    parts = _ADDRESS.fullmatch(text) if len(text) <= MAX_ADDRESS_LENGTH else None
    if not parts or parts["host"].isdecimal():
        return None
    scheme, login, host, port, path, query = parts.groups("")
    return Address(scheme, host, port, path, is_shortened=bool(login or query))


def _meaning(name: str, rows: Mapping[str, Role | str]) -> Role | str | None:
    return next((role for names, role in rows.items() if name in names.split()), None)


def _addresses(arguments: Arguments, command: Command) -> Iterator[Address]:
    """Yield the servers that a client connects to."""
    tool, database = arguments.tool, arguments.last(Role.DATABASE)
    texts, port = arguments.values[Role.ADDRESS], arguments.last(Role.PORT)
    if settings := dict(re.findall(r"(?:^| )(host|port)=(\S+)", database)):
        texts = [settings["host"]] if "host" in settings else texts
        port = settings.get("port", port)
    elif "://" in database or (not texts and re.search("[:/$]", database)):
        texts = [database]
    defaults = {role: command.variables.get(name, "") for role, name in tool.variables.items()}
    port = port or defaults.get(Role.PORT, "")
    if not texts and tool.is_local:
        texts = [defaults.get(Role.ADDRESS) or "localhost"]
    for text in texts:
        # A comma in a login or after the hosts does not separate addresses.
        is_list = not re.search(r"[@?#]|\w/", text)
        for entry in text.split(",") if is_list else [text]:
            if address := parse_address(entry):
                yield replace(address, port=address.port or port)
            else:
                arguments.left_out.append("an address")


def _resources(arguments: Arguments) -> Iterator[Resource]:
    """Yield the objects that kubectl or k8s-wait-for reads."""
    condition = arguments.last(Role.CONDITION)
    match arguments.values[Role.OBJECT]:
        case ["wait" | "get", first, *names] | ["rollout", "status", first, *names]:
            pass
        case [first, *names] if arguments.tool.retries:
            first = first.partition("-")[0]
        case _:
            return
    paths = [first, *names] if "/" in first else [f"{first}/{name}" for name in names or [""]]
    for path in paths:
        kind, _, name = path.partition("/")
        namespace, selector = arguments.last(Role.NAMESPACE), arguments.last(Role.SELECTOR)
        yield Resource(kind, name, namespace, selector, condition)
