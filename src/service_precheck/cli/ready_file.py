"""`--ready-file`: a gate that stays, so that Docker's health check can report its state.

Compose never restarts a healthy gate. So an open gate must end when a server's container stops, or
the next `docker compose up` would start the application early. It watches only the ports, so tests
may drop a database. Names would not do: in a restart, Docker drops one for mere milliseconds.
"""

import os
import re
import socket
import struct
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from service_precheck.core.errors import UsageError, invalid
from service_precheck.engine.state import ExitStatus, State
from service_precheck.report import output
from service_precheck.system import cleanup
from service_precheck.system.environment import command_name
from service_precheck.targets.masking import mask

INTERVAL_SECONDS = 0.1
CONNECT_TIMEOUT_SECONDS = 0.2
# A name without a dot, and a port.
_CONTAINER = r"(?P<name>[\w-]+):(?P<port>\d+)"


class _Server:
    """The port of another container, at the addresses that its name has now."""

    def __init__(self, name: str, port: int) -> None:
        self.name, self._port = name, port
        self._addresses = self._look_up()

    def is_running(self) -> bool:
        """Return True if one of these addresses still has a server."""
        for address in self._addresses:
            try:
                _connect_half_open(address, self._port)
            except TimeoutError:
                # A server with a full backlog is silent, too.
                if address in self._look_up():
                    return True
            except OSError:
                continue
            else:
                return True
        return False

    def _look_up(self) -> set[str]:
        try:
            return {str(address[0]) for *_, address in socket.getaddrinfo(self.name, None)}
        except OSError:
            return set()


def prepare(path: str) -> None:
    """Remove the file of an earlier run. Raises UsageError if the path is unusable."""
    file = Path(path)
    if not file.is_absolute():
        raise _error(path, "the path is not absolute")
    if not os.access(file.parent, os.W_OK):
        raise _error(path, "the folder is missing, or not writable")
    try:
        if file.exists() and (not file.is_file() or file.stat().st_size):
            raise _error(path, "the path already exists, and is not an empty file")
        file.unlink(missing_ok=True)
    except OSError as error:
        raise _error(path, f"cannot replace the file: {error.strerror}") from None


def stay(path: str, states: tuple[State, ...]) -> ExitStatus:
    """Create the file until the process ends. Return when the container of a target has stopped.

    Raises UsageError if the file cannot be created.
    """
    servers = list(_servers(states)) if sys.platform == "linux" else []
    cleanup.registry.files.add(path)
    try:
        open(path, "xb").close()
    except OSError as error:
        raise _error(path, f"cannot create the file: {error.strerror}") from None
    while True:
        for server in servers:
            if not server.is_running():
                message = "has stopped, so the gate ends; its next start will wait again"
                output.write(output.STDERR, f"{command_name()}: {server.name} {message}\n")
                return ExitStatus.FAILED
        time.sleep(INTERVAL_SECONDS)


def _servers(states: tuple[State, ...]) -> Iterator[_Server]:
    """Yield the containers whose connections have opened the gate."""
    for state in states:
        if not state.ready or state.optional:
            continue
        yield from _servers(state.members)
        found = re.fullmatch(_CONTAINER, state.host)
        if found and state.ip:
            yield _Server(found["name"], int(found["port"]))


def _connect_half_open(address: str, port: int) -> None:
    """Reset a connection instead of sending the last ACK, as HAProxy's checks do. Raises OSError.

    Only the server's kernel sees this, so the server neither logs nor counts it.
    """
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as sock:
        if sys.platform == "linux":
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        sock.settimeout(CONNECT_TIMEOUT_SECONDS)
        sock.connect((address, port))


def _error(path: str, problem: str) -> UsageError:
    # The path may be a target, if somebody forgot the value of the option.
    advice = "write --ready-file=/dev/shm/ready"
    return invalid(problem, advice, given=mask(path), place="--ready-file")
