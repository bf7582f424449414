"""InfluxDB 1.6, Debian's version.

    with InfluxDB() as server:
        server.works()                          # True if the server accepts a write

With `certificate=`, clients must use TLS. With `logins=True`, they must log in.
"""

import shutil
import ssl
import tempfile
import urllib.request
from pathlib import Path
from typing import TYPE_CHECKING

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need

if TYPE_CHECKING:
    from types import TracebackType

    from harness.tls import Certificate


class InfluxDB(Daemon):
    """A server at `address`."""

    def __init__(self, certificate: Certificate | None = None, *, logins: bool = False) -> None:
        self.address = f"127.0.0.1:{free_port()}"
        self._scheme = "http" if certificate is None else "https"
        self._folder = Path(tempfile.mkdtemp(prefix="test-influxdb-"))
        secure = ""
        if certificate is not None:
            secure = f"""
                https-enabled = true
                https-certificate = "{certificate.chain}"
                https-private-key = "{certificate.key}"
            """
        settings = self._folder / "influxdb.conf"
        settings.write_text(f"""
            reporting-disabled = true
            bind-address = "127.0.0.1:{free_port()}"
            [meta]
                dir = "{self._folder}/meta"
            [data]
                dir = "{self._folder}/data"
                wal-dir = "{self._folder}/wal"
            [http]
                bind-address = "{self.address}"
                auth-enabled = {str(logins).lower()}
                {secure}
        """)
        super().__init__(need("influxd", "influxdb"), "run", "-config", str(settings))

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        super().__exit__(kind, error, traceback)
        shutil.rmtree(self._folder)

    def works(self) -> bool:
        """Return True if the server creates a database and accepts a point."""
        try:
            self._post("query?q=CREATE+DATABASE+shop")
            self._post("write?db=shop", b"orders value=1")
        except OSError:
            return False
        return True

    def create_user(self, user: str, password: str) -> None:
        """Create a user without any permission. The server requires an administrator first."""
        admin = "CREATE+USER+root+WITH+PASSWORD+'root'+WITH+ALL+PRIVILEGES"
        self._post(f"query?q={admin}")
        self._post(f"query?u=root&p=root&q=CREATE+USER+{user}+WITH+PASSWORD+'{password}'")

    def _post(self, path: str, data: bytes = b"") -> None:
        # This client only writes. The tests of the probe check the certificate.
        context = ssl._create_unverified_context() if self._scheme == "https" else None
        url = f"{self._scheme}://{self.address}/{path}"
        with urllib.request.urlopen(url, data, timeout=5, context=context) as response:
            # InfluxDB sends the status before it runs a query. Only the body shows the end.
            response.read()
