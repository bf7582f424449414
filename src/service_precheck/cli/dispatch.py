"""Choose between `precheck SUBCOMMAND` and `precheck TARGET...`, which is the gate.

The subcommand `wait` is the gate, too. Each other subcommand is a module next to this one. It has a
`SYNTAX`, and a function `run(arguments, environment)` that returns the exit status or raises
UsageError.
"""

from collections.abc import Mapping
from contextlib import redirect_stdout

from service_precheck.arguments import SUBCOMMANDS
from service_precheck.core.errors import UsageError, is_typo
from service_precheck.engine.state import ExitStatus
from service_precheck.report.output import write_traceback
from service_precheck.system import signals
from service_precheck.system.environment import CAN_RUN_MONITOR, command_name, use_utf_8

from . import gate, subcommands
from .printing import ResultBuffer, print_error, print_result, wrapped_for_terminal
from .syntax import HelpRequested


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Run the subcommand or the gate, and return the exit status."""
    match arguments:
        case [] if "_ARGCOMPLETE" in environment:
            return _complete()
        case []:
            print_error(subcommands.overview())
            return ExitStatus.INVALID_INPUT
        case ["-h" | "help"] | ["--help", *_]:
            return print_result(subcommands.overview(), 0)
        case ["--version"]:
            return _run_subcommand("version", [], environment)
        case ["monitor", *_] if not CAN_RUN_MONITOR:
            return _refuse("monitor does not run on Windows; run it in WSL")
        case ["wait", *rest]:
            signals.install_handlers()
            return gate.run_and_exit(rest, environment, follows_wait=True)
        case [subcommand, *rest] if subcommand in SUBCOMMANDS:
            return _run_subcommand(subcommand, rest, environment)
        case [word, *_] if subcommand := _similar_subcommand(word):
            host = f"To wait for a host with this name, write dns://{word}"
            advice = f"did you mean {subcommand}? {host}"
            return _refuse(f"there is no subcommand {word!r}; {advice}")
        case _:
            signals.install_handlers()
            return gate.run_and_exit(arguments, environment)


def _complete() -> int:
    try:
        return int(subcommands.load("completion").complete())
    except UsageError as error:
        return _refuse(str(error))


def _run_subcommand(subcommand: str, arguments: list[str], environment: Mapping[str, str]) -> int:
    use_utf_8()
    try:
        with redirect_stdout(ResultBuffer()) as result:
            status = subcommands.load(subcommand).run(arguments, environment)
    except HelpRequested:
        return print_result(subcommands.load(subcommand).SYNTAX.parser().format_help(), 0)
    except UsageError as error:
        text = "".join(f"{command_name()} {subcommand}: {found}\n" for found in error.errors)
        print_error(wrapped_for_terminal(text))
        return ExitStatus.INVALID_INPUT
    except Exception as error:
        # Python's status 1 would be a verdict, on which a pipeline may roll back.
        write_traceback(error, in_attempt=False)
        return ExitStatus.DEFECT
    return result.finish(status)


def _refuse(message: str) -> int:
    print_error(wrapped_for_terminal(f"{command_name()}: {message}\n"))
    return ExitStatus.INVALID_INPUT


def _similar_subcommand(word: str) -> str:
    """Return the subcommand that a word misspells, or "". A host like `monitoring` is not one."""
    typed = word.lower()
    for subcommand in SUBCOMMANDS if word.isalpha() else ():
        is_alike = typed[0] == subcommand[0] and abs(len(typed) - len(subcommand)) <= 1
        if is_alike and is_typo(typed, subcommand):
            return subcommand
    return ""
