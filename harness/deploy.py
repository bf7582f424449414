"""Render the chart and the Component in `deploy` with the real tools."""

import json
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import yaml

from harness.process import need_cached
from service_precheck.core.project import IMAGE
from tools.deploy import DEPLOY

Object = dict[str, Any]


def helm_template(*options: str, chart: Path = DEPLOY / "chart") -> str:
    """Return the chart's manifests. Raises CalledProcessError."""
    return subprocess.check_output([need_cached("helm"), "template", chart, *options], text=True)


def image_fields(image: str) -> Object:
    """Return the fields of a kustomization that replace our image."""
    name, _, tag = image.rpartition(":")
    return {"images": [{"name": IMAGE, "newName": name, "newTag": tag}]}


def with_component(
    *objects: Object, component: Path = DEPLOY / "component", **fields: object
) -> list[Object]:
    """Return objects as the Component changes them. `fields` belong to the kustomization."""
    kustomization = {"resources": ["objects.yaml"], "components": ["component"], **fields}
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(component, Path(folder, "component"))
        Path(folder, "objects.yaml").write_text("\n---\n".join(map(json.dumps, objects)))
        Path(folder, "kustomization.yaml").write_text(json.dumps(kustomization))
        built = subprocess.check_output([need_cached("kustomize"), "build", folder])
    return list(yaml.safe_load_all(built))
