"""One commit for each status that decides a result. `BLIND` has those in the folder `blind`."""

import json
import time
from dataclasses import replace
from pathlib import Path

from harness.cluster.charts import ERROR, hook, shop
from harness.cluster.helpers import Object, new, until
from harness.cluster.repository import Files
from harness.cluster.workloads import job, server, workload
from service_precheck.stack.model.start.orders import ARGO_HOOK
from tools.cluster import git_server

from .trial import Case, Trial

_SOURCES = "source.toolkit.fluxcd.io/v1"
_GIT = {"kind": "GitRepository", "name": "git"}
_LOG = "cannot parse the settings"
CRASHING = shop(command=["sh", "-c", f"echo {_LOG}; exit 1"])
_SLOW = shop(**server("sleep 25"))


def text(*objects: Object) -> str:
    """Return a file with some objects."""
    return "\n---\n".join(json.dumps(item, indent=1) for item in objects)


def _own(kind: str, name: str, version: str, **fields: object) -> Object:
    item = new(kind, name, version, **fields)
    item["metadata"]["namespace"] = "NAMESPACE"
    return item


def kustomization(name: str = "apps", **spec: object) -> Object:
    """Return a Kustomization for the folder with its name."""
    usual = {"interval": "10m", "path": name, "prune": True, "sourceRef": _GIT}
    spec = usual | {"targetNamespace": "NAMESPACE"} | spec
    return _own("Kustomization", name, "kustomize.toolkit.fluxcd.io/v1", spec=spec)


def flux(after: Files, *roots: Object, before: Files | None = None, cause: str = "") -> Case:
    """Return a commit for `kustomization/apps`. By default, its folder has the first shop."""
    spec = {"interval": "10m", "url": "REPOSITORY", "ref": {"branch": "main"}}
    bootstrap = text(_own("GitRepository", "git", _SOURCES, spec=spec), *roots or [kustomization()])
    return Case("kustomization/apps", bootstrap, before or app(*shop(1)), after, cause)


def app(*objects: Object, folder: str = "apps") -> dict[str, str]:
    """Return the files of a folder."""
    return {f"{folder}/all.yaml": text(*objects)}


def _suspended(name: str, case: Case) -> Case:
    # Flux would undo a change by kubectl.
    change = ("--field-manager=flux", "--type=merge", '--patch={"spec": {"suspend": true}}')
    patch = ("patch", name, *change)
    cause = f"{name.partition('/')[2]} is suspended.*follow only a part"
    return replace(case, cause=cause, prepare=lambda trial: trial.namespace.kubectl(*patch))


def _nested(objects: list[Object], cause: str = "") -> Case:
    before = app(kustomization("child")) | app(*shop(1), folder="child")
    return flux(app(*objects, folder="child"), before=before, cause=cause)


def _dependent(objects: list[Object], cause: str = "") -> Case:
    roots = kustomization("infra", wait=True), kustomization(dependsOn=[{"name": "infra"}])
    before = app(*shop(1), folder="infra") | app(workload("Deployment", "api", server()))
    return flux(app(*objects, folder="infra"), *roots, before=before, cause=cause)


def _release(version: int = 1, strategy: str = "Revision", **spec: object) -> Object:
    chart = {"spec": {"chart": "./chart", "sourceRef": _GIT, "reconcileStrategy": strategy}}
    spec = {"interval": "10m", "chart": chart, "values": {"version": version}} | spec
    return _own("HelmRelease", "shop", "helm.toolkit.fluxcd.io/v2", spec=spec)


def _chart(*objects: Object) -> dict[str, str]:
    template = text(*objects).replace('"value": "1"', '"value": "{{ .Values.version }}"')
    metadata = "{apiVersion: v2, name: shop, version: 1.0.0}"
    return {"chart/Chart.yaml": metadata, "chart/templates/all.yaml": template}


def _helm(after: Files, *objects: Object, cause: str = "") -> Case:
    case = flux(after, before=app(*objects or [_release()]) | _chart(*shop(1)), cause=cause)
    return replace(case, follow="helmrelease/shop")


def _values_from(kind: str, values: str) -> Case:
    """Nothing happens before the interval, so the trial asks Flux to reconcile."""
    release = _release(strategy="ChartVersion", values={}, valuesFrom=[{"kind": kind, "name": "v"}])

    def holder(content: str) -> Object:
        field = "data" if kind == "ConfigMap" else "stringData"
        return _own(kind, "v", "v1", **{field: {"values.yaml": content}})

    def interval(trial: Trial) -> None:
        time.sleep(15)
        trial.repository.notify_flux("helmreleases")

    case = _helm(app(release, holder(values)), release, holder("version: 1"))
    return replace(case, then=interval)


def _after(changes: Files, sign: str, case: Case) -> Case:
    """Return the case with an earlier commit, after which the statuses contain the `sign`."""
    return replace(case, prepare=lambda trial: trial.land(changes, sign))


def _from_image() -> Case:
    spec = {"interval": "10m", "url": f"oci://{git_server.ADDRESS}/NAMESPACE", "insecure": True}
    root = kustomization(sourceRef={"kind": "OCIRepository", "name": "image"})
    bootstrap = text(_own("OCIRepository", "image", _SOURCES, spec=spec), root)
    return replace(flux(app(*shop())), bootstrap=bootstrap)


def _moved() -> Case:
    """The commit renames a folder, and changes the path in the Kustomization that applies it."""
    before = app(kustomization(), folder="cluster") | app(*shop(1))
    after = app(kustomization(path="new"), folder="cluster") | app(*shop(), folder="new")
    return flux({**after, "apps/all.yaml": None}, kustomization("cluster"), before=before)


_UNBUILDABLE = {"apps/kustomization.yaml": "resources: [absent.yaml]"}
_ABSENT_IMAGE = shop(image="shop:2", imagePullPolicy="Never")
_WAITING = kustomization(wait=True)
_INVALID = shop(ports=[{"containerPort": 100000}])
_RENAMED = [workload("Deployment", "other", server()) | {"metadata": {"name": "web"}}]
_ROLLING_BACK = _release(timeout="40s", upgrade={"remediation": {"remediateLastFailure": True}})
_FLUX = {
    "healthy": flux(app(*shop())),
    "healthy-with-wait": flux(app(*shop()), _WAITING),
    "no-change": flux({"README.md": "Hello"}),
    "slower-than-the-check": flux(app(*_SLOW), kustomization(wait=True, timeout="30s")),
    "slow-dependency": _dependent(_SLOW),
    "nested": _nested(shop()),
    "moved-folder": _moved(),
    "image": _from_image(),
    "fix": _after(
        app(*CRASHING),
        "checks for revision main@sha1:COMMIT",
        flux(app(*shop()), kustomization(wait=True, timeout="80s")),
    ),
    "fix-of-build": _after({"apps/all.yaml": "a: ["}, "BuildFailed", flux(app(*shop()))),
    "helm-values": _helm(app(_release(2, "ChartVersion")), _release(1, "ChartVersion")),
    "helm-chart": _helm(_chart(*shop())),
    "helm-config-map": _values_from("ConfigMap", "version: 2"),
    "helm-secret": _values_from("Secret", "version: 2"),
    "helm-no-effect": _values_from("ConfigMap", "version: 1 # a comment"),
    "helm-fix": _after(
        _chart(*CRASHING), "Running 'upgrade'", _helm(_chart(*shop()), _release(timeout="80s"))
    ),
    "crash": flux(app(*CRASHING), cause=_LOG),
    "crash-with-wait": flux(app(*CRASHING), _WAITING, cause=_LOG),
    "missing-image": flux(app(*_ABSENT_IMAGE), _WAITING, cause="shop:2"),
    "build": flux(_UNBUILDABLE, cause="absent.yaml"),
    "invalid-field": flux(app(*_INVALID), cause="containerPort"),
    "immutable-field": flux(app(*_RENAMED), cause="field is immutable"),
    "unknown-kind": flux(
        app(*shop(), new("Widget", "w", "a.test/v1")), cause="no matches for kind"
    ),
    "renamed-folder": flux(
        {"apps/all.yaml": None, **app(*shop(), folder="b")}, cause="path not found"
    ),
    "suspended": _suspended("kustomization/apps", flux(app(*shop()))),
    "suspended-source": _suspended("gitrepository/git", flux(app(*shop()))),
    "suspended-child": _suspended("kustomization/child", _nested(shop())),
    "broken-dependency": _dependent(CRASHING, _LOG),
    "nested-crash": _nested(CRASHING, _LOG),
    "helm-crash": _helm(_chart(*CRASHING), cause=_LOG),
    "helm-rollback": _helm(_chart(*CRASHING), _ROLLING_BACK, cause=f"{_LOG}.*rolled it back"),
    "helm-hook": _helm(
        _chart(*shop(), hook(f"echo {ERROR}; exit 1", retries=0, deleted=True)), cause=ERROR
    ),
    "helm-template": _helm({"chart/templates/new.yaml": "{{ .Values.a.b }}"}, cause="nil pointer"),
    "helm-same-version": _helm(
        _chart(*shop()), _release(1, "ChartVersion"), cause="version is still 1.0.0"
    ),
}


def argo_cd(after: Files, *, before: Files | None = None, cause: str = "", **spec: object) -> Case:
    """Return a commit for an Application. By default, its folder has the first shop."""
    usual = {
        "project": "default",
        "source": {"repoURL": "REPOSITORY", "path": "apps", "targetRevision": "main"},
        "destination": {"server": "https://kubernetes.default.svc", "namespace": "NAMESPACE"},
        "syncPolicy": {"automated": {}},
    }
    spec = {name: value for name, value in (usual | spec).items() if value}
    application = new("Application", "NAMESPACE", "argoproj.io/v1alpha1", spec=spec)
    application["metadata"]["namespace"] = "argocd"
    return Case("application/NAMESPACE", text(application), before or app(*shop(1)), after, cause)


def _sync_hook(phase: str, script: str = f"echo {ERROR}; exit 1", policy: str = "") -> Object:
    item = job("migrate", script)
    deletion = {f"{ARGO_HOOK}-delete-policy": policy} if policy else {}
    item["metadata"]["annotations"] = {ARGO_HOOK: phase, **deletion}
    return item


def _manual() -> Case:
    def patch(trial: Trial, change: Object) -> None:
        words = ("-n=argocd", "patch", trial.root, "--type=merge", f"--patch={json.dumps(change)}")
        trial.namespace.cluster.kubectl(*words)

    def sync(trial: Trial) -> None:
        until(lambda: "OutOfSync" in trial.statuses(), trial.statuses)
        time.sleep(10)
        patch(trial, {"operation": {"sync": {}}})

    manual = {"spec": {"syncPolicy": None}}
    return replace(argo_cd(app(*shop())), prepare=lambda trial: patch(trial, manual), then=sync)


_SETTINGS = new("ConfigMap", "settings")
_ONE_RETRY = {"automated": {}, "retry": {"limit": 1, "backoff": {"duration": "70s"}}}
_TWO_SOURCES = [{"repoURL": "REPOSITORY", "path": path} for path in ("more", "apps")]
_ARGO_CD = {
    "healthy": argo_cd(app(*shop())),
    "no-change": argo_cd({"README.md": "Hello"}),
    "hooks": argo_cd(app(*shop(), _sync_hook("PostSync", "sleep 10"))),
    "manual-sync": _manual(),
    "removal": argo_cd(app(*shop(1)), before=app(*shop(1), _SETTINGS)),
    "two-sources": argo_cd(
        app(*shop()),
        before=app(*shop(1)) | app(_SETTINGS, folder="more"),
        source=None,
        sources=_TWO_SOURCES,
    ),
    "fix-of-hook": _after(
        app(*shop(3), _sync_hook("PreSync")),
        "Retrying",
        argo_cd(app(*shop(), _sync_hook("PreSync", "true")), syncPolicy=_ONE_RETRY),
    ),
    "fix-of-build": _after(
        _UNBUILDABLE, "ComparisonError", argo_cd({**app(*shop()), "apps/kustomization.yaml": None})
    ),
    "crash": argo_cd(app(*CRASHING), cause=_LOG),
    "pre-sync": argo_cd(app(*shop(), _sync_hook("PreSync")), cause=ERROR),
    "post-sync": argo_cd(app(*shop(), _sync_hook("PostSync", policy="HookFailed")), cause=ERROR),
    "build": argo_cd(_UNBUILDABLE, cause="absent.yaml"),
    "invalid-field": argo_cd(app(*_INVALID), cause="containerPort"),
}
CASES = {f"flux-{name}": case for name, case in _FLUX.items()}
CASES |= {f"argo-{name}": case for name, case in _ARGO_CD.items()}
BLIND = {path.stem: Case.read(path) for path in sorted(Path(__file__).parent.glob("blind/*.yaml"))}
