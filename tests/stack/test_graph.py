"""`precheck graph` shows who needs whom, and in which order a stack can start."""

import json
from pathlib import Path

import pytest
import yaml

from harness.builders import (
    Json,
    applied,
    graph_of,
    headless,
    release,
    service,
    shell,
    three,
    with_pod,
    workload,
)
from harness.process import CLI, call, run
from service_precheck.stack.graph import drawing, show
from service_precheck.stack.graph.graph import Graph
from service_precheck.stack.graph.namespace import with_likely_namespace

ROOT = Path(__file__).parents[2]


def app(name: str, *targets: str, **variables: str) -> list[Json]:
    main = shell("serve", "main", **variables)
    return [with_pod(workload(name, *targets), containers=[main]), service(name)]


def graph(*manifests: Json) -> Graph:
    return Graph(graph_of(*manifests).stack)


def edges(*manifests: Json) -> list[Json]:
    return list(json.loads("".join(show.as_json([graph(*manifests)])))["edges"])


def test_an_edge_has_all_its_evidence() -> None:
    """A gate and a variable for the same server are one edge. A workload's own address is none."""
    web = app("web", "api.default.svc:80", API_HOST="api", OWN_URL="http://web")
    assert edges(*web, *app("api")) == [
        {
            "stack": "",
            "from": "default/deployment/web",
            "to": ["default/deployment/api"],
            "address": "api.default.svc",
            "service": "api",
            "port": 80,
            "category": "service",
            "waits": True,
            "certain": True,
            "evidence": [
                {"origin": "gate", "container": "gate", "name": ""},
                {"origin": "variable", "container": "main", "name": "API_HOST"},
            ],
        }
    ]
    text = " ".join(show.text([graph(*web, *app("api"))]))
    assert "(gate in gate and variable API_HOST)" in " ".join(text.split())


@pytest.mark.parametrize("more", ["", "#optional"])
def test_a_gate_with_a_url_from_a_secret(more: str) -> None:
    """We drop the URL's credentials, but still see the wait if an option requires them."""
    web = workload("web", f"env(DB_URL)#role=primary{more}")
    web["spec"]["template"]["spec"]["initContainers"][0]["envFrom"] = [{"secretRef": {"name": "s"}}]
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}}
    (edge,) = edges(web, secret | {"stringData": {"DB_URL": "postgresql://u:p@db/shop"}})
    assert (edge["address"], edge["waits"]) == ("db", not more)


def test_optional_dependencies_and_telemetry() -> None:
    """They appear, but nobody waits for them. A target that must be gone is not a dependency."""
    web = app("web", "redis://a#optional", "not(b:80)", OTEL_EXPORTER_OTLP_ENDPOINT="http://c:4317")
    found = [(edge["address"], edge["category"], edge["waits"]) for edge in edges(*web)]
    assert found == [("a", "cache", False), ("c", "telemetry", False)]


A_CALLS_B, B_CALLS_A = app("a", B_URL="http://b"), app("b", A_URL="http://a")
ORDERS = {
    "address": (A_CALLS_B + app("b"), "b; a"),
    "mutual calls": (A_CALLS_B + B_CALLS_A + app("c", A_URL="http://a"), "a b; c"),
    "wait against address": (app("a", "b:80") + B_CALLS_A, "b; a"),
    "wait with a timeout": (app("a", "b:80#timeout=1m#on-timeout=start") + app("b"), "b; a"),
    "cycle with a timeout": (
        app("a", "b:80#timeout=1m#on-timeout=start") + app("b", "a:80"),
        "a; b",
    ),
    "any": (app("a", "any(b:80, c:80)") + app("b", "a:80") + app("c"), "c; a; b"),
    "telemetry": (app("a", OTEL_EXPORTER_OTLP_ENDPOINT="http://b:4317") + app("b"), "a b"),
    "hook": ([workload("a"), workload("b", kind="Job", hook="pre-install")], "b; a"),
    "replicas": ([three(policy="OrderedReady"), headless("zk"), workload("a")], "a zk"),
    "flux": ([release("a", "c"), release("c", wait=True), *applied("c", workload("b"))], "c; b; a"),
}


@pytest.mark.parametrize(("manifests", "expected"), ORDERS.values(), ids=ORDERS)
def test_start_order(manifests: list[Json], expected: str) -> None:
    """Waits always count, and addresses unless they form a cycle."""
    order = graph(*manifests)
    assert "; ".join(" ".join(item.name for item in wave) for wave in order.waves) == expected
    assert not order.blocked


def test_a_deadlock() -> None:
    """It blocks those who wait for it, but not those who only have an address."""
    found = graph(*app("b", "b:80"), *app("c", "b:80"), *A_CALLS_B)
    assert [item.name for item in found.blocked] == ["b", "c"]


@pytest.mark.parametrize(
    ("host", "namespace", "guess"),
    [("b.shop.svc", "", "shop"), ("b", "shop", "shop"), ("b", "", ""), ("b.other.svc", "shop", "")],
)
def test_the_likely_namespace(host: str, namespace: str, guess: str) -> None:
    """A guess must connect more clients with their servers."""
    server = service("b") | {"metadata": {"name": "b", "namespace": namespace}}
    stack = graph_of(*app("a", B_URL=f"http://{host}:80"), server).stack
    assert with_likely_namespace(stack)[1] == guess


def test_diagrams() -> None:
    """Equal names get separate boxes, a name cannot end its label, and a legend follows."""
    twin = workload("b") | {"metadata": {"name": "b", "namespace": 'x"]'}}
    graphs = [graph(*app("a", "redis://b:80"), *app("b"), twin)]
    legend = "thick arrow: waits for; cylinder: database, cache or queue"
    assert list(map(str.strip, drawing.mermaid(graphs)))[1:] == [
        'n0["a"]',
        'n1[("default/deployment/b")]',
        'n2["x#34;]/deployment/b"]',
        "n0 ==> n1",
        f'legend["{legend}"]',
        "style legend fill:none,stroke:none",
    ]
    assert list(map(str.strip, drawing.dot(graphs)))[-4:-1] == [
        'n2 [label="x&#34;]/deployment/b", shape=box]',
        'n0 -> n1 [label="", penwidth=2.5]',
        f'label="{legend}"; fontname=Helvetica; fontsize=10',
    ]


@pytest.mark.slow
@pytest.mark.parametrize("output", ["text", "json", "mermaid", "dot"])
def test_no_secrets(output: str, tmp_path: Path) -> None:
    """Each format shows only hosts and ports. The manifests come from standard input."""
    web = app("web", "redis://:hunter2@cache", DB_URL="postgresql://u:hunter2@ledger/hunter2")
    (tmp_path / "stack").write_text(yaml.safe_dump_all(web))
    with (tmp_path / "stack").open() as stdin:
        done = run("graph", "-o", output, "-", command=CLI, stdin=stdin)
    assert (done.status, done.stderr) == (0, "")
    assert "ledger" in done.stdout
    assert "hunter2" not in done.stdout


@pytest.mark.parametrize(
    ("words", "message"), [((), "no file to read"), (("--cluster", "."), "either files or")]
)
def test_errors(words: tuple[str, ...], message: str) -> None:
    """Invalid input has status 2."""
    done = call("graph", *words)
    assert (done.status, done.stdout) == (2, "")
    assert message in done.stderr


def test_a_variable_of_a_gate_in_a_script() -> None:
    """The shell leaves `env(NAME)` to the gate, which waits for its value."""
    setup = shell("/bin/service-precheck 'env(PEER):80' 'env(UNKNOWN):80'", PEER="api")
    (edge,) = edges(with_pod(workload("web"), initContainers=[setup]), *app("api"))
    assert (edge["to"], edge["waits"]) == (["default/deployment/api"], True)


@pytest.mark.parametrize("source", ["value", "valueFrom", "envFrom"])
@pytest.mark.parametrize(
    ("field", "script"),
    [
        ("containers", "serve"),
        ("initContainers", "until curl $WAIT_URL; do sleep 1; done"),
        ("initContainers", "wait-for-all"),
    ],
)
def test_references_in_a_config_map(source: str, field: str, script: str) -> None:
    """The kubelet replaces `$(NAME)` only in a `value` of the pod's own spec."""
    url = "http://$(TEAM)-api:80"
    container = shell(script, "wait", TEAM="shop")
    if source == "envFrom":
        container["envFrom"] = [{"configMapRef": {"name": "urls"}}]
    else:
        value = (
            url if source == "value" else {"configMapKeyRef": {"name": "urls", "key": "WAIT_URL"}}
        )
        container["env"].append({"name": "WAIT_URL", source: value})
    urls = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "urls"},
        "data": {"WAIT_URL": url},
    }
    found = edges(with_pod(workload("web"), **{field: [container]}), urls, *app("shop-api"))
    assert [edge["address"] for edge in found] == ["shop-api"] * (source == "value")
