"""Tests of the benchmark on a cluster: its measurements, its calculations and the pages with its
results."""

from __future__ import annotations

import json
import re
import socket
import struct
import subprocess
from array import array
from collections import Counter
from pathlib import Path
from typing import Any

import pytest
import yaml

from bench import docs_tables
from bench.__main__ import PAGES as LOCAL
from bench.cluster import PAGES, airflow, fleet, meters, outcome, stories
from bench.cluster.account import undisturbed
from bench.cluster.gates import Sampler, Used
from bench.cluster.meters import Audit, Written
from bench.cluster.watch import Pods
from bench.cluster.ways import WAYS, is_gate, pod_spec, rewritten, ungated
from bench.cluster.wire import Capture, max_within, question, route
from bench.launch import Failed, Run
from bench.pages import OUTPUT, Pages
from bench.rivals import GATE, GETADDRINFO, NSLOOKUP, WAIT4X
from tests.bed.fixtures import Enter
from tests.bed.world import World
from tests.cluster.bed import EXAMPLES, IMAGES
from tools.cluster.addons import COREFILE
from tools.cluster.airflow import NAME, REQUIREMENTS
from tools.cluster.images import REGISTRY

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
    assert pods.fallen == {"mysql-1"}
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
    """Each way to run an example keeps, removes or replaces the gates, and changes nothing else."""
    given = objects(story)
    gated = {
        resource["metadata"]["name"] for resource in given if any(map(is_gate, inits(resource)))
    }
    assert gated
    for way in WAYS:
        for before, after in zip(given, rewritten(given, way), strict=True):
            kept = [container for container in inits(before) if not is_gate(container)]
            assert [container for container in inits(after) if not is_gate(container)] == kept
            gates = [container for container in inits(after) if is_gate(container)]
            if way == GATE:
                assert after == before
            elif before["metadata"]["name"] in gated and pod_spec(before) and way != "no gates":
                assert gates
                assert all(way.split()[0] in gate["image"] for gate in gates)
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
    assert loop["args"] == [
        f"{name}.namespace.svc" for name in ("mysql-0.mysql", "mysql-1.mysql", "mysql-read")
    ]
    orders = workload(rewritten(objects("mysql"), WAIT4X), "orders")
    (first,) = inits(orders)
    hosts = ("mysql-0.mysql", "mysql-1.mysql", "mysql-read")
    logins = [f"app:$(MYSQL_PWD)@tcp({host}.namespace.svc:3306)/shop" for host in hosts]
    assert first["args"] == ["mysql", *logins, "--timeout", "0"]
    assert [variable["name"] for variable in first["env"]] == ["MYSQL_PWD"]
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
    lines = outcome.summary({"s": list(rows.values())})
    assert ["s", GATE, "0", "17 s", "10"] in lines
    assert ["s", NSLOOKUP, *["not measured"] * 3] in lines


def frame(name: str, server: str, *, port: int = 53, reply: bool = False) -> bytes:
    """Return an Ethernet frame that contains a DNS query (RFC 1035) over UDP and IPv4."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    flags = 0x8180 if reply else 0x0100
    message = struct.pack("!6H", 7, flags, 1, 0, 0, 0) + labels + b"\0\0\1\0\1"
    udp = struct.pack("!4H", 40000, port, 8 + len(message), 0) + message
    addresses = socket.inet_aton("10.78.1.1") + socket.inet_aton(server)
    header = struct.pack("!BBHHHBBH", 0x45, 0, 20 + len(udp), 0, 0, 64, 17, 0)
    return bytes(12) + b"\x08\x00" + header + addresses + udp


def test_airflow_differs_only_in_its_init_containers() -> None:
    """In the chart's way, all of Airflow's pods except the migration run the chart's command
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


def test_dns_queries_are_recognised() -> None:
    """`question` returns the name in a DNS query to the given server.

    For replies, and for packets to other ports or servers, it returns an empty string. An
    incomplete packet does not raise an exception.
    """
    server = socket.inet_aton("10.78.1.2")
    good = frame("Gate-7.fleet.x", "10.78.1.2")
    assert question(good, server) == "gate-7.fleet.x"
    assert question(frame("gate-7.fleet.x", "10.77.0.53"), server) == ""
    assert question(frame("gate-7.fleet.x", "10.78.1.2", port=5353), server) == ""
    assert question(frame("gate-7.fleet.x", "10.78.1.2", reply=True), server) == ""
    for size in range(len(good)):
        question(good[:size], server)


@pytest.mark.system
def test_dns_queries_are_captured(enter: Enter) -> None:
    """The capture groups the times of DNS queries by the first label of the name.

    It records each query only once.
    """
    world = enter(World("10.78.1.2"))
    network = f"/run/netns/{world.name}"
    with Capture(network, "lo", "10.78.1.2") as capture:
        client = world.socket(socket.AF_INET, socket.SOCK_DGRAM)
        for name in ("gate-0.a.b", "gate-1.a.b", "gate-0.c"):
            client.sendto(frame(name, "10.78.1.2")[42:], ("10.78.1.2", 53))
        client.close()
        while sum(map(len, list(capture.times.values()))) < 3:
            pass
        assert capture.lost() == 0
    assert {label: len(times) for label, times in capture.times.items()} == {
        "gate-0": 2,
        "gate-1": 1,
    }
    first, second = capture.times["gate-0"]
    assert first < capture.times["gate-1"][0] < second


@pytest.mark.system
def test_interface_to_a_server_is_found(enter: Enter) -> None:
    """`route` returns the interface of the most specific route to a server.

    If there is no route, it raises an error.
    """
    world = enter(World("10.78.1.2"))
    network = f"/run/netns/{world.name}"
    with pytest.raises(Failed, match="no route"):
        route(network, "10.78.1.9")
    lines = ["link add cable type veth", "link set cable up"]
    lines += ["route add 10.78.0.0/16 dev lo", "route add 10.78.1.0/24 dev cable"]
    batch = ["ip", "-netns", world.name, "-batch", "-"]
    subprocess.run(batch, input="\n".join(lines), text=True, check=True)
    assert route(network, "10.78.1.9") == "cable"
    assert route(network, "10.78.2.9") == "lo"


@pytest.mark.parametrize(
    ("times", "max_count"),
    [([], 0), ([1.0], 1), ([1.0, 1.0251], 1), ([1.0, 1.024], 2), ([1.0, 1.02, 1.04, 1.044], 3)],
)
def test_queries_within_25_ms_are_counted(times: list[float], max_count: int) -> None:
    """`max_within` returns the largest number of queries in any period of 25 ms."""
    assert max_within(array("d", times), 0.025) == max_count


def run(ended: float, cpu: float = 0.5, peak: int = 8 << 20) -> Run:
    finished = Run(["gate"])
    finished.ended, finished.cpu, finished.peak = ended, cpu, peak
    return finished


def test_a_fleet_is_summed_up() -> None:
    """The summary of a fleet shows how many DNS queries its gates sent, and how soon they opened.

    It includes the number of queries in the busiest second. It also includes the time until half of
    the gates had opened, and the time until all of them had opened.
    """
    times = [[1.0, 1.01, 5.0, 99.0], [1.5, 9.0, 9.3]]
    runs = [run(100.25), run(103.0, peak=9 << 20)]
    found = fleet.figures(times, runs, until=98.0, known=100.0)
    assert found["seen"] == 3
    assert found["busiest"] == 3
    assert found["together"] == 2
    assert (found["half"], found["last"]) == (1.625, 3.0)
    assert (found["cpu"], found["peak"]) == (1.0, 9.0)


def test_goals_and_a_thousand_gates() -> None:
    """The goals compare the gate with the `nslookup` and `getaddrinfo` loops.

    The figures for a thousand gates are calculated from smaller runs, and marked as computed.
    """
    keys = (
        "each",
        "seen",
        "together",
        "rate",
        "busiest",
        "coredns",
        "busy",
        "others",
        "half",
        "last",
        "cpu",
        "peak",
        "lost",
    )
    found = {rival: dict.fromkeys(keys, 100.0) for rival in (GATE, NSLOOKUP, GETADDRINFO)}
    found[GATE] |= {"each": 80.0, "seen": 20.0, "together": 1.0, "rate": 4.0, "lost": 0.0}
    found[NSLOOKUP]["lost"] = 3.0
    found[GETADDRINFO]["lost"] = 0.0
    both = {"few": found, "many": found}
    rows = {row.key: row for row in fleet.rows("f", both, [], 20, 200, 300, goals=True)}
    for key, met in (("few-seen", [True, True]), ("many-each", [True, False])):
        verdicts = rows[f"f/{key}"].verdicts()
        assert [verdict.endswith("; met") for verdict in verdicts] == met
    assert rows["f/few-seen"].note.partition("\n\n")[2] == "\n\n".join(
        ["nslookup loop: the capture missed 3 packets."] * 2
    )
    (spacing,) = rows["f/many-together"].verdicts()
    assert spacing.endswith("; met")
    computed = rows["f/computed-rate"]
    assert computed.samples[GATE] == [20.0]
    assert "computed" in computed.title
    assert "5 times" in computed.note
    quick = fleet.rows("f", both, [], 5, 40, 20, goals=False)
    assert not any(row.goals for row in quick if not row.key.endswith("together"))


def test_disturbed_runs_are_repeated() -> None:
    """If other programs use a lot of CPU time during a run, the benchmark repeats the run at most
    twice.

    If all three runs are disturbed, the last one counts.
    """
    for shares, counts in (([2.0], 2.0), ([50.0, 3.0], 3.0), ([50.0, 40.0, 60.0], 60.0)):
        left = iter(shares)
        assert undisturbed(left.__next__, float) == counts
        assert list(left) == []


def test_corefiles_differ_in_one_line() -> None:
    """The two CoreDNS configurations differ in only one line.

    This line stops CoreDNS from caching that a name in the cluster's zone does not exist.
    """
    cached = fleet.CACHED.splitlines()
    assert [line for line in COREFILE.splitlines() if line not in cached] == [
        "       disable denial cluster.local"
    ]


def test_sampler_keeps_the_last_figures(tmp_path: Path) -> None:
    """The sampler keeps the last figures of a container that has ended.

    It has no figures for a container that it has never seen.
    """
    for kind in ("", "besteffort"):
        for name in ("gate", "app"):
            where = Path("cluster/node-1/kubepods", kind, f"pod{kind}", kind + name)
            for hierarchy, file, value in (
                ("cpuacct", "cpuacct.usage", 25_000_000),
                ("memory", "memory.max_usage_in_bytes", 4096),
            ):
                (tmp_path / hierarchy / where).mkdir(parents=True, exist_ok=True)
                (tmp_path / hierarchy / where / file).write_text(f"{value}\n")
    sampler = Sampler(tmp_path, "cluster")
    sampler.look()
    gone = tmp_path / "cpuacct/cluster/node-1/kubepods/pod/gate"
    (gone / "cpuacct.usage").unlink()
    sampler.look()
    assert sampler.used(["gate", "besteffortgate", "never"]) == [Used(0.025, 4096)] * 2


@pytest.mark.parametrize("pages", [LOCAL, PAGES], ids=lambda pages: pages.stem)
def test_pages_match_their_samples(pages: Pages, tmp_path: Path) -> None:
    """The tables and charts in docs/benchmarks match the samples in that folder's JSON files."""
    machine, sections = pages.read(OUTPUT)
    assert sections
    pages.write(tmp_path, machine, sections)
    for made in tmp_path.iterdir():
        assert made.read_text() == (OUTPUT / made.name).read_text(), made.name


def test_stories_table_matches_the_samples() -> None:
    """The table in docs/stories.md shows the medians of the samples in cluster.json."""
    data = json.loads((OUTPUT / "cluster.json").read_text())["sections"]
    table = docs_tables.ended(OUTPUT.parent)
    assert table in (OUTPUT.parent / "stories.md").read_text()
    for story in ("mysql", "hdfs"):
        rows = {row["key"]: row for row in data[story]["rows"]}
        for way in rows[f"{story}/restarts"]["samples"]:
            assert f"| {story} | {way} |" in table
