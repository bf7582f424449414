"""Lets three watchers see the same outages, and the same healthy minutes."""

from __future__ import annotations

import random
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from http.client import HTTPException

from bench.launch import Failed
from bench.results import Goal, Row
from bench.rivals import HEALTH_CHECK
from tests.monitor.replicas import Replica
from tests.monitor.shop.outages import Outage, changes, count_alarms, is_alarm, is_healthy, wait_for
from tests.monitor.shop.scene import INTERVAL_SECONDS, SLOW_SECONDS, Report, Series, Shop, watch

CALLS, PROBES = "monitor with calls", "probes alone"
WATCHERS = CALLS, PROBES, HEALTH_CHECK
DEPENDENCIES = "db", "cache", "api"
# This is enough for one interval, and three probes that time out.
OUTAGE_SECONDS = 30.0
# The monitor should raise an alarm this soon after the first failed call.
GOAL_SECONDS = 3.0


@dataclass(frozen=True)
class Finding:
    """One watcher's view of an outage.

    delay: the seconds from the first failed call, or else from the start, to the first alarm.
    alarms: how often an alarm began, up to the recovery.
    """

    delay: float | None
    alarms: int


@dataclass(frozen=True)
class Trial:
    """One outage. `findings` follow the order of `WATCHERS`.

    first_failure: the seconds from the start to the first failed call.
    is_right: True if our monitor raised one alarm, with the right reason, and stayed ready.
    """

    outage: str
    requests: int
    failed: int
    first_failure: float | None
    is_right: bool
    findings: tuple[Finding, ...]


class Scene:
    """A shop with django-health-check, and a second monitor that knows none of its calls."""

    def __init__(self, stack: ExitStack, packages: Sequence[str], *, ignore: bool = True) -> None:
        self.shop = Shop(
            stack, module="bench.outages.application", packages=packages, ignore_user_errors=ignore
        )
        sidecar = stack.enter_context(Replica(*self.shop.targets, every=INTERVAL_SECONDS))
        self.watchers = {
            CALLS: self.shop.reports,
            PROBES: watch(stack, sidecar),
            HEALTH_CHECK: Series(stack, self._ask_health_check, INTERVAL_SECONDS, threads=2),
        }
        self._recover("the start")

    def _ask_health_check(self) -> Report:
        """Request the page. Any failure counts as an alarm for the right dependency."""
        try:
            status, message = self.shop.replica.ask("/health/?format=json", self.shop.port)
            condition = "up" if status == 200 else "error"
        except (OSError, HTTPException):
            condition, message = "no reply", ""
        return Report(
            time.monotonic(),
            condition == "up",
            dict.fromkeys(DEPENDENCIES, condition),
            dict.fromkeys(DEPENDENCIES, message),
        )

    def _recover(self, event: str) -> None:
        if not wait_for(lambda: is_healthy(self.shop, *self.watchers.values())):
            last = {name: watcher.latest().conditions for name, watcher in self.watchers.items()}
            raise Failed(f"the shop is not healthy after {event}: {last}")

    def play(self, outage: Outage) -> Trial:
        """Cause an outage at a random moment of the interval, and wait for the recovery."""
        time.sleep(random.uniform(0, INTERVAL_SECONDS))
        began = time.monotonic()
        with outage.cause(self.shop):
            time.sleep(OUTAGE_SECONDS)
            ended = time.monotonic()
            last_report = self.shop.reports.latest()
        self._recover(f"'{outage.name}'")
        # The repair may rescue later requests, before they reach the slow limit.
        orders = self.shop.orders.between(began, ended - SLOW_SECONDS)
        failure = self.shop.first_failed_call(began)
        reports = [watcher.between(began, time.monotonic()) for watcher in self.watchers.values()]
        findings = tuple(find(each, outage.dependency, failure or began, ended) for each in reports)
        stayed_ready = all(report.is_ready for report in reports[0])
        print(f"  {outage.name}: done", file=sys.stderr, flush=True)
        return Trial(
            outage.name,
            len(orders),
            orders.count(False),
            None if failure is None else round(failure - began, 3),
            outage.matches(last_report) and findings[0].alarms == 1 and stayed_ready,
            findings,
        )


def find(reports: Sequence[Report], dependency: str, origin: float, repair: float) -> Finding:
    """Return a watcher's view of an outage. The delay counts from `origin`."""
    during = [report for report in reports if report.time < repair]
    alarms = [report for report in during if is_alarm(report.conditions[dependency])]
    return Finding(
        round(alarms[0].time - origin, 3) if alarms else None,
        count_alarms(changes(reports, dependency)),
    )


def play(packages: Sequence[str], outages: Sequence[Outage]) -> list[Trial]:
    """Play these outages in a new shop, in a random order."""
    with ExitStack() as stack:
        scene = Scene(stack, packages)
        return [scene.play(outage) for outage in random.sample(outages, len(outages))]


def rows(trials: Sequence[Trial]) -> Iterator[Row]:
    """Yield the rows for the trials of one outage. A trial without an alarm has no delay."""
    name = trials[0].outage
    failed = [100 * trial.failed / trial.requests for trial in trials]
    yield Row(f"outage-failed/{name}", f"{name}: failed requests", "%", {CALLS: failed})
    delays = {
        watcher: [delay for trial in trials if (delay := trial.findings[index].delay) is not None]
        for index, watcher in enumerate(WATCHERS)
    }
    has_failed_calls = any(trial.first_failure is not None for trial in trials)
    goals = [Goal(GOAL_SECONDS, subject=CALLS, figure="max")] if has_failed_calls else []
    title = f"{name}: time until the alarm"
    yield Row(f"outage-alarm/{name}", title, "s", delays, *goals, paired=False)
    wrong = {CALLS: [float(not trial.is_right) for trial in trials]}
    title = f"{name}: wrong or missing reports"
    yield Row(f"outage-wrong/{name}", title, "reports", wrong, Goal(0, figure="max"))


def false_alarms(packages: Sequence[str], seconds: int, ignore: bool) -> Row:
    """Count the alarms in a healthy shop. Without `ignore`, user errors count as failed calls."""
    with ExitStack() as stack:
        scene = Scene(stack, packages, ignore=ignore)
        began = time.monotonic()
        time.sleep(seconds)
        orders = scene.shop.orders.between(began, began + seconds)
        alarms: dict[str, list[float]] = {}
        for name, watcher in scene.watchers.items():
            reports = watcher.between(began, began + seconds)
            worst = (max(report.conditions.values(), key=is_alarm) for report in reports)
            alarms[name] = [count_alarms(worst)]
    how = "with" if ignore else "without"
    return Row(
        f"healthy/{how}-ignore",
        f"alarms in {seconds} s, {how} `ignore=`",
        "alarms",
        alarms,
        Goal(0, figure="max"),
        note=f"{how.title()} `ignore=`, {orders.count(False)} of {len(orders)} requests failed.",
    )
