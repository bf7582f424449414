"""Finds out which processes belong to one application: a server, such as gunicorn's master, and its workers.

A common parent proves nothing, because a shell or a supervisor starts many applications. A worker is a child that runs
the program of its parent: it was forked and has not called exec(2), or `multiprocessing` has started it.

All of this comes from /proc. On macOS, the functions find no relatives.
"""

from __future__ import annotations

import os
from collections.abc import Iterator

# The positions of some fields after the name of the process (proc_pid_stat(5)).
PARENT, GROUP, FLAGS, START = 1, 2, 6, 19
# The flag of a process that has not called exec(2) since its fork. ps(1) shows it as 1 in the column F.
FORKED = 0x40


def server() -> str:
    """Return a name for the server of this worker, or an empty string if this process is not a worker.

    No later process has the same name, even if it has the same id.
    """
    try:
        parent = _server_of(os.getpid())
        return "" if parent is None else _name(parent)
    except OSError:
        return ""


def lineage() -> list[str]:
    """Return the names of this process, its parent, and so on, within its process group. Without /proc, there are none."""
    names = []
    try:
        for process in _ancestors(os.getpid()):
            names.append(_name(process))  # noqa: PERF401 keep the names before an error
    except OSError:
        # An ancestor has just ended.
        pass
    return names


def runs(name: str) -> bool:
    """Return True if the process with this name still runs."""
    try:
        return _name(int(name.partition("-")[0])) == name
    except (OSError, ValueError):
        return False


def _name(process: int) -> str:
    return f"{process}-{int(_fields(process)[START])}"


def serves(port: str) -> bool:
    """Return True if another process of this application listens on the port."""
    try:
        processes = [int(name) for name in os.listdir("/proc") if name.isdigit()]
        # When gunicorn upgrades itself, the old master is the parent of the new one.
        ancestors = set(_ancestors(os.getpid()))
    except OSError:
        return False
    sockets = {f"socket:[{inode}]" for inode in _listening(port)}
    for process in processes:
        try:
            if process == os.getpid() or not {process, _server_of(process)} & ancestors:
                continue
            folder = f"/proc/{process}/fd"
            if any(_link(f"{folder}/{file}") in sockets for file in os.listdir(folder)):
                return True
        except OSError:
            # The process has ended, or it belongs to another user.
            continue
    return False


def _link(path: str) -> str:
    try:
        return os.readlink(path)
    except FileNotFoundError:
        # The process has just closed this descriptor.
        return ""


def _server_of(process: int) -> int | None:
    """Return the parent of a worker, or None for any other process."""
    fields = _fields(process)
    parent = int(fields[PARENT])
    # A daemon is a fork too, but a process of another group has adopted it.
    if not parent or _fields(parent)[GROUP] != fields[GROUP]:
        return None
    is_fork = int(fields[FLAGS]) & FORKED
    return parent if is_fork or b"\0--multiprocessing-fork" in _read(process, "cmdline") else None


def _ancestors(process: int) -> Iterator[int]:
    """Yield a process, its parent, and so on, as long as they are in the same process group."""
    while process and os.getpgid(process) == os.getpgrp():
        yield process
        process = int(_fields(process)[PARENT])


def _fields(process: int) -> list[bytes]:
    return _read(process, "stat").rpartition(b")")[2].split()


def _read(process: int, name: str) -> bytes:
    with open(f"/proc/{process}/{name}", "rb") as file:
        return file.read()


def _listening(port: str) -> Iterator[str]:
    """Yield the inode of each socket that listens on a port (proc_pid_net(5))."""
    for table in ("tcp", "tcp6"):
        try:
            with open(f"/proc/self/net/{table}") as lines:
                next(lines)
                for line in lines:
                    _, local, _, state, *_, inode = line.split()[:10]
                    if state == "0A" and int(local.rpartition(":")[2], 16) == int(port):
                        yield inode
        except OSError:
            # This machine has no IPv6.
            continue
