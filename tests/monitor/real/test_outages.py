"""Ten outages of an application under load, which tracks its calls with `track`."""

import time
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass

import pytest

from harness.monitor.shop.outages import (
    OUTAGES,
    Outage,
    changes,
    count_alarms,
    is_healthy,
    wait_for,
)
from harness.monitor.shop.scene import PASSWORD, Report, Shop

pytestmark = pytest.mark.timeout(240)

INTERVAL_SECONDS = 4.0
# An outage continues for this long after the right report.
HOLD_SECONDS = 1.5


@dataclass(frozen=True)
class Course:
    """The orders and the reports during an outage, and the reports after its repair."""

    orders: list[bool]
    during: list[Report]
    after: list[Report]


def play(shop: Shop, outage: Outage) -> Course:
    """Cause an outage until the monitor reports it, and then wait for the recovery."""
    began = time.monotonic()
    with outage.cause(shop):
        wait_for(lambda: outage.matches(shop.reports.latest()))
        time.sleep(HOLD_SECONDS)
        ended = time.monotonic()
        during = shop.reports.between(began, ended)
    wait_for(lambda: is_healthy(shop))
    after = shop.reports.between(ended, time.monotonic())
    return Course(shop.orders.between(began, ended), during, after)


@pytest.fixture(scope="module")
def shop() -> Iterator[Shop]:
    with ExitStack() as stack:
        yield Shop(stack, every=INTERVAL_SECONDS)


@pytest.mark.parametrize("outage", OUTAGES, ids=lambda outage: outage.name)
def test_outage(shop: Shop, outage: Outage) -> None:
    """The monitor raises one alarm with the right reason, and recovers. The replica stays ready."""
    assert wait_for(lambda: is_healthy(shop)), shop.reports.latest()
    course = play(shop, outage)
    reports = course.during + course.after
    assert (False in course.orders) == outage.harms_users
    assert outage.matches(course.during[-1]), course.during[-1]
    assert all(report.is_ready for report in reports)
    assert PASSWORD not in str(reports)

    for part in (course.during, course.after):
        conditions = changes(part, outage.dependency)
        assert len(conditions) == len(set(conditions)), conditions
        assert "down" not in conditions or outage.condition == "down", conditions
    for dependency in reports[-1].conditions:
        conditions = changes(reports, dependency)
        messages = {report.messages[dependency] for report in reports}
        assert count_alarms(conditions) == int(dependency == outage.dependency), messages
        assert conditions[-1] == "up"
