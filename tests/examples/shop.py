r"""A private network with the services that the examples in `examples/python` use.

    with Shop() as shop, shop.run("flask", "gunicorn app:app") as server:
        shop.wait_for(server, lambda: shop.get("/readyz") == (200, "pass\n"))
        shop.cache.kill()

The names and ports in the examples exist there, so the tests run the examples without any change.
Each program started with `run` is a pod of its own.
"""

import contextlib
import http.client
import shlex
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Self

from harness.netns import Etc, NetworkNamespace, Pod
from harness.process import SOURCE, Gate, Wrapper
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis

EXAMPLES = Path(__file__).parents[2] / "examples" / "python"
CACHE, DATABASE, QUEUE = "10.96.0.11", "127.0.0.1", "10.96.0.13"
HOSTS = f"""127.0.0.1 localhost
{CACHE} cache.shop.svc
{DATABASE} db.shop.svc
{QUEUE} queue.shop.svc
"""
# The port of the monitor, and that of the application.
MONITOR, APP = 8081, 8000


class Shop:
    """See the module's docstring."""

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            self.netns = stack.enter_context(NetworkNamespace(CACHE, QUEUE))
            self._etc = stack.enter_context(Etc(hosts=HOSTS))
            open_to_all = ("local all all trust", "host all all 0.0.0.0/0 trust")
            self.database = stack.enter_context(
                PostgreSQL(hba=open_to_all, inside=[self.netns], port=5432)
            )
            self.database.sql("CREATE ROLE app LOGIN")
            self.database.sql("CREATE DATABASE orders")
            self.cache, self.queue = (
                stack.enter_context(
                    Redis("--bind", host, "--protected-mode", "no", port=6379, inside=(self.netns,))
                )
                for host in (CACHE, QUEUE)
            )
            self._exit = stack.pop_all()
        return self

    def __exit__(self, *error: object) -> None:
        self._exit.close()

    @contextlib.contextmanager
    def run(
        self,
        example: str | Path,
        command: str,
        package: Path = SOURCE,
        variables: Mapping[str, str] | None = None,
    ) -> Iterator[Gate]:
        """Run a command in the folder of an example, or in an absolute path, in a new pod.

        `package` contains service_precheck.
        """
        program, *arguments = shlex.split(command)
        words = [str(Path(sys.executable).with_name(program)), *arguments]
        environment = {"PYTHONPATH": str(package), **(variables or {})}
        with Pod() as pod:
            place: list[Wrapper] = [self.netns, self._etc, pod]
            folder = EXAMPLES / example
            with Gate(command=words, inside=place, cwd=folder, env=environment) as server:
                yield server

    def push(self, name: str, item: str) -> None:
        """Add an item to a list in the queue."""
        with self.netns.connect(QUEUE, 6379) as connection:
            connection.sendall(f"RPUSH {name} '{item}'\r\n".encode())
            assert connection.recv(100).startswith(b":")

    def get(self, path: str, port: int = MONITOR, host: str = "10.0.0.7") -> tuple[int, str]:
        """Return the status and the body of a response. `host` is for the header `Host`."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
            connection.sock = self.netns.connect("127.0.0.1", port, 10)
            connection.request("GET", path, headers={"Host": host})
            reply = connection.getresponse()
            return reply.status, reply.read().decode()

    def wait_for(self, server: Gate, condition: Callable[[], bool], timeout: float = 40) -> None:
        """Wait until a condition is true. Until then, a refused connection is not an error."""
        end = time.monotonic() + timeout
        while server.running() and time.monotonic() < end:
            with contextlib.suppress(ConnectionError, http.client.HTTPException):
                if condition():
                    return
            time.sleep(0.02)
        raise AssertionError(f"not true within {timeout} s: {server.stdout}{server.stderr}")
