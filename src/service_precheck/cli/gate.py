"""`service-precheck`: wait for targets, and then exit or run a command."""

import os
from collections.abc import Callable, Mapping
from typing import Any, NoReturn

from service_precheck.arguments import (
    ALLOW_EMPTY,
    ANNOTATIONS_OPTION,
    ENV_FILE,
    GATE_OPTIONS,
    HELP_COLUMNS,
    TERMINATION_LOG,
    VARIABLE_PREFIX,
    Arguments,
    before_command,
    misplaced_subcommand,
    read_gate_arguments,
    variable,
)
from service_precheck.core.errors import ErrorKind, UsageError, closest
from service_precheck.core.project import VERSION
from service_precheck.core.runtime import Caller, Runtime
from service_precheck.core.text import counted, escaped
from service_precheck.engine.gate import Gate
from service_precheck.engine.state import ExitStatus, GateSettings, Outcome
from service_precheck.reading import expanded
from service_precheck.report import formats, output
from service_precheck.report.termination import TerminationLog
from service_precheck.report.words import opened_unchecked
from service_precheck.system import cleanup
from service_precheck.system.environment import command_name, detect_runtime
from service_precheck.targets import schemes
from service_precheck.targets.advice.foreign_syntax import foreign_start
from service_precheck.targets.common_options import TIMEOUT
from service_precheck.targets.groups import Group, Node
from service_precheck.targets.lines import TARGETS_VARIABLE
from service_precheck.targets.target import Target

from .handover import candidates, execute
from .printing import wrapped_for_terminal
from .restarts import is_restarted
from .sources import Request, read_request, reason_to_open, unparsed_targets
from .syntax import Syntax

VARIABLES = (TARGETS_VARIABLE, *map(variable, GATE_OPTIONS))
# In CI, nobody watches, and a runner may wait for six hours. The GitHub Action has this default.
CI_TIMEOUT_SECONDS = 300.0

DESCRIPTION = """\
Wait until every TARGET is ready, and report which ones are not, and why.
Then exit with 0, or run COMMAND. Without a TARGET, wait for auto.

targets:
  auto                          the servers in the environment variables, which
                                must accept the login, and take writes
  env(DB_HOST)                  the login that this variable belongs to
  env(DB_HOST)#column=cart.id   the same, and this column must exist
  mysql-0.mysql.shop.svc        a name that must resolve
  db.shop.svc:5432              a server that must answer at this port
  http://api.shop.svc/healthz   an endpoint that must return a 2xx status
  mysql://app@db/shop#role=primary#password-file=/run/secrets/db
                                a database that must accept these credentials
  any(a, b)  quorum(a, b, c)    groups; also all(...), atleast(N, ...), not(...)
"""
EPILOG = """\
The environment variables in brackets set the same options. Flags override them.
$PRECHECK_TARGETS adds more targets, one per line.
The options of a target follow a #. In a shell, put targets in single quotes.
`precheck help SCHEME` lists them, and `precheck explain TARGET` shows what a
target checks.
Durations look like 500ms, 30s, 5m or 1h30m. A plain number means seconds.

schemes:
{schemes}

exit status:
  0      every target is ready, optional or skipped
  1      a target has failed, so the gate stopped waiting
  2      invalid input
  70     an internal error in the gate
  75     a gate in a pod ends, to read its variables again
  124    the timeout expired
  126    COMMAND cannot be executed
  127    COMMAND was not found
  128+N  ended by signal N
"""
SYNTAX = Syntax("wait", "[OPTIONS] [TARGET...] [-- COMMAND [ARG...]]", DESCRIPTION, GATE_OPTIONS)


def run_and_exit(
    arguments: list[str], environment: Mapping[str, str], *, follows_wait: bool = False
) -> NoReturn:
    """Run the gate, and end the process with its exit status."""
    exit_after(lambda: run(arguments, environment, follows_wait=follows_wait))


def exit_after(gate: Callable[[], ExitStatus]) -> NoReturn:
    """Call a function that runs a gate, and end the process with its result."""
    status = ExitStatus.DEFECT
    try:
        status = gate()
    except Exception as error:
        # This is a defect in the engine. A defect in a probe becomes a verdict.
        output.write_traceback(error, in_attempt=False)
    finally:
        cleanup.before_exit()
        # A normal exit could wait forever, because threads may be stuck in system calls.
        os._exit(status)


def run(
    arguments: list[str], environment: Mapping[str, str], *, follows_wait: bool = False
) -> ExitStatus:
    """Run the gate and return its exit status, unless COMMAND replaces the process.

    If the command line `follows_wait`, its first target may have the name of a subcommand.
    """
    if any(word.startswith(ANNOTATIONS_OPTION) for word in before_command(arguments)):
        # These variables configure a gate or a monitor in the application's own container.
        environment = {name: text for name, text in environment.items() if name not in VARIABLES}
    parsed = read_gate_arguments(arguments, environment, SYNTAX.program)
    if parsed.wants_help or parsed.wants_version:
        text = help_text() if parsed.wants_help else f"{command_name()} {VERSION}\n"
        output.write(output.STDOUT, text)
        return ExitStatus.OPEN
    if not parsed.errors and (reason := reason_to_open(parsed.options["annotations"])):
        return _open_unchecked(reason, parsed.options)
    # Only the real variable counts. People put it into `.env` to keep a tool from asking questions.
    is_in_ci = runs_in_ci(environment)
    try:
        if paths := parsed.options[ENV_FILE.name]:
            from . import env_files  # noqa: PLC0415 it loads a library

            environment = env_files.load(paths, environment, parsed.options["timeout"])
            if parsed.command:
                env_files.warn_about_outranked(paths)
            # The files may set the gate's own variables, too.
            parsed = read_gate_arguments(arguments, environment, SYNTAX.program)
        _note_misspelled_variables(environment)
        _check_first_word(parsed, environment, follows_wait=follows_wait)
        request = read_request(
            SYNTAX.program, arguments, parsed, environment, probed=True, allows_skipping=True
        )
        root = _expanded(request)
        return _wait_and_open(request._replace(root=root), arguments, is_in_ci=is_in_ci)
    except UsageError as error:
        return report_errors(error, parsed.options)
    except TimeoutError as error:
        output.write(output.STDERR, f"{command_name()}: {error}\n")
        return ExitStatus.TIMED_OUT


def _expanded(request: Request) -> Group:
    """Return the targets with those that `auto` finds. Raises UsageError."""
    if request.command and not request.root.members:
        _write_note("the gate has no target; to wait for the servers in the variables, add auto")
    caller = Caller.GATE_WITH_COMMAND if request.command else Caller.GATE
    may_be_empty = request.options[ALLOW_EMPTY.name]
    try:
        return expanded(request.root, request.environment, caller, may_be_empty=may_be_empty)
    except UsageError as error:
        first = error.errors[0]
        # A dotenv file that nobody has named probably has the server.
        is_harmless = first.kind is ErrorKind.NO_SERVER and not request.root.files.advice
        if not (request.command and is_harmless):
            raise
        advice = "if the application may have none, write --allow-empty auto before --"
        raise UsageError(first._replace(correction=f"{first.correction}; {advice}")) from None


def _open_unchecked(reason: str, options: Mapping[str, Any]) -> ExitStatus:
    """Open without even parsing the targets, so that nothing about them can be in the way."""
    line = opened_unchecked(reason, unparsed_targets(options["annotations"]))
    output.write_log(output.STDERR, [line])
    TerminationLog(options["termination-log"]).write(line)
    return ExitStatus.OPEN


def _wait_and_open(request: Request, arguments: list[str], *, is_in_ci: bool) -> ExitStatus:
    """Wait, and then stay, run the command or return. Raises UsageError."""
    path = request.options["ready-file"]
    if path:
        from .ready_file import prepare  # noqa: PLC0415 few gates stay

        prepare(path)
    outcome = wait(
        request.root,
        request.options,
        lambda target: _missing_dashes(target, arguments, request),
        keeps_result=_owns_termination_log(request),
        is_in_ci=is_in_ci,
        has_command=bool(request.command),
    )
    if outcome.ready and path:
        from .ready_file import stay  # noqa: PLC0415

        return stay(path, outcome.states)
    if outcome.ready and request.command:
        return execute(request.command)
    return outcome.status


def _owns_termination_log(request: Request) -> bool:
    """Return False if the container may go on after the gate has opened.

    The kubelet would then report the gate's result for a later crash, instead of the log's end.
    """
    options = request.options
    if request.command or options["ready-file"]:
        return False
    return _is_whole_container(options) or options["termination-log"] != TERMINATION_LOG


def _is_whole_container(options: Mapping[str, Any]) -> bool:
    return bool(options["annotations"]) or os.getpid() == 1


def wait(
    root: Group,
    options: Mapping[str, Any],
    advise: Callable[[Target], str] | None = None,
    *,
    keeps_result: bool = False,
    is_in_ci: bool = False,
    has_command: bool = False,
) -> Outcome:
    """Wait for the targets and show the progress. `options` has the values of GATE_OPTIONS.

    With `keeps_result`, a gate that opens leaves its result in the termination log.
    """
    folder = options["annotations"]
    is_in_pod = bool(folder) or detect_runtime() is Runtime.POD
    is_init_container = is_in_pod and _is_whole_container(options)
    has_timeout = options["timeout"] is not None or _has_timeout(root)
    # A whole container may run in production, because many images keep `CI` from their build.
    has_ci_timeout = is_in_ci and not (has_timeout or _is_whole_container(options))
    outcome = Gate(
        root,
        GateSettings(
            CI_TIMEOUT_SECONDS if has_ci_timeout else options["timeout"],
            options["interval"],
            options["keep-waiting"],
            is_restarted=is_restarted(folder, os.environ),
            is_in_pod=is_in_pod,
            precedes_application=has_command or is_init_container,
        ),
        *formats.choose(
            options["output"],
            options["verbose"],
            options["quiet"],
            options["termination-log"],
            keeps_result=keeps_result,
        ),
        on_defect=output.write_traceback,
        advise=advise,
        reason_to_open=(lambda: reason_to_open(folder)) if folder else None,
    ).run()
    if has_ci_timeout and outcome.status is ExitStatus.TIMED_OUT:
        _write_note(
            "the timeout is 5m because the variable CI is true; to change it, write --timeout"
        )
    return outcome


def runs_in_ci(environment: Mapping[str, str]) -> bool:
    """Return True if the variable `CI` has one of the values that CI systems set."""
    return environment.get("CI", "").lower() in ("true", "1")


def _has_timeout(node: Node) -> bool:
    members = node.members if isinstance(node, Group) else ()
    return bool(node[TIMEOUT]) or any(map(_has_timeout, members))


def report_errors(error: UsageError, options: Mapping[str, Any]) -> ExitStatus:
    """Print the errors in the input, also to the termination log. Return the exit status."""
    text = f"{command_name()}: {counted(len(error.errors), 'error')} in the input\n"
    text += "".join(f"  {found}\n" for found in error.errors)
    output.write(output.STDERR, wrapped_for_terminal(text))
    TerminationLog(options["termination-log"]).write(text)
    return ExitStatus.INVALID_INPUT


def help_text() -> str:
    """Return the text of `--help`. It also lists the schemes of installed packages."""
    import textwrap  # noqa: PLC0415 only the help needs it

    names = textwrap.fill(", ".join(schemes.names()), HELP_COLUMNS - 2)
    parser = SYNTAX.parser()
    parser.epilog = EPILOG.format(schemes=textwrap.indent(names, "  "))
    return parser.format_help()


def _check_first_word(
    parsed: Arguments, environment: Mapping[str, str], *, follows_wait: bool
) -> None:
    """Raise UsageError for a first word that is probably not a host, such as a subcommand.

    In a pod, only print a note, because a Service may have this name.
    """
    runtime = detect_runtime(environment)
    error = foreign_start(parsed.operands)
    if error is None and not follows_wait:
        error = misplaced_subcommand(parsed, runtime)
    if error is None:
        return
    if runtime is not Runtime.POD or parsed.errors:
        raise UsageError(error)
    note = f"{error.problem}, but the gate treats it as a host name here"
    _write_note(f"{note}; {error.correction}")


def _write_note(note: str) -> None:
    output.write(output.STDERR, wrapped_for_terminal(f"{command_name()}: note: {note}\n"))


def _missing_dashes(target: Target, arguments: list[str], request: Request) -> str:
    """Return a note if a target is the first program among them, as in `db:5432 nginx`."""
    if not target.bare or target.port or request.command or target.host not in arguments:
        return ""
    note = "this is also a program; to run it instead of waiting for a DNS name, put -- before it"
    for member in request.root.members:
        if not isinstance(member, Target) or not member.bare or member.port:
            continue
        if any(os.access(path, os.X_OK) for path in candidates(member.host)):
            return note if member is target else ""
    return ""


def _note_misspelled_variables(environment: Mapping[str, str]) -> None:
    """Print a note for each variable whose name is almost one of ours."""
    suffixes = [name.removeprefix(VARIABLE_PREFIX) for name in VARIABLES]
    for name, value in environment.items():
        if not value or name in VARIABLES or not name.startswith(VARIABLE_PREFIX):
            continue
        if similar := closest(name.removeprefix(VARIABLE_PREFIX), suffixes, 0.75):
            note = f"the gate ignores the variable {escaped(name)}"
            advice = f"did you mean {VARIABLE_PREFIX}{similar}?"
            _write_note(f"{note}; {advice}")
