"""Run `precheck why` in the cluster."""

import json
from dataclasses import dataclass
from pathlib import Path

from harness.cluster.helpers import IMAGES, Cluster, Namespace, Object
from harness.process import CLI, Finished, run
from tools.cluster.settings import BIN, STATE, kubeconfig

# `why` reports a state that is younger than this as "starting", because Kubernetes may still react.
REACTION_SECONDS = 20
SWAPS = {
    "busybox:1.37": IMAGES["busybox"],
    "registry.example/service-precheck:0.1.0": IMAGES["service-precheck"],
    # Debian's BusyBox lacks this option.
    "nc -z": "nc </dev/null",
    # See `Running.release`.
    "sleep 108": "until [ -e /go ]; do sleep 1; done",
}


@dataclass
class User:
    """Somebody who runs `precheck why`. `config` is their kubeconfig file."""

    cluster: Cluster
    config: Path

    @classmethod
    def viewer(cls, namespace: Namespace, *, everywhere: bool) -> User:
        """Return a user who has only the role `view`, in all namespaces or in this one."""
        name = f"viewer-{namespace.name}"
        namespace.kubectl("create", "serviceaccount", "viewer")
        binding = "clusterrolebinding" if everywhere else "rolebinding"
        account = f"--serviceaccount={namespace.name}:viewer"
        namespace.kubectl("create", binding, name, "--clusterrole=view", account)
        config = json.loads(kubeconfig("admin").read_text())
        config["users"][0]["user"] = {
            "token": namespace.kubectl("create", "token", "viewer").strip()
        }
        config["contexts"][0]["context"]["namespace"] = namespace.name
        (STATE / name).write_text(json.dumps(config))
        return cls(namespace.cluster, STATE / name)

    def why(self, *words: str) -> Finished:
        return self.precheck("why", *words)

    def precheck(self, *words: str) -> Finished:
        return run(*words, command=self.cluster.inside(*CLI), env=self.variables)

    @property
    def variables(self) -> dict[str, str]:
        return {
            "PATH": f"{BIN}:/usr/bin:/bin",
            "KUBECONFIG": str(self.config),
            "KUBECACHEDIR": f"{STATE}/kubectl",
        }


def why(namespace: Namespace, *words: str, status: int = 1) -> Object:
    """Return the answer that an administrator gets, after checking the exit status."""
    admin = User(namespace.cluster, kubeconfig("admin"))
    done = admin.why(*words, "-n", namespace.name, "-o", "json")
    assert done.status == status, done
    document: Object = json.loads(done.stdout)
    return document


def why_as_viewer(namespace: Namespace, *words: str) -> Object:
    """Return the answer for a new user who may view only this namespace."""
    done = User.viewer(namespace, everywhere=False).why(*words, "-o", "json")
    document: Object = json.loads(done.stdout)
    return document
