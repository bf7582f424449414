"""Recognise the commands and options of other tools, and say what to write instead."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from service_precheck.core.errors import InvalidInput
from service_precheck.targets.masking import mask
from service_precheck.targets.option import AnyOption
from service_precheck.targets.values import FLAG

# The commands of these tools may consist of valid targets, such as "nslookup db". Other commands
# contain an error anyway. Only these two cases load the parser for shell.
_TOOL_NAMES = (
    *("bash", "cqlsh", "curl", "dig", "getent", "http", "job", "job-we", "job-wr", "kubectl"),
    *("mysqladmin", "npx", "nslookup", "pg_isready", "pod", "pod-we", "pod-wr", "psql"),
    *("redis-cli", "service", "service-we", "service-wr", "sh", "tcp", "timeout", "wait-for"),
    *("wait-for-it", "wait-for-it.sh", "wait-on", "wait-port", "wait4x", "wget"),
)
# Programs, and a pattern for the words after them. Each word is a valid target, but together they
# are a command, anywhere among the targets.
_COMMANDS = {
    "airflow": "db (?:check|check-migrations|init|migrate|reset|upgrade)",
    "alembic": "check|current|upgrade",
    "bundle": "exec",
    "django-admin": "check|migrate",
    "flask": "run|db (?:check|current|heads|upgrade)",
    "influx": "ping",
    "mc": "alias|ls|mb|ping|ready|stat",
    "n8n": "start",
    "node": r"\S+\.m?js",
    "npm pnpm yarn": "run|start|test",
    "occ": "check|status|upgrade",
    "php": r"artisan|\S+\.php",
    "python python3": r"\S+\.py",
    "rollout": "status",
    "temporal": "operator (?:cluster|namespace)",
}
# These count only at the start of the targets.
_FIRST_COMMANDS = {
    "CMD CMD-SHELL": ".*",
    "aws cqlsh etcdctl kubectl mysqladmin pg_isready psql redis-cli tctl": ".*",
    "curl dig getent nslookup wget": ".*",
    "rabbitmq-diagnostics rabbitmqctl zkServer.sh": ".*",
    "wait-for wait-for-it wait-for-it.sh wait-on wait-port wait4x": ".*",
    "npx": r"[\w.-]+ \S+",
    "ping": r"[\w.-]+",
    "timeout": r"\d+[hms]?",
}
# The commands of wait4x that are usual names of hosts, and the start of the address after each.
_WAIT4X_ADDRESSES = {
    "kafka": "kafka://",
    "mongodb": r"mongodb(\+srv)?://",
    "mysql": r"mysql://|.*(tcp|unix)\(",
    "postgres": "postgres(ql)?://",
    "postgresql": "postgres(ql)?://",
    "rabbitmq": "amqps?://",
    "redis": "rediss?://",
}

# What to write instead of the options of similar tools, such as wait-for-it, wait4x, wait-on and
# curl. These apply to each command that takes targets.
_FOREIGN_OPTIONS = {
    "-s --strict": "remove it; the gate is always strict",
    "-h -p --host --port": "write HOST:PORT",
    "--status --status-code --expect-status-code": "write 'URL#status=200'",
    "-H --header --request-header": "write 'URL#header=NAME: VALUE'",
    "-k --insecure --insecure-skip-tls-verify --no-check-certificate": "write 'URL#insecure'",
    "--ca --cacert --ca-file": "write 'URL#ca=PATH'",
    "-X --method --request": "write 'URL#method=POST'",
    "-L --location": "write 'URL#redirects=any'",
    "--contains": "write 'URL#contains=TEXT'",
    "--expect-body-regex": "write 'URL#matches=REGEX'",
    "--expect-header": "write 'URL#expect-header=NAME: VALUE'",
    "--expect-body-json": "write 'URL#json=status:UP'",
    "-u -U --user --username --password": "write 'URL#user=NAME#password-env=VARIABLE'",
    "-e --env": "write 'env(DATABASE_URL)' to use the URL in a variable, or auto to search all",
    "--dotenv": "write the target auto#file=.env",
    "--any": "write 'any(TARGET, TARGET)'",
    "--once": "write precheck check TARGET..., which probes each target once",
    "--login": "remove it; auto logs in by default",
    "--required": "remove it; the gate requires its targets by default",
    "--dry-run": "write precheck explain auto, or the same with other targets",
    "--query": "write 'postgresql://USER@HOST/DATABASE#query=SELECT 1', or use mysql://",
    "-r --reverse --invert --invert-check": "write 'not(TARGET)'",
    "--connect-timeout --connection-timeout --max-time": "write 'TARGET#attempt-timeout=10s'",
    "-t --timeout": "write 'TARGET#attempt-timeout=10s', or precheck wait --timeout DURATION",
}
# Other tools' names for options that some of our commands have.
_FOREIGN_NAMES = {
    "--wait --retries --retry": "timeout",
    "-i --sleep --retry-delay": "interval",
    "--silent": "quiet",
    "--debug": "verbose",
    "--format --log-format": "output",
}


class Operand(NamedTuple):
    """An argument that is not an option, and its place, such as "argument 2"."""

    text: str
    place: str


def starts_with_tool(operands: Sequence[Operand]) -> bool:
    """Return True if the first operand is more likely the name of a tool than that of a host."""
    return bool(operands) and operands[0].text in _TOOL_NAMES


def misplaced_commands(operands: Sequence[Operand]) -> list[InvalidInput]:
    """Return an error if valid targets form a command, such as `alembic upgrade head`.

    The gate would wait forever for hosts with these names.
    """
    words = [word for word, _ in operands]
    for index, (word, place) in enumerate(operands):
        table = _COMMANDS | _FIRST_COMMANDS if index == 0 else _COMMANDS
        pattern = next((pattern for names, pattern in table.items() if word in names.split()), None)
        following = " ".join(words[index + 1 : index + 3])
        if pattern and re.match(f"(?:{pattern})(?: |$)", following):
            advice = (
                "to run it after the wait, write precheck TARGET... -- COMMAND. "
                "For a host with this name, put dns:// before it"
            )
            return [
                InvalidInput("this is a command, not a target", advice, place, given=mask(word))
            ]
    return []


def foreign_exec(operands: Sequence[Operand]) -> list[InvalidInput]:
    """Return an error for `exec COMMAND`, which is the syntax of wait4x and of shells."""
    if len(operands) < 2 or operands[0].text != "exec":
        return []
    advice = (
        "to wait until the command succeeds, write exec:///PATH#arg=ARGUMENT; to run it after the "
        "wait, write TARGET... -- COMMAND (for a host with this name, write dns://exec)"
    )
    return [InvalidInput("exec COMMAND is not a target", advice, operands[0].place)]


def foreign_start(operands: Sequence[Operand]) -> InvalidInput | None:
    """Return an error if the first target is valid, but looks like another tool's syntax."""
    if not operands:
        return None
    word, place = operands[0]
    if word.startswith("tcp:") and (port := word.removeprefix("tcp:")).isdecimal():
        advice = f"write localhost:{port} (for a host named tcp, write tcp://{word})"
        return InvalidInput(f"{word} is wait-on's syntax", advice, place)
    address = _WAIT4X_ADDRESSES.get(word)
    if address and any(re.match(address, second) for second, _ in operands[1:2]):
        advice = f"remove it (for a host with this name, write dns://{word})"
        return InvalidInput(f"{word} before a URL is wait4x's syntax", advice, place)
    return None


def option_advice(name: str, table: Sequence[AnyOption], *, takes_targets: bool) -> str:
    """Return what to write instead of another tool's option, or ""."""
    shapes = {option.name: option.kind.shape for option in table}
    if name == "--json" and "json" in shapes.get("output", ""):
        if takes_targets:
            return "write --output json, or 'URL#json=status:UP' to check a response"
        return "write --output json"
    for names, ours in _FOREIGN_NAMES.items():
        if name in names.split() and ours in shapes:
            if shapes[ours] == FLAG.shape:
                return f"write --{ours}"
            return f"write --{ours} {shapes[ours]}"
    for names, advice in _FOREIGN_OPTIONS.items():
        # In YAML, `- --port 80` is a single argument, and our own option.
        if name in names.split() and takes_targets and name.lstrip("-") not in shapes:
            return advice
    return ""
