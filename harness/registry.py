"""A real OCI registry, without TLS."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need

# The login of a private registry, and its line for htpasswd.
LOGIN = "owner:secret"
_HASHED_LOGIN = "owner:$2b$04$EwgJ3fBHw1oE9ADjLFmZZ.Xc1TerACZl0epNPrke.pbOxquQ8GELK"


@contextmanager
def oci_registry(folder: Path, *, is_private: bool = False) -> Iterator[str]:
    """Run a registry that keeps its files in a folder, and yield its `HOST:PORT`."""
    program = need("docker-registry", "docker-registry")
    address = f"127.0.0.1:{free_port('127.0.0.1')}"
    storage = {"filesystem": {"rootdirectory": str(folder / "registry")}}
    settings = folder / "registry.yaml"
    values = {"version": 0.1, "storage": storage, "http": {"addr": address}}
    if is_private:
        (folder / "htpasswd").write_text(_HASHED_LOGIN)
        values["auth"] = {"htpasswd": {"realm": "test", "path": str(folder / "htpasswd")}}
    settings.write_text(json.dumps(values))
    with Daemon(program, "serve", str(settings)) as daemon:
        daemon.wait_until(lambda: "listening on" in daemon.log)
        yield address
