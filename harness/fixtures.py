"""Pytest fixtures for the test helpers. `tests/conftest.py` loads them for every test.

| fixture     | returns                                                                        |
|-------------|--------------------------------------------------------------------------------|
| `ask`       | a function that makes one attempt on a target and returns the verdict          |
| `enter`     | a function that enters a context manager until the test ends                   |
| `gate`      | a function like `process.Gate(...)`; the gate ends with the test               |
| `names`     | a `ScriptedDNS` without any names                                              |
| `web`       | a `ScriptedHTTP` without any answers                                           |
| `authority` | an `Authority`, shared by all tests of a process                               |
| `one_root`  | nothing; OpenSSL trusts only the `authority`, and not the system's authorities |
| `netns`     | a network namespace with 10.53.0.2 and fd00:53::2, besides 127.0.0.1           |
| `now`       | the value of `time.time()`, which then stays the same                          |
| `folder`    | a folder with a short name, because a Unix socket's path has at most 107 bytes |
"""

import contextlib
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Protocol

import pytest

from harness.attempts import Ask, probe
from harness.http_servers import ScriptedHTTP
from harness.names import ScriptedDNS
from harness.netns import NetworkNamespace
from harness.process import Gate
from harness.tls import Authority
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Shared


class Enter(Protocol):
    """The type of the function that the fixture `enter` returns."""

    def __call__[T](self, manager: AbstractContextManager[T], /) -> T:
        """Enter a context manager, and leave it when the test ends."""
        ...


@pytest.fixture
def enter() -> Iterator[Enter]:
    """Return a function that enters a context manager until the test ends."""
    with contextlib.ExitStack() as stack:
        yield stack.enter_context


@pytest.fixture
def ask() -> Ask:
    """Return a function that makes one attempt on a target."""
    names = Shared()

    def attempt(text: str, timeout: float = 5.0) -> Verdict:
        return probe(text, names, timeout)

    return attempt


@pytest.fixture
def gate(enter: Enter) -> Callable[..., Gate]:
    """Return a function that starts the gate. The function takes the same arguments as `Gate`."""

    def start(*arguments: str, **options: object) -> Gate:
        return enter(Gate(*arguments, **options))  # type: ignore[arg-type]

    return start


@pytest.fixture
def names() -> Iterator[ScriptedDNS]:
    """Return a scripted DNS server without any names."""
    with ScriptedDNS() as server:
        yield server


@pytest.fixture
def web() -> Iterator[ScriptedHTTP]:
    """Return a scripted HTTP server without any answers."""
    with ScriptedHTTP() as server:
        yield server


@pytest.fixture(scope="session")
def authority() -> Iterator[Authority]:
    """Return a certificate authority that all tests of this process share."""
    with Authority() as authority:
        yield authority


@pytest.fixture
def one_root(authority: Authority, monkeypatch: pytest.MonkeyPatch) -> None:
    """Let OpenSSL read a single root certificate.

    On a busy machine, reading all of the system's may take longer than a short attempt.
    """
    monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))


@pytest.fixture
def netns() -> Iterator[NetworkNamespace]:
    """Return a private network for this test."""
    with NetworkNamespace("10.53.0.2", "fd00:53::2") as netns:
        yield netns


@pytest.fixture
def folder() -> Iterator[Path]:
    """Return a folder whose path is short enough for Unix sockets."""
    with tempfile.TemporaryDirectory(prefix="test-") as path:
        yield Path(path)


@pytest.fixture
def now(monkeypatch: pytest.MonkeyPatch) -> float:
    """Stop `time.time()` at a whole second, and return its value."""
    stopped = float(int(time.time()))
    monkeypatch.setattr(time, "time", lambda: stopped)
    return stopped
