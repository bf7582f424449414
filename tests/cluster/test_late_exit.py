"""A Job gets a corrected password, although nothing restarts its gate. This takes 12 minutes."""

import pytest

from harness.cluster.helpers import Namespace, gate_result, new, until
from harness.cluster.rotation import OLD_PASSWORD, PASSWORD, client, secret, start_postgres
from harness.cluster.workloads import OURS
from service_precheck.engine.state import ExitStatus

pytestmark = [pytest.mark.timeout(1200), pytest.mark.usefixtures("services")]


def test_the_next_pod_reads_the_corrected_secret(namespace: Namespace) -> None:
    """The first gate exits with 75, which costs the Job one retry."""
    start_postgres(namespace)
    template = client("backup", "login")["spec"]["template"]
    (container,) = template["spec"]["containers"]
    gate = {"name": "precheck", "image": OURS, "envFrom": container["envFrom"]}
    pod = {"initContainers": [gate], "containers": [container], "restartPolicy": "Never"}
    spec = {"backoffLimit": 1, "template": {"metadata": {"labels": {"app": "backup"}}, "spec": pod}}
    namespace.apply(secret("login", OLD_PASSWORD), new("Job", "backup", "batch/v1", spec=spec))
    logs = ("logs", "--selector=app=backup", "--container=precheck")
    until(lambda: "[auth-refused]" in namespace.kubectl(*logs, check=False), namespace.problems)
    namespace.apply(secret("login", PASSWORD))

    def pods_by_phase():
        pods = (pod for pod in namespace.pods() if pod["metadata"]["labels"]["app"] == "backup")
        return {pod["status"]["phase"]: pod for pod in pods}

    until(lambda: "Running" in pods_by_phase(), namespace.problems, timeout=900)
    ended = gate_result(pods_by_phase()["Failed"])
    assert ended["exitCode"] == ExitStatus.RESTART
    assert "[auth-refused]" in ended["message"]
