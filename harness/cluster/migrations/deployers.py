"""Release the migrations example with Helm or with Flux, as its guide describes."""

import shutil
import signal
from collections.abc import Callable
from pathlib import Path
from typing import Protocol

import yaml

from harness.cluster.helpers import EXAMPLES, TIMEOUT_SECONDS, Namespace, until
from harness.cluster.migrations.versions import EXAMPLE, SHOP, Shop
from harness.cluster.repository import Repository
from harness.fixtures import Enter
from harness.guides import commands
from harness.process import Gate
from tools.cluster.settings import BIN, kubeconfig


class Deployer(Protocol):
    """A tool that releases the shop."""

    def release(self, version: int) -> None:
        """Begin to release a version."""

    def roll_back(self) -> None:
        """Begin to return to the previous version."""

    def wait_for_success(self) -> None:
        """Wait until the tool reports that the release has succeeded."""

    def wait_for_failure(self) -> None:
        """Wait until the tool reports that the release has failed."""


class HelmDeployer:
    """Runs the guide's two commands, on a copy of the chart in `folder`."""

    def __init__(self, namespace: Namespace, folder: Path, enter: Enter, shop: Shop = SHOP) -> None:
        self._image = shop.image
        self._namespace = namespace
        self._folder = folder
        self._enter = enter
        shown = commands((EXAMPLE / "README.md").read_text())
        self._upgrade, self._rollback = (words for program, *words in shown if program == "helm")
        shutil.copytree(EXAMPLE / "chart", folder / "chart")
        template = folder / "chart/templates/shop.yaml"
        template.write_text(template.read_text().replace(SHOP.migrations, shop.migrations))

    def release(self, version: int) -> None:
        image = f"{self._image}:{version}"
        self._start([word.replace("shop:1", image) for word in self._upgrade])

    def roll_back(self) -> None:
        self._start(self._rollback)

    def wait_for_success(self) -> None:
        done = self._helm.wait(TIMEOUT_SECONDS)
        assert done.status == 0, done.stderr

    def wait_for_failure(self) -> None:
        # Helm would wait for its whole timeout. An interruption also marks the release as failed.
        self._helm.signal(signal.SIGTERM)
        assert "UPGRADE FAILED" in self._helm.wait(TIMEOUT_SECONDS).stderr

    def _start(self, words: list[str]) -> None:
        helm = self._namespace.cluster.inside(str(BIN / "helm"))
        helm += [f"--kubeconfig={kubeconfig('admin')}", f"--namespace={self._namespace.name}"]
        self._helm = self._enter(Gate(*words, command=helm, cwd=self._folder))


def repository(version: int) -> dict[str, str]:
    """Return the files that the guide commits for a version, by name."""
    files = {path.name: path.read_text() for path in (EXAMPLE / "flux").iterdir()}
    kustomization = files["kustomization.yaml"]
    files["kustomization.yaml"] = kustomization.replace('newTag: "1"', f'newTag: "{version}"')
    return files


class FluxDeployer:
    """Publishes revisions for the Kustomization of the Flux guide. The caller must delete it."""

    def __init__(
        self, origin: Repository, files: Callable[[int], dict[str, str]] = repository
    ) -> None:
        self._origin = origin
        self._namespace = namespace = origin.namespace
        self._revision = ""
        self._files = files
        self._history: list[int] = []
        source, kustomization = yaml.safe_load_all((EXAMPLES / "flux/flux.yaml").read_text())
        source["spec"]["url"] = origin.url
        kustomization["spec"]["targetNamespace"] = namespace.name
        namespace.apply(source, kustomization)

    def release(self, version: int) -> None:
        self._history.append(version)
        self._revision = self._origin.publish(self._files(version))

    def roll_back(self) -> None:
        self.release(self._history[-2])

    def wait_for_success(self) -> None:
        until(lambda: f"Applied revision: {self._revision}" in self._message(), self._message)

    def wait_for_failure(self) -> None:
        until(lambda: "status: 'Failed'" in self._message(), self._message)

    def _message(self) -> str:
        message = '--output=jsonpath={.status.conditions[?(@.type=="Ready")].message}'
        return self._namespace.kubectl("get", "kustomization/shop", message)
