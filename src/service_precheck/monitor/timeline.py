"""Samples the dependencies at regular times, for the timelines on the status page."""

from .calls import Totals
from .health import PRECEDENCE, Dependency, Health, Sample, Timeline

SAMPLE_SECONDS = 15
SPAN_SECONDS = 15 * 60
# The first and the last period are incomplete.
MAX_SAMPLES = SPAN_SECONDS // SAMPLE_SECONDS + 1


def is_due(timelines: tuple[Timeline, ...], now: float) -> bool:
    """Return True if it is time for a sample, or if the date has jumped back."""
    samples = timelines[0].samples if timelines else ()
    return not samples or not 0 <= now - samples[-1].at < SAMPLE_SECONDS


def extended(health: Health, now: float) -> tuple[Timeline, ...]:
    """Return the timelines of all dependencies with one more sample. `now` is a Unix time."""
    known = {timeline.target: timeline for timeline in health.timelines}
    timelines = []
    for dependency in health.dependencies:
        target, totals = dependency.state.target, dependency.calls.totals
        before = known.get(target) or Timeline(target)
        began = max(before.samples[-1].at if before.samples else 0, now - 2 * SAMPLE_SECONDS)
        sample = _sample(dependency, totals.since(before.totals), began, now)
        timelines.append(Timeline(target, (*before.samples, sample)[-MAX_SAMPLES:], totals))
    return tuple(timelines)


def _sample(dependency: Dependency, calls: Totals, began: float, now: float) -> Sample:
    conditions = [change.condition for change in dependency.changes if change.at > began]
    has_calls = dependency.calls.totals.calls > 0
    latency = None if has_calls or not dependency.is_up else dependency.latency
    if calls.calls:
        latency = calls.seconds / calls.calls
    return Sample(
        now,
        max((dependency.condition, *conditions), key=PRECEDENCE.index),
        None if latency is None else round(latency, 6),
        calls.calls,
        calls.failed,
        dependency.calls.hanging,
    )
