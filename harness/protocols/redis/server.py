"""Redis, Valkey, sentinels and clusters as ordinary processes on loopback.

    with Redis("--requirepass", "pw") as redis:
        redis.port, redis.place          # 127.0.0.1:PORT
        redis.client().set("a", "b")     # redis-py without retries
        redis.kill(); redis.start()

| server                      | is                                                                |
|-----------------------------|-------------------------------------------------------------------|
| `Redis(*options)`           | Debian's redis-server, which keeps its data after `stop`          |
| `Valkey(*options)`          | valkey-server from a chroot with a newer Debian                   |
| `Sentinel(master, quorum)`  | redis-sentinel, which watches `master` as `mymaster`              |
| `ValkeySentinel(master)`    | the same from Valkey                                              |
| `cluster(count)`            | nodes that know each other and have no slots yet                  |
"""

import contextlib
import shutil
import signal
import tempfile
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Self

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import Wrapper, need, need_root
from tools.servers import chroot

if TYPE_CHECKING:
    from types import TracebackType

NAME = "mymaster"


class Redis:
    """A Redis server. Its data is in `folder`."""

    def __init__(self, *options: str, port: int = 0, inside: tuple[Wrapper, ...] = ()) -> None:
        self.port = port or free_port()
        self._options = options
        self._inside = inside

    def _root(self) -> Path:
        return Path("/")

    def _argv(self) -> list[str]:
        return [need("redis-server", "redis-server")]

    def __enter__(self) -> Self:
        root = self._root()
        self.folder = Path(tempfile.mkdtemp(prefix="test-redis-", dir=root / "tmp"))
        own = Path("/") / self.folder.relative_to(root)
        settings = [
            "--port",
            str(self.port),
            "--bind",
            "127.0.0.1",
            "--dir",
            str(own),
            "--save",
            "",
        ]
        self.daemon = Daemon(*self._argv(), *settings, *self._options, inside=self._inside)
        self.daemon.__enter__()
        self._started()
        return self

    def _started(self) -> None:
        self.daemon.wait_until(lambda: "eady to accept connections" in self.daemon.log)

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.daemon.stop(signal.SIGKILL)
        self.daemon.__exit__(kind, error, traceback)
        shutil.rmtree(self.folder, ignore_errors=True)

    @property
    def place(self) -> str:
        return f"127.0.0.1:{self.port}"

    @property
    def log(self) -> str:
        return self.daemon.log

    def client(self, password: str | None = None, user: str | None = None) -> redis.Redis:
        """Return a client of redis-py that does not retry."""
        return redis.Redis(
            "127.0.0.1",
            self.port,
            username=user,
            password=password,
            socket_timeout=5,
            retry=Retry(NoBackoff(), 0),
            decode_responses=True,
        )

    def tell(self, *words: str | int, password: str | None = None) -> object:
        """Run a command as the administrator, and return the reply."""
        with self.client(password) as client:
            reply: object = client.execute_command(*words)
        return reply

    def start(self) -> None:
        """Start the server again without waiting until it is ready."""
        self.daemon.start()

    def stop(self) -> None:
        """Stop the server with SIGTERM.

        If the server's settings require it, the server saves its data first.
        """
        self.daemon.stop()

    def kill(self) -> None:
        """Kill the server with SIGKILL."""
        self.daemon.stop(signal.SIGKILL)


class Valkey(Redis):
    """A Valkey server, which runs in a chroot with a newer Debian."""

    def _root(self) -> Path:
        need_root("chroot")
        if not (chroot.SID.folder / "usr/bin/valkey-server").exists():
            pytest.skip("needs valkey-server (python -m tools.install services)")
        return chroot.SID.folder

    def _argv(self) -> list[str]:
        return [need("chroot", "coreutils"), str(chroot.SID.folder), "/usr/bin/valkey-server"]


class Sentinel(Redis):
    """A sentinel that watches one primary, which it knows as `NAME`.

    After half a second without a reply, it reports the primary as down.
    """

    def __init__(self, master: Redis, quorum: int = 1, *settings: str, port: int = 0) -> None:
        super().__init__(port=port)
        self._master = master
        self._quorum = quorum
        self._settings = settings

    def __enter__(self) -> Self:
        root = self._root()
        self.folder = Path(tempfile.mkdtemp(prefix="test-sentinel-", dir=root / "tmp"))
        own = Path("/") / self.folder.relative_to(root)
        conf = self.folder / "sentinel.conf"
        lines = (
            f"port {self.port}",
            "bind 127.0.0.1",
            f"dir {own}",
            f"sentinel monitor {NAME} 127.0.0.1 {self._master.port} {self._quorum}",
            f"sentinel down-after-milliseconds {NAME} 500",
            f"sentinel failover-timeout {NAME} 3000",
            *self._settings,
        )
        conf.write_text("\n".join(lines) + "\n")
        self.daemon = Daemon(*self._argv(), str(own / conf.name), "--sentinel")
        self.daemon.__enter__()
        self.daemon.wait_until(lambda: "+monitor master" in self.daemon.log)
        return self


class ValkeySentinel(Sentinel, Valkey):
    """Valkey's sentinel."""


@contextlib.contextmanager
def cluster(count: int = 3) -> Iterator[list[Redis]]:
    """Start the nodes of a cluster. The nodes know each other, but have no slots yet."""
    with contextlib.ExitStack() as stack:
        nodes = []
        for _ in range(count):
            options = ("--cluster-enabled", "yes", "--cluster-node-timeout", "1000")
            bus = ("--cluster-port", str(free_port()), "--cluster-config-file", "nodes.conf")
            nodes.append(stack.enter_context(Redis(*options, *bus)))
        first, *others = nodes
        for other in others:
            port = other.client().config_get("cluster-port")["cluster-port"]
            first.tell("CLUSTER", "MEET", "127.0.0.1", other.port, str(port))
        for node in nodes:
            node.daemon.wait_until(partial(_knows, node, count))
        yield nodes


def _knows(node: Redis, count: int) -> bool:
    return f"cluster_known_nodes:{count}" in str(node.tell("CLUSTER", "INFO"))
