"""When do `precheck rollout` and its competitors end, and are they right?

All releases run side by side, and begin a few seconds apart. A command that only follows a release
shares it with others. Helm and nelm deploy it themselves, so each gets a new cluster.
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from bench.competitors import Programs
from bench.results import Goal, Row
from harness.cluster.asking import User
from harness.cluster.helpers import Cluster, Namespace
from harness.cluster.releases import BROKEN, HEALTHY, HEALTHY_BLIND, IDLE, Release
from harness.process import CLI

from .deployers import Deployer, End
from .environment import running_cluster

OURS, SHORT_GRACE, KUBECTL = "precheck rollout", "precheck rollout --grace 20s", "kubectl"
DEADLINE = "kubectl, deadline 60 s"
STAGGER_SECONDS = 5
EARLY_SECONDS = 150
# Helm's default. The slowest healthy release needs four minutes.
TIMEOUT_SECONDS = 300
# The commands for a release, by their names in the table.
Commands = dict[str, Callable[[], End]]
Round = Callable[[Namespace, Release, Deployer], Commands]


def followers(namespace: Namespace, release: Release, deployer: Deployer) -> Commands:
    """Apply the release as it is, and return the commands that follow it."""
    user = User.viewer(namespace, everywhere=False)
    namespace.apply(*release.objects)
    return {
        OURS: partial(follow, user, release),
        SHORT_GRACE: partial(follow, user, release, "--grace=20s"),
        KUBECTL: deployer.kubectl,
    }


def helm(_namespace: Namespace, _release: Release, deployer: Deployer) -> Commands:
    """Return Helm, and a kubectl that follows the same objects."""
    return {
        DEADLINE: partial(deployer.kubectl, follows_helm=True),
        "Helm 4, deadline 60 s": deployer.helm,
    }


def nelm(_namespace: Namespace, _release: Release, deployer: Deployer) -> Commands:
    """Return werf's nelm."""
    return {"nelm": deployer.nelm}


def measure(_programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Yield the times and the verdicts. A quick run has only every fourth release."""
    step = 4 if quick else 1
    groups = {"broken": BROKEN[::step], "blind": HEALTHY_BLIND[::step], "healthy": HEALTHY[::step]}
    releases = [release for group in groups.values() for release in group]
    ends: dict[str, dict[str, End]] = {}
    requests, cpu_time = 0, 0.0
    for commands in (followers, helm, nelm):
        with running_cluster() as cluster, ThreadPoolExecutor(len(releases)) as pool:
            trials = {}
            for release in releases:
                trials[release.name] = pool.submit(trial, cluster, release, commands)
                time.sleep(STAGGER_SECONDS)
            for title, future in trials.items():
                for name, end in future.result().items():
                    ends.setdefault(name, {})[title] = end
            if commands is followers:
                requests, cpu_time = idle_minute(cluster)

    def samples(group: str, figure: Callable[[End], float]) -> dict[str, list[float]]:
        return {name: [figure(ends[name][item.name]) for item in groups[group]] for name in ends}

    none = Goal(0, figure="max")
    # A command that accepts a broken release never stops it.
    times = samples("broken", lambda end: end.seconds if end.has_failed else TIMEOUT_SECONDS)
    yield Row("rollout/stop", "s", times, Goal(0.5, DEADLINE))
    late = {name: [time > EARLY_SECONDS for time in own] for name, own in times.items()}
    yield Row("rollout/late", "releases", late, Goal(0.2, figure="mean"))
    yield Row("rollout/unnamed", "releases", samples("broken", lambda e: not e.names_cause), none)
    for group in ("healthy", "blind"):
        yield Row(f"rollout/{group}", "releases", samples(group, lambda e: e.has_failed), none)
    probed = (item.name for item in releases if item.has_probes and not item.kinds)
    pairs = ((ends[OURS][title], ends[KUBECTL][title]) for title in probed)
    lags = [ours.seconds - theirs.seconds for ours, theirs in pairs if not ours.has_failed]
    yield Row("rollout/lag", "s", {OURS: lags}, Goal(3))
    yield Row("rollout/requests", "requests", {OURS: [requests]}, Goal(60))
    yield Row("rollout/cpu", "s", {OURS: [cpu_time]}, Goal(3))


def trial(cluster: Cluster, release: Release, commands: Round) -> dict[str, End]:
    """Run the commands for a release at the same time, and make its later changes."""
    with (
        Namespace(cluster, "release") as namespace,
        tempfile.TemporaryDirectory() as folder,
        ThreadPoolExecutor() as pool,
    ):
        if release.before:
            namespace.apply(*release.before)
            time.sleep(release.head_start)
        deployer = Deployer(namespace, release, Path(folder), TIMEOUT_SECONDS)
        chosen = commands(namespace, release, deployer)
        began = time.monotonic()
        runs = {name: pool.submit(command) for name, command in chosen.items()}
        for seconds, change in sorted(release.later.items()):
            time.sleep(max(began + seconds - time.monotonic(), 0))
            change(namespace)
        return {name: run.result() for name, run in runs.items()}


def follow(user: User, release: Release, *options: str) -> End:
    """Run `precheck rollout`. Show its log."""
    began = time.monotonic()
    with start(user, release, f"--timeout={TIMEOUT_SECONDS}s", *options) as process:
        output, log = process.communicate()
    seconds = time.monotonic() - began
    causes = (json.loads(output or "{}").get("why") or {}).get("causes", ())
    kinds = frozenset(cause["kind"] for cause in causes)
    roots = frozenset(name for cause in causes for name in cause["objects"])
    end = End(seconds, process.returncode != 0, (kinds, roots) == (release.kinds, release.roots))
    print(f"{release.name}: precheck {options}: {end}\n{log}", file=sys.stderr, flush=True)
    return end


def start(user: User, release: Release, *options: str) -> subprocess.Popen[str]:
    """Start `precheck rollout` for the workloads of a release."""
    command = user.cluster.inside(*CLI, "rollout", *release.names, "--output=json", *options)
    pipe = subprocess.PIPE
    return subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True, env=user.variables)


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
