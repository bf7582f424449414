"""How the benchmark of outages turns reports into its table."""

from __future__ import annotations

import pytest

from bench.outages.page import cell, line
from bench.outages.trials import Finding, Trial, find
from tests.monitor.shop.scene import Report


def test_the_first_alarm_and_the_last_condition() -> None:
    """`doubtful` is not an alarm. After the repair, reports count only as further alarms."""
    conditions = "up", "doubtful", "degraded", "down", "up", "degraded"
    reports = [Report(at, True, {"db": name}, {"db": ""}) for at, name in enumerate(conditions)]
    assert find(reports, "db", origin=0.5, repair=3.5) == Finding(1.5, 2, "degraded → down", "")
    assert find(reports, "db", origin=0.5, repair=1.5).delay is None


def test_a_cell_shows_missed_outages() -> None:
    """The median does not hide a run without an alarm."""
    findings = [Finding(1, 1, "down", ""), Finding(4, 1, "down", ""), Finding(None, 0, "up", "")]
    assert cell(findings) == "down or up, 2.5 s (4.0); no alarm in 1 of 3 runs"


@pytest.mark.parametrize(
    ("delay", "is_right", "result"),
    [(3.0, True, "met"), (3.1, True, "**missed**"), (1.0, False, "**missed**")],
)
def test_each_run_must_meet_the_goal(delay: float, is_right: bool, result: str) -> None:
    """One late or wrong report is enough to miss the goal."""
    good = Trial("killed", 9, 9, 0.0, True, (Finding(1, 1, "down", ""),))
    other = Trial("killed", 9, 9, 0.0, is_right, (Finding(delay, 1, "down", ""),))
    assert line([good, good, other])[-1] == result
