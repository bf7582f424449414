"""`Firebird()`: a real server with the database `shop`, which has the table `orders`."""

import os
import subprocess
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Self

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need

PASSWORD = "canary-Fb-7261"


class Firebird:
    """The user `app` owns the database. The user `guest` has the same password, but no rights."""

    def __enter__(self) -> Self:
        program = need("firebird", "firebird3.0-server")
        self.port = free_port()
        with ExitStack() as stack:
            self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="test-")))
            self._env = {"FIREBIRD": str(self.folder), "FIREBIRD_LOCK": str(self.folder)}
            self._install()
            self.daemon = stack.enter_context(Daemon(program, env=self._env))
            self.daemon.wait_until(self.works)
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def _install(self) -> None:
        (installed,) = Path("/usr/lib").glob("*/firebird/3.0")
        for name in ("plugins", "intl", "firebird.msg"):
            (self.folder / name).symlink_to(installed / name)
        (self.folder / "firebird.conf").write_text(
            f"RemoteBindAddress = 127.0.0.1\nRemoteServicePort = {self.port}\n"
            f"SecurityDatabase = {self.folder}/security.fdb\n"
        )
        (self.folder / "databases.conf").write_text(f"shop = {self.folder}/shop.fdb\n")
        users = "".join(f"CREATE USER {name} PASSWORD '{PASSWORD}';" for name in ("app", "guest"))
        for user, script in (
            ("sysdba", f"CREATE DATABASE '{self.folder}/security.fdb'; {users}"),
            ("app", "CREATE DATABASE 'shop'; CREATE TABLE orders (id INT);"),
        ):
            done = self._isql(script, "-user", user)
            assert done.returncode == 0, done.stderr

    def _isql(self, script: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [need("isql-fb", "firebird3.0-utils"), "-quiet", "-bail", *arguments],
            input=f"{script}\nCOMMIT;\n",
            env=os.environ | self._env,
            capture_output=True,
            text=True,
            timeout=30,
        )

    def url(self, user: str = "app", password: str = PASSWORD, database: str = "shop") -> str:
        """Return a target."""
        return f"firebird://{user}:{password}@127.0.0.1:{self.port}/{database}"

    def works(
        self,
        script: str = "SELECT * FROM orders;",
        user: str = "app",
        password: str = PASSWORD,
        database: str = "shop",
    ) -> bool:
        """Return True if Firebird's own client can run and commit a script."""
        place = f"127.0.0.1/{self.port}:{database}"
        done = self._isql(script, "-user", user, "-password", password, place)
        return done.returncode == 0 and not done.stderr
