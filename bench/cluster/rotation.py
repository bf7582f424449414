"""The time from the correction of an outdated Secret until its pod is ready.

The kubelet's back-off decides this time, so each pair of pods gets its correction at another moment
of a cycle of restarts. The full measure takes 40 minutes.
"""

import time
from collections.abc import Iterator
from datetime import datetime

import tools.cluster.services
from bench.competitors import GATE, InstalledPrograms
from bench.results import Row
from harness.cluster.helpers import Namespace, ready_since
from harness.cluster.policy import installed
from harness.cluster.rotation import OLD_PASSWORD, PASSWORD, client, secret, start_postgres

from .environment import running_cluster

NO_GATE = "no gate"
TARGETS = {GATE: "env(DATABASE_URL)", NO_GATE: ""}
# The seconds from the start to each correction. After 25 minutes, the back-off has reached its
# limit, and a cycle of the gate takes seven minutes.
EARLY = range(15, 120, 20)
LATE = range(25 * 60, 32 * 60, 70)
CASES = {"early": ("within two minutes", EARLY), "late": ("after 25 to 31 minutes", LATE)}
MAX_DELAY_SECONDS = 600


def measure(_installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Yield a row for early corrections, and one for late ones."""
    cases = {"early": CASES["early"]} if quick else CASES
    moments = [moment for _, some in cases.values() for moment in some]
    with running_cluster() as cluster, Namespace(cluster, "rotation") as namespace:
        cluster.load(tools.cluster.services.archive())
        start_postgres(namespace)
        with installed(namespace):
            corrected = _correct_at(namespace, moments)
            namespace.wait_ready(MAX_DELAY_SECONDS)
        for key, (when, some) in cases.items():
            samples = {
                way: [
                    _ready_at(namespace, _app(way, moment)) - corrected[moment] for moment in some
                ]
                for way in TARGETS
            }
            yield Row(f"rotation/{key}", f"corrected {when}", "s", samples, paired=False)


def _correct_at(namespace: Namespace, moments: list[int]) -> dict[int, float]:
    """Start two pods for each moment, correct their Secret then, and return the actual times."""
    for moment in moments:
        namespace.apply(secret(f"db-{moment}", OLD_PASSWORD))
    namespace.apply(
        *(
            client(_app(way, moment), f"db-{moment}", targets)
            for moment in moments
            for way, targets in TARGETS.items()
        )
    )
    began, corrected = time.monotonic(), {}
    for moment in moments:
        time.sleep(max(0, began + moment - time.monotonic()))
        corrected[moment] = time.time()
        namespace.apply(secret(f"db-{moment}", PASSWORD))
    return corrected


def _app(way: str, moment: int) -> str:
    return f"{way.replace(' ', '-')}-{moment}"


def _ready_at(namespace: Namespace, app: str) -> float:
    return datetime.fromisoformat(ready_since(namespace.pod(app))).timestamp()
