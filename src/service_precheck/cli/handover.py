"""Run the command that follows `--` in place of the gate."""

from __future__ import annotations

import errno
import os

from service_precheck.report import output
from service_precheck.system import cleanup, signals
from service_precheck.system.environment import child_environment

NOT_FOUND, NOT_EXECUTABLE = 127, 126
# The folders that execvp(3) searches if PATH is not set.
DEFAULT_PATH = "/bin:/usr/bin"


def become(command: tuple[str, ...]) -> int:
    """Replace this process with `command`. If `command` cannot run, return 126, or 127 if it does not exist."""
    cleanup.before_exec()
    signals.restore_handlers()
    environment = child_environment()
    program = command[0]
    if "/" in program:
        candidates = [program]
    else:
        path = environment.get("PATH", DEFAULT_PATH)
        candidates = [f"{folder or '.'}/{program}" for folder in path.split(":")]
    status, reason = NOT_FOUND, errno.ENOENT
    for candidate in candidates:
        try:
            os.execve(candidate, command, environment)
        except OSError as error:
            # The kernel also reports a missing file if only the program's interpreter is missing.
            missing = error.errno in (errno.ENOENT, errno.ENOTDIR)
            if status == NOT_FOUND and (not missing or os.access(candidate, os.F_OK)):
                status, reason = NOT_EXECUTABLE, error.errno or 0
        except ValueError:
            status, reason = NOT_FOUND, errno.EINVAL
    from service_precheck.targets.masking import mask

    # This may be a whole command in quotes, with a password in it.
    shown: str = mask(program)
    hint = "; a script must begin with a line like #!/bin/sh" if reason == errno.ENOEXEC else ""
    wrong = os.strerror(reason)
    if status == NOT_EXECUTABLE and reason in (errno.ENOENT, errno.ENOTDIR):
        wrong = "the file exists, but its interpreter does not"
        hint = "; in a script, check the line with #!, which must end with LF, not CRLF"
    name, equals, _ = program.partition("=")
    if equals and name.isidentifier() and name.isupper():
        shown, hint = f"{name}=***", f"; to set a variable, write -- env {name}=VALUE COMMAND"
    output.write(output.STDERR, f"service-precheck: {shown}: {wrong}{hint}\n")
    return status
