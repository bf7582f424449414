"""Run Flux's kustomize-controller and helm-controller in the cluster during a test.

The status of a source contains the address of an archive, which a controller downloads. Usually,
source-controller writes that status, but it cannot be built from its Go module. So `publish` writes
the status, and serves the archive from this machine.
"""

import hashlib
import io
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Self

from tools.servers.golang import FLUX_KINDS

from .addons import KUBECTL
from .settings import BIN, kubeconfig

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from types import TracebackType

CONTROLLERS = (BIN / "helm-controller", BIN / "kustomize-controller")
SERVED = "127.0.0.1:9790"


def missing() -> str:
    """Return why Flux cannot run on this machine, or an empty string if it can."""
    names = [path.name for path in (*CONTROLLERS, *FLUX_KINDS) if not path.exists()]
    if not names:
        return ""
    return f"Flux needs {' '.join(names)}; run `python -m tools.install cluster` to install them"


def tar_gz(files: Mapping[str, str]) -> bytes:
    """Return the archive of a repository or a chart. `files` maps paths to texts."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as tar:
        for path, text in files.items():
            entry = tarfile.TarInfo(path)
            entry.size = len(text.encode())
            tar.addfile(entry, io.BytesIO(text.encode()))
    return packed.getvalue()


class Flux:
    """The running controllers. `inside` is a command prefix for the first node's network.

    Delete all releases before you stop the controllers, because they must remove the finalizers.
    """

    def __init__(self, inside: Sequence[str]) -> None:
        self._inside = [*inside, "setpriv", "--pdeathsig", "KILL"]
        self._running: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> Self:
        for kind in FLUX_KINDS:
            self._kubectl("apply", "--server-side", "--filename", str(kind))
        # `kubectl wait` fails at once if a new definition has no conditions yet.
        targets = (
            f"kube://crd/{kind.stem}#kubeconfig={kubeconfig('admin')}" for kind in FLUX_KINDS
        )
        gate = (str(Path(sys.executable).with_name("service-precheck")), "--timeout=60s")
        subprocess.run([*self._inside, *gate, *targets], check=True)
        self._folder = tempfile.TemporaryDirectory(prefix="flux-")
        self.folder = Path(self._folder.name)
        (self.folder / "served").mkdir()
        served = str(self.folder / "served")
        self._start("httpd", "busybox", "httpd", "-f", "-p", SERVED, "-h", served)
        # Nothing connects to these ports, so the kernel can choose them.
        ports = ("--metrics-addr=127.0.0.1:0", "--health-addr=127.0.0.1:0")
        for controller in CONTROLLERS:
            self._start("controllers", str(controller), *ports, "--log-encoding=console")
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        for process in self._running:
            process.terminate()
        for process in self._running:
            try:
                process.wait(15)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
        for flux_kind in FLUX_KINDS:
            self._kubectl("delete", "crd", flux_kind.stem, "--wait=false", "--ignore-not-found")
        self._folder.cleanup()

    @property
    def log(self) -> str:
        """Return the controllers' log."""
        return (self.folder / "controllers.log").read_text(errors="replace")

    def publish(
        self,
        namespace: str,
        source: str,
        revision: str,
        files: Mapping[str, str],
        kind: str = "gitrepository",
    ) -> None:
        """Publish a revision of a source in its first generation. `files` maps paths to texts."""
        data = tar_gz(files)
        digest = hashlib.sha256(data).hexdigest()
        (self.folder / "served" / f"{digest}.tar.gz").write_bytes(data)
        now = "2026-01-01T00:00:00Z"
        artifact = {
            "url": f"http://{SERVED}/{digest}.tar.gz",
            "path": f"{digest}.tar.gz",
            "digest": f"sha256:{digest}",
            "revision": revision,
            "lastUpdateTime": now,
            "size": len(data),
        }
        ready = {
            "type": "Ready",
            "status": "True",
            "reason": "Succeeded",
            "message": f"stored artifact for revision '{revision}'",
            "lastTransitionTime": now,
        }
        fields = {"artifact": artifact, "conditions": [ready], "observedGeneration": 1}
        status = json.dumps({"status": fields})
        patch = ("patch", kind, source, "--subresource=status", "--type=merge")
        self._kubectl("--namespace", namespace, *patch, "--patch", status)

    def _start(self, name: str, *words: str) -> None:
        env = {
            "PATH": os.environ["PATH"],
            "KUBECONFIG": str(kubeconfig("admin")),
            "RUNTIME_NAMESPACE": "kube-system",
            "TMPDIR": str(self.folder),
        }
        with (self.folder / f"{name}.log").open("ab") as log:
            self._running.append(
                subprocess.Popen(
                    [*self._inside, *words],
                    env=env,
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                )
            )

    def _kubectl(self, *words: str) -> None:
        # Leave out `setpriv`, which stops a program when ours ends. kubectl ends on its own.
        subprocess.run(
            [*self._inside[:-3], *KUBECTL, *words],
            check=True,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
        )
