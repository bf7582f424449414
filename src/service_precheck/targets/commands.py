"""Translate commands and short scripts, such as `until nc -z db 5432; do sleep 1; done`, into targets.

`shell` reads a script, this module finds the tools in it, and `tools` translates the arguments of each. They understand
the usual, plain forms, and show no target unless it does all that the command does. `command_mistakes` shows the translations in messages.

A translation is a list: the targets, perhaps with `--timeout 30s` and `-- COMMAND` among them.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from contextlib import suppress
from itertools import dropwhile, pairwise

from service_precheck.core.errors import Mistake, OperatorError

from . import schemes
from .services import program
from .shell import BRANCHES, ERRORS, OUTPUT, Command, Group, Loop, Step, Word, parse
from .tools import (
    COMMAND,
    TOOLS,
    VARIABLE,
    Fixed,
    Line,
    Unknown,
    is_harmless_header,
    login,
    named_option,
    time_limit,
)

# Other names of the tools in `TOOLS`.
_SAME_TOOLS = {
    "ash": "sh",
    "bash": "sh",
    "kafka-broker-api-versions": "kafka-topics",
    "mariadb": "mysql",
    "mariadb-admin": "mysqladmin",
    "mongo": "mongosh",
    "ncat": "nc",
    "netcat": "nc",
    "oc": "kubectl",
    "rabbitmqctl": "rabbitmq-diagnostics",
    "tctl": "temporal",
    "telnet": "nc",
    "test": "[",
    "[[": "[",
    "valkey-cli": "redis-cli",
    "wait-for": "wait-for-it",
    "wait_for": "k8s-wait-for",
    "zkCli": "zkServer",
}
# Tools that retry by themselves. Their `timeout` limits the whole wait.
_WAITERS = ("dockerize", "wait4x", "wait-for-it", "wait-for-port")
# Tools that write long options with one hyphen.
_ONE_HYPHEN = ("dockerize", "grpc_health_probe", "influx", "nslookup", "zkServer")
# The first arguments of wait4x and of k8s-wait-for. Their images run these programs, so people write no more. For
# wait4x, the next argument must start with a certain text, because a host may have the same name.
_OF_WAIT4X = {"http": "http", "tcp": ""}
_OF_K8S_WAIT_FOR = tuple(
    kind + ending for kind in ("job", "pod", "service") for ending in ("", "-we", "-wr")
)
# The arguments of kubectl, whose image also runs the program. `wait` alone may be the name of a host.
_OF_KUBECTL = re.compile(
    r"(?:-\S+ (?:[^\s-]\S* )?)*(?:rollout status |wait (?:\w+/\w|(?:.* )?'?--for[= ]))"
)
_OWNERS = {
    **dict.fromkeys(_OF_WAIT4X, "wait4x"),
    **dict.fromkeys(_OF_K8S_WAIT_FOR, "k8s-wait-for"),
    "if": "a shell",
    "until": "a shell",
    "wait_for": "k8s-wait-for",
    "while": "a shell",
}
# Programs that check an application's own state, and a pattern for their first arguments.
_CHECKS = {
    "airflow": "db",
    "alembic": "check|current",
    "bundle": "exec",
    "django-admin": "check|migrate",
    "flask": "db (check|current|heads|upgrade)",
    "node": r"\S+\.m?js",
    "npx": ".+",
    "php": r"artisan|\S+\.php",
    "python": r"-[cm]|\S+\.py",
    "python3": r"-[cm]|\S+\.py",
    "rails": "db:.+",
}
# Programs that may migrate a database, besides those in `_CHECKS`.
_MIGRATORS = ("alembic", "artisan", "manage.py", "rake")
# Arguments that start a migration, and arguments that make it only report its state.
_MIGRATES = re.compile(
    r"(?<![\w-])(?:migrate|upgrade|migration:(?:run|up)|db[: ](?:init|prepare|push|reset|schema:load|seed|setup))\b"
)
_ONLY_REPORTS = re.compile(r"(?:--|[: ])(?:check|dry-run|list|plan|pretend|status)(?: |$)")
# The whole translation of a command that migrates.
MIGRATION = "MIGRATION"
# Commands of applications that look like the names of two hosts. Most have no translation.
_OF_APPLICATIONS = (("mc", "ls"), ("mc", "ready"), ("n8n", "start"), ("occ", "status"))
# Tools whose names may also be names of hosts.
_HOSTS = (
    *(*_OF_WAIT4X, *_CHECKS, "influx", "job", "mariadb", "mc", "mongo", "mysql", "pod", "service"),
    *("ping", "temporal"),
)

# Words that may start a wait. A shell only runs other commands, and an application may have a host as its argument.
_MAY_WAIT = {*TOOLS, "k8s-wait-for", "kubectl", "for", "until", "while"} - {"[", "sh", *_HOSTS}

# Nobody passes longer commands to the gate. The patterns below would take long to search in them.
_MOST_WORDS, LONGEST = 500, 4096
# An argument that contains a secret, or that comes before one.
_SECRET = re.compile(r"(?i)pass|secret|token|://.*@|^-p.")
# Parameters of the health pages of Elasticsearch and Vault. Their values are not secret, so a
# translation shows them.
_HARMLESS_PARAMETERS = frozenset(
    (
        *("?timeout", "?wait_for_status"),
        *("?perfstandbyok", "?sealedcode", "?standbycode", "?standbyok", "?uninitcode"),
    )
)
_ASSIGNMENT = re.compile(r"(\w+)=(.*)", re.DOTALL)
# Passwords before a command, which its translation can use. Other variables may change what it checks.
_PASSWORDS = ("AWS_SECRET_ACCESS_KEY=", "PGPASSWORD=")
# What tools print if they succeed.
_ANSWERS = {"grpc_health_probe": "SERVING", "redis-cli": "PONG", "zkServer": "imok"}
# Commands that only make Bash open the connection in `</dev/tcp/db/5432`.
_CONNECTS = re.compile(r"(timeout \S+ )?(?:echo|:|cat|exec|true)? ?")
# ZooKeeper answers `imok` if somebody sends it `ruok`.
_ZOOKEEPER = re.compile(r"echo ruok \| nc(?: -[vN]| -[qw] ?\d+)* ([^\s-]\S*) (\S+)")
# A comparison of a reply: `[ $(curl -o /dev/null -w "%{http_code}" URL) = 200 ]` or `[ $(redis-cli ping) = PONG ]`.
_COMPARISON = re.compile(
    r"(?:\[\[?|test) \$\((.*)\) (-eq|-ne|==?|!=) (\d{3}|PONG)(?: \]\]?)?", re.DOTALL
)
# The gate looks up a name without a suffix in its own namespace first. Other tools than nc and nslookup may send the
# name to the server, or compare it with a certificate.
_OWN_NAMESPACE = re.compile(
    r"(?<=[\w-])\.\$\(cat \S+/serviceaccount/namespace\)(?:\.svc(?:\.cluster\.local)?)?$"
)
# Commands that change nothing and always succeed.
_IDLE = re.compile(
    r"(?:echo|printf)(?: .*)?|date(?: \+.*)?|:|true|set(?: -[euxo]+| pipefail)+", re.DOTALL
)
# Patterns for the text before a variable, and the values that the variable may have there. The first match counts.
_STAND_INS = (
    (r"^(?=[^/#?]*://)", ("https",)),
    (r"^|^not\(", ("x", "https://x", "postgresql://x", "postgresql://x@x", "redis://x")),
    (r"\[", ("::1",)),
    ("://", ("x", "x:1", "/x")),
    ("#server=", ("10.0.0.1",)),
    ("#(?:ca|unix-socket)=", ("/x",)),
    ("#method=", ("GET",)),
    ("#type=", ("A",)),
    (":|#status=", ("200",)),
    ("", ("x", "1")),
)
_QUOTED = r"""(?<!\w)['"].*['"]"""
_NO_OPTION = "lacks one of its options"
# Words for the values in the gate's reasons. A value may be a secret, and an unknown option may be the end of a
# password with a #.
_WITHOUT_VALUES = (
    ("has no option #.*", _NO_OPTION),
    (f"{_QUOTED} is not a port", "its port is not a number from 1 to 65535"),
    (f"there is no scheme {_QUOTED}", "its scheme is unknown"),
    (f"cannot contain {_QUOTED}", "cannot contain one of its characters"),
    (f"^the (database|name|path|range) {_QUOTED}", r"its \1"),
)


class _Migration(Exception):
    """Raised for a command that migrates. It must not become a target, because the gate kills slow attempts."""


def _translate(arguments: Sequence[str], grep: str = "") -> list[str]:
    """Return the translation of a command, in whose output `grep` may look for a pattern. Raises Unknown."""
    words = list(arguments)
    if words[:1] in (["exec"], ["ETCDCTL_API=3"]):
        return _translate(words[1:], grep)
    if len(words) > 1 and words[0].startswith(_PASSWORDS):
        name, _, value = words[0].partition("=")
        # The assignment is gone with the command, so the target must read its value instead.
        assigned, own = login("", f"${name}"), login("", value)
        targets = _translate(words[1:], grep)
        if not any(assigned in one for one in targets):
            raise Unknown(_named(words[0]))
        return [one.replace(assigned, own) for one in targets]
    if not words:
        raise Unknown
    if _ASSIGNMENT.fullmatch(words[0]):
        raise Unknown(_named(words[0]))
    path, *rest = words
    tool = _tool(path)
    if tool == "timeout" and len(rest) > 1:
        if rest[0][:1] == "-":
            raise Unknown(named_option(rest[0]))
        targets = _translate(rest[1:], grep)
        if any(one.startswith("--") for one in targets):
            # The gate has one time limit, which does not apply to the application.
            raise Unknown("timeout with another time limit or an application")
        return [*time_limit(rest[0]), *targets]
    if tool == "sh" and rest and _tool(rest[0]) in (*_WAITERS, "k8s-wait-for"):
        return _translate(rest, grep)
    if tool == "npx" and rest and rest[0] in TOOLS:
        return _translate(rest, grep)
    if grep and (tool not in TOOLS or "--" in rest):
        raise Unknown(f"{_named(path)} with grep")
    if "--" in rest:
        return _chain(words[: words.index("--")], words[words.index("--") + 1 :])
    if _is_of_wait4x(path, rest):
        tool, rest = "wait4x", words
    if tool == "k8s-wait-for" or path in _OF_K8S_WAIT_FOR or tool == "kubectl":
        return _kubectl(rest if tool == "k8s-wait-for" else words)
    is_script = tool == "sh" and rest and rest[0][:1] != "-"
    if (is_script or _is_check(tool, rest) or tool in _MIGRATORS) and _migrates(" ".join(rest)):
        raise _Migration
    if (is_script or _is_check(tool, rest)) and any(map(_SECRET.search, rest)):
        # The output of the gate would show the arguments of the program.
        raise Unknown(f"{_named(path)} with an argument that may be a secret")
    if is_script:
        return [program(words)]
    if _is_check(tool, rest):
        if (tool, rest) == ("alembic", ["current"]):
            # Without this option, it succeeds even if no migration has run.
            words.append("--check-heads")
        # It loads the whole application first, which may take longer than most probes.
        return [f"{program(words)}#attempt-timeout=60s"]
    if tool not in TOOLS:
        raise Unknown(_named(path))
    try:
        return _translate_arguments(tool, rest, grep)
    except Unknown as error:
        part = str(error) or f"these arguments of {_program(path)}"
        part = re.sub(r"(?<= )-[\w-]+", lambda option: _as_written(option[0], tool, rest), part)
        raise Unknown(part) from None


def _as_written(option: str, tool: str, arguments: Sequence[str]) -> str:
    """Return an option as the arguments spell it: with one hyphen or two, and perhaps abbreviated."""
    written = {word.partition("=")[0] for word in arguments}
    name = option.lstrip("-")
    # For other tools, `-pass` is the option `-p` with a password.
    starts = ("--", "-") if tool in _ONE_HYPHEN else ("--",)
    others = (start + name[:end] for end in range(len(name), 0, -1) for start in starts)
    return next((one for one in (option, *others) if one in written), option)


def _translate_arguments(tool: str, rest: list[str], grep: str) -> list[str]:
    """Translate the arguments of a tool in `TOOLS`."""
    values, flags, function = TOOLS[tool]
    if tool in _ONE_HYPHEN:
        rest = [f"-{word}" if re.match(r"-\w\w", word) else word for word in rest]
    elif tool in ("mysql", "mysqladmin"):
        rest = [re.sub(r"^(-p|--password$)", "--password=", word) for word in rest]
    elif tool == "[":
        rest = [word for word in rest if word not in ("]", "]]")]
    line = Line(rest, values, flags, grep)
    if grep == _ANSWERS.get(tool):
        line.ignore("grep")
    limit = time_limit(line.get("timeout", "0")) if tool in _WAITERS else []
    targets = function(line)
    if COMMAND in targets:
        at = targets.index(COMMAND)
        targets[at:] = _application(targets[at + 1 :])
    line.check(targets)
    return [*limit, *targets]


def _named(word: str) -> str:
    """Return the words for a command in a message, given its first word. An unusual word may be a secret."""
    if variable := re.match(r"([A-Z_]{1,40})=", word):
        return f"the assignment to {variable[1]}"
    if _ASSIGNMENT.fullmatch(word):
        return "an assignment"
    if word in BRANCHES:
        return BRANCHES[word]
    is_plain = word in (*TOOLS, *_CHECKS) or re.fullmatch(r"[a-z./_!-]{1,60}", word)
    return f"the command {word}" if is_plain else "one of its commands"


def _program(path: str) -> str:
    """Return the name of a program or a script, or "" for a URL or a text with a comment or an option."""
    return "" if "://" in path or "#" in path else path.rpartition("/")[2].removesuffix(".sh")


def _tool(path: str) -> str:
    """Return the usual name of a program."""
    name = _program(path)
    return _SAME_TOOLS.get(name, name)


def _chain(first: Sequence[str], command: Sequence[str]) -> list[str]:
    """Translate `FIRST -- COMMAND`, where the command may wait for more targets."""
    targets = _translate(first)
    if not command or _tool(command[0]) not in _WAITERS:
        return [*targets, *_application(command)]
    more = _translate(command)
    limits = [[word for word in part if word.startswith("--timeout")] for part in (targets, more)]
    if limits[0] != limits[1]:
        # The gate has one time limit for all targets.
        raise Unknown("different time limits")
    return list(dict.fromkeys((*targets, *more)))


def _application(words: Sequence[str]) -> list[str]:
    """Translate the words after the last wait. Raises Unknown if they may contain another wait."""
    if _may_wait(words):
        raise Unknown("a later command that may also wait")
    return [COMMAND]


def _may_wait(words: Sequence[str]) -> bool:
    """Return True if the words, or a script in one of them, contain a loop or a tool that we know."""
    text = re.sub(r"""['"\\]""", "", " ".join(words))
    return "/dev/tcp/" in text or not _MAY_WAIT.isdisjoint(
        map(_tool, re.split(r"[\s;&|()`]", text))
    )


def without_application(words: Sequence[str]) -> Sequence[str]:
    """Return the words up to the `--` that starts the application, and not another wait."""
    for at, word in enumerate(words[:-1], 1):
        if word == "--" and _tool(words[at]) not in _WAITERS:
            is_chain = any(_tool(one) in _WAITERS for one in words[:at]) and _may_wait(words[at:])
            return words if is_chain else words[:at]
    return words


def _is_check(tool: str, rest: Sequence[str]) -> bool:
    """Return True if a program checks its application's own state, such as `python manage.py migrate --check`."""
    known = tool in _CHECKS and rest and re.match(f"({_CHECKS[tool]})( |$)", " ".join(rest))
    # `airflow db` may be two hosts, but `alembic current` is not.
    return bool(known) and (len(rest) > 1 or "." in rest[0] or tool in ("alembic", "django-admin"))


def _migrates(arguments: str) -> bool:
    return bool(_MIGRATES.search(arguments)) and not _ONLY_REPORTS.search(arguments)


def _is_of_wait4x(word: str, rest: Sequence[str]) -> bool:
    places = [one for one in rest if ":" in one]
    return bool(places) and word in _OF_WAIT4X and places[0].startswith(_OF_WAIT4X[word])


def _kubectl(words: Sequence[str]) -> list[str]:
    scheme = schemes.load("kube")
    assert scheme is not None
    assert scheme.translate is not None
    targets = scheme.translate(shlex.join(words)).split()
    if targets:
        return targets
    # The translation fails at the word after the longest start that has one.
    starts = (at for at in reversed(range(len(words))) if scheme.translate(shlex.join(words[:at])))
    word = words[next(starts, 0)] if words else ""
    tool = "kubectl" if words and _tool(words[0]) == "kubectl" else "k8s-wait-for"
    raise Unknown(named_option(word) if word[:1] == "-" else f"these arguments of {tool}")


def translate_script(text: str) -> list[str]:
    """Translate a script that has only loops before its application, only tools that wait, or only checks with `&&` between them."""
    steps = parse(text)
    if any(isinstance(step.part, Loop) for step in steps):
        return _loops(steps)
    # A message matters only after `;`, where its success replaces the result of the check before it.
    checks = (s for s in dropwhile(_is_idle, steps) if not (s.follows_and and _is_idle(s)))
    steps = list(checks) or steps
    targets = [one for step in steps for one in _condition(step)]
    if not all(step.follows_and for step in steps[1:]):
        # After `;`, the earlier result does not count. But a tool that waits is like a loop.
        if any(_tool(_first_word(step)) not in _WAITERS for step in steps):
            raise Unknown("several commands without && between them")
        _check_simultaneous(targets)
    # A time limit would apply to all targets.
    if len(steps) > 1 and any(one.startswith("--") for one in targets):
        raise Unknown("a time limit or an application in one of several commands")
    return targets


def _loops(script: Sequence[Step]) -> list[str]:
    """Translate the loops at the start of a script. The rest is its application."""
    steps = [step for step in script if not _is_idle(step)]
    loops = []
    while steps and isinstance(loop := steps[0].part, Loop) and not steps[0].is_negated:
        loops.append(_loop(loop))
        del steps[0]
    targets = [one for loop in loops for one in loop]
    if len(loops) > 1:
        _check_simultaneous(targets)
    # The gate does nothing before or between its checks, and it cannot pause after them.
    if any(isinstance(step.part, Loop) for step in steps):
        raise Unknown(f"{_named_step(steps[0])} before a loop")
    rest: list[str] = []
    for step in steps:
        if not isinstance(step.part, list) or _first_word(step) in ("exit", "sleep"):
            raise Unknown(f"{_named_step(step)} after a loop")
        for command in step.part:
            rest += ["nc"] if command.connection else command.words
    return [*targets, *(_application(rest) if rest else [])]


def _check_simultaneous(targets: Sequence[str]) -> None:
    """Raise Unknown if the targets of several waits may never be ready at the same time, as the gate requires."""
    if any(one.startswith("not(") or "#absent" in one for one in targets):
        raise Unknown("a wait for one state after another")


def _first_word(step: Step) -> str:
    """Return the program or the keyword that starts a step, or "" if it has neither."""
    match step.part:
        case _ if step.is_negated:
            return "!"
        case Loop(keyword):
            return keyword
        case [Command([first, *_]), *_]:
            return first
    return ""


def _named_step(step: Step) -> str:
    """Return the words for the part of a step that does more than print or sleep."""
    first = _first_word(step)
    match step.part:
        case Group():
            return "parentheses"
        case [_, _, *_] if first not in BRANCHES:
            return "a pipe"
        case [Command(words)] if first in ("echo", "printf", "sleep") and _runs_commands(words):
            return "a command in $(...)"
    return _named(first)


def _runs_commands(words: Sequence[Word]) -> bool:
    """Return True if the shell runs any other command than `date` to expand these words."""
    return not all(re.fullmatch("date[^;&|<>\n]*", one) for word in words for one in word.scripts)


def _is_idle(step: Step, *, may_sleep: bool = False) -> bool:
    """Return True for a step that at most prints a message, and runs no other command for it."""
    match step:
        case Step([Command(words, connection=())], is_negated=False):
            is_idle = _IDLE.fullmatch(" ".join(words)) or (may_sleep and words[0] == "sleep")
            return bool(is_idle) and not _runs_commands(words)
    return False


def _loop(loop: Loop) -> list[str]:
    """Translate the condition of a loop. Its body may only print and sleep."""
    for step in loop.body:
        if not _is_idle(step, may_sleep=True):
            raise Unknown(f"{_named_step(step)} in a loop")
    targets = _conditions(loop.condition, succeed=loop.keyword == "until")
    if not targets or COMMAND in targets:
        raise Unknown("the condition of this loop")
    # In a loop, a time limit such as that of `timeout 5 COMMAND` belongs to one attempt.
    return [re.sub("#timeout=[^#]*", "", one) for one in targets if not one.startswith("--")]


def _conditions(steps: Sequence[Step], *, succeed: bool) -> list[str]:
    """Return the targets that are ready if some steps succeed, or if they fail."""
    # `A && B` fails if only one of them fails. In `A; B`, only B counts.
    if not all(succeed and step.follows_and for step in steps[1:]):
        raise Unknown("several commands as one condition")
    checks = (step for step in steps if not (succeed and _is_idle(step)))
    targets = [one for step in checks for one in _condition(step, succeeds=succeed)]
    if len(steps) > 1 and COMMAND in targets:
        raise Unknown("an application in one of several commands")
    return targets


def _condition(step: Step, *, succeeds: bool = True) -> list[str]:
    """Return the targets that are ready if a step succeeds, or if it fails."""
    succeeds ^= step.is_negated
    match step.part:
        case Loop():
            raise Unknown("a nested loop")
        case Group(steps):
            return _conditions(steps, succeed=succeeds)
        case [Command(words, connection=())] if found := _COMPARISON.fullmatch(" ".join(words)):
            script, operator, reply = found.groups()
            if words[1].scripts == (script,) and succeeds != (operator in ("-ne", "!=")):
                return _comparison(script, reply)
        case [Command(["[" | "[[" | "test" as test, "!", *rest], connection=())] if not succeeds:
            return _translate([test, *_arguments(rest)])
        case pipe if succeeds:
            return _pipe(pipe)
    raise Unknown("a wait until a command fails")


def _comparison(script: str, reply: str) -> list[str]:
    """Translate `[ $(SCRIPT) = REPLY ]`."""
    match parse(script):
        case [Step([command], is_negated=False)] if command.streams == {OUTPUT}:
            words = _words(command)
            text = " ".join(words)
            # Otherwise, curl prints the page, so the comparison fails.
            only_status = "_code}" in text and re.search(r"(?:o|--output) ?/dev/null", text)
            if _tool(words[0]) == "redis-cli" or (words[0] == "curl" and only_status):
                return _translate(words, reply)
    raise Unknown("this comparison")


def _pipe(pipe: list[Command]) -> list[str]:
    """Translate one command, perhaps with `| grep TEXT` after it."""
    commands = [_words(command) for command in pipe]
    if found := _ZOOKEEPER.fullmatch(" | ".join(map(" ".join, commands[:2]))):
        commands[:2] = [["zkCli", "-server", f"{found[1]}:{found[2]}"]]
    if len(commands) == 1:
        return _translate(commands[0])
    # The last command decides whether a pipe succeeds.
    if commands[-1][0] != "grep":
        raise Unknown(f"{_named(commands[-1][0])} after a pipe")
    if len(commands) > 2:
        raise Unknown("several pipes")
    words, grep = commands
    try:
        line = Line(grep[1:], "", "quiet/q extended-regexp/E fixed-strings/F no-messages/s")
    except Unknown as error:
        raise Unknown(f"grep with {error}") from None
    pattern = line.word()
    # Only `wget -S` writes a reply to standard error: the status. The log of other tools has no translation.
    is_status = bool(re.search(r"\bwget .*(?<= )-(?:\w*S|-server)", " ".join(words)))
    streams = {OUTPUT, ERRORS} if is_status else {OUTPUT}
    is_plain = re.search(r"\b\d{3}\b" if is_status else ".", pattern) and not re.search(
        r"  |[\t\n]", pattern
    )
    if line.words() or pipe[-2].streams != streams or not is_plain:
        raise Unknown("this use of grep")
    # Without -E, characters such as `+` and `(` are not special.
    is_literal = "extended-regexp" not in line and not re.search(r"[\\.*^$[]", pattern)
    return _translate(words, Fixed(pattern) if "fixed-strings" in line or is_literal else pattern)


def _words(command: Command) -> list[str]:
    """Return the program and the arguments that do the same as a command."""
    words = _arguments(command.words)
    if not command.connection:
        return words
    found = _CONNECTS.fullmatch(" ".join(words))
    if not found or len(command.connection) > 2:
        raise Unknown("this use of /dev/tcp")
    return [*(found[1] or "").split(), "nc", *command.connection]


def _arguments(words: Sequence[Word]) -> list[str]:
    """Return the texts of some words. Raises Unknown if a word has a meaning that its text does not show."""
    texts: list[str] = []
    for word in words:
        tools = set(map(_tool, texts))
        # Another shell reads its script itself.
        if "sh" not in tools or not re.fullmatch(r"-\w*c", texts[-1]):
            if word.has_false_variable:
                raise Unknown("a $ that does not start a variable")
            # The content of a file may be a password, which a target does not show. `checked` refuses other uses.
            if not all(re.fullmatch(r"cat [\w./${}-]+", script) for script in word.scripts):
                raise Unknown("a command in $(...)")
        texts.append(_OWN_NAMESPACE.sub("", word) if tools & {"nc", "nslookup"} else word)
    return texts


def recognized(words: Sequence[str], text: str = "") -> tuple[str, list[str], str]:
    """Return the tool that a command is for, and either its translation or the part that prevents one.

    The tool is "" if the words are probably not a command. `text` is the whole command if it was one text.
    """
    if len(words) > _MOST_WORDS or max(len(text), sum(map(len, words))) > LONGEST:
        return "", [], ""
    if len(words) > 1 and words[0] in ("CMD", "CMD-SHELL"):
        # A script in one argument is a mistake of its own, which has the translation.
        if not text and len(words) == 2 and " " in words[1]:
            return "", [], ""
        label, translation, part = recognized(words[1:], text.partition(words[0])[2])
        return label or "a health check of Docker", translation, part
    if words and words[0][:1] == "-" and any(word.partition("=")[0] == "-wait" for word in words):
        # Somebody has replaced only the name of the program, or its image.
        return recognized(["dockerize", *words], text and f"dockerize {text}")
    if _OF_KUBECTL.match(shlex.join(words)):
        return recognized(["kubectl", *words], text and f"kubectl {text}")
    # `exec` runs the command after it, unless it only opens a file: `exec 3<>/dev/tcp/db/5432`.
    if len(words) > 1 and words[0] == "exec" and not re.match(r"\d*[<>]", words[1]):
        words = words[1:]
    programs = (word for word in words if not re.fullmatch(r"(?s)\w+=.*|[;&(\n]+", word))
    name = _program(next(programs, ""))
    if name in ("echo", "printf") and "|" in words[:-1]:
        # These programs only write the input of the tool.
        name = _program(words[words.index("|") + 1])
    if re.match(r"for (\w+ in |\( ?\()", " ".join(words)):
        # Such a loop gives up after some attempts, and the script may then continue.
        return "a shell", [], "a loop with for"
    operators = [word for word in words if re.fullmatch(r"[12]?[|&;<>]+1?|[12&]?>[^\s<]+", word)]
    if operators or name in ("until", "while"):
        # Somebody has copied a line of a script into a list of arguments.
        text = text or " ".join(word if word in operators else shlex.quote(word) for word in words)
    waits = _MAY_WAIT if name in ("echo", "printf", "set") else ("until", "while")
    if text and any(a in (";", "&&", "&", "\n") and _tool(b) in waits for a, b in pairwise(words)):
        name = "until"
    connects = any(word.lstrip("<>").startswith("/dev/tcp/") for word in words)
    label = "a shell" if connects else _OWNERS.get(name, name)
    try:
        return label, checked(translate_script(text) if text else _translate(words)), ""
    except _Migration:
        return label, [MIGRATION], ""
    except ValueError as error:
        # A host may be called mysql, but only mysql itself has options such as -u.
        options = any(re.match("-[^-vq]", word) for word in words)
        tool = _SAME_TOOLS.get(name, name)
        limits = name == "timeout" and len(words) > 2 and re.match(r"[-$\d]", words[1])
        known = tool in (*TOOLS, "kubectl") or name in _OWNERS or limits
        if (known and (options or name not in _HOSTS)) or (name, *words[1:2]) in _OF_APPLICATIONS:
            return label, [], _blocking_part(error, text or " ".join(words))
    if " -" in text and "#" not in text:
        # The text may be only the end of kubectl's command, such as `deploy/web --timeout=5m`.
        with suppress(ValueError):
            return "kubectl", checked(_kubectl(words)), ""
    # People also write `db 5432` and `db:5432 -t 30`, without a program. In `--timeout 30`, the number is our own.
    if name != "sleep" and any(
        word in ("-h", "-p", "-t")
        or word.startswith(("--host", "--port"))
        or (word.isdecimal() and before[:1] != "-")
        for before, word in pairwise(("", *words))
    ):
        try:
            translation = checked(_translate(["wait-for-it", *words]))
        except ValueError:
            return "", [], ""
        # A word that is neither a host with a port nor an option may be a part of a secret.
        if all(":" in word or word[:2] == "--" for word in translation):
            return "another tool", translation, ""
    return "", [], ""


def _blocking_part(error: ValueError, command: str) -> str:
    """Return the part of a command that an error names, or "" if a message must not show it."""
    part = str(error) if isinstance(error, Unknown) else ""
    # In `-a one;two`, a password without quotes looks like the start of another command.
    ends = re.findall(r"[;&|](?!(?:grep|jq) )([\w./!-]+)", re.sub(r"""['"\\]""", "", command))
    return part if set(ends).isdisjoint(part.split()) else ""


def checked(translation: Sequence[str]) -> list[str]:
    """Return a translation without secrets. Raises ValueError if it contains a text that is not a target."""
    from .masking import harmless_names, mask

    shown = []
    for text in translation:
        if text.startswith("--"):
            shown.append(text)
            continue
        # Only a shell can expand the rest. The arguments of `exec:` keep even plain variables as they are.
        rest = text if text.startswith("exec://") else VARIABLE.sub("", text)
        target = VARIABLE.sub(r"$(\1\2\3)", text)
        if re.search("[$`]", rest):
            raise Unknown("a value that only a shell can expand")
        _check_valid(target)
        # Without a scheme, it is a name, or starts with a variable that contains a URL.
        written = re.match(r"([^$]*?)://", target)
        names = [written[1]] if written else ["dns", "https", "postgresql"]
        known = [scheme for scheme in map(schemes.load, names) if scheme is not None]
        if known and names != ["kube"]:
            # `mask` compares an option up to its first comma or parenthesis.
            headers = re.findall(r"#(?=(header=[^#,)]*))header=([\w-]+):([^#]*)", target)
            plain = {option for option, name, value in headers if is_harmless_header(name, value)}
            target = mask(target, harmless_names(known) | plain | _HARMLESS_PARAMETERS)
        shown.append(target)
    return shown


def _check_valid(target: str) -> None:
    """Raise Unknown with the gate's reason if it rejects a target, even with suitable values for its variables."""
    from . import grammar

    texts = [re.sub(r":PORT$", ":1", target)]
    for before, values in _STAND_INS:
        variable = re.compile(rf"({before})\$\([A-Za-z_]\w*\)")
        filled = (variable.sub(rf"\g<1>{value}", text) for text in texts for value in values)
        texts = list(dict.fromkeys(filled))
    attempts: list[list[str]] = []
    for text in texts:
        try:
            grammar.parse(text)
        except OperatorError as error:
            attempts.append([_rejected_part(mistake) for mistake in error.mistakes])
        else:
            return
    # A mistake that depends on the stand-ins is not the user's. Only a scheme with an option checks its value.
    likely = [parts for parts in attempts if _NO_OPTION not in "".join(parts)] or attempts
    certain = (
        part
        for part in likely[0]
        if all(part in parts for parts in (likely if "value for #" in part else attempts))
    )
    raise Unknown(next(certain, "an address with a variable"))


def _rejected_part(mistake: Mistake) -> str:
    """Return the words for the part of a target that has a mistake, with the reason."""
    reason = mistake.wrong
    for pattern, words in _WITHOUT_VALUES:
        reason = re.sub(pattern, words, reason)
    option = re.match("#[a-z-]+", mistake.given) if _NO_OPTION not in reason else None
    part = f"the value for {option[0]}" if option else "an address"
    reason = re.sub(f"^{_QUOTED}", "it" if option else "a part of it", reason)
    return part if re.search(rf"{_QUOTED}|\*\*\*", reason) else f"{part}, because {reason}"
