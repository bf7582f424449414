"""The metrics for Prometheus.

A dependency has the same series in every condition, so that no alert loses its data. Only a new
cause adds a series, which then stays.
"""

from collections.abc import Iterator

from prometheus_client import CollectorRegistry, Metric
from prometheus_client.exposition import choose_encoder
from prometheus_client.registry import Collector

from .health import Condition, Dependency, Health, Severity, Status

# The help for each name and type, without the prefix `precheck_`.
HELP = {
    ("ready", "gauge"): "1 if this replica is ready, 0 if not.",
    ("dependency_up", "gauge"): (
        "1 if the application can use the dependency, 0 if it cannot or if this is not known."
    ),
    ("dependency_state", "gauge"): "1 for the current state, 0 for the others.",
    ("dependency_cause", "gauge"): (
        "1 for the reason why the last probe failed, 0 for the reasons of earlier failures."
    ),
    ("dependency_probes", "counter"): (
        "The number of probes. The result is ready, or the cause of the failure."
    ),
    ("dependency_probe_seconds", "summary"): "How long the probes took.",
    ("dependency_last_good_timestamp_seconds", "gauge"): (
        "The time of the last successful probe in seconds since 1970, or 0 if there was none."
    ),
    ("dependency_calls", "counter"): (
        "The number of the application's calls that have ended. The result is ok or failed."
    ),
    ("dependency_call_seconds", "summary"): "How long the calls took.",
    ("dependency_hanging_calls", "gauge"): (
        "The number of calls that are still running after slow_seconds."
    ),
    ("severity", "gauge"): "1 for the current severity of this replica, 0 for the others.",
    ("dependency_info", "gauge"): "Always 1. The labels contain the options of the dependency.",
    ("requests", "counter"): (
        "The number of requests and tasks that have ended. The result is ok or failed."
    ),
    ("stalled_requests", "gauge"): "The number of requests and tasks that are stalled now.",
    ("requests_failing", "gauge"): (
        "1 if too many recent requests have failed or stalled, 0 if not."
    ),
}


class HealthCollector(Collector):
    """The metrics of one moment."""

    def __init__(self, health: Health) -> None:
        self._health = health

    def collect(self) -> Iterator[Metric]:
        """Return all metrics."""
        metrics = {}
        for (name, kind), text in HELP.items():
            unit = "seconds" if name.endswith("_seconds") else ""
            metrics[name] = Metric(f"precheck_{name}", text, kind, unit)

        def add(name: str, suffix: str, labels: dict[str, str], value: float) -> None:
            metrics[name].add_sample(f"precheck_{name}{suffix}", labels, value)

        health = self._health
        add("ready", "", {}, int(health.status != Status.FAIL))
        for severity in Severity:
            add("severity", "", {"severity": severity}, int(severity == health.severity))
        totals = health.requests.totals
        add("requests", "_total", {"result": "ok"}, totals.calls - totals.failed)
        add("requests", "_total", {"result": "failed"}, totals.failed)
        add("stalled_requests", "", {}, health.requests.stalled)
        add("requests_failing", "", {}, int(health.requests.are_failing))
        # A name from the command line may contain bytes that are not UTF-8.
        named = {name.encode(errors="replace").decode(): d for name, d in health.by_name().items()}
        for label, dependency in named.items():
            for name, suffix, labels, value in _samples(dependency):
                add(f"dependency_{name}", suffix, {"dependency": label} | labels, value)
        return iter(metrics.values())


def _samples(dependency: Dependency) -> Iterator[tuple[str, str, dict[str, str], float]]:
    """Yield the metric, the suffix, the labels and the value of each sample."""
    yield "up", "", {}, int(dependency.usable is True)
    for condition in Condition:
        yield "state", "", {"state": condition}, int(condition == dependency.condition)
    yield "probes", "_total", {"result": "ready"}, dependency.successes
    for cause, count in dependency.failures:
        yield "cause", "", {"cause": cause}, int(cause == dependency.cause)
        yield "probes", "_total", {"result": cause}, count
    yield "probe_seconds", "_count", {}, dependency.probes
    yield "probe_seconds", "_sum", {}, round(dependency.seconds, 6)
    yield "last_good_timestamp_seconds", "", {}, round(dependency.last_good or 0, 3)
    totals = dependency.calls.totals
    yield "calls", "_total", {"result": "ok"}, totals.calls - totals.failed
    yield "calls", "_total", {"result": "failed"}, totals.failed
    yield "call_seconds", "_count", {}, totals.calls
    yield "call_seconds", "_sum", {}, round(totals.seconds, 6)
    yield "hanging_calls", "", {}, dependency.calls.hanging
    yield "info", "", {"urgency": dependency.urgency, "runbook": dependency.runbook}, 1


def exposition(health: Health, *, openmetrics: bool) -> tuple[bytes, str]:
    """Return the body and its content type: OpenMetrics, or Prometheus's older text format."""
    registry = CollectorRegistry()
    registry.register(HealthCollector(health))
    accept = "application/openmetrics-text; version=1.0.0" if openmetrics else "text/plain"
    encode, content_type = choose_encoder(accept)
    return encode(registry), content_type
