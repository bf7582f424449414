"""What `why` and `lint --cluster` learn from the gates of many workloads."""

import json
import re
from collections.abc import Iterator, Mapping

import pytest

from harness.cluster import asking
from harness.cluster.asking import User
from harness.cluster.helpers import Namespace, Object, gate_result, new, until
from harness.cluster.policy import installed, why
from harness.cluster.workloads import server, workload
from harness.guides import guide, section
from harness.transcripts import steps
from service_precheck.arguments import WAIT_FOR
from tests.cluster.outputs import assert_shown
from tools.cluster.settings import kubeconfig

pytestmark = pytest.mark.timeout(600)

STEPS = section(guide("kubernetes"), "Add gates safely")
(LINT,) = steps(STEPS)


@pytest.fixture
def own(namespace: Namespace) -> Iterator[Namespace]:
    """A namespace with the policy."""
    with installed(namespace):
        yield namespace


def application(
    name: str, targets: str, variables: Mapping[str, str] = {}, replicas: int = 1
) -> Object:
    """Return a Deployment that listens on port 8000, and needs none of its variables."""
    env = [{"name": key, "value": value} for key, value in variables.items()]
    deployment = workload("Deployment", name, server(env=env), replicas=replicas)
    deployment["spec"]["template"]["metadata"]["annotations"] = {WAIT_FOR: targets}
    return deployment


def service(name: str, port: int) -> Object:
    ports = [{"port": port, "targetPort": 8000}]
    return new("Service", name, spec={"selector": {"app": name}, "ports": ports})


def lint(namespace: Namespace, *options: str) -> str:
    """Run the guide's `lint`, and return its output."""
    return User(namespace.cluster, kubeconfig("admin")).precheck(*LINT.words[1:], *options).stdout


def skipped(namespace: Namespace) -> list[Object]:
    """Return the findings about the gates of this namespace."""
    findings = json.loads(lint(namespace, "--output=json"))["findings"]
    return [
        one for one in findings if (one["rule"], one["namespace"]) == ("skipped", namespace.name)
    ]


@pytest.mark.smoke
def test_add_gates_safely(own: Namespace) -> None:
    """The guide's steps find a wrong guess, and the remedy of `lint` removes it.

    The workload without a gate has the same variable, and gets no finding.
    """
    (trial,) = set(re.findall(r"auto#timeout=\w+", STEPS))
    unused = {"REDIS_URL": "redis://old-cache:6379"}
    own.apply(application("shop", trial, unused, replicas=2), application("no-gate", "", unused))
    own.wait_ready()
    (finding,) = skipped(own)
    assert finding["object"] == "deployment/shop"
    assert re.match(r"on 20.+ UTC, .+ without redis://old-cache:6379", finding["wrong"])
    assert_shown(LINT.output, lint(own), own)
    assert re.search(r"shop-\S+ started .+ ago without redis://old-cache:6379", why(own))

    (option,) = re.findall(r"#ignore=\w+", finding["right"])
    own.apply(application("shop", f"auto{option}", unused, replicas=2))
    own.wait_ready()
    until(lambda: not skipped(own), own.problems)
    assert "old-cache" not in why(own)


def test_the_trial_finds_what_would_end_the_gate(own: Namespace) -> None:
    """Without the guide's timeout, both gates would exit with status 2."""
    (trial,) = set(re.findall(r"auto#timeout=\w+", STEPS))
    broken = {"REDIS_URL": "redis://$(REDIS_HOST):6379"}
    own.apply(application("broken", trial, broken), application("empty", trial))
    own.wait_ready()
    remedies = {finding["object"]: finding["right"] for finding in skipped(own)}
    assert "auto#ignore=REDIS_URL" in remedies["deployment/broken"]
    assert "remove the target" in remedies["deployment/empty"]


def test_the_result_shows_the_wait(own: Namespace) -> None:
    """It names the target for which the gate has waited, but not the one that was ready."""
    own.apply(application("shop", "localhost\napi:80"))
    logs = ("logs", "deployment/shop", "--container=precheck")
    until(lambda: "[name-not-found]" in own.kubectl(*logs, check=False), own.problems)
    own.apply(application("api", ""), service("api", 80))
    own.wait_ready()
    first, wait = gate_result(own.pod("shop"))["message"].splitlines()
    assert re.fullmatch(r"open after .+ s: both dependencies are ready", first)
    assert re.fullmatch(r"waited .+ s for api:80, last cause: [a-z-]+", wait)


def test_similar_workloads_keep_their_own_targets(own: Namespace) -> None:
    """Their gates differ only in the annotation. Only the logs show the addresses."""
    own.apply(new("Secret", "hosts", stringData={"A": "orders", "B": "stock"}))
    for name, targets in {"a": "env(A):80", "b": "env(B):80"}.items():
        deployment = application(name, targets)
        (container,) = deployment["spec"]["template"]["spec"]["containers"]
        container["envFrom"] = [{"secretRef": {"name": "hosts"}}]
        own.apply(deployment)
    states = ("get", "pods", "--output=jsonpath={.items[*].status.initContainerStatuses[0].state}")
    logs = ("logs", "--selector=app", "--container=precheck")
    until(lambda: own.kubectl(*states).count("running") == 2, own.problems)
    until(lambda: own.kubectl(*logs).count("waiting:") >= 2, own.problems)
    answer = why(own)
    assert "for orders:80" in answer
    assert "for stock:80" in answer


def test_a_database_that_waits_for_itself(own: Namespace) -> None:
    """`auto` finds its own Service. `why` reports a cycle, which no timeout will end."""
    own.apply(application("db", "auto", {"DB_HOST": "db", "DB_PORT": "5432"}), service("db", 5432))
    logs = ("logs", "deployment/db", "--container=precheck")
    until(lambda: "[refused]" in own.kubectl(*logs, check=False), own.problems)
    own.wait_for_running_gate()
    answer = asking.why(own, "db")
    assert [cause["kind"] for cause in answer["causes"]] == ["cycle"], answer
    assert "never" in why(own)
