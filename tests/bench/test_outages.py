"""How the benchmark of outages turns replies into figures."""

from dataclasses import replace

import pytest

from bench.outages.cases import Case
from bench.outages.cost import added
from bench.outages.deployments import WAGTAIL, Reply
from bench.outages.prometheus import Alert
from bench.outages.scores import Record, Report, goal_rows

pytestmark = pytest.mark.slow

OUTAGE = Record(Case(WAGTAIL, "broken", culprit="db"), began=0, ended=420, requests=[])


@pytest.mark.parametrize(
    ("reply", "delay"),
    [
        pytest.param(Reply(1, 2, 500), 8, id="error"),
        pytest.param(Reply(1, 2, None), 8, id="lost connection"),
        pytest.param(Reply(1, 31, 500), 4, id="stall"),
        pytest.param(Reply(11, 12, 500), 0, id="after the report"),
        pytest.param(Reply(1, 2, 404), 10, id="no failure"),
        pytest.param(Reply(419, 421, None), 10, id="killed after the case"),
    ],
)
def test_the_clock_starts_with_the_first_failure(reply: Reply, delay: float) -> None:
    """Without a failure, it starts with the fault. `minor` and silence do not stop it."""
    reports = [Report(3, "minor"), Report(4, None), Report(10, "major"), Report(11, "outage")]
    assert replace(OUTAGE, requests=[reply], reports={"web": reports}).report_delay() == delay


@pytest.mark.parametrize(("severity", "delay"), [(None, 330), ("ok", None)])
def test_an_alert_counts_only_for_a_silent_port(severity: str | None, delay: float | None) -> None:
    """Reports and alerts of another pod never count."""
    reports = {"web": [Report(1, severity)], "worker": [Report(1, "major")]}
    alerts = [Alert(300, "Any", "worker"), Alert(330, "Any", "web")]
    assert replace(OUTAGE, reports=reports, alerts=alerts).report_delay() == delay


def test_each_error_misses_its_goal() -> None:
    """A right report meets all goals. One error of each kind misses all of them."""

    def results(*records: Record) -> set[bool]:
        return {text.endswith("; met") for row in goal_rows(records) for text in row.verdicts()}

    assert results(replace(OUTAGE, reports={"web": [Report(8, "major", ("db",))]})) == {True}
    missed = replace(OUTAGE, reports={"web": []}, competitor=[Reply(1, 2, 500)], alerts=[])
    wrong = replace(OUTAGE, reports={"web": [Report(9, "major", ("db", "cache"))]})
    healthy = Case(WAGTAIL, "slow", is_healthy=True)
    noisy = replace(OUTAGE, case=healthy, alerts=[Alert(1, "Any", None)])
    assert results(missed, wrong, noisy) == {False}


def test_the_added_time_compares_within_each_turn() -> None:
    """Neither a machine that slows down nor a single pause changes the result."""
    assert added([90, 20.4, 40.8], [10, 20, 40]) == pytest.approx(2)
