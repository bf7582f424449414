"""The gate's options, and the reader of command lines.

The commands in `cli` read their own arguments with it, and `stack` those of the gates in manifests.
It prints nothing, opens no file, and collects the errors instead of stopping at the first one.
"""

import re
from collections.abc import Mapping, Sequence
from functools import cache, partial
from typing import TYPE_CHECKING, Any

from service_precheck.core.errors import ErrorKind, InvalidInput, Masked, UsageError, closest
from service_precheck.core.runtime import Runtime
from service_precheck.targets.advice.foreign_syntax import Operand, option_advice
from service_precheck.targets.masking import mask
from service_precheck.targets.option import AnyOption, Option
from service_precheck.targets.values import DURATION, FLAG, PATH, choice

if TYPE_CHECKING:
    from argparse import ArgumentParser, _ActionsContainer

GATE = "service-precheck"
VARIABLE_PREFIX = "PRECHECK_"
# The kubelet reads a container's termination message from this file.
TERMINATION_LOG = "/dev/termination-log"
HELP_COLUMNS = 80
# With the option `--annotations`, the gate reads these two annotations of its pod.
WAIT_FOR = "service-precheck/wait-for"
OPEN = "service-precheck/open"
ANNOTATIONS_OPTION = "--annotations"
# That folder has this file in a pod with `restartPolicy: Always`. An option instead of the file
# would be an error for older images of the gate.
RESTART_FILE = "restarts-always"

FROM = Option(
    "from", PATH, "read targets from a file, one per line; - means standard input", many=True
)
ENV_FILE = Option(
    "env-file",
    PATH,
    "set the variables in this dotenv file, for a command that loads no such file itself; "
    "otherwise, write the target auto#file=PATH",
    many=True,
)
ALLOW_EMPTY = Option(
    "allow-empty", FLAG, "succeed even without any target, or if auto finds no server", False
)
GATE_OPTIONS = (
    Option(
        "timeout",
        DURATION,
        "give up after this long (default: 5m if $CI is true, and otherwise wait forever)",
    ),
    Option(
        "interval",
        DURATION,
        "the pause between two attempts (default: up to 1s for five minutes, then up to 30s)",
    ),
    Option(
        "output",
        choice("plain", "json", "live", "auto"),
        "how to show the progress; auto shows a live table on a terminal, and plain lines "
        "elsewhere",
        "auto",
    ),
    Option("verbose", FLAG, "show every attempt", False),
    Option("quiet", FLAG, "show only failures", False),
    FROM,
    ENV_FILE,
    Option(
        "annotations",
        PATH,
        "read a pod's annotations from this folder, and ignore the gate's variables, which belong "
        "to the application; the admission policy and the Component set this option",
    ),
    ALLOW_EMPTY,
    Option("keep-waiting", FLAG, "do not give up if a Job, a rollout or a query has failed", False),
    Option(
        "ready-file",
        PATH,
        "once all targets are ready, create this file and keep running, for a Docker health check",
    ),
    Option(
        "termination-log",
        PATH,
        "keep the targets that are not ready in this file, and at last the result",
        TERMINATION_LOG,
    ),
)
# The subcommands of `precheck`. `service-precheck` runs none of them.
SUBCOMMANDS = {
    "wait": "wait until all targets are ready (the default subcommand)",
    "check": "probe each target once and print all results",
    "monitor": "watch targets while an application runs, and report their health",
    "explain": "show what a target checks, without connecting to it",
    "rollout": "follow a release, and stop early with the cause if it is broken",
    "why": "explain why a workload is not ready",
    "lint": "find problems in how workloads wait for their dependencies",
    "graph": "show the dependencies between workloads, and their start order",
    "rbac": "print the smallest Role that your kube: targets need",
    "completion": "print a completion script for bash or zsh",
    "demo": "show a gate that waits for a database to start",
    "help": "explain a scheme, an option, a cause or a subcommand",
    "version": "print the version",
}
# Subcommands that people expect, and what to do instead.
MISSING_SUBCOMMANDS = {
    "doctor": "write precheck check, or for a cluster precheck why",
    "status": "write precheck check, or for a cluster precheck why",
}
# The subcommands that do not hold anything back.
NON_BLOCKING_SUBCOMMANDS = SUBCOMMANDS.keys() - {"check", "wait"}
_SHORT_NAMES = {
    "timeout": "-t",
    "verbose": "-v",
    "quiet": "-q",
    "output": "-o",
    "namespace": "-n",
    "selector": "-l",
    "filename": "-f",
    "all-namespaces": "-A",
}


class Arguments:
    """The parts of a command line. They may contain secrets.

    is_gate: False for the command line of a subcommand.
    options: the value of each option, by its name.
    operands: each other word before `--`.
    command: the words after `--`.
    errors: the errors in the options and in the command. The operands are not checked.
    """

    def __init__(self, options: dict[str, Any], command: tuple[str, ...], *, is_gate: bool) -> None:
        self.is_gate = is_gate
        self.options = options
        self.operands: list[Operand] = []
        self.command = command
        self.errors: list[InvalidInput] = []
        self.wants_help = False
        self.wants_version = False


def add_option(group: _ActionsContainer, option: AnyOption, meaning: str | None = None) -> None:
    """Add an option to a parser, which collects the option's texts in a list."""
    add = partial(group.add_argument, *spellings(option), dest=option.name, help=meaning)
    if option.kind is FLAG:
        add(action="append_const", const="true")
    else:
        add(action="append", metavar=option.kind.shape)


# Lint reads the command lines of thousands of gates.
@cache
def _parser(table: tuple[AnyOption, ...]) -> ArgumentParser:
    import argparse  # noqa: PLC0415 a command line without options does not need it

    # argparse's own messages may contain a secret.
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False, exit_on_error=False)
    # Unlike the parser, a group adds an option without a formatter. That would load Python's
    # colour themes, and add a quarter to the instructions for checking a port.
    group = parser.add_argument_group()
    for option in table:
        add_option(group, option)
        if option.kind is FLAG:
            # Templates write `--quiet=false`, but argparse's flags take no value. See `_words`.
            group.add_argument(f"--{option.name}-value", dest=option.name, action="append")
    return parser


class _Word(str):  # noqa: SLOT000 it has attributes
    """An argument that keeps its number and its spelling while it passes through argparse."""

    number = 0
    typed = ""


def spellings(option: AnyOption) -> list[str]:
    """Return the names of an option on the command line, such as `-v` and `--verbose`."""
    short = _SHORT_NAMES.get(option.name)
    return [short, f"--{option.name}"] if short else [f"--{option.name}"]


def variable(option: AnyOption) -> str:
    """Return the name of an option's environment variable."""
    return VARIABLE_PREFIX + option.name.upper().replace("-", "_")


def before_command(arguments: Sequence[str]) -> Sequence[str]:
    """Return the arguments before the first `--`."""
    return arguments[: arguments.index("--")] if "--" in arguments else arguments


def read_gate_arguments(
    arguments: Sequence[str], environment: Mapping[str, str], program: str = GATE
) -> Arguments:
    """Read the command line of the gate.

    With targets, `--help` and `--version` are errors, because exit status 0 would mean that the
    targets are ready. `db:5432 node --version` only lacks its `--`.
    """
    parsed = read_arguments(arguments, program, GATE_OPTIONS, environment)
    has_files = any(word.startswith("--from") for word in before_command(arguments))
    if (parsed.wants_help or parsed.wants_version) and (parsed.operands or has_files):
        name = Masked("--help" if parsed.wants_help else "--version")
        advice = "use it without targets; if it belongs to your command, put -- before that command"
        problem = "this option cannot be combined with targets"
        parsed.errors.append(InvalidInput(problem, advice, given=name))
        parsed.wants_help = parsed.wants_version = False
    if "--" in arguments and (not parsed.command or parsed.command[0] == ""):
        advice = "write -- COMMAND [ARG...]; if it is a variable, check that it is set"
        parsed.errors.append(InvalidInput("the command after -- is empty", advice))
    elif parsed.command and parsed.options["ready-file"]:
        problem = "with --ready-file, the gate keeps running and never starts the command after --"
        parsed.errors.append(InvalidInput(problem, "remove one of them"))
    elif parsed.options["annotations"] and (parsed.command or parsed.options["ready-file"]):
        problem = f"{ANNOTATIONS_OPTION} is for an init container, which only exits"
        parsed.errors.append(InvalidInput(problem, "use --from with --ready-file or a command"))
    return parsed


def read_arguments(
    arguments: Sequence[str],
    program: str,
    table: Sequence[AnyOption],
    environment: Mapping[str, str],
) -> Arguments:
    """Read a command line. For a missing option, use its variable, or else its default."""
    words = _words(before_command(arguments), table)
    defaults = {option.name: option.value_if_absent for option in table}
    command = tuple(arguments[len(words) + 1 :])
    parsed = Arguments(defaults, command, is_gate=table == GATE_OPTIONS)
    given, rest = _split(words, parsed, program, table)
    _read_rest(rest, parsed, program, table)
    for option in table:
        if texts := given.get(option.name):
            _read_values(option, texts, "", parsed)
        elif text := environment.get(variable(option)):
            _read_values(option, [text], variable(option), parsed)
    if given.get("verbose") and parsed.options["verbose"] and not given.get("quiet"):
        # The command line takes precedence over the variable for the opposite option, too.
        parsed.options["quiet"] = False
    return parsed


def implies_auto(parsed: Arguments, *, has_targets_variable: bool) -> bool:
    """Return True if nothing names a target, or a list of them. An empty list may be a mistake."""
    lists = (parsed.options.get(name) for name in (FROM.name, "annotations", ALLOW_EMPTY.name))
    return not (parsed.operands or has_targets_variable or any(lists))


def opening_reason(annotation: str) -> str:
    """Return the reason in the annotation OPEN, or "" if its value leaves the gate closed."""
    reason = annotation.strip()
    return "" if reason.lower() in ("false", "no", "off", "0", "null") else reason


def misplaced_subcommand(parsed: Arguments, runtime: Runtime) -> InvalidInput | None:
    """Return an error if the first target of a gate is probably meant as a subcommand."""
    if not parsed.operands:
        return None
    subcommand, place = parsed.operands[0]
    as_host = f"To wait for a host with this name, write dns://{subcommand}"
    if replacement := MISSING_SUBCOMMANDS.get(subcommand):
        problem = f"there is no subcommand {subcommand}"
        return InvalidInput(problem, f"{replacement}. {as_host}", place)
    if subcommand not in SUBCOMMANDS:
        return None
    advice = f"did you mean `precheck {subcommand}`? "
    if runtime is Runtime.POD:
        advice += f"In a pod, write command: [precheck, {subcommand}]. "
    elif runtime is Runtime.CONTAINER:
        advice += f"With Docker, write docker run --entrypoint precheck IMAGE {subcommand}. "
    problem = f"{subcommand} is a subcommand of precheck"
    return InvalidInput(problem, advice + as_host, place)


def with_advice(errors: Sequence[InvalidInput], arguments: Sequence[str]) -> list[InvalidInput]:
    """Return the errors of a gate, with advice if it got a command without `--`."""
    advice = "to run it as a command, put -- before it; to wait for the file, "
    return [
        error._replace(correction=advice + error.correction)
        if error.kind is ErrorKind.PATH_WITHOUT_SCHEME and arguments and "--" not in arguments
        else error
        for error in errors
    ]


def _words(arguments: Sequence[str], table: Sequence[AnyOption]) -> list[_Word]:
    """Return the arguments with their numbers, in the spelling that `_parser` expects."""
    flags_with_value = tuple(f"--{option.name}=" for option in table if option.kind is FLAG)
    words = []
    for number, text in enumerate(arguments, 1):
        if text.startswith(flags_with_value):
            text = text.replace("=", "-value=", 1)
        elif text == "-h" and number == len(arguments):
            # Many tools have an option `-h HOST`, which must not end with exit status 0.
            text = "--help"
        elif text.startswith("-t") and not re.fullmatch(r"-t(=.*| ?[\d.hms]*)", text):
            # Tools in Go write `-timeout` and `-token`, in which argparse would see `-t`.
            text = f"-{text}"
        word = _Word(text)
        word.number = number
        word.typed = arguments[number - 1]
        words.append(word)
    return words


def _split(
    words: list[_Word], parsed: Arguments, program: str, table: Sequence[AnyOption]
) -> tuple[dict[str, list[str] | None], Sequence[str]]:
    """Return the texts of each option, and the words that argparse does not know."""
    if not any(word.startswith("-") for word in words):
        return {}, words
    from argparse import ArgumentError  # noqa: PLC0415 as in `_parser`

    try:
        namespace, rest = _parser(tuple(table)).parse_known_args(words)
    except ArgumentError as error:
        parsed.errors.append(_malformed_option(error.argument_name or "", program, table))
        return {}, ()
    return vars(namespace), rest


def _read_rest(
    words: Sequence[str], parsed: Arguments, program: str, table: Sequence[AnyOption]
) -> None:
    """Sort the words that argparse does not know into operands and unknown options."""
    # The word after an unknown option may be its value, such as a password. No message may show it.
    possible_value = None
    for word in words:
        number, typed = (word.number, word.typed) if isinstance(word, _Word) else (0, word)
        place = f"argument {number}" if number else ""
        if word == "--help":
            parsed.wants_help = True
        elif word == "--version" and parsed.is_gate:
            parsed.wants_version = True
        elif word.startswith("-") and word != "-":
            error = _unknown_option(typed, parsed, program, table)
            if number == possible_value and len(typed) > len("-p"):
                error = error._replace(given=Masked("***"))
            parsed.errors.append(error._replace(place=place))
            if not number:
                # This is the rest of a word like `-vp`, so the place of its value is unknown.
                return
            possible_value = None if "=" in word else number + 1
        elif number != possible_value:
            parsed.operands.append(Operand(str(word), place))


def _unknown_option(
    word: str, parsed: Arguments, program: str, table: Sequence[AnyOption]
) -> InvalidInput:
    """Return the error about an unknown option, without its value."""
    name = re.split(r"[=\s]", word)[0]
    advice = option_advice(name, table, takes_targets=FROM in table)
    similar = closest(name.lstrip("-"), ["help", *(option.name for option in table)], 0.5)
    if similar and not advice:
        advice = f"did you mean --{similar}?"
    else:
        if not advice:
            advice = f"{program} --help lists all options"
        if parsed.is_gate and len(parsed.operands) > 1 and not parsed.command:
            advice = f"if it belongs to a command, put -- before the command; otherwise, {advice}"
    # In `-pSECRET`, the value follows the letter.
    shown = mask(name) if name.startswith("--") or len(name) <= 2 else Masked(f"{name[:2]}***")
    return InvalidInput("unknown option", advice, given=shown)


def _malformed_option(spelled: str, program: str, table: Sequence[AnyOption]) -> InvalidInput:
    """Return our error for one of argparse, whose own text repeats the input."""
    names = spelled.split("/")
    for option in table:
        if (name := f"--{option.name}") in names and option.kind is not FLAG:
            advice = f"write {name} {option.kind.shape}"
            return InvalidInput("the value is missing", advice, given=Masked(name))
    shown = Masked(f"{names[0]}***")
    return InvalidInput("unknown option", f"{program} --help lists all options", given=shown)


def _read_values(option: AnyOption, texts: Sequence[str], place: str, parsed: Arguments) -> None:
    """Set an option to the last of these values, or to all if it may be repeated."""
    values = []
    for text in map(str, texts):
        try:
            values.append(option.kind.read(text))
        except UsageError as error:
            # If the value is missing, the next target takes its place, perhaps with a password.
            shown, found = mask(text), error.errors[0]
            problem, advice = found.problem, found.correction
            if shown != text:
                problem, advice = (
                    "the value is not valid",
                    f"write --{option.name} {option.kind.shape}",
                )
            elif option.name == "timeout" and option.default is None and text in ("0", "0s"):
                advice = "to wait forever, remove the option; in CI, write a long time instead"
            problem = f"--{option.name}: {problem}"
            kind = ErrorKind.UNSET if "$(" in text else ErrorKind.OTHER
            parsed.errors.append(InvalidInput(problem, advice, place, given=shown, kind=kind))
    if values:
        parsed.options[option.name] = tuple(values) if option.many else values[-1]
