"""Reach a cluster through one `kubectl proxy`, which brings the user's credentials with it.

kubectl knows every kind of kubeconfig. But each run of it calls the login program again, and
`aws eks get-token` alone takes about a second. The proxy logs in once, and renews its token itself.

The proxy gives the user's access to anybody who can connect to it. So it listens on a Unix socket
in a private folder. Python has no such sockets on Windows. There, it listens on the loopback
interface, and serves only a random path. Other users cannot read a command line on Windows.
"""

import json
import os
import secrets
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from http.client import HTTPConnection, HTTPResponse
from pathlib import Path
from typing import IO

from service_precheck.core.errors import UsageError, invalid
from service_precheck.kubernetes.kinds import is_namespace
from service_precheck.kubernetes.locate import ACCOUNT
from service_precheck.kubernetes.masking import without_values
from service_precheck.kubernetes.objects import part, parts, text
from service_precheck.system.cleanup import registry

HAS_UNIX_SOCKETS = sys.platform != "win32"
# The path of a socket has at most 104 bytes on macOS.
_MAX_FOLDER_BYTES = 75
_READY = "Starting to serve on "
_PR_SET_PDEATHSIG = 1


@dataclass(frozen=True)
class Proxy:
    """A running proxy. Threads may share it.

    namespace: the one that kubectl would use by default.
    address: the path of its socket, or its port.
    """

    namespace: str
    address: str | int
    prefix: str = ""

    @contextmanager
    def get(self, path: str, timeout: float | None) -> Iterator[HTTPResponse]:
        """Yield the response for a path of the API. Raises OSError and HTTPException."""
        connection = HTTPConnection("localhost", timeout=timeout)
        try:
            if sys.platform != "win32" and isinstance(self.address, str):
                connection.sock = socket.socket(socket.AF_UNIX)
                connection.sock.settimeout(timeout)
                connection.sock.connect(self.address)
            else:
                connection.sock = socket.create_connection(
                    ("127.0.0.1", int(self.address)), timeout
                )
            connection.request("GET", self.prefix + path)
            with connection.getresponse() as response:
                yield response
        finally:
            connection.close()


@dataclass(frozen=True)
class _Context:
    """The parts of a kubeconfig that the proxy does not apply on its own."""

    server: str = ""
    namespace: str = ""
    has_login_program: bool = False

    @property
    def has_server_path(self) -> bool:
        """True if a path follows the server's host. The scheme is optional."""
        address = self.server.split("://")[-1]
        return "/" in address.rstrip("/")


@contextmanager
def running_proxy(options: Sequence[str]) -> Iterator[Proxy]:
    """Run a proxy with options such as `--context=staging`. Raises UsageError."""
    kubectl = _find_kubectl()
    with ExitStack() as stack:
        try:
            context = _read_context(kubectl, options)
            folder = stack.enter_context(_private_folder())
            words = [kubectl, "proxy", "--reject-methods=^(POST|PUT|PATCH|DELETE)$", *options]
            if context.has_server_path:
                # Rancher serves each cluster under a path of its own.
                words.append("--append-server-path")
            path, prefix = str(Path(folder, "api")), ""
            if HAS_UNIX_SOCKETS:
                words.append(f"--unix-socket={path}")
            else:
                prefix = f"/{secrets.token_hex()}"
                words += ("--address=127.0.0.1", "--port=0", f"--api-prefix={prefix}/")
            log = stack.enter_context(Path(folder, "log").open("w+", errors="replace"))
            # In a terminal, a login may ask a question, or show a code for the browser.
            is_interactive = context.has_login_program and os.isatty(0)
            output = stack.enter_context(_started(words, log, is_interactive=is_interactive))
        except OSError as error:
            raise invalid(f"cannot run kubectl: {error.strerror}") from None
        ready = next((line for line in output if line.startswith(_READY)), None)
        if ready is None:
            raise _failure(log)
        address = path if HAS_UNIX_SOCKETS else int(ready.rpartition(":")[2])
        yield Proxy(context.namespace or _namespace_of_pod() or "default", address, prefix)


def _find_kubectl() -> str:
    """Return its path. Unlike Windows, never search the working directory. Raises UsageError."""
    for folder in filter(os.path.isabs, os.get_exec_path()):
        for name in ("kubectl", "kubectl.exe"):
            if path := shutil.which(os.path.join(folder, name)):
                return path
    raise invalid("cannot find kubectl", "install it, and put it on the PATH")


def _read_context(kubectl: str, options: Sequence[str]) -> _Context:
    """Return the context that kubectl uses. A pod may have none. This needs no login."""
    words = [kubectl, "config", "view", "--minify", "--output=json", *options]
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    try:
        config = json.loads(done.stdout)
        (cluster,), (context,) = parts(config, "clusters"), parts(config, "contexts")
    except ValueError:
        return _Context()
    has_program = any(part(user, "user", "exec") for user in parts(config, "users"))
    namespace = text(context, "context", "namespace")
    if namespace and not is_namespace(namespace):
        raise invalid("the namespace of kubectl's context is invalid", "correct the kubeconfig")
    return _Context(text(cluster, "cluster", "server"), namespace, has_program)


def _namespace_of_pod() -> str:
    """Return the namespace that kubectl uses in a pod, or "" elsewhere."""
    if "KUBERNETES_SERVICE_HOST" not in os.environ or not Path(ACCOUNT, "token").exists():
        return ""
    with suppress(OSError):
        return os.environ.get("POD_NAMESPACE") or Path(ACCOUNT, "namespace").read_text().strip()
    return ""


def _private_folder() -> tempfile.TemporaryDirectory[str]:
    """Return a new folder that only this user can enter. Raises UsageError."""
    try:
        is_too_long = HAS_UNIX_SOCKETS and len(tempfile.gettempdirb()) > _MAX_FOLDER_BYTES
        parent = "/tmp" if is_too_long else None
        return tempfile.TemporaryDirectory("", "precheck-", parent, ignore_cleanup_errors=True)
    except OSError:
        problem = "cannot create a temporary folder for kubectl's socket"
        raise invalid(problem, "set TMPDIR to a writable folder, such as /dev/shm") from None


@contextmanager
def _started(words: list[str], log: IO[str], *, is_interactive: bool) -> Iterator[IO[str]]:
    """Run a program until the block ends, or this process does. Yield its output.

    kubectl may be a script that starts the real one, so we end a whole process group. But only our
    own group can read from the terminal.
    """
    process = subprocess.Popen(
        words,
        stdin=None if is_interactive else subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=None if is_interactive else log,
        encoding="utf-8",
        errors="replace",
        process_group=None if is_interactive or sys.platform == "win32" else 0,
        preexec_fn=_death_signal(),  # noqa: PLW1509 it only calls prctl
    )

    def kill() -> None:
        if sys.platform != "win32":
            with suppress(OSError):
                os.killpg(process.pid, signal.SIGKILL)
        process.kill()

    with process:
        # After a signal, this also ends the requests that threads wait for.
        registry.commands[process.pid] = kill
        try:
            assert process.stdout
            yield process.stdout
        finally:
            del registry.commands[process.pid]
            kill()


def _death_signal() -> partial[object] | None:
    """Return a function after which Linux kills a process with its parent. See prctl(2)."""
    if sys.platform != "linux":
        return None
    import ctypes  # noqa: PLC0415 only Linux needs it

    return partial(ctypes.CDLL(None).prctl, _PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))


def _failure(log: IO[str]) -> UsageError:
    log.seek(0)
    # kubectl's own message follows the lines that its libraries log.
    *_, message = "it has ended", *log.read().strip().splitlines()
    return invalid(f"kubectl failed: {without_values(message)}", "check that kubectl proxy works")
