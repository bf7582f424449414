"""Scripts that wait in a loop."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.why.asking import Fault, expect
from tests.stack.why.situations import API_REFUSES, WEB_KEEPS_WAITING, waiting_for_api, with_loop


@pytest.mark.parametrize(
    ("host", "is_current", "fault"),
    [
        ("ADDRESS", True, API_REFUSES),
        ("ADDRESS", False, WEB_KEEPS_WAITING),
        ("10.1.2.3", True, WEB_KEEPS_WAITING),
    ],
)
def test_a_loop_that_a_ready_pod_refuses(host: str, is_current: bool, fault: Fault) -> None:
    """A refusal counts only if it comes from this Service, and is newer than the pod's
    readiness."""
    snapshot = waiting_for_api("api:80")
    host = host.replace("ADDRESS", snapshot.manifest("Service", "api")["spec"]["clusterIP"])
    log = f"nc: can't connect to remote host ({host}): Connection refused\nwaiting for api\n"
    with_loop(snapshot, "web", "until nc api 80; do echo waiting for api; done", log)
    probe = {"exec": {"command": ["true"]}}
    snapshot.manifest("Pod", "api")["spec"]["containers"][0]["readinessProbe"] = probe
    if not is_current:
        snapshot.logs |= {f"{key} --since-time": "" for key in snapshot.logs}
    expect(snapshot, "web", fault)


@pytest.mark.parametrize(
    ("word", "fault"),
    [
        ("$API_HOST", Fault(CauseKind.MISSING, "deployment/web", "apis", "api")),
        ("apis", Fault(CauseKind.UNKNOWN, "deployment/web")),
    ],
)
def test_a_loop_that_prints_its_host(word: str, fault: Fault) -> None:
    """`why` takes no waits from ConfigMaps, but the log may show a variable's value.

    Other words are only prose.
    """
    script = f"until nc $API_HOST 80; do echo waiting for {word}; done"
    snapshot = with_loop(waiting_for_api("api:80"), "web", script, "waiting for apis\n")
    expect(snapshot, "web", fault)


def test_a_loop_that_prints_a_url() -> None:
    """If the variable contains a URL, its scheme is not the host."""
    script = "until wget $API_HOST; do echo waiting for $API_HOST; done"
    snapshot = with_loop(waiting_for_api("api:80"), "web", script, "waiting for http://api\n")
    expect(snapshot, "web", Fault(CauseKind.UNKNOWN, "deployment/web"))
