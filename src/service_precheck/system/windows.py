"""What Windows has in place of execve(2), flock(2) and resolv.conf(5). Import it only there."""

import ctypes
import msvcrt
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import NoReturn

assert sys.platform == "win32"

LOCK_RETRY_SECONDS = 0.05


class _Address(ctypes.Structure):
    """The start of IP_ADDR_STRING, an item of a linked list."""

    _fields_ = (("next", ctypes.c_void_p), ("text", ctypes.c_char * 16))


class _NetworkParameters(ctypes.Structure):
    """The start of FIXED_INFO. See GetNetworkParams in Microsoft's documentation."""

    _fields_ = (
        ("host_name", ctypes.c_char * 132),
        ("domain_name", ctypes.c_char * 132),
        ("current_server", ctypes.c_void_p),
        ("first_server", _Address),
    )


def dns_servers() -> list[str]:
    """Return the IPv4 addresses of the DNS servers, or nothing if they are unknown."""
    buffer = ctypes.create_string_buffer(8192)
    size = ctypes.c_ulong(len(buffer))
    if ctypes.windll.iphlpapi.GetNetworkParams(buffer, ctypes.byref(size)):
        return []
    servers = [_NetworkParameters.from_buffer(buffer).first_server]
    while servers[-1].next:
        servers.append(_Address.from_address(servers[-1].next))
    return [server.text.decode() for server in servers]


def lock(descriptor: int) -> None:
    """Wait for the lock of a file. Closing the file releases it."""
    os.lseek(descriptor, 0, os.SEEK_SET)
    while True:
        # If another process has the lock, Windows reports EACCES, but Wine sets no errno.
        with suppress(OSError):
            return msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)
        time.sleep(LOCK_RETRY_SECONDS)


def run_and_exit(command: Sequence[str]) -> NoReturn:
    """Run a command as a child, and exit with its status. Raises OSError if it does not start."""
    # The console also sends these to the child, which decides whether it ends.
    for number in (signal.SIGINT, signal.SIGBREAK):
        signal.signal(number, lambda *_: None)
    # CreateProcess itself finds only .exe files, but `npm` is npm.cmd.
    status = subprocess.call([shutil.which(command[0]) or command[0], *command[1:]])
    os._exit(ctypes.c_int(status).value)
