"""Call a function in a new Python process, because its library may hang, print or log secrets.

Nobody can end a thread that hangs. The arguments and the result travel as JSON.
"""

import json
import os
import pkgutil
import signal
import sys
from collections.abc import Callable, Mapping
from typing import Any

from . import clock
from .command import find_interpreter, start_command
from .environment import child_environment

# Arguments would show their secrets in the list of processes.
_REQUEST_VARIABLE = "ISOLATED_REQUEST"
# Unlike PYTHONPATH, this does not affect the programs that the library starts.
_PROGRAM = f"import sys; sys.path = sys.argv[1:]; from {__name__} import main; main()"


def call(
    function: str,
    arguments: Mapping[str, object],
    deadline: float,
    is_abandoned: Callable[[], bool] = lambda: False,
    defaults: Mapping[str, str] | None = None,
) -> Any:  # noqa: ANN401 any JSON value
    """Return the result of the function `MODULE:NAME`. This process does not import the module.

    The child also gets the variables in `defaults`, unless they are set. Raises TimeoutError,
    ChildProcessError if the child ends without a result, or NotReady if it does not start.
    """
    request = json.dumps([function, arguments, deadline - clock.monotonic()])
    variables = {**(defaults or {}), **child_environment(), _REQUEST_VARIABLE: request}
    python = find_interpreter(sys.exec_prefix) or "python3"
    words = ("-Ic", _PROGRAM, *map(str, sys.path))
    command = start_command(python, words, variables, deadline)
    try:
        if not command.wait(deadline, is_abandoned):
            raise TimeoutError
    finally:
        status = command.end()
    try:
        # A .pth file may have printed something first.
        return json.loads(command.output.rpartition(b"\n")[2])
    except ValueError:
        raise ChildProcessError(f"process ended with status {status}") from None


def main() -> None:
    """Make the call in the child, and print its result. Discard all other output."""
    function, arguments, timeout = json.loads(os.environ.pop(_REQUEST_VARIABLE))
    # The alarm ends a call that hangs, even after SIGKILL has ended the parent.
    if sys.platform != "win32":
        signal.alarm(int(timeout) + 2)
    with open(os.dup(1), "w") as reply:
        for output in (1, 2):
            os.dup2(os.open(os.devnull, os.O_WRONLY), output)
        result = pkgutil.resolve_name(function)(**arguments)
        reply.write("\n" + json.dumps(result))
    # Do not wait for the library's threads.
    os._exit(0)
