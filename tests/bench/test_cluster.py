"""Tests of the benchmark on a cluster: its measurements and its calculations."""

import re
from collections import Counter
from pathlib import Path
from typing import Any

import pytest
import yaml

from bench.cluster import airflow, meters, outcome, stories
from bench.cluster.cpu_usage import undisturbed
from bench.cluster.gates import Sampler, Used
from bench.cluster.meters import Audit, Written
from bench.cluster.variants import VARIANTS, is_gate, pod_spec, rewritten, ungated
from bench.cluster.watch import Pods
from bench.competitors import GATE, NSLOOKUP, WAIT4X
from bench.launch import Failed
from harness.cluster.helpers import EXAMPLES, IMAGES
from tools import cgroups
from tools.cluster.airflow import NAME, REQUIREMENTS
from tools.cluster.images import REGISTRY

pytestmark = pytest.mark.slow

Object = dict[str, Any]


def objects(story: str) -> list[Object]:
    """Return the objects in the manifests of an example, such as `mysql`."""
    files = sorted((EXAMPLES / story).glob("*.yaml"))
    return [resource for file in files for resource in yaml.safe_load_all(file.read_text())]


def workload(found: list[Object], name: str) -> Object:
    (match,) = [
        resource
        for resource in found
        if resource["metadata"]["name"] == name and pod_spec(resource)
    ]
    return match


def write(verb: str, agent: str, namespace: str = "shop", **more: object) -> Object:
    """Return an audit log event for a request about a pod."""
    return {
        "verb": verb,
        "userAgent": f"{agent}/v1.34.4 (linux/amd64) kubernetes/abc",
        "objectRef": {"resource": "pods", "namespace": namespace},
        "requestReceivedTimestamp": "2026-11-27T12:00:00.500000Z",
        **more,
    }


def test_writes_are_counted_by_program() -> None:
    """The benchmark counts each program's write requests in one namespace.

    It also adds up the sizes of the objects in these requests. The size of an object is its length
    as JSON.
    """
    events = [
        write("create", "kubectl", requestObject={"a": "é"}),
        write("patch", "kubelet", requestObject={"status": {}}),
        write("delete", "kubelet"),
        write("get", "kubelet"),
        write("patch", "kubelet", namespace="other", requestObject={"status": {}}),
        write("update", "kube-controller-manager", objectRef={"resource": "nodes"}),
    ]
    assert meters.written(events, "shop") == {
        "kubectl": Written(1, len(r'{"a":"\u00e9"}')),
        "kubelet": Written(2, len('{"status":{}}')),
    }
    assert meters.of_nodes(events) == 1


def test_a_story_begins_with_the_first_object() -> None:
    """A story's measured time starts when the API server receives the first object from kubectl."""
    later = "2026-11-27T12:00:07.250000Z"
    events = [
        write("create", "kube-controller-manager"),
        write("create", "kubectl", requestReceivedTimestamp=later),
        write("get", "kubectl"),
    ]
    assert meters.applied(events, "shop") % 60 == 7.25
    assert meters.applied(events, "other") == 0


def test_audit_log_continues_where_it_ended(tmp_path: Path) -> None:
    """Each call of `Audit.read` returns only new events.

    It leaves an incomplete line for the next call.
    """
    file = tmp_path / "audit.log"
    file.write_text('{"event": 0}\n')
    audit = Audit(file)
    with file.open("a") as log:
        log.write('{"event": 1}\n{"eve')
        log.flush()
        assert list(audit.read()) == [{"event": 1}]
        log.write('nt": 2}\n')
    assert list(audit.read()) == [{"event": 2}]
    assert list(audit.read()) == []


def test_metrics_are_summed() -> None:
    """`metric` adds up all series that have the given name and labels.

    It ignores series with longer names.
    """
    text = (
        "# HELP dns_requests_total Counter of requests.\n"
        'dns_requests_total{proto="udp",server="dns://:53",zone="."} 3\n'
        'dns_requests_total{proto="tcp",server="dns://:53",zone="."} 1e+02\n'
        'dns_requests_total_size{proto="udp"} 1000\n'
        "process_cpu_seconds_total 0.25\n"
    )
    assert meters.metric(text, "dns_requests_total") == 103
    assert meters.metric(text, "dns_requests_total", proto="udp") == 3
    assert meters.metric(text, "process_cpu_seconds_total") == 0.25


def pod(name: str, app: str, phase: str = "Running", status: Object | None = None) -> Object:
    return {
        "metadata": {"uid": name, "name": name, "labels": {"app": app}},
        "status": {"phase": phase, **(status or {})},
    }


READY = {"conditions": [{"type": "Ready", "status": "True"}]}


def container(name: str, restarts: int = 0, identity: str = "", before: str = "") -> Object:
    ended = {"terminated": {"containerID": f"containerd://{before}"}} if before else {}
    return {
        "name": name,
        "restartCount": restarts,
        "containerID": f"containerd://{identity}",
        "lastState": ended,
        "state": {"waiting": {"reason": "CrashLoopBackOff"}},
    }


def test_ready_pods_are_counted() -> None:
    """A pod counts as ready if it is Ready or complete, but not while Kubernetes is deleting it."""
    pods = Pods()
    going = pod("shop", "shop", status=READY)
    going["metadata"]["deletionTimestamp"] = "now"
    for container in (
        pod("mysql-0", "mysql"),
        pod("mysql-0", "mysql", status=READY),
        pod("mysql-1", "mysql", status=READY),
        pod("copy", "copy", "Succeeded"),
        going,
    ):
        pods.take({"type": "MODIFIED", "object": container})
    assert pods.ready() == Counter(mysql=2, copy=1)
    pods.take({"type": "MODIFIED", "object": pod("mysql-1", "mysql")})
    assert pods.ready() == Counter(mysql=1, copy=1)
    with pytest.raises(Failed, match="too old"):
        pods.take({"type": "ERROR", "object": {"message": "too old resource version"}})


def test_restarts_are_counted_and_gates_found() -> None:
    """The number of restarts includes all containers, and the failed pods of Jobs.

    The benchmark recognises gates by the names of their containers.
    """
    pods = Pods()
    gate = container("precheck", 1, identity="b", before="a")
    format_ = container("format", 2, identity="c")
    status = {"initContainerStatuses": [gate, container("precheck-1", identity="d"), format_]}
    pods.take({"type": "ADDED", "object": pod("namenode-0", "namenode", "Pending", status)})
    ended = {"containerStatuses": [container("copy", identity="e")]}
    failed = pod("copy", "copy", "Failed", ended)
    pods.take({"type": "ADDED", "object": failed})
    assert pods.restarts() == 1 + 2 + 1
    assert pods.gates == {"a", "b", "d"}
    assert "format: CrashLoopBackOff" in pods.not_ready()


@pytest.mark.parametrize("story", ["mysql", "hdfs"])
def test_every_gate_is_replaced(story: str) -> None:
    """Each variant of an example keeps, removes or replaces the gates, and changes nothing else."""
    given = objects(story)
    gated = {
        resource["metadata"]["name"] for resource in given if any(map(is_gate, inits(resource)))
    }
    assert gated
    for variant in VARIANTS:
        for before, after in zip(given, rewritten(given, variant), strict=True):
            kept = [container for container in inits(before) if not is_gate(container)]
            assert [container for container in inits(after) if not is_gate(container)] == kept
            gates = [container for container in inits(after) if is_gate(container)]
            if variant == GATE:
                assert after == before
            elif before["metadata"]["name"] in gated and pod_spec(before) and variant != "no gates":
                assert gates
                assert all(variant.split()[0] in gate["image"] for gate in gates)
            else:
                assert gates == []
    assert all(not any(map(is_gate, inits(resource))) for resource in ungated(given))


def inits(resource: Object) -> list[Object]:
    return list((pod_spec(resource) or {}).get("initContainers", ()))


def test_other_programs_get_similar_targets() -> None:
    """The programs that replace the gate wait for similar targets.

    The nslookup loop waits for each name once. wait4x gets all ports in one container, and all
    logins in another. It cannot check roles, quorums or `any` groups, so it makes the most similar
    checks that it supports.
    """
    orders = workload(rewritten(objects("mysql"), NSLOOKUP), "orders")
    (loop,) = inits(orders)
    hosts = ["mysql-0.mysql.namespace.svc", "mysql-1.mysql.namespace.svc"]
    assert loop["args"] == hosts
    orders = workload(rewritten(objects("mysql"), WAIT4X), "orders")
    (first,) = inits(orders)
    logins = [f"app:$(DB_PASSWORD)@tcp({host}:3306)/shop" for host in hosts]
    assert first["args"] == ["mysql", *logins, "--timeout", "0"]
    assert "DB_PASSWORD" in [variable["name"] for variable in first["env"]]
    hdfs = rewritten(objects("hdfs"), WAIT4X)
    words = [
        " ".join(container["args"])
        for container in inits(workload(hdfs, "namenode"))
        if is_gate(container)
    ]
    (ports,) = (line for line in words if line.startswith("tcp "))
    assert (ports.count(" zookeeper-"), ports.count(" journal-")) == (3, 3)
    assert sum(line.startswith("dns A journal-") for line in words) == 3
    assert len(words) == 4
    copy = workload(hdfs, "copy")
    assert "backoffLimit" not in copy["spec"]
    active, operational = (container["args"] for container in inits(copy))
    page = "http://namenode-0.namenode.namespace.svc:9870/jmx?qry=Hadoop:service=NameNode,name="
    assert active[1:4] == [
        f"{page}NameNodeStatus",
        "--expect-body-json",
        'beans.#(State=="active")',
    ]
    query = 'beans.#(FSState=="Operational")#|#(NumLiveDataNodes==1)'
    assert operational[1:4] == [f"{page}FSNamesystemState", "--expect-body-json", query]


def test_layers_of_the_critical_path() -> None:
    """Each object of the HDFS example is in exactly one layer of the critical path.

    The critical path of the MySQL example does not include the apps.
    """
    given = ungated(objects("hdfs"))
    layers = stories.layers(stories.HDFS, given)
    assert [
        resource for objects, _ in layers for resource in objects if resource not in given
    ] == []
    assert sum(len(objects) for objects, _ in layers) == len(given)
    needed = [dict(then) for _, then in layers]
    assert needed[0] == {"zookeeper": 2, "journal": 3}
    assert needed[-1] == {"zookeeper": 3, "journal": 3, "namenode": 2, "datanode": 1, "copy": 1}
    zookeeper = workload(layers[0][0], "zookeeper")["spec"]["template"]["spec"]
    (command,) = [container["command"] for container in zookeeper["containers"]]
    assert command[2].startswith("until getent hosts $HOSTNAME.zookeeper-headless;")
    assert command[-2:] == ["bash", "/scripts/start.sh"]
    ((alone, then),) = stories.layers(stories.MYSQL, ungated(objects("mysql")))
    assert then == {"mysql": 3}
    assert {resource["kind"] for resource in alone} == {
        "Service",
        "Secret",
        "ConfigMap",
        "StatefulSet",
    }


def figures(time: float, **more: float) -> outcome.Figures:
    return {"time": time, "restarts": 0, "writes": 10, "writes/kubelet": 10, **more}


def test_stories_are_compared_with_their_critical_path() -> None:
    """A story meets its goals if no container restarts and the story is quick enough.

    It may take 1.05 times as long as its critical path, plus 1 s.
    """
    found = [
        {GATE: figures(11.0), outcome.PATH: figures(10.0), WAIT4X: figures(30.0, restarts=2)},
        {GATE: figures(23.0), outcome.PATH: figures(20.0)},
    ]
    failed = ["Round 2, wait4x, not measured: never Ready"]
    rows = {row.key: row for row in outcome.rows("s", found, failed, "Idle.")}
    assert rows["s/beyond"].samples == {GATE: [0.5, 2.0], WAIT4X: [19.5]}
    (goal,) = rows["s/beyond"].goals
    assert rows["s/beyond"].result(goal) == (1.25, False)
    (goal,) = rows["s/restarts"].goals
    assert rows["s/restarts"].result(goal) == (0, True)
    assert rows["s/time"].note == "Round 2, wait4x, not measured: never Ready."
    assert rows["s/writes/kubelet"].samples[GATE] == [10, 10]
    assert rows["s/queries"].samples[WAIT4X] == [0]
    assert "s/gates-cpu" in rows
    assert rows["s/gates-cpu"].samples == {}


def test_airflow_differs_only_in_its_init_containers() -> None:
    """In the chart's variant, all of Airflow's pods except the migration run the chart's command
    first."""
    ours = objects("airflow")
    theirs = airflow.as_in_the_chart(ours)
    waiting = {}
    for our, their in zip(ours, theirs, strict=True):
        (pod_spec(our) or {}).pop("initContainers", None)
        for container in (pod_spec(their) or {}).pop("initContainers", ()):
            waiting[their["metadata"]["name"]] = tuple(container["args"])
        assert our == their
    names = ("api-server", "dag-processor", "scheduler", "worker")
    assert waiting == dict.fromkeys(names, airflow.WAIT)


def test_airflow_has_the_same_version_everywhere() -> None:
    """The benchmark runs the version of Airflow that the example names."""
    (version,) = re.findall(r"^apache-airflow-core==(\S+)", REQUIREMENTS.read_text(), re.MULTILINE)
    job = workload(objects("airflow"), f"migrate-{version.replace('.', '-')}")
    assert job["spec"]["template"]["spec"]["containers"][0]["image"] == f"apache/airflow:{version}"
    assert IMAGES["apache/airflow"] == f"{REGISTRY}/{NAME}"
    assert NAME.endswith(f":{version}")


def test_disturbed_runs_are_repeated() -> None:
    """If other programs use a lot of CPU time during a run, the benchmark repeats the run at most
    twice.

    If all three runs are disturbed, the last one counts.
    """
    for shares, counts in (([2.0], 2.0), ([50.0, 3.0], 3.0), ([50.0, 40.0, 60.0], 60.0)):
        left = iter(shares)
        assert undisturbed(left.__next__, float) == counts
        assert list(left) == []


@pytest.mark.parametrize("is_v2", [False, True])
def test_sampler_keeps_the_last_figures(
    is_v2: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The sampler keeps the last figures of a container that has ended.

    It has no figures for a container that it has never seen.
    """
    monkeypatch.setattr(cgroups, "ROOT", tmp_path)
    monkeypatch.setattr(cgroups, "IS_V2", is_v2)
    if is_v2:
        cpu = "{}/cpu.stat"
        files = {cpu: "usage_usec 25000\nuser_usec 20000\n", "{}/memory.peak": "4096\n"}
    else:
        cpu = "cpuacct/{}/cpuacct.usage"
        files = {cpu: "25000000\n", "memory/{}/memory.max_usage_in_bytes": "4096\n"}
    for kind in ("", "besteffort"):
        for name in ("gate", "app"):
            group = Path("cluster/node-1/kubepods", kind, f"pod{kind}", kind + name)
            for pattern, text in files.items():
                file = tmp_path / pattern.format(group)
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(text)
    sampler = Sampler("cluster")
    sampler.look()
    (tmp_path / cpu.format("cluster/node-1/kubepods/pod/gate")).unlink()
    sampler.look()
    assert sampler.used(["gate", "besteffortgate", "never"]) == [Used(0.025, 4096)] * 2
