"""Find out what a command waits for, from its row in the table of tools."""

import re
from collections import defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache

from service_precheck.arguments import NON_BLOCKING_SUBCOMMANDS

from .script import Command, Context
from .tools import DEPENDENCY_KINDS, FILE_TESTS, UNKNOWN_TOOL, WAIT_FOR_KIND, Role, Tool, tool_named

# Describes the words after the flags of dockerize, which runs them after the wait.
OWN_COMMAND = "the command"
_VARIABLE = r"\$[{(][\w?]+[})]"
# urlsplit rejects variables as ports, and misreads a password that contains a slash.
_ADDRESS = re.compile(
    r"(?:(?P<scheme>[a-z][\w+]*)://)?(?P<credentials>[^/:@]*(?::(?!\d+/.*\?).*)?@)?"
    rf"(?P<host>(?:[\w.-]|{_VARIABLE})+|\[[\da-f:]+\])(?::(?P<port>\d{{1,5}}|{_VARIABLE}))?"
    rf"(?P<path>/(?>(?:{_VARIABLE}|[^?#;])*))?(?P<query>[?#;].*)?"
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
    # True if the URL also had credentials or a query, which may be secrets.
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


class ToolArguments:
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

    @property
    def kubectl_verb(self) -> str:
        """The first word of a request to Kubernetes, such as `get`, or ""."""
        words = self.values[Role.OBJECT]
        return words[0] if words else ""

    def _read_operand(self, word: str) -> None:
        role = self._operands[0] if self._operands else Role.LEFT_OUT
        if role is Role.ADDRESS and self.tool.takes_lone_port and re.fullmatch(r":?\d+", word):
            word = f"localhost:{word.removeprefix(':')}"
        if self._operands and not self.tool.repeats:
            self._operands.popleft()
        elif role is Role.ADDRESS and role in self and ":" not in word:
            # After the port in `wait-for db 80 serve`, the application's command starts.
            role = Role.PORT if word.isdecimal() else Role.LEFT_OUT
            self._operands.clear()
        # A waiter without operands, such as dockerize, needs no `--` before its command.
        is_command = self.tool.retries and not self.tool.operands
        self._add(role, word, OWN_COMMAND if is_command else "an argument")

    def _read_option(self, word: str) -> None:
        """Read `--name`, `--name=VALUE`, `-name`, or letters as in `-zw5`."""
        name, value = self._split_option(word)
        label = _option_label(name)
        flag = _meaning(name, self.tool.flags)
        if flag:
            is_on = value in (None, "", "true")
            self._add(flag if is_on else Role.LEFT_OUT, "", label)
            return
        role = _meaning(name, self.tool.options)
        if value is None:
            value = self._take_value(is_known=role is not None)
        self._add(role or Role.LEFT_OUT, value, label)

    def _split_option(self, word: str) -> tuple[str, str | None]:
        """Return the last option in a word, and its value or None. Add the flags before it."""
        name, equals, value = word.partition("=")
        is_known = _meaning(name, self.tool.options) or _meaning(name, self.tool.flags)
        if is_known or name.startswith("--"):
            return name, value if equals else None
        while len(word) > 2:
            letter = word[:2]
            flag = _meaning(letter, self.tool.flags)
            if flag is None:
                return letter, word[2:].removeprefix("=")
            self._add(flag, "", f"the option {letter}")
            word = f"-{word[2:MAX_ADDRESS_LENGTH]}"
        return word, None

    def _take_value(self, *, is_known: bool) -> str:
        """Take the next word as the value of an option, or return ""."""
        if not self._words:
            return ""
        # An unknown option may take a value, which must not pass for a host.
        is_option_or_url = re.match(r"-|\w+://", self._words[0])
        if is_option_or_url and not is_known:
            return ""
        return self._words.popleft()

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
    arguments: ToolArguments = field(
        default_factory=lambda: ToolArguments(UNKNOWN_TOOL), compare=False
    )

    @property
    def scheme(self) -> str:
        """The protocol in which the command checks a server, or "" for other subjects."""
        if not isinstance(self.subject, Address):
            return ""
        if Role.UDP in self.arguments:
            return "udp"
        scheme = self.subject.scheme or self.arguments.tool.scheme
        if scheme == "dns" and self.subject.port:
            return "tcp"
        return scheme


@lru_cache
def waits_of(command: Command) -> list[Wait]:
    """Return what a command checks. The list is empty for an unknown program."""
    program = command.program
    match [program, *command.arguments]:
        case ["test" | "[", *negation, operator, path] if operator in FILE_TESTS:
            return _file_waits(File(path, operator), negation, command.context)
        case [_, kind, _, *_] if program.startswith("wait") and WAIT_FOR_KIND.fullmatch(kind):
            program = "k8s-wait-for"
        case ["getent", database, *_] if "hosts" not in database:
            return []
        case ["precheck", subcommand, *_] if subcommand in NON_BLOCKING_SUBCOMMANDS:
            return []
    tool = tool_named(program)
    if tool is None:
        return []
    return _tool_waits(tool, command)


def _file_waits(file: File, words_before: list[str], context: Context) -> list[Wait]:
    """Return the wait of a `test`, unless it has further conditions."""
    is_inverted = context.goal is False
    if words_before == ["!"]:
        is_inverted = not is_inverted
    elif words_before:
        return []
    return [Wait(file, context.is_certain, is_inverted, context.is_retried)]


def _tool_waits(tool: Tool, command: Command) -> list[Wait]:
    arguments = ToolArguments(tool, command.arguments)
    is_certain = _is_certain(command, arguments)
    is_inverted = command.context.goal is False
    if Role.INVERTS in arguments:
        is_inverted = not is_inverted
    retries_itself = tool.retries or arguments.kubectl_verb in ("wait", "rollout")
    is_retried = command.context.is_retried or retries_itself
    subjects = _subjects(arguments, command)
    return [Wait(subject, is_certain, is_inverted, is_retried, arguments) for subject in subjects]


def _subjects(arguments: ToolArguments, command: Command) -> Iterator[Address | Resource | File]:
    if arguments.tool.scheme == "kube":
        return _resources(arguments)
    if Role.WAIT_ON_RESOURCE in arguments:
        return _wait_on_resources(arguments)
    return _addresses(arguments, command)


def _is_certain(command: Command, arguments: ToolArguments) -> bool:
    context = command.context
    if not context.is_certain or context.is_background:
        return False
    if arguments.kubectl_verb == "get" and not context.is_retried:
        return False
    # A proxy may know other hosts than the pod does.
    return not _has_detour(command, arguments)


def _has_detour(command: Command, arguments: ToolArguments) -> bool:
    if Role.DETOUR in arguments:
        return True
    if arguments.tool.scheme != "http":
        return False
    return any(name.lower() in _PROXY_VARIABLES for name in command.variables)


def is_waiting(command: Command) -> bool:
    """Return True for a waiter, and for any command that a loop repeats until it succeeds."""
    if command.context.is_retried and command.context.goal is True:
        return True
    tool = tool_named(command.program)
    if tool is None or not tool.retries:
        return False
    return command.program != "precheck" or NON_BLOCKING_SUBCOMMANDS.isdisjoint(
        command.arguments[:1]
    )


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
    if len(text) > MAX_ADDRESS_LENGTH:
        return None
    parts = _ADDRESS.fullmatch(text)
    if not parts or parts["host"].isdecimal():
        return None
    scheme, credentials, host, port, path, query = parts.groups("")
    return Address(scheme, host, port, path, is_shortened=bool(credentials or query))


def _meaning(name: str, rows: Mapping[str, Role | str]) -> Role | str | None:
    for names, role in rows.items():
        if name in names.split():
            return role
    return None


def _option_label(name: str) -> str:
    """Return the words for an option in a message. An unusual name may contain a secret."""
    if re.fullmatch(r"-[a-zA-Z46]|(-wait|-)-(?!pass)[a-z-]{2,30}", name):
        return f"the option {name}"
    return "an option"


def _addresses(arguments: ToolArguments, command: Command) -> Iterator[Address]:
    """Yield the servers that a client connects to."""
    tool = arguments.tool
    texts, port = _given_servers(arguments)
    defaults = {role: command.variables.get(name, "") for role, name in tool.variables.items()}
    if not port:
        port = defaults.get(Role.PORT, "")
    if not texts and tool.is_local:
        texts = [defaults.get(Role.ADDRESS) or "localhost"]
    for entry in _split_lists(texts):
        address = parse_address(entry)
        if address is None:
            arguments.left_out.append("an address")
        elif address.port:
            yield address
        else:
            yield replace(address, port=port)


def _wait_on_resources(arguments: ToolArguments) -> Iterator[Address | File]:
    """Yield the operands of wait-on. A word without a prefix or a port is a file."""
    for text in arguments.values[Role.WAIT_ON_RESOURCE]:
        prefix, _, rest = text.partition(":")
        if prefix in ("file", "socket"):
            yield File(rest.removeprefix("//"), "-S" if prefix == "socket" else "-e")
        elif ":" not in text and not re.fullmatch(_VARIABLE, text):
            yield File(text, "-e")
        elif address := parse_address(_wait_on_address(text)):
            yield address
        else:
            arguments.left_out.append("an address")


def _wait_on_address(text: str) -> str:
    """Return the URL or `HOST:PORT` for `tcp:[HOST:]PORT`, `http-get://` or any other address."""
    if found := re.fullmatch(r"tcp:(?!//)(.*)", text):
        return found[1] if ":" in found[1] else f"localhost:{found[1]}"
    return re.sub(r"^(https?)-get:", r"\1:", text)


def _given_servers(arguments: ToolArguments) -> tuple[list[str], str]:
    """Return the addresses and the port in the arguments. A connection string comes first."""
    texts = arguments.values[Role.ADDRESS]
    port = arguments.last(Role.PORT)
    database = arguments.last(Role.DATABASE)
    settings = dict(re.findall(r"(?:^| )(host|port)=(\S+)", database))
    if settings:
        if "host" in settings:
            texts = [settings["host"]]
        return texts, settings.get("port", port)
    if "://" in database:
        return [database], port
    may_be_address = re.search("[:/$]", database)
    if may_be_address and not texts:
        return [database], port
    return texts, port


def _split_lists(texts: list[str]) -> Iterator[str]:
    for text in texts:
        if re.search(r"[@?#]|\w/", text):
            # A comma in credentials or after the hosts does not separate addresses.
            yield text
        else:
            yield from text.split(",")


def _resources(arguments: ToolArguments) -> Iterator[Resource]:
    """Yield the objects that kubectl or k8s-wait-for reads."""
    condition = arguments.last(Role.CONDITION)
    match arguments.values[Role.OBJECT]:
        case ["wait" | "get", first, *names] | ["rollout", "status", first, *names]:
            pass
        case [first, *names] if arguments.tool.retries:
            first = first.partition("-")[0]
        case _:
            return
    namespace = arguments.last(Role.NAMESPACE)
    selector = arguments.last(Role.SELECTOR)
    for path in _object_paths(first, names):
        kind, _, name = path.partition("/")
        yield Resource(kind, name, namespace, selector, condition)


def _object_paths(first: str, others: list[str]) -> list[str]:
    """Return `KIND[/NAME]` for each object in `KIND [NAME...]` or in `KIND/NAME...`."""
    if "/" in first or not others:
        return [first, *others]
    return [f"{first}/{name}" for name in others]
