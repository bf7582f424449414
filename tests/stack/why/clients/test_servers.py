"""Ready servers that a client cannot use."""

import re

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.why.asking import Fault, Words, ask, expect
from tests.stack.why.situations import REFUSED, waiting_for_api

WRONG_BODY = "http://api:80/health: status is DOWN, expected UP [unexpected-body]"


def objects_in(advice: Words) -> list[str]:
    return re.findall(r"\w+/[\w-]+", advice.text)


@pytest.mark.parametrize(
    ("least", "fault"),
    [
        (3, Fault(CauseKind.MISSING, "deployment/api", "1", "3")),
        (1, Fault(CauseKind.DEPENDENCY, "deployment/api deployment/web", "dns://api")),
    ],
)
def test_fewer_replicas_than_a_gate_needs(least: int, fault: Fault) -> None:
    """If every pod is ready and addresses are still missing, the answer compares the replicas with
    `#min=`."""
    snapshot = waiting_for_api("dns://api: api has too few addresses [too-few]")
    snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]["args"] = [
        f"dns://api#min={least}"
    ]
    snapshot.manifest("Service", "api")["spec"]["clusterIP"] = "None"
    assert ("replicas" in expect(snapshot, "web", fault).advice) == (least > 1)


def test_a_refusal_of_a_gate_that_a_probe_contradicts() -> None:
    """The server listens. The gate's line may be from before somebody corrected the Service."""
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    probe = {"tcpSocket": {"port": "main"}}
    snapshot.manifest("Pod", "api")["spec"]["containers"][0]["readinessProbe"] = probe
    expect(
        snapshot,
        "web",
        Fault(CauseKind.UNKNOWN, "deployment/web", "api:80", "readiness", command="service api"),
    )


@pytest.mark.parametrize("line", [WRONG_BODY, REFUSED])
@pytest.mark.parametrize(("port", "other", "name"), [(80, 81, "server"), (81, 80, "proxy")])
def test_the_log_of_a_server(line: str, port: int, other: int, name: str) -> None:
    """The command names the container that declares the port."""
    snapshot = waiting_for_api(line)
    containers = snapshot.manifest("Pod", "api")["spec"]["containers"]
    containers[0].update(name="server", ports=[{"containerPort": port}])
    containers.insert(0, {"name": "proxy", "ports": [{"containerPort": other}]})
    assert re.fullmatch(rf"kubectl logs api-\S+ -c {name}", ask(snapshot, "web").cause.command)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cause", "topic"),
    [
        ("forbidden", "access"),
        ("auth-required", "credentials"),
        ("auth-refused", "web"),
        ("missing-object", "exist"),
        ("redirect", "redirect"),
        ("tls-expired", "certificate"),
    ],
)
def test_a_ready_server_rejects_the_gate(cause: str, topic: str) -> None:
    """The answer names both sides, and the answer for the server agrees."""
    url = "http://api:80/health"
    snapshot = waiting_for_api(f"{url}: no [{cause}]")
    fault = Fault(CauseKind.DEPENDENCY, "deployment/api deployment/web", url, topic, command=cause)
    advice = expect(snapshot, "web", fault).advice
    assert objects_in(advice) == ["deployment/web", "deployment/api", "configmap/api-pages"]
    for question in ("api", "service/api"):
        expect(snapshot, question, fault, is_ready=True)


@pytest.mark.parametrize("target", ["auto", "env(DB_HOST)#role=primary"])
@pytest.mark.parametrize("host", ["api", "db.example.com"])
def test_the_secret_of_a_discovered_login(target: str, host: str) -> None:
    """The answer names the one Secret with the password, also for a server outside the cluster."""
    snapshot = waiting_for_api(f"postgresql://app:***@{host}:80/shop: no [auth-refused]")
    gate = snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]
    secrets = {"API_KEY": "keys", "DB_USER": "users", "DB_PASSWORD": "login"}
    gate["args"] = [target]
    gate["env"] = [
        {"name": "DB_HOST", "value": f"{host}:80"},
        {"name": "DB_TYPE", "value": "postgres"},
        *(
            {"name": name, "valueFrom": {"secretKeyRef": {"name": secret, "key": "value"}}}
            for name, secret in secrets.items()
        ),
    ]
    cause = ask(snapshot, "web").cause
    assert cause.sentence.endswith("; the password in DB_PASSWORD comes from secret/login")
    assert cause.command.startswith("kubectl describe secret/login")
    assert objects_in(ask(snapshot, "web").advice) == ["deployment/web"]


@pytest.mark.parametrize("target", ["auto", "env(DB_HOST)"])
@pytest.mark.parametrize(
    ("ending", "words"),
    [
        ("[auth-refused] {host=api:3306}", "the password in DB_PASSWORD comes from secret/login"),
        ("[refused] {host=api:5432,api:3306}", "api runs, but refuses connections"),
    ],
)
def test_one_line_for_several_products(target: str, ending: str, words: str) -> None:
    """`why` follows the product that has answered, or else the port that the Service has."""
    snapshot = waiting_for_api(f"app@api/shop: no {ending}")
    snapshot.manifest("Service", "api")["spec"]["ports"][0]["port"] = 3306
    gate = snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]
    gate["args"] = [target]
    gate["env"] = [
        {"name": "DB_HOST", "value": "api"},
        {"name": "DB_USER", "value": "app"},
        {"name": "DB_PASSWORD", "valueFrom": {"secretKeyRef": {"name": "login", "key": "value"}}},
    ]
    found = ask(snapshot, "web")
    assert words in found.cause.sentence
    assert "for api:3306" in found.text


def test_the_secrets_of_a_refused_login() -> None:
    """The advice names the Secrets of both sides.

    It never offers to restart the server, which would keep its old passwords.
    """
    snapshot = waiting_for_api("http://api:80/health: no [auth-refused]")
    gate = snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]
    gate["env"] = [{"name": "PW", "valueFrom": {"secretKeyRef": {"name": "login", "key": "pw"}}}]
    spec = snapshot.manifest("Pod", "api")["spec"]
    spec["volumes"] = [{"name": "users", "secret": {"secretName": "users"}}]
    spec["containers"][0]["volumeMounts"] = [{"name": "users"}]
    spec["containers"][0]["envFrom"] = [{"secretRef": {"name": "users"}}]
    advice = ask(snapshot, "web").advice
    client, server = ["deployment/web", "secret/login"], ["deployment/api", "secret/users"]
    assert objects_in(advice) == [*client, *server, "deployment/web"]
    assert "kubectl rollout restart deployment/web" in advice
