"""Temporal's development server, which keeps its data in memory.

with Temporal() as server:
    server.cli("operator", "namespace", "create", "-n", "shop")     # Temporal's own client
"""

import subprocess
from typing import Self

import grpc

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need_cached

# Temporal creates its home folder if it can. Even root cannot create this one.
_NO_HOME = {"HOME": "/proc/no-home"}


class Temporal(Daemon):
    """A server at `address`."""

    def __init__(self) -> None:
        self._program = need_cached("temporal")
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        words = ["server", "start-dev", "--headless", "--log-level", "warn"]
        words += ["--ip", "127.0.0.1", "--port", str(self.port)]
        super().__init__(self._program, *words, env=_NO_HOME)

    def wait_serving(self) -> Self:
        """Wait until Temporal's own client can use the server, and the server has logged its
        start."""
        self.wait_until(self.works)
        self.wait_until(lambda: "Metrics:" in self.log)
        return self

    def works(self, namespace: str = "default") -> bool:
        """Return True if Temporal's own client finds a namespace."""
        return self.cli("operator", "namespace", "describe", "-n", namespace).returncode == 0

    def call(self, method: str, request: bytes) -> None:
        """Call a method with grpcio, which is quicker than `cli`.

        Raises grpc.RpcError if the call fails.
        """
        with grpc.insecure_channel(self.address) as channel:
            path = f"/temporal.api.workflowservice.v1.WorkflowService/{method}"
            channel.unary_unary(path)(request, timeout=30)

    def cli(self, *words: str) -> subprocess.CompletedProcess[str]:
        """Run Temporal's own client on this server."""
        return subprocess.run(
            [self._program, *words, "--address", self.address, "--command-timeout", "5s"],
            env=_NO_HOME,
            capture_output=True,
            text=True,
            timeout=60,
        )
