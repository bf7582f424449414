"""The HDFS example. Ten pods start at once, and a gate in each pod waits for its dependencies."""

import pytest

import tools.cluster.hadoop
from harness.cluster.helpers import (
    EXAMPLES,
    Namespace,
    Object,
    expected_log,
    gate_result,
    new,
    ready_since,
)

pytestmark = [pytest.mark.timeout(600), pytest.mark.usefixtures("services")]

STORY = EXAMPLES / "hdfs"
# Fifteen JVMs must start. This takes a long time on a machine with two cores.
TIMEOUT_SECONDS = 400
CONTENT = "all is well\n"


@pytest.fixture(scope="module")
def story(module_namespace: Namespace, services: None) -> Namespace:
    """Apply the HDFS example, and wait until all its pods are ready."""
    archive = tools.cluster.hadoop.archive()
    if not archive.exists():
        pytest.skip("needs the image of Hadoop (`python -m tools.install cluster`)")
    module_namespace.cluster.load(archive)
    module_namespace.apply(STORY)
    module_namespace.wait_ready(TIMEOUT_SECONDS)
    return module_namespace


def test_daemons_start_after_their_dependencies(story: Namespace) -> None:
    """No container restarts, and each daemon starts only after its dependencies are ready."""
    restarts = story.restarts()
    assert set(restarts.values()) == {0}, restarts
    # Each of the two name nodes has four containers. Each of the other eight pods has two.
    assert len(restarts) == 2 * 4 + 8 * 2
    journals = [container_started(pod, "journal") for pod in pods(story, "journal")]
    first, second = pods(story, "namenode")
    assert first_gate(first)["finishedAt"] >= max(*journals)
    assert container_started(second, "namenode") >= ready_since(first)
    (datanode,) = pods(story, "datanode")
    assert (
        container_started(datanode, "datanode")
        >= first_gate(datanode)["finishedAt"]
        >= ready_since(first)
    )
    copy = story.pod("copy")
    assert gate_result(copy)["finishedAt"] >= container_started(datanode, "datanode")


def test_job_writes_and_reads_a_file(story: Namespace) -> None:
    """The Job can write a file to HDFS and read it back as soon as its gate opens."""
    copy = story.pod("copy")["metadata"]["name"]
    assert story.kubectl("logs", copy, "-c", "copy").endswith(CONTENT)


def test_logs(story: Namespace) -> None:
    """The gates' logs contain the expected lines.

    A gate that has opened leaves its result in the pod's status.
    """
    for name, pod in (
        ("namenode", pods(story, "namenode")[0]),
        ("datanode", story.pod("datanode")),
        ("copy", story.pod("copy")),
    ):
        log = story.gate_log(pod)
        assert set(expected_log(f"hdfs-{name}")) <= set(log), log
        assert first_gate(pod)["message"].startswith("open ")


def test_failover(story: Namespace) -> None:
    """If you delete the pod of the active name node, the other name node takes over.

    The file that the Job wrote stays readable. The pod that replaces the deleted one becomes the
    standby.
    """
    assert hdfs(story, "haadmin", "-getServiceState", "nn0") == "active\n"
    # A new pod that starts before ZooKeeper ends the old one's session can win the election.
    story.apply(new("ResourceQuota", "no-new-pods", spec={"hard": {"pods": "0"}}))
    story.kubectl("wait", "quota/no-new-pods", "--for=jsonpath={.status.hard.pods}=0")
    story.kubectl("delete", "pod", "namenode-0")
    assert hdfs(story, "dfs", "-cat", "/told") == CONTENT
    assert hdfs(story, "haadmin", "-getServiceState", "nn1") == "active\n"
    story.kubectl("delete", "quota", "no-new-pods")
    story.wait_ready(TIMEOUT_SECONDS)
    assert hdfs(story, "haadmin", "-getServiceState", "nn0") == "standby\n"
    assert set(story.restarts().values()) == {0}


def pods(story: Namespace, app: str) -> list[Object]:
    """Return the pods with this `app` label, sorted by name."""
    found: list[Object] = story.get("pods", f"--selector=app={app}")["items"]
    return sorted(found, key=lambda pod: str(pod["metadata"]["name"]))


def first_gate(pod: Object) -> Object:
    """Return the exit status and the start and end times of the pod's gate, which is its first init
    container."""
    ended: Object = pod["status"]["initContainerStatuses"][0]["state"]["terminated"]
    return ended


def container_started(pod: Object, container: str) -> str:
    """Return the time at which this container of the pod started."""
    statuses = {status["name"]: status for status in pod["status"]["containerStatuses"]}
    return str(statuses[container]["state"]["running"]["startedAt"])


def hdfs(story: Namespace, *words: str) -> str:
    """Run an `hdfs` command in the data node's pod, and return its output."""
    pod = ("exec", "datanode-0", "-c", "datanode", "--")
    return story.kubectl(*pod, "hdfs", "--config", "/config", *words)
