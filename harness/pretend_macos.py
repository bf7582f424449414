"""Turn this interpreter on Linux into one that behaves like CPython on macOS.

A child process runs this file before it imports anything else. See `macos`. Besides missing names,
these differences affect the package:

- There are no folders /proc, /sys and /dev/shm.
- poll(2) reports POLLNVAL for terminals and other devices.
- Once both directions of a connection are closed, the kernel rejects all socket options.
- shutdown(2) fails for a socket that listens, and does not wake the thread that waits for
  connections.
- If a process group contains only dead processes, killpg(2) fails with EPERM. On Linux, it
  succeeds.
"""

import errno
import importlib
import os
import select
import socket
import sys
import sysconfig
from collections.abc import Callable
from typing import Any

HIDDEN = ("/proc", "/sys", "/dev/shm")
# From linux/in.h and linux/in6.h.
RECVERR = ((socket.IPPROTO_IP, 11), (socket.IPPROTO_IPV6, 25))


def refuse(path: object) -> None:
    """Raise FileNotFoundError for a path that does not exist on macOS."""
    text = path.decode() if isinstance(path, bytes) else path
    if isinstance(text, str) and text.startswith(HIDDEN):
        raise FileNotFoundError(errno.ENOENT, "No such file or directory", text)


def audit(event: str, arguments: tuple[object, ...]) -> None:
    if event in ("open", "os.listdir", "os.scandir", "os.mkdir", "os.rmdir", "os.remove"):
        refuse(arguments[0])


def hidden(function: Callable[..., Any]) -> Callable[..., Any]:
    """Return the same function of a path, for functions that raise no audit event."""

    def found(path: object, *arguments: object, **options: object) -> object:
        refuse(path)
        return function(path, *arguments, **options)

    return found


def is_device(descriptor: int) -> bool:
    return os.fstat(descriptor).st_mode & 0o170000 == 0o020000


RealPoll: Any = select.poll


class Poll:
    """select.poll, as on macOS."""

    def __init__(self) -> None:
        self._real = RealPoll()
        self._devices: set[int] = set()

    def register(self, descriptor: int, events: int = 0) -> None:
        if is_device(descriptor):
            self._devices.add(descriptor)
        else:
            self._real.register(descriptor, events)

    def modify(self, descriptor: int, events: int) -> None:
        self._real.modify(descriptor, events)

    def unregister(self, descriptor: int) -> None:
        self._real.unregister(descriptor)

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        """Wait for events."""
        devices = [(descriptor, select.POLLNVAL) for descriptor in self._devices]
        found: list[tuple[int, int]] = self._real.poll(0 if devices else timeout)
        return devices + found


class Socket(socket.socket):
    """A socket, as on macOS."""

    __slots__ = ("connects",)

    def connect_ex(self, address: Any, /) -> int:  # noqa: ANN401 as in the base class
        self.connects = True
        return super().connect_ex(address)

    def setsockopt(self, level: int, option: int, *value: Any) -> None:  # noqa: ANN401 as in the base class
        if (level, option) in RECVERR or self._is_closed():
            raise OSError(errno.EINVAL, "Invalid argument")
        super().setsockopt(level, option, *value)

    def _is_closed(self) -> bool:
        if not getattr(self, "connects", False):
            return False
        poll = RealPoll()
        poll.register(self.fileno(), 0)
        return any(events & select.POLLHUP for _, events in poll.poll(0))

    def shutdown(self, how: int, /) -> None:
        if self.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
            raise OSError(errno.ENOTCONN, "Socket is not connected")
        super().shutdown(how)


killpg, waitid = os.killpg, os.waitid


def kill_group(group: int, number: int, /) -> None:
    """Send a signal to a process group, as on macOS."""
    killpg(group, number)
    if waitid(os.P_PID, group, os.WEXITED | os.WNOHANG | os.WNOWAIT) is not None:
        raise PermissionError(errno.EPERM, "Operation not permitted")


def pretend(missing: list[str]) -> None:
    """Change the interpreter.

    `missing` contains the names that modules of the standard library have only on Linux.
    """
    # The name of the module with these variables contains the platform.
    sysconfig.get_config_vars()
    sys.platform = "darwin"
    sys.addaudithook(audit)
    changed: dict[str, dict[str, object]] = {
        "socket": {"socket": Socket, "SocketType": Socket, "TCP_KEEPALIVE": socket.TCP_KEEPIDLE},
        "select": {"poll": Poll, "PIPE_BUF": 512},
        "os": {name: hidden(getattr(os, name)) for name in ("stat", "readlink", "access")},
    }
    changed["os"]["killpg"] = kill_group
    for module in ("errno", "os", "select", "signal", "socket", "time"):
        contents = vars(importlib.import_module(module))
        contents.update(changed.get(module, {}))
        for name in missing:
            contents.pop(name, None)
    # This module may have looked at the contents of `select`.
    sys.modules.pop("selectors", None)
