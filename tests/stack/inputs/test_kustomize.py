"""Rendering with the real kustomize."""

from __future__ import annotations

import shutil
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest
import yaml

from service_precheck.cli import lint
from service_precheck.kubernetes.objects import values_at
from service_precheck.stack.inputs.gaps import Unseen
from service_precheck.stack.inputs.repository import read_stacks
from tests.bed.process import need_cached
from tests.stack.builders import service, workload
from tests.stack.inputs.trees import flux, manifest, read, services

pytestmark = pytest.mark.system
COMPONENT = {"apiVersion": "kustomize.config.k8s.io/v1alpha1", "kind": "Component"}
EXAMPLE = Path(__file__).parents[3] / "examples/kubernetes/component/precheck"


@pytest.fixture(autouse=True)
def _kustomize(tmp_path: Path) -> None:
    (tmp_path / "kustomize").symlink_to(need_cached("kustomize"))


@pytest.fixture
def url(tmp_path: Path) -> Iterator[str]:
    """The URL of a Service's manifest. A request, git and helm all create the file `called`."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            (tmp_path / "called").touch()
            self.send_response(200)
            self.end_headers()
            self.wfile.write(yaml.safe_dump(service("remote")).encode())

    for name in ("git", "helm"):
        (tmp_path / name).write_text(f"#!/bin/sh\n: > {tmp_path}/called\nexit 1")
        (tmp_path / name).chmod(0o755)
    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield f"http://127.0.0.1:{server.server_port}/a.yaml"
        server.shutdown()


def test_no_downloads_or_programs(url: str, tmp_path: Path) -> None:
    """No field reaches the network, also not in a component behind a link. No file changes."""
    remotes = [url, url.upper(), "github.com/a/b", "git@example.com:a/b", "git::ssh://x/a/b"]
    remotes += ["file:///a/b//c", "github.com:a/b"]
    paths = [{"path": url}, {"Path": url}]
    function = {"config.kubernetes.io/function": f"exec: {{path: {tmp_path}/git}}"}
    plugins = [
        manifest("PatchTransformer", "a", "builtin", path=url),
        manifest("PatchStrategicMergeTransformer", "b", "builtin", paths=[url, "patch.yaml"]),
        manifest("ValueAddTransformer", "c", "builtin", targetFilePath=url),
        manifest("ConfigMapGenerator", "d", "builtin", files=[url]),
        manifest("ReplacementTransformer", "e", "builtin", replacements=paths),
        manifest("HelmChartInflationGenerator", "f", "builtin", repo=url),
        manifest("Run", "g", metadata={"name": "g", "annotations": function}),
    ]
    sources: list[dict[str, object]] = [{"files": [f"a={url}"]}, {"envs": [url]}, {"env": url}]
    fields = {
        **dict.fromkeys(("Resources", "ba\u017fes", "bases", "components", "crds"), remotes),
        **dict.fromkeys(("configurations", "patchesStrategicMerge", "validators"), remotes),
        **dict.fromkeys(("patches", "patchesJson6902", "replacements"), (*paths, url)),
        **dict.fromkeys(("configMapGenerator", "secretGenerator"), sources),
        "generators": [url, yaml.safe_dump(plugins[3])],
        "transformers": [url, "plugins.yaml"],
        "openapi": {"path": url},
        "helmCharts": [{"name": "a", "repo": url}],
    }
    Path("link").symlink_to("component")
    files = {
        "component/": COMPONENT | fields,
        "component/plugins.yaml": plugins,
        "component/patch.yaml": service("a"),
        "base/": {"resources": ["a.yaml", *remotes], "components": ["../link"]},
        "base/a.yaml": service("a"),
        "prod/": {"resources": ["../base"], "namePrefix": "x-"},
    }
    inputs = read(files, "prod")
    assert not (tmp_path / "called").exists()
    assert services(inputs) == {"prod": ["x-a"]}
    assert set(inputs.unseen) == {Unseen.REMOTE, Unseen.PLUGIN, Unseen.CHART}
    assert yaml.safe_load(Path("base/kustomization.yaml").read_text()) == files["base/"]


@pytest.mark.parametrize("is_git", [False, True])
def test_downloads_on_request(url: str, tmp_path: Path, *, is_git: bool) -> None:
    """This also proves that the test above would notice a download."""
    read({"./": {"resources": ["git@example.com:a/b" if is_git else url]}})
    assert services(read_stacks(["."], may_download=True)) == ({} if is_git else {".": ["remote"]})
    assert (tmp_path / "called").exists()


def test_the_settings_of_flux() -> None:
    """Objects get Flux's changes, and keep their own file and line."""
    patch = "- {op: add, path: /metadata/annotations, value: {a: b}}"
    release = flux(
        "a",
        "./app",
        targetNamespace="shop",
        namePrefix="x-",
        components=["../more"],
        patches=[{"patch": patch, "target": {"kind": "Service"}}],
    )
    files = {
        "flux.yaml": release,
        "app/a.yaml": f"\n\n{yaml.safe_dump(service('a'))}",
        "more/": COMPONENT | {"patches": [{"path": "patch.yaml"}]},
        "more/patch.yaml": service("a", clusterIP="None"),
    }
    (stack,) = read(files).stacks
    found = stack.services["shop", "x-a"]
    assert (found.source, found.annotations, found.is_headless) == (
        "app/a.yaml:3",
        {"a": "b"},
        True,
    )


def test_a_kustomization_that_renames_itself() -> None:
    """The reader does not follow it forever."""
    assert len(read({"a/a.yaml": flux("a", "./a", namePrefix="x")}).stacks[0].releases) == 2


def test_missing_parts() -> None:
    """The other objects still get their patches, without a broken file or an ignored `.env`."""
    files = {
        "base/": {
            "resources": ["a.yaml", "b.yaml"],
            "secretGenerator": [{"name": "x", "envs": [".env"]}],
        },
        "base/a.yaml": service("a"),
        "base/b.yaml": "a: b\nc: d: e",
        "prod/": {
            "resources": ["../base"],
            "patchesStrategicMerge": ["patch.yaml"],
            "secretGenerator": [{"name": "x", "behavior": "merge", "literals": ["a=b"]}],
        },
        "prod/patch.yaml": [service(name, clusterIP="None") for name in "ab"],
    }
    inputs = read(files)
    assert [(broken.file, broken.line) for broken in inputs.broken] == [("base/b.yaml", 2)]
    assert inputs.stacks[0].services["default", "a"].is_headless
    assert inputs.stacks[0].has_unseen_parts


def test_errors_of_kustomize(capsys: pytest.CaptureFixture[str]) -> None:
    """The note names the folder, but not kustomize's error, which quotes the secret."""
    generator = {"name": "x", "literals": ["secret99"]}
    read({"a/": {"secretGenerator": [generator]}, "b.yaml": workload("b")})
    assert lint.run(["."], {}) == 0
    output = "".join(capsys.readouterr())
    assert "a/kustomization.yaml" in output
    assert "secret99" not in output


def test_our_component_in_two_folders() -> None:
    """The Deployments of each folder get the targets of that folder."""
    shutil.copytree(EXAMPLE, "precheck")
    files: dict[str, object] = {"./": {"resources": ["a", "b"]}}
    for name in "ab":
        metadata = {"name": name, "labels": {"gate": "precheck"}}
        files[f"{name}/app.yaml"] = workload(name) | {"metadata": metadata}
        files[f"{name}/targets"] = f"{name}-db:80\ncache:80\n"
        files[f"{name}/"] = {
            "resources": ["app.yaml"],
            "components": ["../precheck"],
            "configMapGenerator": [{"name": "precheck", "files": ["targets"]}],
        }
    (stack,) = read(files).stacks
    found = [values_at(item.pod, "initContainers.*.env.*.value") for item in stack.workloads]
    assert found == [[files["a/targets"]], [files["b/targets"]]]


def test_the_example_is_clean() -> None:
    """`lint` accepts the gate that the component adds."""
    assert lint.run(["--namespace=namespace", str(EXAMPLE.parent)], {}) == 0
