"""The files in `deploy`, with the tools that read them. tests/cluster applies them."""

import json
import subprocess
from pathlib import Path

import pytest
import yaml

from harness.builders import annotated, service, verdicts, with_pod, workload
from harness.deploy import Object, helm_template, with_component
from harness.guides import blocks, guide, section
from harness.process import call, need_cached
from image.release import pack_deploy
from service_precheck.core.project import IMAGE, VERSION
from service_precheck.stack.model.api.injection import COMPONENT_GATE, CONTAINER, INJECT
from tools.deploy import DEPLOY, policy_file

pytestmark = [pytest.mark.system, pytest.mark.smoke]

POLICY = "MutatingAdmissionPolicy"
V1, BETA = "admissionregistration.k8s.io/v1", "admissionregistration.k8s.io/v1beta1"
DIGEST = f"sha256:{'a' * 64}"
PINNED = f"{IMAGE}:{VERSION}@{DIGEST}"
SERVERS = workload("db"), service("db")
APP = {"name": "app", "image": "x", "env": [{"name": "HOST", "value": "db"}]}


def objects(text: str) -> list[Object]:
    return list(yaml.safe_load_all(text))


def labelled(targets: str = "env(HOST):80", **pod: object) -> Object:
    """Return a Deployment that is marked for the Component."""
    web = annotated(with_pod(workload("web"), containers=[APP], **pod), targets)
    web["metadata"]["labels"] = {INJECT: "true"}
    return web


def test_the_file_is_current(tmp_path: Path) -> None:
    """A release's `policy.yaml` is what `make docs` would write from the release's chart."""
    pack_deploy(VERSION, PINNED, tmp_path)
    chart = tmp_path / f"service-precheck-chart-{VERSION}.tgz"
    text = (tmp_path / "policy.yaml").read_text()
    assert text == policy_file(need_cached("helm"), chart)
    assert [item["kind"] for item in objects(text)] == [POLICY, f"{POLICY}Binding"]
    assert f'image: "{PINNED}"' in text


@pytest.mark.parametrize(
    ("override", "image"),
    [
        ({}, PINNED),
        ({"newName": "mirror.example/gate"}, f"mirror.example/gate:{VERSION}@{DIGEST}"),
        ({"newName": "own.example/gate", "newTag": "1"}, "own.example/gate:1"),
        ({"newTag": f"{VERSION}-full"}, f"{IMAGE}:{VERSION}-full"),
    ],
)
def test_the_released_component(override: Object, image: str, tmp_path: Path) -> None:
    """Workloads and HelmReleases get the digest. A new name keeps it, and a new tag drops it."""
    *_, archive = pack_deploy(VERSION, PINNED, tmp_path)
    subprocess.run(["tar", "-xf", archive], cwd=tmp_path, check=True)
    release: Object = {
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": {"name": "shop", "labels": {INJECT: "true"}},
        "spec": {"postRenderers": []},
    }
    images = [{"name": IMAGE, **override}]
    component = tmp_path / "service-precheck"
    web, release = with_component(labelled(), release, component=component, images=images)
    assert web["spec"]["template"]["spec"]["initContainers"][0]["image"] == image
    assert release["spec"]["postRenderers"][0]["kustomize"]["images"][0]["newName"] == image
    assert verdicts(web, *SERVERS) == []


@pytest.mark.parametrize(
    ("apis", "beta", "chosen"),
    [
        ([], False, V1),
        ([], True, BETA),
        (["v1/Pod", V1, f"{BETA}/{POLICY}"], False, BETA),
        (["v1/Pod", f"{V1}/{POLICY}", f"{BETA}/{POLICY}"], True, V1),
    ],
)
def test_the_api_version(apis: list[str], beta: bool, chosen: str) -> None:
    """The cluster's newest version wins. The value decides only without a cluster."""
    options = (f"--api-versions={api}" for api in apis)
    policy, binding = objects(helm_template("--no-hooks", f"--set=beta={beta}", *options))
    assert policy["apiVersion"] == binding["apiVersion"] == chosen


def test_a_cluster_without_the_api(capfd: pytest.CaptureFixture[str]) -> None:
    """The error names the Component, even if the cluster has other kinds in the same group."""
    with pytest.raises(subprocess.CalledProcessError):
        helm_template(f"--api-versions=v1/Pod,{V1},{BETA}", "--set=beta=true")
    assert "Component" in capfd.readouterr().err


def test_the_hook_pulls_like_a_gate() -> None:
    """It has the gate's image and pull Secret. `lint` does not take it for a gate."""
    *_, hook = objects(helm_template("--set=image=a/service-precheck:1,pullSecret=ours"))
    pod = hook["spec"]["template"]["spec"]
    assert pod["containers"][0]["image"] == "a/service-precheck:1"
    assert pod["imagePullSecrets"] == [{"name": "ours"}]
    assert verdicts(hook) == []


def test_names_of_namespaces_stay_text() -> None:
    """YAML would read these names as a boolean and a number."""
    policy, *_ = objects(helm_template("--set-string=namespaces={no,123}"))
    (by_name,) = policy["spec"]["matchConstraints"]["namespaceSelector"]["matchExpressions"]
    assert by_name["values"] == ["no", "123"]


def prometheus_rules(*options: str, chart: Path = DEPLOY / "chart") -> list[Object]:
    rendered = objects(helm_template(*options, chart=chart))
    return [item for item in rendered if item["kind"] == "PrometheusRule"]


@pytest.mark.parametrize("options", [[], ["--set=prometheusRule=null"]])
def test_the_alerts_are_off_by_default(options: list[str]) -> None:
    """Most clusters lack the CRD. The reused values of an older release lack the whole key."""
    assert prometheus_rules(*options) == []


def test_the_released_chart_has_the_alerts(tmp_path: Path) -> None:
    """It installs the rules of the release's `alerts.yaml` in the Helm release's namespace."""
    pack_deploy(VERSION, PINNED, tmp_path)
    chart = tmp_path / f"service-precheck-chart-{VERSION}.tgz"
    (rule,) = prometheus_rules("--set=prometheusRule.enabled=true", "--namespace=ops", chart=chart)
    assert rule["metadata"] == {"name": "service-precheck", "namespace": "ops"}
    assert rule["spec"] == yaml.safe_load((tmp_path / "alerts.yaml").read_text())


def test_prometheus_can_select_the_alerts() -> None:
    """Users set the labels and the namespace. Both stay text."""
    values = {"enabled": True, "labels": {"release": "kps", "a.example/b": "on"}, "namespace": "1"}
    (rule,) = prometheus_rules(f"--set-json=prometheusRule={json.dumps(values)}")
    assert rule["metadata"]["labels"] == values["labels"]
    assert rule["metadata"]["namespace"] == "1"


def test_the_alerts_stay_while_the_policy_is_off() -> None:
    """Existing pods keep their gates."""
    assert len(prometheus_rules("--set=enabled=false,prometheusRule.enabled=true")) == 1


@pytest.mark.parametrize(
    "value",
    [
        "namespace=shop",
        'image=a"b',
        "image.tag=1",
        "beta=yes",
        "prometheusRule=true",
        "prometheusRule.enable=true",
        "prometheusRule.labels.release=1",
        "prometheusRule.namespace=a/b",
    ],
)
def test_invalid_values(value: str, capfd: pytest.CaptureFixture[str]) -> None:
    """Helm would ignore a misspelled value, and a quote would end a string in the policy."""
    with pytest.raises(subprocess.CalledProcessError):
        helm_template(f"--set={value}")
    assert "schema" in capfd.readouterr().err


def test_the_guide_to_the_component() -> None:
    """The guide's workload gets a gate with the guide's image. Other workloads stay the same."""
    page = section(guide("kubernetes"), "The kustomize Component")
    shop, overlay = map(yaml.safe_load, blocks(page, "yaml"))
    images = {"images": overlay["images"]}
    other, changed = with_component(workload("db"), shop, **images)
    (gate,) = changed["spec"]["template"]["spec"]["initContainers"]
    assert (gate["name"], gate["image"]) == (COMPONENT_GATE, "registry.example/service-precheck:1")
    assert [other] == with_component(workload("db"), components=[], **images)


def test_the_component_in_a_base_and_in_an_overlay() -> None:
    """The second run changes nothing."""
    once = with_component(labelled(initContainers=[{"name": "migrate", "image": "x"}]))
    assert with_component(*once) == once


def test_the_application_stays_the_same() -> None:
    """A merge patch would keep only one of two ports, variables or aliases with the same key."""
    ports = [{"name": name, "containerPort": 80} for name in ("http", "metrics")]
    env = [{"name": "A", "value": value} for value in ("on", "$(A) 2")]
    app = APP | {"ports": ports, "env": env}
    aliases = [{"ip": "10.0.0.1", "hostnames": [name]} for name in "ab"]
    (web,) = with_component(with_pod(labelled(), containers=[app], hostAliases=aliases))
    assert web["spec"]["template"]["spec"]["hostAliases"] == aliases
    assert web["spec"]["template"]["spec"]["containers"] == [app]
    assert web["spec"]["template"]["spec"]["initContainers"][0]["env"] == env


def test_lint_reports_a_label_without_effect() -> None:
    """It has another value, or is on the pod template."""
    web = labelled()
    web["metadata"]["labels"] = {INJECT: "yes"}
    assert verdicts(*with_component(web, *SERVERS)) == ["error annotation"]
    web["metadata"]["labels"] = {}
    web["spec"]["template"]["metadata"]["labels"][INJECT] = "true"
    assert verdicts(*with_component(web, *SERVERS)) == ["error annotation"]


def test_lint_and_graph_read_the_gate(tmp_path: Path) -> None:
    """They take its targets from the annotation, with the annotation's restrictions."""
    stack = with_component(labelled(), *SERVERS)
    assert verdicts(*stack) == []
    (tmp_path / "stack.yaml").write_text(yaml.safe_dump_all(stack))
    assert "waits for db:80" in call("graph", str(tmp_path)).stdout
    assert verdicts(*with_component(labelled("exec:///bin/true"), *SERVERS)) == ["error target"]
    assert verdicts(*with_component(labelled(""), *SERVERS)) == []


@pytest.mark.parametrize(
    ("path", "value"),
    [
        ("spec/containers/0/env/0/value", "localhost"),
        ("spec/containers/0/envFrom", [{"secretRef": {"name": "a", "optional": True}}]),
        (f"metadata/annotations/{CONTAINER.replace('/', '~1')}", "other"),
    ],
)
def test_lint_reports_a_gate_with_other_settings(path: str, value: object) -> None:
    """kustomize runs a Component before the patches of the same kustomization."""
    patch = json.dumps([{"op": "add", "path": f"/spec/template/{path}", "value": value}])
    patches = [{"target": {"name": "web"}, "patch": patch}]
    assert verdicts(*with_component(labelled(), *SERVERS, patches=patches)) == ["error annotation"]


def test_a_hand_written_gate_stays() -> None:
    """`lint` reports that the pod has two gates."""
    own = {"name": "precheck", "image": "service-precheck", "args": ["db:80"]}
    (web,) = with_component(labelled(initContainers=[own]))
    assert web["spec"]["template"]["spec"]["initContainers"][0] == own
    assert verdicts(web, *SERVERS) == ["warning annotation"]
