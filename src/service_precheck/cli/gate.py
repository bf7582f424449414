"""The gate's command line: its options, its targets, and the command to run afterwards.

The gate finds all mistakes in the input before the first probe. It prints them together and exits with
status 2.
"""

from __future__ import annotations

import os
from collections.abc import Mapping

from service_precheck.core.errors import Masked, Mistake, OperatorError, closest
from service_precheck.core.frozen import Frozen
from service_precheck.core.text import escaped
from service_precheck.engine.gate import Gate
from service_precheck.engine.state import ExitStatus, Settings
from service_precheck.report import formats, output
from service_precheck.targets import schemes
from service_precheck.targets.grammar import TARGETS_VARIABLE, Group, lines, parse_all
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import DURATION, FLAG, PATH, Wrong, choice

VERSION = "0.1.0"

OPTIONS = (
    Option(
        "timeout",
        DURATION,
        "give up after this long (default: never, which is right for pods)",
    ),
    Option(
        "interval",
        DURATION,
        "the longest pause between two attempts (default: 1s for five minutes, then up to 30s)",
    ),
    Option(
        "output",
        choice(*formats.FORMATS),
        "how to show the progress; auto shows a live table on a terminal, and plain lines elsewhere",
        "auto",
    ),
    Option("verbose", FLAG, "show every attempt", False),
    Option("quiet", FLAG, "show only failures", False),
    Option(
        "from", PATH, "read targets from a file, one per line; - means standard input", many=True
    ),
    Option("allow-empty", FLAG, "open the gate if there are no targets", False),
    Option("keep-waiting", FLAG, "keep waiting if a Job, a rollout or a query has failed", False),
    Option(
        "termination-log",
        PATH,
        "write what blocks the gate to this file, and keep it up to date",
        formats.TERMINATION_LOG,
    ),
)
SHORT = {"-v": "verbose", "-q": "quiet", "-h": "help"}
_PREFIX = "PRECHECK_"
_INFORMATION = ("-h", "--help", "--version")
# Words that are commands of other tools if they come first, although they could be names of hosts. Other commands
# contain a mistake anyway, such as an unknown option.
COMMANDS = frozenset(
    (
        *("airflow", "alembic", "aws", "bash", "bundle", "cqlsh", "curl", "dig", "getent", "http"),
        *("influx", "job", "job-we", "job-wr", "kubectl", "mc", "mysqladmin", "npx", "nslookup"),
        *("pg_isready", "ping", "pod", "pod-we", "pod-wr", "psql", "python", "python3"),
        *("rabbitmq-diagnostics", "rabbitmqctl", "redis-cli", "sh", "tcp", "temporal"),
        *("wait-for", "wait-for-it", "wait-for-it.sh", "wait-on", "wait-port", "wait4x", "wget"),
        *("django-admin", "n8n", "occ", "service", "service-we", "service-wr", "zkServer.sh"),
        *("etcdctl", "exec", "flask", "rollout", "tctl", "timeout", "CMD", "CMD-SHELL"),
    )
)
# The verbs of `precheck`. For the gate, they are names of hosts.
VERBS = ("causes", "check", "completion", "demo", "explain", "lint", "monitor", "rbac", "why")


def variable(option: Option) -> str:
    """Return the name of an option's environment variable."""
    return _PREFIX + option.name.upper().replace("-", "_")


class Command(Frozen):
    """A valid command line."""

    __slots__ = ("command", "options", "root")
    options: dict[str, object]
    root: Group
    command: tuple[str, ...]

    def __init__(self, options: dict[str, object], root: Group, command: tuple[str, ...]) -> None:
        self._set(options=options, root=root, command=command)


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Run the gate and return its exit status.

    If a COMMAND follows `--`, this function returns only if the gate does not open or COMMAND cannot run.
    """
    before = arguments[: arguments.index("--")] if "--" in arguments else arguments
    if text := information(before):
        output.write(output.STDOUT, text)
        return ExitStatus.OPEN
    _note_misspelled_variables(environment)
    try:
        command = understand(arguments, environment, variables=environment, probed=True)
    except OperatorError as error:
        count = len(error.mistakes)
        text = f"service-precheck: {count} mistake{'s' * (count > 1)} in the input\n"
        text += "".join(f"  {mistake}\n" for mistake in error.mistakes)
        output.write(output.STDERR, text)
        from service_precheck.report.termination import write_bounded

        write_bounded(_termination_log(before, environment), text)
        return ExitStatus.MISTAKE
    except TimeoutError as error:
        output.write(output.STDERR, f"service-precheck: {error}\n")
        return ExitStatus.TIMED_OUT
    options = command.options
    timeout, interval = options["timeout"], options["interval"]
    log = options["termination-log"]
    assert timeout is None or isinstance(timeout, float)
    assert interval is None or isinstance(interval, float)
    shown = formats.choose(
        str(options["output"]), options["verbose"] is True, options["quiet"] is True, str(log)
    )
    settings = Settings(timeout, interval, options["keep-waiting"] is True)
    outcome = Gate(
        command.root,
        settings,
        shown,
        on_defect=output.write_traceback,
        advise=lambda target: _missing_dashes(target, arguments, command.root, environment),
    ).run()
    if outcome.ready and command.command:
        from .handover import become

        return become(command.command)
    return outcome.status


def _missing_dashes(
    target: Target, arguments: list[str], root: Group, environment: Mapping[str, str]
) -> str:
    """Return a note if a target is the first name of a program after other targets, as in `db:5432 npm start`."""
    if not target.bare or target.port or "--" in arguments or target.host not in arguments:
        return ""
    folders = environment.get("PATH", "").split(":")
    for member in root.members[1:]:
        if not isinstance(member, Target) or not member.bare or member.port:
            continue
        if any(os.access(f"{one}/{member.host}", os.X_OK) for one in folders if one):
            note = "this is also a program; to run it instead of waiting for a DNS name, put -- before it"
            return note if member is target else ""
    return ""


def information(words: list[str]) -> str:
    """Return the help or the version if `words` ask for it and contain no targets. Otherwise, return "".

    With targets, exit status 0 would mean that they are ready. `db:5432 node --version` only lacks its `--`.
    """
    # Many tools have an option `-h HOST`.
    is_help = "--help" in words or words[-1:] == ["-h"]
    if not is_help and "--version" not in words:
        return ""
    others = [word for word in words if word not in _INFORMATION]
    given, texts = read_words(others, {option.name: option for option in OPTIONS}, "", [])
    if texts or "from" in given:
        return ""
    return help_text() if is_help else f"service-precheck {VERSION}\n"


def _note_misspelled_variables(environment: Mapping[str, str]) -> None:
    """Print a note for each variable whose name is almost one of ours."""
    ours = [name.removeprefix(_PREFIX) for name in (TARGETS_VARIABLE, *map(variable, OPTIONS))]
    for name in environment:
        rest = name.removeprefix(_PREFIX)
        # Kubernetes sets such variables for a Service named precheck. `closest` would slow down each start.
        if rest == name or rest in ours or "_PORT" in name or "_SERVICE_" in name:
            continue
        if environment[name] and (near := closest(rest, ours, 0.75)):
            note = f"the gate ignores the variable {escaped(name)}; did you mean {_PREFIX}{near}?"
            output.write(output.STDERR, f"service-precheck: note: {note}\n")


def _termination_log(words: list[str], environment: Mapping[str, str]) -> str:
    """Return the path of the termination log, even if other parts of the command line are wrong."""
    given, _ = read_words(words, {option.name: option for option in OPTIONS}, "", [])
    path = given.get("termination-log") or environment.get("PRECHECK_TERMINATION_LOG")
    return str(path or formats.TERMINATION_LOG)


def understand(
    arguments: list[str],
    environment: Mapping[str, str],
    table: tuple[Option, ...] = OPTIONS,
    program: str = "service-precheck",
    *,
    variables: Mapping[str, str] | None = None,
    probed: bool = False,
) -> Command:
    """Read options and targets from the command line and the environment. Raises OperatorError.

    If reading a file with targets takes longer than the option `timeout` allows, this raises TimeoutError.

    `table` contains the options of `program`. `variables` contains the environment variables that targets can use.
    If the targets will be `probed`, the variables for their passwords must be set.
    """
    mistakes: list[Mistake] = []
    words: list[str] = arguments
    command: tuple[str, ...] = ()
    if "--" in arguments:
        end = arguments.index("--")
        words, command = arguments[:end], tuple(arguments[end + 1 :])
        if not command:
            mistakes.append(
                Mistake("", "there is no command after --", "write -- COMMAND [ARG...]")
            )
        elif not command[0]:
            right = "write -- COMMAND [ARG...]; if it is a variable, check that it is set"
            mistakes.append(Mistake("", "the command after -- is empty", right))
    rows = {option.name: option for option in table}
    given, texts = read_words(words, rows, program, mistakes)
    options: dict[str, object] = {}
    for option in table:
        if option.name in given:
            options[option.name] = given[option.name]
            continue
        name = variable(option)
        text = environment.get(name)
        if text:
            value = _value(option, text, name, mistakes)
            options[option.name] = (value,) if option.many and value is not None else value
        else:
            options[option.name] = option.default
    if given.get("verbose") is True and "quiet" in rows and "quiet" not in given:
        # The command line takes precedence over the variable for the opposite option, too.
        options["quiet"] = False
    sources = ["the command line"]
    files = options["from"]
    for path in files if isinstance(files, tuple) else ():
        from .sources import read

        sources.append("standard input" if path == "-" else str(path))
        texts += read(str(path), options.get("timeout"), mistakes)
    if TARGETS_VARIABLE in environment:
        sources.append(TARGETS_VARIABLE)
        texts += lines(environment[TARGETS_VARIABLE], TARGETS_VARIABLE)
    root = Group("all", 0, ())
    try:
        root = parse_all(texts, variables, probed=probed)
    except OperatorError as error:
        mistakes += error.mistakes
    mistakes = explained(mistakes, arguments if command else words, texts, rows, program)
    if not mistakes and not texts and options.get("allow-empty") is not True:
        mistakes.append(_without_targets(sources, environment, program, rows))
    if mistakes:
        raise OperatorError(tuple(mistakes))
    return Command(options, root, command)


def explained(
    mistakes: list[Mistake],
    words: list[str],
    texts: list[tuple[str, str]],
    rows: Mapping[str, Option],
    program: str = "service-precheck",
) -> list[Mistake]:
    """Return the mistakes. If `words` are the command of another tool, one mistake replaces those in them."""
    if mistakes and program == "service-precheck" and words and (verb := words[0]) in VERBS:
        wrong = f"{verb} is a verb of precheck, but service-precheck has no verbs"
        right = (
            f"write precheck {verb} ..., or in a pod command: [precheck, {verb}]. "
            f"For a host with this name, write dns://{verb}"
        )
        # The verb has options of its own.
        others = (one for one in mistakes if one.wrong != "unknown option")
        return [Mistake("", wrong, right, "argument 1"), *others]
    if mistakes or (texts and texts[0][0] in COMMANDS):
        from service_precheck.targets.command_mistakes import explain_arguments

        if foreign := explain_arguments(words, rows):
            return [foreign, *(one for one in mistakes if not one.place.startswith("argument"))]
    if mistakes and program == "service-precheck" and "--" not in words:
        from service_precheck.targets.command_mistakes import with_missing_dashes

        return [with_missing_dashes(one, texts) for one in mistakes]
    return mistakes


def _without_targets(
    sources: list[str], environment: Mapping[str, str], program: str, rows: Mapping[str, Option]
) -> Mistake:
    """Return the mistake that there are no targets in `sources`."""
    from service_precheck.targets.command_mistakes import explain_variables

    right = f"set {TARGETS_VARIABLE}"
    if "allow-empty" in rows:
        right = "add --allow-empty. --help shows examples"
    wrong = f"there is no target in {' or '.join(sources)}"
    missing = Mistake("", wrong, f"write {program} TARGET..., or {right}")
    return explain_variables(environment) or missing


def read_words(
    words: list[str], rows: Mapping[str, Option], program: str, mistakes: list[Mistake]
) -> tuple[dict[str, object], list[tuple[str, str]]]:
    """Return the options, and each target with the place where it was given."""
    given: dict[str, object] = {}
    texts: list[tuple[str, str]] = []
    place = 0
    while place < len(words):
        word = words[place]
        place += 1
        where = f"argument {place}"
        if not word.startswith("-") or word == "-":
            texts.append((word, where))
            continue
        name, equals, text = word.removeprefix("--").partition("=")
        if word in SHORT:
            name = SHORT[word]
        option = rows.get(name) if word in SHORT or word.startswith("--") else None
        # Before another word, `-h` probably names a host.
        is_information = word in _INFORMATION and (word != "-h" or place == len(words))
        if is_information and program == "service-precheck":
            wrong = "this option does not work with targets"
            right = "use it alone, or put -- before the command that it belongs to"
            mistakes.append(Mistake(Masked(word), wrong, right, where))
            continue
        if option is None:
            from service_precheck.targets.masking import mask

            shown = word.partition("=")[0]
            right = _similar(shown, rows)
            if not right:
                right = f"{program} --help lists all options"
                # In `-pSECRET`, the value follows the letter.
                shown = shown if word.startswith("--") else word[:2] + "***" * (len(word) > 2)
            shown, space, _ = shown.partition(" ")
            shown += " ***" * bool(space)
            mistakes.append(Mistake(mask(shown), "unknown option", right, where))
            # The next word may be the value of the option, such as a password. Messages must not show it.
            if not equals and place < len(words) and not words[place].startswith("-"):
                place += 1
            continue
        if option.kind is not FLAG and not equals:
            if place == len(words):
                right = f"write --{name} {option.kind.shape}"
                mistakes.append(Mistake(Masked(word), "the value is missing", right, where))
                continue
            text = words[place]
            place += 1
        value = _value(option, text, where, mistakes)
        if value is not None:
            given[name] = (*given.get(name, ()), value) if option.many else value  # type: ignore[misc]
    return given, texts


def _similar(word: str, rows: Mapping[str, Option]) -> str:
    """Suggest what to write instead of an unknown option. Return "" if there is no good suggestion."""
    if word in ("-t", "--wait") and "timeout" in rows:
        return "write --timeout DURATION"
    if word in ("-s", "--strict"):
        return (
            "remove it; the gate is always strict, and runs a command only if the targets are ready"
        )
    if word in ("-p", "--host", "--port"):
        return "write HOST:PORT"
    near = closest(word.lstrip("-"), (*rows, "help", "version"), 0.5)
    return near and f"did you mean --{near}?"


def _value(option: Option, text: str, place: str, mistakes: list[Mistake]) -> object:
    try:
        return option.kind.read(text)
    except Wrong as error:
        from service_precheck.targets.masking import mask

        # If the value is missing, the next target takes its place, perhaps with a password.
        shown, wrong = mask(text), str(error)
        if shown != text:
            wrong = f"the value is wrong; write --{option.name} {option.kind.shape}"
        elif option.name == "timeout" and text in ("0", "0s"):
            wrong = "the duration must be greater than zero; remove the option to wait forever"
        mistakes.append(Mistake(shown, f"--{option.name}: {wrong}", "", place))
        return None


def help_text() -> str:
    """Return the text that `--help` prints."""
    rows = []
    for option in OPTIONS:
        short = next((f"{key}, " for key, name in SHORT.items() if name == option.name), "    ")
        shape = "" if option.kind is FLAG else f" {option.kind.shape}"
        rows.append(
            f"  {short}--{option.name}{shape}\n          {option.meaning} [{variable(option)}]\n"
        )
    return (
        "usage: service-precheck [OPTIONS] TARGET... [-- COMMAND [ARG...]]\n\n"
        "Wait until every TARGET is ready, and report which one blocks and why.\n"
        "Then exit with 0, or run COMMAND.\n\n"
        "targets:\n"
        "  mysql-0.mysql.shop.svc          a name that must resolve\n"
        "  mysql-read.shop.svc:3306        a port that must accept connections\n"
        "  http://api.shop.svc/healthz     a page that must return a 2xx status\n"
        "  mysql://app@db/shop#role=primary#password-file=/run/secrets/db\n"
        "                                  a login that must succeed\n"
        "  any(a, b)  quorum(a, b, c)      groups; also all(...), atleast(N, ...) and not(...)\n\n"
        f"options, and the variables that set them (the command line wins):\n{''.join(rows)}"
        "  -h, --help\n      --version\n\n"
        f"${TARGETS_VARIABLE} adds more targets, one per line.\n"
        "The options of a target follow a #. In a shell, put each target in single quotes.\n"
        "Durations look like 500ms, 30s, 5m or 1h30m. A plain number means seconds.\n"
        f"Schemes: {', '.join(schemes.names())}.\n"
        "`precheck explain TARGET` shows what a target checks.\n\n"
        "exit status:\n"
        "  0    every target is ready, except perhaps optional ones\n"
        "  1    a target has failed, so the gate stopped waiting\n"
        "  2    a mistake in the input\n"
        "  124  time ran out\n"
        "  126  COMMAND cannot be executed\n"
        "  127  COMMAND was not found\n"
        "  128+N  ended by signal N\n"
        "  70   a defect in the gate itself\n"
    )
