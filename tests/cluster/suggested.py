"""Replace the hand-written gates of an example with those of `precheck suggest`."""

from __future__ import annotations

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import yaml

from tests.cluster.helpers import EXAMPLES, Namespace, Object

# The `.precheck.yaml` of each example.
SETTINGS = Path(__file__).with_name("settings")


def example(story: str, namespace: Namespace, *, without: tuple[str, ...]) -> list[Object]:
    """Return the objects of an example for a namespace, without some init containers."""
    text = "".join(path.read_text() for path in sorted((EXAMPLES / story).glob("*.yaml")))
    objects = list(yaml.safe_load_all(text.replace(".namespace", f".{namespace.name}")))
    for resource in objects:
        if pod := resource.get("spec", {}).get("template", {}).get("spec"):
            found = pod.pop("initContainers", ())
            if kept := [container for container in found if container["name"] not in without]:
                pod["initContainers"] = kept
    return objects


def repository(objects: list[Object], namespace: Namespace, story: str = "") -> dict[str, str]:
    """Return the files of a kustomization. With the name of an example, it has suggested gates."""
    files = {"stack.yaml": yaml.safe_dump_all(objects)}
    if story:
        precheck = Path(sys.executable).with_name("precheck")
        with tempfile.TemporaryDirectory() as folder:
            shutil.copy(SETTINGS / f"{story}.yaml", Path(folder, ".precheck.yaml"))
            files["precheck/kustomization.yaml"] = subprocess.check_output(
                [precheck, "suggest", f"--namespace={namespace.name}", "-"],
                input=files["stack.yaml"],
                cwd=folder,
                text=True,
            )
    fields = {"resources": ["stack.yaml"], "components": ["precheck"] * bool(story)}
    return files | {"kustomization.yaml": yaml.safe_dump(fields)}
