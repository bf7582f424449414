"""Runs Debian's MariaDB with its own data, tuned to start fast.

    with MariaDB() as db:
        db.sql("CREATE DATABASE shop")              # as root, through the socket
        db.port, db.socket, db.log

`stop()` and `kill()` (SIGKILL) end the server. `start()` starts it again and waits until it accepts
a login; `launch()` does not wait. The options are those of mariadbd, and a later one overrides an
earlier one. Root has no password unless a test sets one.
"""

import contextlib
import os
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self, cast

import pymysql

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import Wrapper, need

if TYPE_CHECKING:
    from types import TracebackType

QUICK = (
    "--skip-log-bin",
    "--innodb-buffer-pool-size=8M",
    "--innodb-log-file-size=4M",
    "--innodb-flush-log-at-trx-commit=0",
    "--key-buffer-size=16K",
    "--aria-pagecache-buffer-size=128K",
)
Row = tuple[Any, ...]


def unprivileged() -> list[str]:
    """Return the first part of a command line that runs a server as the user `nobody`.

    The server's own command line follows. If the tests do not run as root, return an empty list.
    """
    if os.geteuid() != 0:
        return []
    return ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig", "KILL"]


class MariaDB:
    """A MariaDB server. See the module's docstring."""

    program, package = "mariadbd", "mariadb-server"

    def __init__(
        self, *options: str, host: str = "127.0.0.1", inside: Sequence[Wrapper] = ()
    ) -> None:
        self.host = host
        self._options = options
        self._inside = inside

    def __enter__(self) -> Self:
        self.port = free_port()
        self.folder = self._make_folder()
        try:
            self._install()
            self._daemon = Daemon(*self._argv(), inside=self._inside).__enter__()
        except BaseException:
            shutil.rmtree(self.folder)
            raise
        try:
            self.wait()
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
        # The data is temporary, so do not wait for an orderly stop.
        self._daemon.stop(signal.SIGKILL)
        self._daemon.__exit__(kind, error, traceback)
        shutil.rmtree(self.folder)

    def _make_folder(self) -> Path:
        return Path(tempfile.mkdtemp(prefix="test-my-"))

    def _install(self) -> None:
        need(self.program, self.package)
        self.folder.chmod(0o755)
        (self.folder / "data").mkdir()
        (self.folder / "tmp").mkdir()
        if os.geteuid() == 0:
            for subfolder in ("", "data", "tmp"):
                shutil.chown(self.folder / subfolder, "nobody", "nogroup")
        install = need("mariadb-install-db", self.package)
        done = subprocess.run(
            [
                *unprivileged(),
                *(install, "--no-defaults", f"--datadir={self.folder}/data", "--skip-test-db"),
                *("--auth-root-authentication-method=normal", *QUICK[1:4]),
                # When a server starts, it deletes the temporary tables in its folder. In /tmp,
                # these might belong to other servers.
                f"--tmpdir={self.folder}/tmp",
            ],
            capture_output=True,
            text=True,
            stdin=subprocess.DEVNULL,
        )
        assert done.returncode == 0, done.stdout + done.stderr

    def _argv(self) -> list[str]:
        own = str(self.folder)
        return [
            *unprivileged(),
            *(need(self.program, self.package), "--no-defaults", f"--datadir={own}/data"),
            *(f"--tmpdir={own}/tmp", f"--socket={own}/s", f"--pid-file={own}/pid"),
            *(f"--port={self.port}", f"--bind-address={self.host}", *QUICK, *self._options),
        ]

    @property
    def socket(self) -> str:
        """The path of the Unix socket."""
        return f"{self.folder}/s"

    @property
    def place(self) -> str:
        """The server's address as `host:port`."""
        return f"{self.host}:{self.port}"

    @property
    def log(self) -> str:
        """Everything that the server has logged."""
        return self._daemon.log

    @property
    def daemon(self) -> Daemon:
        """The server's process."""
        return self._daemon

    def restart_with(self, *options: str) -> None:
        """Stop the server, and start it with the same data and these further options."""
        self.stop()
        self._daemon.__exit__(None, None, None)
        self._options += options
        self._daemon = Daemon(*self._argv(), inside=self._inside).__enter__()
        self.wait()

    def wait(self) -> None:
        """Wait until the server accepts a login through its socket."""
        self._daemon.wait_until(self._answers)

    def _answers(self) -> bool:
        with contextlib.suppress(pymysql.MySQLError, OSError):
            self.connect().close()
            return True
        return False

    def launch(self, *options: str) -> None:
        """Start the server again, with these additional options, and do not wait for it."""
        self._daemon.argv = (*self._argv(), *options)
        self._daemon.start()

    def start(self, *options: str) -> None:
        """Start the server again, with these additional options, and wait until it accepts a
        login."""
        self.launch(*options)
        self.wait()

    def stop(self) -> None:
        """Shut the server down."""
        self._daemon.stop()

    def kill(self) -> None:
        """Kill the server with SIGKILL, and wait until its process is gone."""
        self._daemon.stop(signal.SIGKILL)

    def connect(self, **more: Any) -> pymysql.Connection[Any]:  # noqa: ANN401 the driver's own
        """Return a PyMySQL connection.

        By default, PyMySQL logs in as root through the Unix socket. The arguments in `more`
        override this.
        """
        arguments: dict[str, Any] = {
            "user": "root",
            "ssl_disabled": True,
            "connect_timeout": 10,
            "read_timeout": 30,
        }
        if "host" in more:
            return pymysql.connect(**(arguments | more))
        connection: Any = pymysql.connect(**(arguments | more), defer_connect=True)
        # If PyMySQL cannot connect, it does not close its socket. So this code opens the socket
        # itself.
        sock = socket.socket(socket.AF_UNIX)
        try:
            sock.connect(self.socket)
        except OSError:
            sock.close()
            raise
        connection._secure = True
        connection.connect(sock)
        return cast("pymysql.Connection[Any]", connection)

    def sql(self, *statements: str) -> list[Row]:
        """Execute statements as root. Return the rows of the last statement."""
        with self.connect(autocommit=True) as connection, connection.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement)
            return list(cursor.fetchall())

    def replicate(self, source: MariaDB) -> None:
        """Make this server a replica of `source`.

        Both servers need the option `--log-bin` and a `--server-id` of their own.
        """
        source.sql(
            "CREATE USER IF NOT EXISTS copy@'%' IDENTIFIED BY 'copy-17'",
            "GRANT REPLICATION SLAVE ON *.* TO copy@'%'",
        )
        self.sql(
            f"CHANGE MASTER TO MASTER_HOST='{source.host}', MASTER_PORT={source.port}, "
            "MASTER_USER='copy', MASTER_PASSWORD='copy-17', MASTER_CONNECT_RETRY=1",
            "START SLAVE",
        )

    def record(self, statement: str) -> dict[str, Any]:
        """Execute a statement as root.

        Return the first row as a dictionary that maps column names to values.
        """
        with self.connect(cursorclass=pymysql.cursors.DictCursor) as connection:
            with connection.cursor() as cursor:
                cursor.execute(statement)
                return dict(cursor.fetchone() or {})

    def status(self, *names: str) -> dict[str, str]:
        """Return the server's status variables with these names."""
        listed = ", ".join(f"'{name}'" for name in names)
        return dict(self.sql(f"SHOW GLOBAL STATUS WHERE Variable_name IN ({listed})"))

    @property
    def version(self) -> str:
        """Return the name and version of the product, in the format of `TESTED_SERVERS`."""
        return f"MariaDB {self.sql('SELECT @@version')[0][0].partition('-')[0]}"
