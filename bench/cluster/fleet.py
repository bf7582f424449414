"""Measures the load on CoreDNS from a fleet of gates that wait five minutes for their names.

Each gate is a process in the network of the first node, with a pod's `/etc/resolv.conf`. It waits
for its own name in a headless Service of another namespace. One EndpointSlice publishes all names
at once. CoreDNS restarts before each kind of gate, so that its cache is empty.
"""

from __future__ import annotations

import contextlib
import json
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from statistics import median

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode

from bench import pages
from bench.launch import Failed, Launcher, Run
from bench.results import MEBI, Goal, Row
from bench.rivals import GATE, GETADDRINFO, NAME, NSLOOKUP, Field
from tests.bed.world import Etc, inside, resolv_conf
from tests.cluster.bed import Cluster, Namespace, until
from tools.cluster.addons import COREFILE
from tools.cluster.settings import DNS_SERVICE

from . import meters
from .account import account, quiet, undisturbed
from .place import Network, answers, running_cluster
from .wire import Capture, max_within, route

RIVALS = (GATE, NSLOOKUP, GETADDRINFO)
ZONE = "svc.cluster.local"
# The resolv.conf that the kubelet writes for a pod in the namespace `shop`.
POD = resolv_conf(DNS_SERVICE, search=[f"shop.{ZONE}", ZONE, "cluster.local"], options="ndots:5")
SERVICE = "fleet"
# The number of extra names that `Probe` queries. It uses each only once, because CoreDNS may
# remember that a name was missing.
PROBES = 400
WINDOW_SECONDS = 0.025
TIMEOUT_SECONDS = 120.0
PROJECTED_GATES = 1000
Figures = dict[str, float]

CACHED = COREFILE.replace("       disable denial cluster.local\n", "")
assert CACHED != COREFILE


def uncached(field: Field, *, quick: bool) -> Iterator[Row]:
    """Measure the load on a CoreDNS that has kubeadm's configuration."""
    return measured("fleet", COREFILE, field, quick)


def cached(field: Field, *, quick: bool) -> Iterator[Row]:
    """Measure the load on a CoreDNS that remembers for 30 s which names of the cluster are
    missing."""
    return measured("fleet-cached", CACHED, field, quick)


def measured(measure: str, corefile: str, field: Field, quick: bool) -> Iterator[Row]:
    """Measure a few gates of all kinds together, then a fleet of each kind.

    If a run fails, a note in the results gives the reason.
    """
    few, many, seconds = (5, 40, 20.0) if quick else (20, 200, 300.0)
    found: dict[str, dict[str, Figures]] = {"few": {}, "many": {}}
    failed: list[str] = []
    with running_cluster() as cluster:
        for size, count, kinds in (
            ("few", few, RIVALS),
            *(("many", many, (rival,)) for rival in RIVALS),
        ):
            text = f"{count} of each {' and '.join(kinds)}"
            try:
                some = undisturbed(
                    partial(waited, cluster, field, kinds, corefile, count, seconds),
                    lambda some: next(iter(some.values()))["others"],
                )
            except (Failed, AssertionError, OSError) as error:
                summary = f"not measured: {' '.join(str(error).split())[:400]}"
                failed.append(f"{text}, {summary}")
            else:
                found[size] |= some
                summary = (
                    ", ".join(f"{measured['seen']:.0f}" for measured in some.values())
                    + " queries a gate"
                )
                summary += f", {some[kinds[0]]['others']:.0f}% of the CPU used by other programs"
            print(f"  {measure}, {text}: {summary}", file=sys.stderr, flush=True)
    yield from rows(measure, found, failed, few, many, seconds, goals=not quick)


def waited(
    cluster: Cluster,
    field: Field,
    kinds: Sequence[str],
    corefile: str,
    count: int,
    seconds: float,
) -> dict[str, Figures]:
    """Let `count` gates of each kind wait for `seconds`, then publish their names.

    The figures for CoreDNS and for the machine cover all kinds together.
    """
    for rival in kinds:
        if rival not in field.rivals:
            raise Failed(field.missing.get(rival, f"{rival} is not available"))
    network = Network(cluster.first)
    server = renewed(cluster, network, corefile)
    namespace = Namespace(cluster, "fleet")
    namespace.create()
    quiet()
    try:
        with (
            Etc(POD) as etc,
            Launcher(network, etc) as launcher,
            Capture(network.file, route(network.file, server), server) as capture,
        ):
            before, spent = meters.coredns(cluster), account()
            began = time.time()
            runs: dict[str, Run] = {}
            # Start the kinds in turn, so that all have the same conditions.
            for place in range(count):
                for kind, rival in enumerate(kinds):
                    label = f"gate-{kind}-{place}"
                    target = f"{label}.{SERVICE}.{namespace.name}"
                    words = field.rivals[rival].command(NAME, target) or []
                    runs[label] = launcher.start(words)
            for run in runs.values():
                launcher.started(run)
            time.sleep(seconds)
            ended = time.time()
            busy, _ = pages.spent(spent.jiffies)
            others = spent.others()
            after = meters.coredns(cluster)
            for run in runs.values():
                if run.status is not None:
                    raise Failed(f"{' '.join(run.argv)[:80]} ended too early: {launcher.tail()}")
            known = published(namespace, network, list(runs))
            for run in runs.values():
                launcher.good(run, TIMEOUT_SECONDS)
            lost = capture.lost()
        took = ended - began
        whole = {
            "each": _grown("coredns_dns_requests_total", before, after) / len(runs),
            "rate": _grown("coredns_dns_requests_total", before, after) / took,
            "coredns": _grown("process_cpu_seconds_total", before, after) / took * 100,
            "busy": busy * 100,
            "others": others,
            "lost": lost,
        }
        found = {}
        for kind, rival in enumerate(kinds):
            mine = [label for label in runs if label.startswith(f"gate-{kind}-")]
            times = [capture.times.get(label, ()) for label in mine]
            found[rival] = whole | figures(times, [runs[index] for index in mine], ended, known)
        return found
    finally:
        namespace.delete()


def figures(
    times: Sequence[Sequence[float]], runs: Sequence[Run], until: float, known: float
) -> Figures:
    """Compute the figures of one kind of gate.

    `times` contains the times of each gate's queries. Only queries before `until`, when the names
    were published, count. `known` is the time at which CoreDNS first knew the names.
    """
    waiting = [int(at) for sent in times for at in sent if at < until]
    late = [run.ended - known for run in runs]
    return {
        "seen": len(waiting) / len(runs),
        "busiest": max(Counter(waiting).values(), default=0),
        "together": max((max_within(sent, WINDOW_SECONDS) for sent in times), default=0),
        "last": max(late),
        "half": median(late),
        "cpu": sum(run.cpu for run in runs),
        "peak": max(run.peak for run in runs) * MEBI,
    }


def _grown(name: str, before: str, after: str) -> float:
    return meters.metric(after, name) - meters.metric(before, name)


def renewed(cluster: Cluster, network: Network, corefile: str) -> str:
    """Restart CoreDNS with this Corefile and return the address of its pod."""
    system = ("-n", meters.SYSTEM)
    patch = json.dumps({"data": {"Corefile": corefile}})
    cluster.kubectl(*system, "patch", "configmap", "coredns", "-p", patch)
    cluster.kubectl(*system, "rollout", "restart", "deployment/coredns")
    cluster.kubectl(*system, "rollout", "status", "deployment/coredns", "--timeout=60s")
    listed = (*system, "get", "pods", "-l=k8s-app=kube-dns", "-o=name")
    until(lambda: len(cluster.kubectl(*listed).split()) == 1, "the end of the old CoreDNS")
    until(lambda: answers(network, DNS_SERVICE), "CoreDNS")
    address: str = meters.coredns_pod(cluster)["status"]["podIP"]
    return address


def published(namespace: Namespace, network: Network, labels: Sequence[str]) -> float:
    """Publish names with these labels.

    Return the `monotonic()` time at which CoreDNS first knew them.
    """
    names = [*labels, *(f"probe-{place}" for place in range(PROBES))]
    endpoints = [
        {
            "hostname": name,
            "addresses": [f"10.79.{place >> 8}.{place & 255}"],
            "conditions": {"ready": True},
        }
        for place, name in enumerate(names)
    ]
    service = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": SERVICE},
        "spec": {"clusterIP": "None", "ports": [{"port": 80}]},
    }
    published = {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {"name": SERVICE, "labels": {"kubernetes.io/service-name": SERVICE}},
        "addressType": "IPv4",
        "endpoints": endpoints,
        "ports": [{"port": 80}],
    }
    namespace.apply(service)
    suffix = f"{SERVICE}.{namespace.name}.{ZONE}."
    probe = Probe(network, suffix)
    namespace.apply(published)
    return probe.known()


class Probe:
    """Sends CoreDNS a query every few milliseconds, until CoreDNS knows the queried name.

    Each query is for another name of the same Service.
    """

    def __init__(self, network: Network, suffix: str) -> None:
        self._suffix = suffix
        self._at = 0.0
        self._thread = threading.Thread(
            target=lambda: inside(network.file, self._watch), daemon=True
        )
        self._thread.start()

    def known(self) -> float:
        """Return the `monotonic()` time at which the first successful query was sent."""
        self._thread.join(TIMEOUT_SECONDS)
        if not self._at:
            raise Failed("CoreDNS does not know the names")
        return self._at

    def _watch(self) -> None:
        for place in range(PROBES):
            question = dns.message.make_query(f"probe-{place}.{self._suffix}", "A")
            at = time.monotonic()
            with contextlib.suppress(dns.exception.DNSException, OSError):
                if dns.query.udp(question, DNS_SERVICE, 1.0).answer:
                    self._at = at
                    return
            time.sleep(0.01)


def rows(
    measure: str,
    found: dict[str, dict[str, Figures]],
    failed: list[str],
    few: int,
    many: int,
    seconds: float,
    *,
    goals: bool,
) -> Iterator[Row]:
    """Yield the rows with the results of a few gates and of the fleets.

    Then yield rows for a thousand gates, which are computed from these results.
    """
    period = f"{seconds / 60:g} min" if seconds >= 60 else f"{seconds:g} s"
    notes = [f"{failure.rstrip('.')}." for failure in failed]
    notes += [
        f"{rival}: the capture missed {measured['lost']:.0f} packets."
        for some in found.values()
        for rival, measured in some.items()
        if measured["lost"]
    ]
    aims = [Goal(0.85, NSLOOKUP), Goal(0.22, GETADDRINFO)] if goals else []
    apart = Goal(1, subject=GATE, figure="max")
    rate, share = "queries per second", "percent of a CPU"

    def row(size: str, key: str, title: str, unit: str, *aims: Goal, note: str = "") -> Row:
        samples = {rival: [measured[key]] for rival, measured in found[size].items()}
        return Row(f"{measure}/{size}-{key}", title, unit, samples, *aims, note=note)

    asked = f"DNS queries per gate in {period}"
    together = "most DNS queries that one gate sends within 25 ms"
    half = "delay until half of the gates have exited"
    last = "delay until the last gate has exited"
    kinds = f"with {few} gates of each kind at the same time"
    meaning = (
        f"Each column is a kind of gate. All names appear after {period}, and the delays start "
        "then."
    )
    note = "\n\n".join([meaning, *notes])
    yield row("few", "seen", f"{asked}, {kinds}", "queries", *aims, note=note)
    yield row("few", "together", f"{together}, {kinds}", "queries", apart)
    yield row("few", "half", f"{half}, {kinds}", "s")
    yield row("few", "last", f"{last}, {kinds}", "s")
    kind = f"with {many} gates of the same kind"
    yield row("many", "each", f"{asked}, {kind}", "queries", *aims)
    yield row("many", "seen", f"captured {asked}, {kind}", "queries")
    yield row("many", "together", f"{together}, {kind}", "queries", apart)
    yield row("many", "half", f"{half}, {kind}", "s")
    yield row("many", "last", f"{last}, {kind}", "s")
    yield row("many", "rate", f"load on CoreDNS, {kind}", rate)
    yield row("many", "busiest", f"load on CoreDNS in the busiest second, {kind}", rate)
    yield row("many", "coredns", f"CPU use of CoreDNS, {kind}", share)
    yield row("many", "cpu", f"CPU time of all gates, {kind}", "s")
    yield row("many", "peak", f"peak memory of the largest gate, {kind}", "MiB")
    yield row("many", "busy", f"share of the CPU that all programs used, {kind}", "%")
    yield row("many", "others", f"share of the CPU that other programs used, {kind}", "%")
    more = PROJECTED_GATES / many
    for key, title, unit in (
        ("rate", "load on CoreDNS", rate),
        ("busiest", "load on CoreDNS in the busiest second", rate),
        ("coredns", "CPU use of CoreDNS", share),
    ):
        yield Row(
            f"{measure}/computed-{key}",
            f"{title}, computed for 1,000 gates of the same kind",
            unit,
            {rival: [measured[key] * more] for rival, measured in found["many"].items()},
            note=(
                f"We computed the figures for 1,000 gates: {more:g} times the figures for {many} "
                "gates."
            ),
        )
