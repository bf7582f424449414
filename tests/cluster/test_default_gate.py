"""Hand-written init containers without `args`, at a real PostgreSQL.

Such a gate must recover from a corrected Secret, but must not soon fail a pod without restarts.
All workloads run at the same time, because each has to wait for minutes.
"""

import itertools
from typing import NamedTuple

import pytest

from harness.cluster.helpers import Namespace, Object, gate_result, new, until
from harness.cluster.rotation import OLD_PASSWORD, PASSWORD, client, secret, start_postgres
from harness.cluster.workloads import OURS
from service_precheck.engine.state import ExitStatus
from service_precheck.targets.waivers import SkipReason

pytestmark = [pytest.mark.timeout(900), pytest.mark.usefixtures("services")]

OUTDATED, CORRECT = "outdated", "correct"
RESTARTING = ("deployment", "stateful")
# The gate takes a shorter hash for a part of a Job's name, and holds.
MIN_HASH_LENGTH = 9
# With `hostNetwork`, HOSTNAME is the node's host name. The test cluster's nodes share that of the
# machine, so the Jobs set the variable. The second name is like those from Cluster API.
NODE_NAMES = {"numbered-node": "node-1", "hashed-node": "prod-md-0-6d4cf56db6-x7k2p"}


class Story(NamedTuple):
    """The pods by their label `app`, before and after the correction of the Secret."""

    before: dict[str, Object]
    after: dict[str, Object]


def template(app: str, secret_name: str = OUTDATED, *env: Object, **spec: object) -> Object:
    """Return a pod template whose gate has only an image and variables."""
    (container,) = client(app, secret_name)["spec"]["template"]["spec"]["containers"]
    gate = {"name": "precheck", "image": OURS, "envFrom": container["envFrom"], "env": list(env)}
    pod = {"initContainers": [gate], "containers": [container], "terminationGracePeriodSeconds": 0}
    return {"metadata": {"labels": {"app": app}}, "spec": pod | spec}


def controller(kind: str, app: str, **spec: object) -> Object:
    whole = {"selector": {"matchLabels": {"app": app}}, "template": template(app), **spec}
    return new(kind, app, "apps/v1", spec=whole)


def job(pod: Object, **spec: object) -> Object:
    """Return a Job that fails at the first failure of any container."""
    pod["spec"]["restartPolicy"] = "Never"
    whole = {"backoffLimit": 0, "template": pod, **spec}
    return new("Job", pod["metadata"]["labels"]["app"], "batch/v1", spec=whole)


def bare_pod(pod: Object) -> Object:
    """Return a pod without an owner, which fails at the first failure of any container."""
    metadata = pod["metadata"] | {"name": pod["metadata"]["labels"]["app"]}
    spec = pod["spec"] | {"restartPolicy": "Never"}
    return new("Pod", metadata["name"], metadata=metadata, spec=spec)


def on_host_network(app: str) -> Object:
    node = {"name": "HOSTNAME", "value": NODE_NAMES[app]}
    return template(app, OUTDATED, node, hostNetwork=True, dnsPolicy="ClusterFirstWithHostNet")


HOLDING = {
    workload["metadata"]["name"]: workload
    for workload in (
        job(template("job")),
        # The host name and the hosts file of this pod are like those in a StatefulSet.
        job(template("indexed", subdomain="peers"), completionMode="Indexed", completions=1),
        *(job(on_host_network(app)) for app in NODE_NAMES),
        bare_pod(template("spark-pi-exec-1")),
        bare_pod(template("worker-1")),
    )
}


def deployment_with_usual_hash(namespace: Namespace) -> Object:
    """Return a Deployment whose ReplicaSet already exists, and has a hash of the usual length."""
    for attempt in itertools.count():
        deployment = controller("Deployment", "deployment", replicas=0)
        deployment["spec"]["template"]["metadata"]["labels"]["attempt"] = str(attempt)
        namespace.apply(deployment)
        if len(template_hash(namespace, f"attempt={attempt}")) >= MIN_HASH_LENGTH:
            break
    deployment["spec"]["replicas"] = 1
    return deployment


def template_hash(namespace: Namespace, selector: str) -> str:
    """Wait for the ReplicaSet with a label, and return its hash."""
    path = "{.items[*].metadata.labels.pod-template-hash}"
    words = ("get", "replicasets", f"--selector={selector}", f"--output=jsonpath={path}")
    until(lambda: bool(namespace.kubectl(*words)), "the ReplicaSet")
    return namespace.kubectl(*words)


def pods_by_app(namespace: Namespace) -> dict[str, Object]:
    return {pod["metadata"]["labels"]["app"]: pod for pod in namespace.pods()}


def gate_status(pod: Object) -> Object:
    (status,) = pod["status"]["initContainerStatuses"]
    assert isinstance(status, dict)
    return status


def wait_for_refusal(namespace: Namespace, app: str) -> None:
    logs = ("logs", f"--selector=app={app}", "--container=precheck")
    until(lambda: "[auth-refused]" in namespace.kubectl(*logs, check=False), namespace.problems)


@pytest.fixture(scope="module")
def story(module_namespace: Namespace) -> Story:
    """Start all workloads. Correct the Secret once the gates that may restart have done so."""
    namespace = module_namespace
    start_postgres(namespace)
    unconfigured = template("unconfigured", CORRECT)
    del unconfigured["spec"]["initContainers"][0]["envFrom"]
    leftover = template("leftover", CORRECT, {"name": "NATS_URL", "value": "nats://retired:4222"})
    namespace.apply(secret(OUTDATED, OLD_PASSWORD), secret(CORRECT, PASSWORD))
    namespace.apply(*HOLDING.values(), bare_pod(unconfigured), bare_pod(leftover))
    # These gates start first, so they would also be the first to exit.
    for app in HOLDING:
        wait_for_refusal(namespace, app)
    stateful_set = controller("StatefulSet", "stateful", serviceName="peers")
    namespace.apply(deployment_with_usual_hash(namespace), stateful_set)
    for app in RESTARTING:
        wait_for_refusal(namespace, app)

    def have_restarted() -> bool:
        counts = namespace.restarts().items()
        return {key.partition("-")[0] for key, count in counts if count} >= set(RESTARTING)

    until(have_restarted, namespace.problems, timeout=300)
    before = pods_by_app(namespace)
    namespace.apply(secret(OUTDATED, PASSWORD))
    for name in ("deployment/deployment", "statefulset/stateful"):
        namespace.kubectl("rollout", "status", name, "--timeout=6m")
    return Story(before, pods_by_app(namespace))


@pytest.mark.parametrize("app", RESTARTING)
def test_a_corrected_secret(story: Story, app: str) -> None:
    """The gate exits with 75. The same pod then becomes ready, and its application never fails."""
    before, after = story.before[app], story.after[app]
    ended = gate_status(before)["lastState"]["terminated"]
    assert ended["exitCode"] == ExitStatus.RESTART
    assert "[auth-refused]" in ended["message"]
    assert OLD_PASSWORD not in ended["message"]
    assert after["metadata"]["uid"] == before["metadata"]["uid"]
    (application,) = after["status"]["containerStatuses"]
    assert application["ready"]
    assert application["restartCount"] == 0


@pytest.mark.parametrize("app", HOLDING)
def test_a_pod_that_would_fail_holds(story: Story, app: str) -> None:
    """Its gate still runs, although the password has been refused for over two minutes."""
    pod = story.before[app]
    assert pod["status"]["phase"] == "Pending"
    assert gate_status(pod)["restartCount"] == 0
    assert list(gate_status(pod)["state"]) == ["running"]


def test_nothing_to_find(story: Story) -> None:
    """A gate without the application's variables exits with 2, and its message has the cause."""
    ended = gate_result(story.after["unconfigured"])
    assert ended["exitCode"] == ExitStatus.INVALID_INPUT
    assert "auto found no database" in ended["message"]


def test_a_leftover_host(story: Story) -> None:
    """The gate opens after a minute. Its message has the server, the reason and the setting."""
    ended = gate_result(story.after["leftover"])
    assert ended["exitCode"] == ExitStatus.OPEN
    summary, skipped = ended["message"].splitlines()[:2]
    assert summary.startswith("open after 1 min")
    assert skipped.startswith("nats://retired:4222")
    assert SkipReason.LEFTOVER in skipped
    assert "NATS_URL" in skipped
