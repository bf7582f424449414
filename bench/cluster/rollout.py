"""When do `precheck rollout` and `kubectl rollout status` end, and are they right?

Both follow the same release at the same time, with a timeout of ten minutes. All releases run side
by side, and begin a few seconds apart.
"""

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from bench.competitors import Programs
from bench.results import Goal, Row
from harness.cluster.asking import User
from harness.cluster.helpers import Cluster, Namespace
from harness.cluster.releases import BROKEN, HEALTHY, HEALTHY_BLIND, IDLE, Release
from harness.process import CLI

from .environment import running_cluster

OURS, KUBECTL = "precheck rollout", "kubectl rollout status"
STAGGER_SECONDS = 6
EARLY_SECONDS = 150


class End(NamedTuple):
    """How a command has ended. `names_cause` is True if it has named exactly the right causes."""

    seconds: float
    has_failed: bool
    names_cause: bool = False


def measure(_programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Yield the times and the verdicts. A quick run has a timeout of four minutes."""
    releases = (*BROKEN, *HEALTHY_BLIND, *HEALTHY)
    with running_cluster() as cluster, ThreadPoolExecutor(len(releases)) as pool:
        trials = []
        for release in releases:
            trials.append(pool.submit(trial, cluster, release, 240 if quick else 600))
            time.sleep(STAGGER_SECONDS)
        ends = {release.name: t.result() for release, t in zip(releases, trials, strict=True)}
        requests, cpu_time = idle_minute(cluster)

    def samples(chosen: tuple[Release, ...]) -> dict[str, list[End]]:
        return {name: [ends[item.name][name] for item in chosen] for name in (OURS, KUBECTL)}

    broken = samples(BROKEN).items()
    times = {name: [end.seconds for end in own] for name, own in broken}
    yield Row("rollout/stop", "s", times, Goal(0.5, KUBECTL))
    late = {name: [float(time > EARLY_SECONDS) for time in own] for name, own in times.items()}
    yield Row("rollout/late", "releases", late, Goal(0.2, figure="mean"))
    unnamed = {name: [float(not end.names_cause) for end in own] for name, own in broken}
    none = Goal(0, figure="max")
    yield Row("rollout/unnamed", "releases", unnamed, none)
    for key, chosen in (("healthy", HEALTHY), ("blind", HEALTHY_BLIND)):
        failed = {name: [float(e.has_failed) for e in own] for name, own in samples(chosen).items()}
        yield Row(f"rollout/{key}", "releases", failed, none)
    probed = (ends[item.name] for item in (*HEALTHY, *HEALTHY_BLIND) if item.has_probes)
    lags = [end[OURS].seconds - end[KUBECTL].seconds for end in probed if not end[OURS].has_failed]
    yield Row("rollout/lag", "s", {OURS: lags}, Goal(3))
    yield Row("rollout/requests", "requests", {OURS: [requests]}, Goal(60))
    yield Row("rollout/cpu", "s", {OURS: [cpu_time]}, Goal(3))


def trial(cluster: Cluster, release: Release, timeout: int) -> dict[str, End]:
    """Apply a release, and follow it with both commands."""
    with Namespace(cluster, "release") as namespace, ThreadPoolExecutor(2) as pool:
        user = User.viewer(namespace, everywhere=False)
        if release.before:
            namespace.apply(*release.before)
            time.sleep(release.head_start)
        namespace.apply(*release.objects)
        began = time.monotonic()
        ours = pool.submit(follow, user, release, timeout)
        theirs = pool.submit(follow_with_kubectl, namespace, release, timeout)
        for seconds, change in sorted(release.later.items()):
            time.sleep(max(began + seconds - time.monotonic(), 0))
            change(namespace)
        return {OURS: ours.result(), KUBECTL: theirs.result()}


def follow(user: User, release: Release, timeout: int) -> End:
    """Run `precheck rollout`. Show its log."""
    began = time.monotonic()
    with start(user, release, f"--timeout={timeout}s") as process:
        output, log = process.communicate()
    seconds = time.monotonic() - began
    causes = (json.loads(output or "{}").get("why") or {}).get("causes", ())
    kinds = frozenset(cause["kind"] for cause in causes)
    roots = frozenset(name for cause in causes for name in cause["objects"])
    end = End(seconds, process.returncode != 0, (kinds, roots) == (release.kinds, release.roots))
    print(f"{release.name}: {end}\n{log}", file=sys.stderr, flush=True)
    return end


def start(user: User, release: Release, *options: str) -> subprocess.Popen[str]:
    """Start `precheck rollout` for the workloads of a release."""
    names = (f"{item['kind']}/{item['metadata']['name']}" for item in release.workloads)
    command = user.cluster.inside(*CLI, "rollout", *names, "--output=json", *options)
    pipe = subprocess.PIPE
    return subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True, env=user.variables)


def follow_with_kubectl(namespace: Namespace, release: Release, timeout: int) -> End:
    """Wait for one workload after the other, as a script would. The Jobs come first."""
    began = time.monotonic()
    try:
        for item in sorted(release.workloads, key=lambda item: item["kind"] != "Job"):
            name = f"{item['kind']}/{item['metadata']['name']}"
            verb = (
                ("wait", "--for=condition=Complete")
                if item["kind"] == "Job"
                else ("rollout", "status")
            )
            left = max(began + timeout - time.monotonic(), 1)
            namespace.kubectl(*verb, name, f"--timeout={left:.0f}s")
    except AssertionError:
        return End(time.monotonic() - began, has_failed=True)
    return End(time.monotonic() - began, has_failed=False)


def idle_minute(cluster: Cluster) -> tuple[int, float]:
    """Return the requests and the CPU time, with kubectl's, of a minute without changes."""
    with Namespace(cluster, "idle") as namespace:
        user = User.viewer(namespace, everywhere=False)
        namespace.apply(*IDLE.objects)
        with start(user, IDLE) as process:

            def totals() -> tuple[int, float]:
                events = cluster.audit(f":{namespace.name}:viewer")
                return len({event["auditID"] for event in events}), cpu_time_of(process.pid)

            time.sleep(30)
            before = totals()
            time.sleep(60)
            after = totals()
            process.terminate()
    return after[0] - before[0], after[1] - before[1]


def cpu_time_of(pid: int) -> float:
    """Return the seconds that a process and its running children have used."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    own = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
    return own + sum(cpu_time_of(int(child)) for child in children)
