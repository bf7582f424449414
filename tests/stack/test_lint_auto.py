"""`lint` and `graph` expand `auto` as far as the manifests allow."""

from pathlib import Path

import pytest
import yaml

from harness.builders import (
    Json,
    annotated,
    graph_of,
    pod,
    service,
    verdicts,
    with_pod,
    workload,
)
from harness.process import call
from service_precheck.stack.graph.graph import Graph
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.needs.edges import wait_edges
from tests.stack.inputs.trees import manifest

SERVERS = (workload("db"), service("db", ports=[{"port": 3306}]))
HIDDEN = {"secretKeyRef": {"name": "login", "key": "value"}}


def client(variables: Json, targets: str = "auto", base: Json | None = None) -> Json:
    """Return an annotated workload with some variables."""
    return annotated(with_pod(base or workload("web"), **pod("web", variables)["spec"]), targets)


@pytest.mark.parametrize(
    ("variables", "targets", "expected"),
    [
        ({"DB_HOST": "db"}, "auto", []),
        ({"PGHOST": "db"}, "auto", ["error port"]),
        ({"PGHOST": "db"}, "auto#timeout=3m", ["warning port"]),
        ({"PGHOST": "db"}, "auto#optional", ["warning port"]),
        ({"PGHOST": "db", "PGUSER": "app", "PGPASSWORD": "pw"}, "auto\ndb:5432", ["error port"]),
        ({"MEMCACHED_HOST": "db"}, "auto", ["warning port"]),
        ({"MEMCACHED_HOST": "db"}, "auto#required", ["error port"]),
        ({"PGHOST": "db"}, "auto#required", ["error port"]),
        ({"DB_HOST": "db"}, "auto#required", []),
        ({"PGHOST": "db", "PGPORT": HIDDEN}, "auto", []),
        ({"DB_HOST": "old"}, "auto", ["warning missing"]),
        ({"DB_HOST": "old"}, "auto#ignore=DB_HOST", []),
        ({"REDIS_URL": HIDDEN, "PGHOST": "localhost"}, "auto#timeout=1m", []),
        ({}, "auto#ingore=A", ["error target"]),
        (
            {"DB_HOST": "old", "DB_USER": "app", "DB_PASSWORD": HIDDEN},
            "auto",
            ["warning missing"],
        ),
    ],
)
def test_rules(variables: Json, targets: str, expected: list[str]) -> None:
    """A problem with a server of `auto` is an error, unless the pod starts without that server."""
    assert verdicts(client(variables, targets), *SERVERS) == expected


@pytest.mark.parametrize(
    ("variables", "options", "expected"),
    [
        ({"DB_HOST": "db"}, "", []),
        ({"DB_HOST": "db"}, "#role=primary", ["error target"]),
        ({"DB_HOST": "db", "DB_USER": "app", "DB_PASSWORD": "pw"}, "#role=primary", []),
        ({"DB_HOST": "db", "DB_USER": HIDDEN, "DB_PASSWORD": HIDDEN}, "#role=primary", []),
        ({"DB_HOST": "db", "DB_USER": HIDDEN}, "#rolle=primary", ["error target"]),
        ({"DB_HOST": "old", "DB_USER": HIDDEN}, "#role=primary", ["warning missing"]),
        ({"DB_HOST": "db", "DB_PORT": "5432", "DB_USER": HIDDEN}, "", ["error port"]),
        ({"DB_HOST": "db", "DB_TYPE": "postgres", "DB_PORT": HIDDEN}, "#role=primary", []),
        ({"DB_HOST": HIDDEN}, "#role=primary", []),
    ],
)
def test_a_named_connection(variables: Json, options: str, expected: list[str]) -> None:
    """`lint` follows the server of `env(NAME)`, even if a Secret hides a part of its login."""
    assert verdicts(client(variables, f"env(DB_HOST){options}"), *SERVERS) == expected


@pytest.mark.parametrize(("target", "is_limited"), [("auto", False), ("auto#timeout=1m", True)])
def test_a_gate_with_a_timeout(target: str, is_limited: bool) -> None:
    """`--timeout` makes the gate fail instead of starting without its guess."""
    web = workload("web", "--timeout=5m", target)
    (gate,) = web["spec"]["template"]["spec"]["initContainers"]
    gate["env"] = [{"name": "MYSQL_HOST", "value": "db"}]
    stack = graph_of(web, *SERVERS).stack
    edges = [edge for client in stack.workloads for edge in wait_edges(client, stack)]
    assert [edge.is_limited for edge in edges] == [is_limited]


@pytest.mark.parametrize(
    "gate",
    [
        {"image": "service-precheck"},
        {"image": "shop", "command": ["precheck", "--", "shop"]},
        {"image": "shop", "command": ["precheck", "check"]},
    ],
)
def test_a_gate_without_a_target(gate: Json) -> None:
    """It waits for `auto`."""
    gate = gate | {"name": "gate", "env": [{"name": "DB_URL", "value": "postgres://db"}]}
    assert verdicts(with_pod(workload("web"), initContainers=[gate]), *SERVERS) == ["error port"]


def test_a_port_that_a_secret_may_set() -> None:
    """`envFrom` may add PGPORT, so the default port proves nothing."""
    web = client({"PGHOST": "db"})
    web["spec"]["template"]["spec"]["containers"][0]["envFrom"] = [{"secretRef": {"name": "a"}}]
    assert verdicts(web, *SERVERS) == ["warning port"]


@pytest.mark.parametrize(
    ("variables", "level"),
    [
        ({"REDIS_URL": "redis://cahce"}, "error"),
        ({"REDIS_URL": "redis://cahce", "DB_HOST": "db"}, "warning"),
        ({"REDIS_URL": "redis://cahce", "DATABASE_URL": HIDDEN}, "warning"),
        ({"REDIS_URL": "redis://:pw@cahce", "DB_HOST": "db"}, "error"),
        ({"REDIS_HOST": "cahce", "REDIS_PASSWORD": HIDDEN, "DB_HOST": "db"}, "error"),
        ({"REDIS_URL": {"secretKeyRef": {"name": "kv", "key": "url"}}, "DB_HOST": "db"}, "error"),
    ],
)
def test_a_misspelled_host(variables: Json, level: str) -> None:
    """The gate takes it for a leftover only if it has no password, and another server works."""
    cache = (workload("cache"), service("cache", ports=[{"port": 6379}]))
    secret = manifest("Secret", "kv", stringData={"url": "redis://:pw@cahce"})
    assert verdicts(client(variables), secret, *cache, *SERVERS) == [f"{level} missing"]


@pytest.mark.parametrize(
    ("variables", "targets", "level"),
    [
        ({}, "auto", "error"),
        ({}, "auto#timeout=3m", "warning"),
        ({"REDIS_URL": "redis://kv.example.com"}, "auto", "warning"),
        ({"REDIS_URL": "redis://kv.example.com"}, "auto#required", "error"),
        ({"REDIS_URL": "redis://kv.example.com", "DB_PASSWORD": HIDDEN}, "auto", "error"),
    ],
)
def test_a_hook_before_its_database(variables: Json, targets: str, level: str) -> None:
    """The hook waits for ever, unless its gate skips the host, which does not exist yet."""
    hook = workload("keys", kind="Job", hook="pre-install")
    startup = graph_of(client({"DB_HOST": "db"} | variables, targets, hook), *SERVERS)
    (finding,) = findings(startup)
    assert (finding.level, finding.rule) == (level, "cycle")
    assert "#ignore=" not in finding.remedy
    assert bool(Graph(startup.stack).blocked) == (level == "error")


@pytest.mark.parametrize(
    ("name", "level"), [("REDIS_HOST", "error"), ("MEMCACHED_HOST", "warning")]
)
def test_a_server_that_waits_for_its_client(name: str, level: str) -> None:
    """A cluster IP resolves all the time, so only Memcached ends this cycle."""
    cache = (workload("kv", "web:80"), service("kv", ports=[{"port": 6379}, {"port": 11211}]))
    web = client({name: "kv", "DB_HOST": "db"})
    assert verdicts(web, service("web"), *cache, *SERVERS) == [f"{level} cycle"]


def test_the_start_order() -> None:
    """A pod starts after its servers, even after one that its gate could skip."""
    web = client({"DB_HOST": "db", "REDIS_HOST": "kv"})
    cache = (workload("kv", "db:3306"), service("kv", clusterIP="None", ports=[{"port": 6379}]))
    waves = Graph(graph_of(web, *cache, *SERVERS).stack).waves
    assert [[item.name for item in wave] for wave in waves] == [["db"], ["kv"], ["web"]]


@pytest.mark.parametrize("kind", ["Deployment", "DaemonSet"])
def test_a_short_timeout(kind: str) -> None:
    """No gate needs a timeout to read a corrected Secret."""
    (finding,) = findings(
        graph_of(workload("web", "--timeout=30s", "db:3306", kind=kind), *SERVERS)
    )
    assert finding.remedy == "remove --timeout"


@pytest.mark.parametrize(("allowed", "expected"), [("web", []), ("other", ["warning port"])])
def test_a_blocked_connection(allowed: str, expected: list[str]) -> None:
    """Workloads often share their settings, although only some may reach the server."""
    spec = {"ingress": [{"from": [{"podSelector": {"matchLabels": {"app": allowed}}}]}]}
    policy = manifest("NetworkPolicy", "db", "networking.k8s.io/v1", spec=spec)
    assert verdicts(client({"DB_HOST": "db"}), policy, *SERVERS) == expected


def test_graph(tmp_path: Path) -> None:
    """The addresses may come from a Secret and from a mounted file."""
    web = client({"URL": HIDDEN}, "auto#file=/etc/web/a.ini")
    spec = web["spec"]["template"]["spec"]
    spec["containers"][0]["volumeMounts"] = [{"name": "a", "mountPath": "/etc/web"}]
    spec["volumes"] = [{"name": "a", "configMap": {"name": "a"}}]
    secret = manifest("Secret", "login", stringData={"value": "mysql://app:hunter2@db/shop"})
    file = manifest("ConfigMap", "a", data={"a.ini": "[redis]\nhost = kv"})
    (tmp_path / "stack.yaml").write_text(yaml.safe_dump_all([web, secret, file, *SERVERS]))
    output = call("graph", str(tmp_path)).stdout
    assert "waits for db:3306" in output
    assert "waits for kv:6379" in output
    assert "hunter2" not in output


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["env(URL)"], ["error target"]),
        (["--env-file=/etc/shop/.env", "env(URL)"], []),
        (["--env-file=/etc/shop/.env", "auto#required"], []),
        (["auto#file=/etc/shop/.env", "env(URL)#table=orders"], []),
    ],
)
def test_variables_from_a_file(arguments, expected):
    """The file may set any variable, and `lint` does not look for it on this machine."""
    gate = {"name": "gate", "image": "service-precheck", "args": arguments}
    assert verdicts(with_pod(workload("web"), initContainers=[gate])) == expected


def test_a_hook_may_ignore_a_second_database() -> None:
    """Only the advice for the only database lacks this way out."""
    hook = workload("keys", kind="Job", hook="pre-install")
    variables = {"DB_HOST": "db", "DB_PASSWORD": "pw", "DATABASE_URL": "mysql://a:b@db.example.com"}
    (finding,) = findings(graph_of(client(variables, "auto", hook), *SERVERS))
    assert finding.remedy.endswith("add the target auto#ignore=DB_HOST")
