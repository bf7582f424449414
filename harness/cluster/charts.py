"""A small release for the real Helm, and the upgrades that break it."""

import json
import subprocess
import time
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from harness.cluster.asking import User
from harness.cluster.helpers import Namespace, Object, new
from harness.cluster.workloads import job, server, workload
from harness.process import CLI
from tools.cluster.settings import BIN, kubeconfig
from tools.servers.conda import HELM_4

# Each version of Helm, with its option for an automatic rollback.
HELMS = {3: (BIN / "helm", "--atomic"), 4: (HELM_4, "--rollback-on-failure")}
ERROR = "ERROR: column email already exists"


def shop(version: int = 2, *, selector: str = "web", **container: object) -> list[Object]:
    """Return a Deployment with its Service. `container` replaces fields of its container."""
    main = server(env=[{"name": "VERSION", "value": str(version)}]) | container
    service = new("Service", "web", spec={"selector": {"app": selector}, "ports": [{"port": 8000}]})
    return [workload("Deployment", "web", main), service]


def hook(script: str, *, retries: int = 6, deleted: bool = False, **container: object) -> Object:
    """Return a Job that runs before an upgrade. Helm may have it `deleted` after a failure."""
    migration = job("migrate", script)
    annotations = {"helm.sh/hook": "pre-upgrade"}
    if deleted:
        annotations["helm.sh/hook-delete-policy"] = "before-hook-creation,hook-failed"
    migration["metadata"]["annotations"] = annotations
    migration["spec"]["backoffLimit"] = retries
    migration["spec"]["template"]["spec"]["containers"][0] |= container
    return migration


def with_deadline(objects: Iterable[Object]) -> list[Object]:
    """Return the objects with the setting that makes kubectl and Helm 4 stop after a minute."""
    deadline = {"progressDeadlineSeconds": 60}
    return [
        item | {"spec": item["spec"] | deadline} if item["kind"] == "Deployment" else item
        for item in objects
    ]


# Each upgrade, with the kind of its cause.
BROKEN = {
    "crash": (shop(command=["sh", "-c", "echo cannot parse the settings; exit 1"]), "crash"),
    "image": (shop(image="registry.invalid/shop:2"), "image"),
    "secret": (shop(envFrom=[{"secretRef": {"name": "settings"}}]), "missing"),
    "selector": (shop(selector="wep"), "selector"),
    "hook": ([*shop(), hook(f"echo {ERROR}; exit 1")], "job"),
    "hook-image": ([*shop(), hook("true", image="registry.invalid/migrate:2")], "image"),
    "deleted-hook": ([*shop(), hook(f"echo {ERROR}; exit 1", retries=0, deleted=True)], "job"),
}


@dataclass(frozen=True)
class Done:
    """How a command has ended."""

    status: int
    stdout: str
    stderr: str
    seconds: float


@dataclass(frozen=True)
class Pipeline:
    """Deploys the release `shop` to a namespace, as an administrator. `folder` is for its chart."""

    namespace: Namespace
    folder: Path
    version: int = 4

    def write(self, objects: list[Object]) -> None:
        """Write the chart."""
        (self.folder / "templates").mkdir(parents=True, exist_ok=True)
        (self.folder / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
        text = "\n---\n".join(json.dumps(item, indent=1) for item in objects)
        (self.folder / "templates/all.yaml").write_text(text)

    def upgrade(self, objects: list[Object]) -> list[str]:
        """Write the chart, and return the command that deploys it with an automatic rollback."""
        self.write(objects)
        return self.helm("upgrade", "--install", "shop", str(self.folder), HELMS[self.version][1])

    def helm(self, *words: str) -> list[str]:
        """Return a command of Helm for the namespace."""
        return [str(HELMS[self.version][0]), *words, "-n", self.namespace.name]

    def followed(self, objects: list[Object], *options: str) -> list[str]:
        """Like `upgrade`, inside `precheck rollout`."""
        return [*CLI, "rollout", *options, "--", *self.upgrade(objects)]

    def start(self, words: list[str]) -> subprocess.Popen[str]:
        """Start a command in a process group of its own."""
        cluster, pipe = self.namespace.cluster, subprocess.PIPE
        env = User(cluster, kubeconfig("admin")).variables | {"HOME": f"{self.folder}-home"}
        words = cluster.inside(*words)
        return subprocess.Popen(
            words, stdout=pipe, stderr=pipe, text=True, env=env, process_group=0
        )

    def run(self, words: list[str]) -> Done:
        """Run a command."""
        began = time.monotonic()
        with self.start(words) as process:
            stdout, stderr = process.communicate()
        return Done(process.returncode, stdout, stderr, time.monotonic() - began)

    def history(self) -> list[str]:
        """Return the status of each revision."""
        done = self.run(self.helm("history", "shop", "--output=json"))
        return [revision["status"] for revision in json.loads(done.stdout or "[]")]
