"""`python -m bench.cluster.operator`: run Miniflux with the real CloudNativePG operator.

Three Deployments go through the stories of `harness.operator.stories` side by side: one with the
annotation, one without a gate, and one with wait4x as an init container. The samples go to
`bench/results/operator.json`.
"""

import sys
from collections.abc import Iterator
from functools import partial

from bench.competitors import debian_wait4x
from bench.results import Row
from bench.session import Session, parser
from harness.cluster.helpers import Object
from harness.cluster.policy import installed
from harness.operator.postgres import install_operator, with_volumes
from harness.operator.stories import ANNOTATION, NO_GATE, Outcomes, Stories, miniflux
from tools.cluster import cloudnative_pg
from tools.cluster.images import REGISTRY, archive

from .environment import running_cluster
from .images import WAIT4X, wait4x_files

WITH_WAIT4X = "wait4x"
VARIANTS = (ANNOTATION, WITH_WAIT4X, NO_GATE)
HIBERNATION_SECONDS = 45


def main() -> int:
    """Run the stories three times, or once with `--quick`."""
    options = parser("bench.cluster.operator", __doc__, ["operator"]).parse_args()
    if not cloudnative_pg.is_installed():
        sys.exit("CloudNativePG is missing; run `python -m tools.install operator`")
    session = Session("operator", options)
    rounds = 1 if options.quick else 3
    for name in session.chosen(["operator"]):
        session.measure(name, "Miniflux and CloudNativePG", partial(measure, rounds))
    return session.finish()


def measure(rounds: int) -> Iterator[Row]:
    """Yield the restarts in each story, and the time until the replaced pod is Ready."""
    results: list[dict[str, Outcomes]] = []
    files = wait4x_files(debian_wait4x())
    with running_cluster() as cluster:
        cluster.load(archive(WAIT4X, files, ["/wait4x"]))
        install_operator(cluster)
        for _ in range(rounds):
            with with_volumes(cluster, "miniflux") as postgres, installed(postgres.namespace):
                stories = Stories(postgres, list(map(deployment, VARIANTS)), HIBERNATION_SECONDS)
                plays = {
                    "cold start": stories.cold_start,
                    "switchover": stories.switchover,
                    "lost replica": stories.lost_replica,
                    "hibernation": stories.hibernation,
                }
                results.append({story: play() for story, play in plays.items()})
                print(results[-1], flush=True)
    for story in results[0]:
        outcomes = {variant: [result[story][variant] for result in results] for variant in VARIANTS}
        restarts = {
            variant: [float(item.restarts) for item in outcomes[variant]] for variant in VARIANTS
        }
        seconds = {variant: [item.seconds for item in outcomes[variant]] for variant in VARIANTS}
        yield Row(f"operator/restarts/{story}", f"{story}: restarts", "restarts", restarts)
        yield Row(f"operator/time/{story}", f"{story}: time until Ready", "s", seconds)


def deployment(variant: str) -> Object:
    """Return Miniflux with one way to wait. wait4x gets the same URL, and no timeout."""
    made = miniflux(variant)
    pod = made["spec"]["template"]["spec"]
    if variant == WITH_WAIT4X:
        waiter = {
            "name": "wait4x",
            "image": f"{REGISTRY}/{WAIT4X}",
            "args": ["postgresql", "$(DATABASE_URL)", "--timeout=0"],
            "env": pod["containers"][0]["env"],
        }
        pod["initContainers"] = [waiter]
    return made


if __name__ == "__main__":
    sys.exit(main())
