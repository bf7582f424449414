"""Start a store that is compatible with Amazon S3: MinIO or SeaweedFS.

    with MinIO() as store:
        store.client().make_bucket("uploads")       # `minio`, a maintained client, is the oracle
        store.place, store.version

`USER` and `PASSWORD` are the keys of the administrator. `works()` returns True if this user can
write to the bucket `uploads`.
"""

import io
import json
import re
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

import urllib3
from minio import Minio, S3Error

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need_cached

if TYPE_CHECKING:
    from types import TracebackType

    from harness.tls import Certificate

USER, PASSWORD = "admin", "s3cret-word"


class Store(Daemon):
    """A store with its own data. Clients connect to `place`."""

    region = "us-east-1"

    def __init__(self, **env: str) -> None:
        self.port = free_port()
        self.place = f"127.0.0.1:{self.port}"
        self.folder = Path(tempfile.mkdtemp(prefix="test-s3-"))
        super().__init__(env={"HOME": str(self.folder)} | env)

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        # The data is temporary, so do not wait for an orderly stop.
        self.stop(signal.SIGKILL)
        super().__exit__(kind, error, traceback)
        shutil.rmtree(self.folder)

    @property
    def version(self) -> str:
        """The name and version of the server, in the format of `TESTED_SERVERS`."""
        raise NotImplementedError

    def client(self) -> Minio:
        """Return a client that makes only one attempt for each request."""
        pool = urllib3.PoolManager(retries=False, timeout=5)
        return Minio(self.place, USER, PASSWORD, secure=False, region=self.region, http_client=pool)

    def works(self) -> bool:
        """Return True if a client can write an object to the bucket `uploads`."""
        try:
            self.client().put_object("uploads", "reports/today.csv", io.BytesIO(b"1"), 1)
        except S3Error, urllib3.exceptions.HTTPError:
            return False
        return True

    def fill(self) -> None:
        """Create the bucket `uploads`, with the object `reports/today.csv`."""

        def make() -> bool:
            try:
                self.client().make_bucket("uploads")
            except S3Error, urllib3.exceptions.HTTPError:
                return False
            return True

        self.wait_until(make)
        self.wait_until(self.works)


class MinIO(Store):
    """MinIO with one drive. Its settings are environment variables, such as `MINIO_SITE_REGION`."""

    def __init__(self, certificate: Certificate | None = None, **settings: str) -> None:
        minio = need_cached("minio")
        login = {"MINIO_ROOT_USER": USER, "MINIO_ROOT_PASSWORD": PASSWORD}
        super().__init__(**login, MINIO_BROWSER="off", MINIO_UPDATE="off", **settings)
        if certificate is not None:
            shutil.copy(certificate.chain, self.folder / "public.crt")
            shutil.copy(certificate.key, self.folder / "private.key")
        words = ["--address", f"127.0.0.1:{self.port}", "--certs-dir", str(self.folder)]
        self.argv = (minio, "server", *words, str(self.folder / "data"))

    def fill(self) -> None:
        """Create a bucket and an object, and wait until MinIO has loaded the settings of all
        buckets."""
        super().fill()
        url = f"http://{self.place}/minio/health/cluster"
        self.wait_until(lambda: urllib3.request("GET", url, retries=False).status == 200)

    @property
    def version(self) -> str:
        text = subprocess.run([self.argv[0], "--version"], capture_output=True, text=True).stdout
        (version,) = re.findall(r"RELEASE\.(\S+)", text)
        return f"MinIO {version}"


class SeaweedFS(Store):
    """SeaweedFS with one server for everything."""

    def __init__(self) -> None:
        weed = need_cached("weed")
        super().__init__()
        keys = [{"accessKey": USER, "secretKey": PASSWORD}]
        user = {"name": "admin", "credentials": keys, "actions": ["Admin"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [user]}))
        ports = {"master.port": free_port(), "volume.port": free_port(), "filer.port": free_port()}
        # By default, the port for gRPC is 10000 higher, which may be no valid port.
        grpc = {f"{name}.grpc": free_port() for name in (*ports, "s3.port")}
        self._ports = {str(port) for port in (self.port, *ports.values(), *grpc.values())}
        words = [f"-{name}={port}" for name, port in (ports | grpc).items()]
        words += ["-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.peers=none", "-volume.max=8"]
        words += [f"-dir={self.folder}", "-s3", f"-s3.port={self.port}"]
        words += [f"-s3.config={self.folder / 's3.json'}", "-s3.port.iceberg=0"]
        self.argv = (weed, "server", *words)

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        super().__exit__(kind, error, traceback)
        # The server creates Unix sockets in /tmp and leaves them there.
        for path in Path("/tmp").glob("seaweedfs-*.sock"):
            if path.stem.rpartition("-")[2] in self._ports:
                path.unlink()

    @property
    def version(self) -> str:
        text = subprocess.run([self.argv[0], "version"], capture_output=True, text=True).stdout
        return f"SeaweedFS {text.split()[2]}"
