"""Create `docs/monitor.svg`, a picture of the monitor's page for people: `make docs`.

It contains the page itself, so it follows the reader's choice of light or dark mode. The outage is
invented, because a real one with a history would take hours.
"""

from __future__ import annotations

import re
from pathlib import Path
from unittest import mock

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict, ready
from service_precheck.engine.state import State
from service_precheck.monitor.health import Change, Condition, Dependency, Health
from service_precheck.monitor.status_page import STYLE, render

PICTURE = Path(__file__).resolve().parent.parent / "docs" / "monitor.svg"
# Some fonts need less space than this.
WIDTH, HEIGHT = 640, 860
# 2026-06-21 02:53:07 UTC
NOW = 1_782_010_387.0
REFUSED = Verdict(Cause.REFUSED, "10.96.0.21:5432 refused the connection")
SLOW = Verdict(
    Cause.NO_REPLY, "10.96.0.30:25 accepted the connection, but did not reply within 5 s"
)
OTHERS = ("auth", "prices", "stock", "search", "images", "payments", "ledger", "queue", "sessions")


def dependency(
    name: str, target: str, condition: Condition, verdict: Verdict, *changes: tuple[float, Verdict]
) -> Dependency:
    """Return a dependency.

    Each change is a number of minutes before `NOW`, and what the probe saw.
    """
    state = State(
        name, target, ready=condition != Condition.DOWN, optional=name == "mail", verdict=verdict
    )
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
        state, condition, checked=NOW - 3, since=history[-1].at, last_good=NOW - 13, changes=history
    )


def outage() -> Health:
    """Return the states in the picture."""
    good = ready("10.96.0.21:5432 answers queries")
    history = ((95, REFUSED), (93, good), (12, REFUSED))
    address = "postgresql://app@db.shop.svc:5432/orders#name=orders-db"
    mail = "tcp://mail.shop.svc:25#name=mail#optional=true"
    return Health(
        (
            dependency("orders-db", address, Condition.DOWN, REFUSED, *history),
            dependency("mail", mail, Condition.DOUBTFUL, SLOW, (170, good)),
            *(dependency(name, name, Condition.UP, good, (170, good)) for name in OTHERS),
        ),
        was_ready=True,
    )


def draw() -> str:
    """Return the picture."""
    with (
        mock.patch("time.time", return_value=NOW),
        mock.patch("socket.gethostname", return_value="shop-5d8c9f7b6-x2x4q"),
    ):
        page = render(outage())
    page = page[page.index("<h1") : page.index("<script>")].replace(
        "<details", '<details open=""', 1
    )
    page = " ".join(page.split())
    # In a browser, the page's script shortens the times.
    page = re.sub(r"<time[^>]*>\S+ (\S+) UTC</time>", r"\1", page)
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}">\n'
        "<title>The monitor's page during an outage</title>\n"
        f"<style>{STYLE}body{{height:100%}}</style>\n"
        '<foreignObject width="100%" height="100%"><body xmlns="http://www.w3.org/1999/xhtml">\n'
        f"{page}\n</body></foreignObject></svg>\n"
    )


if __name__ == "__main__":
    PICTURE.write_text(draw())
