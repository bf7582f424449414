"""The Helm chart as an OCI artifact (https://helm.sh/docs/topics/registries/)."""

import hashlib
import json
import re
from pathlib import Path

NAME = "service-precheck"


def chart_of(image: str) -> str:
    """Return the chart's repository, which is beside that of an image without a tag."""
    owner, _, _ = image.rpartition("/")
    return f"{owner}/charts/{NAME}"


def chart_version(version: str) -> str:
    """Return a version in the form that Helm requires, such as `1.0.0-rc1` for `1.0.0rc1`."""
    return re.sub(r"^(\d+\.\d+\.\d+)\.?(?=[a-z])", r"\1-", version)


def write_artifact(folder: Path, archive: bytes, version: str) -> None:
    """Write a chart's archive into an empty folder, from which `skopeo copy dir:` can push it."""

    def blob(media_type: str, data: bytes) -> dict[str, object]:
        digest = hashlib.sha256(data).hexdigest()
        (folder / digest).write_bytes(data)
        return {"mediaType": media_type, "digest": f"sha256:{digest}", "size": len(data)}

    metadata = {"apiVersion": "v2", "name": NAME, "version": chart_version(version)}
    manifest = {
        "schemaVersion": 2,
        "mediaType": "application/vnd.oci.image.manifest.v1+json",
        "config": blob("application/vnd.cncf.helm.config.v1+json", json.dumps(metadata).encode()),
        "layers": [blob("application/vnd.cncf.helm.chart.content.v1.tar+gzip", archive)],
    }
    (folder / "manifest.json").write_text(json.dumps(manifest))
