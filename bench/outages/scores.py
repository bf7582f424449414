"""Turns the record of a case into figures. All times are `monotonic()`."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from bench.competitors import HEALTH_CHECK
from bench.results import Goal, Row

from .cases import Case
from .deployments import Reply
from .prometheus import Alert

STALL_SECONDS = 5.0
MONITOR = "monitor"


@dataclass(frozen=True)
class Report:
    """The content of `/healthz`. If the port did not answer, `severity` is None."""

    time: float
    severity: str | None
    blamed: tuple[str, ...] = ()
    headline: str = ""

    @classmethod
    def of(cls, reply: Reply) -> Report:
        """Parse a reply."""
        if reply.status != 200:
            return cls(reply.ended, None, headline="no answer")
        document = json.loads(reply.body)
        blamed = (
            name
            for name, (check,) in document["checks"].items()
            if check["condition"] in ("degraded", "down")
        )
        return cls(reply.ended, document["severity"], tuple(blamed), document.get("output", ""))

    @property
    def is_alarm(self) -> bool:
        """True for the severities that cause the critical alert if they last."""
        return self.severity in ("major", "outage")


@dataclass
class Record:
    """All replies during a case. `competitor` and `alerts` are None if that watcher did not run."""

    case: Case
    began: float
    ended: float
    requests: list[Reply]
    reports: dict[str, list[Report]] = field(default_factory=dict)
    competitor: list[Reply] | None = None
    alerts: list[Alert] | None = None

    def failures(self) -> list[float]:
        """Return when each request failed, or had waited for five seconds, as its user saw it."""
        times = []
        for reply in self.requests:
            if reply.ended - reply.sent > STALL_SECONDS:
                times.append(reply.sent + STALL_SECONDS)
            elif reply.has_failed:
                times.append(reply.ended)
        return [at for at in times if at < self.ended]

    def _delay(self, times: Sequence[float]) -> float | None:
        """Return the seconds from the first failure, or else the fault, to the first of `times`."""
        if not times:
            return None
        return max(0, min(times) - min(self.failures(), default=self.began))

    def report_delay(self) -> float | None:
        """Return the seconds until the alarm. An alert counts only if the port did not answer."""
        reports = self.reports[self.case.subject]
        delay = self._delay([report.time for report in reports if report.is_alarm])
        if delay is None and any(report.severity is None for report in reports):
            return self.alert_delay()
        return delay

    def alert_delay(self) -> float | None:
        """Return the seconds until the first alert about the pod that has the outage."""
        alerts = self.alerts or []
        return self._delay([alert.time for alert in alerts if alert.pod == self.case.subject])

    def competitor_delay(self) -> float | None:
        """Return the seconds until django-health-check returned an error, or timed out."""
        return self._delay([reply.ended for reply in self.competitor or [] if reply.has_failed])

    def blamed(self) -> set[str]:
        """Return the dependencies that any pod called degraded or down, even for a moment."""
        return {name for pod in self.reports.values() for report in pod for name in report.blamed}

    def wrongly_blamed(self) -> set[str]:
        """Return the blamed dependencies that were healthy."""
        return self.blamed() - {self.case.culprit}

    def alarm_share(self, pod: str) -> float:
        """Return the percentage of a pod's reports that were alarms."""
        reports = self.reports[pod]
        return 100 * len([report for report in reports if report.is_alarm]) / len(reports)

    def is_calm(self) -> bool:
        """Return True if no request failed, and no watcher raised an alarm."""
        if self.failures() or self.competitor_delay() is not None:
            return False
        return not any(self.alarm_share(pod) for pod in self.reports)


def case_row(record: Record) -> Row:
    """Return the figures of one case. A watcher that ran and reported nothing has no delay."""
    case = record.case
    alerts = sorted({f"{alert.name} ({alert.pod})" for alert in record.alerts or []})
    figures: dict[str, float | None] = {"wrongly blamed": len(record.wrongly_blamed())}
    if record.alerts is not None:
        figures["alerts"] = len(alerts)
    if case.is_healthy:
        figures["alarm (%)"] = max(map(record.alarm_share, record.reports))
    else:
        figures["alarm (%)"] = record.alarm_share(case.subject)
        figures["failed (%)"] = 100 * len(record.failures()) / len(record.requests)
        figures[MONITOR] = record.report_delay()
        figures["first alert"] = record.alert_delay()
    if record.competitor is not None:
        figures["competitor's checks"] = len(record.competitor)
        figures[HEALTH_CHECK] = record.competitor_delay()
    reports = record.reports[case.subject]
    first = next((report.headline for report in reports if report.is_alarm), "none")
    note = (
        f"{case.name}. First alarm: {first}. At the end: {reports[-1].headline}. "
        f"Blamed: {sorted(record.blamed())}. Alerts: {alerts}."
    )
    samples = {name: [value] for name, value in figures.items() if value is not None}
    kind = "healthy" if case.is_healthy else "outage"
    return Row(f"{kind}/{case.name}", case.name, "s", samples, note=note)


def goal_rows(records: Sequence[Record]) -> Iterator[Row]:
    """Yield the totals of all cases, with their goals."""

    def total(key: str, title: str, unit: str, values: list[float], limit: float) -> Row:
        return Row(f"monitor-goal/{key}", title, unit, {MONITOR: values}, Goal(limit))

    outages = [record for record in records if not record.case.is_healthy]
    healthy = [record for record in records if record.case.is_healthy]
    missed = [record for record in outages if record.report_delay() is None]
    delays = [delay for delay in map(Record.report_delay, outages) if delay is not None]
    title = f"missed outages, of {len(outages)}"
    yield total("missed", title, "outages", [len(missed)], len(outages) // 10)
    yield total("delay", "median time until the report", "s", delays, 8)
    lost = [record for record in missed if record.competitor_delay() is not None]
    yield total("competitor", f"outages that only {HEALTH_CHECK} found", "outages", [len(lost)], 0)
    long = [record for record in outages if record.alerts is not None]
    silent = [record for record in long if record.alert_delay() is None]
    yield total("silent", "long outages without an alert", "outages", [len(silent)], 0)
    wrong = [record for record in records if record.wrongly_blamed()]
    yield total("blame", "cases that blame a healthy dependency", "cases", [len(wrong)], 0)
    noisy = [record for record in healthy if record.alerts]
    yield total("alerts", "healthy cases with an alert", "cases", [len(noisy)], 0)
