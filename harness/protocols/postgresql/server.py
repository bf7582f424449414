"""Runs Debian's PostgreSQL with its own data, port and Unix socket.

    with PostgreSQL() as primary, primary.standby() as standby:
        primary.sql("CREATE TABLE t AS SELECT 1")
        standby.wait_until(lambda: standby.sql("SELECT count(*) FROM t") == [(1,)])

`sql` runs statements as the superuser, through the socket. `crash` ends the server like a power
cut, and `start` starts it again. The server runs as `nobody` if the tests run as root.
"""

import contextlib
import os
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

import psycopg
import pytest

from harness.daemon import Daemon
from harness.ports import free_port

if TYPE_CHECKING:
    from types import TracebackType

    from harness.process import Wrapper
    from harness.tls import Authority, Certificate

NOBODY = 65534
HBA = (
    "local all postgres trust",
    "local all all scram-sha-256",
    "local replication all trust",
    "host all all 127.0.0.1/32 scram-sha-256",
)
# These settings make the server start fast and use little memory. Its data need not survive a crash
# of the machine.
SETTINGS = (
    "fsync = off",
    "shared_buffers = 16MB",
    "max_connections = 20",
    "superuser_reserved_connections = 3",
    "max_wal_senders = 3",
    "log_min_messages = info",
    "timezone = UTC",
    "log_timezone = UTC",
)


def program(name: str) -> str:
    """Return the path of one of PostgreSQL's programs.

    It belongs to the newest version that is installed.
    """
    versions = sorted(
        Path("/usr/lib/postgresql").glob("*"), key=lambda path: float(path.name), reverse=True
    )
    found = next((path / "bin" / name for path in versions if (path / "bin" / name).exists()), None)
    found = found or (Path(other) if (other := shutil.which(name)) else None)
    if found is None:
        pytest.skip(f"needs {name} (Debian package postgresql)")
    return str(found)


def unprivileged() -> list[str]:
    """Return the first part of a command line that runs a program as an unprivileged user.

    The program's own command line follows. If the tests do not run as root, return an empty list.
    """
    if os.geteuid() != 0:
        return []
    ids = (f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups")
    return ["setpriv", *ids, "--pdeathsig", "KILL"]


def hand_over(*paths: Path) -> None:
    """Make these files belong to the user that runs the servers."""
    if os.geteuid() == 0:
        for path in paths:
            os.chown(path, NOBODY, NOBODY)


class PostgreSQL:
    """A PostgreSQL server. `settings` are lines of postgresql.conf, and `hba` those of pg_hba.conf.

    With an `authority`, the server has TLS and accepts client certificates from it. With an
    `origin`, it is a standby of that server. By default, the `with` block starts when the server
    answers queries. With `awaited=False`, it starts as soon as the port is open.
    """

    def __init__(
        self,
        *settings: str,
        hba: Sequence[str] = HBA,
        authority: Authority | None = None,
        origin: PostgreSQL | None = None,
        awaited: bool = True,
        inside: Sequence[Wrapper] = (),
        port: int = 0,
        certificate: Certificate | None = None,
    ) -> None:
        self.port = port
        self._certificate = certificate
        self._settings = settings
        self._hba = hba
        self._authority = authority
        self._origin = origin
        self._awaited = awaited
        self._inside = inside

    def __enter__(self) -> Self:
        self.port = self.port or free_port()
        self.folder = Path(tempfile.mkdtemp(prefix="test-pg-"))
        self.data = self.folder / "data"
        try:
            self._install()
        except BaseException:
            shutil.rmtree(self.folder)
            raise
        words = (*unprivileged(), program("postgres"), "-D", str(self.data))
        self._daemon = Daemon(*words, inside=self._inside)
        self._daemon.__enter__()
        try:
            self.wait_until(self.answers if self._awaited else self.listens)
        except BaseException:
            self.__exit__(None, None, None)
            raise
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.stop()
        self._daemon.__exit__(kind, error, traceback)
        shutil.rmtree(self.folder)

    def _install(self) -> None:
        hand_over(self.folder)
        if self._origin is None:
            self._run("initdb", "--no-sync", "-U", "postgres", "-A", "trust", "-E", "UTF8")
        else:
            place = ("-h", str(self._origin.folder), "-p", str(self._origin.port))
            self._run("pg_basebackup", *place, "-U", "postgres", "-R", "--checkpoint=fast", "-N")
        (self.data / "pg_hba.conf").write_text("\n".join((*self._hba, "")))
        own = (
            f"port = {self.port}",
            "listen_addresses = '127.0.0.1'",
            f"unix_socket_directories = '{self.folder}'",
        )
        self.configure(*SETTINGS, *own, *self._settings)
        if self._authority is not None:
            self._secure(self._authority)

    def _secure(self, authority: Authority) -> None:
        made = self._certificate or authority.issue()
        for source, name in (
            (made.chain, "server.crt"),
            (made.key, "server.key"),
            (authority.file, "root.crt"),
        ):
            copy = Path(shutil.copy(source, self.data / name))
            copy.chmod(0o600)
            hand_over(copy)
        self.configure("ssl = on", "ssl_ca_file = 'root.crt'")

    def _run(self, name: str, *arguments: str) -> None:
        done = subprocess.run(
            [*unprivileged(), program(name), *arguments, "-D", str(self.data)],
            capture_output=True,
            text=True,
            cwd=self.folder,
            env={"PATH": os.environ["PATH"], "LC_ALL": "C.UTF-8"},
        )
        assert done.returncode == 0, done.stdout + done.stderr

    @property
    def address(self) -> str:
        """The server's address as `host:port`."""
        return f"127.0.0.1:{self.port}"

    @property
    def path(self) -> Path:
        """The Unix socket."""
        return self.folder / f".s.PGSQL.{self.port}"

    @property
    def log(self) -> str:
        """Everything that the server has logged."""
        return self._daemon.log

    def logged(self, since: int) -> str:
        """Return the log after position `since`, without the lines about checkpoints."""
        lines = self.log[since:].splitlines()
        return "\n".join(line for line in lines if "checkpoint" not in line)

    def configure(self, *lines: str) -> None:
        """Add lines to postgresql.conf. They take effect when the server starts again."""
        with (self.data / "postgresql.conf").open("a") as file:
            file.write("\n".join((*lines, "")))

    def connect(self, user: str = "postgres", database: str = "postgres") -> psycopg.Connection:
        """Return a psycopg connection through the Unix socket."""
        return psycopg.connect(
            host=str(self.folder), port=self.port, user=user, dbname=database, autocommit=True
        )

    def sql(self, text: str, database: str = "postgres") -> list[tuple[Any, ...]]:
        """Run statements as the superuser. Return the rows of the last statement."""
        with self.connect(database=database) as connection:
            answer = connection.execute(text)
            return answer.fetchall() if answer.description else []

    def answers(self) -> bool:
        """Return True if the superuser can run a query with psycopg."""
        with contextlib.suppress(psycopg.OperationalError):
            return self.sql("SELECT 1") == [(1,)]
        return False

    def listens(self) -> bool:
        """Return True if the port is open."""
        with socket.socket() as poll:
            return poll.connect_ex(("127.0.0.1", self.port)) == 0

    def wait_until(self, condition: Callable[[], bool], timeout: float = 30.0) -> None:
        """Wait until a condition is true.

        Fail if the server ends first. See `Daemon.wait_until`.
        """
        self._daemon.wait_until(condition, timeout)

    def stop_accepting(self) -> None:
        """Start a shutdown that waits for current clients and rejects new ones."""
        assert self._daemon._popen is not None
        self._daemon._popen.terminate()

    def start(self) -> None:
        """Start the server again, and do not wait for it."""
        self._daemon.start()

    def stop(self, number: int = signal.SIGINT) -> None:
        """Shut the server down.

        SIGINT closes its clients' connections, and SIGTERM waits for them.
        """
        self._daemon.stop(number)

    def crash(self) -> None:
        """Kill all processes of the server at once."""
        self.pause()
        self._signal_children(signal.SIGKILL)
        self._daemon.stop(signal.SIGKILL)

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Make the server hang. Unlike with `pause`, its open connections also hang."""
        self.pause()
        self._signal_children(signal.SIGSTOP)
        try:
            yield
        finally:
            self._signal_children(signal.SIGCONT)
            self.resume()

    def _signal_children(self, number: int) -> None:
        # Each child has a process group of its own.
        popen = self._daemon._popen
        assert popen is not None
        for child in Path(f"/proc/{popen.pid}/task/{popen.pid}/children").read_text().split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(child), number)

    def pause(self) -> None:
        """Make the server hang. The kernel still accepts connections on its port."""
        self._daemon.signal(signal.SIGSTOP)

    def resume(self) -> None:
        """Let the server continue."""
        self._daemon.resume()

    def standby(self, *settings: str, awaited: bool = True) -> PostgreSQL:
        """Return a hot standby that replicates from this server."""
        return PostgreSQL(*settings, hba=self._hba, origin=self, awaited=awaited)


def works(place: str, *statements: str, timeout: int = 5) -> bool:
    """Return True if an application that uses psycopg can log in and execute these statements.

    The default is `SELECT 1`.
    """
    try:
        with psycopg.connect(place, connect_timeout=timeout) as connection:
            for statement in statements or ("SELECT 1",):
                connection.execute(statement)
    except psycopg.Error:
        return False
    return True
