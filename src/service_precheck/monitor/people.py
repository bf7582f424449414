"""The page for people: what is wrong, since when, whether this replica still serves, and what to do.

The first sentence is the whole answer. Problems come next, and what is up takes little room.

Without JavaScript, a browser loads the page again every half a minute. With JavaScript, the page shows times in the
reader's time zone and updates itself in place: details stay open, and selected text stays selected.
"""

from __future__ import annotations

import binascii
import os
import time
from collections.abc import Iterator
from hashlib import sha256

from service_precheck.core.causes import Cause
from service_precheck.core.remedies import ADVICE
from service_precheck.engine.state import State
from service_precheck.report.output import rfc3339
from service_precheck.report.words import leaves, listed, name

from .health import DOUBTFUL, DOWN, FAIL, UNKNOWN, UP, Dependency, Health

# The first sentence names at most this many dependencies. It counts them if there are more.
MOST_NAMED = 2
# Problems are in this order. The first sentence is white on one of these colours.
COLOURS = {DOWN: "b51a25", UNKNOWN: "57606a", DOUBTFUL: "8a5a00", UP: "1a7f37"}
ORDER = tuple(COLOURS)
ICON = (
    "data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 2 2'>"
    "<circle cx='1' cy='1' r='1' fill='%23{}'/></svg>"
)
STYLE = """
:root{color-scheme:light dark;--text:#1b1f24;--soft:#57606a;--back:#f3f5f7;--card:#fff;--line:#d0d7de;
--down:#b51a25;--unknown:#57606a;--doubtful:#8a5a00;--up:#1a7f37}
@media(prefers-color-scheme:dark){:root{--text:#e6edf3;--soft:#9aa4ae;--back:#0d1117;--card:#161b22;--line:#30363d;
--down:#ff8078;--unknown:#9aa4ae;--doubtful:#e0a82e;--up:#4ac26b}}
.down{--mark:var(--down)}.unknown{--mark:var(--unknown)}.doubtful{--mark:var(--doubtful)}.up{--mark:var(--up)}
body{margin:0;font:1rem/1.45 system-ui,sans-serif;color:var(--text);background:var(--back);overflow-wrap:anywhere}
#lost{position:sticky;top:0;margin:0;padding:.7rem 1rem;font-weight:600;color:#fff;background:#1b1f24}
#lost:not([hidden])~*{filter:grayscale(1)}
h1{margin:0;padding:1.1rem 1rem;font-size:clamp(1.35rem,1rem + 1.5vw,2.2rem);line-height:1.25;color:#fff}
main,footer{padding:0 1rem 1rem}h2{margin:1.4rem 0 .4rem;font-size:1.1rem}
li h2{display:inline;margin:0 .3rem 0 0}p,li ul{margin:.35rem 0 0;max-width:50rem}
ul{display:grid;gap:.3rem 1rem;margin:0;padding:0;list-style:none}li li p{display:inline}
#problems{grid-template-columns:repeat(auto-fit,minmax(min(100%,24rem),1fr));gap:.7rem;align-items:start}
#problems:not(:empty){margin-top:1rem}#problems>li,#others>li:has([open]){padding:.7rem .9rem;background:var(--card);
border:1px solid var(--line);border-left:.35rem solid var(--mark)}
#others{grid-template-columns:repeat(auto-fill,minmax(min(100%,9.5rem),1fr))}#others>li:has([open]){grid-column:1/-1}
b{color:var(--mark);white-space:nowrap}summary,footer,.hint{color:var(--soft)}summary{margin-top:.35rem;cursor:pointer}
#others summary{margin:0;color:var(--text);list-style-type:"\\2713\\a0 "}#others summary::marker{color:var(--up)}
code{font:.9em ui-monospace,monospace}
"""
STYLE += "".join(f"h1.{condition}{{background:#{colour}}}" for condition, colour in COLOURS.items())
# `merge` changes only those parts of the page that differ. Elements with an id keep their state when they move.
# After an upgrade, the policy differs, because it contains the digests of the script and the style.
SCRIPT = """
const clock = {hour: "2-digit", minute: "2-digit", hourCycle: "h23"};
const today = new Intl.DateTimeFormat([], {...clock, second: "2-digit"});
const earlier = new Intl.DateTimeFormat([], {...clock, month: "short", day: "numeric"});

function localize(page) {
  for (const time of page.querySelectorAll("time")) {
    const at = new Date(time.dateTime);
    time.title = time.textContent;
    time.textContent = (at.toDateString() == new Date().toDateString() ? today : earlier).format(at);
  }
}

function merge(old, next, known) {
  if (old.nodeType == Node.TEXT_NODE) {
    if (old.data != next.data) old.data = next.data;
    return;
  }
  for (const {name, value} of next.attributes)
    if (old.getAttribute(name) != value) old.setAttribute(name, value);
  for (const {name} of [...old.attributes])
    if (name != "open" && !next.hasAttribute(name)) old.removeAttribute(name);
  let at = old.firstChild;
  for (const child of [...next.childNodes]) {
    const same = child.id ? known.get(child.id) : at?.nodeName == child.nodeName && !at.id && at;
    if (!same) {
      old.insertBefore(child, at);
      continue;
    }
    if (at && at.nextSibling == same) old.append(at);
    else if (at != same) old.insertBefore(same, at);
    merge(same, child, known);
    at = same.nextSibling;
  }
  while (at) {
    const gone = at;
    at = at.nextSibling;
    gone.remove();
  }
}

const policy = page => page.querySelector("[http-equiv]").content;

async function update() {
  try {
    const reply = await fetch("", {signal: AbortSignal.timeout(4000)});
    if (!reply.ok) throw reply.status;
    const next = new DOMParser().parseFromString(await reply.text(), "text/html");
    if (policy(next) != policy(document)) location.reload();
    localize(next);
    const focused = document.activeElement;
    const known = new Map([...document.querySelectorAll("[id]")].map(one => [one.id, one]));
    for (const part of ["title", "link", "body"])
      merge(document.querySelector(part), next.querySelector(part), known);
    focused.focus({preventScroll: true});
  } catch {
    const lost = document.getElementById("lost");
    lost.hidden = false;
    document.title = lost.textContent;
  }
}

localize(document);
setInterval(update, 5000);
document.addEventListener("visibilitychange", update);
"""


def _allowed(text: str) -> str:
    """Return the source expression that allows exactly this script or style (CSP level 3, section 2.3.1)."""
    return f"'sha256-{binascii.b2a_base64(sha256(text.encode()).digest(), newline=False).decode()}'"


# Even if a text from a server became markup, the browser would run no script and load nothing.
POLICY = (
    f"default-src 'none'; connect-src 'self'; img-src data:; form-action 'none'; "
    f"script-src {_allowed(SCRIPT)}; style-src {_allowed(STYLE)}"
)


def html(health: Health) -> Iterator[str]:
    """Yield the parts of the page."""
    now = time.time()
    others = [one for one in health.dependencies if one.condition == UP]
    problems = [one for one in health.dependencies if one.condition != UP]
    # The dependency that failed first may be the reason for the others.
    problems.sort(key=lambda one: (_urgency(one, health), _since(one) or now))
    worst = [
        one for one in problems if _urgency(one, health) == _urgency(problems[0], health)
    ] or others
    condition = worst[0].condition if worst else UNKNOWN
    colour = DOUBTFUL if condition == DOWN and worst[0].state.optional else condition
    what = _text(_what(worst, len(health.dependencies)))
    yield from (
        '<!doctype html><html lang="en"><head><meta charset="utf-8">',
        f'<meta http-equiv="Content-Security-Policy" content="{POLICY}">',
        '<meta name="viewport" content="width=device-width">',
        '<noscript><meta http-equiv="refresh" content="30"></noscript>',
        f'<title>{what}</title><link rel="icon" href="{ICON.format(COLOURS[colour])}">',
        f'<style>{STYLE}</style></head><body><p id="lost" role="alert" hidden>',
        f"No reply since {_time(now)}. This page shows the last known state.</p>",
        f'<h1 class="{colour}" aria-live="polite" aria-atomic="true">',
        f"{what}{_beginning(worst)}, {_consequence(health, condition == UP)}.</h1>",
        '<main><ul id="problems">',
    )
    yield from (_row(one, now) for one in problems)
    yield "</ul>"
    yield from _remedies(problems)
    if others:
        yield f"<h2>{len(others)} up</h2>"
    yield '<ul id="others">'
    yield from (_row(one, now) for one in others)
    yield f"</ul></main><footer>{_text(os.uname().nodename)} at {_time(now)}</footer>"
    yield f"<script>{SCRIPT}</script></body></html>\n"


def _urgency(one: Dependency, health: Health) -> tuple[bool, bool, int]:
    """Return the position of a problem. Those that make the replica unready come first, and optional ones last."""
    # A new replica waits for all required dependencies.
    decides = one.condition == DOWN and (one.leaves or not health.was_ready)
    return one.state.optional, not decides, ORDER.index(one.condition)


def _since(one: Dependency) -> float | None:
    """Return when the condition of a dependency began or, if it is doubtful, when it was last up."""
    if one.cannot_probe:
        return one.since
    return {UNKNOWN: one.checked, DOUBTFUL: one.last_good}.get(one.condition, one.since)


def _what(worst: list[Dependency], total: int) -> str:
    """Return the most important fact in a few words."""
    if not worst:
        return "Nothing is known yet"
    count, condition = len(worst), worst[0].condition
    if count > MOST_NAMED:
        which = "all " if count == total else f"{count} of "
        who = f"{total} dependencies"
    else:
        which = "the optional " if condition != UP and worst[0].state.optional else ""
        who = listed([one.state for one in worst], MOST_NAMED)
    if condition == UNKNOWN:
        return f"No news about {which}{who}"
    return f"{which.capitalize()}{who} {'is' if count == 1 else 'are'} {condition}"


def _beginning(worst: list[Dependency]) -> str:
    times = [since for one in worst if one.condition != UP and (since := _since(one)) is not None]
    if not times:
        return ""
    if worst[0].condition == DOUBTFUL:
        words = "the first was last up" if len(times) > 1 else "last up"
    else:
        words = "the first since" if len(times) > 1 else "since"
    return f" ({words} {_time(min(times))})"


def _consequence(health: Health, good: bool) -> str:
    """Return what follows for this replica."""
    if health.status != FAIL:
        return f"{'and this replica' if good else 'but this replica still'} serves requests"
    yet = "" if health.was_ready else " yet"
    return f"{'but' if good else 'so'} this replica does not serve requests{yet}"


def _row(one: Dependency, now: float) -> str:
    """Return a dependency. If it is up, everything except its name is hidden until the reader opens the details."""
    state, since, key = one.state, _since(one), _text(one.state.target)
    members = _members(state)
    lost = sum(not member.ready for member in members)
    called = _text(name(state)) + (" (optional)" if state.optional else "")
    facts = f"<b>{one.condition}</b>"
    if since is not None and one.condition == DOUBTFUL:
        facts += f", last up {_time(since)}"
    elif since is not None:
        facts += f" for {_length(now - since)}, since {_time(since)}"
    if one.cannot_probe:
        facts += ", because the monitor cannot probe it:"
    elif one.condition == UNKNOWN and state.verdict is not None:
        facts += ", and before that:"
    facts += "".join(_reason(state))
    probe = "No probe yet" if one.checked is None else f"Last probe {_time(one.checked)}"
    history = "".join(_history(one, now))
    if one.condition == UP:
        shown, summary, hidden = "", called, f"{facts}<p>{probe}</p>{history}"
        summary += f" ({lost} of {len(members)} down)" if lost else ""
    else:
        shown, summary, hidden = f"<h2>{called}</h2>{facts}", probe, history
        summary += " and history" if one.changes else ""
    return (
        f'<li id="-{key}" class="{one.condition}">{shown}'
        f'<details id="+{key}"><summary>{summary}</summary>{hidden}</details></li>'
    )


def _members(state: State) -> tuple[State, ...]:
    """Return the members of a group. For `not(...)` there are none, because the text about it explains its member."""
    return () if state.target.startswith("not(") else state.members


def _reason(state: State) -> Iterator[str]:
    """Yield what the last probe saw and what to do about it, also for each member of a group."""
    verdict = state.verdict
    if verdict is None:
        yield "<p>no answer yet</p>"
        return
    members = _members(state)
    # `group_verdict` puts the members in parentheses.
    seen = verdict.seen.partition(" (")[0] if members else verdict.seen
    yield f"<p>{_text(seen)}{_cause(verdict.cause)}</p>"
    if members:
        yield "<ul>"
        for member in sorted(members, key=lambda member: member.ready):
            condition = UP if member.ready else DOWN
            yield f'<li class="{condition}">{_text(name(member))} <b>{condition}</b>: '
            yield from _reason(member)
            yield "</li>"
        yield "</ul>"
    elif verdict.hint:
        yield f' <p class="hint">Hint: {_text(verdict.hint)}</p>'


def _history(one: Dependency, now: float) -> Iterator[str]:
    """Yield the address of a dependency and its changes, with the newest change first."""
    yield f"<p><code>{_text(one.state.target)}</code></p><ul>"
    end = now
    for change in reversed(one.changes):
        yield (
            f'<li class="{change.condition}">{_time(change.at)} <b>{change.condition}</b> '
            f"for {_length(end - change.at)}: {_text(change.seen)}{_cause(change.cause)}</li>"
        )
        end = change.at
    yield "</ul>"


def _cause(cause: Cause | None) -> str:
    return f" <b>[{cause}]</b>" if cause else ""


def _remedies(problems: list[Dependency]) -> Iterator[str]:
    """Yield what to do about each cause. The application's own checks explain themselves."""
    blocked = leaves(tuple(one.state for one in problems))
    blocked = [state for state in blocked if not state.target.startswith("check://")]
    causes = dict.fromkeys(state.cause for state in blocked if state.cause is not None)
    if causes:
        yield "<h2>What to do</h2>"
    for cause in causes:
        yield f'<p class="down"><b>[{cause}]</b> {_text(ADVICE[cause].remedy.replace("`", ""))}</p>'


def _length(duration: float) -> str:
    """Write a duration for people, in a single unit: `90 s`, `12 min`, `5 h`, `3 days`."""
    for size, unit in ((86400, "days"), (3600, "h"), (60, "min")):
        if duration >= 2 * size:
            return f"{duration // size:.0f} {unit}"
    return f"{duration:.0f} s"


def _time(at: float | None) -> str:
    """Return a time in UTC. The script converts it to the reader's time zone."""
    if at is None:
        return "never"
    shown = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(at))
    return f'<time datetime="{rfc3339(at)}">{shown}</time>'


def _text(text: str) -> str:
    return text.replace("&", "&amp;").replace("<", "&lt;").replace('"', "&quot;")
