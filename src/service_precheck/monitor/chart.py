"""Turns a timeline into SVG paths, for a picture of WIDTH by HEIGHT units."""

from collections.abc import Sequence
from dataclasses import dataclass

from .health import Condition, Sample, Timeline
from .timeline import SAMPLE_SECONDS, SPAN_SECONDS

# One unit of the width is a second, and one of the height a percent.
WIDTH = SPAN_SECONDS
HEIGHT = 100
# A single failure among many calls must remain visible.
MIN_BAR_HEIGHT = 4


@dataclass(frozen=True)
class Chart:
    """The paths of a timeline, and the numbers for its caption. Latencies are in seconds.

    conditions: for each condition, a horizontal line through its periods.
    latency_path: a line that reaches the top at `max_latency`.
    failures_path: bars that reach the top if all calls have failed or hang.
    """

    conditions: dict[Condition, str]
    latency_path: str
    failures_path: str
    latency: float | None
    max_latency: float
    calls: int
    failed: int


@dataclass(frozen=True)
class _Period:
    left: int
    right: int
    sample: Sample


def draw(timeline: Timeline, now: float) -> Chart:
    """Return the chart that ends at this Unix time."""
    periods = _periods(timeline.samples, now)
    samples = [period.sample for period in periods]
    latencies = [sample.latency for sample in samples if sample.latency is not None]
    max_latency = max(latencies, default=0.0)
    conditions: dict[Condition, str] = {}
    for period in periods:
        path = conditions.get(period.sample.condition, "")
        conditions[period.sample.condition] = f"{path}M{period.left} 0H{period.right}"
    return Chart(
        conditions,
        _latency_path(periods, max_latency or 1.0),
        "".join(map(_bar, periods)),
        latencies[-1] if latencies else None,
        max_latency,
        sum(sample.calls for sample in samples),
        sum(sample.failed for sample in samples),
    )


def _periods(samples: Sequence[Sample], now: float) -> list[_Period]:
    """Return the places of the visible samples. While no monitor ran, there is a gap."""
    periods: list[_Period] = []
    for sample in samples:
        right = round(WIDTH - (now - sample.at))
        follows = bool(periods) and right - periods[-1].right <= 2 * SAMPLE_SECONDS
        left = periods[-1].right if follows else max(0, right - SAMPLE_SECONDS)
        if 0 < right <= WIDTH:
            periods.append(_Period(left, right, sample))
    return periods


def _latency_path(periods: Sequence[_Period], top: float) -> str:
    path, end = "", None
    for period in periods:
        if period.sample.latency is not None:
            y = round(HEIGHT * (1 - period.sample.latency / top))
            path += f"V{y}" if period.left == end else f"M{period.left} {y}"
            path += f"H{period.right}"
            end = period.right
    return path


def _bar(period: _Period) -> str:
    sample = period.sample
    if not (failed := sample.failed + sample.hanging):
        return ""
    share = failed / max(failed, sample.calls + sample.hanging)
    height = max(MIN_BAR_HEIGHT, round(HEIGHT * share))
    return f"M{period.left} {HEIGHT}v-{height}H{period.right}v{height}z"
