"""Reads the built image, and runs containers with runc.

`Image(folder, architecture)` reads an OCI layout and checks all digests, like a registry client.
`Container` starts a container with the limits and files of a pod. Its process is PID 1 and runs as
the image's user, unless you choose another user. `root` is a folder with the unpacked image:

    with Container(image, root, tmp_path, "--version", memory=LIMIT_BYTES) as container:
        assert container.wait().status == 0

`Container` has the methods of the test helpers' `Gate`. Only `signal` works differently: it uses
runc.
"""

import gzip
import hashlib
import io
import itertools
import json
import os
import signal
import subprocess
import tarfile
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from harness.process import Gate, need, need_root
from tools import cgroups

if TYPE_CHECKING:
    from types import TracebackType

    from harness.netns import NetworkNamespace

Json = dict[str, Any]
# The memory limits that the documentation recommends: for names and ports, and for everything else.
SMALL_LIMIT_BYTES = 32 << 20
LIMIT_BYTES = 48 << 20
# The limit for one target that needs an extra.
FULL_LIMIT_BYTES = 128 << 20
_numbers = itertools.count()


class Image:
    """The image for one architecture."""

    def __init__(self, folder: Path, architecture: str) -> None:
        self._folder = folder
        top = self.blob(json.loads((folder / "index.json").read_text())["manifests"][0])
        self.index: Json = json.loads(top)
        self.descriptor: Json = next(
            entry
            for entry in self.index["manifests"]
            if entry["platform"] == {"architecture": architecture, "os": "linux"}
        )
        self.architecture = architecture
        self.manifest: Json = json.loads(self.blob(self.descriptor))
        self.config: Json = json.loads(self.blob(self.manifest["config"]))

    def blob(self, descriptor: Json) -> bytes:
        """Return the data for a descriptor, after checking its size and digest."""
        name = str(descriptor["digest"]).removeprefix("sha256:")
        data = (self._folder / "blobs/sha256" / name).read_bytes()
        assert len(data) == descriptor["size"]
        assert hashlib.sha256(data).hexdigest() == name
        return data

    def layers(self) -> list[tarfile.TarFile]:
        """Return the layers, lowest first, after checking their digests."""
        tars = [gzip.decompress(self.blob(layer)) for layer in self.manifest["layers"]]
        digests = [f"sha256:{hashlib.sha256(tar).hexdigest()}" for tar in tars]
        assert digests == self.config["rootfs"]["diff_ids"]
        return [tarfile.open(fileobj=io.BytesIO(tar)) for tar in tars]

    def entries(self) -> dict[str, tarfile.TarInfo]:
        """Return the entry at each path, with all layers applied."""
        return {entry.name: entry for layer in self.layers() for entry in layer}

    def files(self) -> dict[str, bytes]:
        """Return the data of each regular file by path."""
        found = {}
        for layer in self.layers():
            for entry in layer:
                if reader := layer.extractfile(entry) if entry.isfile() else None:
                    found[entry.name] = reader.read()
        return found

    def unpack(self, folder: Path) -> Path:
        """Unpack all layers into a folder, like a container runtime."""
        for layer in self.layers():
            layer.extractall(folder, filter="tar")
        return folder


class Container(Gate):
    """A container that runs a program from the image with runc. This needs root."""

    def __init__(
        self,
        image: Image,
        root: Path,
        scratch: Path,
        *arguments: str,
        entrypoint: list[str] | None = None,
        user: int | None = None,
        netns: NetworkNamespace | None = None,
        host_network: bool = False,
        files: dict[str, Path] | None = None,
        environment: dict[str, str] | None = None,
        memory: int | None = None,
        cpu: float | None = None,
    ) -> None:
        need_root("a container")
        runc = need("runc", "runc")
        cgroups.prepare()
        settings = image.config["config"]
        own_user, own_group = map(int, settings["User"].split(":"))
        resources: Json = {"devices": [{"allow": False, "access": "rwm"}]}
        if memory is not None:
            resources["memory"] = {"limit": memory, "swap": memory}
        if cpu is not None:
            resources["cpu"] = {"quota": round(cpu * 100_000), "period": 100_000}
        network = {"type": "network"} | ({"path": f"/run/netns/{netns.name}"} if netns else {})
        self.identity = f"precheck-{os.getpid()}-{next(_numbers)}"
        config = {
            "ociVersion": "1.0.2",
            "process": {
                "user": {
                    "uid": own_user if user is None else user,
                    "gid": own_group if user is None else user,
                },
                "args": [*(entrypoint or settings["Entrypoint"]), *arguments],
                "env": [*settings["Env"], *map("=".join, (environment or {}).items())],
                "cwd": settings["WorkingDir"],
                "capabilities": {"bounding": [], "effective": [], "permitted": []},
                "noNewPrivileges": True,
            },
            "root": {"path": str(root), "readonly": True},
            "hostname": "gate",
            "mounts": [
                {"destination": "/proc", "type": "proc", "source": "proc"},
                {
                    "destination": "/dev",
                    "type": "tmpfs",
                    "source": "tmpfs",
                    "options": ["nosuid", "strictatime", "mode=755", "size=65536k"],
                },
                *(
                    {
                        "destination": target,
                        "type": "bind",
                        "source": str(source),
                        "options": ["bind", "rw" if target.startswith(("/dev/", "/tmp")) else "ro"],
                    }
                    for target, source in (files or {}).items()
                ),
            ],
            "linux": {
                "namespaces": [{"type": kind} for kind in ("pid", "ipc", "uts", "mount")]
                + ([] if host_network else [network]),
                "resources": resources,
                "cgroupsPath": f"/{self.identity}",
                "maskedPaths": ["/proc/kcore", "/proc/keys", "/proc/timer_list"],
                "readonlyPaths": ["/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys"],
            },
        }
        bundle = scratch / self.identity
        bundle.mkdir()
        (bundle / "config.json").write_text(json.dumps(config))
        self._runc = [runc, "--root", str(scratch / "runc")]
        super().__init__(
            command=[*self._runc, "run", "--bundle", str(bundle), self.identity],
        )

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        subprocess.run(
            [*self._runc, "delete", "--force", self.identity], capture_output=True, timeout=60
        )
        super().__exit__(kind, error, traceback)

    def __enter__(self) -> Self:
        return super().__enter__()

    def signal(self, number: int) -> None:
        """Send a signal to the container's PID 1 from outside, like the kubelet."""
        name = signal.Signals(number).name
        subprocess.run([*self._runc, "kill", self.identity, name], check=True, timeout=60)

    def execute(self, *command: str) -> subprocess.CompletedProcess[str]:
        """Run another command in the container, like `kubectl exec`."""
        return subprocess.run(
            [*self._runc, "exec", self.identity, *command],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60,
        )

    def peak(self) -> int:
        """Return the container's peak memory in bytes, including the page cache."""
        return cgroups.peak_bytes(self.identity)

    def resident(self) -> int:
        """Return the peak memory of the container's only process in bytes, including shared
        libraries."""
        (process,) = cgroups.processes(cgroups.folder("memory", self.identity))
        status = Path(f"/proc/{process}/status").read_text()
        return int(status.partition("VmHWM:")[2].split()[0]) << 10
