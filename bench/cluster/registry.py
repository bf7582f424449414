"""A slow image registry on the first node's loopback interface.

It implements the two requests of a pull from the OCI distribution specification:
`/v2/NAME/manifests/REFERENCE` and `/v2/NAME/blobs/DIGEST`.
"""

import contextlib
import json
import tarfile
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import urlsplit

from harness.cluster.helpers import Cluster
from harness.netns import inside
from tools.cluster.settings import REGISTRY_PORT

from .environment import Network

MANIFEST = "application/vnd.oci.image.manifest.v1+json"
GZIP_MAGIC = b"\x1f\x8b"
PIECES = 100


@contextlib.contextmanager
def slow_registry(cluster: Cluster, archives: dict[str, Path], seconds: float) -> Iterator[None]:
    """Serve each archive under its name, with any tag. Sending a layer takes `seconds`."""

    class Handler(BaseHTTPRequestHandler):
        def do_HEAD(self) -> None:
            self._send_headers()

        def do_GET(self) -> None:
            body = self._send_headers()
            is_layer = body.startswith(GZIP_MAGIC)
            for piece in _slowly(body, seconds) if is_layer else [body]:
                self.wfile.write(piece)

        def _send_headers(self) -> bytes:
            """Send the headers of the response, and return its body."""
            *_, name, kind, reference = urlsplit(self.path).path.split("/")
            is_manifest = kind == "manifests"
            body = _manifest(archives[name]) if is_manifest else _blob(archives[name], reference)
            self.send_response(200)
            self.send_header(
                "Content-Type", MANIFEST if is_manifest else "application/octet-stream"
            )
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            return body

        def log_message(self, *_: object) -> None:
            """Log nothing."""

    address = "127.0.0.1", REGISTRY_PORT
    network = Network(cluster.first)
    with inside(network.file, lambda: ThreadingHTTPServer(address, Handler)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


def _slowly(data: bytes, seconds: float) -> Iterator[bytes]:
    """Yield the data in pieces, and the last one after `seconds`."""
    began = time.monotonic()
    for number in range(PIECES):
        time.sleep(max(0, began + seconds * (number + 1) / PIECES - time.monotonic()))
        yield data[len(data) * number // PIECES : len(data) * (number + 1) // PIECES]


def _manifest(archive: Path) -> bytes:
    (image,) = json.loads(_read(archive, "index.json"))["manifests"]
    return _blob(archive, image["digest"])


def _blob(archive: Path, digest: str) -> bytes:
    return _read(archive, f"blobs/{digest.replace(':', '/')}")


def _read(archive: Path, path: str) -> bytes:
    with tarfile.open(archive) as tar:
        file = tar.extractfile(path)
        assert file is not None
        return file.read()
