"""Images and manifests that several cluster tests share."""

import subprocess

from harness.cluster.helpers import (
    Cluster,
    Namespace,
    Object,
    new,
    normalized,
    until,
)
from harness.guides import ROOT, commands, guide, section
from harness.transcripts import steps
from tools.cluster.images import REGISTRY
from tools.cluster.settings import BIN, kubeconfig

BUSYBOX = f"{REGISTRY}/busybox:1"
OURS = f"{REGISTRY}/service-precheck:1"
# A gate prints this after its login to the database of the guides.
LOGGED_IN = "ready: mysql://app:***@database:3306/shop"


def follow_guide(namespace: Namespace, pod: str) -> None:
    """Run the Kubernetes guide's first commands with an example pod, and compare the log."""
    page = section(guide("kubernetes"), "Add the gate with an annotation")
    page = page.replace("annotated", pod).replace(".default.", ".namespace.")
    apply, start_database, wait = (line[1:] for line in commands(page) if line[0] == "kubectl")
    (((_, *logs), output),) = steps(page)
    namespace.apply(ROOT / apply[-1])
    shown = normalized(output)

    def log() -> list[str]:
        text = namespace.kubectl(*logs, check=False)
        return normalized(text.replace(namespace.name, "namespace"))

    until(lambda: log()[: len(shown)] == shown, namespace.problems)
    namespace.apply(ROOT / start_database[-1])
    namespace.kubectl(*wait)
    assert LOGGED_IN in namespace.kubectl(*logs)


RESTRICTED = "pod-security.kubernetes.io/enforce=restricted"


def restrict(namespace: Namespace) -> None:
    """Enforce Pod Security `restricted`, and a quota, for which each container needs limits."""
    namespace.cluster.kubectl("label", "namespace", namespace.name, RESTRICTED)
    set_quota(namespace, {"limits.cpu": "1", "limits.memory": "240Mi"})


def set_quota(namespace: Namespace, hard: dict[str, str]) -> None:
    """Create a ResourceQuota, and wait until it has an effect."""
    namespace.apply(new("ResourceQuota", "quota", spec={"hard": hard}))
    until(lambda: bool(namespace.get("resourcequota", "quota")["status"]), namespace.problems)


def program(name: str, *words: str, inside: Cluster | None = None, fails: bool = False) -> str:
    """Run helm or kustomize, and return its output.

    With `fails=True`, the program must fail, and the function returns the error message. With
    `inside`, the program can reach the API server of that cluster.
    """
    command = [str(BIN / name), *words]
    if inside is not None:
        command = inside.inside(*command, f"--kubeconfig={kubeconfig('admin')}")
    done = subprocess.run(command, capture_output=True, text=True)
    assert (done.returncode != 0) is fails, done.stderr
    return done.stderr if fails else done.stdout


UNREADY = {
    "name": "main",
    "image": BUSYBOX,
    "command": ["/bin/sh", "-c", "sleep infinity"],
    "readinessProbe": {"exec": {"command": ["/bin/cat", "/ready"]}, "periodSeconds": 1},
}


def template(app: str, container: Object, **spec: object) -> Object:
    """Return a pod template with one container and the label `app`."""
    pod = {"terminationGracePeriodSeconds": 0, "containers": [container], **spec}
    return {"metadata": {"labels": {"app": app}}, "spec": pod}


def workload(kind: str, name: str, container: Object = UNREADY, **spec: object) -> Object:
    """Return a Deployment, StatefulSet or DaemonSet."""
    selector = {"matchLabels": {"app": name}}
    whole = {"selector": selector, "template": template(name, container), **spec}
    return new(kind, name, "apps/v1", spec=whole)


def job(name: str, script: str) -> Object:
    """Return a Job that runs a shell script once."""
    container = {"name": "main", "image": BUSYBOX, "command": ["/bin/sh", "-c", script]}
    pod = template(name, container, restartPolicy="Never")
    return new("Job", name, "batch/v1", spec={"backoffLimit": 0, "template": pod})


PROBE = {"tcpSocket": {"port": 8000}, "periodSeconds": 1}


def server(script: str = "true", **fields: object) -> Object:
    """Return a container that runs a script, and then listens on port 8000."""
    command = ["sh", "-c", f"{script}; exec httpd -f -p 8000"]
    return {"name": "main", "image": BUSYBOX, "command": command, "readinessProbe": PROBE, **fields}
