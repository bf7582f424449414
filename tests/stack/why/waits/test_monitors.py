"""`why` follows the log of a monitor whose readiness probe fails."""

import copy

import pytest

from service_precheck.core.causes import Cause
from service_precheck.monitor.changes import described
from service_precheck.monitor.health import Condition, Dependency
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.report import states
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import UP, Fault, cause_kinds, expect
from tests.stack.why.situations import API_REFUSES, ago, condition, waiting_for_api

WEB_FAILS_ITS_PROBE = Fault(CauseKind.PROBE, "deployment/web", "readiness", "/readyz")
STOCK = "api:80/#name=stock#on-lost=leave"
REFUSED_LOGIN = "stock: GET / returned 401 [auth-refused]"
REFUSED_LOCALLY = "127.0.0.1:8000 refused the connection [refused]"


def refused_login(objects: str) -> Fault:
    return Fault(CauseKind.DEPENDENCY, objects, "stock", "web", command="auth-refused")


def monitoring(log: str, *args: str, listed: str = "") -> Snapshot:
    """Return a stack in which `web` is a monitor that has been ready.

    It also gets variables from a Secret.
    """
    snapshot = waiting_for_api("api:80: unused")
    pod = snapshot.manifest("Pod", "web")
    pod["spec"]["initContainers"] = pod["status"]["initContainerStatuses"] = []
    spec, status = pod["spec"]["containers"][0], pod["status"]["containerStatuses"][0]
    spec.update(
        command=["precheck", "monitor"],
        args=list(args),
        env=[{"name": "PRECHECK_TARGETS", "value": listed}] if listed else [],
        envFrom=[{"secretRef": {"name": "needs"}}],
        readinessProbe={"httpGet": {"path": "/readyz", "port": 8081}},
    )
    status.update(started=True, state={"running": {"startedAt": ago(snapshot, 200)}})
    condition(pod, "Initialized")["status"] = "True"
    condition(pod, "Ready")["lastTransitionTime"] = ago(snapshot, 100)
    snapshot.logs[f"shop/{pod['metadata']['name']}/{spec['name']}"] = "".join(
        f"2026-12-25T03:00:00Z down: {line}\n" for line in log.splitlines()
    )
    return snapshot


def beside_a_monitor(line: str, *, ready: bool = True) -> Snapshot:
    """Return a stack in which a monitor reports this line about `app`, a container without a probe
    in its pod."""
    snapshot = monitoring(f"self: {line}", "http://127.0.0.1:8000/#name=self#on-lost=leave")
    pod = snapshot.manifest("Pod", "web")
    variables = [{"configMapRef": {"name": "settings"}}]
    pod["spec"]["containers"].append(
        {"name": "app", "ports": [{"containerPort": 8000}], "envFrom": variables}
    )
    statuses = pod["status"]["containerStatuses"]
    statuses.append({**statuses[0], "name": "app", "ready": ready})
    return snapshot


@pytest.mark.parametrize(
    ("option", "was_ready", "end", "is_cause"),
    [
        ("", False, "", True),
        ("", False, "2026-12-25T03:00:09Z up: stock: GET / returned 200\n", False),
        ("#optional", False, "", False),
        ("", True, "", False),
        ("#on-lost=leave", True, "", True),
    ],
)
def test_a_monitor_whose_login_fails(
    option: str, was_ready: bool, end: str, is_cause: bool
) -> None:
    """The monitor's latest line about a dependency is the cause, if this dependency can fail its
    probe."""
    snapshot = waiting_for_api("api:80: unused")
    pod = snapshot.manifest("Pod", "web")
    pod["spec"]["initContainers"] = pod["status"]["initContainerStatuses"] = []
    spec, status = pod["spec"]["containers"][0], pod["status"]["containerStatuses"][0]
    spec.update(
        command=["precheck", "monitor"],
        args=["127.0.0.1:80#name=self", f"http://api:80/#name=stock{option}"],
        readinessProbe={"httpGet": {"path": "/readyz", "port": 8081}},
    )
    status.update(started=True, state={"running": {"startedAt": ago(snapshot, 200)}})
    condition(pod, "Initialized")["status"] = "True"
    condition(pod, "Ready")["lastTransitionTime"] = ago(snapshot, 100 if was_ready else 201)
    snapshot.logs[f"shop/{pod['metadata']['name']}/{spec['name']}"] = (
        "2026-12-25T03:00:00Z down: self: 127.0.0.1:80 refused the connection [refused]\n"
        "2026-12-25T03:00:00Z down: stock: 10.0.0.1:80 refused the connection [refused]\n"
        f"2026-12-25T03:00:05Z down: stock: GET / returned 401 [auth-refused]\n{end}"
    )
    fault = refused_login("deployment/api deployment/web") if is_cause else WEB_FAILS_ITS_PROBE
    expect(snapshot, "web", fault)


@pytest.mark.parametrize(
    ("args", "listed"),
    [
        ([f"http://web:env(TOKEN)@{STOCK}"], ""),
        (["--every", "5s", "--port=8081", f"http://web:$(TOKEN)@{STOCK}"], ""),
        ([], f"http://{STOCK}"),
    ],
)
def test_a_monitor_with_variables(args: list[str], listed: str) -> None:
    """The spec shows the host and the options, so a target from a Secret does not get the blame."""
    log = f"{REFUSED_LOGIN}\nmail: GET / returned 500 [unexpected-status]"
    snapshot = monitoring(log, *args, listed=listed)
    expect(snapshot, "web", refused_login("deployment/api deployment/web"))


@pytest.mark.parametrize("args", [[], ["--from", "/etc/needs"], ["$(STOCK)"]])
def test_a_monitor_whose_targets_only_its_log_shows(args: list[str]) -> None:
    """Targets from Secrets and files count, too."""
    snapshot = monitoring(REFUSED_LOGIN, *args)
    expect(snapshot, "web", refused_login("deployment/web"))


@pytest.mark.parametrize("args", [[], ["127.0.0.1:80#name=self#on-lost=leave"]])
def test_a_monitor_whose_application_is_down(args: list[str]) -> None:
    """The application explains the failing probe, so a shared dependency does not get the blame."""
    log = f"{REFUSED_LOGIN}\nself: refused the connection [refused] {{host=127.0.0.1:80}}"
    expect(monitoring(log, *args), "web", WEB_FAILS_ITS_PROBE)


@pytest.mark.parametrize(
    ("line", "fault"),
    [
        (REFUSED_LOCALLY, Fault(CauseKind.PORT, "deployment/web", "8000", "127.0.0.1")),
        (
            "GET / returned 500 [unexpected-status]",
            Fault(CauseKind.DEPENDENCY, "deployment/web", "self", "status"),
        ),
    ],
)
def test_a_monitor_whose_application_has_no_probe(line: str, fault: Fault) -> None:
    """Such a container is ready and has no step of its own, so the monitor's line must lead to
    it."""
    snapshot = beside_a_monitor(line)
    found = expect(snapshot, "web", fault)
    assert " -c app" in found.cause.command
    assert ("configmap/settings" in found.advice) == (line == REFUSED_LOCALLY)


def test_a_monitor_whose_application_is_not_ready() -> None:
    """The application's container has its own step, so the monitor's line adds no cause."""
    snapshot = beside_a_monitor(REFUSED_LOCALLY, ready=False)
    assert set(cause_kinds(snapshot, "web")) == {CauseKind.PROBE}


@pytest.mark.parametrize("ages", [(3, 3), (200, 3), (3, 200)])
def test_a_monitor_whose_application_is_starting(ages: tuple[int, int]) -> None:
    """An application needs some time to open its port, and its monitor to notice this."""
    snapshot = beside_a_monitor(REFUSED_LOCALLY)
    statuses = snapshot.manifest("Pod", "web")["status"]["containerStatuses"]
    for status, age in zip(statuses, ages, strict=True):
        status["state"] = {"running": {"startedAt": ago(snapshot, age)}}
    assert snapshot.answer("web").verdict == "starting"


def test_a_monitor_with_an_optional_target_in_a_configmap() -> None:
    """An optional target cannot fail the probe, so it does not hide the real cause."""
    snapshot = monitoring(
        f"cache: no such name: cache [name-not-found] {{optional=true}}\n{REFUSED_LOGIN}"
    )
    pod = snapshot.manifest("Pod", "web")
    condition(pod, "Ready")["lastTransitionTime"] = ago(snapshot, 205)
    pod["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": "needs"}}]
    targets = "cache:6379#name=cache#optional\nhttp://api/from-the-map#name=stock"
    metadata = {"name": "needs", "namespace": "shop"}
    data = {"PRECHECK_TARGETS": targets}
    snapshot.objects.append(
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}
    )
    text = expect(snapshot, "web", refused_login("deployment/web")).text
    assert "cache" not in text
    assert "from-the-map" not in text


@pytest.mark.parametrize(
    ("attempts", "kind"), [(300, CauseKind.STARTING), (1000000, CauseKind.PROBE)]
)
def test_a_startup_probe_that_never_gives_up(attempts: int, kind: CauseKind) -> None:
    """With the guides' startup probe, a stuck application does not count as starting for weeks."""
    snapshot = monitoring("")
    pod = snapshot.manifest("Pod", "web")
    spec = pod["spec"]["containers"][0]
    probe = spec.pop("readinessProbe") | {"periodSeconds": 2, "failureThreshold": attempts}
    spec.update(command=["gunicorn"], startupProbe=probe)
    pod["status"]["containerStatuses"][0]["started"] = False
    assert cause_kinds(snapshot, "web") == [kind]


def as_ready(snapshot: Snapshot) -> Snapshot:
    """Let the pod and the Deployment `web` be ready."""
    pod = snapshot.manifest("Pod", "web")
    condition(pod, "Ready")["status"] = "True"
    for status in pod["status"]["containerStatuses"]:
        status["ready"] = True
    snapshot.manifest("Deployment", "web")["status"] = snapshot.manifest("Deployment", "api")[
        "status"
    ]
    return snapshot


@pytest.mark.parametrize(
    ("target", "is_cause"),
    [
        ("http://api:80/#name=stock", True),
        ("http://api:80/#name=stock#optional", False),
    ],
)
def test_a_monitor_that_stays_ready(target: str, is_cause: bool) -> None:
    """A required server that is down is a cause, although all pods are ready."""
    snapshot = as_ready(monitoring(REFUSED_LOGIN, target))
    fault = refused_login("deployment/api deployment/web") if is_cause else UP
    expect(snapshot, "web", fault, is_ready=True)


@pytest.mark.parametrize("is_optional", [True, False])
def test_a_ready_monitor_with_a_target_from_a_secret(is_optional: bool) -> None:
    """Only the monitor's line shows whether the target is optional."""
    state = states.leaf("stock", Cause.AUTH_REFUSED, "GET / returned 401", optional=is_optional)
    (line,) = described(Dependency(state, Condition.DOWN))
    snapshot = as_ready(monitoring(line.removeprefix("down: "), "env(STOCK_URL)", "auto"))
    expect(snapshot, "web", UP if is_optional else refused_login("deployment/web"), is_ready=True)


@pytest.mark.parametrize(
    ("args", "host", "is_cause"),
    [
        ((), "api:80", True),
        (("auto#required",), "api:80", True),
        (("auto#optional",), "api:80", False),
        ((), "api:11211", False),
    ],
)
def test_a_server_of_auto(args: tuple[str, ...], host: str, is_cause: bool) -> None:
    """Its short name leads to its host. Only Memcached and optional servers are not causes."""
    is_optional = args != ("auto#required",)
    state = states.leaf("cache", Cause.REFUSED, "no", optional=is_optional, host=host)
    (line,) = described(Dependency(state, Condition.DOWN))
    snapshot = as_ready(monitoring(line.removeprefix("down: "), *args))
    expect(snapshot, "web", API_REFUSES if is_cause else UP, is_ready=True)


@pytest.mark.parametrize(("question", "age"), [("", 1), ("web", 1), ("web", 10**6)])
def test_only_one_replica_has_lost_its_server(question: str, age: int) -> None:
    """After a rotation, only the old pod has the wrong password. With a name, `why` reads both."""
    snapshot = as_ready(monitoring(REFUSED_LOGIN, "http://api:80/#name=stock"))
    healthy = copy.deepcopy(snapshot.manifest("Pod", "web"))
    healthy["metadata"].update(name="web-2", uid="2", creationTimestamp=ago(snapshot, age))
    snapshot.objects.append(healthy)
    assert snapshot.answer(question).verdict == "broken"


def test_a_ready_monitor_beside_an_application_that_refuses() -> None:
    """Without a readiness probe of the application, only the monitor notices that."""
    snapshot = as_ready(beside_a_monitor(REFUSED_LOCALLY))
    expect(snapshot, "web", Fault(CauseKind.PORT, "deployment/web", "8000"), is_ready=True)
