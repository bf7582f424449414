"""Plain lines for logs: one for each change, and a reminder every 30 seconds.

A hint appears when its cause has lasted a few seconds. It cannot wait until the end, because a gate
in a pod may wait forever.
"""

from service_precheck.core.causes import Cause
from service_precheck.core.text import seconds
from service_precheck.engine.reports import Progress, Report
from service_precheck.engine.state import Outcome, State, blocking, starts_anyway_in, warnings
from service_precheck.system import clock, signals

from . import suffix
from .output import write_log
from .words import (
    advice,
    because,
    ended_by,
    has_expired,
    leaves,
    line,
    listed,
    log_line,
    name,
    needs_advice,
    passed,
    reason,
    reasons,
    remedy,
    sentence,
    word,
)

REMINDER_SECONDS = 30.0
# The gate's last message leaves out reasons that were logged in the last RECENT_SECONDS. So it
# never repeats the last reminder.
RECENT_SECONDS = REMINDER_SECONDS + 1.0
# A reminder names at most this many dependencies, and counts the others.
MAX_NAMED = 5
# Waiting rarely removes these causes, so their hints appear at once, like those of urgent verdicts.
URGENT_CAUSES = (Cause.FORBIDDEN, Cause.LOCAL, Cause.AMBIGUOUS_NAME)


class Plain(Report):
    """Writes lines to a descriptor. With `quiet`, it writes only the last message of a failure."""

    def __init__(self, descriptor: int, verbose: bool, quiet: bool) -> None:
        self._descriptor = descriptor
        self._quiet = quiet
        # The time at which each hint was written, by the dependency, the cause and the urgent hint.
        self._hinted: dict[tuple[str, str | None, str], float] = {}
        # The remedies that `lasted` has written. Many targets may have the same one.
        self._remedies: set[str] = set()
        # The warnings in the log. The hosts in a list have the same one.
        self._warnings: set[str] = set()
        # The last reason in the log for each target, and when it was written.
        self._explained: dict[str, tuple[str, float]] = {}
        self._has_announced_limit = False
        self.verbose = verbose and not quiet

    def begin(self, gate: Progress) -> None:
        super().begin(gate)
        if not self._quiet:
            self.wake = clock.monotonic() + REMINDER_SECONDS
        signals.before_exit.append(self._ended_by)

    def changed(self, state: State) -> None:
        if has_expired(state) and self._is_single(state):
            # The gate is about to give up, and its last message contains this reason.
            return
        # With `verbose`, `attempted` has already written a line about this verdict. But it writes
        # no line for a group or an expired timeout.
        if not self.verbose or state.members or state.failed or state.skipped:
            self._explain([f"{word(state)}: {log_line(state, brief=True)}"], [state])
        for warning in warnings(state):
            if warning not in self._warnings:
                self._warnings.add(warning)
                self._lines(f"  warning: {suffix.defused(warning)}")
        if _urgent_hint(state) or state.cause in URGENT_CAUSES or state.skipped:
            self._lines(*self._hints([state]))

    def lasted(self, state: State) -> None:
        self._announce_limit()
        text = remedy(state)
        if self._quiet or not text or _hint_key(state) in self._hinted:
            return
        if state.verdict is not None and state.verdict.hint:
            self._hinted[_hint_key(state)] = clock.monotonic()
        if text not in self._remedies:
            self._remedies.add(text)
            self._lines(f"hint for {name(state)}: {suffix.defused(text)}")

    def attempted(self, state: State) -> None:
        text = f"{line(state)} (attempt {state.attempts})"
        text = suffix.with_fields(text, name(state), suffix.location(state))
        self._explain([f"{word(state)}: {text}"], [state])

    def noted(self, name: str, text: str) -> None:
        self._lines(f"note: {name}: {text}")

    def tick(self, now: float) -> None:
        self.wake = now + REMINDER_SECONDS
        states = self._gate.states()
        after = f"after {seconds(self._gate.waited())}"
        blocked = blocking(states)
        if not blocked:
            self._lines(f"everything is {passed(states)} {after}, and is checked once more")
            return
        named = blocked[:MAX_NAMED]
        required = sum(1 for state in states if not (state.optional or state.skipped))
        count = f", {len(blocked)} of {required} not ready" if required > 1 else ""
        left = self._starts_anyway_in()
        limit = f"; the application starts anyway in {left}" if left else ""
        lines = [f"still waiting {after}{count}{limit}:"]
        lines += [f"  {log_line(state)}" for state in named]
        if len(blocked) > MAX_NAMED:
            lines.append(f"  and {len(blocked) - MAX_NAMED} more")
        explained = leaves(named)
        self._explain(lines, explained)
        self._lines(*self._hints(explained))

    def end(self, outcome: Outcome) -> None:
        signals.before_exit.remove(self._ended_by)
        if outcome.started_without or outcome.opened_by_hand:
            write_log(self._descriptor, [sentence(outcome), *reasons(outcome.states, for_log=True)])
            return
        if outcome.ready:
            # With a single dependency, the line about it already says that it is ready.
            if len(outcome.states) != 1 or not outcome.states[0].ready:
                self._lines(sentence(outcome))
            return
        blocked = leaves(blocking(outcome.states))
        lines = [sentence(outcome)]
        if all(map(self._is_explained, blocked)):
            lines += self._hints(blocked, clock.monotonic() - RECENT_SECONDS)
        else:
            lines += reasons(outcome.states, for_log=True)
        if needs_advice(outcome):
            lines.append(f"  {advice(outcome)}")
        write_log(self._descriptor, lines)

    def _announce_limit(self) -> None:
        """Say once that the gate will not wait for ever."""
        if self._has_announced_limit or not (left := self._starts_anyway_in()):
            return
        self._has_announced_limit = True
        blocked = leaves(blocking(self._gate.states()))
        is_guessed = any(state.found_in for state in blocked)
        advice = "; to prevent that, write auto#required" if is_guessed else ""
        why = next(filter(None, map(because, blocked)), "")
        self._lines(f"note: the application starts anyway in {left}{why}{advice}")

    def _starts_anyway_in(self) -> str:
        gate = self._gate
        left = starts_anyway_in(gate.states(), gate.waited(), gate.settings.timeout)
        return "" if left is None else seconds(round(left))

    def _is_single(self, state: State) -> bool:
        states = self._gate.states()
        return len(states) == 1 and states[0].target == state.target

    def _explain(self, lines: list[str], states: list[State]) -> None:
        """Write lines about dependencies, and remember which of their reasons they contain."""
        self._lines(*lines)
        if not self._quiet:
            text = "\n".join(lines)
            now = clock.monotonic()
            self._explained |= {
                state.target: (_seen(state), now) for state in states if _seen(state) in text
            }

    def _is_explained(self, state: State) -> bool:
        """Return True if a recent line says why the dependency is not ready."""
        seen, when = self._explained.get(state.target, ("", 0.0))
        return seen == _seen(state) and when > clock.monotonic() - RECENT_SECONDS

    def _hints(self, states: list[State], since: float = 0.0) -> list[str]:
        """Return the hints that have not been written since the time `since`.

        By default, return only hints that have never been written. If `states` has only one item,
        the hint does not contain the name, because the line above it does.
        """
        hints = []
        for state in states:
            hint = "" if state.verdict is None else state.verdict.hint
            about = _hint_key(state)
            if hint and self._hinted.get(about, -1.0) < since:
                self._hinted[about] = clock.monotonic()
                owner = f" for {name(state)}" if len(states) > 1 else ""
                hints.append(f"  hint{owner}: {suffix.defused(hint)}")
        return hints

    def _lines(self, *lines: str) -> None:
        if lines and not self._quiet:
            write_log(self._descriptor, lines)

    def _ended_by(self, number: int) -> None:
        blocked = blocking(self._gate.states())
        rest = "during the last check"
        if blocked:
            rest = f"while waiting for {listed(blocked, MAX_NAMED)}"
        self._lines(f"{ended_by(number)} after {seconds(self._gate.waited())}, {rest}")


def _hint_key(state: State) -> tuple[str, str | None, str]:
    return state.name, state.cause, _urgent_hint(state)


def _urgent_hint(state: State) -> str:
    return state.verdict.urgent_hint if state.verdict else ""


def _seen(state: State) -> str:
    return reason(state) if state.verdict is None else state.verdict.seen
