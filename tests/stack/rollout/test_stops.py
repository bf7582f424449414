"""`rollout` stops only for a cause that has proved to last."""

import copy
import re

import pytest

from tests.stack.broken import IN_CLUSTER
from tests.stack.rollout.simulation import (
    failing_again,
    replace_workload,
    retrying,
    rollout,
    statuses,
    with_pull_error,
    with_retries_left,
)
from tests.stack.snapshot import Snapshot
from tests.stack.why.situations import ago, condition, waiting_for_api

# The result, and the first and the last second at which it may come.
ENDS = {
    "up": ("up", 0, 15),
    "at once": ("lasting-cause", 2, 5),
    "grace": ("lasting-cause", 60, 115),
    "five times the grace": ("lasting-cause", 300, 320),
    "timeout": ("timeout", 150, 151),
}
TIMEOUT = "--timeout=150s"


def add_slow_workload(snapshot):
    """Add a Deployment `slow`, which has no pods yet."""
    metadata = {"name": "slow", "namespace": "shop"}
    snapshot.objects.append({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata})


@pytest.mark.slow
@pytest.mark.parametrize("stack", IN_CLUSTER, ids=str)
def test_every_stack(stack):
    """Each cause has the outlook in its `expected.txt`."""
    snapshot = Snapshot.of(str(stack))
    result, first, last = ENDS[stack.line("rollout")]
    run = rollout(
        snapshot,
        f"--timeout={max(first + 30, 150) if result != 'timeout' else 150}s",
        script=retrying(snapshot),
    )
    assert run.result == result
    assert first <= run.seconds <= last
    assert run.status == (result != "up")


@pytest.mark.parametrize(
    "stack",
    [
        "crash-with-last-words",
        "service-account-missing",
        "configmap-volume-missing",
        "storage-class-missing",
    ],
)
def test_only_a_new_attempt_proves_a_cause(stack):
    """Somebody may have fixed it, and Kubernetes has not tried again yet."""
    assert rollout(Snapshot.of(stack), TIMEOUT).result == "timeout"


def test_a_cause_that_goes_away_in_time():
    """The Secret appears just before the end of the grace period."""
    snapshot, healthy = Snapshot.of("secret-missing"), Snapshot.of("all-is-up")

    def script(elapsed):
        for name in ("api", "web") if elapsed > 58 else ():
            replace_workload(snapshot, name, healthy, "orders")

    assert rollout(snapshot, script=script).result == "up"


def test_the_option_for_the_grace_period():
    """A missing Service stops the wait exactly after it."""
    assert rollout(Snapshot.of("name-misspelt"), "--grace=25s").seconds == pytest.approx(25, abs=1)


def test_the_grace_period_begins_after_the_other_starts():
    """The slow workload may still create what the crashing one lacks."""
    snapshot, healthy = Snapshot.of("crash-with-last-words"), Snapshot.of("all-is-up")
    add_slow_workload(snapshot)

    def script(elapsed):
        retrying(snapshot)(elapsed)
        if elapsed > 100:
            replace_workload(snapshot, "slow", healthy, "orders")

    run = rollout(snapshot, script=script)
    assert run.result == "lasting-cause"
    assert 160 <= run.seconds < 200


BUSY = "unexpected status from HEAD request: 429 Too Many Requests"
ON_AKS = (
    ', failed to pull and unpack image "a": failed to authorize: failed to fetch anonymous token: '
    "unexpected status from GET request: 401 Unauthorized]"
)
CRI_O = "reading manifest 2 in registry.invalid/pricing: "


@pytest.mark.parametrize(
    ("message", "result"),
    [
        ("registry.invalid/pricing:2: not found", "lasting-cause"),
        ("pull access denied, repository does not exist", "lasting-cause"),
        ("dial tcp: lookup registry.invalid: no such host", "lasting-cause"),
        (f"{CRI_O}authentication required", "lasting-cause"),
        (f"{CRI_O}name unknown: repository name not known to registry", "lasting-cause"),
        ('no image found in image index for architecture "amd64"', "lasting-cause"),
        ("429 Too Many Requests - Server message: toomanyrequests", "timeout"),
        ("failed to authorize: failed to fetch anonymous token: i/o timeout", "timeout"),
        (BUSY + ON_AKS, "timeout"),
        (f"unexpected EOF{ON_AKS}", "timeout"),
        ("(Mirrors also failed: [mirror/pricing:2: manifest unknown]): toomanyrequests", "timeout"),
        (
            "HEAD https://mirror/v2/pricing/manifests/2?ns=registry.invalid: 404 Not Found",
            "timeout",
        ),
    ],
)
def test_the_answer_of_a_registry(message, result):
    """A refusal does not wait for other workloads. Any other failure may pass."""
    snapshot = with_pull_error(message)
    add_slow_workload(snapshot)
    assert rollout(snapshot, TIMEOUT, script=retrying(snapshot)).result == result


def test_a_missing_tag_on_aks():
    """The answer does not blame the credentials for the last, anonymous attempt."""
    snapshot = with_pull_error(f"registry.invalid/pricing:2: not found{ON_AKS}")
    run = rollout(snapshot, script=retrying(snapshot))
    assert run.result == "lasting-cause"
    assert "not found" in run.stdout
    assert "401" not in run.stdout


def test_a_missing_command_under_cri_o():
    """CRI-O fails to create the container, where containerd fails to start it."""
    snapshot = Snapshot.of("secret-missing")
    message = "container create failed: executable file `serve` not found in $PATH"
    waiting = {"reason": "CreateContainerError", "message": message}
    statuses(snapshot.manifest("Pod", "api"))[-1]["state"] = {"waiting": waiting}
    run = rollout(snapshot)
    assert (run.result, run.kinds) == ("lasting-cause", ["container"])
    assert run.seconds < 5


@pytest.mark.parametrize(
    ("word", "named"), [("config", "the configmap"), ("secret", "a Secret in")]
)
def test_a_volume_that_lacks_a_key(word, named):
    """The kubelet's message names only the volume. The pod's spec may show the object."""
    snapshot = Snapshot.of("configmap-volume-missing")
    for item in snapshot.objects:
        if item.get("reason") == "FailedMount":
            start = item["message"].partition(" : ")[0]
            item["message"] = f"{start} : references non-existent {word} key: a.conf"
    run = rollout(snapshot, script=retrying(snapshot))
    assert run.result == "lasting-cause"
    assert re.search(f"{named} .* has no key a.conf", run.document["answer"])


def test_a_pull_secret_that_the_release_may_still_write():
    """A registry that denies a pod with a pull secret may accept the next one."""
    snapshot = with_pull_error("pull access denied, repository does not exist")
    for item in snapshot.objects:
        if item["kind"] == "Pod":
            item["spec"]["imagePullSecrets"] = [{"name": "registry"}]
    add_slow_workload(snapshot)
    assert rollout(snapshot, TIMEOUT, script=retrying(snapshot)).result == "timeout"


def test_another_pod_of_the_crashing_workload():
    """One replica may crash until another one has pulled its image."""
    snapshot = Snapshot.of("crash-with-last-words")
    snapshot.manifest("Deployment", "search")["spec"]["replicas"] = 2
    other = copy.deepcopy(snapshot.manifest("Pod", "search"))
    other["metadata"] |= {"name": f"{other['metadata']['name']}x", "uid": "other"}
    other["status"]["phase"] = "Pending"
    for status in statuses(other):
        status |= {"restartCount": 0, "lastState": {}, "ready": False, "started": False}
        status["state"] = {"waiting": {"reason": "ContainerCreating"}}
    snapshot.objects.append(other)

    def script(elapsed):
        retrying(snapshot)(elapsed)
        other["metadata"]["creationTimestamp"] = other["status"]["startTime"] = ago(snapshot, 5)

    assert rollout(snapshot, TIMEOUT, script=script).result == "timeout"


def test_a_status_that_is_newer_than_the_list_of_pods():
    """Without its pods, nobody knows for how long they have run."""
    snapshot = Snapshot.of("all-is-up")
    snapshot.objects.remove(snapshot.manifest("Pod", "orders"))
    assert rollout(snapshot, "orders", TIMEOUT).result == "timeout"


@pytest.mark.parametrize("reason", ["TriggeredScaleUp", "Nominated"])
@pytest.mark.parametrize(
    ("pod", "age", "result"),
    [({}, 0, "timeout"), ({"uid": "x"}, 0, "timeout"), ({"uid": "x"}, 3000, "lasting-cause")],
)
def test_an_announced_node(reason, pod, age, result):
    """The Cluster Autoscaler and Karpenter announce it only to the first pod that needs it."""
    snapshot = Snapshot.of("no-node-has-the-cpu")
    event = next(item for item in snapshot.objects if item.get("reason") == "FailedScheduling")
    event = event | {
        "reason": reason,
        "type": "Normal",
        "involvedObject": event["involvedObject"] | pod,
    }
    snapshot.objects.append(
        event | {"eventTime": None, "series": None, "lastTimestamp": ago(snapshot, age)}
    )
    assert rollout(snapshot, TIMEOUT, "--grace=10s").result == result


@pytest.mark.parametrize(
    "stack", ["no-node-has-the-cpu", "quota-refuses-the-pod", "crash-with-last-words"]
)
def test_an_old_pod_that_drains(stack):
    """It holds its CPU, its share of the quota and the node's port until its grace period ends."""
    snapshot = Snapshot.of(stack)
    for item in snapshot.objects:
        if item["kind"] == "Pod":
            item["spec"]["hostNetwork"] = True
    old = Snapshot.of("all-is-up").manifest("Pod", "orders")
    old["metadata"] |= {"name": "old", "deletionTimestamp": ago(snapshot, -200), "labels": {}}
    snapshot.objects.append(old)
    run = rollout(snapshot, "--grace=10s", script=retrying(snapshot))
    assert run.result == "lasting-cause"
    assert run.seconds > 200


@pytest.mark.parametrize(
    ("log", "fails_again", "result"),
    [
        ("ERROR: column email already exists", True, "lasting-cause"),
        ("ERROR: column email already exists", False, "timeout"),
        ("dial tcp db.example.org:5432: connect: connection refused", True, "timeout"),
    ],
)
def test_a_job_with_retries_left(log, fails_again, result):
    """Its attempts count like crashes, unless they blame a server that is away."""
    snapshot = with_retries_left(log)
    script = failing_again(snapshot) if fails_again else lambda _: None
    run = rollout(snapshot, "job/migrate", TIMEOUT, script=script)
    assert run.result == result
    assert run.seconds >= 60


@pytest.mark.parametrize(
    ("stack", "name", "result"),
    [
        ("crash-with-last-words", "search", "lasting-cause"),
        ("readiness-gets-404", "api", "timeout"),
    ],
)
def test_a_stateful_set_that_keeps_an_old_pod(stack, name, result):
    """It replaces the pod only after that has become ready. A slow one still may."""
    snapshot = Snapshot.of(stack)
    workload, pod = snapshot.manifest("Deployment", name), snapshot.manifest("Pod", name)
    workload.update(kind="StatefulSet", status={"observedGeneration": 1, "updateRevision": "new"})
    owner = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": name, "controller": True}
    labels = {"app": name, "controller-revision-hash": "old"}
    pod["metadata"] |= {"name": f"{name}-0", "ownerReferences": [owner], "labels": labels}
    run = rollout(snapshot, name, TIMEOUT, script=retrying(snapshot))
    assert (run.result, run.kinds) == (result, ["outdated"])
    assert run.seconds >= 60


@pytest.mark.parametrize(("is_ready", "result"), [(False, "timeout"), (True, "lasting-cause")])
def test_another_container_of_the_crashing_pod(is_ready, result):
    """While it starts, it may still bring what the crashing one lacks."""
    snapshot = Snapshot.of("crash-with-last-words")
    pod = snapshot.manifest("Pod", "search")
    pod["spec"]["containers"].append({"name": "sync", "image": "sync"})
    state = {"running": {"startedAt": ago(snapshot, 5)}}
    status = {"name": "sync", "ready": is_ready, "restartCount": 0, "lastState": {}, "state": state}
    pod["status"]["containerStatuses"].append(status)
    assert rollout(snapshot, TIMEOUT, script=retrying(snapshot)).result == result


def test_a_lagging_generation():
    """The pods and their causes may be those of the release that this one repairs."""
    snapshot = Snapshot.of("command-not-found")
    snapshot.manifest("Deployment", "orders")["metadata"]["generation"] += 1
    assert rollout(snapshot, TIMEOUT, script=retrying(snapshot)).result == "timeout"


def test_a_pod_of_the_old_template():
    """The repair has its own ReplicaSet, and the broken pod is only waiting for its end."""
    snapshot = Snapshot.of("command-not-found")
    progress = condition(snapshot.manifest("Deployment", "orders"), "Progressing")
    progress["message"] = 'ReplicaSet "orders-repaired" is progressing.'
    assert rollout(snapshot, TIMEOUT, script=retrying(snapshot)).result == "timeout"


def test_a_hopeless_cause_outside_the_release():
    """Another pipeline may be about to replace the failed Job."""
    snapshot = Snapshot.of("migration-failed")
    waiter = snapshot.manifest("Deployment", "shop")["metadata"]["name"]
    run = rollout(snapshot, waiter, script=retrying(snapshot))
    assert run.result == "lasting-cause"
    assert run.seconds >= 60


@pytest.mark.parametrize(
    ("name", "result"), [("pricing", "lasting-cause"), ("checkout", "timeout")]
)
def test_a_missing_image_outside_the_release(name, result):
    """It belongs to the third row, so it may last while something else is starting."""
    snapshot = with_pull_error("not found")
    add_slow_workload(snapshot)
    assert rollout(snapshot, name, "slow", TIMEOUT, script=retrying(snapshot)).result == result


def test_a_hopeless_cause_seen_once():
    """One look may mix the lists of two moments."""
    snapshot, healthy = Snapshot.of("command-not-found"), Snapshot.of("all-is-up")

    def script(elapsed):
        for name in ("orders", "shop") if elapsed else ():
            replace_workload(snapshot, name, healthy, "orders")

    assert rollout(snapshot, script=script).result == "up"


def test_a_host_that_a_running_application_complains_about():
    """It may do without that host, and only be slow."""
    snapshot = Snapshot.of("readiness-gets-404")
    line = "dial tcp: lookup collector on 10.96.0.10:53: no such host"
    snapshot.logs |= {key: line for key in snapshot.logs if key.startswith("shop/api")}
    run = rollout(snapshot, "api", TIMEOUT)
    assert run.kinds == ["missing"]
    assert run.result == "timeout"


@pytest.mark.parametrize(("age", "result"), [(-30, "progress-deadline"), (30, "timeout")])
def test_the_progress_deadline(age, result):
    """The condition of an earlier attempt stays, even after a fix."""
    snapshot = Snapshot.of("readiness-gets-404")
    expired = {"status": "False", "reason": "ProgressDeadlineExceeded"}
    expired["lastUpdateTime"] = ago(snapshot, age)

    def script(elapsed):
        if elapsed >= -age:
            condition(snapshot.manifest("Deployment", "api"), "Progressing").update(expired)

    run = rollout(snapshot, TIMEOUT, script=script)
    assert (run.status, run.result, run.kinds) == (1, result, ["probe"])


@pytest.mark.parametrize(
    ("has_probe", "last_run", "seconds"),
    [(True, 0, 0), (False, 0, 15), (True, 30, 35), (True, 3000, 120)],
)
def test_how_long_a_container_must_run(has_probe, last_run, seconds):
    """Without a readiness probe, or after a crash, being ready is not enough."""
    snapshot = Snapshot.of("all-is-up")
    pod = snapshot.manifest("Pod", "orders")
    pod["spec"]["containers"][0]["readinessProbe"] = (
        {"tcpSocket": {"port": 80}} if has_probe else None
    )
    status = statuses(pod)[-1]
    status["state"]["running"]["startedAt"] = ago(snapshot, 0)
    if last_run:
        times = {"startedAt": ago(snapshot, last_run + 1), "finishedAt": ago(snapshot, 1)}
        status |= {"restartCount": 1, "lastState": {"terminated": {"exitCode": 1, **times}}}
    run = rollout(snapshot, "orders")
    assert run.result == "up"
    assert run.seconds == pytest.approx(seconds, abs=1)


@pytest.mark.parametrize(("has_probe", "seconds"), [(True, 0), (False, 15)])
def test_a_node_whose_clock_is_ahead(has_probe, seconds):
    """A container has run at least since the first look that showed it."""
    snapshot = Snapshot.of("all-is-up")
    pod = snapshot.manifest("Pod", "orders")
    if has_probe:
        pod["spec"]["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": 80}}
    statuses(pod)[-1]["state"]["running"]["startedAt"] = ago(snapshot, -180)
    assert rollout(snapshot, "orders").seconds == pytest.approx(seconds, abs=1)


@pytest.mark.parametrize(("desired", "result"), [(0, "up"), (1, "up"), (2, "timeout")])
def test_a_daemon_set_with_a_pod_on_a_lost_node(desired, result):
    """Its controller no longer counts that node, but leaves the pod."""
    snapshot = Snapshot.of("all-is-up")
    workload, pod = snapshot.manifest("Deployment", "orders"), snapshot.manifest("Pod", "orders")
    counts = ("desiredNumberScheduled", "updatedNumberScheduled", "numberAvailable")
    workload.update(
        kind="DaemonSet", status=dict.fromkeys(counts, desired) | {"observedGeneration": 1}
    )
    pod["metadata"]["ownerReferences"][0] |= {"kind": "DaemonSet", "name": "orders"}
    lost = copy.deepcopy(pod)
    lost["metadata"]["name"] += "x"
    condition(lost, "Ready")["status"] = "False"
    snapshot.objects.append(lost)
    run = rollout(snapshot, "orders", TIMEOUT)
    assert run.result == result
    assert ("No node fits" in run.notes) == (desired == 0)


@pytest.mark.parametrize(("outage_ends", "status"), [(100, 1), (1000, 2)])
def test_an_api_server_that_is_away(outage_ends, status):
    """It does not end the wait. But if it is still away at the timeout, there is no verdict."""
    snapshot = Snapshot.of("readiness-gets-404")

    def script(elapsed):
        snapshot.forbidden = {"pods"} if 0 < elapsed < outage_ends else set()

    run = rollout(snapshot, TIMEOUT, script=script)
    assert run.status == status
    assert run.log.count("trying again: cannot list pods") >= 1


def test_an_idle_minute():
    """Without changes, the pauses grow with the number of requests in a look."""
    snapshot = Snapshot.of("a-name-proved-nothing")
    counts = {}
    rollout(snapshot, script=lambda elapsed: counts.update({elapsed: len(snapshot.requests)}))
    assert (counts[max(counts)] - counts[0]) / (max(counts) / 60) <= 45


@pytest.mark.parametrize(
    ("exit_code", "result"), [(75, "lasting-cause"), (124, "lasting-cause"), (None, "timeout")]
)
def test_a_refused_login(exit_code, result):
    """The gate's restart proves that the refusal has lasted. Its log does not."""
    snapshot = waiting_for_api("postgresql://api:80/shop: wrong password [auth-refused]")
    (status,) = snapshot.manifest("Pod", "web")["status"]["initContainerStatuses"]

    def script(elapsed):
        if exit_code and elapsed > 120 and not status["restartCount"]:
            end = {"exitCode": exit_code, "finishedAt": ago(snapshot, 0)}
            status.update(restartCount=1, lastState={"terminated": end})
            status["state"]["running"]["startedAt"] = end["finishedAt"]

    run = rollout(snapshot, "--timeout=290s", script=script)
    assert run.result == result
    assert run.seconds > 120


def refused_job():
    """Return a stack with the Job `web`, whose gate has just begun to report a refused login."""
    snapshot = waiting_for_api("postgresql://api:80/shop: wrong password [auth-refused]")
    job, pod = snapshot.manifest("Deployment", "web"), snapshot.manifest("Pod", "web")
    job.update(apiVersion="batch/v1", kind="Job", status={"active": 1})
    owner = {"apiVersion": "batch/v1", "kind": "Job", "name": "web", "controller": True}
    pod["metadata"]["ownerReferences"] = [owner]
    pod["status"]["initContainerStatuses"][0]["state"]["running"]["startedAt"] = ago(snapshot, 0)
    return snapshot


def test_a_refused_login_in_a_job():
    """That gate never restarts. After its longest pause, it has certainly tried again."""
    run = rollout(refused_job())
    assert run.result == "lasting-cause"
    assert 60 + 150 < run.seconds < 260


def test_a_job_whose_user_appears_within_the_grace_period():
    """Several targets that share an account take turns, so one may retry only after 150 s."""
    snapshot = refused_job()
    (key,) = (key for key in snapshot.logs if key.endswith("/precheck"))

    def script(elapsed):
        if elapsed > 59 + 150:
            snapshot.logs[key] = "2026-12-25T03:03:30Z ready: postgresql://api:80/shop\n"
        if elapsed > 300:
            condition = {"type": "Complete", "status": "True"}
            snapshot.manifest("Job", "web")["status"] = {"conditions": [condition]}

    assert rollout(snapshot, script=script).result == "up"


@pytest.mark.parametrize(
    "change",
    [
        {"args": ["--timeout=5m", "postgresql://api:80/shop"]},
        {"args": ["--interval=5m", "postgresql://api:80/shop"]},
        {"args": ["postgresql://api:80/shop#timeout=5m"]},
        {"args": ["postgresql://api:80/shop#interval=5m"]},
        {"args": ["--from=/unknown"]},
        {"env": [{"name": "PRECHECK_TIMEOUT", "value": "5m"}]},
    ],
    ids=str,
)
def test_a_refused_login_in_a_job_with_other_timing(change):
    """After a timeout, a new pod reads the corrected Secret. An interval delays the next login."""
    snapshot = refused_job()
    snapshot.manifest("Pod", "web")["spec"]["initContainers"][0].update(change)
    assert rollout(snapshot, "--timeout=290s").result == "timeout"
