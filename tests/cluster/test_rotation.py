"""Pods recover on their own after somebody has corrected a rotated password."""

import pytest

from harness.cluster.helpers import Namespace, Object, normalized, until
from harness.cluster.policy import installed, why
from harness.cluster.rotation import (
    OLD_PASSWORD,
    PASSWORD,
    as_job,
    client,
    secret,
    start_postgres,
    through_component,
)
from harness.guides import guide, section
from harness.transcripts import steps
from service_precheck.engine.state import ExitStatus

pytestmark = [pytest.mark.timeout(900), pytest.mark.usefixtures("services")]

TARGET = "env(DATABASE_URL)"


def gate_status(namespace: Namespace, app: str) -> Object:
    (status,) = namespace.pod(app)["status"]["initContainerStatuses"]
    assert isinstance(status, dict)
    return status


def test_a_corrected_secret(namespace: Namespace) -> None:
    """Gated Deployments recover, as the one without a gate does. No other gate exits.

    The log and `why` explain the restart, without the passwords.
    """
    start_postgres(namespace)
    restarting = ("policy", "component")
    staying = {
        "policy-job": as_job(client("policy-job", "db", TARGET)),
        "component-job": through_component(as_job(client("component-job", "db", TARGET))),
        "limited": client("limited", "db", f"{TARGET}#timeout=1h#on-timeout=start"),
        "other-cause": client("other-cause", "db", "absent:80"),
    }
    with installed(namespace):
        namespace.apply(secret("db", OLD_PASSWORD), *staying.values())
        # These gates start first, so they would also be the first to exit.
        for app in staying:
            logs = ("logs", f"--selector=app={app}", "--all-containers", "--ignore-errors")
            until(lambda: "waiting:" in namespace.kubectl(*logs, check=False), namespace.problems)  # noqa: B023 it runs at once
        namespace.apply(
            client("no-gate", "db"),
            client("policy", "db", TARGET),
            through_component(client("component", "db", TARGET)),
        )
        namespace.wait_for_running_gate()

    def have_restarted() -> bool:
        counts = namespace.restarts().items()
        names = {key.partition("-")[0] for key, count in counts if count and "/precheck" in key}
        return names >= set(restarting)

    until(have_restarted, namespace.problems, timeout=300)
    for app in restarting:
        assert (
            gate_status(namespace, app)["lastState"]["terminated"]["exitCode"] == ExitStatus.RESTART
        )
    log = namespace.kubectl("logs", "deployment/policy", "--container=precheck", "--previous")
    answer = why(namespace)
    assert "restarting after 2 min" in log
    (shown,) = steps(section(guide("runbook"), "Correct a refused password"))
    assert normalized(log)[-3:] == normalized(shown.output)
    assert "a password stays refused" in answer
    assert "secret/db" in answer
    assert OLD_PASSWORD not in log + answer + namespace.kubectl("get", "pods", "--output=json")

    namespace.apply(secret("db", PASSWORD))
    for app in ("no-gate", *restarting):
        namespace.kubectl("rollout", "status", f"deployment/{app}", "--timeout=6m")
    for app in restarting:
        assert namespace.pod(app)["status"]["containerStatuses"][0]["restartCount"] == 0
    for app in staying:
        status = gate_status(namespace, app)
        assert (status["restartCount"], list(status["state"])) == (0, ["running"])
