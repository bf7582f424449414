"""`python -m bench.docs_tables [--check]`, which `make docs` runs: fill all tables of the
documentation.

`docgen.docs_tables` describes how this works, and fills most of the tables. This module adds a mark
`bench:NAME` for each entry of `TABLES`. Its figures come from `bench/results`. A row appears once
its samples are stored there.
"""

import math
import sys
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from pathlib import Path

from docgen import docs_tables
from docgen.docs_tables import table

from . import store
from .competitors import (
    DEBIAN,
    DEFAULT_GATE,
    GATE,
    HEALTH_CHECK,
    NSLOOKUP,
    STRICT_GATE,
    STRICT_WAIT4X,
    WAIT4X,
)
from .results import MILLI, Row, number

# Each table maps the keys of its rows to their labels.
STACKS = {
    "mysql/time": "MySQL: all pods Ready",
    "mysql/restarts": "MySQL: restarts",
    "hdfs/time": "HDFS: all pods Ready",
    "hdfs/restarts": "HDFS: restarts",
    "hdfs/queries": "HDFS: DNS queries",
    "start/first-line": "one pod: time until the application starts",
}
AIRFLOW = {
    "airflow/ready": "all pods Ready",
    "airflow/task": "first task finished",
    "airflow/peak": "memory of the largest waiting container",
    "airflow/slow-restarts": "slow migration: restarts",
}
WAITS = {
    "port/2": "port, after 2-8 s",
    "port/60": "port, after 1-2 min",
    "name/2": "DNS name, after 2-8 s",
    "name/60": "DNS name, after 1-2 min",
}
MEMORY = {
    "memory/port": "checking a port",
    "services-memory/postgresql-tls": "PostgreSQL login over TLS",
    "hdfs/gates-peak": "HDFS: the largest init container that waits",
    "monitor/memory-10": "monitoring 10 ports",
    "size/default": "compressed image",
    "size/full": "compressed image `full`",
}
CPU = {
    "cpu/port": "checking a port",
    "services-cpu/postgresql-tls": "PostgreSQL login over TLS",
    "folders/50": "checking 50 of Alembic's revisions",
    "folders/5000": "checking 5,000 of them",
    "limit/10": "checking a port with a CPU limit of `100m`: elapsed time",
    "slow-start-cpu/port": "waiting one minute for a port",
    "slow-start-cpu/page": "waiting one minute for an HTTP endpoint",
    "slow-start-cpu/postgresql": "waiting one minute for PostgreSQL",
    "slow-start-cpu/mysql": "waiting one minute for MySQL",
    "many/closed": "waiting 10 s for 100 closed ports",
}
SERVER_LOAD = {
    "server-load/minute": "one replica: logins in the first minute",
    "server-load/logins": "five replicas: logins during the migration",
    "server-load/cpu": "five replicas: the server's CPU time",
    "server-load/time": "five replicas: time until all can start",
}
# Only the first try counts: later fixes came from the same stacks.
EDGES = {"edges/first_try": "public stacks"}
VERDICTS = {
    "databases": "states of databases",
    "further": "further states",
    "nginx": "states of nginx",
}


class Samples:
    """The stored rows. It remembers the runs of the rows that a table uses."""

    def __init__(self, folder: Path = store.RESULTS) -> None:
        self.sections = [
            section
            for file in sorted(folder.glob("*.json"))
            for section in store.read(file).values()
        ]
        self._rows = {row.key: (row, section) for section in self.sections for row in section.rows}
        self._runs: set[tuple[str, str]] = set()

    def row(self, key: str) -> Row:
        """Return a row. Raise KeyError if it is not stored."""
        row, section = self._rows[key]
        self._runs.add((section.date, section.commit))
        return row

    def labelled(self, labels: dict[str, str]) -> list[tuple[str, Row]]:
        """Return the rows with these keys, each with its label. Skip those that are not stored."""
        return [(label, self.row(key)) for key, label in labels.items() if key in self._rows]

    def below(self, prefix: str) -> list[Row]:
        """Return the rows whose keys start with `prefix`."""
        return [self.row(key) for key in self._rows if key.startswith(prefix)]

    def runs(self) -> str:
        """Return a sentence with the dates and commits of the rows that were used."""
        runs = ", ".join(f"{date} (`{commit}`)" for date, commit in sorted(self._runs))
        return f"*Measured {runs}.*\n" if runs else "*Not measured yet.*\n"


def main(arguments: Sequence[str] = ()) -> int:
    """Fill all tables. With `--check`, only return 1 if a page is outdated."""
    return docs_tables.main(arguments, content=content)


def content(mark: str, docs: Path) -> str:
    """Return the table that belongs to a mark."""
    kind, _, name = mark.partition(":")
    if kind != "bench":
        return docs_tables.content(mark, docs)
    samples = Samples()
    if name == "machine":
        return machine(samples)
    if name == "summary":
        return f"\n{summary(samples)}\n"
    return f"\n{TABLES[name](samples)}\n{samples.runs()}\n"


def best_in_bold(figures: Iterable[str]) -> list[str]:
    """Make the lowest figures bold, unless all are equal. "none" is worst, and "" has not run."""
    cells = list(figures)
    values = {cell: math.inf if cell == "none" else float(cell) for cell in cells if cell}
    if len(set(values.values())) < 2:
        return cells
    best = min(values.values())
    return [f"**{cell}**" if values.get(cell) == best else cell for cell in cells]


def compared(labels: dict[str, str], competitors: Sequence[str], samples: Samples) -> str:
    """Return a table with a column for the gate, and one for each of `competitors`.

    The competitor "" stands for the first program of a row that has no column of its own.
    """
    lines = []
    for label, row in samples.labelled(labels):
        other = next((name for name in row.samples if name not in (GATE, DEBIAN, *competitors)), "")
        shown = [name or other for name in (GATE, *competitors)]
        figures = {name: row.figure(name) for name in shown if name in row.samples}
        cells = dict(zip(figures, best_in_bold(map(number, figures.values())), strict=True))
        if other in cells:
            cells[other] += f" ({other})"
        unit = "" if row.unit in label.split() else f" ({row.unit})"
        lines.append((label + unit, *(cells.get(name, "") for name in shown)))
    return table(("", GATE, *(name or "another tool" for name in competitors)), lines)


def summary(samples: Samples) -> str:
    """Return the wrong verdicts for the front page, and a sentence about the costs."""
    programs = DEFAULT_GATE, STRICT_GATE, WAIT4X, STRICT_WAIT4X
    lines = []
    for group in ("databases", "further"):
        rows = samples.below(f"verdicts/{group}/")
        lines.append((f"{len(rows)} {VERDICTS[group]}", *wrong_totals(rows, programs)))
    heads = "`precheck -- app`", "strict target", WAIT4X, STRICT_WAIT4X

    def extra_seconds(key: str) -> str:
        row = samples.row(key)
        return f"{round((row.figure(row.subject) - row.figure(WAIT4X)) / MILLI, 1):g} s"

    return (
        f"{table(('wrong verdicts', *heads), lines)}\n"
        "The gate is written in Python. Each start takes about "
        f"{extra_seconds('steps-cpu/postgresql')} longer than with wait4x, or "
        f"{extra_seconds('limit/10')} under a CPU limit of `100m`.\n"
    )


def first_steps(prefix: str, figure: str, samples: Samples) -> str:
    """Return a figure of the gate and wait4x at each server."""
    rows = samples.labelled({f"{prefix}/postgresql": "PostgreSQL", f"{prefix}/redis": "Redis"})
    _, first = rows[0]
    lines = []
    for label, row in rows:
        figures = (f"{row.figure(name, figure):.0f}" for name in (row.subject, WAIT4X))
        lines.append((f"{label} ({row.unit})", *best_in_bold(figures)))
    return table(("", f"`{first.subject}`", WAIT4X), lines)


def lateness(samples: Samples) -> str:
    """Return each program's mean delay after each kind of wait, with what the wait has cost."""
    cells: dict[str, dict[str, str]] = {}
    for key in WAITS:
        delays, costs = samples.row(f"lateness/{key}"), samples.row(f"lateness-cost/{key}")
        for name in delays.samples:
            cell = f"{delays.figure(name, 'mean'):.0f} ms ({costs.figure(name):.0f})"
            cells.setdefault(name, dict.fromkeys(WAITS, ""))[key] = cell
    lines = ((name, *row.values()) for name, row in cells.items())
    return table(("delay (connections or queries)", *WAITS.values()), lines)


def late_user(samples: Samples) -> str:
    """Return each program's delay and refused logins while it waits for its user."""
    rows = samples.below("late-user/")
    lines = []
    for row in rows:
        figures = {"mean": "mean", "longest": "max"} if row.unit == "s" else {"mean": "mean"}
        for word, figure in figures.items():
            cells = best_in_bold(f"{row.figure(name, figure):.1f}" for name in row.samples)
            lines.append((f"{row.label}, {word}", *cells))
    return table(("", *(rows[0].samples if rows else ())), lines)


def verdicts(samples: Samples) -> str:
    """Return the wrong verdicts in each group, and each state in which a program is wrong."""
    programs = list(samples.below("verdicts/databases/")[0].samples)
    lines = []
    for group, title in VERDICTS.items():
        rows = samples.below(f"verdicts/{group}/")
        lines.append((f"*wrong in {len(rows)} {title}*", *wrong_totals(rows, programs)))
        for kind, error in (("unusable", "accepts"), ("usable", "refuses")):
            for row in samples.below(f"verdicts/{group}/{kind}/"):
                if wrong := {name for name in row.samples if row.figure(name)}:
                    lines.append(
                        (row.title, *(error if name in wrong else "" for name in programs))
                    )
    return table(("", *programs), lines)


def wrong_totals(rows: Sequence[Row], programs: Sequence[str]) -> list[str]:
    """Return each program's number of wrong verdicts, or "n/a" if it has no verdicts."""
    totals = (
        number(sum(row.figure(name) for row in rows)) if name in rows[0].samples else ""
        for name in programs
    )
    return [cell or "n/a" for cell in best_in_bold(totals)]


def published_port(samples: Samples) -> str:
    """Return how often each program reports Docker's published port without a server as ready."""
    runs = samples.row("published-port").samples
    totals = best_in_bold(number(sum(wrong)) for wrong in runs.values())
    return table(("", *runs), [(f'wrongly "ready", of {len(runs[GATE])}', *totals)])


def inside(samples: Samples) -> str:
    """Return the mean time that each gate adds to a pod's start, in both places."""
    row = samples.row("start/inside")
    places = {"as an init container": "", "inside the application's container": " inside"}
    lines = (
        (
            place,
            *best_in_bold(f"{row.figure(name + suffix, 'mean'):.2f}" for name in (GATE, WAIT4X)),
        )
        for place, suffix in places.items()
    )
    return table(("seconds added to a pod's start", GATE, WAIT4X), lines)


def migrations(samples: Samples) -> str:
    """Return the early starts and the blocked pods of all rounds, and the steps that had any."""
    variants: list[str] = []
    lines = []
    for kind, label in (("early", "early starts"), ("blocked", "blocked pods")):
        rows = samples.below(f"migrations/{kind}/")
        variants = list(rows[0].samples)
        releases = sum(len(row.samples[GATE]) for row in rows)
        counts = [[sum(row.samples[variant]) for variant in variants] for row in rows]
        totals = map(sum, zip(*counts, strict=True))
        lines.append((f"*{label}, of {releases}*", *best_in_bold(map(number, totals))))
        for row, in_step in zip(rows, counts, strict=True):
            if any(in_step):
                lines.append((row.key.rpartition("/")[2], *map(number, in_step)))
    return table(("", *variants), lines)


def outages(samples: Samples) -> str:
    """Return the seconds until each watcher's report. A cell is empty if it did not run."""
    lines = []
    for row in samples.below("outage/"):
        ours, alert, competitor = delay(row, "monitor"), "", ""
        if "alerts" in row.samples:
            alert = delay(row, "first alert")
        if "competitor's checks" in row.samples:
            competitor = delay(row, HEALTH_CHECK)
        ours, competitor = best_in_bold((ours, competitor))
        lines.append((row.title, f"{row.figure('failed (%)'):.0f}%", ours, competitor, alert))
    return table(
        ("outage", "requests that failed or stalled", "monitor", HEALTH_CHECK, "alert"), lines
    )


def delay(row: Row, watcher: str) -> str:
    """Return the seconds until a watcher's report, or "none"."""
    return f"{row.figure(watcher):.1f}" if watcher in row.samples else "none"


def healthy(samples: Samples) -> str:
    """Return the false alarms in each healthy case."""
    columns = "alarm (%)", "wrongly blamed", "alerts"
    lines = (
        (row.title, *(f"{round(row.figure(column), 1):g}" for column in columns))
        for row in samples.below("healthy/")
    )
    return table(
        (
            "healthy case",
            "time with the severity `major` (%)",
            "dependencies wrongly blamed",
            "alerts",
        ),
        lines,
    )


def monitor_totals(samples: Samples) -> str:
    """Return the monitor's totals over all outages and healthy cases."""
    lines = []
    for row in samples.below("monitor-goal/"):
        measured = f"{round(row.figure('monitor'), 1):g}"
        if "control" in row.samples:
            ours, control = sorted(row.samples["monitor"]), row.figure("control")
            measured += f" ({ours[0]:.1f} to {ours[-1]:.1f}; control: {control:.1f})"
        lines.append((row.label, measured))
    return table(("", "monitor"), lines)


def servers(samples: Samples) -> str:
    """Return the number of starts of each server that have passed each step."""
    rows = samples.below("servers/")
    lines = (
        (row.title, *(f"{runs.count(0)} of {len(runs)}" for runs in row.samples.values()))
        for row in rows
    )
    return table(("server", *(rows[0].samples if rows else ())), lines)


def edges(samples: Samples) -> str:
    """Return the recall and the precision of `precheck graph`."""
    shares = ("found", "labelled"), ("right", "reported")
    lines = (
        (label, *(f"{row.figure(part) / row.figure(whole):.0%}" for part, whole in shares))
        for label, row in samples.labelled(EDGES)
    )
    return table(
        ("", "real dependencies that it finds", "reported dependencies that are real"),
        lines,
    )


def operator(samples: Samples) -> str:
    """Return the restarts and the times of Miniflux in each story, with each way to wait."""
    lines = (
        (row.label, *map(spread, row.samples.values()))
        for prefix in ("operator/restarts/", "operator/time/")
        for row in samples.below(prefix)
    )
    return table(("", "the annotation", WAIT4X, "no gate"), lines)


def rotation(samples: Samples) -> str:
    """Return the times from the correction of a Secret until its pod is ready."""
    lines = ((row.label, *map(spread, row.samples.values())) for row in samples.below("rotation/"))
    return table(("time until the pod is ready", "with the gate", "no gate"), lines)


def new_node(samples: Samples) -> str:
    """Return the time until the application runs on a new node, for each way to wait."""
    lines = (
        (name.replace("/app-image/", "`/app-image/`"), number(row.figure(name)), spread(values))
        for row in samples.below("new-node/time")
        for name, values in row.samples.items()
    )
    return table(("seconds until the application runs", "median", "range"), lines)


def rollout(samples: Samples) -> str:
    """Return the times and the errors of both commands, and a sentence about our costs."""
    stop = samples.row("rollout/stop")
    programs = list(stop.samples)
    times = best_in_bold(f"{stop.figure(name):.0f}" for name in programs)
    lines = [("time until a broken release stops (s)", *times)]
    labels = {
        "late": "of {} broken releases, those that take more than 150 s",
        "unnamed": "of {} broken releases, those without the right cause",
        "healthy": "of {} healthy releases, those that fail",
        "blind": "of {} further healthy releases, those that fail",
    }
    for key, label in labels.items():
        own = samples.row(f"rollout/{key}").samples
        totals = best_in_bold(f"{sum(own[name]):.0f}" for name in programs)
        lines.append((label.format(len(own[programs[0]])), *totals))
    lag, requests, cpu = (
        samples.row(f"rollout/{key}").figure(programs[0]) for key in ("lag", "requests", "cpu")
    )
    return (
        f"{table(('', *(f'`{name}`' for name in programs)), lines)}\n"
        f"If all pods have readiness probes, success comes {lag:.1f} s after kubectl's. "
        f"A minute without changes costs {requests:.0f} requests, and {cpu:.1f} s of CPU time.\n"
    )


def large_cluster(samples: Samples) -> str:
    """Return the memory and the CPU time of each command, and their ratios to those of kubectl."""
    lines = []
    for row in samples.below("large/"):
        ours, kubectl = row.samples
        figures = (number(row.figure(name)) for name in (ours, kubectl))
        lines.append((row.label, *figures, f"{row.ratio(ours, kubectl):.2f}"))
    return table(("", GATE, "`kubectl get -o json`", "ratio"), lines)


def spread(values: list[float]) -> str:
    """Return the range of whole numbers, such as "2 to 5", or one number if all are equal."""
    return " to ".join(dict.fromkeys(f"{value:.0f}" for value in (min(values), max(values))))


def machine(samples: Samples) -> str:
    """Return a paragraph with the machines and the versions of wait4x."""

    def listed(texts: Iterable[str]) -> str:
        return " or ".join(sorted(set(texts)))

    def version(name: str) -> str:
        versions = (section.versions.get(name) for section in samples.sections)
        return listed(text.split()[0] for text in versions if text)

    return (
        f"\nThe machine: {listed(section.machine for section in samples.sections)}. "
        f"wait4x is the full build {version(WAIT4X)}, depending on the date of the run. "
        f"On the cluster, it is Debian's smaller build {version(DEBIAN)}.\n\n"
    )


TABLES: dict[str, Callable[[Samples], str]] = {
    "stacks": partial(compared, STACKS, (WAIT4X, NSLOOKUP, "no gates")),
    "inside": inside,
    "airflow": partial(compared, AIRFLOW, ("Airflow's chart",)),
    "migrations": migrations,
    "delay": partial(first_steps, "steps-delay", "mean"),
    "lateness": lateness,
    "late_user": late_user,
    "load": partial(compared, SERVER_LOAD, (WAIT4X, "no gate")),
    "verdicts": verdicts,
    "published": published_port,
    "memory": partial(compared, MEMORY, (WAIT4X, "")),
    "start": partial(first_steps, "steps-cpu", "median"),
    "cpu": partial(compared, CPU, (WAIT4X, "")),
    "monitor": monitor_totals,
    "outages": outages,
    "healthy": healthy,
    "servers": servers,
    "edges": edges,
    "operator": operator,
    "new_node": new_node,
    "rotation": rotation,
    "large": large_cluster,
    "rollout": rollout,
}


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
