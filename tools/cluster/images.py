"""Images for the cluster, built on this machine. The cluster needs no public registry."""

import gzip
import hashlib
import io
import json
import os
import shlex
import shutil
import stat
import subprocess
import tarfile
import tempfile
import time
from pathlib import Path
from typing import TYPE_CHECKING

from image.packages import sources, write_sources
from tools.servers.paths import cache

from .settings import BIN

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from .daemons import Node

REGISTRY = "service-precheck.test"
FOLDER = cache() / "cluster-images"
BUSYBOX = Path("/bin/busybox")
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
SUITE = "bookworm"
# No program reads these files.
EXCLUDED_PATHS = ("/usr/share/doc/*", "/usr/share/locale/*")
MAX_UNUSED_SECONDS = 7 * 24 * 3600


def load(node: Node) -> None:
    """Import the images that every cluster needs into a node."""
    for archive in basic():
        put(node, archive)


def put(node: Node, archive: Path) -> None:
    """Import the image in an archive into a node, unless the node already has it."""
    os.utime(archive)
    listed = _images(node, "list")
    with tarfile.open(archive) as tar:
        index = tar.extractfile("index.json")
        assert index is not None
        (image,) = json.load(index)["manifests"]
    name = image["annotations"]["io.containerd.image.name"]
    if not any({name, image["digest"]} <= set(line.split()) for line in listed.splitlines()):
        _images(node, "import", str(archive))


def add_name(node: Node, name: str, new: str) -> None:
    """Give an image in a node another name."""
    _images(node, "tag", "--force", name, new)


def _images(node: Node, *words: str) -> str:
    """Run `ctr images` on a node, and return its output."""
    ctr = [str(BIN / "ctr"), f"--address={node.socket}", "--namespace=k8s.io", "images", *words]
    # ctr waits forever if containerd has ended. So the kernel kills it when this process ends.
    ctr = ["setpriv", "--pdeathsig", "KILL", *ctr]
    return subprocess.run(ctr, check=True, capture_output=True, text=True).stdout


def basic() -> Iterable[Path]:
    """Yield the archives of `pause`, `busybox` and `coredns`. Create those that are missing."""
    box = BUSYBOX.read_bytes()
    coredns = (BIN / "coredns").resolve()
    yield archive("pause:1", {"busybox": (box, 0o755)}, ["/busybox", "sleep", "infinity"])
    links = ("sh", "sleep", "cat", "wget", "nslookup", "touch", "ls", "echo", "true", "false")
    yield archive("busybox:1", {f"bin/{name}": (box, 0o755) for name in links}, ["/bin/sh"])
    yield archive(
        f"coredns:{coredns.name.rpartition('-')[2]}",
        {"coredns": (coredns.read_bytes(), 0o755)},
        ["/coredns"],
    )


def archive(
    name: str,
    files: Mapping[str, tuple[bytes, int]],
    command: Sequence[str],
    base: Path | None = None,
) -> Path:
    """Return an archive of an image with these files, on top of `base`. Create it if it is missing.

    `files` maps each path to the content and mode of the file. The mode may include the type of a
    folder, or that of a symbolic link, whose content is its destination.
    """
    stamp = hashlib.sha256(base.name.encode() if base else b"")
    for path, (data, mode) in files.items():
        stamp.update(f"{path} {mode} {len(data)} ".encode() + data)
    made = FOLDER / f"{name.replace(':', '-')}-{stamp.hexdigest()[:16]}.tar"
    if made.exists():
        return made
    write(made, name, _layer(files), command, base=base)
    return made


def _layer(files: Mapping[str, tuple[bytes, int]]) -> bytes:
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        for path, (data, mode) in files.items():
            entry = tarfile.TarInfo(path)
            entry.mode = stat.S_IMODE(mode)
            if stat.S_ISDIR(mode):
                entry.type = tarfile.DIRTYPE
            elif stat.S_ISLNK(mode):
                entry.type, entry.linkname = tarfile.SYMTYPE, data.decode()
            else:
                entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))
    return layer.getvalue()


def shared_libraries(program: Path) -> dict[str, tuple[bytes, int]]:
    """Return the shared libraries that a program of this machine needs, as files for `archive`."""
    output = subprocess.run(["ldd", program], check=True, capture_output=True, text=True).stdout
    libraries = [Path(word) for word in output.split() if word.startswith("/")]
    files = {}
    for path in libraries:
        # An image lacks this machine's ld.so.conf, so its loader would not search /opt.
        place = path if str(path).startswith(("/lib", "/usr/lib")) else Path("/usr/lib", path.name)
        files[str(place).lstrip("/")] = (path.read_bytes(), 0o755)
    return files


def can_bootstrap() -> bool:
    """Return whether this machine can run `bootstrap`: it needs root, Debian and mmdebstrap."""
    return os.geteuid() == 0 and bool(sources(SUITE) and shutil.which("mmdebstrap"))


def bootstrap(packages: Sequence[str], commands: Sequence[str] = ()) -> bytes:
    """Return the root folder of a small Debian with these packages, as a tar file.

    `commands` are shell commands that run afterwards. They run inside the new root, because an
    absolute symbolic link there would otherwise lead to this machine's own files. Raise
    CalledProcessError if an installation fails.
    """
    FOLDER.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=FOLDER) as work:
        root = Path(work, "root.tar")
        subprocess.run(
            [
                *("mmdebstrap", "--quiet", "--variant=apt", f"--include={','.join(packages)}"),
                # A local mirror may be out of date. Without this option, apt would refuse its
                # expired package list.
                '--aptopt=Acquire::Check-Valid-Until "false"',
                *(f"--dpkgopt=path-exclude={pattern}" for pattern in EXCLUDED_PATHS),
                *(
                    f'--customize-hook=chroot "$1" sh -c {shlex.quote(command)}'
                    for command in commands
                ),
                *(SUITE, str(root)),
                *write_sources(Path(work), SUITE),
            ],
            stdin=subprocess.DEVNULL,
            check=True,
        )
        return root.read_bytes()


def write(
    made: Path,
    name: str,
    layer: bytes,
    command: Sequence[str],
    *,
    search: str = PATH,
    base: Path | None = None,
) -> None:
    """Write an OCI archive of an image with this layer. If `base` is given, its layers come first.

    The archive follows version 1.1 of the OCI image specification. `search` is the image's PATH.
    """
    FOLDER.mkdir(parents=True, exist_ok=True)
    packed = gzip.compress(layer, compresslevel=1)
    below = layers(base) if base else []
    config = json.dumps(
        {
            "architecture": "amd64",
            "os": "linux",
            "config": {"Entrypoint": list(command), "Env": [f"PATH={search}"]},
            "rootfs": {
                "type": "layers",
                "diff_ids": [*(diff_id for diff_id, _ in below), digest(layer)],
            },
        }
    ).encode()
    kinds = "application/vnd.oci.image"
    manifest = json.dumps(
        {
            "schemaVersion": 2,
            "mediaType": f"{kinds}.manifest.v1+json",
            "config": descriptor(f"{kinds}.config.v1+json", config),
            "layers": [
                descriptor(f"{kinds}.layer.v1.tar+gzip", blob)
                for blob in (*(blob for _, blob in below), packed)
            ],
        }
    ).encode()
    named = descriptor(f"{kinds}.manifest.v1+json", manifest)
    named["annotations"] = {"io.containerd.image.name": f"{REGISTRY}/{name}"}
    index = json.dumps({"schemaVersion": 2, "manifests": [named]}).encode()
    part = made.with_suffix(".part")
    with tarfile.open(part, "w") as tar:
        for path, data in (
            ("oci-layout", b'{"imageLayoutVersion": "1.0.0"}'),
            ("index.json", index),
            *(
                (f"blobs/sha256/{digest(x)[7:]}", x)
                for x in (config, *(blob for _, blob in below), packed, manifest)
            ),
        ):
            entry = tarfile.TarInfo(path)
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))
    finish(part, made)


def finish(part: Path, made: Path) -> None:
    """Give a complete archive its name, and delete the archives that no cluster has used for a
    week.

    Another checkout may still need an archive that this one does not.
    """
    part.rename(made)
    for other in FOLDER.glob("*.tar"):
        if other.stat().st_mtime < time.time() - MAX_UNUSED_SECONDS:
            other.unlink(missing_ok=True)


def layers(archive: Path) -> list[tuple[str, bytes]]:
    """Return the layers of an archive that `write` created.

    For each layer, return the digest of the uncompressed data, and the compressed data.
    """
    with tarfile.open(archive) as tar:

        def read(name: str) -> bytes:
            file = tar.extractfile(name)
            assert file is not None
            return file.read()

        def blob(described: dict[str, str]) -> bytes:
            return read(f"blobs/sha256/{described['digest'][7:]}")

        manifest = json.loads(blob(json.loads(read("index.json"))["manifests"][0]))
        ids = json.loads(blob(manifest["config"]))["rootfs"]["diff_ids"]
        return list(zip(ids, map(blob, manifest["layers"]), strict=True))


def digest(data: bytes) -> str:
    """Return the digest of the data in OCI's format."""
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


def descriptor(kind: str, data: bytes) -> dict[str, object]:
    """Return an OCI descriptor of the data."""
    return {"mediaType": kind, "digest": digest(data), "size": len(data)}


def ours(layout: Path, name: str = "service-precheck") -> Path:
    """Return an archive of the image that `make image` built, with the name that the tests use."""
    index = json.loads((layout / "index.json").read_text())
    stamp = hashlib.sha256(json.dumps(index).encode()).hexdigest()[:16]
    made = FOLDER / f"{name}-{stamp}.tar"
    if made.exists():
        return made
    FOLDER.mkdir(parents=True, exist_ok=True)
    (image,) = index["manifests"]
    image["annotations"] = {"io.containerd.image.name": f"{REGISTRY}/{name}:1"}
    part = made.with_suffix(".part")
    with tarfile.open(part, "w") as tar:
        data = json.dumps(index).encode()
        entry = tarfile.TarInfo("index.json")
        entry.size = len(data)
        tar.addfile(entry, io.BytesIO(data))
        for path in sorted(layout.rglob("*")):
            if path.is_file() and path.name != "index.json":
                tar.add(path, str(path.relative_to(layout)))
    finish(part, made)
    return made
