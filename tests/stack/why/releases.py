"""Add objects of Flux to a snapshot. The reasons and messages are those of its controllers."""

from service_precheck.stack.model.objects.base import RELEASES
from tests.stack.snapshot import Json, Snapshot
from tests.stack.why.situations import ago

REJECTED = 'Widget/one dry-run failed: no matches for kind "Widget" in version "a.test/v1"'
GIT = {"kind": "GitRepository", "name": "fleet"}


def report(resource: Json, reason: str, message: str = "", name: str = "Ready") -> Json:
    """Set a condition. Its reason decides its status."""
    status = {"Succeeded": "True", "Progressing": "Unknown"}.get(reason, "False")
    status = "True" if name in ("Remediated", "Stalled") else status
    new = {"type": name, "status": status, "reason": reason, "message": message}
    others = [item for item in resource["status"].get("conditions", ()) if item["type"] != name]
    resource["status"]["conditions"] = [*others, new | {"observedGeneration": 1}]
    return resource


def add(snapshot: Snapshot, kind: str, name: str, /, **spec: object) -> Json:
    """Add a ready object of Flux to the namespace flux-system."""
    version = f"{RELEASES.get(kind, 'source.toolkit.fluxcd.io')}/v1"
    metadata = {"name": name, "namespace": "flux-system", "generation": 1}
    metadata["creationTimestamp"] = ago(snapshot, 600)
    status = {} if kind in RELEASES else {"artifact": {"revision": "new"}}
    spec = {"targetNamespace": "shop", **spec} if kind in RELEASES else spec
    snapshot.objects.append(
        {"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec, "status": status}
    )
    return report(snapshot.objects[-1], "Succeeded")


def kustomization(snapshot: Snapshot, name: str, after: str = "", **spec: object) -> Json:
    """Add a Kustomization that is ready, or waits for the one named `after`."""
    if not any(resource["kind"] == "GitRepository" for resource in snapshot.objects):
        add(snapshot, "GitRepository", "fleet")
    spec = {"sourceRef": GIT, "wait": True, "dependsOn": [{"name": after}] * bool(after), **spec}
    release = add(snapshot, "Kustomization", name, **spec)
    message = f"dependency 'flux-system/{after}' is not ready"
    return report(release, "DependencyNotReady", message) if after else release


def apply(release: Json, resource: Json) -> Json:
    """Record that a release has applied an object, and return the release."""
    group, metadata = RELEASES[release["kind"]], resource["metadata"]
    metadata["labels"] = {
        f"{group}/{key}": release["metadata"][key] for key in ("name", "namespace")
    }
    api = resource["apiVersion"].rpartition("/")[0]
    entry = {"id": f"{metadata['namespace']}_{metadata['name']}_{api}_{resource['kind']}"}
    release["status"].setdefault("inventory", {"entries": []})["entries"].append(entry)
    return release


def chain(snapshot: Snapshot, target: str = "shop") -> Json:
    """Add apps, which waits for base, which fails. Return apps."""
    report(
        kustomization(snapshot, "base", targetNamespace="infra"), "ReconciliationFailed", REJECTED
    )
    return kustomization(snapshot, "apps", "base", targetNamespace=target)
