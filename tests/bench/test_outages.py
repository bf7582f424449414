"""How the benchmark of outages turns reports into samples."""

from __future__ import annotations

import pytest

from bench.outages.trials import Finding, Trial, find, rows
from tests.monitor.shop.scene import Report


def test_the_first_alarm_counts() -> None:
    """`doubtful` is not an alarm. After the repair, reports count only as further alarms."""
    conditions = "up", "doubtful", "degraded", "down", "up", "degraded"
    reports = [Report(at, True, {"db": name}, {"db": ""}) for at, name in enumerate(conditions)]
    assert find(reports, "db", origin=0.5, repair=3.5) == Finding(1.5, 2)
    assert find(reports, "db", origin=0.5, repair=1.5).delay is None


@pytest.mark.parametrize(
    ("delay", "is_right", "is_met"), [(3.0, True, True), (3.1, True, False), (1.0, False, False)]
)
def test_each_run_must_meet_the_goal(delay: float, is_right: bool, is_met: bool) -> None:
    """One late or wrong report is enough to miss the goal."""
    rivals = Finding(None, 0), Finding(9, 1)
    good = Trial("killed", 9, 9, 0.0, True, (Finding(1, 1), *rivals))
    other = Trial("killed", 9, 9, 0.0, is_right, (Finding(delay, 1), *rivals))
    verdicts = [verdict for row in rows([good, good, other]) for verdict in row.verdicts()]
    assert all(verdict.endswith("; met") for verdict in verdicts) == is_met
