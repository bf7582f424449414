"""The reports say when the gate starts the application anyway."""

import pytest

from service_precheck.core.causes import Cause
from service_precheck.engine.state import starts_anyway_in
from service_precheck.report.plain import Plain
from service_precheck.report.table import Style, Table
from tests.engine.simulated import DOWN, UP, Simulation
from tests.report.reading import written
from tests.report.states import Gate, leaf

GUESS = leaf("db", Cause.REFUSED, "refused", skip_after=180.0, found_in=("DB_HOST",))
LIMIT = "#timeout=1m#on-timeout=start"


@pytest.mark.parametrize(
    ("texts", "timeout", "expected"),
    [
        ([f"x://a{LIMIT}"], None, 60),
        ([f"x://a{LIMIT}", "x://b#timeout=3m#on-timeout=start"], None, 180),
        ([f"x://a{LIMIT}", "x://up", "x://b#optional"], 600, 60),
        ([f"any(x://a, x://b){LIMIT}"], None, 60),
        ([f"any(x://a#timeout=20s, x://b#timeout=20s){LIMIT}"], None, 20),
        ([f"all(x://a{LIMIT}, x://up)"], None, 60),
        ([f"x://a{LIMIT}", "x://b#timeout=5m"], None, None),
        ([f"x://a{LIMIT}"], 30, None),
        (["x://a#timeout=1m"], None, None),
    ],
)
def test_the_announced_time_is_true(
    texts: list[str], timeout: int | None, expected: int | None
) -> None:
    """The gate opens at that time. If it announces none, it does not open."""
    announced = []
    with Simulation() as sim:
        for host, verdict in (("a", DOWN), ("b", DOWN), ("up", UP)):
            sim.returns(host, verdict)
        sim.at(10, lambda: announced.append(sim.gate and sim.gate.states()))
        outcome = sim.run(*texts, timeout=timeout)
    assert announced[0]
    assert starts_anyway_in(announced[0], 0, timeout) == expected
    assert (round(outcome.waited) if outcome.ready else None) == expected


def test_the_log() -> None:
    """It says so once beside the first hint, and in each reminder."""

    def report(plain: Plain) -> None:
        plain.lasted(GUESS)
        plain.lasted(GUESS)
        plain.tick(0)

    lines = [line for line in written(report, Gate(GUESS, waited=30)) if "anyway" in line]
    assert lines == [
        "note: the application starts anyway in 2 min 30 s; to prevent that, write auto#required",
        "still waiting after 30 s; the application starts anyway in 2 min 30 s:",
    ]


def test_the_table() -> None:
    """The heading fits into 80 columns."""
    table = Table((GUESS,), 72.4, {}, 80, Style({"NO_COLOR": "1"}, verbose=False))
    assert table.frame(24, None)[0].endswith("after 1 min 12 s, starts anyway in 1 min 48 s")


@pytest.mark.parametrize("columns", [40, 80])
def test_a_row_announces_its_skip(columns: int) -> None:
    """It does so even if another server blocks, but not if the gate ends before the skip."""
    states = (leaf("kv", Cause.REFUSED, "refused"), GUESS)
    table = Table(states, 72.4, {}, columns, Style({"NO_COLOR": "1"}, verbose=False))
    *others, last = table.frame(24, None)
    assert last.strip() == "the gate skips it in 1 min 48 s"
    assert "skips" not in "".join([*others, *table.frame(24, 100.0), *table.summary([])])
