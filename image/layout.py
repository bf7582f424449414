"""Write the image as an OCI layout whose digest depends only on the contents.

All entries are sorted, belong to root and have the same time. The layout follows version 1.1 of the
OCI image specification. `index.json` refers to a single image index, which lists the images of all
architectures. So a tool that reads only the first entry still finds all of them. Docker's classic
image store reads only `manifest.json`, which has no index.
"""

import hashlib
import io
import json
import tarfile
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

from . import conda, packages

INDEX = "application/vnd.oci.image.index.v1+json"
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
CONFIG = "application/vnd.oci.image.config.v1+json"
LAYER = "application/vnd.oci.image.layer.v1.tar+gzip"
USER = "65532:65532"
# The folder of the shared libraries.
LIB = "precheck/lib"
Json = dict[str, object]


@dataclass(frozen=True)
class File:
    """A file, or a symbolic link if `link` is set. Files of wheels have no `package`."""

    data: bytes = field(default=b"", repr=False)
    package: packages.Package | conda.Package | None = None
    executable: bool = False
    link: str = ""


# Files by their paths, which have no leading slash.
Layer = dict[str, File]


class Layout:
    """Writes a layout to a folder. `compress` converts data to gzip format."""

    def __init__(self, folder: Path, created: datetime, compress: Callable[[bytes], bytes]) -> None:
        self.folder = folder
        self._blobs = folder / "blobs/sha256"
        self._blobs.mkdir(parents=True)
        self._compress = compress
        self._epoch = int(created.timestamp())
        self._created = f"{created:%Y-%m-%dT%H:%M:%SZ}"
        self._classic: dict[str, Json] = {}

    def image(self, architecture: str, layers: dict[str, Layer], labels: Json) -> Json:
        """Write the image for one architecture and return its descriptor.

        The key of each layer is a comment for the image's history.
        """
        blobs: list[Json] = []
        identities: list[str] = []
        for layer in layers.values():
            tar = tar_of(layer, self._epoch)
            identities.append(_digest(tar))
            blobs.append(self._put(LAYER, self._compress(tar)))
        config = {
            "created": self._created,
            "architecture": architecture,
            "os": "linux",
            "config": {
                "User": USER,
                "Env": ["PATH=/precheck/bin"],
                "Entrypoint": ["/precheck/bin/service-precheck"],
                "WorkingDir": "/",
                "Labels": labels,
            },
            "rootfs": {"type": "layers", "diff_ids": identities},
            "history": [
                {"created": self._created, "created_by": "image.build", "comment": comment}
                for comment in layers
            ],
        }
        config_blob = self._put(CONFIG, _json(config))
        manifest = {
            "schemaVersion": 2,
            "mediaType": MANIFEST,
            "config": config_blob,
            "layers": blobs,
            "annotations": labels,
        }
        self._classic[architecture] = {"Config": _path(config_blob), "Layers": [*map(_path, blobs)]}
        platform = {"architecture": architecture, "os": "linux"}
        return self._put(MANIFEST, _json(manifest)) | {"platform": platform}

    def finish(self, images: list[Json], name: str, labels: Json) -> str:
        """Write the index of all images and return its digest. `name` is the name of the image."""
        index = {
            "schemaVersion": 2,
            "mediaType": INDEX,
            "manifests": images,
            "annotations": labels,
        }
        top = self._put(INDEX, _json(index))
        digest = str(top["digest"])
        # containerd uses the first name, podman and skopeo use the second.
        top["annotations"] = {
            "io.containerd.image.name": name,
            "org.opencontainers.image.ref.name": name,
        }
        (self.folder / "index.json").write_bytes(
            _json({"schemaVersion": 2, "mediaType": INDEX, "manifests": [top]})
        )
        (self.folder / "manifest.json").write_bytes(_json(self._classic_manifest(name)))
        (self.folder / "oci-layout").write_bytes(_json({"imageLayoutVersion": "1.0.0"}))
        return digest

    def archive(self, target: Path) -> None:
        """Write the whole layout to a tar file."""
        files = sorted(path for path in self.folder.rglob("*") if path.is_file())
        with tarfile.open(target, "w", format=tarfile.USTAR_FORMAT) as tar:
            for path in files:
                _add(tar, str(path.relative_to(self.folder)), path.read_bytes(), 0o644, self._epoch)

    def _classic_manifest(self, name: str) -> list[Json]:
        """Return the images for Docker's classic store, where each needs a tag of its own."""
        entries = []
        for architecture, entry in self._classic.items():
            tag = name if architecture == "amd64" else f"{name}-{architecture}"
            entries.append(entry | {"RepoTags": [tag]})
        return entries

    def _put(self, kind: str, data: bytes) -> Json:
        digest = _digest(data)
        (self._blobs / digest.removeprefix("sha256:")).write_bytes(data)
        return {"mediaType": kind, "digest": digest, "size": len(data)}


def tar_of(layer: Layer, epoch: int) -> bytes:
    """Return a layer as a tar file: first the folders, then the files, both sorted by path."""
    buffer = io.BytesIO()
    folders = {str(parent) for path in layer for parent in Path(path).parents} - {"."}
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for folder in sorted(folders):
            _add(tar, folder, None, 0o755, epoch)
        for path, file in sorted(layer.items()):
            if file.link:
                _add(tar, path, file.link, 0o777, epoch)
            else:
                _add(tar, path, file.data, 0o755 if file.executable else 0o644, epoch)
    return buffer.getvalue()


def _add(
    tar: tarfile.TarFile, path: str, content: bytes | str | None, mode: int, epoch: int
) -> None:
    """Add a file (bytes), a symbolic link (its target) or a folder (None)."""
    entry = tarfile.TarInfo(path)
    entry.mode = mode
    entry.mtime = epoch
    if isinstance(content, bytes):
        entry.size = len(content)
        tar.addfile(entry, io.BytesIO(content))
        return
    entry.type = tarfile.DIRTYPE if content is None else tarfile.SYMTYPE
    entry.linkname = content or ""
    tar.addfile(entry)


def _path(descriptor: Json) -> str:
    return "blobs/" + str(descriptor["digest"]).replace(":", "/")


def _digest(data: bytes) -> str:
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


def _json(value: object) -> bytes:
    return json.dumps(value, separators=(",", ":")).encode()
