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
        ({"PGHOST": "db"}, "auto", ["warning port"]),
        ({"PGHOST": "db"}, "auto#required", ["error port"]),
        ({"DB_HOST": "db"}, "auto#required", []),
        ({"PGHOST": "db", "PGPORT": HIDDEN}, "auto", []),
        ({"DB_HOST": "old"}, "auto", ["warning missing"]),
        ({"DB_HOST": "old"}, "auto#ignore=DB_HOST", []),
        ({"REDIS_URL": HIDDEN, "PGHOST": "localhost"}, "auto#timeout=1m", []),
        ({}, "auto#ingore=A", ["error target"]),
        (
            {"DB_HOST": "old", "DB_USER": "app", "DB_PASSWORD": HIDDEN},
            "auto#login",
            ["warning missing"],
        ),
    ],
)
def test_rules(variables: Json, targets: str, expected: list[str]) -> None:
    """A guess only delays a start, so its problems are warnings, unless it is `#required`."""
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


def test_a_cycle() -> None:
    """The hook would wait for three minutes in each installation."""
    hook = client({"DB_HOST": "db"}, base=workload("keys", kind="Job", hook="pre-install"))
    (finding,) = findings(graph_of(hook, *SERVERS))
    assert (finding.level, finding.rule) == ("warning", "cycle")
    assert finding.remedy.endswith("add #ignore=DB_HOST to auto")


def test_a_required_cycle() -> None:
    """The hook would wait for ever."""
    hook = workload("keys", kind="Job", hook="pre-install")
    assert verdicts(client({"DB_HOST": "db"}, "auto#required", hook), *SERVERS) == ["error cycle"]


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
