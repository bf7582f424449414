r"""`Replica(*targets)`: an application with several workers, in a pod of its own.

    with Replica("redis://127.0.0.1:6379#name=cache", workers=4) as replica:
        replica.wait_for("/readyz", "pass")
        os.kill(replica.workers()[0], signal.SIGKILL)      # the replica starts another worker
        assert replica.ask("/readyz") == (200, "pass\n")

By default, each worker calls `Monitor().serve(port)`. `code` runs in the program before it starts
the workers, for example to declare checks of the monitor `health`. To run another program, pass its
command line as `argv`. It finds its settings in the environment: `PRECHECK_TARGETS`, `PORT`,
`EVERY` and `WEB_CONCURRENCY`, which is the number of workers.

A replica is a `Daemon`: `stop` and `start` restart its container, and the pod with its /dev/shm
stays.
"""

import contextlib
import sys
import threading
from collections.abc import Iterator, Mapping, Sequence
from http.client import HTTPConnection
from pathlib import Path
from typing import TYPE_CHECKING, Self

from harness.daemon import Daemon
from harness.netns import Pod
from harness.ports import free_port
from harness.process import SOURCE

if TYPE_CHECKING:
    from types import TracebackType

# A server that forks workers, and replaces each worker that ends.
PREFORK = """
import os, signal, sys
from service_precheck import Monitor

health = Monitor(every=float(os.environ["EVERY"]))
exec(sys.argv[1])

def start():
    if os.fork() == 0:
        health.serve(int(os.environ["PORT"]))
        while True:
            signal.pause()

for _ in range(int(os.environ["WEB_CONCURRENCY"])):
    start()
while True:
    os.wait()
    start()
"""


class Replica(Daemon):
    """An application in a pod of its own. See the module's docstring."""

    def __init__(
        self,
        *targets: str,
        workers: int = 1,
        every: float = 0.5,
        code: str = "",
        argv: Sequence[str] = (),
        env: Mapping[str, str] | None = None,
    ) -> None:
        self.port = free_port()
        self.pod = Pod()
        settings = {
            "PYTHONPATH": str(SOURCE),
            "PRECHECK_TARGETS": "\n".join(targets),
            "PORT": str(self.port),
            "EVERY": str(every),
            "WEB_CONCURRENCY": str(workers),
        }
        program = argv or (sys.executable, "-c", PREFORK, code)
        super().__init__(*program, inside=[self.pod], env=settings | dict(env or {}))

    def __enter__(self) -> Self:
        self.pod.__enter__()
        return super().__enter__()

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        super().__exit__(kind, error, traceback)
        self.pod.__exit__(kind, error, traceback)

    def ask(self, path: str, port: int | None = None) -> tuple[int, str]:
        """Return the status and the body of a response.

        Raises OSError if nothing listens on the port.
        """
        connection = HTTPConnection("127.0.0.1", port or self.port, timeout=10)
        try:
            connection.request("GET", path)
            reply = connection.getresponse()
            return reply.status, reply.read().decode()
        finally:
            connection.close()

    def wait_for(
        self, path: str, text: str, timeout: float = 30.0, port: int | None = None
    ) -> None:
        """Wait until a response contains this text. Fail after `timeout` seconds."""

        def found() -> bool:
            try:
                return text in self.ask(path, port)[1]
            except OSError:
                return False

        self.wait_until(found, timeout)

    @property
    def pid(self) -> int:
        """The process id of the program, which is the parent of the workers."""
        assert self._popen is not None, "not started"
        return self._popen.pid

    def workers(self) -> list[int]:
        """Return the process ids of the workers."""
        children = Path(f"/proc/{self.pid}/task/{self.pid}/children")
        return [int(pid) for pid in children.read_text().split()]


@contextlib.contextmanager
def ready_all_the_time(*replicas: Replica, port: int | None = None) -> Iterator[None]:
    """Ask all replicas again and again whether they are ready.

    Fail if one of them is not, even for a moment.

    `port` replaces the port of `serve`.
    """
    others: list[object] = []
    ended = threading.Event()

    def watch(replica: Replica) -> None:
        while not ended.wait(0.02):
            try:
                reply: object = replica.ask("/readyz", port)
            except OSError as error:
                reply = error
            if reply not in ((200, "pass\n"), (200, "warn\n")):
                others.append(reply)

    threads = [threading.Thread(target=watch, args=(replica,)) for replica in replicas]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        ended.set()
        for thread in threads:
            thread.join(30)
    assert not others, others
