"""The result of a probe. The text output, JSON and the library all use the same object."""

from typing import Final

from .causes import Cause
from .immutable import Immutable
from .text import escaped

# The sentence about a dependency that has no verdict.
NO_ANSWER = "no answer yet"


class Verdict(Immutable):
    """The result of one probe.

    cause: None if the dependency is ready. An unknown cause raises ValueError.
    seen: what the probe proved, or what it saw and expected, in one sentence without a full stop.
    hint: what the reader can do about it; empty if unknown.
    retry_after: the number of seconds to wait before a retry can be useful; None if unknown.
    final: True if waiting longer cannot change the result.
    inconclusive: True if the verdict proves nothing about the dependency itself, because the probe
        failed or saw only a part of it. Such a verdict never makes `not(...)` ready.
    age: how many seconds earlier another target's probe learned this; 0 if this probe did.
    shortage: True if the probe could not run for lack of descriptors, memory or processes.
    urgent: True if the user may have to change the target. The log then shows the hint at once.
    absence: replaces `seen` if the verdict makes `not(...)` ready, where "yet" would be wrong.
    summary: for a group that is not ready, `seen` without the reasons of its members.
    read_only: True if the server is ready, but rejects writes. The monitor shows it as degraded.
    login_unchecked: True if a login is needed, but the gate cannot or will not log in. If the
        verdict is ready, the server has passed the check without credentials.
    login_reason: with `login_unchecked`, why the gate does not log in.
    login_required: True if the server requires credentials that the target lacks.
    warning: how a ready verdict proves less than the user may expect, and what to write instead.
        The log shows it once.
    locks_no_account: True if the server has refused a login, but never locks an account for that.
        The gate then retries sooner.
    client_may_fix: True if the server's own client may have to end this state, for example by
        creating the database, or by emptying a queue.
    awaits_cluster: True if the server waits for a client to form its cluster.
    """

    def __init__(
        self,
        cause: Cause | None,
        seen: str,
        hint: str = "",
        retry_after: float | None = None,
        *,
        final: bool = False,
        inconclusive: bool = False,
        age: float = 0.0,
        shortage: bool = False,
        urgent: bool = False,
        absence: str = "",
        summary: str = "",
        read_only: bool = False,
        login_unchecked: bool = False,
        login_reason: str = "",
        login_required: bool = False,
        warning: str = "",
        locks_no_account: bool = False,
        client_may_fix: bool = False,
        awaits_cluster: bool = False,
    ) -> None:
        # A scheme from another package may pass a plain string, or another kind of number.
        self.cause: Final = None if cause is None else Cause(cause)
        self.seen: Final = escaped(seen)
        self.hint: Final = escaped(hint)
        self.retry_after: Final = None if retry_after is None else float(retry_after)
        self.final: Final = final
        self.inconclusive: Final = inconclusive
        self.age: Final = age
        self.shortage: Final = shortage
        self.urgent: Final = urgent
        self.absence: Final = absence
        self.summary: Final = summary
        self.read_only: Final = read_only
        self.login_unchecked: Final = login_unchecked
        self.login_reason: Final = escaped(login_reason)
        self.login_required: Final = login_required
        self.warning: Final = escaped(warning)
        self.locks_no_account: Final = locks_no_account
        self.client_may_fix: Final = client_may_fix
        self.awaits_cluster: Final = awaits_cluster

    @property
    def ready(self) -> bool:
        """True if the dependency is ready."""
        return self.cause is None

    @property
    def urgent_hint(self) -> str:
        """The hint if the verdict is urgent, or else ""."""
        return self.hint if self.urgent else ""


def ready(seen: str) -> Verdict:
    """Return the verdict for a dependency that is ready.

    `seen` states what was proven ("accepts writes").
    """
    return Verdict(None, seen)


def requires_login(seen: str) -> Verdict:
    """Return the verdict for a server that answers, but requires credentials that we lack."""
    return Verdict(None, seen, login_required=True)
