"""The shop under Flux or Argo CD, with statuses as the real controllers write them."""

import pytest

from service_precheck.stack.rollout.sources.gitops import git
from tests.stack.rollout.objects import DAY, Shop
from tests.stack.rollout.simulation import Run, rollout
from tests.stack.snapshot import Json, Snapshot

OLD, OURS, LATER = "1f0e6d5" + "a" * 33, "4c7b21e" + "b" * 33, "9d3a8f0" + "c" * 33
SOURCES = "source.toolkit.fluxcd.io/v1"


def revision(digest: str) -> str:
    return f"main@sha1:{digest}"


def follow(snapshot: Snapshot, root: str, *words: str, parents=(), **options) -> Run:
    """Follow our commit. With `parents`, a shallow clone has it, and otherwise there is none."""
    header = "".join(f"parent {parent}\n" for parent in parents)
    answers = {"log": str(int(snapshot.now - 60)), "cat-file commit": header} if parents else {}

    def query(*asked: str) -> str | None:
        return next(
            (text for start, text in answers.items() if " ".join(asked).startswith(start)), None
        )

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(git, "query", query)
        return rollout(snapshot, root, f"--revision={OURS}", *words, **options)


class Flux(Shop):
    """The Kustomization `apps` has applied our commit ten seconds ago."""

    def __init__(self, snapshot: Snapshot | None = None) -> None:
        super().__init__()
        self.snapshot = snapshot or self.snapshot
        self.source = self.repository("config", OURS)
        self.apps = self.kustomization("apps", *self.members)

    def follow(self, *words: str, root: str = "kustomization/apps", **options) -> Run:
        return follow(self.snapshot, root, *words, **options)

    def object(self, kind: str, name: str, version: str, spec: Json, status: Json) -> Json:
        status = {"observedGeneration": 1, "conditions": [], **status}
        metadata = {"generation": 1}
        item = self.add_other(
            kind, name, version, age=DAY, metadata=metadata, spec=spec, status=status
        )
        self.report(item, "Ready", "True", "Succeeded")
        return item

    def repository(self, name: str, digest: str) -> Json:
        artifact = {"revision": revision(digest), "lastUpdateTime": self.ago(10)}
        spec = {"url": f"https://git.example/{name}"}
        return self.object("GitRepository", name, SOURCES, spec, {"artifact": artifact})

    def kustomization(self, name: str, *members: Json, at: str = OURS, **spec) -> Json:
        spec = {"interval": "10m", "sourceRef": {"kind": "GitRepository", "name": "config"}} | spec
        status = dict.fromkeys(("lastAppliedRevision", "lastAttemptedRevision"), revision(at))
        item = self.object("Kustomization", name, "kustomize.toolkit.fluxcd.io/v1", spec, status)
        self.own(item, *members)
        return item

    def helm_release(self, **spec) -> Json:
        """Let `apps` apply a HelmRelease, which has the shop's objects."""
        origin = {"sourceRef": {"kind": "HelmRepository", "name": "charts"}}
        self.object("HelmRepository", "charts", SOURCES, {}, {})
        self.chart = self.object(
            "HelmChart", "shop-web", SOURCES, origin, {"artifact": {"revision": "2.0.0"}}
        )
        status = {"lastAttemptedGeneration": 1, "lastAttemptedRevision": "2.0.0"}
        spec = {"chart": {"spec": origin}} | spec
        item = self.object("HelmRelease", "web", "helm.toolkit.fluxcd.io/v2", spec, status)
        self.apps["status"]["inventory"]["entries"].clear()
        self.own(self.apps, item)
        self.own(item, *self.members)
        return item

    def own(self, release: Json, *members: Json) -> None:
        """Add some objects to the inventory of a release, and label them."""
        entries = release["status"].setdefault("inventory", {"entries": []})["entries"]
        tool = release["apiVersion"].partition("/")[0]
        for item in members:
            group, metadata = item["apiVersion"].rpartition("/")[0], item["metadata"]
            entries.append(
                {"id": f"{metadata['namespace']}_{metadata['name']}_{group}_{item['kind']}"}
            )
            labels = {f"{tool}/name": release["metadata"]["name"], f"{tool}/namespace": "shop"}
            metadata["labels"] = metadata.get("labels", {}) | labels

    def report(
        self, item: Json, name: str, status: str, reason: str, message: str = "", age: float = 8
    ) -> None:
        """Set a condition for the object's present generation."""
        conditions = [other for other in item["status"]["conditions"] if other["type"] != name]
        fields = {"type": name, "status": status, "reason": reason, "message": message}
        fields |= {
            "lastTransitionTime": self.ago(age),
            "observedGeneration": item["metadata"]["generation"],
        }
        item["status"]["conditions"] = [*conditions, fields]
        item["metadata"]["managedFields"] = [
            {"time": self.ago(9)},
            {"time": self.ago(age), "subresource": "status"},
        ]

    def fail(self, reason: str, message: str, at: str = OURS) -> None:
        """Let the last attempt of `apps` fail."""
        self.apps["status"] |= {
            "lastAppliedRevision": revision(OLD),
            "lastAttemptedRevision": revision(at),
        }
        self.report(self.apps, "Ready", "False", reason, message)


class ArgoCd(Shop):
    """The Application `shop` has synced our commit."""

    def __init__(self) -> None:
        super().__init__()
        self.application = self.add_application("shop", *self.members)
        self.status = self.application["status"]

    def follow(self, *words: str, **options) -> Run:
        return follow(self.snapshot, "application/shop", *words, **options)

    def add_application(self, name: str, *members: Json) -> Json:
        source = {"repoURL": "https://git.example/shop", "targetRevision": "main", "path": name}
        spec = {
            "source": source,
            "destination": {"name": "in-cluster"},
            "syncPolicy": {"automated": {}},
        }
        result = {"revision": OURS, "source": dict(source), "resources": list(map(listed, members))}
        status = {
            "sync": {"status": "Synced", "revision": OURS, "comparedTo": {"source": dict(source)}},
            "resources": list(map(listed, members)),
            "reconciledAt": self.ago(10),
            "operationState": {
                "phase": "Succeeded",
                "startedAt": self.ago(10),
                "syncResult": result,
            },
        }
        return self.add_other("Application", name, "argoproj.io/v1alpha1", spec=spec, status=status)

    def leave_unsynced(self, application: Json | None = None) -> None:
        """Argo CD has compared our commit, but its last sync was for the previous one."""
        status = (application or self.application)["status"]
        status["sync"]["status"] = status["resources"][0]["status"] = "OutOfSync"
        status["operationState"]["syncResult"]["revision"] = OLD


def listed(item: Json) -> Json:
    """Return the entry for an object in the status of an Application."""
    names = {name: item["metadata"][name] for name in ("namespace", "name")}
    group = item["apiVersion"].rpartition("/")[0]
    return {"group": group, "kind": item["kind"], "status": "Synced", **names}
