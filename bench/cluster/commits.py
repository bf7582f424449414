"""Is a pushed commit live? Ask `precheck rollout --revision`, `kubectl wait` and `argocd app wait`.

Our command and the tool's usual one start together, right after the push. The broken commits run
side by side. Fewer healthy ones do, so that no load delays them.
"""

import re
import shlex
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from bench.competitors import Programs
from bench.launch import Failed
from bench.results import Goal, Row
from harness.cluster.commits.cases import BLIND, CASES, text
from harness.cluster.commits.trial import TIMEOUT_SECONDS, Case, Trial, Verdict, begun, verdicts
from harness.cluster.helpers import Cluster
from harness.cluster.workloads import workload
from tools.cluster import argo_cd
from tools.cluster.settings import BIN

from .environment import running_cluster
from .rollout import EARLY_SECONDS

OURS, KUBECTL, ARGO_CD = "precheck rollout", "kubectl wait", "argocd app wait"
STAGGER_SECONDS = 6


def measure(_programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Yield the times and the verdicts. A quick run has only the blind commits."""
    cases = BLIND if quick else CASES | BLIND
    healthy = {name: case for name, case in cases.items() if not case.cause}
    broken = {name: case for name, case in cases.items() if case.cause}
    with running_cluster() as cluster, ThreadPoolExecutor(3) as pool:
        argo_cd.start()
        argo_cd.start_api_server()
        ends = side_by_side(cluster, healthy, 3) | side_by_side(cluster, broken, 15)
        idle = (CASES["flux-helm-chart"], CASES["flux-healthy-with-wait"], CASES["argo-healthy"])
        requests = [n for pair in pool.map(idle_minutes, [cluster] * 3, idle) for n in pair]

    none = Goal(0, figure="max")
    for key, theirs in (("flux", KUBECTL), ("argo-cd", ARGO_CD)):
        own = [name for name, case in cases.items() if case.is_argo_cd == (theirs == ARGO_CD)]
        by_command = {
            command: {name: ends[name][place] for name in own}
            for place, command in enumerate((OURS, theirs))
        }
        early, failed, late = {}, {}, {}
        for command, results in by_command.items():
            good = [end for name, end in results.items() if name in healthy]
            bad = [(broken[name], end) for name, end in results.items() if name in broken]
            early[command] = [float(not end.done.status and not end.was_live) for end in good]
            early[command] += (float(not end.done.status) for _, end in bad)
            failed[command] = [float(bool(end.done.status)) for end in good]
            late[command] = [
                float(end.seconds > EARLY_SECONDS or not names_cause(case, end))
                for case, end in bad
            ]
        yield Row(f"commits/{key}/not-live", "commits", early, none)
        yield Row(f"commits/{key}/failed", "commits", failed, none)
        yield Row(f"commits/{key}/late", "commits", late, Goal(0.2, figure="mean"))
    stops = [ends[name][0].seconds for name in broken]
    yield Row("commits/stop", "s", {OURS: stops}, Goal(EARLY_SECONDS))
    yield Row("commits/lag", "s", {OURS: [ends[name][0].lag for name in healthy]}, Goal(5))
    yield Row("commits/requests", "requests", {OURS: requests}, Goal(60, figure="max"))


def names_cause(case: Case, end: Verdict) -> bool:
    """Return True if a command has failed with the right cause."""
    return end.done.status == 1 and bool(re.search(case.cause, end.done.stdout, re.DOTALL))


def side_by_side(cluster: Cluster, cases: dict[str, Case], count: int) -> dict[str, list[Verdict]]:
    """Return our verdict and the other command's for each case. Show our log."""

    def trial(name: str) -> list[Verdict]:
        with begun(cluster, name, cases[name]) as current:
            ours, theirs = verdicts(current, lambda _: [current.command(), competitor(current)])
        facts = (
            f"status {v.done.status} at {v.seconds:.0f} s, live: {v.was_live}"
            for v in (ours, theirs)
        )
        print(
            f"{name}: {'; '.join(facts)}\n{ours.done.stderr}{ours.done.stdout}",
            file=sys.stderr,
            flush=True,
        )
        return [ours, theirs]

    with ThreadPoolExecutor(count) as pool:
        running = {}
        for name in cases:
            running[name] = pool.submit(trial, name)
            time.sleep(STAGGER_SECONDS)
        return {name: future.result() for name, future in running.items()}


def competitor(trial: Trial) -> list[str]:
    """Return the usual command, with the options that make it strictest."""
    if trial.case.is_argo_cd:
        server = (f"--server={argo_cd.API_SERVER}", "--plaintext", f"--timeout={TIMEOUT_SECONDS}")
        name = trial.root.partition("/")[2]
        return [
            str(BIN / "argocd"),
            "app",
            "wait",
            name,
            "--sync",
            "--health",
            "--operation",
            *server,
        ]
    field = "lastAppliedOriginRevision" if "OCI" in trial.case.bootstrap else "lastAppliedRevision"
    wait = shlex.join(
        ("kubectl", "wait", "-n", trial.home, "--all", f"--timeout={TIMEOUT_SECONDS}s")
    )
    applied = f"{wait} kustomizations --for=jsonpath={{.status.{field}}}=main@sha1:{trial.commit}"
    return ["sh", "-c", f"{applied} && {wait} kustomizations,helmreleases --for=condition=Ready"]


def idle_minutes(cluster: Cluster, case: Case) -> tuple[int, int]:
    """Return the requests in a minute of waiting for the fetch, and in one of waiting for a pod."""
    *_, path = case.after
    unready = {path: text(workload("Deployment", "web"))}
    with begun(cluster, "idle", case) as trial:
        trial.restrict_user()
        trial.push(unready)

        def minute() -> int:
            account = f":{trial.namespace.name}:viewer"
            time.sleep(20)
            before = {event["auditID"] for event in cluster.audit(account)}
            time.sleep(60)
            return len({event["auditID"] for event in cluster.audit(account)} - before)

        with trial.start(trial.command()) as process:
            first = minute()
            trial.notify()
            second = minute()
            if process.poll() is not None:
                raise Failed("the command has ended before the idle minute")
            process.terminate()
    return first, second
