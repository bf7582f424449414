"""`python -m bench.docs_tables [--check]`, which `make docs` runs: fill all tables of the
documentation.

`tools.docs_tables` describes how this works, and fills most of the tables. The following tables
contain results of the benchmark:

| mark            | table                                                                       |
|-----------------|-----------------------------------------------------------------------------|
| `cluster:ended` | the medians of each story and way, from `docs/benchmarks/cluster.json`      |
| `cluster:given` | what the `nslookup` loop and wait4x wait for instead of each gate           |
| `airflow`       | the figures of Airflow's measure, from `docs/benchmarks/cluster.json`       |
| `airflow:KEY`   | what a user saw in that measure: the note of the row `airflow/KEY`          |
| `monitor`       | the medians of the monitor's measure, from `docs/benchmarks/results.json`   |
| `compared`      | some medians of the gate and wait4x, from `docs/benchmarks/results.json`    |
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import yaml

from bench.cluster import PAGES, outcome, stories, ways
from tools import docs_tables
from tools.docs_tables import DOCS, code, table

from .__main__ import PAGES as RESULTS
from .results import Row, number
from .rivals import GATE, WAIT4X

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

# The rows of the table `compared`. They include those in which wait4x is better.
COMPARED = (
    *("memory/port", "memory/https-roots", "services-memory/postgresql-tls"),
    *("cpu/port", "cpu/page", "cpu/https-roots", "services-cpu/postgresql-tls"),
    *("waiting-cpu", "many/closed"),
    *("services-lateness/postgresql", "lateness/name/2", "lateness/port/2", "lateness/name/60"),
    *("many/1000/late", "dead/first", "queries/a.b", "connects"),
)


def main(arguments: Sequence[str] = ()) -> int:
    """Fill all tables. With `--check`, only return 1 if a page is outdated."""
    return docs_tables.main(arguments, content=content)


def content(mark: str, docs: Path) -> str:
    """Return the table that belongs to a mark."""
    if mark == "cluster:ended":
        return ended(docs)
    if mark == "cluster:given":
        return given()
    if mark == "compared":
        return compared(docs)
    if mark == "monitor":
        return medians(RESULTS.read(docs / "benchmarks")[1]["monitor"].rows)
    if mark.partition(":")[0] == "airflow":
        rows = PAGES.read(docs / "benchmarks")[1]["airflow"].rows
        notes = {row.key.replace("/", ":"): f"{row.note}\n" for row in rows}
        return medians(rows) if mark == "airflow" else notes[mark]
    return docs_tables.content(mark, docs)


def ended(docs: Path) -> str:
    """Return a table with the median results of each story and way."""
    _, sections = PAGES.read(docs / "benchmarks")
    measured = {name: sections[name].rows for name in stories.STORIES if name in sections}
    heads = ("story", "way", "restarts", "time to ready", "API writes")
    return table(heads, outcome.summary(measured))


def medians(rows: list[Row]) -> str:
    """Return a table with the median results of each program."""
    programs = list(dict.fromkeys(name for row in rows for name in row.samples))
    lines = []
    for row in rows:
        figures = (number(row.figure(name)) if name in row.samples else "" for name in programs)
        lines.append((row.label, *figures))
    return table(("", *programs), lines)


def compared(docs: Path) -> str:
    """Return a table that compares the gate with the full build of wait4x."""
    _, sections = RESULTS.read(docs / "benchmarks")
    rows = {row.key: row for section in sections.values() for row in section.rows}
    lines = []
    for row in (rows[key] for key in COMPARED):
        # A run without the full build has no ratio.
        ratio = row.ratio(GATE, WAIT4X)
        theirs = ("", "") if ratio is None else (number(row.figure(WAIT4X)), f"{ratio:.0%}")
        lines.append((row.label, number(row.figure(GATE)), *theirs))
    return table(("", GATE, WAIT4X, "ratio"), lines)


def given() -> str:
    """Return a table that shows what replaces the gates of each workload."""
    rows = []
    for story in stories.STORIES:
        files = sorted((DOCS.parent / "examples" / "kubernetes" / story).glob("*.yaml"))
        objects = [resource for file in files for resource in yaml.safe_load_all(file.read_text())]
        for workload, loop, wait4x in ways.given(objects):
            rows.append(
                (story, workload, "<br>".join(map(code, loop)), "<br>".join(map(code, wait4x)))
            )
    return table(("story", "workload", "nslookup loop", "wait4x"), rows)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
