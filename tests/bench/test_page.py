"""A run stores its samples, and the page of the benchmarks shows them."""

import json
import re
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest

from bench import docs_tables, store
from bench.competitors import DEFAULT_GATE, GATE, WAIT4X
from bench.docs_tables import TABLES, Samples
from bench.launch import Failed
from bench.results import Row
from bench.session import Session, parser
from bench.size import image_bytes
from docgen.docs_tables import DOCS
from image.layout import File, Layout

MEASURES = "first", "second"


def session(folder: Path, *arguments: str) -> Session:
    options = parser("bench", "", MEASURES).parse_args([f"--output={folder}", *arguments])
    return Session("local", options)


def stored(folder: Path, *rows: Row) -> Samples:
    store.write(folder / "a.json", "a", store.Section("2026-01-02", "abc", "", {}, "", [*rows]))
    return Samples(folder)


@pytest.mark.slow
def test_a_failed_measure_keeps_its_earlier_samples(tmp_path: Path) -> None:
    """A run stores each measure at once. Half a measure replaces nothing."""

    def failing() -> Iterator[Row]:
        yield Row("k", "t", "ms", {GATE: [2]})
        raise Failed("no luck")

    run = session(tmp_path)
    for name in MEASURES:
        assert run.measure(name, name, lambda: [Row("k", "t", "ms", {GATE: [1]})])
    before = (tmp_path / "local.json").read_text()
    assert tuple(json.loads(before)) == MEASURES
    assert not run.measure("first", "first", failing)
    assert run.finish() == 1
    assert (tmp_path / "local.json").read_text() == before


@pytest.mark.slow
def test_resume_skips_only_current_measures(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A measure runs again if the product has changed since its samples were stored."""
    for name, commit in zip(MEASURES, ("new", "old"), strict=True):
        store.write(tmp_path / "local.json", name, store.Section("", commit, "", {}, "", []))
    assert session(tmp_path, "--resume").chosen(MEASURES) == [*MEASURES]
    monkeypatch.setattr(store, "is_current", lambda section: section.commit == "new")
    assert session(tmp_path, "--resume").chosen(MEASURES) == ["second"]
    assert session(tmp_path, "--only=first").chosen(MEASURES) == ["first"]


def test_each_delay_has_its_cost(tmp_path: Path) -> None:
    """A cell has the mean delay, and the connections or queries."""
    rows = []
    for key in docs_tables.WAITS:
        rows.append(Row(f"lateness/{key}", "", "ms", {GATE: [1, 1, 10]}))
        rows.append(Row(f"lateness-cost/{key}", "", "queries", {GATE: [70]}))
    (line,) = TABLES["lateness"](stored(tmp_path, *rows)).splitlines()[2:]
    assert line == f"| {GATE} |" + " 4 ms (70) |" * len(docs_tables.WAITS)


def test_a_comparison_shows_medians(tmp_path: Path) -> None:
    """Only stored rows appear, with their run. The best figure is bold."""
    row = Row("cpu/port", "", "ms", {GATE: [1, 4, 10], WAIT4X: [3], "loop": [9]})
    samples = stored(tmp_path, row)
    assert TABLES["cpu"](samples).splitlines()[2:] == [
        "| checking a port (ms) | 4 | **3** | 9 (loop) |"
    ]
    assert "2026-01-02 (`abc`)" in samples.runs()


def test_the_table_shows_missed_outages(tmp_path: Path) -> None:
    """A watcher that missed an outage differs from one that did not run."""
    figures = {"failed (%)": [50.0], "competitor's checks": [6.0], "django-health-check": [4.0]}
    samples = stored(
        tmp_path,
        Row("outage/killed", "killed", "s", figures),
        Row("outage/frozen", "frozen", "s", {"failed (%)": [99], "monitor": [0], "alerts": [0]}),
    )
    assert TABLES["outages"](samples).splitlines()[2:] == [
        "| killed | 50% | none | **4.0** |  |",
        "| frozen | 99% | 0.0 |  | none |",
    ]


def test_the_table_of_migrations_adds_up_all_rounds(tmp_path: Path) -> None:
    """An error in a single round appears, with its step. A step without errors has no row."""
    samples = stored(
        tmp_path,
        Row("migrations/early/install", "", "pods", {GATE: [0, 0], WAIT4X: [0, 1]}),
        Row("migrations/early/upgrade", "", "pods", {GATE: [0, 0], WAIT4X: [1, 1]}),
        Row("migrations/blocked/install", "", "pods", {GATE: [0, 0], WAIT4X: [0, 0]}),
    )
    assert TABLES["migrations"](samples).splitlines()[2:] == [
        "| *early starts, of 4* | **0** | 3 |",
        "| install | 0 | 1 |",
        "| upgrade | 0 | 2 |",
        "| *blocked pods, of 2* | 0 | 0 |",
    ]


def test_each_group_of_verdicts_has_its_total(tmp_path: Path) -> None:
    """A state without errors has no row, and a program without verdicts has no total."""

    def state(key: str, wrong: dict[str, list[float]]) -> Row:
        return Row(f"verdicts/{key}", key.rpartition("/")[2], "", wrong)

    samples = stored(
        tmp_path,
        state("databases/usable/healthy", {DEFAULT_GATE: [0], WAIT4X: [0]}),
        state("databases/usable/console", {DEFAULT_GATE: [0], WAIT4X: [1]}),
        state("databases/unusable/locked", {DEFAULT_GATE: [1], WAIT4X: [1]}),
        state("further/unusable/alarm", {DEFAULT_GATE: [1], WAIT4X: [0]}),
        state("nginx/usable/healthy", {WAIT4X: [0]}),
    )
    assert TABLES["verdicts"](samples).splitlines()[2:] == [
        "| *wrong in 3 states of databases* | **1** | 2 |",
        "| locked | accepts | accepts |",
        "| console |  | refuses |",
        "| *wrong in 1 further states* | 1 | **0** |",
        "| alarm | accepts |  |",
        "| *wrong in 1 states of nginx* | n/a | 0 |",
    ]


def test_the_size_of_an_image(tmp_path: Path) -> None:
    """The size is the sum of the compressed layers for amd64."""
    layout = Layout(tmp_path / "image", datetime.now(UTC), lambda tar: tar[:100])
    layers = {name: {name: File(b"")} for name in "ab"}
    layout.finish([layout.image("arm64", {}, {}), layout.image("amd64", layers, {})], "name", {})
    assert image_bytes(layout.folder) == 200


def test_the_page_matches_the_samples() -> None:
    """The page has every table, and `make docs` would not change any."""
    page = (DOCS / "explanations/benchmarks.md").read_text()
    shown = dict(re.findall(r"(?s)<!-- bench:(\w+) -->\n(.*?)<!-- end -->", page))
    assert shown == {
        name: docs_tables.content(f"bench:{name}", DOCS) for name in (*TABLES, "machine")
    }


def test_the_readme_matches_the_samples() -> None:
    """The comparison on the front page comes from the stored samples."""
    assert docs_tables.content("bench:summary", DOCS) in (DOCS.parent / "README.md").read_text()
