"""How the gates of `precheck suggest` arrive: by the printed Component, or by `--write`."""

from __future__ import annotations

import json
import re
import sys
from contextlib import redirect_stderr
from pathlib import Path
from subprocess import check_output, run
from typing import Any

import pytest
import yaml

from service_precheck.cli import dispatch, suggest
from service_precheck.core.errors import UsageError
from service_precheck.stack.inputs.boundary import Boundary
from service_precheck.stack.inputs.repository import read_stacks
from tests.helpers.process import need_cached
from tests.stack.inputs.trees import flux, manifest, write
from tests.stack.test_suggest import Object, pod, server
from tests.stack.test_suggest import run as printed

Capture = pytest.CaptureFixture[str]
IMAGE = "--image=registry.example/service-precheck:1"
SERVERS = [*server("db", "postgres", 5432), *server("cache", "redis", 6379)]
DB, CACHE = "postgresql://db:5432", "redis://cache:6379"
COMPONENT = Path("app/precheck/kustomization.yaml")
SCALE = {"target": {"name": "shop"}, "patch": "- {op: add, path: /spec/replicas, value: 3}"}
OWN_RENDERER = {"kustomize": {"patches": [SCALE]}}


def deployment(name: str, **env: object) -> Object:
    template = pod(name, {"DB_HOST": "db"} | env)
    del template["apiVersion"], template["kind"]
    return manifest("Deployment", name, "apps/v1", spec={"template": template})


def chart(folder: str, name: str = "{{ .Release.Name }}", version: str = "1.0.0") -> Object:
    hook = pod("hook", {"DB_HOST": "db"}, annotations={"helm.sh/hook": "post-install"})
    return {
        f"{folder}/Chart.yaml": {"apiVersion": "v2", "name": "shop", "version": version},
        f"{folder}/templates/all.yaml": [deployment(name), hook],
    }


def release(name: str = "shop", **spec: object) -> Object:
    source = {"kind": "HelmRepository", "name": "charts"}
    spec["chart"] = {"spec": {"chart": "shop", "version": "1.0.0", "sourceRef": source}}
    return manifest("HelmRelease", name, "helm.toolkit.fluxcd.io/v2", spec=spec)


def application(**source: object) -> Object:
    source["repoURL"] = "https://git.example/shop.git"
    destination = {"server": "https://kubernetes.default.svc", "namespace": "default"}
    spec = {"source": source, "destination": destination}
    return manifest("Application", "shop", "argoproj.io/v1alpha1", spec=spec)


def app(*objects: Object, **fields: object) -> Object:
    return {"app/": {"resources": ["all.yaml"], **fields}, "app/all.yaml": [*SERVERS, *objects]}


@pytest.fixture(autouse=True)
def repository(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    (tmp_path / "repository/.git").mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "repository")
    write(chart("../charts/shop"))
    if request.node.get_closest_marker("system"):
        need_cached("helm")
        monkeypatch.setenv("PATH", str(Path(need_cached("kustomize")).parent), prepend=":")


def files() -> dict[str, bytes]:
    return {str(file): file.read_bytes() for file in Path().rglob("*") if file.is_file()}


def written(path: str = ".", *options: str) -> Any:  # noqa: ANN401
    """Run `--write`, and return its report, which must name exactly the changed files."""
    before = files()
    options = options or (IMAGE, "--charts=../charts")
    report = json.loads(printed("--write", "--output=json", *options, path))
    assert report["written"] == sorted(name for name, _ in files().items() - before.items())
    return report


def gates() -> dict[str, list[str]]:
    """Return the targets that each Deployment has after rendering, without their options."""
    found = {}
    for stack in read_stacks(["."], charts="../charts").stacks:
        for workload in stack.workloads:
            targets = [arg for gate in workload.pod.init_containers for arg in gate.args]
            if targets:
                found[workload.name] = sorted(target.partition("#")[0] for target in targets)
    return found


def built(folder: str, kind: str) -> Object:
    documents = yaml.safe_load_all(check_output(["kustomize", "build", folder]))
    return next(document for document in documents if document["kind"] == kind)


SHOP = deployment("shop")
FLUX = {"clusters/prod/apps.yaml": flux("apps", "./app")}
PLAIN = {"app/all.yaml": [SHOP, *SERVERS]}
REGISTERED = ["app/kustomization.yaml", str(COMPONENT)]
NAMED = {"clusters/prod/apps.yaml": flux("apps", "./app", postBuild={"substitute": {"A": "shop"}})}
LAYOUTS: dict[str, Object] = {
    "overlay": (
        {"base/": {"resources": ["all.yaml"]}, "base/all.yaml": [SHOP, *SERVERS]}
        | {"app/": "# Production\nresources:\n    - ../base   # shared\n\nnamespace: 'prod'\n"}
    ),
    "Flux": FLUX | app(release()),
    "Flux with a variable name": NAMED | app(release("${A}")),
    "Flux above a kustomization": {"sync.yaml": flux("all", "./")} | app(SHOP),
    "Argo CD": {"root.yaml": application(path="app")} | app(SHOP),
    "helmCharts": (
        chart("app/charts/shop") | app(helmCharts=[{"name": "shop", "releaseName": "shop"}])
    ),
}


@pytest.mark.system
@pytest.mark.parametrize("layout", LAYOUTS)
def test_layouts(layout: str) -> None:
    """The gate arrives, the files only gain lines, and a second run changes nothing."""
    write(LAYOUTS[layout])
    before = files()
    first = written()
    assert first["written"] == REGISTERED
    assert gates() == {"shop": [DB]}
    for name, data in before.items():
        lines = iter(Path(name).read_bytes().splitlines())
        assert all(line in lines for line in data.splitlines())
    second = written()
    assert (second["written"], len(second["gates"])) == ([], 1)


@pytest.mark.system
@pytest.mark.parametrize("own", [None, [], [OWN_RENDERER]])
def test_printed_component(own: list[Object] | None, capsys: Capture) -> None:
    """The Component adds a post-renderer after the existing ones, and names Helm's hooks."""
    write(app(release(postRenderers=own)))
    component = printed("--charts=../charts", ".")
    assert "gates to Helm hooks\n  default/pod/hook" in capsys.readouterr().err
    write(app(release(postRenderers=own), components=["precheck"]) | {str(COMPONENT): component})
    assert built("app", "HelmRelease")["spec"]["postRenderers"][:-1] == (own or [])
    assert gates() == {"shop": [DB]}


@pytest.mark.system
def test_later_post_renderer() -> None:
    """The build fails instead of losing a first post-renderer, and the next run keeps both."""
    write(app(release()))
    written()
    write({"app/all.yaml": [*SERVERS, release(postRenderers=[OWN_RENDERER])]})
    assert run(["kustomize", "build", "app"], capture_output=True).returncode
    assert "suggest --write" in read_stacks(["."]).broken[0].problem
    written()
    own, _ = built("app", "HelmRelease")["spec"]["postRenderers"]
    assert own == OWN_RENDERER


@pytest.mark.system
@pytest.mark.parametrize(
    ("field", "items"),
    [
        ("env", [{"name": "MODE", "value": "default"}, {"name": "MODE", "value": "own"}]),
        ("ports", [{"containerPort": 53, "protocol": name} for name in ("TCP", "UDP")]),
        ("ports", [{"name": "web", "containerPort": 80}, {"name": "stats", "containerPort": 80}]),
    ],
)
def test_repeated_items(field: str, items: list[Object]) -> None:
    """Charts often repeat a variable or a port. The gate arrives, and both items stay."""
    shop = deployment("shop")
    shop["spec"]["template"]["spec"]["containers"].append({"name": "b", "image": "b", field: items})
    write(app(shop))
    assert written()["written"] == REGISTERED
    assert built("app", "Deployment")["spec"]["template"]["spec"]["containers"][1][field] == items


@pytest.mark.system
def test_only_an_annotation(capsys: Capture) -> None:
    """JSON has the gate for Argo CD's Helm source. Neither a patch nor `--write` promises it."""
    write(chart("app") | {"app/templates/db.yaml": SERVERS, "root.yaml": application(path="app")})
    (gate,) = json.loads(printed("--output=json", "."))["gates"]
    assert (gate["workload"], gate["delivery"]) == ("default/deployment/shop", "annotation")
    assert gate["targets"][0]["scheme"] == "postgresql"
    assert yaml.safe_load(printed("."))["patches"] == []
    capsys.readouterr()
    assert written()["gates"] == []
    assert re.search(r"--output\s+annotation", capsys.readouterr().err)


@pytest.mark.system
def test_updates() -> None:
    """Later runs follow new dependencies, applications and images, and remove obsolete gates."""
    write(app(SHOP))
    written()
    write({"app/all.yaml": [*SERVERS, deployment("shop", A_HOST="cache"), deployment("web")]})
    assert written(".", "--image=new/service-precheck")["written"] == [str(COMPONENT)]
    assert gates() == {"shop": [DB, CACHE], "web": [DB]}
    (gate,) = built("app", "Deployment")["spec"]["template"]["spec"]["initContainers"]
    assert gate["image"] == "new/service-precheck"
    write({"app/all.yaml": [*SERVERS, deployment("shop", DB_HOST="")]})
    written()
    assert "web" not in COMPONENT.read_text()
    assert "initContainers" not in str(built("app", "Deployment"))


@pytest.mark.system
def test_chart_versions() -> None:
    """A gate stays while its chart is missing or has another version, and follows an upgrade."""
    write(app(release()))
    written()
    assert written(".", IMAGE)["written"] == []
    write(chart("../charts/shop", "renamed", "2.0.0"))
    report = written()
    assert report["written"] == report["gates"] == []
    assert report["left_out"][0]["reason"] == "other-version"
    write({"app/all.yaml": Path("app/all.yaml").read_text().replace("1.0.0", "2.0.0")})
    written()
    assert gates() == {"renamed": [DB]}


@pytest.mark.system
@pytest.mark.parametrize(
    "annotations",
    [{}, {"argocd.argoproj.io/hook": "Sync"}, {"kustomize.toolkit.fluxcd.io/force": "enabled"}],
)
def test_immutable_job(annotations: Object, capsys: Capture) -> None:
    """A gate in an existing Job would fail the whole sync, unless the sync replaces the Job."""
    job = deployment("import") | {"apiVersion": "batch/v1", "kind": "Job"}
    job["metadata"]["annotations"] = annotations
    write(app(SHOP, job))
    assert "kind: Job" in printed(".")
    assert ("recreate" in capsys.readouterr().err) != bool(annotations)
    written()
    assert gates().keys() == ({"shop", "import"} if annotations else {"shop"})
    assert ("immutable" in capsys.readouterr().err) != bool(annotations)


@pytest.mark.system
def test_job_with_a_revision() -> None:
    """The new post-renderer causes an upgrade, after which the patch must still find the Job."""
    job = deployment("import-{{ .Release.Revision }}") | {"apiVersion": "batch/v1", "kind": "Job"}
    write(app(release()) | {"../charts/shop/templates/all.yaml": job})
    written()
    write({"../charts/shop/templates/all.yaml": job | {"metadata": {"name": "import-12"}}})
    assert gates() == {"import-12": [DB]}


@pytest.mark.system
def test_removed_application() -> None:
    """Its patch goes only in a run that can generate the Component's other patches again."""
    remote = {"name": "shop", "version": "1.0.0", "repo": "https://a.example", "releaseName": "web"}
    write(app(release(), helmCharts=[remote]))
    assert len(written()["gates"]) == 2
    assert written(".", IMAGE)["written"] == []
    write(app(release(), components=["precheck"]))
    assert written(".", IMAGE)["written"] == []
    written()
    assert re.findall(r"Gate for (\S+)", COMPONENT.read_text()) == ["helmrelease/shop"]


@pytest.mark.system
def test_check_and_regeneration() -> None:
    """The gates are a function of the manifests and the settings, and --check compares them."""

    def is_current() -> bool:
        before = files()
        status = suggest.run(["--check", "."], {})
        assert files() == before
        return {0: True, 1: False}[status]

    settings = "image: registry.example/service-precheck:1\n"
    write(app(SHOP) | {".precheck.yaml": settings})
    assert not is_current()
    written(".", "--charts=../charts")
    assert is_current()
    generated = COMPONENT.read_text()
    COMPONENT.write_text(generated.replace("64Mi", "99Mi"))
    assert not is_current()
    written(".", "--charts=../charts")
    assert COMPONENT.read_text() == generated
    write({".precheck.yaml": settings + 'workloads: {"*/*/shop": {ignore: [db]}}'})
    assert not is_current()
    written(".", "--charts=../charts")
    assert is_current()
    assert gates() == {}


@pytest.mark.system
@pytest.mark.parametrize("is_old", [False, True])
def test_component_from_elsewhere(*, is_old: bool) -> None:
    """`--write` takes over a saved preview, and a Component with the comments of 0.3.0."""
    write(app(SHOP))
    text = printed(".")
    if is_old:
        text = text.replace(
            "Generated by `precheck suggest`", "Written by `precheck suggest --write`"
        )
        text = text.replace("Gate for deployment/shop", "precheck: begin deployment/shop 0a1b2c3d")
    write(app(SHOP, components=["precheck"]) | {str(COMPONENT): text})
    write({".precheck.yaml": 'workloads: {"*/*/shop": {ignore: [db]}}'})
    assert written()["written"] == [str(COMPONENT)]
    assert gates() == {}


@pytest.mark.system
@pytest.mark.parametrize("has_git", [True, False])
def test_shared_base(has_git: bool) -> None:
    """One cluster gets its gate only in an overlay of its own."""
    if not has_git:
        Path(".git").rmdir()
    write(FLUX | app(SHOP) | {"clusters/test/apps.yaml": flux("apps", "./app")})
    report = written("clusters/prod")
    assert report["written"] == []
    assert report["left_out"][0]["reason"] == "shared"
    write({"clusters/test/apps.yaml": flux("apps", "./test"), "test/": {"resources": ["../app"]}})
    assert written("clusters/prod")["written"] == []
    assert len(written("clusters/test")["gates"]) == 1
    assert "precheck" in str(built("test", "Deployment"))
    assert "precheck" not in str(built("app", "Deployment"))


@pytest.mark.system
def test_overlay_of_an_overlay() -> None:
    """Within one cluster, an overlay inherits a gate only if it needs the same one."""
    patch = {"patch": yaml.safe_dump(deployment("shop", DB_HOST="cache"))}
    write(FLUX | app(SHOP) | {"clusters/prod/test.yaml": flux("test", "./test")})
    write({"test/": {"resources": ["../app"], "namespace": "test", "patches": [patch]}})
    assert yaml.safe_load(printed("."))["patches"] == []
    assert [gate["workload"] for gate in written()["gates"]] == ["test/deployment/shop"]
    assert "precheck" not in str(built("app", "Deployment"))
    write({"test/": {"resources": ["../app"], "namespace": "test"}})
    assert len(written()["gates"]) == 2
    assert len(built("test", "Deployment")["spec"]["template"]["spec"]["initContainers"]) == 1


@pytest.mark.system
def test_generated_name() -> None:
    """No post-renderer contains the hash of a Secret, which the next password would change."""
    password = {"secretKeyRef": {"name": "{{ .Values.keys }}", "key": "password"}}
    shop = deployment("shop", DB_HOST="", P=password, A_URL="redis://:$(P)@locked")
    locked = server("locked", "redis", 6379, REDIS_PASSWORD=password)
    field = {"kind": "HelmRelease", "path": "spec/values/keys"}
    generator = [{"name": "keys", "literals": ["password=hunter2"]}]
    write({"../charts/shop/templates/all.yaml": [shop, *locked]})
    write({"app/names.yaml": {"nameReference": [{"kind": "Secret", "fieldSpecs": [field]}]}})
    user = release(values={"keys": "keys"})
    write(app(user, secretGenerator=generator, configurations=["names.yaml"]))
    report = written()
    assert report["gates"][0]["targets"][0]["target"].startswith("locked:6379#timeout=")
    assert not any("keys-" in Path(path).read_text() for path in report["written"])


@pytest.mark.system
@pytest.mark.parametrize(("host", "expected"), [("db", REGISTERED), ("cache", [])])
def test_all_clusters(host: str, expected: list[str]) -> None:
    """A shared file changes if all of its clusters are named, and need the same gate."""
    write(app(deployment("shop", DB_HOST="${HOST}")))
    for cluster, value in (("prod", "db"), ("test", host)):
        sync = flux("apps", "./app", postBuild={"substitute": {"HOST": value}})
        write({f"clusters/{cluster}/apps.yaml": sync})
    assert written()["written"] == expected


@pytest.mark.system
@pytest.mark.parametrize("operation", ["add", "test"])
def test_gate_that_does_not_arrive(operation: str, capsys: Capture) -> None:
    """If a later patch removes or rejects one gate, no file changes. Another folder still works."""
    patch = [{"op": operation, "path": "/spec/template/spec/initContainers", "value": None}]
    patches = [{"target": {"name": "odd"}, "patch": json.dumps(patch)}]
    write(app(SHOP, deployment("odd"), patches=patches))
    write(FLUX | {"clusters/prod/web.yaml": flux("web", "./web"), "web/a.yaml": deployment("web")})
    write({"web/": {"resources": ["a.yaml"]}})
    before = files()
    assert suggest.run(["--write", IMAGE, "."], {}) == 1
    assert "default/deployment/odd" in capsys.readouterr().err
    assert files() == before
    assert written("web")["written"] == [name.replace("app", "web") for name in REGISTERED]


@pytest.mark.system
@pytest.mark.parametrize(
    ("tree", "reason"),
    [
        (PLAIN, "no-kustomization"),
        (FLUX | {"app/all.yaml": [release(), *SERVERS]}, "no-kustomization"),
        ({"root.yaml": application(path="app")} | PLAIN, "no-kustomization"),
        (app(SHOP) | {str(COMPONENT): "kind: Component\n"}, "foreign"),
        (app(SHOP) | {"app/.git": "gitdir: ../.git/modules/app"}, "linked"),
        (app(SHOP) | {"clusters/prod/web.yaml": flux("web", "./web"), "web/": {}}, "not-applied"),
    ],
)
def test_files_that_stay(tree: Object, reason: str) -> None:
    """The report names a gate whose file must not change."""
    write(tree)
    report = written()
    assert report["written"] == report["gates"] == []
    assert reason in [item["reason"] for item in report["left_out"]]


def test_link_to_outside() -> None:
    """A link in the place of our folder leads no file out of the repository."""
    write(app(SHOP))
    COMPONENT.parent.symlink_to("../../charts")
    assert written()["gates"] == []
    assert not COMPONENT.exists()


def test_all_files_or_none() -> None:
    """An error undoes the earlier writes."""
    write({"old": "text"})
    with pytest.raises(UsageError):
        Boundary(["."]).write({Path.cwd() / name: b"new" for name in ("old", "new/a", "old/a")})
    assert files() == {"old": b"text"}
    assert not Path("new").exists()


@pytest.mark.parametrize("arguments", [["."], [IMAGE, "-"], [IMAGE, "--output=helm", "."]])
def test_wrong_usage(arguments: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    """`--write` needs files and patches. It also needs an image, unless ours is published."""
    monkeypatch.setattr(suggest, "IS_PUBLISHED", False)
    write(PLAIN)
    with pytest.raises(UsageError, match="--write"):
        suggest.run(["--write", *arguments], {})


def test_summary_comes_last(capsys: Capture) -> None:
    """On a terminal, a long Component does not push the notes and the totals off the screen."""
    write(PLAIN | {"app/release.yaml": release("other")})
    with redirect_stderr(sys.stdout):
        assert dispatch.run(["suggest", "."], {}) == 0
    screen = capsys.readouterr().out
    assert screen.rindex(DB) < screen.index("--charts") < screen.index("suggested 1 gate")


@pytest.mark.slow
def test_summary_of_a_large_repository(capsys: Capture) -> None:
    """The summary stays short. It has the totals and a remedy, and JSON has the details."""
    write(PLAIN | {"app/releases.yaml": [release(f"r{number}") for number in range(150)]})
    report = json.loads(printed("--output=json", "."))
    lines = capsys.readouterr().err.splitlines()
    assert "suggested 1 gate; skipped 150 inputs" in lines[-1]
    assert "--charts" in str(lines)
    assert len(lines) < 10
    assert sum(map(len, report["not_read"].values())) == 150
