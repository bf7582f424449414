"""Run Argo CD's application controller and repository server beside the cluster during a test.

Argo CD's CLI contains its servers. It does not contain the definitions of its custom resources, so
these have no schema here.
"""

import os
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from .settings import BIN, kubeconfig

_REDIS = "--redis=127.0.0.1:6379"
_SERVERS = {
    "redis": ("redis-server", "--bind", "127.0.0.1", "--save", ""),
    "argocd-repo-server": ("argocd", "--address=127.0.0.1", "--metrics-address=127.0.0.1", _REDIS),
    "argocd-application-controller": (
        "argocd",
        "-n=argocd",
        "--repo-server=127.0.0.1:8081",
        _REDIS,
    ),
}
# The objects without which the controller does not start, or syncs nothing.
SETTINGS = """
apiVersion: v1
kind: ConfigMap
metadata: {name: argocd-cm, namespace: argocd, labels: {app.kubernetes.io/part-of: argocd}}
---
apiVersion: v1
kind: Secret
metadata: {name: argocd-secret, namespace: argocd, labels: {app.kubernetes.io/part-of: argocd}}
stringData: {server.secretkey: only-for-tests}
---
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: default, namespace: argocd}
spec:
  sourceRepos: ["*"]
  destinations: [{server: "*", namespace: "*"}]
  clusterResourceWhitelist: [{group: "*", kind: "*"}]
"""


def definition(kind: str) -> dict[str, Any]:
    """Return the CustomResourceDefinition of `Application` or `AppProject`."""
    plural = f"{kind.lower()}s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.argoproj.io"},
        "spec": {
            "group": "argoproj.io",
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [{"name": "v1alpha1", "served": True, "storage": True, "schema": schema}],
        },
    }


@contextmanager
def running(inside: Sequence[str], folder: Path) -> Iterator[None]:
    """Run the servers, with their logs in `folder`. `inside` enters the first node's network."""
    env = {
        "PATH": f"{BIN}:{os.environ['PATH']}",
        "HOME": str(folder),
        "TMPDIR": str(folder),
        "KUBECONFIG": str(kubeconfig("admin")),
        "ARGOCD_FAKE_IN_CLUSTER": "true",
        "ARGOCD_GPG_ENABLED": "false",
        "ARGOCD_PLUGINSOCKFILEPATH": str(folder),
    }
    with ExitStack() as stack:
        for name, words in _SERVERS.items():
            log = stack.enter_context((folder / f"{name}.log").open("wb"))
            command = [*inside, "setpriv", "--pdeathsig", "KILL", *words]
            own = env | {"ARGOCD_BINARY_NAME": name}
            server = subprocess.Popen(command, env=own, cwd=folder, stdout=log, stderr=log)
            stack.enter_context(server)
            stack.callback(server.kill)
        yield
