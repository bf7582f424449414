"""Rendering with the real kustomize."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest
import yaml

from service_precheck.cli import graph, lint, suggest
from service_precheck.stack.inputs.helm.downloads import Downloads
from service_precheck.stack.inputs.repository import read_stacks
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from tests.helpers.process import need_cached
from tests.stack.builders import service, shell, with_pod, workload
from tests.stack.inputs.trees import flux, manifest, read, services

pytestmark = pytest.mark.system
COMPONENT = {"apiVersion": "kustomize.config.k8s.io/v1alpha1", "kind": "Component"}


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
    assert set(inputs.unseen) == {SkipReason.REMOTE, SkipReason.PLUGIN, SkipReason.CHART}
    assert yaml.safe_load(Path("base/kustomization.yaml").read_text()) == files["base/"]


@pytest.mark.parametrize("is_git", [False, True])
def test_downloads_on_request(url: str, tmp_path: Path, *, is_git: bool) -> None:
    """This also proves that the test above would notice a download."""
    read({"./": {"resources": ["git@example.com:a/b" if is_git else url]}})
    inputs = read_stacks(["."], downloads=Downloads(may_download=True))
    assert services(inputs) == ({} if is_git else {".": ["remote"]})
    assert (tmp_path / "called").exists()


@pytest.mark.smoke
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
    """The error names the folder, but not kustomize's error, which quotes the secret."""
    generator = {"name": "x", "literals": ["secret99"]}
    read({"a/": {"secretGenerator": [generator]}, "b.yaml": workload("b")})
    assert lint.run(["."], {}) == 2
    output = "".join(capsys.readouterr())
    assert "a/kustomization.yaml" in output
    assert "secret99" not in output


REMOTE = "https://example.com/a.yaml"
STRAY_PATCH = {"patches": [{"patch": json.dumps(service("other"))}]}
WRONG_PATCH = {"patches": [{"patch": "- {op: remove, path: /x/y}", "target": {"name": "a"}}]}
BOMB = "a0: &a0 x\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(40))
SOURCE = "internal.config.kubernetes.io/precheck-source"


@pytest.mark.parametrize(
    ("fields", "problem"),
    [
        (STRAY_PATCH, "not among its resources"),
        (
            STRAY_PATCH | {"secretGenerator": [{"name": "x", "envs": [".env"]}]},
            "not among its resources",
        ),
        (WRONG_PATCH | {"bases": [REMOTE]}, "does not build"),
        ({"bases": ["a.yaml"]}, "an object twice"),
        ({"resource": ["a.yaml"]}, "unknown field"),
        ({"kind": "Kustomisation"}, "does not build"),
        ({"patches": [{"path": "typo.yaml"}]}, "typo.yaml does not exist"),
        ({"configMapGenerator": [{"name": "x", "files": ["typo"]}]}, "typo does not exist"),
        ({"patches": [{"patch": BOMB}]}, "expand to too much text"),
        ({"patchesStrategicMerge": [BOMB]}, "expand to too much text"),
        ({"transformers": [BOMB]}, "expand to too much text"),
        ({"commonAnnotations": {SOURCE: "/etc/passwd:x"}}, "reserved annotation"),
    ],
)
def test_an_overlay_that_does_not_build(fields: dict[str, object], problem: str) -> None:
    """It is an error, even if we have also left out something unrelated."""
    (broken,) = read({"./": {"resources": ["a.yaml"], **fields}, "a.yaml": service("a")}).broken
    assert broken.file == "kustomization.yaml"
    assert problem in broken.problem


@pytest.mark.parametrize(
    "fields",
    [
        STRAY_PATCH,
        WRONG_PATCH | {"bases": ["a.yaml"], "patchesStrategicMerge": [f"{REMOTE}?patch"]},
        WRONG_PATCH | {"bases": ["a.yaml"], "components": [REMOTE]},
        {"configMapGenerator": [{"name": "x", "behavior": "merge"}]},
        {"transformers": ["plugin.yaml"]},
    ],
)
def test_an_overlay_that_needs_a_remote_part(fields: dict[str, object]) -> None:
    """It is not an error, because we have left out that part."""
    patch = json.dumps(service("other"))
    plugin = manifest("PatchStrategicMergeTransformer", "x", "builtin", patches=patch)
    files = {"plugin.yaml": plugin, "a.yaml": service("a")}
    inputs = read({"./": {"resources": [REMOTE], **fields}, **files})
    assert (inputs.broken, SkipReason.REMOTE in inputs.unseen) == ([], True)


def test_files_that_flux_may_ignore() -> None:
    """We do not apply a `.sourceignore`, so an object may be there twice only for us."""
    release = flux("a", "./a", targetNamespace="x")
    assert read({"f.yaml": release, "a/a.yaml": service("a"), "a/b.yaml": service("a")}).broken
    assert not read({".sourceignore": "b.yaml"}).broken


def test_folders_that_double() -> None:
    """The copy would have a billion files."""
    files = {f"{at}/": {"resources": [f"../{at + 1}"] * 2, "namePrefix": "x"} for at in range(30)}
    (broken,) = read({**files, "30/": {}}, "0").broken
    assert "more than 10000 files" in broken.problem


@pytest.mark.parametrize("path", [".git/config", "../config", "link"])
@pytest.mark.parametrize("field", ["files", "envs"])
def test_generators_stay_inside(field: str, path: str) -> None:
    """A replacement could copy the file to a target, which lint would print."""
    Path("link").symlink_to(".git/config")
    generator = {"configMapGenerator": [{"name": "x", field: [path]}]}
    inputs = read({".git/config": "a=b", "../config": "a=b", "./": generator})
    assert (inputs.stacks, list(inputs.unseen)) == ([], [SkipReason.OUTSIDE])


def copy(**source: object) -> dict[str, object]:
    paths = ["initContainers.0.args.0", "containers.0.env.0.value"]
    target = {"select": {"name": "a"}, "fieldPaths": [f"spec.template.spec.{p}" for p in paths]}
    return {"source": {"name": "x", "fieldPath": "stringData.a", **source}, "targets": [target]}


VAR = {"name": "X", "objref": {"apiVersion": "v1", "kind": "Secret", "name": "x"}}


@pytest.mark.parametrize(
    "fields",
    [
        {"replacements": [copy(kind="Secret")]},
        {"replacements": [copy(options={"delimiter": "/", "index": 2})]},
        {"replacements": [copy(name="generated", fieldPath="data.a")]},
        {"replacements": [{"path": "copy.yaml"}]},
        {"transformers": ["plugin.yaml"]},
        {"vars": [VAR | {"fieldref": {"fieldPath": "stringData.a"}}]},
    ],
)
def test_copies_of_secrets(fields: dict[str, object], capsys: pytest.CaptureFixture[str]) -> None:
    """The copy is unknown, which is not an error."""
    generator = {"name": "generated", "literals": ["a=secret99"]}
    files = {
        "./": {"resources": ["a.yaml"], "secretGenerator": [generator], **fields},
        "a.yaml": [
            with_pod(workload("a", "$(X)"), containers=[shell("serve", DB_URL="$(X)")]),
            manifest("Secret", "x", stringData={"a": "redis://secret99:80"}),
        ],
        "copy.yaml": [[copy()]],
        "plugin.yaml": manifest("ReplacementTransformer", "x", "builtin", replacements=[copy()]),
    }
    (found,) = read(files).stacks[0].workloads
    assert [variable.value for variable in found.pod.containers[0].env] == ["$(MASKED)"]
    assert [subcommand.run(["."], {}) for subcommand in (lint, graph, suggest)] == [0, 0, 0]
    assert "secret99" not in "".join(capsys.readouterr())


def test_a_wrong_api_version() -> None:
    """It is an error even if the kustomization only lists files."""
    fields = {"apiVersion": "kustomize.config.k8s.io/v1", "resources": ["a.yaml"]}
    (broken,) = read({"./": fields, "a.yaml": service("a")}).broken
    assert "does not build" in broken.problem
