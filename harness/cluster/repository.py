"""A Git repository that Flux and Argo CD can fetch, with a clone to work in."""

import hashlib
import io
import json
import subprocess
import tarfile
import time
from collections.abc import Mapping

from harness.cluster.helpers import Namespace, exclusively
from tools.cluster import beside, flux, git_server

# Maps paths to texts. None deletes a file.
Files = Mapping[str, str | None]
_AUTHOR = ("-c", "user.name=Test", "-c", "user.email=test@example.org")


class Repository:
    """The repository of a namespace, with the branch `main`. This starts Flux, too."""

    def __init__(self, namespace: Namespace) -> None:
        with exclusively():
            flux.start()
        self.namespace = namespace
        self.url = f"{git_server.URL}/{namespace.name}"
        self.clone = beside.FOLDER / "clones" / namespace.name
        self.clone.mkdir(parents=True)
        origin = str(git_server.FOLDER / namespace.name)
        self.git("init", "--bare", "--initial-branch=main", origin)
        self.git("clone", origin, ".")

    def git(self, *words: str) -> str:
        """Run Git in the clone, and return its output."""
        command = ["git", *_AUTHOR, *words]
        done = subprocess.run(command, cwd=self.clone, capture_output=True, text=True)
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def push(self, changes: Files) -> str:
        """Commit some changes, and push them. Return the hash."""
        for name, text in changes.items():
            path = self.clone / name
            path.parent.mkdir(parents=True, exist_ok=True)
            if text is None:
                path.unlink()
            else:
                path.write_text(text)
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message=Change")
        self.git("push", "origin", "HEAD:main")
        return self.git("rev-parse", "HEAD")

    def publish(self, files: Mapping[str, str]) -> str:
        """Push a commit with only these files, and notify Flux. Return its name for the commit."""
        commit = self.push({**dict.fromkeys(self.git("ls-files").splitlines()), **files})
        self.notify_flux()
        return f"main@sha1:{commit}"

    def push_image(self) -> None:
        """Write the files of `flux push artifact` where the Git server serves them."""
        folder = git_server.FOLDER / "v2" / self.namespace.name
        names = self.git("ls-files").splitlines()
        layer = tar_gz({name: (self.clone / name).read_text() for name in names})

        def stored(kind: str, data: bytes, media_type: str) -> Mapping[str, object]:
            digest = f"sha256:{hashlib.sha256(data).hexdigest()}"
            (folder / kind).mkdir(parents=True, exist_ok=True)
            (folder / kind / digest).write_bytes(data)
            return {"mediaType": media_type, "digest": digest, "size": len(data)}

        manifest = {
            "schemaVersion": 2,
            "mediaType": "application/vnd.oci.image.manifest.v1+json",
            "config": stored("blobs", b"{}", "application/vnd.cncf.flux.config.v1+json"),
            "layers": [stored("blobs", layer, "application/vnd.cncf.flux.content.v1.tar+gzip")],
            "annotations": {
                "org.opencontainers.image.revision": f"main@sha1:{self.git('rev-parse', 'HEAD')}"
            },
        }
        stored("manifests", json.dumps(manifest).encode(), "")
        (folder / "manifests/latest").write_text(json.dumps(manifest))
        (folder.parent / "index.html").write_text("{}")

    def notify_flux(self, kind: str = "gitrepositories") -> None:
        """Let Flux reconcile the namespace's objects of a kind at once, as a webhook would."""
        request = f"reconcile.fluxcd.io/requestedAt={time.time()}"
        self.namespace.kubectl("annotate", kind, "--all", "--overwrite", request)


def tar_gz(files: Mapping[str, str]) -> bytes:
    """Return the archive of a repository or a chart. `files` maps paths to texts."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as tar:
        for path, text in files.items():
            entry = tarfile.TarInfo(path)
            entry.size = len(text.encode())
            tar.addfile(entry, io.BytesIO(text.encode()))
    return packed.getvalue()
