"""Choose between `precheck VERB` and `precheck TARGET...`, which is the gate.

The verb `wait` is the gate, too. Each other verb is a module next to this one. It has a `SYNTAX`,
and a function `run(arguments, environment)` that returns the exit status or raises OperatorError.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from contextlib import redirect_stdout

from service_precheck.command_line import VERBS
from service_precheck.core.errors import OperatorError
from service_precheck.engine.state import ExitStatus
from service_precheck.system import signals

from . import gate, subcommands
from .help import OVERVIEW
from .printing import ResultBuffer, print_error, print_result
from .syntax import HelpRequested

# These verbs probe nothing.
WINDOWS_VERBS = ("why", "lint", "graph", "suggest", "policy", "causes", "version")


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Run the verb or the gate, and return the exit status."""
    match arguments:
        case [] if "_ARGCOMPLETE" in environment:
            return _complete()
        case []:
            print_error(OVERVIEW)
            return ExitStatus.MISTAKE
        case ["-h" | "help"] | ["--help", *_]:
            return print_result(OVERVIEW, 0)
        case ["--version"]:
            return _run_verb("version", [], environment)
        case [verb, *_] if verb in VERBS and not _runs_here(verb):
            return _refuse(f"{verb} does not run on Windows; run it in WSL")
        case ["wait", *rest]:
            signals.install_handlers()
            return gate.run_and_exit(rest, environment, gate.WAIT)
        case [verb, *rest] if verb in VERBS:
            return _run_verb(verb, rest, environment)
        case [word, *_] if verb := _similar_verb(word):
            advice = f"did you mean {verb}? To wait for the name, write service-precheck {word}"
            return _refuse(f"there is no verb {word!r}; {advice}")
        case _:
            signals.install_handlers()
            return gate.run_and_exit(arguments, environment)


def _complete() -> int:
    try:
        return int(subcommands.load("completion").complete())
    except OperatorError as error:
        return _refuse(str(error))


def _runs_here(verb: str) -> bool:
    return verb in WINDOWS_VERBS or sys.platform != "win32"


def _run_verb(verb: str, arguments: list[str], environment: Mapping[str, str]) -> int:
    if sys.platform == "win32":
        # Helm and kubectl write UTF-8, but Python expects a local code page in pipes.
        for stream in (sys.__stdin__, sys.__stdout__, sys.__stderr__):
            if stream is not None:
                stream.reconfigure(encoding="utf-8", errors="replace")
    try:
        with redirect_stdout(ResultBuffer()) as result:
            status = subcommands.load(verb).run(arguments, environment)
    except HelpRequested:
        return print_result(subcommands.load(verb).SYNTAX.parser().format_help(), 0)
    except OperatorError as error:
        print_error("".join(f"precheck {verb}: {mistake}\n" for mistake in error.mistakes))
        return ExitStatus.MISTAKE
    return result.finish(status)


def _refuse(message: str) -> int:
    print_error(f"precheck: {message}\n")
    return ExitStatus.MISTAKE


def _similar_verb(word: str) -> str:
    """Return the verb that a word misspells, or "". Hosts like `monitoring` must not match."""
    similar = (verb for verb in VERBS if _is_one_edit_away(word.lower(), verb))
    return next(similar, "") if word.isalpha() else ""


def _is_one_edit_away(word: str, verb: str) -> bool:
    """Return True if one letter is extra, missing or wrong, or if two neighbors are swapped."""
    while word and word[:1] == verb[:1]:
        word, verb = word[1:], verb[1:]
    swapped = word[:2][::-1] + word[2:]
    return verb in (word[1:], swapped) or verb[1:] in (word, word[1:])
