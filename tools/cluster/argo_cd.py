"""Run Argo CD's application controller and repository server beside the cluster.

Argo CD's CLI contains its servers. It does not contain the definitions of its custom resources, so
these have no schema here.
"""

import json
from typing import Any

from . import beside, git_server

API_SERVER = "127.0.0.1:8079"
_REPO_SERVER = "--repo-server=127.0.0.1:8081"
_KINDS = ("Application", "ApplicationSet", "AppProject")
_REDIS = "--redis=127.0.0.1:6379"
_SERVERS = {
    "redis": ("redis-server", "--bind", "127.0.0.1", "--save", ""),
    "argocd-repo-server": ("argocd", "--address=127.0.0.1", "--metrics-address=127.0.0.1", _REDIS),
    "argocd-application-controller": ("argocd", "-n=argocd", _REPO_SERVER, _REDIS),
}
# The objects without which the controller does not start, or syncs nothing.
_SETTINGS = """
apiVersion: v1
kind: Namespace
metadata: {name: argocd}
---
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


def _definition(kind: str) -> dict[str, Any]:
    """Return the CustomResourceDefinition of a kind."""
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


def start() -> None:
    """Install Argo CD's kinds, and start its servers and the Git server, unless they run."""
    git_server.start()
    if beside.log_of("redis").exists():
        return
    beside.apply("\n---\n".join(json.dumps(_definition(kind)) for kind in _KINDS))
    beside.apply(_SETTINGS)
    for name, words in _SERVERS.items():
        _start(name, *words)


def start_api_server() -> None:
    """Start the server that Argo CD's CLI needs, without a login. Call `start` first."""
    host, _, port = API_SERVER.partition(":")
    addresses = (f"--address={host}", f"--port={port}", f"--metrics-address={host}")
    words = ("-n=argocd", "--insecure", "--disable-auth", _REPO_SERVER, _REDIS)
    _start("argocd-server", "argocd", *addresses, *words)


def _start(name: str, *words: str) -> None:
    env = {
        "ARGOCD_BINARY_NAME": name,
        "ARGOCD_FAKE_IN_CLUSTER": "true",
        "ARGOCD_GPG_ENABLED": "false",
        "ARGOCD_PLUGINSOCKFILEPATH": str(beside.FOLDER),
    }
    beside.start(name, *words, env=env)
