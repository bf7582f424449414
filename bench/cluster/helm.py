"""What does `precheck rollout -- helm upgrade` add to Helm 4's `--rollback-on-failure`?

Each upgrade runs once with and once without it, in namespaces of their own, with Helm's default
timeout. Alone, Helm gets a progress deadline of a minute. The broken upgrades run side by side. The
healthy ones take turns, so that no load delays them.
"""

import json
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from bench.competitors import Programs
from bench.launch import Failed
from bench.results import Goal, Row
from harness.cluster.charts import BROKEN, Done, Pipeline, shop, with_deadline
from harness.cluster.helpers import Cluster, Namespace, Object

from .environment import running_cluster
from .rollout import EARLY_SECONDS

OURS, HELM = "precheck rollout -- helm", "helm --rollback-on-failure"
STAGGER_SECONDS = 4


def measure(_programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Yield the times and the verdicts. A quick run has fewer healthy upgrades."""
    with running_cluster() as cluster, ThreadPoolExecutor(2 * len(BROKEN)) as pool:
        with installed(cluster) as pipeline:
            pairs = [
                [
                    upgrade(pipeline, shop(2 * turn + own), name)
                    for own, name in enumerate((OURS, HELM))
                ]
                for turn in range(1, 4 if quick else 12)
            ]
        trials: dict[str, list[Future[Done]]] = {}
        for objects, _ in BROKEN.values():
            for name in (OURS, HELM):
                trials.setdefault(name, []).append(pool.submit(trial, cluster, objects, name))
                time.sleep(STAGGER_SECONDS)
        ends = {name: [future.result() for future in own] for name, own in trials.items()}

    kinds = [kind for _, kind in BROKEN.values()]
    # Helm accepts one of the broken upgrades, which then has no time to compare.
    noticed = [at for at, end in enumerate(ends[HELM]) if end.status]
    times = {name: [own[at].seconds for at in noticed] for name, own in ends.items()}
    none = Goal(0, figure="max")
    yield Row("helm/stop", "s", times, Goal(0.5, HELM))
    late = {
        name: [not end.status or end.seconds > EARLY_SECONDS for end in own]
        for name, own in ends.items()
    }
    yield Row("helm/late", "upgrades", late, none)
    accepted = {name: [float(not end.status) for end in own] for name, own in ends.items()}
    yield Row("helm/accepted", "upgrades", accepted, none)
    unnamed = [float(causes(end) != [kind]) for end, kind in zip(ends[OURS], kinds, strict=True)]
    yield Row("helm/unnamed", "upgrades", {OURS: unnamed}, none)
    if any(end.status for pair in pairs for end in pair):
        raise Failed("a healthy upgrade has failed")
    yield Row("helm/lag", "s", {OURS: [a.seconds - b.seconds for a, b in pairs]}, Goal(3))


@contextmanager
def installed(cluster: Cluster) -> Iterator[Pipeline]:
    """Yield a pipeline whose first version is up."""
    with Namespace(cluster, "helm") as namespace, tempfile.TemporaryDirectory() as folder:
        pipeline = Pipeline(namespace, Path(folder, "chart"))
        if pipeline.run(pipeline.upgrade(shop(1))).status:
            raise Failed("the first version has failed")
        yield pipeline


def trial(cluster: Cluster, objects: list[Object], name: str) -> Done:
    """Install the first version, and upgrade it."""
    with installed(cluster) as pipeline:
        return upgrade(pipeline, objects, name)


def upgrade(pipeline: Pipeline, objects: list[Object], name: str) -> Done:
    """Run one of the two commands. Show its log."""
    if name == OURS:
        done = pipeline.run(pipeline.followed(objects, "--output=json"))
    else:
        done = pipeline.run(pipeline.upgrade(with_deadline(objects)))
    print(
        f"{name}: status {done.status} after {done.seconds:.1f} s\n{done.stderr}", file=sys.stderr
    )
    return done


def causes(done: Done) -> list[str]:
    """Return the kinds of the causes in our result."""
    return [cause["kind"] for cause in (json.loads(done.stdout)["why"] or {}).get("causes", ())]
