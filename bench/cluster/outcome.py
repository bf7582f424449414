"""The results of a story: a table row for each figure."""

from collections.abc import Iterator, Sequence

from bench.competitors import GATE
from bench.results import Goal, Row

from .variants import VARIANTS

PATH = "critical path"
# The goal: a story takes at most MAX_RATIO times its critical path, plus SPARE_SECONDS seconds.
MAX_RATIO, SPARE_SECONDS = 1.05, 1.0
# The figures of one run. `writes` is the sum of `writes/kubelet` and the like.
Figures = dict[str, float]


def rows(
    story: str, found: list[dict[str, Figures]], failed: list[str], idle: str
) -> Iterator[Row]:
    """Yield the rows for the figures of all rounds."""
    paired = not failed
    note = "\n\n".join(f"{failure.rstrip('.')}." for failure in failed)
    order = [GATE, PATH, *(variant for variant in VARIANTS if variant != GATE)]

    def samples(key: str, variants: Sequence[str] = VARIANTS) -> dict[str, list[float]]:
        # A missing figure counts as zero. But runs without gates have no samples for the gates'
        # figures.
        return {
            variant: [
                figures[variant].get(key, 0.0)
                for figures in found
                if variant in figures and (key in figures[variant] or not key.startswith("gates"))
            ]
            for variant in variants
        }

    yield Row(
        f"{story}/time",
        "time from kubectl apply until all pods are Ready",
        "s",
        samples("time", order),
        note=note,
    )
    beyond = {
        variant: [
            figures[variant]["time"] - MAX_RATIO * figures[PATH]["time"]
            for figures in found
            if variant in figures and PATH in figures
        ]
        for variant in order
        if variant != PATH
    }
    yield Row(
        f"{story}/beyond",
        f"time until all pods are Ready, minus {MAX_RATIO} times the critical path",
        "s",
        beyond,
        Goal(SPARE_SECONDS, subject=GATE),
        paired=paired,
    )
    yield Row(
        f"{story}/restarts",
        "container restarts",
        "restarts",
        samples("restarts", order),
        Goal(0, subject=GATE, figure="max"),
        paired=paired,
    )
    agents = {
        key.partition("/")[2]: 0.0
        for figures in found
        for measured in figures.values()
        for key in measured
        if key.startswith("writes/")
    }
    titles = {
        "events": ("Kubernetes events", "events"),
        "writes": ("all API writes", "writes"),
        **{f"writes/{agent}": (f"API writes by {agent}", "writes") for agent in sorted(agents)},
        "bytes": ("all data written to the API", "KiB"),
        **{
            f"bytes/{agent}": (f"data written to the API by {agent}", "KiB")
            for agent in sorted(agents)
        },
        "nodes": ("writes to Nodes and their Leases", "writes"),
        "containers": ("containers created", "containers"),
        "kubelets": ("CPU time of the kubelets", "s"),
        "runtimes": ("CPU time of containerd, its shims and runc", "s"),
        "queries": ("DNS queries to CoreDNS", "queries"),
        "denied": ("DNS queries for names that do not exist", "queries"),
        "gates-cpu": ("CPU time of all gates", "ms"),
        "gates-peak": ("peak memory of the largest gate", "MiB"),
        "others": ("share of the CPU that other programs used", "%"),
    }
    for key, (title, unit) in titles.items():
        yield Row(
            f"{story}/{key}",
            title,
            unit,
            samples(key, order if key == "others" else VARIANTS),
            paired=paired,
            note=idle if key == "kubelets" else "",
        )
