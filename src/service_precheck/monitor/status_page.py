"""The page for people: what is wrong, since when, whether this replica is ready, and what to do.

The first sentence is the whole answer. This module chooses and orders the facts, and the files in
`templates/` show them.
"""

import base64
import hashlib
import socket
import time
from datetime import UTC, datetime
from importlib import resources

import jinja2

from service_precheck.core.causes import Cause
from service_precheck.core.text import duration
from service_precheck.engine.state import State
from service_precheck.report import words
from service_precheck.targets.groups import GroupKind

from . import chart, headline, timeline
from .health import Condition, Dependency, Health, Severity

TEMPLATES = resources.files("service_precheck.monitor") / "templates"
STYLE = (TEMPLATES / "status.css").read_text("utf-8")
SCRIPT = (TEMPLATES / "status.js").read_text("utf-8")
TEMPLATE = jinja2.Environment(
    autoescape=True, undefined=jinja2.StrictUndefined, trim_blocks=True, lstrip_blocks=True
).from_string((TEMPLATES / "status.html").read_text("utf-8"))


def _hash_source(text: str) -> str:
    """Return the expression that allows exactly this script or style (CSP 3, section 2.3.1)."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


# Even if a text from a server became markup, the browser would run no script and load nothing.
POLICY = (
    "default-src 'none'; connect-src 'self'; img-src data:; form-action 'none'; "
    f"script-src {_hash_source(SCRIPT)}; style-src {_hash_source(STYLE)}"
)


def render(health: Health) -> str:
    """Return the page."""
    now = time.time()
    healthy = [dependency for dependency in health.dependencies if dependency.is_up]
    problems, worst = headline.problems(health), headline.worst_problems(health)
    subjects = worst or healthy
    condition = subjects[0].condition if subjects else Condition.UNKNOWN
    is_minor = condition in (Condition.DOWN, Condition.DEGRADED) and (
        subjects[0].severity in (Severity.OK, Severity.MINOR)
    )
    colour = Condition.DOUBTFUL if is_minor else condition
    if health.requests.are_failing:
        colour = Condition.DOWN
    # The last period ends now, so that the charts agree with the text.
    timelines = timeline.extended(health, now)
    return TEMPLATE.render(
        health=health,
        headline=headline.headline(health),
        request_summary=headline.request_summary(health.requests),
        condition=condition,
        colour=colour,
        beginnings=[since for since in map(headline.since, worst) if since is not None],
        worst=worst,
        never_up=[each for each in worst if each.state.optional and each.last_good is None],
        problems=problems,
        healthy=healthy,
        remedies=_remedies(problems),
        charts={past.target: chart.draw(past, now) for past in timelines},
        chart_width=chart.WIDTH,
        chart_height=chart.HEIGHT,
        host=socket.gethostname(),
        now=now,
        policy=POLICY,
        style=STYLE,
        script=SCRIPT,
        name_of=words.name,
        members_of=_members,
        summary_of=words.brief_reason,
        since_of=headline.since,
        duration=duration,
        latency=_latency,
        utc=lambda at: datetime.fromtimestamp(at, UTC),
    )


def _members(state: State) -> tuple[State, ...]:
    """Return the members to show. The verdict on `not(...)` already explains its member."""
    return () if state.kind is GroupKind.NOT else state.members


def _remedies(problems: list[Dependency]) -> dict[Cause, str]:
    """Return advice for each cause without a hint. The application's checks explain themselves."""
    remedies = {}
    for state in words.leaves(problem.state for problem in problems):
        has_hint = state.verdict is not None and state.verdict.hint
        if state.cause and not has_hint and not state.target.startswith("check://"):
            remedies[state.cause] = words.remedy(state)
    return remedies


def _latency(seconds: float) -> str:
    """Return a short duration with two or three digits: `0.42 ms`, `130 ms`, `5.0 s`."""
    if seconds >= 1:
        return f"{seconds:.1f} s"
    return f"{seconds * 1000:.0f} ms" if seconds >= 0.01 else f"{seconds * 1000:.2g} ms"
