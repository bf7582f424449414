"""Run programs beside the cluster, in the first node's network. They end with the cluster."""

import os
import subprocess
from collections.abc import Mapping
from pathlib import Path

from . import __main__ as run
from .addons import KUBECTL
from .settings import BIN, STATE, kubeconfig

FOLDER = STATE / "beside"


def log_of(name: str) -> Path:
    """Return the log of a program. It exists once the program has started."""
    return STATE / "logs" / f"{name}.log"


def start(name: str, *words: str, env: Mapping[str, str] | None = None) -> None:
    """Start a program as the cluster's administrator."""
    FOLDER.mkdir(exist_ok=True)
    settings = {
        "PATH": f"{BIN}:{os.environ['PATH']}",
        "HOME": str(FOLDER),
        "TMPDIR": str(FOLDER),
        "KUBECONFIG": str(kubeconfig("admin")),
    }
    with log_of(name).open("wb") as log:
        subprocess.run(
            ["setsid", "--fork", *_entering(), "--pid", *words],
            env={**settings, **(env or {})},
            cwd=FOLDER,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            check=True,
        )


def apply(manifests: str) -> None:
    """Apply some manifests, and wait until the API server serves all custom kinds."""
    _kubectl("apply", "--server-side", "--filename=-", stdin=manifests)
    # A wait for a condition fails at once if a new definition has no conditions yet.
    accepted = "--for=jsonpath={.status.acceptedNames.kind}"
    if "CustomResourceDefinition" in manifests:
        _kubectl("wait", "--filename=-", accepted, stdin=manifests)
        _kubectl("wait", "--filename=-", "--for=condition=Established", stdin=manifests)


def _kubectl(*words: str, stdin: str) -> None:
    command = [*_entering(), *KUBECTL, *words]
    subprocess.run(command, input=stdin, text=True, stdout=subprocess.DEVNULL, check=True)


def _entering() -> list[str]:
    return ["nsenter", f"--target={run.first(run.pid())}", "--net"]
