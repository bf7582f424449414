"""Tests of a service, with a fixture that waits until the service is ready.

The fixture starts a web server on a free port. Instead of sleeping for a fixed time, it waits until
the page loads. If the page never loads, the test fails with the reason.
"""

from __future__ import annotations

import socket
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest

from service_precheck import WaitTimeout, wait


def free_port() -> int:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        port: int = listener.getsockname()[1]
        return port


@pytest.fixture
def shop(tmp_path: Path) -> Iterator[str]:
    """Return the URL of a web server that is ready."""
    (tmp_path / "health").write_text("ok")
    port = free_port()
    command = [sys.executable, "-m", "http.server", str(port), "--bind", "127.0.0.1"]
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.DEVNULL) as server:
        try:
            wait(f"http://127.0.0.1:{port}/health#contains=ok", timeout=30)
            yield f"http://127.0.0.1:{port}"
        finally:
            server.terminate()


def test_shop_is_healthy(shop: str) -> None:
    """The web server is ready when this test starts."""
    with urllib.request.urlopen(f"{shop}/health") as response:
        assert response.read() == b"ok"


def test_error_has_the_reason() -> None:
    """If a service never becomes ready, the error message contains the reason."""
    with pytest.raises(WaitTimeout, match=r"refused the connection \[refused\]"):
        wait(f"127.0.0.1:{free_port()}", timeout=0.5)
