"""Runs MySQL 9 from Debian's unstable suite, which `tools.servers` installs into a folder.

`MySQL` has the same methods as `mariadb.MariaDB`. Creating the data takes three seconds, so each
test process does it only once, and copies the result for each server.
"""

import atexit
import getpass
import os
import shlex
import shutil
import subprocess
import tempfile
from functools import cache
from pathlib import Path

import pytest

from harness.process import need_root
from harness.protocols.mysql.mariadb import MariaDB
from tools.servers import chroot, conda

QUICK = (
    "--mysqlx=OFF",
    "--disable-log-bin",
    "--innodb-buffer-pool-size=16M",
    "--innodb-redo-log-capacity=8M",
    "--innodb-flush-log-at-trx-commit=0",
    "--performance-schema-max-table-instances=200",
    "--table-open-cache=64",
)


def _argv(*options: str) -> list[str]:
    return [
        *("chroot", str(chroot.SID.folder), "setpriv", "--reuid=mysql", "--regid=mysql"),
        *("--clear-groups", "--pdeathsig", "KILL", "/usr/sbin/mysqld", "--no-defaults", *options),
    ]


def _new_folder() -> Path:
    """Create a folder for a server. It is inside the chroot in which MySQL runs."""
    made = Path(tempfile.mkdtemp(prefix="test-my-", dir=chroot.SID.folder / "tmp"))
    made.chmod(0o755)
    return made


def _own(folder: Path) -> None:
    owner = (chroot.SID.folder / "var/lib/mysql").stat()
    for entry in (folder, *folder.rglob("*")):
        os.chown(entry, owner.st_uid, owner.st_gid)


@cache
def _template() -> Path:
    made = _new_folder()
    atexit.register(shutil.rmtree, made, ignore_errors=True)
    _own(made)
    inside = f"/tmp/{made.name}"
    argv = _argv("--initialize-insecure", f"--datadir={inside}/data", *QUICK)
    done = subprocess.run(argv, capture_output=True, text=True, stdin=subprocess.DEVNULL)
    assert done.returncode == 0, done.stdout + done.stderr
    # This file contains the server's UUID, which must be unique. If the file is missing, a server
    # creates a new one when it starts.
    (made / "data/auto.cnf").unlink()
    return made / "data"


class Hosts:
    """Make the /etc/hosts of an `Etc` visible in the chroot in which MySQL runs."""

    rank = 16
    new_pids = False

    @property
    def prefix(self) -> list[str]:
        """The first part of a command line that runs a server in this environment.

        The server's own command line follows.
        """
        file = chroot.SID.folder / "etc/hosts"
        file.touch()
        mount = f'mount --bind /etc/hosts {shlex.quote(str(file))} && exec "$@"'
        return ["unshare", "--mount", "--propagation", "private", "/bin/sh", "-c", mount, "sh"]


class MySQL(MariaDB):
    """A MySQL server. See the module's docstring."""

    def _make_folder(self) -> Path:
        need_root("changing the root")
        if not chroot.SID.folder.exists():
            pytest.skip("needs MySQL (python -m tools.install services)")
        return _new_folder()

    def _install(self) -> None:
        shutil.copytree(_template(), self.folder / "data", copy_function=shutil.copy)
        _own(self.folder)

    def _argv(self) -> list[str]:
        own = f"/tmp/{self.folder.name}"
        return _argv(
            *(f"--datadir={own}/data", f"--tmpdir={own}", f"--socket={own}/s"),
            *(f"--pid-file={own}/pid", f"--port={self.port}", f"--bind-address={self.host}"),
            *(*QUICK, *self._options),
        )

    def replicate(self, source: MariaDB) -> None:
        """Make this server a replica of `source`.

        Both servers need the option `--log-bin` and a `--server-id` of their own.
        """
        source.sql(
            "CREATE USER IF NOT EXISTS copy@'%' IDENTIFIED BY 'copy-17'",
            "GRANT REPLICATION SLAVE ON *.* TO copy@'%'",
        )
        self.sql(
            f"CHANGE REPLICATION SOURCE TO SOURCE_HOST='{source.host}', SOURCE_PORT={source.port}, "
            "SOURCE_USER='copy', SOURCE_PASSWORD='copy-17', SOURCE_CONNECT_RETRY=1, "
            "GET_SOURCE_PUBLIC_KEY=1",
            "START REPLICA",
        )

    @property
    def version(self) -> str:
        """Return the name and version of the product, in the format of `TESTED_SERVERS`."""
        return f"MySQL {self.sql('SELECT @@version')[0][0].partition('-')[0]}"


class MariaDB11(MariaDB):
    """MariaDB 11.8 from Debian 13. Unlike version 10, it generates a certificate for itself."""

    def _make_folder(self) -> Path:
        need_root("changing the root")
        if not chroot.MARIADB_11.folder.exists():
            pytest.skip("needs MariaDB 11 (python -m tools.install services)")
        return Path(tempfile.mkdtemp(prefix="test-my-", dir=chroot.MARIADB_11.folder / "tmp"))

    def _install(self) -> None:
        options = ("--skip-test-db", "--auth-root-authentication-method=normal", "--force")
        argv = self._command("/usr/bin/dash", "/usr/bin/mariadb-install-db", "--no-defaults")
        done = subprocess.run(
            [*argv, *options], capture_output=True, text=True, stdin=subprocess.DEVNULL
        )
        assert done.returncode == 0, done.stdout + done.stderr

    def _command(self, *program: str) -> list[str]:
        own = f"/tmp/{self.folder.name}"
        return [
            *("chroot", str(chroot.MARIADB_11.folder), *program),
            *(f"--datadir={own}/data", f"--tmpdir={own}", "--innodb-log-file-size=4M"),
        ]

    def _argv(self) -> list[str]:
        return [
            *self._command("/usr/sbin/mariadbd", "--no-defaults", "--user=root"),
            *(f"--socket=/tmp/{self.folder.name}/s", f"--port={self.port}"),
            *(f"--bind-address={self.host}", *self._options),
        ]


class MySQL8(MariaDB):
    """MySQL 8.0 from conda-forge. Unlike version 9, it has `mysql_native_password`."""

    def _make_folder(self) -> Path:
        if not conda.MYSQL_8.exists():
            pytest.skip("needs MySQL 8.0 (python -m tools.install services)")
        return super()._make_folder()

    def _install(self) -> None:
        argv = [*self._argv(), "--initialize-insecure"]
        done = subprocess.run(argv, capture_output=True, text=True, stdin=subprocess.DEVNULL)
        assert done.returncode == 0, done.stdout + done.stderr

    def _argv(self) -> list[str]:
        own = self.folder
        return [
            # Other users may not be able to read the cache with the program.
            *(str(conda.MYSQL_8), "--no-defaults", f"--user={getpass.getuser()}"),
            *(f"--datadir={own}/data", f"--tmpdir={own}", f"--socket={own}/s"),
            *(f"--pid-file={own}/pid", f"--port={self.port}", f"--bind-address={self.host}"),
            *(*QUICK, *self._options),
        ]
