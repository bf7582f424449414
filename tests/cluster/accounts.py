"""Service accounts for gates, and the objects that these gates wait for."""

import json
import subprocess
from collections import Counter
from pathlib import Path

import yaml

from harness.cluster.helpers import Namespace, Object
from harness.process import CLI, GATE, Gate
from tools.cluster.pki import PKI
from tools.cluster.settings import API


# This container becomes ready when the test calls `make_ready`.
class Account:
    """A service account in the test's namespace.

    Its methods run gates that log in with this account.
    """

    def __init__(self, namespace: Namespace, folder: Path, name: str = "gate") -> None:
        self.namespace, self.name = namespace, name
        self.user = f"system:serviceaccount:{namespace.name}:{name}"
        namespace.kubectl("create", "serviceaccount", name)
        self.token = folder / f"{name}.token"
        self.renew()
        self.file = folder / f"{name}.kubeconfig"
        cluster = {"server": API, "certificate-authority": str(PKI / "ca.crt")}
        context = {"cluster": "c", "user": "u", "namespace": namespace.name}
        self.file.write_text(
            json.dumps(
                {
                    "current-context": "x",
                    "contexts": [{"name": "x", "context": context}],
                    "clusters": [{"name": "c", "cluster": cluster}],
                    "users": [{"name": "u", "user": {"tokenFile": str(self.token)}}],
                }
            )
        )

    def renew(self) -> None:
        """Write a new token to the account's token file."""
        new = self.token.with_suffix(".new")
        new.write_text(self.namespace.kubectl("create", "token", self.name))
        new.rename(self.token)

    def allow(self, role: str = "cluster-admin") -> None:
        """Grant the account a cluster role in the namespace.

        The default role, `cluster-admin`, has all permissions.
        """
        binding = f"{self.namespace.name}-{self.name}"
        words = (f"--clusterrole={role}", f"--serviceaccount={self.namespace.name}:{self.name}")
        self.namespace.kubectl("create", "rolebinding", binding, *words)

    def gate(self, *targets: str, options: tuple[str, ...] = ()) -> Gate:
        """Return a gate that waits for these targets and logs in with this account."""
        texts = [f"{target}#kubeconfig={self.file}" for target in targets]
        env = {"KUBECONFIG": str(self.file)}
        return Gate(*texts, *options, command=self.namespace.cluster.inside(*GATE), env=env)

    def check(self, target: str) -> tuple[int, str]:
        """Run `precheck check` for a target, and return its exit status and output."""
        words = self.namespace.cluster.inside(*CLI, "check", f"{target}#kubeconfig={self.file}")
        done = subprocess.run(words, capture_output=True, text=True)
        return done.returncode, done.stdout + done.stderr

    def ready(self, targets: dict[str, str]) -> set[str]:
        """Return the names of the targets that are ready."""
        return self._with_cause(targets, None)

    def forbidden(self, targets: dict[str, str]) -> set[str]:
        """Return the names of the targets for which the account lacks a permission."""
        return self._with_cause(targets, "forbidden")

    def _with_cause(self, targets: dict[str, str], cause: str | None) -> set[str]:
        texts = [f"{target}#kubeconfig={self.file}" for target in targets.values()]
        words = self.namespace.cluster.inside(*CLI, "check", "--output", "json", *texts)
        done = subprocess.run(words, capture_output=True, text=True)
        states = json.loads(done.stdout)["dependencies"]
        return {
            name for name, state in zip(targets, states, strict=True) if state["cause"] == cause
        }

    def requests(self) -> Counter[tuple[str, str, int]]:
        """Count the account's requests by verb, resource and status."""
        seen = {}
        for event in self.namespace.cluster.audit(self.user):
            if event["user"].get("username") == self.user:
                resource = event.get("objectRef", {}).get("resource") or event["requestURI"]
                status = event.get("responseStatus", {}).get("code", 0)
                seen[event["auditID"]] = (event["verb"], resource, status)
        return Counter(seen.values())

    def refused(self, since: str) -> int:
        """Count the gates' requests that the API server has refused because the token was invalid.

        Ignore requests before `since`, which is a time in the audit log's format.
        """
        return sum(
            event["userAgent"] == "service-precheck"
            and f"/namespaces/{self.namespace.name}/" in event["requestURI"]
            and event.get("responseStatus", {}).get("code") == 401
            and event["requestReceivedTimestamp"] >= since
            for event in self.namespace.cluster.audit(self.namespace.name)
        )


def make_ready(namespace: Namespace, *pods: str) -> None:
    """Make these pods ready, or let them finish if they belong to a job."""
    for pod in pods:
        namespace.kubectl("exec", pod, "--", "/bin/touch", "/ready")


def running(namespace: Namespace) -> int:
    """Return the number of running pods, whether they are ready or not."""
    statuses = [pod["status"].get("containerStatuses", [{}])[0] for pod in namespace.pods()]
    return sum("running" in status.get("state", ()) for status in statuses)


def serving(namespace: Namespace, service: str) -> list[bool]:
    """Return the condition `serving` of each endpoint of a Service, sorted."""
    slices = namespace.get("endpointslices", f"--selector=kubernetes.io/service-name={service}")
    ends = [
        end for endpoint_slice in slices["items"] for end in endpoint_slice.get("endpoints") or ()
    ]
    return sorted(end["conditions"]["serving"] for end in ends)


def rights(account: Account, *targets: str) -> list[Object]:
    """Return the roles and bindings that `precheck rbac` prints for these targets and this
    account."""
    words = ("rbac", *targets, "--namespace", account.namespace.name)
    more = ("--service-account", account.name)
    done = subprocess.run([*CLI, *words, *more], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return list(yaml.safe_load_all(done.stdout))
