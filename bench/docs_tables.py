"""`python -m bench.docs_tables [--check]`, which `make docs` runs: fill all tables of the
documentation, and those of `bench/README.md`.

`docgen.docs_tables` describes how this works, and fills most of the tables. This module adds a mark
`bench:NAME` for each entry of `TABLES`. Its figures come from `bench/results`.
"""

import sys
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from docgen import docs_tables
from docgen.docs_tables import DOCS, table

from . import store
from .competitors import DEFAULT_GATE, GATE, STRICT_WAIT4X, WAIT4X
from .results import MILLI, Row, number

VERDICTS = {
    "databases": "states of databases",
    "further": "further states",
    "nginx": "states of nginx",
}
# The label of each line, with the key of its row and the kind of its figure.
COSTS = {
    "PostgreSQL becomes ready: mean delay": ("delay/postgresql", "mean"),
    "Redis becomes ready: mean delay": ("delay/redis", "mean"),
    "late user at PostgreSQL: mean delay": ("late-user/postgresql/delay", "mean"),
    "late user at MariaDB: mean delay": ("late-user/mysql/delay", "mean"),
    "late user at MariaDB: longest delay": ("late-user/mysql/delay", "max"),
    "late user at MariaDB: refused logins": ("late-user/mysql/refused", "mean"),
    "the same with `#never-locks`: mean delay": ("late-user/mysql#never-locks/delay", "mean"),
    "start: CPU time": ("start/cpu", "median"),
    "start: elapsed time with CPU limit `100m`": ("start/limited", "median"),
    "start: peak memory": ("start/memory", "median"),
    "compressed image": ("size/default", "median"),
    "compressed image `full`": ("size/full", "median"),
}
# The heading of each column, with the keys of its rows.
ROLLOUT_ERRORS = {
    "not stopped in 150 s": ("late",),
    "no right cause": ("unnamed",),
    "healthy, but failed": ("healthy", "blind"),
}


class Samples:
    """The stored sections by the names of their measures, and their rows by key."""

    def __init__(self, folder: Path = store.RESULTS) -> None:
        self.sections = {
            name: section
            for file in sorted(folder.glob("*.json"))
            for name, section in store.read(file).items()
        }
        self.rows = {row.key: row for section in self.sections.values() for row in section.rows}

    def below(self, prefix: str) -> list[Row]:
        """Return the rows whose keys start with `prefix`."""
        return [row for key, row in self.rows.items() if key.startswith(prefix)]


def main(arguments: Sequence[str] = ()) -> int:
    """Fill all tables. With `--check`, only return 1 if a page is outdated."""
    places = DOCS, Path(__file__).resolve().parent
    return max(docs_tables.main(arguments, place, content) for place in places)


def content(mark: str, docs: Path) -> str:
    """Return the text that belongs to a mark."""
    kind, _, name = mark.partition(":")
    if kind != "bench":
        return docs_tables.content(mark, docs)
    return f"\n{TABLES[name](Samples())}\n"


def best_in_bold(figures: Iterable[str]) -> list[str]:
    """Make the lowest figures bold, unless all are equal. An empty cell becomes "n/a"."""
    cells = list(figures)
    values = {float(cell) for cell in cells if cell}
    best = min(values) if len(values) > 1 else None
    return [f"**{cell}**" if cell and float(cell) == best else cell or "n/a" for cell in cells]


def compared(label: str, row: Row, kind: str = "median", names: Sequence[str] = ()) -> list[str]:
    """Return a line with a figure for each of `names`, or else for each program of the row."""
    figures = (
        number(row.figure(name, kind)) if name in row.samples else ""
        for name in names or row.samples
    )
    unit = f" ({row.unit})" if row.unit not in label.split() else ""
    return [label + unit, *best_in_bold(figures)]


def total(rows: Iterable[Row], name: str) -> str:
    """Return the sum of a program's samples in several rows."""
    return number(sum(row.figure(name, "sum") for row in rows))


def count(rows: Iterable[Row]) -> int:
    """Return the number of samples that each program has in several rows."""
    return sum(len(next(iter(row.samples.values()))) for row in rows)


def summary(samples: Samples) -> str:
    """Return the figures of the front page. The fastest competitor also shows its errors."""
    states = samples.below("verdicts/databases/")
    delay, stop = samples.rows["delay/postgresql"], samples.rows["rollout/stop"]
    late, unnamed = samples.rows["rollout/late"], samples.rows["rollout/unnamed"]
    healthy = samples.rows["rollout/healthy"], samples.rows["rollout/blind"]
    ours, *_ = stop.samples
    others = [name for name in stop.samples if not name.startswith(ours)]
    fastest = min(others, key=lambda name: (late.figure(name, "sum"), stop.figure(name)))
    clearest = min(others, key=lambda name: unnamed.figure(name, "sum"))
    lines = (
        (
            f"wrong verdicts in {len(states)} states of databases",
            total(states, DEFAULT_GATE),
            f"{total(states, STRICT_WAIT4X)} (wait4x with its strictest options)",
        ),
        (
            "mean delay after PostgreSQL is ready",
            f"{delay.figure(GATE, 'mean'):.0f} ms",
            f"{delay.figure(WAIT4X, 'mean'):.0f} ms (wait4x)",
        ),
        (
            "median time until a broken release stops",
            f"{stop.figure(ours):.0f} s",
            f"{stop.figure(fastest):.0f} s ({fastest})",
        ),
        (
            f"failures in {count(healthy)} healthy releases",
            total(healthy, ours),
            f"{total(healthy, fastest)} (the same)",
        ),
        (
            f"no right cause in {count([unnamed])} broken releases",
            total([unnamed], ours),
            f"{total([unnamed], clearest)} ({clearest})",
        ),
    )
    return table(("", f"{GATE}, by default", "competitor"), lines)


def slower(samples: Samples) -> str:
    """Return an item about the start, for the front page's list of limits."""
    cpu, limited = samples.rows["start/cpu"], samples.rows["start/limited"]
    return (
        "- The gate starts more slowly than wait4x, because it is written in Python. "
        f"A start needs {cpu.figure(GATE):.0f} ms of CPU time instead of {cpu.figure(WAIT4X):.0f}. "
        f"Under a CPU limit of `100m`, it takes {limited.figure(GATE) / MILLI:.1f} s instead of "
        f"{limited.figure(WAIT4X) / MILLI:.1f}.\n"
    )


def verdicts(samples: Samples) -> str:
    """Return each program's number of wrong verdicts in each group of states."""
    programs = list(samples.below("verdicts/databases/")[0].samples)
    lines = []
    for group, title in VERDICTS.items():
        rows = samples.below(f"verdicts/{group}/")
        totals = (total(rows, name) if name in rows[0].samples else "" for name in programs)
        lines.append((f"{len(rows)} {title}", *best_in_bold(totals)))
    return table(("wrong in", *programs), lines)


def states(samples: Samples) -> str:
    """Return each state with the programs that are wrong in it."""
    programs = list(samples.below("verdicts/databases/")[0].samples)
    lines = []
    for group, title in VERDICTS.items():
        lines.append([f"*{title}*", *("" for _ in programs)])
        for kind, error in (("unusable", "accepts"), ("usable", "refuses")):
            for row in samples.below(f"verdicts/{group}/{kind}/"):
                cells = {name: error if row.figure(name) else "" for name in row.samples}
                state = f"{row.key.split('/', 3)[3]} ({kind})"
                lines.append([state, *(cells.get(name, "n/a") for name in programs)])
    return table(("", *programs), lines)


def costs(samples: Samples) -> str:
    """Return the delays and the costs of the gate and wait4x."""
    names = GATE, WAIT4X
    lines = (
        compared(label, samples.rows[key], kind, names) for label, (key, kind) in COSTS.items()
    )
    return table(("", *names), lines)


def rollout(samples: Samples) -> str:
    """Return the time and the errors of each command."""
    stop = samples.rows["rollout/stop"]
    groups = [[samples.rows[f"rollout/{key}"] for key in keys] for keys in ROLLOUT_ERRORS.values()]
    times = best_in_bold(f"{stop.figure(name):.0f}" for name in stop.samples)
    errors = (best_in_bold(total(rows, name) for name in stop.samples) for rows in groups)
    heads = (
        f"{label} (of {count(rows)})" for label, rows in zip(ROLLOUT_ERRORS, groups, strict=True)
    )
    lines = zip(stop.samples, times, *errors, strict=True)
    return table(("", "a broken release stops after (s)", *heads), lines)


def helm(samples: Samples) -> str:
    """Return the times and the errors of Helm, with and without `precheck rollout`."""
    stop = samples.rows["helm/stop"]
    ours, _ = stop.samples
    lines = [compared("time until a broken upgrade is rolled back", stop)]
    for key, label in (("late", "not stopped in 150 s"), ("accepted", "accepted")):
        rows = [samples.rows[f"helm/{key}"]]
        totals = best_in_bold(total(rows, name) for name in stop.samples)
        lines.append([f"{count(rows)} broken upgrades: {label}", *totals])
    unnamed, lag = samples.rows["helm/unnamed"], samples.rows["helm/lag"].figure(ours)
    return (
        f"{table(('', *(f'`{name}`' for name in stop.samples)), lines)}\n"
        f"We name the right cause for {unnamed.samples[ours].count(0)} of them. "
        f"A healthy upgrade takes {lag:.1f} s longer.\n"
    )


def commits(samples: Samples) -> str:
    """Return the errors of our command and the usual one, for each tool."""
    labels = {
        "not-live": "commits: wrongly reported as up",
        "failed": "healthy commits: failed",
        "late": "broken commits: not explained",
    }
    tables = []
    for tool, title in (("flux", "Flux"), ("argo-cd", "Argo CD")):
        lines = []
        for key, label in labels.items():
            row = samples.rows[f"commits/{tool}/{key}"]
            ours, _ = row.samples.values()
            totals = best_in_bold(total([row], name) for name in row.samples)
            lines.append([f"{len(ours)} {label}", *totals])
        names = samples.rows[f"commits/{tool}/late"].samples
        tables.append(table((title, *(f"`{name}`" for name in names)), lines))
    return "\n".join(tables)


def commits_cost(samples: Samples) -> str:
    """Return a paragraph about the times and the requests of `--revision`."""
    stop, lag, requests = (samples.rows[f"commits/{key}"] for key in ("stop", "lag", "requests"))
    (ours,) = stop.samples
    return (
        f"In the median, a broken commit stops after {stop.figure(ours):.0f} s, "
        f"and success comes after {lag.figure(ours):.1f} s. "
        f"A minute of waiting costs up to {requests.figure(ours, 'max'):.0f} requests.\n"
    )


def rollout_cost(samples: Samples) -> str:
    """Return a paragraph about the delay of `precheck rollout`, and the cost of its wait."""
    lag, requests, cpu = (
        samples.rows[f"rollout/{key}"].figure("precheck rollout")
        for key in ("lag", "requests", "cpu")
    )
    return (
        f"If all pods have readiness probes, success comes {lag:.1f} s after kubectl's. "
        f"A minute without changes costs {requests:.0f} requests and {cpu:.1f} s of CPU time.\n"
    )


def migrations(samples: Samples) -> str:
    """Return the early starts and the blocked pods in all releases, for each way to wait."""
    early, blocked = samples.below("migrations/early/"), samples.below("migrations/blocked/")
    variants = list(early[0].samples)
    releases = sum(len(row.samples[GATE]) for row in early)
    columns = (best_in_bold(total(rows, name) for name in variants) for rows in (early, blocked))
    heads = f"in {releases} releases", "early starts", "blocked pods"
    return table(heads, zip(variants, *columns, strict=True))


def folders(samples: Samples) -> str:
    """Return the CPU time to compare a folder of revisions with the database."""
    rows = samples.below("folders/")
    _, alembic = rows[0].samples
    lines = (compared(f"{int(row.key.partition('/')[2]):,} revisions", row) for row in rows)
    return table(("CPU time", GATE, f"`{alembic}`"), lines)


def new_node(samples: Samples) -> str:
    """Return the time until the application runs on a new node, for each way to wait."""
    row = samples.rows["new-node/time"]
    lines = ((name, f"{row.figure(name):.0f}") for name in row.samples)
    return table(("", "seconds until the application runs"), lines)


def large(samples: Samples) -> str:
    """Return the costs of `why -A` and of kubectl in the simulated clusters."""
    lines = (
        compared(f"{pods:,} pods: {label}", samples.rows[f"large/{pods}/{key}"])
        for key, label in (("cpu", "CPU time"), ("memory", "peak memory"))
        for pods in (1000, 5000)
    )
    return table(("", "`precheck why -A`", "`kubectl get -o json`"), lines)


def machine(samples: Samples) -> str:
    """Return a paragraph with the machines, and the versions of wait4x."""
    sections = samples.sections.values()
    machines = {section.machine for section in sections}
    versions = {section.versions[WAIT4X] for section in sections if WAIT4X in section.versions}
    return f"Machine: {' or '.join(sorted(machines))}. wait4x: {' or '.join(sorted(versions))}.\n"


def runs(samples: Samples) -> str:
    """Return the circumstances of each measure's stored run."""
    lines = (
        (f"`{name}`", run.date, f"`{run.commit}`", run.versions.get(WAIT4X, ""), run.load)
        for name, run in samples.sections.items()
    )
    return table(("measure", "date", "commit", WAIT4X, "the machine"), lines)


TABLES: dict[str, Callable[[Samples], str]] = {
    # README.md
    "summary": summary,
    "slower": slower,
    # docs/comparison.md
    "verdicts": verdicts,
    "costs": costs,
    "rollout": rollout,
    "helm": helm,
    "commits": commits,
    "migrations": migrations,
    "folders": folders,
    "new_node": new_node,
    "machine": machine,
    # bench/README.md
    "states": states,
    "rollout_cost": rollout_cost,
    "commits_cost": commits_cost,
    "large": large,
    "runs": runs,
}


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
