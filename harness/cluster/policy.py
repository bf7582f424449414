"""Write annotated pods, and give them a gate with the policy or with the Component."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.cluster.asking import User
from harness.cluster.helpers import IMAGES, ROOT, Namespace, Object, new, until
from harness.deploy import helm_template, image_fields, with_component
from harness.guides import blocks
from service_precheck.arguments import WAIT_FOR
from service_precheck.core.project import DEFAULT_IMAGE
from service_precheck.stack.model.api.injection import INJECT
from tools.cluster.settings import HAS_BETA_POLICY, kubeconfig

GATE_IMAGE = IMAGES["service-precheck"]
ABSENT_IMAGE = "registry.invalid/service-precheck:1"
# The Job of the chart's hook.
IMAGE_CHECK = "service-precheck-image-check"
HARDENED = {
    "runAsNonRoot": True,
    "runAsUser": 4321,
    "allowPrivilegeEscalation": False,
    "readOnlyRootFilesystem": True,
    "capabilities": {"drop": ["ALL"]},
    "seccompProfile": {"type": "RuntimeDefault"},
}


def annotated(targets: str, **spec: object) -> Object:
    """Return the pod `shop` with the annotation. `spec` has further fields of its spec."""
    app = {"name": "app", "image": IMAGES["busybox"], "command": ["sleep", "infinity"]}
    metadata = {"name": "shop", "annotations": {WAIT_FOR: targets}}
    return new("Pod", "shop", metadata=metadata, spec={"containers": [app], **spec})


def labelled(pod: Object, kind: str = "Deployment", label: str = "true") -> Object:
    """Return the workload `shop` with the Component's label, and with a pod as its template."""
    metadata = {"labels": {"app": "shop"}, "annotations": pod["metadata"]["annotations"]}
    template = {"metadata": metadata, "spec": pod["spec"]}
    version = "apps/v1"
    spec: Object = {"selector": {"matchLabels": {"app": "shop"}}, "template": template}
    if kind in ("Job", "CronJob"):
        version = "batch/v1"
        spec = {"template": template | {"spec": pod["spec"] | {"restartPolicy": "Never"}}}
    if kind == "CronJob":
        spec = {"schedule": "@yearly", "jobTemplate": {"spec": spec}}
    return new(
        kind, "shop", version, metadata={"name": "shop", "labels": {INJECT: label}}, spec=spec
    )


def through_component(pod: Object, label: str = "true") -> Object:
    """Return a pod with the gate that the Component gives to its workload."""
    (workload,) = with_component(labelled(pod, label=label), **image_fields(GATE_IMAGE))
    return pod | {"spec": workload["spec"]["template"]["spec"]}


def repository_of(page: str, parent: Path) -> Path:
    """Run the first commands of a guide. Return the folder that they fill, with the test images."""
    clone, repository = parent / "clone", parent / "gitops"
    clone.mkdir()
    for folder in ("deploy", "examples"):
        (clone / folder).symlink_to(ROOT / folder)
    subprocess.run(["sh", "-ec", blocks(page, "sh")[0]], cwd=clone, check=True)
    for file in repository.rglob("*.yaml"):
        text = file.read_text().replace("mariadb:11.4", IMAGES["mariadb"])
        file.write_text(text.replace(f"image: {DEFAULT_IMAGE}\n", f"image: {GATE_IMAGE}\n"))
    return repository


def why(namespace: Namespace) -> str:
    """Return the answer of `precheck why` about a namespace, in one line."""
    answer = User(namespace.cluster, kubeconfig("admin")).why("-n", namespace.name)
    return " ".join(answer.stdout.split())


def admitted(namespace: Namespace, pod: Object) -> Object:
    """Return a pod as the API server would store it."""
    words = ("create", "--dry-run=server", "--output=json", "--filename=-")
    stored: Object = json.loads(namespace.kubectl(*words, stdin=json.dumps(pod)))
    return stored


def order(pod: Object) -> list[str]:
    """Return the names of a pod's init containers."""
    return [container["name"] for container in pod["spec"].get("initContainers", ())]


def policy_text(namespace: Namespace, *values: str) -> str:
    """Return the policy for one namespace, under its name, so that each test can have its own.

    `values` are values of the chart, such as `pullSecret=ours`.
    """
    namespaces = f"namespaces={{another,{namespace.name}}}"
    values = (f"image={GATE_IMAGE}", namespaces, f"beta={HAS_BETA_POLICY}", *values)
    text = helm_template("--no-hooks", f"--set={','.join(values)}")
    return text.replace("ame: service-precheck\n", f"ame: {namespace.name}\n")


@contextmanager
def installed(namespace: Namespace, *values: str) -> Iterator[None]:
    """Apply the policy for one namespace. Wait until it has an effect."""
    text = policy_text(namespace, *values)
    namespace.kubectl("apply", "--filename=-", stdin=text)
    try:
        wait_for_policy(namespace, is_active=True)
        yield
    finally:
        namespace.kubectl("delete", "--filename=-", stdin=text)


def gate_image(namespace: Namespace) -> str:
    """Return the image of the gate that a new annotated pod would get, or "" if it gets none."""
    trial = annotated("db")
    trial["metadata"]["name"] = "trial"
    gates = admitted(namespace, trial)["spec"].get("initContainers")
    return str(gates[0]["image"]) if gates else ""


def wait_for_policy(namespace: Namespace, *, is_active: bool) -> None:
    """Wait until annotated pods get a gate, or until they no longer do."""
    until(lambda: bool(gate_image(namespace)) == is_active, "a change of the policy")
