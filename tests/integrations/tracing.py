"""A monitor with a span processor."""

from collections.abc import Callable

from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
from opentelemetry.sdk.trace.sampling import ALWAYS_ON, Sampler

from service_precheck import CallLimits, Monitor
from service_precheck.integrations.opentelemetry import MonitorSpanProcessor
from service_precheck.monitor.tracking import Ignored

# With this slow limit, every call is too slow.
INSTANT = 1e-9


class Traced:
    """A passive monitor that records the spans of `provider`."""

    def __init__(
        self,
        *targets: str,
        slow: float = 60,
        ignore: Ignored = (),
        skip: Callable[[ReadableSpan], bool] = lambda _: False,
        sampler: Sampler = ALWAYS_ON,
    ) -> None:
        self.health = Monitor(*targets, limits=CallLimits(slow_seconds=slow))
        self.processor = MonitorSpanProcessor(self.health, ignore=ignore, skip=skip)
        self.provider = TracerProvider(sampler, Resource.get_empty(), shutdown_on_exit=False)
        self.provider.add_span_processor(self.processor)

    def results(self, name: str) -> list[str]:
        """Return the error, or else the result, of each call that has ended."""
        tally = self.health.recorder(name).tally()
        return [call.error or call.result for call in tally.recent] if tally else []

    def hanging(self, name: str) -> int:
        tally = self.health.recorder(name).tally()
        return len(tally.hanging) if tally else 0
