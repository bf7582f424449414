"""HelmReleases render as they do in helm-controller."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import pytest

from service_precheck.cli import graph, lint, suggest
from service_precheck.stack.inputs.renderer import Renderer
from service_precheck.stack.inputs.repository import read_stacks
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from tests.stack.builders import service, workload
from tests.stack.inputs.helm.charts import (
    SERVICE,
    chart,
    chart_spec,
    echo,
    echoes,
    helm_release,
)
from tests.stack.inputs.trees import flux, manifest, read, services, write

pytestmark = pytest.mark.system
REQUIRES_HOST = echo('required "no host" .Values.host')


@pytest.mark.smoke
def test_the_order_of_values() -> None:
    """Files replace the defaults. Then come references, inline values, and target paths."""
    references = [
        {"kind": "ConfigMap", "name": "set", "valuesKey": "one", "targetPath": "d.x"},
        {"kind": "ConfigMap", "name": "set", "targetPath": "d.y", "literal": True},
        {"kind": "ConfigMap", "name": "set", "valuesKey": "quoted", "targetPath": "e.f[0]"},
        {"kind": "ConfigMap", "name": "set"},
        {"kind": "Secret", "name": "absent", "optional": True, "targetPath": "g"},
    ]
    data = {"values.yaml": "{b: no, c: map}", "one": "1", "quoted": "'1'"}
    spec = chart_spec("./app", valuesFiles=["./prod.yaml"])
    release = helm_release(
        "shop", chart=spec, valuesFrom=references, values={"c": 3, "d": {"x": 3}}
    )
    files = {
        "app/values.yaml": "unused: 1",
        "prod.yaml": "{a: file, b: file}",
        "all.yaml": [release, manifest("ConfigMap", "set", data=data)],
    }
    inputs = read(chart("app", echo()) | files)
    at_paths = {"d": {"x": 1, "y": data["values.yaml"]}, "e": {"f": ["1"]}}
    assert echoes(inputs) == {"shop": {"a": "file", "b": False, "c": 3, **at_paths}}
    assert not inputs.unseen


def test_generated_values_and_variables() -> None:
    """A release finds a ConfigMap with a hash. A variable can become a boolean."""
    field = {"kind": "HelmRelease", "path": "spec/valuesFrom/name"}
    references = [{"kind": "ConfigMap", "name": "set"}]
    files = {
        "flux.yaml": flux("apps", "./apps", postBuild={"substitute": {"X": "false"}}),
        "apps/": {
            "resources": ["shop.yaml"],
            "configMapGenerator": [{"name": "set", "files": ["values.yaml"]}],
            "configurations": ["names.yaml"],
        },
        "apps/names.yaml": {"nameReference": [{"kind": "ConfigMap", "fieldSpecs": [field]}]},
        "apps/values.yaml": "a: 1",
        "apps/shop.yaml": helm_release("shop", valuesFrom=references, values={"b": "${X}"}),
    }
    assert echoes(read(chart("app", echo()) | files)) == {"shop": {"a": 1, "b": False}}


def test_names_and_namespaces() -> None:
    """Objects go to the target namespace, and name their HelmRelease."""
    releases = [helm_release("a", targetNamespace="shop"), helm_release("b", releaseName="own")]
    (stack,) = read(chart("app") | {"all.yaml": releases}).stacks
    assert {key: str(item.applied_by) for key, item in stack.services.items()} == {
        ("shop", "shop-a-app"): "helmrelease/a",
        ("default", "own-app"): "helmrelease/b",
    }


@pytest.mark.parametrize(("strategy", "of_hook"), [(None, "second"), ("nohooks", "x")])
def test_post_renderers(strategy: str | None, of_hook: str) -> None:
    """They run in turn, by default also on hooks. Tests and CRDs do not appear at all."""
    objects = [
        workload("web"),
        workload("hook", hook="pre-install"),
        workload("test", hook="test"),
    ]
    crd = "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition"
    template = "\n---\n".join([*map(json.dumps, objects), crd, SERVICE])
    patch = "- {op: replace, path: /spec/template/spec/containers/0/image, value: first}"
    renderers = [
        {"kustomize": {"patches": [{"target": {"kind": "Deployment"}, "patch": patch}]}},
        {"kustomize": {"images": [{"name": "first", "newName": "second"}]}},
    ]
    release = helm_release(
        "shop", postRenderers=renderers, postRenderStrategy=strategy, targetNamespace="shop"
    )
    (stack,) = read(chart("app", template) | {"all.yaml": release}).stacks
    images = {(item.namespace, item.name): item.pod.containers[0].image for item in stack.workloads}
    assert images == {("shop", "web"): "second", ("shop", "hook"): of_hook}
    assert {item.kind for item in stack.objects if item.chart} == {"Deployment", "Service"}


def test_a_post_renderer_for_helm_3() -> None:
    """kustomize rejects a hook with the name of another object, but Helm 3 never passes it on."""
    objects = [workload("web", hook="pre-install"), workload("web")]
    release = helm_release("shop", postRenderers=[{"kustomize": {"images": [{"name": "x"}]}}])
    inputs = read(chart("app", "\n---\n".join(map(json.dumps, objects))) | {"all.yaml": release})
    assert (inputs.broken, inputs.unseen) == ([], {})


def test_a_post_renderer_that_fails() -> None:
    """The release would fail in the cluster, too."""
    renderers = [{"kustomize": {"patches": [{"patch": json.dumps(service("absent"))}]}}]
    inputs = read(chart("app") | {"all.yaml": helm_release("shop", postRenderers=renderers)})
    assert "postRenderers of helmrelease/shop" in inputs.broken[0].problem


def test_a_modern_cluster() -> None:
    """A chart sees a recent Kubernetes with common APIs, and cannot reject its version."""
    facts = (
        'list (semverCompare ">=1.30" .Capabilities.KubeVersion.Version)'
        ' (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1")'
    )
    assert echoes(read(chart("app", echo(facts), kubeVersion="<1.20"))) == {"app": [True, True]}


def test_a_chart_that_fails(capsys: pytest.CaptureFixture[str]) -> None:
    """Each command reads the rest, names the release and the template, and exits with 2."""
    releases = [helm_release("shop"), helm_release("other", "./good")]
    write(chart("app", REQUIRES_HOST) | chart("good", json.dumps(workload("web"))))
    write({"all.yaml": releases})
    for command in (lint, suggest, graph):
        assert command.run(["."], {}) == 2
        output, errors = capsys.readouterr()
        assert "helmrelease/shop does not render" in errors
        assert "(templates/main.yaml)" in errors
        if command is graph:
            assert "web" in output


@pytest.mark.parametrize(
    ("template", "spec"),
    [
        (REQUIRES_HOST, {"valuesFrom": [{"kind": "Secret", "name": "absent"}]}),
        (REQUIRES_HOST, {"valuesFrom": [{"kind": "Secret", "name": "encrypted"}]}),
        (echo("gt .Values.count 1.0"), {"values": {"count": "${COUNT}"}}),
        (echo("gt .Values.count 1.0"), {"valuesFrom": [{"kind": "Secret", "name": "plain"}]}),
        (echo('(lookup "v1" "Secret" "a" "b").data.key'), {}),
    ],
    ids=["absent", "encrypted", "variable", "masked", "lookup"],
)
def test_a_chart_that_may_work_in_the_cluster(template: str, spec: dict[str, object]) -> None:
    """The release counts as not read, and the user gets no error."""
    objects = [
        helm_release("shop", "./app", **spec),
        manifest("Secret", "plain", stringData={"values.yaml": "count: 2"}),
        manifest("Secret", "encrypted", stringData={"values.yaml": "ENC[AES256_GCM,data:x]"}),
    ]
    inputs = read(chart("app", template) | {"all.yaml": objects})
    assert (inputs.broken, inputs.unseen[SkipReason.UNRENDERED]) == ([], ["all.yaml:1"])


def test_an_unknown_value_at_a_path() -> None:
    """A chart that requires it still renders."""
    references = [{"kind": "Secret", "name": "absent", "targetPath": "host"}]
    files = {"all.yaml": helm_release("shop", valuesFrom=references)}
    assert echoes(read(chart("app", REQUIRES_HOST) | files)) == {"shop": "$(MASKED)"}


def test_a_rendered_release_hides_nothing(capsys: pytest.CaptureFixture[str]) -> None:
    """lint reports a wrong name of the chart's Service only after it has seen the chart."""
    write({"all.yaml": [helm_release("shop"), workload("web", "shop-ap:80")]})
    assert lint.run(["."], {}) == 0
    assert "shop-ap" not in capsys.readouterr().out
    write(chart("app"))
    lint.run(["."], {})
    output = capsys.readouterr().out
    assert "did you mean shop-app" in output
    assert "skipped input" not in output


def test_each_input_renders_once(tmp_path: Path) -> None:
    """Two clusters and a second reading share one run of Helm."""
    helm = tmp_path / "helm"
    real = helm.rename(tmp_path / "real")
    helm.write_text(f'#!/bin/sh\necho run >> {tmp_path}/runs\nexec {real} "$@"')
    helm.chmod(0o755)
    write(chart("app") | {f"{name}/all.yaml": helm_release("shop") for name in ("dev", "prod")})
    renderer = Renderer()
    for _ in range(2):
        inputs = read_stacks(["."], renderer=renderer)
        assert services(inputs) == {"dev": ["shop-app"], "prod": ["shop-app"]}
    assert (tmp_path / "runs").read_text() == "run\n"


def test_progress(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    """Only a terminal gets a line of progress, which disappears at the end."""
    write(chart("app") | {"all.yaml": [helm_release("a"), helm_release("b")]})
    lint.run(["."], {})
    assert not capsys.readouterr().err
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    lint.run(["."], {})
    line = "precheck lint: rendered 1 of 2 folders and charts"
    assert capsys.readouterr().err == f"{line}\r{' ' * len(line)}\r"


def test_without_helm(tmp_path: Path) -> None:
    """There is one error for all charts, and the rest is read."""
    (tmp_path / "helm").unlink()
    inputs = read(chart("app") | {"all.yaml": [helm_release("a"), helm_release("b"), service("c")]})
    assert ["without helm" in broken.problem for broken in inputs.broken] == [True]
    assert services(inputs) == {"all.yaml": ["c"]}
    assert lint.run(["."], {}) == 2
