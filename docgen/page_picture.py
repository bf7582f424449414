"""Create `docs/pictures/monitor.svg`, a picture of the monitor's page for people: `make docs`.

It contains the page itself, so it follows the reader's choice of light or dark mode. The outage is
invented, because a real one with a history would take hours.
"""

import random
import re
from dataclasses import replace
from pathlib import Path
from unittest import mock

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict, ready
from service_precheck.engine.state import State
from service_precheck.monitor.calls import Totals
from service_precheck.monitor.failure_rules import FailureSummary
from service_precheck.monitor.health import (
    CallCounts,
    Change,
    Condition,
    Dependency,
    Health,
    Requests,
    Sample,
    Timeline,
)
from service_precheck.monitor.status_page import STYLE, render

PICTURE = Path(__file__).resolve().parent.parent / "docs/pictures/monitor.svg"
# Some fonts need less space than this.
WIDTH, HEIGHT = 640, 1100
# 2026-06-21 02:53:07 UTC
NOW = 1_782_010_387.0
REFUSED = Verdict(Cause.REFUSED, "10.96.0.21:5432 refused the connection")
OTHERS = ("queue", "search")


def dependency(
    name: str, target: str, condition: Condition, verdict: Verdict, *changes: tuple[float, Verdict]
) -> Dependency:
    """Return a dependency.

    Each change is a number of minutes before `NOW`, and what the probe saw.
    """
    state = State(name, target, ready=condition != Condition.DOWN, verdict=verdict)
    history = tuple(
        Change(
            NOW - minutes * 60,
            Condition.UP if seen.ready else Condition.DOWN,
            seen.cause,
            seen.seen,
        )
        for minutes, seen in changes
    )
    return Dependency(
        state,
        condition,
        latency=0.003,
        checked=NOW - 3,
        since=history[-1].at,
        last_good=NOW - 13,
        changes=history,
    )


def timeline(shown: Dependency, latency: float, failed_share: float = 0.0) -> Timeline:
    """Return a quarter of an hour. Calls fail from the dependency's last change on."""
    noise, samples = random.Random(shown.state.name), []
    calls = 300 if shown.calls.totals.calls else 0
    for at in range(int(NOW) - 885, int(NOW) + 1, 15):
        seconds = latency * noise.uniform(0.8, 1.2)
        if at > shown.changes[-1].at and failed_share:
            failed = min(calls, round(calls * failed_share * noise.uniform(1, 1.3)))
            samples.append(Sample(at, shown.condition, 4 * seconds, calls, failed))
        else:
            samples.append(Sample(at, Condition.UP, seconds, calls, 0))
    return Timeline(shown.state.target, tuple(samples), shown.calls.totals)


def outage() -> Health:
    """Return the states in the picture."""
    good = ready("10.96.0.21:5432 answers queries")
    calls = CallCounts(totals=Totals(18_000))
    address = "postgresql://app@db.shop.svc:5432/orders#name=orders-db"
    database = replace(
        dependency("orders-db", address, Condition.DOWN, REFUSED, (93, good), (3, REFUSED)),
        description="Stores carts and orders",
        runbook="https://wiki.example/orders-db",
        calls=calls,
    )
    payments = replace(
        dependency("payments", "https://pay.example/health", Condition.DEGRADED, good, (6, good)),
        degradation="21 of 50 calls failed with HTTP 503, but a new connection works",
        calls=calls,
    )
    others = [dependency(name, name, Condition.UP, good, (170, good)) for name in OTHERS]
    timelines = (
        timeline(database, 0.004, 1.0),
        timeline(payments, 0.08, 0.35),
        *(timeline(other, 0.003) for other in others),
    )
    requests = Requests(total=50, failed=31, failure_summary=FailureSummary("", 0))
    dependencies = (database, payments, *others)
    return Health(dependencies, was_ready=True, timelines=timelines, requests=requests)


@mock.patch.dict("os.environ", KUBERNETES_SERVICE_HOST="10.96.0.1")
def draw() -> str:
    """Return the picture."""
    with (
        mock.patch("time.time", return_value=NOW),
        mock.patch("socket.gethostname", return_value="shop-5d8c9f7b6-x2x4q"),
    ):
        page = render(outage())
    page = page[page.index("<h1") : page.index("<script>")]
    page = " ".join(page.split())
    # In a browser, the page's script shortens the times.
    page = re.sub(r"<time[^>]*>\S+ (\S+ UTC)</time>", r"\1", page)
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}">\n'
        "<title>The monitor's page during an outage</title>\n"
        f"<style>{STYLE}body{{height:100%}}</style>\n"
        '<foreignObject width="100%" height="100%"><body xmlns="http://www.w3.org/1999/xhtml">\n'
        f"{page}\n</body></foreignObject></svg>\n"
    )


if __name__ == "__main__":
    PICTURE.write_text(draw())
