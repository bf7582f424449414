"""The metrics for Prometheus.

A dependency has the same series in every condition, so that no alert loses its data. Only a new
cause adds a series, which then stays.
"""

from __future__ import annotations

from collections.abc import Iterator

from prometheus_client import CollectorRegistry, Metric
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, SummaryMetricFamily
from prometheus_client.exposition import choose_encoder
from prometheus_client.registry import Collector

from .health import Condition, Health, Severity, Status


class HealthCollector(Collector):
    """The metrics of one moment."""

    def __init__(self, health: Health) -> None:
        self._is_ready = health.status != Status.FAIL
        self._severity = health.severity
        # A name from the command line may contain bytes that are not UTF-8.
        self._dependencies = {
            name.encode(errors="replace").decode(): dependency
            for name, dependency in health.by_name().items()
        }

    def collect(self) -> Iterator[Metric]:
        """Yield all metrics."""
        yield GaugeMetricFamily(
            "precheck_ready", "1 if this replica is ready, 0 if not.", int(self._is_ready)
        )
        yield from self._conditions()
        yield from self._probes()
        yield from self._calls()
        yield from self._severities()

    def _conditions(self) -> list[Metric]:
        up = GaugeMetricFamily(
            "precheck_dependency_up",
            "1 if the application can use the dependency, 0 if it cannot or if this is not known.",
            labels=["dependency"],
        )
        states = GaugeMetricFamily(
            "precheck_dependency_state",
            "1 for the current state, 0 for the others.",
            labels=["dependency", "state"],
        )
        causes = GaugeMetricFamily(
            "precheck_dependency_cause",
            "1 for the reason why the last probe failed, 0 for the reasons of earlier failures.",
            labels=["dependency", "cause"],
        )
        for name, dependency in self._dependencies.items():
            up.add_metric([name], int(dependency.usable is True))
            for condition in Condition:
                states.add_metric([name, condition], int(condition == dependency.condition))
            for cause, _ in dependency.failures:
                causes.add_metric([name, cause], int(cause == dependency.cause))
        return [up, states, causes]

    def _probes(self) -> list[Metric]:
        counts = CounterMetricFamily(
            "precheck_dependency_probes",
            "The number of probes. The result is ready, or the cause of the failure.",
            labels=["dependency", "result"],
        )
        durations = SummaryMetricFamily(
            "precheck_dependency_probe_seconds",
            "How long the probes took.",
            labels=["dependency"],
            unit="seconds",
        )
        last_good = GaugeMetricFamily(
            "precheck_dependency_last_good_timestamp_seconds",
            "The time of the last successful probe in seconds since 1970, or 0 if there was none.",
            labels=["dependency"],
            unit="seconds",
        )
        for name, dependency in self._dependencies.items():
            for result, count in (("ready", dependency.successes), *dependency.failures):
                counts.add_metric([name, result], count)
            durations.add_metric([name], dependency.probes, round(dependency.seconds, 6))
            last_good.add_metric([name], round(dependency.last_good or 0, 3))
        return [counts, durations, last_good]

    def _calls(self) -> list[Metric]:
        counts = CounterMetricFamily(
            "precheck_dependency_calls",
            "The number of the application's calls that have ended. The result is ok or failed.",
            labels=["dependency", "result"],
        )
        durations = SummaryMetricFamily(
            "precheck_dependency_call_seconds",
            "How long the calls took.",
            labels=["dependency"],
            unit="seconds",
        )
        hanging = GaugeMetricFamily(
            "precheck_dependency_hanging_calls",
            "The number of calls that have exceeded the slow limit, and still run.",
            labels=["dependency"],
        )
        for name, dependency in self._dependencies.items():
            totals = dependency.calls.totals
            counts.add_metric([name, "ok"], totals.calls - totals.failed)
            counts.add_metric([name, "failed"], totals.failed)
            durations.add_metric([name], totals.calls, round(totals.seconds, 6))
            hanging.add_metric([name], dependency.calls.hanging)
        return [counts, durations, hanging]

    def _severities(self) -> list[Metric]:
        severities = GaugeMetricFamily(
            "precheck_severity",
            "1 for the current severity of this replica, 0 for the others.",
            labels=["severity"],
        )
        for severity in Severity:
            severities.add_metric([severity], int(severity == self._severity))
        labels = GaugeMetricFamily(
            "precheck_dependency_info",
            "Always 1. The labels contain the options of the dependency.",
            labels=["dependency", "urgency", "runbook"],
        )
        for name, dependency in self._dependencies.items():
            labels.add_metric([name, dependency.urgency, dependency.runbook], 1)
        return [severities, labels]


def exposition(health: Health, *, openmetrics: bool) -> tuple[bytes, str]:
    """Return the page and its content type: OpenMetrics, or Prometheus's older text format."""
    registry = CollectorRegistry()
    registry.register(HealthCollector(health))
    accept = "application/openmetrics-text; version=1.0.0" if openmetrics else "text/plain"
    encode, content_type = choose_encoder(accept)
    return encode(registry), content_type
