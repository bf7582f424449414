"""Following the Applications of Argo CD."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from service_precheck.cli import lint
from service_precheck.stack.inputs.repository import read_stacks
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from tests.stack.builders import Json, service, workload
from tests.stack.inputs.argo_cd.files import OURS, addresses, application, chart
from tests.stack.inputs.trees import flux, manifest, read, services, write

FOLDERS = {"web/a.yaml": service("web"), "db/a.yaml": service("db")}
CHILDREN = {"apps/web.yaml": application("web"), "apps/data/db.yaml": application("db")}
ROOT = application("apps", directory={"recurse": True})


@pytest.mark.slow
@pytest.mark.parametrize(
    "root",
    [
        {},
        {".git/HEAD": ""},
        {"root.yaml": ROOT},
        {"apps/root.yaml": ROOT},
        {"one/root.yaml": ROOT, "two/root.yaml": ROOT},
        {"web/back.yaml": ROOT},
        {"root.yaml": flux("apps", "./apps")},
    ],
    ids=["none", "git", "outside", "applies itself", "twice", "cycle", "flux"],
)
def test_app_of_apps(root: Json) -> None:
    """The Applications form one stack, whatever applies them."""
    inputs = read(FOLDERS | CHILDREN | root)
    assert addresses(inputs) == ["db.shop", "web.shop"]
    assert str(inputs.stacks[0].services["shop", "db"].applied_by) == "application/db"
    assert (inputs.unseen, inputs.broken) == ({}, [])


def test_a_disabled_application() -> None:
    """The kustomization next to it does not list it."""
    files: Json = {f"apps/{name}.yaml": application(name) for name in ("web", "db")}
    assert addresses(read(FOLDERS | files | {"apps/": {"resources": ["db.yaml"]}})) == ["db.shop"]


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, "ab"),
        ({"recurse": True}, "abc"),
        ({"recurse": True, "exclude": "{a.yaml,deep/*}"}, "b"),
        ({"recurse": True, "include": "*.yaml"}, "ac"),
    ],
)
def test_directory(options: Json, expected: str) -> None:
    """The options choose among the files."""
    files = {f"x/{name}": service(Path(name).stem) for name in ("a.yaml", "b.yml", "deep/c.yaml")}
    inputs = read(files | {"app.yaml": application("x", directory=options)})
    assert services(inputs) == {"app.yaml": list(expected)}


def test_the_last_source_wins() -> None:
    """A later source replaces an object of an earlier one."""
    app = application("db")
    app["spec"]["sources"] = [{"repoURL": OURS, "path": path} for path in ("b", "a")]
    (stack,) = read({"app.yaml": app, "a/x.yaml": service("db"), "b/x.yaml": service("db")}).stacks
    assert stack.services["shop", "db"].source == "a/x.yaml:1"


def test_destinations() -> None:
    """Each cluster is a stack. A Secret shows that a name and a server are the same cluster."""
    apps = [application("web"), application("far-web", "web"), application("db")]
    apps[1]["spec"]["destination"] = {"name": "far"}
    apps[2]["spec"]["destination"] = {"server": "https://far.example"}
    secret: Json = manifest(
        "Secret", "x", stringData={"name": "far", "server": "https://far.example"}
    )
    secret["metadata"]["labels"] = {"argocd.argoproj.io/secret-type": "cluster"}
    inputs = read({**FOLDERS, "a.yaml": [*apps, secret]})
    assert services(inputs) == {"a.yaml": ["web"], "a.yaml (far)": ["db", "web"]}


@pytest.mark.parametrize(
    ("url", "path", "is_read"),
    [
        ("git@git.example:Team/shop", "deploy", True),
        ("https://git.example/other/tool", "deploy", False),
        ("https://git.example/other/tool", ".", False),
        (OURS, "absent", False),
        (OURS, "../outside", False),
    ],
)
def test_other_repositories(url: str, path: str, *, is_read: bool) -> None:
    """A path of another repository may also exist here. No path leads out of the boundary."""
    write({**FOLDERS, "deploy/a.yaml": service("tool"), "../outside/a.yaml": service("tool")})
    inputs = read(CHILDREN | {"apps/tool.yaml": application("tool", path, repoURL=url)}, "apps")
    assert ("tool.shop" in addresses(inputs)) == is_read
    assert inputs.unseen == ({} if is_read else {SkipReason.APPLICATION: ["apps/tool.yaml:1"]})


@pytest.mark.parametrize(("source", "more"), [({"plugin": {}}, {}), ({}, {"db/b.jsonnet": "{}"})])
def test_other_tools(source: Json, more: Json) -> None:
    """Plugins and Jsonnet never run, but the plain files count."""
    inputs = read({"a.yaml": application("db", **source), "db/a.yaml": service("db"), **more})
    assert (addresses(inputs), inputs.unseen) == (["db.shop"], {SkipReason.TOOL: ["a.yaml:1"]})


def test_a_wrong_field() -> None:
    """The error names the field."""
    (broken,) = read({"a.yaml": application("db", helm={"valueFiles": "a.yaml"})}).broken
    assert "spec.source.helm.valueFiles is not a list" in broken.problem


@pytest.mark.system
def test_kustomize_options() -> None:
    """They extend the folder's kustomization."""
    patch = "- {op: replace, path: /spec/ports/0/port, value: 81}"
    options = {
        "namePrefix": "my-",
        "namespace": "data",
        "images": ["x=mirror:5000/redis:7"],
        "replicas": [{"name": "db", "count": 3}],
        "commonLabels": {"team": "a"},
        "patches": [{"target": {"kind": "Service"}, "patch": patch}],
    }
    files = {"db/": {"resources": ["a.yaml"]}, "db/a.yaml": [service("db"), workload("db")]}
    (stack,) = read({**files, "a.yaml": application("db", kustomize=options)}).stacks
    (db,) = stack.workloads
    assert stack.services["data", "my-db"].ports == (81,)
    assert (db.replicas, db.labels["team"]) == (3, "a")
    assert db.pod.containers[0].image == "mirror:5000/redis:7"


@pytest.mark.system
@pytest.mark.parametrize("inline", [{"values": "{c: 3, d: 3}"}, {"valuesObject": {"c": 3, "d": 3}}])
def test_helm_values(inline: Json) -> None:
    """Files win over the defaults, inline values over files, and parameters over all."""
    options = {
        "releaseName": "mine",
        "valueFiles": ["prod.yaml", "absent.yaml"],
        "ignoreMissingValueFiles": True,
        "parameters": [{"name": "d", "value": "4,$ARGOCD_APP_NAME"}],
    }
    write(chart("db", service("{{ .Release.Name }}{{ range .Values }}{{ . }}{{ end }}")))
    write({"db/values.yaml": dict.fromkeys("abcd", 1), "db/prod.yaml": dict.fromkeys("bcd", 2)})
    inputs = read({"a.yaml": application("db", helm=options | inline)})
    assert addresses(inputs) == ["mine1234,db.shop"]


@pytest.mark.system
def test_a_missing_file_of_values(capsys: pytest.CaptureFixture[str]) -> None:
    """The error shows where Argo CD looks, because other files have the same name."""
    app = application("db", helm={"valueFiles": ["prod/values.yaml"]})
    write({**chart("db", service("db")), "prod/values.yaml": {"a": 1}, "a.yaml": app})
    assert lint.run(["."], {}) == 2
    assert "db/prod/values.yaml does not exist" in "".join(capsys.readouterr())


@pytest.mark.system
def test_values_from_another_source() -> None:
    """A remote chart gets a file of this repository."""
    app = application("db")
    remote = {"repoURL": "registry.example/charts", "chart": "store", "targetRevision": "1.0.0"}
    helm = {"valueFiles": ["$ours/values/db.yaml"]}
    app["spec"]["sources"] = [{**remote, "helm": helm}, {"repoURL": OURS, "ref": "ours"}]
    write({"a.yaml": app, "values/db.yaml": {"name": "orders"}})
    write(chart("../charts/store", service("{{ .Values.name }}")))
    assert addresses(read_stacks(["."], charts=str(Path("../charts").resolve()))) == ["orders.shop"]


@pytest.mark.system
@pytest.mark.parametrize("root", [{}, {"root.yaml": application("apps")}])
def test_applications_from_a_chart(root: Json) -> None:
    """Such a chart is followed even if people install it by hand."""
    each = yaml.safe_dump(application("{{ . }}"))
    write(chart("apps", '{{ range list "web" "db" }}\n---\n' + each + "{{ end }}"))
    inputs = read({**chart("web", service("web")), "db/a.yaml": service("db"), **root})
    assert (addresses(inputs), inputs.unseen) == (["db.shop", "web.shop"], {})


@pytest.mark.system
def test_a_chart_that_never_ends() -> None:
    """It installs itself under a new name each time."""
    write(chart("x", application("{{ .Release.Name }}x", "x")))
    (broken,) = read({"a.yaml": application("x")}).broken
    assert "20 levels" in broken.problem


def test_a_missing_service(capsys: pytest.CaptureFixture[str]) -> None:
    """An Application that is read in full does not excuse a Service with a similar name."""
    write({"a.yaml": application("db"), "db/a.yaml": workload("web", "db-primary:80")})
    lint.run(["."], {})
    assert "no service db-primary" in capsys.readouterr().out
