"""`python -m bench.cluster`: compare the gate with other ways to wait, on a real Kubernetes.

It starts a new cluster for each measure, and stores the samples in `bench/results/cluster.json`.
Like `make test SUITE=cluster`, it needs root, Debian, Go and micromamba.
"""

import sys

from bench import session
from tools.cluster import __main__ as run

from . import commits, helm, large, migrations, new_node, rollout

MEASURES: dict[str, session.Measure] = {
    "rollout": rollout.measure,
    "helm": helm.measure,
    "commits": commits.measure,
    "migrations": migrations.measure,
    "new-node": new_node.measure,
    "large": large.measure,
}


def main() -> int:
    """Run the chosen measures. Return 1 if one of them fails."""
    options = session.parser("bench.cluster", __doc__, MEASURES).parse_args()
    if reason := run.missing():
        print(f"bench.cluster: this machine cannot run a cluster: {reason}", file=sys.stderr)
        return 2
    if run.pid():
        print(
            "bench.cluster: a cluster is running; stop it with `python -m tools.cluster down`",
            file=sys.stderr,
        )
        return 2
    return session.run("cluster", MEASURES, options)


if __name__ == "__main__":
    sys.exit(main())
