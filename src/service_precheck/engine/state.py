"""The settings of a wait, the state of each dependency, and the outcome.

All are immutable and contain no secrets. Reports, JSON, metrics and the library use the same
objects.
"""

from enum import IntEnum
from typing import Final, NamedTuple

from service_precheck.core.causes import Cause
from service_precheck.core.immutable import Immutable
from service_precheck.core.project import documentation
from service_precheck.core.verdict import NO_ANSWER, Verdict
from service_precheck.targets.groups import Group, GroupKind
from service_precheck.targets.target import NOBODY

# The sentence about a group names at most this many members, and counts the others.
MAX_LISTED_MEMBERS = 8


class ExitStatus(IntEnum):
    """The exit statuses of the gate, except those for signals."""

    OPEN = 0
    FAILED = 1
    INVALID_INPUT = 2
    DEFECT = 70
    # The gate needs the present values of its variables. This is EX_TEMPFAIL in sysexits.h.
    RESTART = 75
    TIMED_OUT = 124
    NOT_EXECUTABLE = 126
    NOT_FOUND = 127


class GateSettings(NamedTuple):
    """How to wait. Durations are in seconds.

    `timeout` is None for no timeout, and `interval` is None for the delays of the schedule. With
    `once`, the gate probes each target only once. `is_restarted` means that something starts the
    gate again if it exits, with the present values of its variables. `is_in_pod` is also True
    if Kubernetes does so only a few times, as in a Job. `precedes_application` means that the
    application certainly starts after this wait.
    """

    timeout: float | None = None
    interval: float | None = None
    keep_waiting: bool = False
    once: bool = False
    is_restarted: bool = False
    is_in_pod: bool = False
    precedes_application: bool = False


class State(Immutable):
    """The state of a dependency, or of a group of them.

    `name` is the `name` option, or else the target without its options. `target` is the whole
    target. `verdict` is the last verdict, or None before the first one. `waited` is the time from
    the start of the wait to that verdict, in seconds. `retry_in` is the time until the next
    attempt, in seconds. It is None during an attempt, and if no attempt is planned. `failed` is
    True if the gate has given up on the dependency. `optional` is True if nothing waits for it.
    `skipped` is True if it is not ready, but the gate no longer waits for it.
    `host` is the target's `HOST[:PORT]`, with commas between several. `ip` is the address to which
    the last attempt has resolved the first host in order to connect. Both may be empty.
    `kind` is the kind of a group, or None for a target. `found_in` names the settings in which
    `auto` has found a target. `skip_after` is the time from the start of the wait at which the gate
    skips the dependency, in seconds, or None if it never does. `skip_reason` says why it does so
    without a timeout, or is empty. `products` are the kinds of database that the gate tries at one
    server, if no setting shows which it is.
    """

    def __init__(
        self,
        name: str,
        target: str,
        *,
        ready: bool,
        optional: bool = False,
        failed: bool = False,
        skipped: bool = False,
        verdict: Verdict | None = None,
        waited: float = 0.0,
        attempts: int = 0,
        retry_in: float | None = None,
        members: tuple[State, ...] = (),
        host: str = "",
        ip: str = "",
        kind: GroupKind | None = None,
        found_in: tuple[str, ...] = (),
        skip_after: float | None = None,
        skip_reason: str = "",
        products: tuple[str, ...] = (),
    ) -> None:
        self.name: Final = name
        self.target: Final = target
        self.ready: Final = ready
        self.optional: Final = optional
        self.failed: Final = failed
        self.skipped: Final = skipped
        self.verdict: Final = verdict
        self.waited: Final = waited
        self.attempts: Final = attempts
        self.retry_in: Final = retry_in
        self.members: Final = members
        self.host: Final = host
        self.ip: Final = ip
        self.kind: Final = kind
        self.found_in: Final = found_in
        self.skip_after: Final = skip_after
        self.skip_reason: Final = str(skip_reason)
        self.products: Final = products

    @property
    def cause(self) -> Cause | None:
        """The cause, or None if the dependency is ready or has no verdict yet."""
        if self.verdict is None or self.ready:
            return None
        return self.verdict.cause

    @property
    def login_unchecked(self) -> bool:
        """True if the gate could not or would not log in, here or at a member of this group."""
        if self.members:
            return any(member.login_unchecked for member in self.members)
        return self.verdict is not None and self.verdict.login_unchecked

    @property
    def login_reason(self) -> str:
        """Why the gate has not logged in, here or at the first such member of a group; or ""."""
        if self.members:
            return next(filter(None, (member.login_reason for member in self.members)), "")
        return self.verdict.login_reason if self.verdict else ""

    def __bool__(self) -> bool:
        return self.ready


class Outcome(Immutable):
    """The end of a wait: its exit status, its seconds, and the state of each dependency.

    `opened_by_hand` is the reason in the pod's annotation, if that has ended the wait.
    """

    def __init__(
        self, status: ExitStatus, waited: float, states: tuple[State, ...], opened_by_hand: str = ""
    ) -> None:
        self.status: Final = status
        self.waited: Final = waited
        self.states: Final = states
        self.opened_by_hand: Final = opened_by_hand

    @property
    def ready(self) -> bool:
        """True if all dependencies are ready, except optional and skipped ones."""
        return self.status == ExitStatus.OPEN

    @property
    def started_without(self) -> tuple[State, ...]:
        """The dependencies that an open gate has skipped, on its own or for a person."""
        if not self.ready:
            return ()
        if self.opened_by_hand:
            return tuple(state for state in self.states if not (state.ready or state.optional))
        return tuple(state for state in self.states if state.skipped)

    def __bool__(self) -> bool:
        return self.ready


def blocking(states: tuple[State, ...]) -> list[State]:
    """Return the dependencies that are not ready, except optional and skipped ones."""
    return [state for state in states if not (state.ready or state.optional or state.skipped)]


def starts_anyway_in(
    states: tuple[State, ...], waited: float, timeout: float | None
) -> float | None:
    """Return the seconds until the gate opens without the blocking dependencies.

    Return None if it never does, or if its `timeout` comes first.
    """
    limit = latest([state.skip_after for state in blocking(states)])
    if limit is None or (timeout is not None and timeout < limit):
        return None
    return max(0.0, limit - waited)


def latest(times: list[float | None]) -> float | None:
    """Return the last of some times. None means never, and is also the result for no times."""
    known = [time for time in times if time is not None]
    return max(known, default=None) if len(known) == len(times) else None


def unready_optional(states: tuple[State, ...]) -> list[State]:
    """Return the optional dependencies that are not ready."""
    return [state for state in states if state.optional and not state.ready]


def unchecked_logins(states: tuple[State, ...]) -> list[State]:
    """Return the dependencies that are ready, although the gate has not checked their login."""
    return [state for state in states if state.ready and state.login_reason]


def warnings(state: State) -> list[str]:
    """Return the warnings of a dependency and of its members, each once."""
    texts = [state.verdict.warning] if state.verdict and state.verdict.warning else []
    for member in state.members:
        texts += warnings(member)
    return list(dict.fromkeys(texts))


def group_verdict(group: Group, ready: bool, members: tuple[State, ...]) -> Verdict | None:
    """Return a verdict on a group.

    If the group is ready, the text names its ready members. Otherwise, it names the other members
    and says why they are not ready.
    """
    verdicts = [member.verdict for member in members if member.verdict is not None]
    if not verdicts:
        return None
    if group.kind == GroupKind.NOT:
        return _negated(verdicts[0], is_gone=ready)
    good = [member.name for member in members if member.ready]
    count = f"{len(good)} of {len(members)} ready"
    if ready:
        return Verdict(None, f"{count} ({_listed(good, ', ')})")
    reasons = _listed([_explained(member) for member in members if not member.ready], "; ")
    summary = f"{count}, {group.need} needed"
    return Verdict(
        Cause.TOO_FEW, f"{summary} ({reasons})", absence=f"{count} ({reasons})", summary=summary
    )


def _negated(verdict: Verdict, *, is_gone: bool) -> Verdict:
    """Return the verdict on `not(...)`, from the verdict on its member."""
    if is_gone:
        evidence = verdict.absence or verdict.seen
        return Verdict(None, f"{evidence}, so it is gone")
    if verdict.ready:
        return Verdict(Cause.NOT_READY, f"{verdict.seen}, so it is still there", verdict.hint)
    hint = verdict.hint
    is_missing = verdict.cause in (*NOBODY, Cause.MISSING_OBJECT, Cause.NO_SUCH_DATABASE)
    if is_missing and not verdict.inconclusive:
        # The user may expect that these causes are enough. Their usual hints do not fit.
        page = documentation("reference/targets")
        hint = f"this does not prove that it is gone; see not(...) in {page}"
    return verdict.replace(seen=f"{verdict.seen}, so it may still be there", hint=hint)


def _explained(member: State) -> str:
    seen = NO_ANSWER if member.verdict is None else member.verdict.seen
    return seen if seen.startswith(f"{member.name} ") else f"{member.name}: {seen}"


def _listed(texts: list[str], between: str) -> str:
    shown = texts[:MAX_LISTED_MEMBERS]
    if len(texts) > MAX_LISTED_MEMBERS:
        shown.append(f"and {len(texts) - MAX_LISTED_MEMBERS} more")
    return between.join(shown)
