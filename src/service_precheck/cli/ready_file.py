"""`--ready-file`: a gate that stays, so that Docker's health check can report its state.

Compose never restarts a healthy gate. So an open gate must end when a server's container stops, or
the next `docker compose up` would start the application early. Docker's DNS server knows only the
containers that run. Watching their names costs the servers nothing, and lets tests drop a database.
"""

from __future__ import annotations

import os
import socket
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from service_precheck.command_line import GATE
from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.core.runtime import Runtime
from service_precheck.engine.state import ExitStatus, State
from service_precheck.report import output
from service_precheck.system import cleanup, threads
from service_precheck.system.environment import detect_runtime
from service_precheck.targets.masking import mask

# Docker needs longer than this to restart a container.
INTERVAL_SECONDS = 0.1
# A look-up has left Docker's DNS server if this many later ones overtake it.
MAX_OVERTAKEN = 3


def prepare(path: str) -> None:
    """Remove the file of an earlier run. Raises OperatorError if the path is unusable."""
    file = Path(path)
    if not file.is_absolute():
        raise _mistake(path, "the path is not absolute")
    if not os.access(file.parent, os.W_OK):
        raise _mistake(path, "the folder is missing, or not writable")
    try:
        if file.exists() and (not file.is_file() or file.stat().st_size):
            raise _mistake(path, "this exists, and is not an empty file")
        file.unlink(missing_ok=True)
    except OSError as error:
        raise _mistake(path, f"cannot replace the file: {error.strerror}") from None


def stay(path: str, states: tuple[State, ...]) -> ExitStatus:
    """Create the file until the process ends. Return when the container of a target has stopped.

    Raises OperatorError if the file cannot be created.
    """
    containers = {}
    if detect_runtime() is Runtime.CONTAINER:
        containers = {name: _addresses(name) for name in _container_names(states)}
    cleanup.registry.files.add(path)
    try:
        Path(path).touch(exist_ok=False)
    except OSError as error:
        raise _mistake(path, f"cannot create the file: {error.strerror}") from None
    while True:
        time.sleep(INTERVAL_SECONDS)
        for name, addresses in containers.items():
            if addresses and addresses.isdisjoint(_addresses(name)):
                message = f"{name} has stopped, so the gate ends; its next start will wait again"
                output.write(output.STDERR, f"{GATE}: {message}\n")
                return ExitStatus.FAILED


def _container_names(states: tuple[State, ...]) -> Iterator[str]:
    """Yield the hosts without a dot that have opened the gate."""
    for state in states:
        if not state.ready or state.optional:
            continue
        yield from _container_names(state.members)
        for server in state.host.split(","):
            name = server.partition(":")[0]
            if name[:1].isalnum() and "." not in name and name != "localhost":
                yield name


def _addresses(name: str) -> set[object]:
    """Return the addresses of the running containers with this name.

    Docker forwards an unknown name, and the denial can take many seconds. A time limit would take a
    busy machine for a stopped server. So compare with look-ups of this container's own name.
    """
    reply: threads.Mailbox[set[object]] = threads.Mailbox()
    threads.spawn(lambda: reply.put(_look_up(name)), "look-up")
    overtaken = 0
    while True:
        with suppress(TimeoutError):
            return reply.get(INTERVAL_SECONDS)
        if overtaken == MAX_OVERTAKEN:
            return set()
        if _look_up(socket.gethostname()):
            overtaken += 1


def _look_up(name: str) -> set[object]:
    try:
        # The dot bypasses /etc/hosts and the search list.
        return {address for *_, address in socket.getaddrinfo(f"{name}.", None)}
    except (OSError, UnicodeError):
        return set()


def _mistake(path: str, problem: str) -> OperatorError:
    # The path may be a target, if somebody forgot the value of the option.
    advice = "write --ready-file=/dev/shm/ready"
    return OperatorError((Mistake(mask(path), problem, advice, place="--ready-file"),))
