"""The sentences that all reports share.

This module shortens names, and escapes their invisible characters. The texts of verdicts are
already safe to show.
"""

import signal
from collections.abc import Iterable

from service_precheck.arguments import OPEN
from service_precheck.core.causes import FIRST_STEPS, PASSWORD_CAUSES, Cause
from service_precheck.core.runtime import Runtime
from service_precheck.core.text import escaped, seconds
from service_precheck.core.verdict import NO_ANSWER
from service_precheck.engine.state import ExitStatus, Outcome, State, blocking, unready_optional
from service_precheck.system.environment import command_name, detect_runtime
from service_precheck.targets.groups import GroupKind

from . import suffix

MAX_NAME_LENGTH = 120
# When a gate fails, its last message explains at most this many blocking dependencies, and counts
# the others.
MAX_EXPLAINED = 40
# The sentence before these explanations names at most this many dependencies.
MAX_NAMED = 3


def name(state: State) -> str:
    """Return the name of the dependency, shortened and safe to show."""
    return escaped(state.name, MAX_NAME_LENGTH)


def title(state: State) -> str:
    """Return the setting in which `auto` has found the dependency, or else its name."""
    found_in = (state.members[0] if state.members else state).found_in
    return escaped(found_in[0], MAX_NAME_LENGTH) if found_in else name(state)


def word(state: State) -> str:
    """Return the state in one word: `ready`, `waiting`, or `failed` if the gate has given up.

    Nobody waits for an optional dependency. If it is not ready, the word is `optional`. For a
    skipped dependency, it is `warning`.
    """
    if state.skipped:
        return "warning"
    if state.ready or state.optional:
        return "ready" if state.ready else "optional"
    return "failed" if state.failed else "waiting"


def has_expired(state: State) -> bool:
    """Return True if a dependency failed because its own timeout has passed."""
    final = state.verdict is not None and state.verdict.final
    return state.failed and not state.members and not final


def reason(state: State) -> str:
    """Return the text of the last verdict. Add the cause if the dependency is not ready."""
    verdict, expired = state.verdict, has_expired(state)
    if verdict is None:
        return "no answer within its timeout" if expired or state.skipped else NO_ANSWER
    if state.ready or verdict.cause is None:
        return verdict.seen
    return f"{verdict.seen}{_consequence(state)} [{verdict.cause}]"


def _consequence(state: State) -> str:
    if state.skipped:
        return f"; the gate no longer waits for it{because(state)}"
    if has_expired(state):
        return ", and its timeout has expired"
    return ""


def because(state: State) -> str:
    """Return the clause that says why the gate skips a dependency without a timeout, or ""."""
    return f", because {state.skip_reason}" if state.skip_reason else ""


def shown_members(state: State) -> tuple[State, ...]:
    """Return the members that explain why a group is not ready.

    For `not(...)` there are none, because the text about the group already says that its member
    still exists.
    """
    return () if state.ready or state.kind is GroupKind.NOT else state.members


def brief_reason(state: State) -> str:
    """Return the reason. For a group, leave out the members, because each has its own line."""
    if not shown_members(state) or state.verdict is None:
        return reason(state)
    return f"{state.verdict.summary or state.verdict.seen}{_consequence(state)} [{state.cause}]"


def line(state: State, *, brief: bool = False) -> str:
    """Return `NAME: REASON`, or only the reason if it starts with the name."""
    called, why = name(state), brief_reason(state) if brief else reason(state)
    return why if why.startswith(f"{called} ") else f"{called}: {why}"


def log_line(state: State, *, brief: bool = False) -> str:
    """Return `line` with the fields that `precheck why` reads."""
    return suffix.with_fields(line(state, brief=brief), name(state), suffix.location(state))


def reasons(states: tuple[State, ...], indent: str = "  ", *, for_log: bool = False) -> list[str]:
    """Return lines that explain why dependencies are not ready, with hints.

    Failed dependencies come first, because they end the wait. Members follow their group. With
    `for_log`, the lines end with their fields.
    """
    describe = log_line if for_log else line
    lines = []
    blocked = sorted(blocking(states), key=lambda state: not state.failed)
    for state in blocked[:MAX_EXPLAINED]:
        members = shown_members(state)
        lines.append(f"{indent}{describe(state, brief=True)}")
        if state.verdict is not None and state.verdict.hint and not members:
            lines.append(f"{indent}  hint: {suffix.defused(state.verdict.hint)}")
        lines += reasons(members, f"{indent}  ", for_log=for_log)
    if len(blocked) > MAX_EXPLAINED:
        lines.append(f"{indent}and {len(blocked) - MAX_EXPLAINED} more")
    return lines


def listed(states: list[State], limit: int) -> str:
    """List the first `limit` names, and count the others: `a`, `a and b`, `a, b and 2 more`."""
    names = [name(state) for state in states[:limit]]
    if len(states) > limit:
        names.append(f"{len(states) - limit} more")
    return " and ".join(filter(None, (", ".join(names[:-1]), names[-1])))


def sentence(outcome: Outcome) -> str:
    """Return how a gate ended, in one sentence."""
    # Milliseconds would not help the reader here.
    took = "at once" if outcome.waited < 0.05 else f"after {seconds(outcome.waited)}"
    if not outcome.states:
        return "open: there is nothing to wait for"
    if outcome.opened_by_hand:
        result = _result_with_skips(outcome) if outcome.started_without else _result(outcome.states)
        return f"open {took}: {_by_hand(outcome.opened_by_hand)}; {result}"
    if outcome.started_without:
        return f"open {took}: {_result_with_skips(outcome)}"
    if outcome.ready:
        return f"open {took}: {_result(outcome.states)}"
    blocked = blocking(outcome.states)
    if outcome.status is ExitStatus.RESTART:
        refused = [state for state in leaves(blocked) if state.cause in PASSWORD_CAUSES]
        what = "the password" if refused else "the settings"
        return (
            f"restarting {took} to read the variables again, "
            f"because {what} for {listed(refused or blocked, MAX_NAMED)} may have changed"
        )
    if not blocked:
        were = passed(outcome.states)
        return f"gave up {took}: everything was {were}, but the last check did not finish"
    # If some dependencies have failed, name only those. The others could still have become ready.
    failed = [state for state in blocked if state.failed]
    names = listed(failed or blocked, MAX_NAMED)
    ending = "failed" if outcome.status == ExitStatus.FAILED and failed else "gave up"
    return f"{ending} {took}: {names} {_are(failed or blocked)} not ready"


def opened_unchecked(why: str, targets: list[str]) -> str:
    """Return the sentence of a gate that was opened by hand before it started."""
    names = ", ".join(escaped(target, MAX_NAME_LENGTH) for target in targets)
    return f"open at once: {_by_hand(why)}; started without checking {names or 'anything'}"


def _by_hand(why: str) -> str:
    return f'opened by hand with {OPEN}="{escaped(why, MAX_NAME_LENGTH)}"'


def passed(states: tuple[State, ...]) -> str:
    """Return the words for dependencies of which none blocks."""
    return "ready or skipped" if any(state.skipped for state in states) else "ready"


def _result_with_skips(outcome: Outcome) -> str:
    """Name the missing dependencies. Of a group that is partly there, name the missing members."""
    missing = []
    for state in outcome.started_without:
        members = leaves([state])
        if members and any(member.ready for member in state.members):
            missing += members
        else:
            missing.append(state)
    return f"started without {listed(missing, MAX_NAMED)}"


def _result(states: tuple[State, ...]) -> str:
    """Return the result of an open gate, and name the optional dependencies that are not ready."""
    left = unready_optional(states)
    unknown = [state for state in left if _is_unknown(state)]
    unready = [state for state in left if not _is_unknown(state)]
    optional = "; ".join(
        f"{listed(some, MAX_NAMED)} {_are(some)} optional and {what}"
        for some, what in ((unready, "not ready"), (unknown, "still being checked"))
        if some
    )
    required = [state for state in states if not (left and state.optional)]
    if not required:
        return optional
    everything = name(required[0])
    if len(required) > 1:
        count = "both" if len(required) == 2 else f"all {len(required)}"
        everything = f"{count} {'required ' if left else ''}dependencies"
    return "; ".join(filter(None, (f"{everything} {_are(required)} ready", optional)))


def _is_unknown(state: State) -> bool:
    """Return True if a dependency is not ready only because first attempts have not ended."""
    return not state.failed and all(leaf.verdict is None for leaf in leaves([state]))


def _are(states: list[State]) -> str:
    return "is" if len(states) == 1 else "are"


def ended_by(number: int) -> str:
    """Return a text that says which signal ended the gate."""
    return f"ended by {signal.Signals(number).name}"


def advice(outcome: Outcome) -> str:
    """Return a line that tells first-time users where to read more."""
    causes = dict.fromkeys(state.cause for state in leaves(blocking(outcome.states)) if state.cause)
    action = _help_command(*causes)
    if not blocking(outcome.states):
        action = "raise --timeout, because the gate checks targets once more before it opens"
    if outcome.status is ExitStatus.RESTART:
        action = "correct the Secret or the server; Kubernetes restarts the gate on its own"
    return f"{command_name()} exits with status {outcome.status}. What to do: {action}"


def _help_command(*causes: Cause) -> str:
    """Return the command that explains these causes."""
    command = " ".join(("precheck help", *causes))
    # People read a pod's log, and run the command, on another machine.
    return f"{command} --in pod" if detect_runtime() is Runtime.POD else command


def remedy(state: State) -> str:
    """Return what to do about a dependency: its hint, or else where to read about its cause.

    A group has none if its members explain why it is not ready.
    """
    if state.verdict is None or state.cause is None or shown_members(state):
        return ""
    if state.verdict.hint:
        return state.verdict.hint
    command = _help_command(state.cause)
    if state.cause in FIRST_STEPS:
        return f"{FIRST_STEPS[state.cause]}; for more, run `{command}`"
    return f"to see what to check, run `{command}`"


def needs_advice(outcome: Outcome) -> bool:
    """Return False if only one dependency blocks, and its hint is enough."""
    if outcome.status is ExitStatus.RESTART:
        return True
    blocked = leaves(blocking(outcome.states))
    return len(blocked) != 1 or blocked[0].verdict is None or not blocked[0].verdict.hint


def leaves(states: Iterable[State]) -> list[State]:
    """Return the dependencies that are not ready, with members in place of their groups."""
    found = []
    for state in states:
        if not state.ready:
            members = shown_members(state)
            found += leaves(members) if members else [state]
    return found
