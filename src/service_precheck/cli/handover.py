"""Run the command that follows `--` in place of the gate."""

import errno
import os
import re

from service_precheck.core.text import escaped
from service_precheck.engine.state import ExitStatus
from service_precheck.report import output
from service_precheck.system import signals
from service_precheck.system.environment import child_environment, command_name
from service_precheck.targets.masking import mask


def execute(command: tuple[str, ...]) -> ExitStatus:
    """Replace this process with `command`. If that fails, print why and return the exit status."""
    try:
        signals.replace_process(command, child_environment())
    except OSError as error:
        status, message = _explain(command[0], error)
    except ValueError:
        status, message = ExitStatus.NOT_EXECUTABLE, "an environment variable has an invalid name"
    output.write(output.STDERR, f"{command_name()}: {escaped(message)}\n")
    return status


def candidates(program: str) -> list[str]:
    """Return the paths at which execvp(3) looks for a program."""
    if "/" in program:
        return [program]
    return [os.path.join(folder, program) for folder in os.get_exec_path()]


def _explain(program: str, error: OSError) -> tuple[ExitStatus, str]:
    """Return the exit status and the message for a program that did not start."""
    # This may be a whole command in quotes, with a password in it.
    shown = mask(program)
    if error.errno == errno.ENOEXEC:
        advice = "a script must begin with a line like #!/bin/sh"
        return ExitStatus.NOT_EXECUTABLE, f"{shown}: {error.strerror}; {advice}"
    if not isinstance(error, FileNotFoundError | NotADirectoryError):
        return ExitStatus.NOT_EXECUTABLE, f"{shown}: {error.strerror}"
    if any(os.access(path, os.F_OK) for path in candidates(program)):
        problem = "the file exists, but its interpreter does not"
        advice = "in a script, check the line with #!, which must end with LF, not CRLF"
        return ExitStatus.NOT_EXECUTABLE, f"{shown}: {problem}; {advice}"
    if assignment := re.match(r"[A-Z_][A-Z0-9_]*=", program):
        advice = f"to set a variable, write -- env {assignment[0]}VALUE COMMAND"
        return ExitStatus.NOT_FOUND, f"{assignment[0]}***: {error.strerror}; {advice}"
    if re.search(r"[\s;&|<>]", program):
        advice = "write each word as its own argument, or for a shell, write -- sh -c 'COMMAND'"
        return ExitStatus.NOT_FOUND, f"{shown}: {error.strerror}; {advice}"
    return ExitStatus.NOT_FOUND, f"{shown}: {error.strerror}"
