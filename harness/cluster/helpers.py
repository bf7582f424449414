"""Helpers for tests on a Kubernetes cluster.

They apply manifests, and read the state, events and logs of pods.

    namespace.apply(EXAMPLES / "mysql")             # a folder of manifests
    namespace.wait_ready()                          # until every workload is rolled out
    namespace.restarts()                            # {"mysql-0/mysql": 0, ...}
    namespace.kubectl("logs", "shop", "-c", "precheck")

The tests apply the examples from the documentation, and replace only the images and the namespace.
"""

import fcntl
import json
import re
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, ClassVar, Self

import yaml

from service_precheck.core.project import IMAGE
from tools.cluster import __main__ as run
from tools.cluster import images
from tools.cluster.addons import KUBECTL
from tools.cluster.daemons import AUDIT, nodes
from tools.cluster.settings import BIN, STATE

ROOT = Path(__file__).parents[2]
EXAMPLES = ROOT / "examples" / "kubernetes"
# The MariaDB of the guides.
DATABASE = EXAMPLES / "database.yaml"
EXPECTED = ROOT / "tests" / "cluster" / "expected"
# Maps each image in the examples to the image that the tests use instead.
IMAGES = {
    **dict.fromkeys(("service-precheck", IMAGE), f"{images.REGISTRY}/service-precheck:1"),
    "apache/hadoop": f"{images.REGISTRY}/hadoop:3.4.1",
    **dict.fromkeys(
        ("mariadb", "zookeeper", "gcr.io/etcd-development/etcd", "debian"),
        f"{images.REGISTRY}/services:1",
    ),
    "busybox": f"{images.REGISTRY}/busybox:1",
}
TIMEOUT_SECONDS = 120.0
MAX_LOG_LINES = 30

Object = dict[str, Any]


@contextmanager
def exclusively() -> Iterator[None]:
    """Keep the other test processes of this checkout from setting up the cluster meanwhile."""
    with open(__file__) as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


class Cluster:
    """The running test cluster."""

    def __init__(self) -> None:
        self.first = run.first(run.pid())
        self._loaded: set[str] = set()
        with exclusively():
            archive = images.ours(ROOT / "dist" / "image")
        self.load(archive)

    def load(self, archive: Path) -> None:
        """Import an image archive into both nodes, unless they already have the image."""
        if archive.name in self._loaded:
            return
        with exclusively():
            for node in nodes():
                images.put(node, archive)
        self._loaded.add(archive.name)

    def inside(self, *words: str) -> list[str]:
        """Return the command that runs a program in the first node's network.

        Programs must run there to reach the API server.
        """
        return ["nsenter", f"--net=/proc/{self.first}/ns/net", *words]

    def kubectl(self, *words: str, stdin: str | None = None, check: bool = True) -> str:
        """Run kubectl as the cluster's administrator, and return its output.

        If kubectl fails, the test fails. With `check=False`, return kubectl's error message
        instead.
        """
        # If the tests are killed, kubectl must end, too. Otherwise, `kubectl wait` would keep
        # running.
        kubectl = self.inside("setpriv", "--pdeathsig", "KILL", *KUBECTL)
        done = subprocess.run([*kubectl, *words], input=stdin, capture_output=True, text=True)
        assert not check or done.returncode == 0, f"kubectl {' '.join(words)}: {done.stderr}"
        return done.stdout if done.returncode == 0 else done.stderr

    def audit(self, containing: str = "") -> Iterator[Object]:
        """Yield the events in the API server's audit log that contain a text."""
        with AUDIT.open() as log:
            for line in log:
                if not line.endswith("\n"):
                    # The API server is still writing this line.
                    return
                if containing in line:
                    yield json.loads(line)

    def log(self, name: str) -> str:
        """Return the log of a program in the cluster, such as `kube-apiserver` or
        `node-1-kubelet`."""
        return (STATE / "logs" / f"{name}.log").read_text(errors="replace")


class Namespace:
    """The namespace of one test. A `with` block creates and deletes it.

    Let a fixture such as `enter` end the block, so that the report of a failure finds the pods.
    """

    # The namespaces in which the current test has run kubectl.
    used: ClassVar[set[Namespace]] = set()

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster = cluster
        words = re.sub(r"[^a-z0-9]+", "-", name.lower().removeprefix("test_"))[:40].strip("-")
        self.name = f"{words}-{time.monotonic_ns() & 0xFFFFFF:x}"

    def __enter__(self) -> Self:
        self.create()
        return self

    def __exit__(self, *_: object) -> None:
        self.delete()

    def create(self) -> None:
        """Create the namespace, and wait for its service account, which every pod needs."""
        self.cluster.kubectl("create", "namespace", self.name)
        account = ("get", "serviceaccount", "default", "-o=name", "--ignore-not-found")
        until(lambda: bool(self.kubectl(*account)), "the default service account")

    def delete(self) -> None:
        """Delete the namespace and its pods, without a grace period."""
        # Delete the namespace first, so that no controller replaces the pods.
        self.cluster.kubectl("delete", "namespace", self.name, "--wait=false", check=False)
        self.kubectl("delete", "pods", "--all", "--grace-period=0", "--force", check=False)

    def kubectl(self, *words: str, stdin: str | None = None, check: bool = True) -> str:
        """Run kubectl in this namespace, and return its output."""
        Namespace.used.add(self)
        return self.cluster.kubectl("--namespace", self.name, *words, stdin=stdin, check=check)

    def rendered(self, source: Path) -> list[Object]:
        """Return the objects in a manifest or a folder, changed to use this namespace and the test
        images."""
        folder = source if source.is_dir() else source.parent
        resources = sorted(path.name for path in folder.glob("*.yaml") if source in (folder, path))
        with tempfile.TemporaryDirectory() as work:
            for name in resources:
                text = (folder / name).read_text()
                # kustomize does not change the namespace in a container's arguments or in the
                # subjects of a RoleBinding.
                for written in (".namespace", "namespace: namespace"):
                    text = text.replace(written, written.removesuffix("namespace") + self.name)
                (Path(work) / name).write_text(text)
            swapped = [
                {"name": name, "newName": new.rpartition(":")[0], "newTag": new.rpartition(":")[2]}
                for name, new in IMAGES.items()
            ]
            (Path(work) / "kustomization.yaml").write_text(
                json.dumps({"resources": resources, "namespace": self.name, "images": swapped})
            )
            made = subprocess.run(
                [str(BIN / "kustomize"), "build", work], capture_output=True, text=True
            )
        assert made.returncode == 0, made.stderr
        return [resource for resource in yaml.safe_load_all(made.stdout) if resource]

    def apply(self, *sources: Path | Object) -> list[Object]:
        """Apply manifests, folders and objects with one `kubectl apply`, and return all the
        objects."""
        objects: list[Object] = []
        for source in sources:
            objects += self.rendered(source) if isinstance(source, Path) else [source]
        listed = {"apiVersion": "v1", "kind": "List", "items": objects}
        self.kubectl("apply", "-f", "-", stdin=json.dumps(listed))
        return objects

    def get(self, kind: str, name: str = "") -> Object:
        """Return the object of this kind and name.

        Without a name, return a list of all objects of the kind.
        """
        got: Object = json.loads(self.kubectl("get", kind, *([name] if name else []), "-o=json"))
        return got

    def pods(self) -> list[Object]:
        """Return all pods in the namespace."""
        got: list[Object] = self.get("pods")["items"]
        return got

    def pod(self, app: str) -> Object:
        """Return the only pod with this `app` label."""
        (pod,) = self.get("pods", f"--selector=app={app}")["items"]
        found: Object = pod
        return found

    def gate_log(self, pod: Object, container: str = "precheck") -> list[str]:
        """Return the lines of a gate's log without the parts that differ between runs."""
        log = self.kubectl("logs", pod["metadata"]["name"], "-c", container)
        return normalized(log.replace(self.name, "namespace"))

    def restarts(self) -> dict[str, int]:
        """Return the number of restarts of each container and init container. The keys are
        `POD/CONTAINER`."""
        found = {}
        for pod in self.pods():
            status = pod["status"]
            for container in (
                *status.get("initContainerStatuses", ()),
                *status.get("containerStatuses", ()),
            ):
                found[f"{pod['metadata']['name']}/{container['name']}"] = container["restartCount"]
        return found

    def unready(self) -> list[str]:
        """Return the names of the workloads that are not fully rolled out, and of the unfinished
        jobs."""
        found = []
        for workload in self.get("deployments,statefulsets,daemonsets,jobs")["items"]:
            kind, status = workload["kind"], workload.get("status", {})
            spec = workload["spec"]
            if kind == "Job":
                done = status.get("succeeded", 0) >= spec.get("completions", 1)
            elif kind == "DaemonSet":
                done = (
                    status.get("numberReady", 0) == status.get("desiredNumberScheduled", -1)
                    and status.get("observedGeneration") == workload["metadata"]["generation"]
                )
            else:
                wanted = spec.get("replicas", 1)
                done = (
                    status.get("observedGeneration") == workload["metadata"]["generation"]
                    and status.get("readyReplicas", 0) == wanted
                    and status.get("updatedReplicas", wanted) == wanted
                )
            if not done:
                found.append(f"{kind}/{workload['metadata']['name']}")
        return found

    def wait_ready(self, timeout: float = TIMEOUT_SECONDS) -> float:
        """Wait until all workloads are rolled out and all jobs are complete.

        Return how many seconds that took.
        """
        began = time.monotonic()
        until(lambda: not self.unready(), self.problems, timeout)
        return time.monotonic() - began

    def wait_for_status(self, path: str, text: str) -> None:
        """Wait until a field in the status of some pod contains a text. `path` is a JSONPath."""
        get = "get", "pods", f"--output=jsonpath={{.items[*].status.{path}}}"
        until(lambda: text in self.kubectl(*get), self.problems)

    def wait_for_running_gate(self) -> None:
        """Wait until a pod's status shows its gate. The log can be seconds ahead of the status."""
        self.wait_for_status("initContainerStatuses[*].state", "running")

    def problems(self) -> str:
        """Return the unready workloads and a table of the pods, for the message of a failure."""
        return f"{', '.join(self.unready())}\n{self.kubectl('get', 'pods', check=False)}"

    def evidence(self) -> str:
        """Return the pods' states, the events, and the end of each log. This never fails."""
        containers = "{.status.initContainerStatuses}{.status.containerStatuses}"
        states = f'{{range .items[*]}}{{.metadata.name}}: {containers}{{"\\n"}}{{end}}'
        parts = [
            self.kubectl("get", "pods,endpointslices", "-o=wide", check=False),
            self.kubectl("get", "pods", f"-o=jsonpath={states}", check=False),
            self.kubectl("get", "events", "--sort-by=.lastTimestamp", check=False),
        ]
        # The kubelet's files include the runs before a restart, and need no API server.
        for log in sorted(STATE.glob(f"*/pod-logs/{self.name}_*/*/*.log")):
            pod = log.parents[1].name.split("_")[1]
            parts.append(f"log of {pod}/{log.parent.name} after {log.stem} restarts:")
            with suppress(FileNotFoundError):
                parts += log.read_text(errors="replace").splitlines()[-MAX_LOG_LINES:]
        return "\n".join(parts)


def new(kind: str, name: str, version: str = "v1", **fields: object) -> Object:
    """Return a Kubernetes object. `fields` are its other fields, such as `spec`."""
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def normalized(log: str) -> list[str]:
    """Return the lines of a gate's log without the parts that differ between runs, such as
    times."""
    replacements = {
        r"\b10(\.\d+){3}\b": "10.0.0.1",
        # The log may name any of several servers, such as etcd-2 instead of etcd-0.
        r"-\d+(\.\S+ \(10\.0\.0\.1:)": r"-0\1",
        r"after (\d+ min( \d+ s)?|[\d.]+ m?s)": "after 1.0 s",
        "open at once": "open after 1.0 s",
        r"\d+ m?s behind": "0 s behind",
    }
    for pattern, instead in replacements.items():
        log = re.sub(pattern, instead, log)
    return [line.partition("Z ")[2] for line in log.strip().splitlines()]


def expected_log(name: str) -> list[str]:
    """Return the lines of a log in the folder `expected`, without the parts that differ between
    runs."""
    return normalized((EXPECTED / f"{name}.txt").read_text())


def ready_since(pod: Object, kind: str = "Ready") -> str:
    """Return the time at which a condition of the pod became true.

    The default is the condition `Ready`.
    """
    (found,) = [condition for condition in pod["status"]["conditions"] if condition["type"] == kind]
    assert found["status"] == "True", found
    return str(found["lastTransitionTime"])


def addresses_since(pods: list[Object]) -> str:
    """Return the time at which the last of these pods got its address.

    A pod gets its address before its containers start.
    """
    return max(ready_since(pod, "PodReadyToStartContainers") for pod in pods)


def started_at(pod: Object) -> str:
    """Return the time at which the pod's only container started."""
    (status,) = pod["status"]["containerStatuses"]
    return str(status["state"]["running"]["startedAt"])


def gate_result(pod: Object) -> Object:
    """Return the exit status and the start and end times of the pod's gate. Fail if the gate has
    restarted."""
    (status,) = pod["status"]["initContainerStatuses"]
    assert status["restartCount"] == 0
    ended: Object = status["state"]["terminated"]
    return ended


def until(
    condition: Callable[[], bool],
    description: str | Callable[[], str],
    timeout: float = TIMEOUT_SECONDS,
) -> None:
    """Wait until the condition is true.

    If this takes more than `timeout` seconds, fail with a message that contains `description`.
    """
    began = time.monotonic()
    while not condition():
        waited = time.monotonic() - began
        if waited > timeout:
            raise AssertionError(
                f"not within {timeout:.0f} s: "
                f"{description if isinstance(description, str) else description()}"
            )
        # Most conditions run kubectl, which takes CPU time from the pods.
        time.sleep(min(0.1 + waited / 10, 1.0))
