"""Small Kubernetes objects for the tests of `precheck lint`."""

from collections.abc import Iterator
from typing import Any

from service_precheck.arguments import WAIT_FOR
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.injection import CONTAINER
from service_precheck.stack.model.objects.base import RELEASES
from service_precheck.stack.model.objects.cloudnative_pg import with_expected
from service_precheck.stack.model.objects.parsing import parse_object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.start.startup import Startup

Json = dict[str, Any]


def graph_of(*manifests: Json) -> Startup:
    """Return who waits for whom among these objects."""
    objects = (parse_object(Document(manifest, "default")) for manifest in manifests)
    return Startup(Stack(with_expected(objects)))


def workload(name: str, *targets: str, kind: str = "Deployment", **spec: object) -> Json:
    """Return a workload whose gate has these targets.

    `hook` is the annotation of a hook of Helm.
    """
    gate = {"name": "gate", "image": "service-precheck", "args": list(targets)}
    pod = {
        "initContainers": [gate] if targets else [],
        "containers": [{"name": "main", "image": "x"}],
    }
    annotations = {"helm.sh/hook": spec.pop("hook")} if "hook" in spec else {}
    return {
        "apiVersion": "batch/v1" if kind == "Job" else "apps/v1",
        "kind": kind,
        "metadata": {"name": name, "annotations": annotations},
        "spec": {"template": {"metadata": {"labels": {"app": name}}, "spec": pod}, **spec},
    }


def service(name: str, app: str = "", **spec: object) -> Json:
    """Return a Service with port 80 for the workload `app` (default: the one with the same
    name)."""
    spec = {"selector": {"app": app or name}, "ports": [{"port": 80}], **spec}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}


def headless(name: str, *, early: bool = False) -> Json:
    """Return a Service without an address. With `early`, it publishes pods that are not ready."""
    return service(name, clusterIP="None", publishNotReadyAddresses=early)


def three(*targets: str, policy: str = "Parallel") -> Json:
    """Return a StatefulSet with three pods."""
    spec = {"serviceName": "zk", "replicas": 3, "podManagementPolicy": policy}
    return workload("zk", *targets, kind="StatefulSet", **spec)


def with_pod(manifest: Json, **fields: object) -> Json:
    """Return a workload after setting fields in the spec of its pods."""
    manifest["spec"]["template"]["spec"].update(fields)
    return manifest


def shell(script: str, name: str = "setup", **variables: str) -> Json:
    """Return a container that runs a script."""
    env = [{"name": key, "value": value} for key, value in variables.items()]
    return {"name": name, "image": "x", "command": ["sh", "-c", script], "env": env}


def release(name: str, *depends_on: str, kind: str = "Kustomization", **spec: object) -> Json:
    """Return a Kustomization or a HelmRelease of Flux."""
    spec["dependsOn"] = [{"name": first} for first in depends_on]
    version = f"{RELEASES[kind]}/v1"
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def applied(name: str, *manifests: Json) -> list[Json]:
    """Return objects with the labels of the Kustomization that applies them."""
    group = RELEASES["Kustomization"]
    labels = {f"{group}/name": name, f"{group}/namespace": "default"}
    return [item | {"metadata": item["metadata"] | {"labels": labels}} for item in manifests]


def large_stack(count: int) -> Iterator[Json]:
    """Yield a chain of workloads, each with a Service and the address of another one.

    Half of them wait with a gate, and half with a shell loop.
    """
    for number in range(count):
        name, following = f"app-{number}", f"app-{number + 1}"
        pod = {"containers": [shell("exec serve", API_URL=f"http://app-{number // 2}:80/v1")]}
        if number == count - 1:
            yield workload(name)
        elif number % 2:
            yield with_pod(workload(name, f"{following}:80"), **pod)
        else:
            loop = shell(f"until nc -z {following} 80; do sleep 1; done", "wait")
            yield with_pod(workload(name), initContainers=[loop], **pod)
        yield service(name)


def pod(name: str, env: Json, image: str = "shop") -> Json:
    """Return a pod. A value in `env` is a text or a `valueFrom`."""
    items = [{"name": n, "value" if isinstance(v, str) else "valueFrom": v} for n, v in env.items()]
    spec = {"containers": [{"name": name, "image": image, "env": items}]}
    metadata = {"name": name, "labels": {"app": name}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def annotated(manifest: Json, targets: str, container: str = "") -> Json:
    """Return a workload whose pod template has the annotation."""
    annotations = {WAIT_FOR: targets} | ({CONTAINER: container} if container else {})
    manifest["spec"]["template"]["metadata"]["annotations"] = annotations
    return manifest


def verdicts(*manifests: Json) -> list[str]:
    """Return the level and the rule of each finding of `lint`."""
    return [f"{finding.level} {finding.rule}" for finding in findings(graph_of(*manifests))]
