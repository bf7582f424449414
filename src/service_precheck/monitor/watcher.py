"""Probes dependencies for as long as the application runs, and keeps the results in memory.

Until everything has been ready at the same time, the watcher probes what is not ready as often as
the gate does. From then on, it probes each dependency after `every` seconds, and a second after a
failure. It also probes at once if the application's calls suggest a change.

If a server refuses a login that has worked, somebody has probably rotated the password. Where
refusals can lock the account, repeating the old password would also lock out the pods that have the
new one. So the watcher then waits for ten minutes. The last verdict stays valid meanwhile, and the
prober tries a changed password file at once. A worker that takes over continues the pause.

At MySQL, fail2ban bans the application's address after five refusals in ten minutes. So the watcher
also pauses there if the login has never worked. While the replica's readiness waits for that login,
the user may still be on its way, so the pause begins only after the fourth refusal.
"""

import random
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from service_precheck.core.causes import TLS_CAUSES, Cause
from service_precheck.core.text import duration
from service_precheck.core.verdict import Verdict, ready
from service_precheck.engine.prober import FOREVER, Prober
from service_precheck.engine.schedule import MIN_REFUSED_SECONDS, ROTATED_SECONDS
from service_precheck.engine.state import State, warnings
from service_precheck.engine.tree import Leaf, Node, Tree, walk
from service_precheck.engine.workers import Workers
from service_precheck.net import sockets
from service_precheck.net.addresses import is_address
from service_precheck.system import clock
from service_precheck.targets import waivers
from service_precheck.targets.common_options import DESCRIPTION, ON_LOST, OPTIONAL, RUNBOOK, URGENCY
from service_precheck.targets.groups import Group
from service_precheck.targets.target import Target

from . import degradation
from .calls import REQUESTS, CallLimits, Tallies, Tally
from .changes import Listener, warn
from .health import Change, Condition, Dependency, Health, Urgency
from .requests import weigh_requests

# A dependency is down after this many failures in a row. Until then, it is doubtful.
FAILURES_UNTIL_DOWN = 3
# Probe a doubtful dependency again after this many seconds.
DOUBTFUL_RETRY_SECONDS = 1.0
# After a rotation, the application's calls get this many seconds to show that they still work.
ROTATION_DOUBT_SECONDS = 30.0
# This is one less than fail2ban's limit.
MAX_MYSQL_REFUSALS = 4
# Results expire after this many intervals without news.
EXPIRY_INTERVALS = 3
# If nothing has changed, post the results of several probes together, at most this many seconds
# later.
POST_DELAY_SECONDS = 0.5
# Remember this many changes of each dependency.
MAX_CHANGES = 20
MAX_PARALLEL_PROBES = 16

Failures = tuple[tuple[Cause, int], ...]


class Watcher:
    """Watches the dependencies in a group. Call `run` in a thread of its own.

    `post` receives everything that is known, soon after each probe and after each interval.
    `changed` receives each dependency that is down or degraded, has a new cause, cannot be probed,
    or came back. Neither may block or raise an exception. `before` is what an earlier watcher of
    the same dependencies knew. At the start, a failure reaches neither `changed` nor the history
    while `is_early` returns True. `limits_of` returns the limits for a dependency's name.
    `is_shared` is False if the results describe only this worker.
    """

    def __init__(
        self,
        root: Group,
        every: float,
        post: Callable[[Health], None],
        changed: Callable[[Dependency], None],
        before: Health,
        is_early: Callable[[], bool] = lambda: False,
        limits_of: Callable[[str], CallLimits] = lambda _: CallLimits(),
        is_shared: bool = True,
    ) -> None:
        self._is_early = is_early
        self._every = every
        self._post = post
        self._changed = changed
        self._log = Listener(warn, urgent=True)
        self._warned: set[str] = set()
        begun = clock.monotonic()
        self._tree = Tree(root, begun)
        self._workers = Workers(MAX_PARALLEL_PROBES)
        self._prober = Prober(self._tree, begun, stops_at_final=True, workers=self._workers)
        # When the attempts that run now began, how often each leaf has failed since it was last
        # ready, and the dependency that it belongs to. A leaf that was never ready is not doubtful.
        self._starts: dict[Leaf, float] = {}
        failures = 0 if before.was_ready else FAILURES_UNTIL_DOWN
        self._failures = dict.fromkeys(self._tree.leaves, failures)
        self._members = {leaf: node for node in self._tree.members for leaf in _leaves(node)}
        # Replicas often see at the same time that a dependency is ready. So that they do not all
        # probe it at the same time from then on, each one shortens its next pause to another share.
        self._share = random.SystemRandom().random()
        self._next_post = begun
        self._expires = begun + EXPIRY_INTERVALS * every
        self._closed = False
        self._abandoned = False
        known = {dependency.state.target: dependency for dependency in before.dependencies}
        self._dependencies: dict[Node, Dependency] = {
            node: known.get(node.plan.text) or _new_dependency(self._tree.state(node), member)
            for node, member in zip(self._tree.members, root.members, strict=True)
        }
        self._urgencies = {
            node: _urgency(member)
            for node, member in zip(self._tree.members, root.members, strict=True)
        }
        self._rules = {
            node: _rules(node, limits_of(dependency.state.name), every, is_shared)
            for node, dependency in self._dependencies.items()
        }
        self._requests = before.requests
        self._request_limits = limits_of(REQUESTS)
        self._tallies: dict[str, Tally] = {}
        self._has_new_tallies = False
        # When the last finished probe of each leaf began.
        self._last_starts: dict[Leaf, float] = {}
        # The time for which calls last requested a probe of each leaf.
        self._triggers: dict[Leaf, float] = {}
        # When each dependency with a rotated password stops being only doubtful.
        self._doubts: dict[Node, float] = {}
        self._was_ready = before.was_ready
        for leaf, node in self._members.items():
            leaf.has_worked = self._dependencies[node].last_good is not None
            # In an outage, a server may replace its workers so often that none of them sees several
            # failures.
            if self._dependencies[node].probed == Condition.DOUBTFUL:
                self._failures[leaf] = max(self._failures[leaf], FAILURES_UNTIL_DOWN - 1)
        # A complete job stays complete, even if Kubernetes has deleted it in the meantime.
        final = dict(_final_verdicts(dependency.state for dependency in before.dependencies))
        for leaf in self._tree.leaves:
            if leaf.plan.text in final:
                self._tree.note(leaf, final[leaf.plan.text])
                self._prober.confirmation.trusted.add(leaf)

    def health(self) -> Health:
        """Return everything that is known. Any thread may call this."""
        dependencies = tuple(self._dependencies.values())
        return Health(dependencies, self._was_ready, self._expires, requests=self._requests)

    def note_calls(self, tallies: Tallies) -> None:
        """Take the calls of all workers into account. Any thread may call this.

        Call it regularly even without new calls, because the old ones expire.
        """
        if tallies or self._tallies:
            self._tallies = {tally.name: tally for tally in tallies}
            self._has_new_tallies = True
            self._workers.wake()

    def close(self) -> None:
        """Make `run` return soon. Any thread may call this."""
        self._closed = True
        self._workers.wake()

    def abandon(self) -> None:
        """Stop in a forked child, without touching the parent's locks and connections.

        Threads do not survive a fork, but the greenlets of gevent do.
        """
        self._closed = self._abandoned = True

    def run(self) -> None:
        """Probe the dependencies until somebody calls `close`."""
        for leaf in self._tree.leaves:
            if leaf.verdict is None:
                pause = self._inherited_pause(leaf)
                self._prober.probe_at(leaf, clock.monotonic() + pause)
                if pause:
                    self._doubts[self._members[leaf]] = clock.monotonic()
        while not self._closed:
            now = clock.monotonic()
            self._expires = now + EXPIRY_INTERVALS * self._every
            if self._has_new_tallies:
                self._has_new_tallies = False
                self._weigh_calls(now)
                self._weigh_requests(now)
            self._end_doubts(now)
            for leaf in self._prober.due(now):
                self._starts[leaf] = now
                self._prober.start(leaf, FOREVER)
            if not self._was_ready and self._prober.confirm(now):
                self._was_ready = True
                self._next_post = now
            wake = min(self._prober.next_due, self._next_post)
            news = self._prober.take(max(0.0, wake - clock.monotonic()))
            if self._abandoned:
                return
            if news is not None:
                self._note(*news)
            elif self._next_post <= clock.monotonic():
                self._next_post = clock.monotonic() + self._every
                self._expire_waiting()
                self._post(self.health())
        self._prober.close()
        self._workers.close()

    def _inherited_pause(self, leaf: Leaf) -> float:
        """Return the rest of an earlier watcher's pause after a rotation. A file may be newer."""
        before = self._dependencies[self._members[leaf]]
        verdict = before.state.verdict
        if verdict is None or before.checked is None or leaf.plan.credential_files:
            return 0.0
        if not _may_lock_out_others(leaf, verdict):
            return 0.0
        return ROTATED_SECONDS - min(max(0.0, time.time() - before.checked), ROTATED_SECONDS)

    def _end_doubts(self, now: float) -> None:
        """Count a refused login as an outage, although no second probe may confirm it yet."""
        for node in [node for node, end in self._doubts.items() if end <= now]:
            del self._doubts[node]
            before = self._dependencies[node]
            if before.probed == Condition.DOUBTFUL:
                tally = self._tallies.get(before.state.name) or Tally(before.state.name)
                after = degradation.weighed(before, Condition.DOWN, tally, self._rules[node], now)
                self._record(node, after, may_turn=True)

    def _weigh_calls(self, now: float) -> None:
        """Update the dependencies with tracked calls, and probe those that may have changed."""
        for node, before in tuple(self._dependencies.items()):
            tally = self._tallies.get(before.state.name)
            if tally is None:
                continue
            after = degradation.weighed(before, before.probed, tally, self._rules[node], now)
            if after != before:
                self._record(node, after, may_turn=after.condition != before.condition)
            surprise = degradation.last_surprise(after, tally)
            for leaf in _leaves(node):
                if self._last_starts.get(leaf, now) < surprise:
                    self._trigger(leaf, now)

    def _weigh_requests(self, now: float) -> None:
        """Update the requests. When they begin to fail, probe everything to find the reason."""
        if REQUESTS not in self._tallies:
            return
        before = self._requests
        self._requests = weigh_requests(before, self._tallies[REQUESTS], self._request_limits, now)
        if self._requests != before:
            self._next_post = min(self._next_post, now + POST_DELAY_SECONDS)
        if self._requests.are_failing and not before.are_failing:
            for leaf in self._last_starts:
                self._trigger(leaf, now)

    def _trigger(self, leaf: Leaf, now: float) -> None:
        """Probe a leaf soon. A regular probe that has just succeeded does not delay this."""
        last = self._last_starts[leaf]
        if leaf.settled:
            last = min(last, self._triggers.get(leaf, 0.0))
        self._triggers[leaf] = max(now, last + degradation.TRIGGER_PAUSE_SECONDS)
        self._prober.hasten(leaf, self._triggers[leaf])

    def _expire_waiting(self) -> None:
        """Expire the dependencies whose probes have waited too long for a free thread."""
        # Perhaps the system allows more threads now.
        self._workers.shortage = ""
        for leaf in self._prober.waiting():
            interval = leaf.plan.interval or self._every
            # Until a refused login is due again, its attempts only look at the credential files.
            fresh_since = leaf.pacing.refused_until if leaf.pacing.refusals else leaf.checked
            if fresh_since + EXPIRY_INTERVALS * interval < clock.monotonic():
                node = self._members[leaf]
                self._dependencies[node] = self._dependencies[node].expired()

    def _note(self, leaf: Leaf, verdict: Verdict) -> None:
        """Record a verdict, and plan the next probe."""
        if not verdict.ready:
            # The application runs, so there is time for somebody to repair even this.
            verdict = verdict.replace(final=False)
        if _is_busy(leaf.plan.target, verdict):
            # Without a listener, the kernel would have refused at once. So the application runs,
            # but its queue of new connections is full. In an outage, this happens to all replicas,
            # and they must not all leave.
            address = leaf.plan.target.host or leaf.plan.target.path
            verdict = ready(f"{address} listens, but is too busy to accept a connection")
        may_lock_out = _may_lock_out_others(leaf, verdict)
        if may_lock_out:
            wait = max(ROTATED_SECONDS, leaf.plan.interval or self._every)
            note = f"the monitor sends this password again only after {duration(wait)}"
            hint = "; ".join(filter(None, (verdict.hint, note)))
            verdict = verdict.replace(retry_after=wait, hint=hint)
            self._doubts[self._members[leaf]] = clock.monotonic() + ROTATION_DOUBT_SECONDS
        was_settled = leaf.settled
        self._tree.note(leaf, verdict)
        has_succeeded = leaf.plan.must_be_ready and verdict.ready
        if leaf.settled:
            self._failures[leaf] = 0
        elif not has_succeeded:
            self._failures[leaf] += 1
        # If a watch or a late attempt repeats its verdict, no probe has started.
        self._last_starts[leaf] = self._starts.pop(leaf, clock.monotonic())
        took = clock.monotonic() - self._last_starts[leaf]
        pause = self._pause(leaf, took, came_back=not was_settled)
        self._prober.retry(leaf, verdict, pause, self._longest_pause(leaf, verdict))
        self._update(self._members[leaf], verdict, took)

    def _pause(self, leaf: Leaf, took: float, came_back: bool) -> float | None:
        """Return the time until the next probe, or None for the schedule of the gate."""
        interval = leaf.plan.interval or self._every
        if leaf.settled:
            # Count from the start of the last probe. If a dependency was silent, many replicas
            # receive its reply at the same moment. Their next probes stay apart.
            return interval * self._share if came_back else interval - took % interval
        is_coming_back = leaf.plan.must_be_ready and leaf.successes > 0 and self._was_ready
        if self._failures[leaf] < FAILURES_UNTIL_DOWN or is_coming_back:
            return min(interval, DOUBTFUL_RETRY_SECONDS)
        return interval if self._was_ready or leaf.running else None

    def _longest_pause(self, leaf: Leaf, verdict: Verdict) -> float:
        """Return the limit for the pause after a verdict, so that the results stay fresh."""
        has_succeeded = leaf.plan.must_be_ready and verdict.ready
        is_futile = leaf.pacing.last_attempt.aborted_handshakes > 0 and not has_succeeded
        if self._failures[leaf] >= FAILURES_UNTIL_DOWN and (is_futile or _is_unfinished(verdict)):
            # A server may block this address after too many unfinished logins, also for the
            # application.
            return FOREVER
        interval = leaf.plan.interval or self._every
        if verdict.cause == Cause.AUTH_REFUSED:
            # The account matters more than a fresh result.
            return max(interval, MIN_REFUSED_SECONDS, verdict.retry_after or 0)
        return interval

    def _update(self, node: Node, verdict: Verdict, took: float) -> None:
        """Find out what a verdict means for the dependency, and report it."""
        before, state = self._dependencies[node], self._tree.state(node)
        for warning in set(warnings(state)) - self._warned:
            self._warned.add(warning)
            self._log.notify(f"warning: {state.name}: {warning}")
        probed = self._probed(node, before)
        now, checked = clock.monotonic(), time.time()
        after = replace(
            before,
            state=state,
            checked=checked,
            urgency=Urgency.WEAK if self._is_leftover(node) else self._urgencies[node],
            last_good=checked if probed == Condition.UP else before.last_good,
        )
        # If PostgreSQL has answered, the probes of MySQL's port do not count.
        is_reported = state.verdict is not None and state.verdict.cause == verdict.cause
        if is_reported or not state.products:
            after = replace(
                after,
                probes=before.probes + 1,
                failures=_counted(before.failures, state.verdict),
                seconds=before.seconds + took,
                latency=took,
            )
        is_decided = node.ready or not _is_undecided(node)
        if is_decided:
            evidence = degradation.after_probe(before, after, probed, now - took, now)
            after = replace(after, evidence=evidence)
        tally = self._tallies.get(state.name) or Tally(state.name)
        after = degradation.weighed(after, probed, tally, self._rules[node], now)
        self._record(node, after, may_turn=is_decided or probed != Condition.UNKNOWN)

    def _is_leftover(self, node: Node) -> bool:
        """Return True for one of several servers if it may be unused, and has never existed."""
        is_alone = len(self._tree.members) == 1
        are_unused = (_may_be_unused(leaf, is_alone=is_alone) for leaf in _leaves(node))
        return node.plan.optional and all(are_unused)

    def _record(self, node: Node, after: Dependency, *, may_turn: bool) -> None:
        """Keep the new state of a dependency. Add a change to its history, and report it."""
        before, condition, now = self._dependencies[node], after.condition, time.time()
        last = before.changes[-1].condition if before.changes else None
        turned = may_turn and condition not in (last, Condition.DOUBTFUL)
        if turned and condition == Condition.DOWN and not self._was_ready and self._is_early():
            turned, after = False, replace(after, since=None)
        elif condition == Condition.UP and after.since is None:
            after = replace(after, since=now)
        has_new_cause = condition == last and _has_new_cause(node, after)
        if (turned or has_new_cause) and after.state.verdict is not None:
            change = Change(now, condition, after.state.cause, after.message)
            changes = (*before.changes, change)[-MAX_CHANGES:]
            after = replace(after, since=now if turned else after.since, changes=changes)
        self._dependencies[node] = after
        has_recovered = after.is_up and last in (Condition.DOWN, Condition.DEGRADED)
        if has_recovered and self._requests.are_failing and self.health().is_up:
            # Otherwise, the failures that remain in the window would seem to have no explanation.
            self._requests = replace(
                self._requests, failure_summary=None, outage_ended=clock.monotonic()
            )
            self._weigh_requests(clock.monotonic())
        is_news = condition != before.condition or after.state.cause != before.state.cause
        self._next_post = min(
            self._next_post, clock.monotonic() + (0 if is_news else POST_DELAY_SECONDS)
        )
        is_problem = condition in (Condition.DOWN, Condition.DEGRADED)
        if has_new_cause or (turned and (last is not None or is_problem)):
            self._changed(after)

    def _probed(self, node: Node, before: Dependency) -> Condition:
        """Return the condition of a dependency according to its probes alone."""
        if node.ready:
            return Condition.UP
        if _is_undecided(node):
            return before.probed
        last = before.changes[-1].probed if before.changes else None
        if last in (None, Condition.DOWN):
            return Condition.DOWN
        failing = [leaf for leaf in _leaves(node) if not leaf.settled]
        if any(self._failures[leaf] < FAILURES_UNTIL_DOWN for leaf in failing):
            return Condition.UNKNOWN if last == Condition.UNKNOWN else Condition.DOUBTFUL
        return Condition.UNKNOWN if any(map(_is_own_problem, failing)) else Condition.DOWN


def _new_dependency(state: State, member: Target | Group) -> Dependency:
    """Return a dependency without any result, with the options of its target or group."""
    return Dependency(
        state,
        leaves=member[ON_LOST] == "leave",
        urgency=_urgency(member),
        description=member[DESCRIPTION],
        runbook=member[RUNBOOK],
    )


def _urgency(member: Target | Group) -> Urgency:
    return Urgency(member[URGENCY] or (Urgency.WEAK if member[OPTIONAL] else Urgency.REQUIRED))


def _may_be_unused(leaf: Leaf, *, is_alone: bool) -> bool:
    # Beside SQLite, even the only server may be a leftover.
    return any(
        waiver.absences >= leaf.history
        and (not is_alone or waiver.condition is waivers.Condition.NONE)
        for waiver in leaf.plan.target.waivers
        if waiver.absences
    )


def _rules(node: Node, limits: CallLimits, every: float, is_shared: bool) -> degradation.Rules:
    leaves = list(_leaves(node))
    interval = max(leaf.plan.interval or every for leaf in leaves)
    has_hosts = all(leaf.plan.target.hosts for leaf in leaves)
    return degradation.Rules(limits, interval, has_hosts, is_shared)


def _is_undecided(node: Node) -> bool:
    """Return True if some leaves have no verdict yet, or need more successes."""
    return any(leaf.verdict is None or leaf.needs_more_successes for leaf in _leaves(node))


def _has_new_cause(node: Node, dependency: Dependency) -> bool:
    """Return True if the history of this outage lacks the current cause."""
    if dependency.condition == Condition.DEGRADED and dependency.probed == Condition.UP:
        # The probes have recovered, but the calls have not.
        return dependency.changes[-1].probed == Condition.DOWN
    # Causes that alternate must not fill the log.
    if dependency.probed != Condition.DOWN or dependency.cause is None or _is_undecided(node):
        return False
    return all(change.cause != dependency.cause for change in dependency.outage())


def _may_lock_out_others(leaf: Leaf, verdict: Verdict) -> bool:
    """Return True if repeating a refused login may lock the account, or ban this address."""
    if verdict.cause != Cause.AUTH_REFUSED or verdict.locks_no_account:
        return False
    is_last_try = leaf.plan.optional or leaf.pacing.strikes + 1 >= MAX_MYSQL_REFUSALS
    return leaf.has_worked or (leaf.plan.target.scheme.name == "mysql" and is_last_try)


def _is_unfinished(verdict: Verdict) -> bool:
    """Return True if a probe broke off its exchange with the server, and requires a pause."""
    cause = verdict.cause or ""
    broke_off = cause in (Cause.NO_REPLY, *TLS_CAUSES)
    return broke_off and verdict.retry_after is not None


def _is_busy(target: Target, verdict: Verdict) -> bool:
    """Return True if a plain port or socket on this machine has a full queue."""
    if target.scheme.name == "unix":
        return verdict.cause == Cause.OVERLOADED
    if verdict.cause != Cause.CONNECT_TIMEOUT:
        return False
    host = target.host
    is_here = host == "localhost" or (is_address(host) and sockets.is_local(host))
    return target.scheme.name == "tcp" and is_here


def _is_own_problem(leaf: Leaf) -> bool:
    """Return True if the last probe failed because of this process.

    For a server, this includes a missing password file. But a file, a program or a socket on this
    machine is itself the dependency. If it is unusable, it is down, unless this process lacks
    descriptors, memory or processes.
    """
    verdict, target = leaf.verdict, leaf.plan.target
    if verdict is None or verdict.cause != Cause.LOCAL:
        return False
    has_server = bool(target.host) or target.scheme.name == "kube"
    return verdict.shortage or (has_server and not verdict.inconclusive)


def _counted(failures: Failures, verdict: Verdict | None) -> Failures:
    """Return the numbers of failures after one more probe."""
    counts = Counter(dict(failures))
    if verdict and verdict.cause:
        counts[verdict.cause] += 1
    return tuple(counts.items())


def _leaves(node: Node) -> Iterator[Leaf]:
    """Yield a leaf, or the leaves in a group."""
    return (leaf for leaf in walk(node) if isinstance(leaf, Leaf))


def _final_verdicts(states: Iterable[State]) -> Iterator[tuple[str, Verdict]]:
    """Yield the targets that stay ready for ever, with their verdicts."""
    for state in states:
        yield from _final_verdicts(state.members)
        if not state.members and state.verdict is not None and state.verdict.final:
            yield state.target, state.verdict
