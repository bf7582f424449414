"""`why` weighs the log of a gate against the objects in the cluster."""

import pytest

from service_precheck.core.causes import Cause
from service_precheck.engine.state import ExitStatus
from service_precheck.stack.model.api.injection import ARGUMENT
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.clients.causes import meaning
from service_precheck.stack.why.pods.explainer import ASK_AGAIN
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, cause_kinds, expect
from tests.stack.why.situations import (
    API_REFUSES,
    DNS_IS_DOWN,
    ago,
    condition,
    waiting_for_api,
    with_log,
)


def gave_up(target: str, cause: str) -> Snapshot:
    """Return a stack in which the gate of `shop` gave up on a target, long after `orders` became
    ready."""
    snapshot = Snapshot.of("timeout-causes-a-back-off")
    snapshot.now += 600
    pod, job = (
        snapshot.manifest("Pod", "shop"),
        Snapshot.of("migration-failed").manifest("Job", "migrate"),
    )
    pod["spec"]["initContainers"][0]["args"] = [target]
    end = {"exitCode": 1, "finishedAt": ago(snapshot, 60), "message": f"{target}: no [{cause}]"}
    pod["status"]["initContainerStatuses"][0].update(
        state={"waiting": {"reason": "CrashLoopBackOff"}}, lastState={"terminated": end}
    )
    job["metadata"]["creationTimestamp"] = ago(snapshot, 30)
    job["status"] = {"succeeded": 1, "conditions": [{"type": "Complete", "status": "True"}]}
    snapshot.objects.append(job)
    return snapshot


@pytest.mark.parametrize(
    ("line", "fault"),
    [
        (
            "postgresql://api:80/shop: wrong password [auth-refused]",
            Fault(
                CauseKind.DEPENDENCY,
                "deployment/api deployment/web",
                "postgresql://api:80/shop",
                "web",
                command="auth-refused",
            ),
        ),
        ("api:80: refused the connection [refused]", API_REFUSES),
        (
            "redis://api:80/0: it is loading [starting]",
            Fault(CauseKind.STARTING, "", "redis://api:80/0"),
        ),
        ("api:80: no answer [resolver-timeout]", DNS_IS_DOWN),
        (
            "db01:80: refused the connection [refused]",
            Fault(CauseKind.OUTSIDE, "deployment/web", "db01:80", meaning(Cause.REFUSED)),
        ),
        (
            "not(api:80): it is still there [not-ready]",
            Fault(CauseKind.DEPENDENCY, "deployment/web", "api:80"),
        ),
        (
            "kube://secret/db: there is no secret db in shop yet [missing-object]",
            Fault(CauseKind.MISSING, "secret/db", "db", command="get secrets"),
        ),
        (
            "kube://kafka.kafka.strimzi.io/a: no [not-ready]",
            Fault(CauseKind.DEPENDENCY, "kafka/a", "kafka.kafka.strimzi.io/a"),
        ),
        (
            "file:///done: no such file [missing-object]",
            Fault(CauseKind.DEPENDENCY, "deployment/web", "file:///done", command="missing-object"),
        ),
    ],
)
def test_causes_that_only_the_gate_sees(line: str, fault: Fault) -> None:
    """If the objects show no reason, the answer rests on the gate's cause, and quotes the gate."""
    snapshot = waiting_for_api(line)
    found = expect(snapshot, "web", fault)
    assert "not(" not in found.cause.sentence
    assert line.partition(": ")[2] in found.text
    assert not any("get secret" in request for request in snapshot.requests)


def test_a_gate_whose_image_has_a_digest() -> None:
    """`why` gives the same answer if the image has the form that a release writes."""
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    answer = expect(snapshot, "web", API_REFUSES).text
    (gate,) = snapshot.manifest("Pod", "web")["spec"]["initContainers"]
    gate["image"] = f"registry.example:5000/service-precheck:1.0.0@sha256:{'a' * 64}"
    assert expect(snapshot, "web", API_REFUSES).text == answer


def test_a_dependency_that_has_just_become_ready() -> None:
    """A gate needs a moment to notice that its dependency is ready.

    Its last line is not a cause then.
    """
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    condition(snapshot.manifest("Pod", "api"), "Ready")["lastTransitionTime"] = ago(snapshot, 2)
    expect(snapshot, "web", Fault(CauseKind.STARTING, "", "api", command="--watch"))


@pytest.mark.parametrize(
    ("more", "fault"),
    [
        ([], Fault(CauseKind.STARTING, "", "web", command="--watch")),
        (
            ["--", "migrate"],
            Fault(CauseKind.STARTING, "", "precheck", command="-c precheck --follow"),
        ),
        (["api.shop:80"], Fault(CauseKind.UNKNOWN, "deployment/web", "api.shop:80")),
    ],
)
def test_targets_that_the_gate_has_found_ready(more: list[str], fault: Fault) -> None:
    """The log of a gate is newer than the status of its pod.

    A target that is ready there is not a cause.
    """
    snapshot = with_log(waiting_for_api("api:80"), "web", "2026-12-25T03:00:00Z ready: api:80: yes")
    snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]["args"] += more
    found = expect(snapshot, "web", fault)
    assert (ASK_AGAIN in found.advice) == (fault.kind is CauseKind.UNKNOWN)


@pytest.mark.parametrize(
    ("target", "cause", "kind"),
    [
        ("kube://job/migrate", "failed", "back-off"),
        ("kube://job/migrate", "missing-object", "back-off"),
        ("kube://job/migrate#condition=Complete", "not-ready", "back-off"),
        ("kube://deployment/orders", "not-ready", "back-off"),
        ("kube://service/orders", "too-few", "back-off"),
        ("kube://service/orders#min=2", "too-few", "dependency"),
        ("kube://deployment/orders#condition=Other", "not-ready", "dependency"),
        ("kube://job/migrate", "forbidden", "permission"),
        ("kube://job/migrate", "connect-timeout", "dependency"),
    ],
)
def test_objects_outrank_an_old_line(target: str, cause: str, kind: str) -> None:
    """If an object is ready now, only the back-off remains.

    But objects cannot disprove every line.
    """
    assert cause_kinds(gave_up(target, cause), "shop") == [kind]


@pytest.mark.parametrize(
    ("cause", "count"),
    [("local", 2), ("mesh", 2), ("refused", 1), ("auth-refused", 1), ("forbidden", 1)],
)
def test_an_obstacle_besides_a_broken_server(cause: str, count: int) -> None:
    """A problem in the gate's pod is a second cause.

    The answer of a server that is not ready is not.
    """
    snapshot = waiting_for_api(f"api:80: no [{cause}]")
    snapshot.objects.remove(snapshot.manifest("Pod", "api"))
    snapshot.manifest("Deployment", "api")["spec"]["replicas"] = 0
    assert len(snapshot.answer("web").explanations) == count


def test_a_service_that_is_younger_than_the_line() -> None:
    """The pods have long been ready, but their Service came only after the gate had given up."""
    snapshot = gave_up("orders:80", "name-not-found")
    snapshot.manifest("Service", "orders")["metadata"]["creationTimestamp"] = ago(snapshot, 30)
    expect(snapshot, "shop", Fault(CauseKind.BACK_OFF, "deployment/shop", "orders:80"))


def test_an_invalid_line_in_the_annotation() -> None:
    """The admission policy writes the gate's arguments, so the user must correct the annotation."""
    snapshot = Snapshot.of("target-mistyped")
    gate = snapshot.manifest("Pod", "shop")["spec"]["initContainers"][0]
    gate.update(name="precheck", args=[ARGUMENT])
    fault = Fault(CauseKind.TARGET, "deployment/shop", "service-precheck/wait-for")
    found = expect(snapshot, "shop", fault)
    assert "annotation" in found.advice
    assert "arguments" not in found.text


@pytest.mark.parametrize(("seconds", "is_same"), [(2, True), (60, False)])
def test_a_gate_between_two_rejections(seconds: int, is_same: bool) -> None:
    """The error still counts while the gate starts again, but not once it has kept running."""
    snapshot = Snapshot.of("target-mistyped")
    expected = Snapshot.of("target-mistyped").answer("shop").causes
    (status,) = snapshot.manifest("Pod", "shop")["status"]["initContainerStatuses"]
    end = status["state"].get("terminated") or status["lastState"]["terminated"]
    status["state"] = {"running": {"startedAt": ago(snapshot, seconds)}}
    status["lastState"] = {"terminated": end}
    assert (snapshot.answer("shop").causes == expected) == is_same


def test_a_gate_that_runs_again() -> None:
    """After RestartAllContainers, the kubelet of 1.36 leaves the condition Initialized true."""
    line = "api:80: connection refused [refused]"
    snapshot = waiting_for_api(line)
    expected = waiting_for_api(line).answer("web").causes
    for item in snapshot.manifest("Pod", "web")["status"]["conditions"]:
        if item["type"] == "Initialized":
            item["status"] = "True"
    assert snapshot.answer("web").causes == expected


@pytest.mark.parametrize("is_running", [True, False], ids=["running", "back-off"])
def test_a_gate_that_restarts_for_its_variables(is_running: bool) -> None:
    """The refused password is the cause, and a note explains the restarts."""
    line = "postgresql://api:80/shop: wrong password [auth-refused]"
    snapshot = waiting_for_api(line)
    (status,) = snapshot.manifest("Pod", "web")["status"]["initContainerStatuses"]
    end = {"exitCode": ExitStatus.RESTART, "finishedAt": ago(snapshot, 30), "message": line}
    status.update(restartCount=3, lastState={"terminated": end})
    if not is_running:
        status["state"] = {"waiting": {"reason": "CrashLoopBackOff"}}
    found = expect(snapshot, "web", Fault(CauseKind.DEPENDENCY, "deployment/api deployment/web"))
    assert "corrected Secret" in found.notes
    assert "timeout" not in found.text


def restarted_by_its_rule(snapshot: Snapshot, name: str, restarts: int) -> Snapshot:
    """Give a pod the status that a kubelet of 1.36 reports just after RestartAllContainers."""
    pod = snapshot.manifest("Pod", name)
    end = {"exitCode": 137, "reason": "RestartingAllContainers"}
    for status in (*pod["status"]["initContainerStatuses"], *pod["status"]["containerStatuses"]):
        status.update(restartCount=restarts, ready=False, lastState={"terminated": end})
    pod["status"]["containerStatuses"][0]["state"] = {"waiting": {"reason": "PodInitializing"}}
    condition(pod, "Initialized")["status"] = "True"
    condition(pod, "Ready")["status"] = "False"
    return snapshot


@pytest.mark.parametrize("phase", ["gate runs", "gate has ended", "removed", "application runs"])
def test_a_loop_of_restart_all_containers(phase: str) -> None:
    """Each moment of the loop leads to the same cause, which names the rule."""
    snapshot = restarted_by_its_rule(Snapshot.of("all-is-up"), "shop", 181)
    status = snapshot.manifest("Pod", "shop")["status"]
    (gate,), (application,) = status["initContainerStatuses"], status["containerStatuses"]
    running = {"running": {"startedAt": ago(snapshot, 1)}}
    if phase == "gate runs":
        gate["state"] = running
        with_log(snapshot, "shop", "2026-12-25T03:00:00Z ready: orders:80: yes")
    elif phase == "removed":
        gate["state"] = application["state"] = {"waiting": {"reason": "RestartingAllContainers"}}
    elif phase == "application runs":
        application["state"] = running
    found = expect(snapshot, "shop", Fault(CauseKind.CRASH, "deployment/shop", "back-off"))
    assert "181 times" in found.steps
    assert "restartPolicyRules" in found.advice


@pytest.mark.parametrize(("restarts", "days"), [(1, 0.1), (9, 90)])
def test_rare_restarts_of_all_containers_are_not_a_loop(restarts: int, days: float) -> None:
    """The pod is only starting again."""
    snapshot = restarted_by_its_rule(Snapshot.of("all-is-up"), "shop", restarts)
    snapshot.manifest("Pod", "shop")["metadata"]["creationTimestamp"] = ago(snapshot, days * 86400)
    assert cause_kinds(snapshot, "shop") == [CauseKind.STARTING]


def test_a_dependency_outranks_earlier_restarts() -> None:
    """The rule has sent the pod back to its gate, which now waits for a server."""
    snapshot = restarted_by_its_rule(waiting_for_api("api:80: no [refused]"), "web", 9)
    (gate,) = snapshot.manifest("Pod", "web")["status"]["initContainerStatuses"]
    gate["state"]["running"]["startedAt"] = ago(snapshot, 20)
    expect(snapshot, "web", API_REFUSES)
