"""Debian's memcached."""

import getpass
from collections.abc import Iterator
from contextlib import contextmanager

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need
from service_precheck import check


@contextmanager
def memcached(*options: str, **env: str) -> Iterator[tuple[Daemon, int]]:
    """Start a server, and yield it with its port."""
    port = free_port()
    words = ("-l", "127.0.0.1", "-p", str(port), "-u", getpass.getuser(), "-t", "1", *options)
    with Daemon(need("memcached", "memcached"), *words, env=env) as server:
        server.wait_until(lambda: check(f"127.0.0.1:{port}").ready)
        yield server, port
