"""A run stores its samples, and the pages show them."""

import re
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest

from bench import docs_tables, session, store
from bench.competitors import DEFAULT_GATE, GATE, WAIT4X
from bench.docs_tables import TABLES, Samples
from bench.launch import Failed
from bench.results import Goal, Row
from bench.size import image_bytes
from docgen.docs_tables import DOCS
from image.layout import File, Layout


def stored(folder: Path, *rows: Row) -> Samples:
    store.write(folder / "a.json", "a", store.Section("2026-01-02", "abc", "", {}, "", [*rows]))
    return Samples(folder)


@pytest.mark.slow
def test_a_failed_measure_keeps_its_earlier_samples(tmp_path: Path) -> None:
    """Half a measure replaces nothing, and the next measure still runs."""

    def giving(value: int, *, fails: bool = False) -> session.Measure:
        def measure(_programs: object, *, quick: bool) -> Iterator[Row]:
            yield Row("k", "ms", {GATE: [value]})
            if fails:
                raise Failed("no luck")

        return measure

    options = session.parser("bench", "", ()).parse_args([f"--output={tmp_path}"])
    assert session.run("local", {"first": giving(1), "second": giving(1)}, options) == 0
    assert session.run("local", {"first": giving(2, fails=True), "second": giving(2)}, options) == 1
    sections = store.read(tmp_path / "local.json").values()
    assert [section.rows[0].figure(GATE) for section in sections] == [1, 2]


@pytest.mark.parametrize(
    ("goal", "outcome"),
    [
        (Goal(1), "median 1, goal 1: met"),
        (Goal(9, figure="max"), "max 10, goal 9: MISSED"),
        (Goal(0.5, WAIT4X), "ratio to wait4x 0.25, goal 0.5: met"),
        (Goal(0.5, WAIT4X, "mean"), "ratio to wait4x 1, goal 0.5: MISSED"),
    ],
)
def test_goals(goal: Goal, outcome: str) -> None:
    """A goal limits our figure, or its ratio to a competitor's."""
    row = Row("k", "ms", {GATE: [1, 1, 10], WAIT4X: [4, 4, 4]}, goal)
    assert row.report() == f"k (ms): {GATE} 1 (1 to 10); wait4x 4; {outcome}"


def test_the_table_of_costs(tmp_path: Path) -> None:
    """Each line has the figure that its label names, and the best one is bold."""
    keys = {key for key, _ in docs_tables.COSTS.values()}
    rows = (Row(key, "s", {GATE: [1, 1, 10], WAIT4X: [3]}) for key in keys)
    lines = TABLES["costs"](stored(tmp_path, *rows)).splitlines()
    assert "| late user at MariaDB: mean delay (s) | 4 | **3** |" in lines
    assert "| late user at MariaDB: longest delay (s) | 10 | **3** |" in lines
    assert "| start: CPU time (s) | **1** | 3 |" in lines


def test_the_table_of_migrations_adds_up_all_rounds(tmp_path: Path) -> None:
    """An error in a single round counts."""
    samples = stored(
        tmp_path,
        Row("migrations/early/install", "pods", {GATE: [0, 0], WAIT4X: [0, 1]}),
        Row("migrations/early/upgrade", "pods", {GATE: [0, 0], WAIT4X: [1, 1]}),
        Row("migrations/blocked/install", "pods", {GATE: [0, 0], WAIT4X: [0, 0]}),
    )
    head, _, *lines = TABLES["migrations"](samples).splitlines()
    assert head == "| in 4 releases | early starts | blocked pods |"
    assert lines == [f"| {GATE} | **0** | 0 |", "| wait4x | 3 | 0 |"]


def test_the_tables_of_verdicts(tmp_path: Path) -> None:
    """Each group has its total, and each state its errors. A program may have no verdict."""
    samples = stored(
        tmp_path,
        Row("verdicts/databases/usable/console", "", {DEFAULT_GATE: [0], WAIT4X: [1]}),
        Row("verdicts/databases/unusable/locked", "", {DEFAULT_GATE: [1], WAIT4X: [1]}),
        Row("verdicts/further/unusable/alarm", "", {DEFAULT_GATE: [1], WAIT4X: [0]}),
        Row("verdicts/nginx/usable/healthy", "", {WAIT4X: [0]}),
    )
    assert TABLES["verdicts"](samples).splitlines()[2:] == [
        "| 2 states of databases | **1** | 2 |",
        "| 1 further states | 1 | **0** |",
        "| 1 states of nginx | n/a | 0 |",
    ]
    assert [line for line in TABLES["states"](samples).splitlines() if "usable" in line] == [
        "| locked (unusable) | accepts | accepts |",
        "| console (usable) |  | refuses |",
        "| alarm (unusable) | accepts |  |",
        "| healthy (usable) | n/a |  |",
    ]


def test_the_size_of_an_image(tmp_path: Path) -> None:
    """The size is the sum of the compressed layers for amd64."""
    layout = Layout(tmp_path / "image", datetime.now(UTC), lambda tar: tar[:100])
    layers = {name: {name: File(b"")} for name in "ab"}
    layout.finish([layout.image("arm64", {}, {}), layout.image("amd64", layers, {})], "name", {})
    assert image_bytes(layout.folder) == 200


@pytest.mark.parametrize("page", ["README.md", "docs/comparison.md", "bench/README.md"])
def test_the_page_matches_the_samples(page: str) -> None:
    """The page has figures, and `make docs` would not change any."""
    text = (DOCS.parent / page).read_text()
    shown = dict(re.findall(r"(?s)<!-- (bench:\w+) -->\n(.*?)<!-- end -->", text))
    assert shown
    assert shown == {mark: docs_tables.content(mark, DOCS) for mark in shown}
