"""Handlers for the signals that end the gate. The library never installs them.

The kernel drops a signal for PID 1 unless it has a handler, so the gate installs these first. A
handler ends the process at once, whatever other threads do. The exit status is 128 plus the
signal's number.
"""

import os
import signal
import sys
from collections.abc import Callable
from typing import NoReturn

from . import cleanup

# Functions to call with the signal's number before the exit. They must not block.
before_exit: list[Callable[[int], None]] = []
# True in our own programs. False inside an application, which may reap any child process.
owns_children = False

# The inherited action of each signal that we have changed.
_inherited: dict[signal.Signals, signal.Handlers] = {}


def install_handlers() -> None:
    """Exit on SIGTERM, SIGINT, SIGHUP and SIGQUIT, unless the parent process ignores them."""
    if sys.platform == "win32":
        numbers = signal.SIGINT, signal.SIGBREAK
    else:
        numbers = signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT
    for number in numbers:
        if signal.getsignal(number) != signal.SIG_IGN:
            _inherited[number] = signal.SIG_DFL
            signal.signal(number, _exit)
    keep_exit_statuses()


def keep_exit_statuses() -> None:
    """Declare that no other code reaps children, and stop ignoring SIGCHLD.

    While a process ignores SIGCHLD, the kernel discards the exit statuses of its children.
    """
    global owns_children  # noqa: PLW0603 it describes the whole process
    owns_children = True
    if sys.platform != "win32" and signal.getsignal(signal.SIGCHLD) == signal.SIG_IGN:
        _inherited[signal.SIGCHLD] = signal.SIG_IGN
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)


def replace_process(command: tuple[str, ...], environment: dict[str, str]) -> NoReturn:
    """Hand over to a command, with the signal actions that this process has inherited.

    Raises OSError or ValueError if the command does not start.
    """
    if sys.platform == "win32":
        from . import windows  # noqa: PLC0415 it loads only there

        cleanup.before_exit()
        windows.run_and_exit(command)
    cleanup.before_exec()
    for number, action in _inherited.items():
        signal.signal(number, action)
    # Python ignores these two from its start, and does not record whether the parent did.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    os.execvpe(command[0], command, environment)


def die_of_interrupt() -> None:
    """Clean up, and let SIGINT kill this process. This returns for PID 1 and on Windows.

    If a program only exits with 130 after Ctrl-C, the shell runs the next line of its script.
    """
    cleanup.before_exit()
    if sys.platform != "win32":
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        signal.raise_signal(signal.SIGINT)


def _exit(number: int, _frame: object) -> None:
    try:
        for callback in before_exit:
            callback(number)
    finally:
        if number == signal.SIGINT:
            die_of_interrupt()
        else:
            cleanup.before_exit()
        os._exit(128 + number)
