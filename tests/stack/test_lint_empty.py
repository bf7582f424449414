"""`lint` names the targets for a gate that finds no server, although its pod uses one."""

import pytest

from harness.builders import Json, annotated, graph_of, pod, service, verdicts, with_pod, workload
from service_precheck.arguments import OPEN
from service_precheck.stack.lint.findings import Finding, Rule
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.api.injection import ARGUMENT, COMPONENT_GATE
from tests.stack.inputs.trees import manifest

URL = "amqp://app:hunter2@mq:5672/"
BROKER = (workload("mq"), service("mq", ports=[{"port": 5672}]))
FROM_SECRET = {"secretKeyRef": {"name": "login", "key": "value"}}


def app(base: Json, *args: str, **variables: object) -> Json:
    """Return a workload whose container `main` has these arguments and variables."""
    (container,) = pod("main", variables)["spec"]["containers"]
    return with_pod(base, containers=[container | {"args": list(args)}])


def worker(targets: str = "auto", **variables: object) -> Json:
    """Return an annotated workload that names its broker only in an argument."""
    return annotated(app(workload("web"), "--broker", URL, **variables), targets)


def secret(value: str) -> Json:
    return manifest("Secret", "login", stringData={"value": value})


def reports(*manifests: Json) -> list[Finding]:
    return [finding for finding in findings(graph_of(*manifests)) if finding.rule is Rule.EMPTY]


def test_an_argument() -> None:
    """The error names the server and a target that ends it, but not the password."""
    (finding,) = reports(worker(), *BROKER)
    assert "mq (argument --broker)" in finding.problem
    assert finding.remedy == "add mq:5672 to the annotation service-precheck/wait-for"
    assert verdicts(worker(), *BROKER) == ["error empty"]
    assert verdicts(worker("auto\nmq:5672"), *BROKER) == []


@pytest.mark.parametrize(
    "web", [worker("auto#timeout=1m"), worker(DATABASE_URL="sqlite:///shop.db")]
)
def test_a_gate_that_opens_with_a_note(web: Json) -> None:
    """It does not exit, so the unchecked broker is only a warning."""
    assert verdicts(web, *BROKER) == ["warning empty"]


@pytest.mark.parametrize(
    ("variables", "target"),
    [
        ({"DATABASE_URL": "postgres://app:hunter2@db/shop"}, "postgresql://db:5432"),
        ({"REDIS_URL": "redis://:hunter2@cache"}, "cache:6379"),
        ({"DB_HOST": "db"}, "db:PORT"),
        ({"BROKER_URL": FROM_SECRET}, "mq:PORT"),
    ],
)
def test_a_gate_without_the_variables(variables: Json, target: str) -> None:
    """It can get the variables, or a target. A port from a Secret may be a password."""
    web = app(workload("web", "auto"), **variables)
    (finding,) = reports(web, secret("amqp://mq:123"))
    copy = "copy env and envFrom from main to gate"
    assert finding.remedy == f"{copy}, or add {target} to the args of gate"


@pytest.mark.parametrize("targets", ["auto#required", "auto#required\nmq:5672"])
def test_a_required_server(targets: str) -> None:
    """The gate would exit with status 2, even beside other targets."""
    assert verdicts(worker(targets), *BROKER) == ["error empty"]
    assert verdicts(worker(targets, BROKER_URL=URL), *BROKER) == []
    assert verdicts(worker(targets, SETTING=FROM_SECRET), *BROKER) == []
    assert verdicts(worker(targets, DB_HOST="${db_host}"), *BROKER) == []
    opened = worker(targets)
    opened["spec"]["template"]["metadata"]["annotations"][OPEN] = "incident"
    assert reports(opened, *BROKER) == []


def test_contradicting_lines() -> None:
    """The gate merges their options, and rejects the result."""
    web = worker("auto#required\nauto#optional", BROKER_URL=URL)
    assert verdicts(web, *BROKER) == ["error target"]


def test_an_address_in_a_secret_that_lint_cannot_see() -> None:
    """The gate itself has no variables, so it certainly waits for nothing."""
    (finding,) = reports(app(workload("web", "auto"), DATABASE_URL=FROM_SECRET))
    assert finding.problem.endswith("main has DATABASE_URL")
    (finding,) = reports(app(workload("web", "auto"), API_URL=FROM_SECRET))
    assert "API_URL" not in finding.problem


def test_the_members_of_a_cluster() -> None:
    """The target is their Service, because a single member is down during each upgrade."""
    web = annotated(app(workload("web"), "--zookeeper=zk-0.zk:2181,zk-1.zk:2181"), "auto")
    (finding,) = reports(web, service("zk", clusterIP="None", ports=[{"port": 2181}]))
    assert finding.remedy.startswith("add zk:2181 to")


@pytest.mark.parametrize(("targets", "count"), [("auto", 1), ("", 1), ("off", 0)])
def test_the_component(targets: str, count: int) -> None:
    """It adds a gate even without targets, but `off` is the user's decision."""
    gate = {"name": COMPONENT_GATE, "image": "service-precheck", "args": [ARGUMENT]}
    assert len(reports(with_pod(worker(targets), initContainers=[gate]), *BROKER)) == count


def test_values_that_lint_can_see() -> None:
    """Neither a password from a Secret in the input nor the pod's name hides a server."""
    web = worker(TOKEN=FROM_SECRET, POD_NAME={"fieldRef": {"fieldPath": "metadata.name"}})
    assert reports(web, secret("hunter2"), *BROKER)
    assert reports(worker(REDIS_PASSWORD=FROM_SECRET), secret(""), *BROKER)


@pytest.mark.parametrize(
    "web",
    [
        worker(SETTING=FROM_SECRET),
        worker(REDIS_URL="${REDIS_URL}"),
        worker(REDIS_HOST={"fieldRef": {"fieldPath": "status.hostIP"}}),
        worker("auto#file=/etc/web.ini"),
        worker("auto#optional"),
        worker("auto#ignore=mq", BROKER_URL=URL),
        annotated(app(workload("web"), AMQP_HOST="mq", AMQP_ENABLED="false"), "auto"),
        app(workload("web", "auto#timeout=1m"), REDIS_URL=FROM_SECRET, REDIS_ENABLED="false"),
        app(workload("web", "auto#timeout=1m"), AMQP_HOST="mq", AMQP_ENABLED="false"),
        annotated(app(workload("web"), API_URL="http://api:8080"), "auto#timeout=1m"),
        annotated(app(workload("web"), "amqp://mq:5673"), "auto#timeout=1m"),
    ],
)
def test_no_finding(web: Json) -> None:
    """The gate may find a server, the user does not want to wait, or no target would work."""
    assert reports(web, *BROKER) == []


def test_variables_from_a_secret() -> None:
    """`envFrom` hides its variables unless the input has the Secret."""
    web = worker()
    web["spec"]["template"]["spec"]["containers"][0]["envFrom"] = [{"secretRef": {"name": "login"}}]
    assert reports(web, *BROKER) == []
    assert reports(web, secret("hunter2"), *BROKER)


def test_an_open_gate_and_a_monitor() -> None:
    """Neither is meant to wait."""
    opened = worker()
    opened["spec"]["template"]["metadata"]["annotations"][OPEN] = "incident"
    assert reports(opened, *BROKER) == []
    monitor = {"name": "monitor", "image": "service-precheck", "restartPolicy": "Always"}
    sidecars = [monitor | {"command": ["precheck", "monitor", "auto"]}]
    assert reports(with_pod(app(workload("web"), URL), initContainers=sidecars), *BROKER) == []


@pytest.mark.parametrize(
    "manifests",
    [
        [worker(), service("mq", "web", ports=[{"port": 5672}])],
        [worker(), workload("mq", "auth:80"), workload("auth", "web:80"), BROKER[1]],
        [worker(), app(workload("mq"), PEER_URL="http://web:80"), BROKER[1]],
        [annotated(app(workload("web", kind="Job", hook="pre-install"), URL), "auto"), *BROKER],
    ],
    ids=["itself", "waits", "peers", "hook"],
)
def test_a_server_that_leads_back(manifests: list[Json]) -> None:
    """A wait for it would never end, so the remedy does not name it."""
    (finding,) = reports(*manifests, service("web"), service("auth"))
    assert "mq" not in finding.remedy
