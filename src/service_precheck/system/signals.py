"""Handlers for signals that end the gate, and the cleanup of its child processes.

The kernel ignores signals for PID 1 if it has no handler for them. So the gate imports this module first,
and this module imports almost nothing. A handler ends the process at once, whatever other threads do. The
exit status is 128 plus the signal's number.
"""

from __future__ import annotations

import _signal
import _thread
import sys
import time
from collections.abc import Callable
from typing import TypeVar

if sys.platform == "win32":
    # The gate does not run on Windows. But the verbs that read manifests do, and they load its parser.
    import os

    EXIT_SIGNALS = ()
else:
    import posix as os

    EXIT_SIGNALS = (_signal.SIGTERM, _signal.SIGINT, _signal.SIGHUP, _signal.SIGQUIT)

Result = TypeVar("Result")

# Process groups of the commands that are running. They are killed when the gate exits.
children: set[int] = set()
# The members of `children` that are supervisors of commands. See `supervisor`.
supervisors: set[int] = set()
# True in our own programs. False inside an application, which may reap any child process.
owns_children = False
# Threads that are starting a command, which is not in `children` yet. While there are any, no ended process
# is reaped, because it could be that command.
spawning: set[int] = set()
# Temporary files with certificates and keys. They are removed when the gate exits. Most systems need none.
files: set[str] = set()
# For each thread in `spawning`, the signal that arrived while it was starting a command.
_postponed: dict[int, int] = {}
# True once the gate is exiting. No command may start from then on, because nothing would kill it.
exiting = False
# Functions to call with the signal's number before the exit. They must not block.
before_exit: list[Callable[[int], None]] = []
# The two ends of a pipe, which has data after each signal. See `open_pipe`.
pipe: tuple[int, int] | None = None

_inherited: dict[int, object] = {}
# The signals that the application's thread had blocked when it last started one of our threads.
_their_mask: set[int] = set()
# The signals that the parent process ignores, but this process must not. See `keep_exit_statuses`.
_unignored: list[int] = []


def install_handlers() -> None:
    """Exit on each of `EXIT_SIGNALS`, unless the parent process told us to ignore them."""
    for number in EXIT_SIGNALS:
        _inherited[number] = _signal.getsignal(number)
        if _inherited[number] != _signal.SIG_IGN:
            _signal.signal(number, _exit)
    keep_exit_statuses()


def keep_exit_statuses() -> None:
    """Stop ignoring SIGCHLD. Otherwise, the kernel discards the exit statuses of commands.

    Usually, this makes no system call. The library must not call it, because the signals belong to its program.
    """
    global owns_children  # noqa: PLW0603 it describes the whole process
    owns_children = True
    if sys.platform != "win32" and _signal.getsignal(_signal.SIGCHLD) == _signal.SIG_IGN:
        _signal.signal(_signal.SIGCHLD, _signal.SIG_DFL)
        _unignored.append(_signal.SIGCHLD)


def handlers_installed() -> bool:
    """Return True in the gate's own process, False in a program that uses the library."""
    return bool(_inherited)


def call_with_mask(function: Callable[..., Result], *arguments: object, ours: bool) -> Result:
    """Call a function with the signal mask of our threads, or with that of the application.

    Our threads block signals. Otherwise, they would take those that the application blocks to handle them later. But
    the processes that its own code starts would inherit our mask. In our own programs, the mask never changes.
    """
    global _their_mask  # noqa: PLW0603 it describes the whole process
    if sys.platform == "win32" or owns_children:
        return function(*arguments)
    # A handler, such as that of `faulthandler`, must still see the crash of a thread.
    crashes = ("SEGV", "BUS", "FPE", "ILL", "ABRT", "TRAP", "SYS")
    blocked = _signal.valid_signals() - {
        getattr(_signal, f"SIG{name}") for name in (*crashes, "KILL", "STOP")
    }
    # Read the mask first: a call that changes it may raise KeyboardInterrupt.
    before = _signal.pthread_sigmask(_signal.SIG_BLOCK, ())
    if before != blocked:
        if not ours:
            return function(*arguments)
        _their_mask = before
    try:
        _signal.pthread_sigmask(_signal.SIG_SETMASK, blocked if ours else _their_mask)
        return function(*arguments)
    finally:
        _signal.pthread_sigmask(_signal.SIG_SETMASK, before)


def open_pipe() -> None:
    """Open `pipe`. It stays None without a free file descriptor.

    Only the gate may call this, and the library must not, because a program has only one such pipe.

    A signal can arrive after the interpreter's last check for signals, but before poll(2) starts. Its handler
    then runs only after poll(2) returns. The interpreter also writes a byte to this pipe, so poll(2) returns at
    once if it watches the pipe.
    """
    global pipe  # noqa: PLW0603 it belongs to the whole process
    try:
        pipe = os.pipe()
    except OSError:
        return
    for end in pipe:
        os.set_blocking(end, False)
    _signal.set_wakeup_fd(pipe[1], warn_on_full_buffer=False)


def _exit(number: int, _frame: object) -> None:
    thread = _thread.get_ident()
    if thread in spawning:
        # This thread must first add its command to `children`. Otherwise, nothing would kill the command.
        _postponed.setdefault(thread, number)
        return
    try:
        for callback in before_exit:
            callback(number)
    finally:
        if number == _signal.SIGINT:
            die_of_interrupt()
        kill_children()
        os._exit(128 + number)  # noqa: SLF001 exit without the interpreter's own cleanup


def die_of_interrupt() -> None:
    """Kill all commands, and let SIGINT kill this process. This returns for PID 1 and on Windows, where that is impossible.

    If a program only exits with 130 after Ctrl-C, the shell runs the next line of its script.
    """
    if sys.platform != "win32":
        kill_children()
        _signal.signal(_signal.SIGINT, _signal.SIG_DFL)
        _signal.raise_signal(_signal.SIGINT)


def begin_spawn() -> bool:
    """Call this before starting a command, and call `end_spawn` afterwards.

    Returns False if the gate is exiting. Then do not start the command.
    """
    spawning.add(_thread.get_ident())
    return not exiting


def end_spawn() -> None:
    """Call this when the new command is in `children`.

    This function also handles a signal that arrived after the call of `begin_spawn`.
    """
    thread = _thread.get_ident()
    spawning.discard(thread)
    number = _postponed.pop(thread, None)
    if number is not None:
        _exit(number, None)


def stop_signal(child: int) -> int:
    """Return the signal that ends a member of `children`. A supervisor must live to kill its command."""
    return _signal.SIGTERM if child in supervisors else _signal.SIGKILL


def kill_children() -> None:
    """Kill the process groups of all commands, and let no new command start. Remove temporary files.

    It first waits for commands that are about to start.
    """
    global exiting  # noqa: PLW0603 it describes the whole process
    exiting = True
    for _ in range(100):
        if not spawning:
            break
        time.sleep(0.001)
    for group in tuple(children):
        try:
            os.killpg(group, stop_signal(group))
        except OSError:
            continue
    for path in tuple(files):
        remove(path)


def remove(path: str) -> None:
    """Remove a temporary file, unless another thread has just done so."""
    files.discard(path)
    try:
        os.unlink(path)
    except OSError:
        return


def end_children() -> None:
    """Kill all commands and reap them, so that the next program inherits no dead processes."""
    kill_children()
    groups = tuple(children)
    is_init = os.getpid() == 1
    for _ in range(1000):
        for child in groups:
            try:
                os.waitpid(child, os.WNOHANG)
            except OSError:
                continue
        if is_init:
            # The kernel also makes PID 1 the parent of the commands' own children.
            children.clear()
            reap()
        if not any(_exists(group, is_init) for group in groups):
            return
        time.sleep(0.001)


def _exists(child: int, with_group: bool) -> bool:
    try:
        if with_group:
            os.killpg(child, 0)
        else:
            os.kill(child, 0)
    except OSError:
        return False
    return True


def restore_handlers() -> None:
    """Restore the signal handlers that `install_handlers` and the start of the interpreter have changed."""
    for number in EXIT_SIGNALS:
        ignored = _inherited.get(number) == _signal.SIG_IGN
        _signal.signal(number, _signal.SIG_IGN if ignored else _signal.SIG_DFL)
    for ignored_number in _unignored:
        _signal.signal(ignored_number, _signal.SIG_IGN)
    # The interpreter ignores these two from its start, and does not record whether the parent did.
    for number in (_signal.SIGPIPE, _signal.SIGXFSZ):
        _signal.signal(number, _signal.SIG_DFL)


def reap() -> None:
    """Reap orphaned processes as PID 1 must, but never a command that a probe is waiting for."""
    if sys.platform == "darwin":
        # No container runs macOS, so this process is never PID 1 there.
        return
    while True:
        try:
            ended = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        except OSError:
            return
        # Look at `spawning` first. A thread leaves it only after its command is in `children`.
        if ended is None or spawning or ended.si_pid in children:
            return
        try:
            os.waitpid(ended.si_pid, os.WNOHANG)
        except OSError:
            return
