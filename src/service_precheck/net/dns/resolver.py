"""Resolve names with as few queries as possible.

Between polls, the resolver remembers how often it looked up a name, and when a cached negative
answer expires (RFC 2308). All targets of a gate share what it learns:

- If several threads look up the same name at the same time, only one of them sends queries. If that
  takes long, the others no longer wait for it.
- If a look-up fails, for example because the name does not exist, this counts for the other
  targets, too. Each target uses such a failure only once. Its next look-up is due as if it had sent
  the query itself, so it finds a new name as quickly.
- `recent` returns the addresses of the last look-up, for at most a second. They may belong to
  another server in the meantime, so they never prove that a target is ready (see `net.connect`).
"""

import math
import socket
import sys
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import partial
from itertools import zip_longest
from typing import NamedTuple

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.verdict import Verdict
from service_precheck.net.addresses import is_address, is_name
from service_precheck.system import clock, threads

from . import message, public_names
from .config import Config, Files
from .exchange import HEDGE_SECONDS, Server, Servers, shown
from .negative_answers import NEAR_EXPIRY_SECONDS, NegativeAnswers
from .plan import Candidate, Frequency, plan
from .replicas import confirmations
from .search_domains import SearchDomains

# The shortest pause between two queries for one name, in seconds.
QUERY_SPACING_SECONDS = 0.025
# The timeout for an unlikely candidate, which must not delay the others.
SIDE_QUERY_SECONDS = 1.0
# The pause between two sweeps over unlikely names.
SWEEP_INTERVAL_SECONDS = 30.0
# The gate may use the result of an earlier look-up for at most this many seconds.
RECENT_SECONDS = 1.0
# Servers can list new hosts without end, so remember only this many of those names.
MAX_LISTED_NAMES = 64

_NEGATIVE = (Cause.NAME_NOT_FOUND, Cause.NO_ADDRESSES)
_FAILED = (Cause.RESOLVER_FAILURE, Cause.RESOLVER_TIMEOUT)


class Found(NamedTuple):
    """The result of a look-up.

    `name` is the candidate that answered, `via` the end of its CNAME chain, and `source` names the
    origin of values that are not from DNS, such as "/etc/hosts". `service` is set if the name is
    outside the cluster, but a Service could have it, too (see `plan.Candidate`). `at` is the time
    at which the answer arrived, and `ttl` the shortest lifetime of its records, in seconds.
    """

    name: str
    values: tuple[str, ...]
    via: str
    source: str | None = None
    service: str = ""
    at: float = 0.0
    ttl: int = 0


class _Doubt(NotReady):
    """Raised if a candidate has values, but they may be those of somebody else's server."""


class _Name:
    """What the resolver remembers about a target's name between polls."""

    def __init__(self) -> None:
        # The thread that looks up the name holds this lock.
        self.lock = threading.Lock()
        # The last answer or failure, and the time at which it arrived.
        self.result: tuple[float, Found | Verdict | None] = (0.0, None)
        self.polls = 0
        self.swept = 0.0
        self.last_query = 0.0
        # The candidate that answered last.
        self.answered = ""
        # A name that may exist although nothing else does, and the reason why it does not count.
        self.doubt: tuple[str, Verdict] | None = None
        # The candidates that did not exist at their last look-up.
        self.missing: set[str] = set()
        # The candidates for which a replica may still have a negative answer (`replicas`).
        self.unconfirmed: set[str] = set()
        # The last values that did not come from a wildcard, and when to check this again.
        self.genuine: tuple[set[str], float] = (set(), 0.0)
        self.negative_answers: dict[tuple[str, int], NegativeAnswers] = {}


class Resolver:
    """Looks up names for one gate, as the pod's own C library would. Threads may share it."""

    def __init__(self, files: Files | None = None) -> None:
        self.files = files or Files()
        self._servers = Servers()
        self._search_domains = SearchDomains()
        self._names: dict[object, _Name] = {}
        # The names that servers have listed, the oldest first.
        self._listed: dict[object, _Name] = {}
        # The addresses that `recent` returns, and the time until which it does.
        self._recent: dict[str, tuple[float, tuple[str, ...]]] = {}

    def find(
        self,
        name: str,
        rtypes: tuple[int, ...],
        deadline: float,
        *,
        server: Server | None = None,
        absolute: bool = False,
        wildcard: bool = False,
        listed: bool = False,
        since: float = math.inf,
        own_pod: bool = True,
        warn: Callable[[str], None] | None = None,
    ) -> Found:
        """Look up `name` and return its values from the first candidate that has any.

        If a candidate has values of several `rtypes`, only those of the first type are returned.
        With `server`, only that server gets a query, and only for the name as written. `wildcard`
        accepts answers from a wildcard in the search list. `listed` means that a server listed the
        name, and not the user. If another target's look-up has failed after the `monotonic()`
        time `since`, this counts, too. `own_pod` is as in `Files.addresses`. `warn` receives the
        warnings of `search_domains`. Raises NotReady: `name-not-found`, `no-addresses`, `wildcard`,
        `ambiguous-name`, `resolver-failure`, `resolver-timeout` or `local`.
        """
        if sys.platform != "linux" and server is None and rtypes[0] in (message.A, message.AAAA):
            return _ask_system(name, rtypes, deadline, absolute=absolute)
        known = _of_types(rtypes, self.files.addresses(name, own_pod=own_pod))
        if server is None and known:
            return Found(name, known, name, self.files.hosts_path)
        config = self.files.config() if server is None else Config((server,))
        key = name, rtypes, config.servers, absolute, wildcard
        memory = (self._listed if listed else self._names).setdefault(key, _Name())
        if len(self._listed) > MAX_LISTED_NAMES:
            # Another thread may remove the same name.
            oldest, *_ = self._listed
            self._listed.pop(oldest, None)
        candidates = plan(name, config, absolute)
        poll = _Poll(candidates, memory, self._servers, config, rtypes, deadline, wildcard)
        found = poll.run(since)
        if warn and not (absolute or listed) and rtypes[0] in (message.A, message.AAAA):
            for warning in self._search_domains.warnings(
                name, found.name, found.values, config, self._servers, deadline
            ):
                warn(warning)
        return found

    def addresses(
        self,
        name: str,
        deadline: float,
        hold: float = 0.05,
        sends_credentials: Callable[[], bool] = lambda: False,
        listed: bool = False,
        since: float = math.inf,
        warn: Callable[[str], None] | None = None,
    ) -> tuple[str, ...]:
        """Return all addresses of a name, IPv6 and IPv4 in turn (RFC 8305 section 4).

        If the name has IPv4 addresses, wait at most `hold` seconds for IPv6 addresses (section 3).
        If `sends_credentials()` is True, raise `ambiguous-name` for a public address that anybody
        could own. `listed`, `since`, `warn` and the other errors are as in `find`.
        """
        if is_address(name):
            return (name,)
        rtypes = (message.A, message.AAAA)
        found = self.find(name, rtypes, deadline, listed=listed, since=since, warn=warn)
        addresses = self._with_ipv6(found, deadline, hold)
        if not (listed or found.service):
            self._recent[name] = found.at + min(RECENT_SECONDS, found.ttl), addresses
        if found.service and sends_credentials() and any(map(public_names.is_public, addresses)):
            result = ", so the gate sent no credentials"
            raise public_names.ambiguous(found.name, found.service, addresses, result)
        return addresses

    def recent(self, name: str) -> tuple[str, ...]:
        """Return the addresses found in the last second, unless their TTL has passed."""
        until, addresses = self._recent.get(name, (0.0, ()))
        return addresses if clock.monotonic() < until else ()

    def _with_ipv6(self, found: Found, deadline: float, hold: float) -> tuple[str, ...]:
        if found.source or ":" in found.values[0] or not _has_ipv6():
            return found.values
        config = self.files.config()
        limit = min(deadline, clock.monotonic() + hold)
        try:
            answer = self._servers.ask(
                found.name, message.AAAA, config.servers, limit, rounds=1, tcp=config.tcp
            )
        except NotReady:
            return found.values
        pairs = zip_longest(answer.values(found.name, message.AAAA)[0], found.values)
        return tuple(address for pair in pairs for address in pair if address)


class _Poll:
    """One look-up of a name, which tries the candidates that are due."""

    def __init__(
        self,
        candidates: tuple[Candidate, ...],
        memory: _Name,
        servers: Servers,
        config: Config,
        rtypes: tuple[int, ...],
        deadline: float,
        wildcard: bool,
    ) -> None:
        self.candidates = candidates
        self.memory = memory
        self.servers = servers
        self.config = config
        self.rtypes = rtypes
        self.deadline = deadline
        self.wildcard = wildcard
        # The candidates that do not exist.
        self.negative: set[str] = set()

    def run(self, since: float) -> Found:
        """Return the result of this look-up, or of another that counts (see `Resolver.find`)."""
        memory, began = self.memory, clock.monotonic()
        likely = self._with(Frequency.EACH)
        due: Iterable[Candidate] = self._due()
        while True:
            # Wait for another thread with this name, but not for long: its query may be lost.
            left = min(HEDGE_SECONDS, self.deadline - clock.monotonic())
            locked = memory.lock.acquire(timeout=max(0.0, left))
            try:
                at, result = memory.result
                if isinstance(result, Found) and at > began:
                    return result
                age = clock.monotonic() - at
                if isinstance(result, Verdict) and at > min(since, began) and age < RECENT_SECONDS:
                    raise NotReady(result.replace(age=age))
                found = self._search(due)
                if isinstance(found, Found):
                    memory.result = found.at, found
                    return found
                # If a cached negative answer is about to expire, wait for that instead of ending
                # the poll.
                now = clock.monotonic()
                soon = min(self._useful(candidate) for candidate in likely)
                if not now < soon <= now + NEAR_EXPIRY_SECONDS or soon >= self.deadline:
                    verdict = self._summary(found)
                    # Others can use the result, unless this target's timeout caused it.
                    if now < self.deadline:
                        memory.result = now, verdict
                    raise NotReady(verdict)
            finally:
                if locked:
                    memory.lock.release()
            clock.sleep(soon - now)
            due = likely

    def _with(self, *frequencies: Frequency) -> list[Candidate]:
        return [candidate for candidate in self.candidates if candidate.when in frequencies]

    def _search(self, due: Iterable[Candidate]) -> Found | list[tuple[Candidate, Verdict]]:
        """Return the values of the first candidate that has any, or why each has none."""
        obstacles: list[tuple[Candidate, Verdict]] = []
        cluster_failed = False
        for candidate in due:
            if obstacles and clock.monotonic() >= self.deadline:
                break
            if cluster_failed and candidate.is_foreign:
                # The cluster may have this name, and then the target means that one.
                continue
            self.memory.missing.discard(candidate.name)
            try:
                found = self._look_up(candidate)
            except NotReady as error:
                obstacles.append((candidate, error.verdict))
                self._remember(candidate, error)
                # A server that fails for one name may still answer for the next one, but a silent
                # server stays silent.
                if error.verdict.cause == Cause.RESOLVER_TIMEOUT:
                    break
                has_failed = error.verdict.cause == Cause.RESOLVER_FAILURE
                is_in_cluster = candidate.trusted and candidate.when is Frequency.EACH
                if has_failed and candidate.suffix and is_in_cluster:
                    cluster_failed = True
            else:
                self.memory.answered = candidate.name
                self.memory.unconfirmed.discard(candidate.name)
                return found
        return obstacles

    def _remember(self, candidate: Candidate, error: NotReady) -> None:
        """Record what a failed look-up shows about a candidate."""
        memory, name, cause = self.memory, candidate.name, error.verdict.cause
        is_negative = cause in _NEGATIVE
        if is_negative:
            memory.missing.add(name)
            memory.unconfirmed.add(name)
        if isinstance(error, _Doubt) or (not is_negative and self._may_be_outside(candidate)):
            memory.doubt = name, error.verdict
        else:
            if memory.doubt and memory.doubt[0] == name:
                memory.doubt = None
            if is_negative or not candidate.suffix:
                self.negative.add(name)
        if memory.answered == name and cause not in _FAILED:
            memory.answered = ""

    def _may_be_outside(self, candidate: Candidate) -> bool:
        """Return True for a name as written, unless it contains a namespace that exists.

        If DNS fails for such a name, the cluster's negative answers of that name prove nothing.
        """
        if not candidate.service:
            return not candidate.suffix
        namespace = candidate.service.split(".")[-2]
        return namespace != self.config.namespace and not public_names.has_namespace(
            namespace, self.config, self._ask_aside
        )

    def _due(self) -> Iterator[Candidate]:
        """Yield the candidates to try now, from the most likely one to the least.

        The candidate that answered last comes first. If it no longer exists, all others follow.
        """
        memory, now = self.memory, clock.monotonic()
        known = [candidate for candidate in self.candidates if candidate.name == memory.answered]
        yield from known
        lost = bool(known) and not memory.answered
        sweep = lost or memory.polls == 0 or now - memory.swept >= SWEEP_INTERVAL_SECONDS
        due = self._with(Frequency.EACH)
        # If all likely names have cached negative answers, this poll has time for the name as
        # written.
        if lost or memory.polls % 4 == 0 or all(self._useful(likely) > now for likely in due):
            due += self._with(Frequency.FOURTH)
        memory.polls += 1
        yield from (candidate for candidate in due if candidate not in known)
        if sweep:
            memory.swept = now
            yield from (other for other in self._with(Frequency.SWEEP) if other not in known)

    def _useful(self, candidate: Candidate) -> float:
        """Return the `monotonic()` time from which another query for a candidate is useful."""
        useful = []
        for rtype in self.rtypes:
            negative_answers = self.memory.negative_answers.get((candidate.name, rtype))
            if negative_answers is None:
                return 0.0
            useful.append(negative_answers.useful)
            if negative_answers.last[0] == message.NXDOMAIN:
                break
        return min(useful)

    def _look_up(self, candidate: Candidate) -> Found:
        """Return a candidate's values of the first type that it has. NXDOMAIN ends the search."""
        limit = self.deadline
        if candidate.when is not Frequency.EACH and candidate.name != self.memory.answered:
            limit = min(limit, clock.monotonic() + SIDE_QUERY_SECONDS)
        for rtype in self.rtypes:
            negative_answers = self.memory.negative_answers.setdefault(
                (candidate.name, rtype), NegativeAnswers()
            )
            is_cached = negative_answers.useful > clock.monotonic()
            if not is_cached and (
                found := self._look_up_type(candidate, rtype, negative_answers, limit)
            ):
                return found
            if negative_answers.last[0] == message.NXDOMAIN:
                raise blocked(Cause.NAME_NOT_FOUND, "no such name")
        names = (name for name, rtype in message.TYPES.items() if rtype in self.rtypes)
        wanted = "addresses" if rtype in (message.A, message.AAAA) else f"{next(names)} records"
        raise blocked(Cause.NO_ADDRESSES, f"{self._shown(candidate)} exists, but has no {wanted}")

    def _look_up_type(
        self, candidate: Candidate, rtype: int, negative_answers: NegativeAnswers, limit: float
    ) -> Found | None:
        """Return a candidate's values of one type. Without any, add to `negative_answers`."""
        early = self.memory.last_query + QUERY_SPACING_SECONDS - clock.monotonic()
        if early > 0:
            clock.sleep(early)
        answer = self._query(candidate.name, rtype, limit)
        values, via = answer.values(candidate.name, rtype)
        is_new = values and candidate.name in self.memory.unconfirmed
        if is_new and (
            negative_answer := self._negative_answer_of_a_replica(candidate.name, rtype)
        ):
            negative_answers.last = (
                negative_answer.rcode,
                negative_answer.values(candidate.name, rtype)[1],
            )
            negative_answers.note_disagreement(clock.monotonic(), negative_answer.negative_ttl())
            return None
        now = clock.monotonic()
        if values:
            negative_answers.clear()
            # With its plugin `autopath`, CoreDNS itself tries the rest of the search list. It then
            # returns an alias of another candidate, which can be outside the cluster.
            alias = answer.alias(candidate.name)
            owner = next((other for other in self.candidates if other.name == alias), candidate)
            if not owner.trusted:
                self._check(owner, rtype, values, via)
            ttl = min(record.ttl for record in answer.answers)
            return Found(owner.name, values, via, service=owner.service, at=now, ttl=ttl)
        # If CoreDNS fails to look up the name of an ExternalName Service, it returns only the
        # alias. So look up that name, which raises NotReady if DNS fails.
        if (
            via != candidate.name
            and is_name(via)
            and answer.negative_ttl() is None
            and self._query(via, rtype, limit).values(via, rtype)[0]
        ):
            missing = f"the DNS server returned no address for its alias {via}"
            raise blocked(Cause.RESOLVER_FAILURE, f"{candidate.name} exists, but {missing}")
        negative_answers.last = (answer.rcode, via)
        negative_answers.note(now, answer.negative_ttl())
        return None

    def _negative_answer_of_a_replica(self, name: str, rtype: int) -> message.Answer | None:
        """Repeat a query that has succeeded, and return the first answer without values."""
        for deadline in confirmations(self.deadline):
            with suppress(NotReady):
                answer = self._query(name, rtype, deadline)
                if not answer.values(name, rtype)[0]:
                    return answer
        return None

    def _query(self, name: str, rtype: int, deadline: float) -> message.Answer:
        config = self.config
        try:
            return self.servers.ask(
                name, rtype, config.servers, deadline, rounds=config.attempts, tcp=config.tcp
            )
        finally:
            self.memory.last_query = clock.monotonic()

    def _check(self, candidate: Candidate, rtype: int, values: tuple[str, ...], via: str) -> None:
        """Raise `_Doubt` if the answer may not be about the server that the target means."""
        if self.wildcard and candidate.suffix:
            return
        now = clock.monotonic()
        genuine, until = self.memory.genuine
        if not self.wildcard and (set(values) != genuine or now >= until):
            try:
                public_names.refuse_wildcard(candidate, rtype, (values, via), self._ask_aside)
            except NotReady as error:
                raise _Doubt(error.verdict) from error
            self.memory.genuine = set(values), now + SWEEP_INTERVAL_SECONDS
        service = candidate.service
        if service and not public_names.is_outside(service, self.config, self._ask_aside):
            raise _Doubt(public_names.ambiguous(candidate.name, service, values).verdict)

    def _ask_aside(self, name: str, rtype: int) -> message.Answer | None:
        """Return the answer to a query that must not delay the look-up for long, or None."""
        limit = min(self.deadline, clock.monotonic() + SIDE_QUERY_SECONDS)
        try:
            return self._query(name, rtype, limit)
        except NotReady:
            return None

    def _shown(self, candidate: Candidate) -> str:
        """Return the name of a missing candidate, and the name for which it is an alias."""
        _, via = self.memory.negative_answers[candidate.name, self.rtypes[0]].last
        is_alias = via not in ("", candidate.name)
        return f"{candidate.name} (an alias for {via})" if is_alias else candidate.name

    def _summary(self, obstacles: list[tuple[Candidate, Verdict]]) -> Verdict:
        """Return the verdict of a poll that found nothing.

        It is conclusive if all usual candidates are missing now, and foreign ones were last time.
        """
        usual = self._with(Frequency.EACH, Frequency.FOURTH)
        foreign = {candidate.name for candidate in self.candidates if candidate.is_foreign}
        is_negative = all(candidate.name in self.negative for candidate in usual)
        pause = min(map(self._useful, usual)) - clock.monotonic()
        verdict = self._most_useful(obstacles)
        return verdict.replace(
            seen=f"{verdict.seen} ({self.config.note})" if self.config.note else verdict.seen,
            retry_after=pause if pause > 0 else None,
            inconclusive=not (is_negative and foreign <= self.memory.missing),
        )

    def _most_useful(self, obstacles: list[tuple[Candidate, Verdict]]) -> Verdict:
        """Return the problem of a name that exists, or else the failure for a likely candidate.

        Report "no such name" only if there is no doubt about any candidate.
        """
        likely = [pair for pair in obstacles if pair[0].when is Frequency.EACH] or obstacles
        exists = (Cause.WILDCARD, Cause.NO_ADDRESSES)
        for cause in (*exists, *_FAILED, Cause.LOCAL):
            for _, verdict in obstacles if cause in exists else likely:
                if verdict.cause == cause:
                    return verdict
        if self.memory.doubt:
            return self.memory.doubt[1]
        names = " or ".join(self._shown(candidate) for candidate, _ in likely)
        servers = ", ".join(map(shown, self.config.servers))
        plural = "s" if len(self.config.servers) > 1 else ""
        seen = f"no such name: {names} (DNS server{plural} {servers})"
        return Verdict(Cause.NAME_NOT_FOUND, seen)


def _of_types(rtypes: tuple[int, ...], addresses: tuple[str, ...]) -> tuple[str, ...]:
    """Return the addresses that are values of these types."""
    types = ((address, message.AAAA if ":" in address else message.A) for address in addresses)
    return tuple(address for address, rtype in types if rtype in rtypes)


def _ask_system(name: str, rtypes: tuple[int, ...], deadline: float, *, absolute: bool) -> Found:
    """Return the addresses that other programs get on macOS and Windows. Raises NotReady.

    Only the system knows which DNS server a VPN has chosen for a name.
    """
    # A final dot keeps the system from adding its own search domains.
    asked = f"{name.rstrip('.')}." if absolute or name.lower().endswith(".svc") else name
    look_up = partial(socket.getaddrinfo, asked.encode(), None, 0, socket.SOCK_STREAM)
    source = "the system's resolver"
    try:
        # Nothing can cancel this look-up, so it has a thread of its own.
        found = threads.call(look_up, "names", deadline - clock.monotonic())
    except TimeoutError:
        raise blocked(Cause.RESOLVER_TIMEOUT, f"{source} did not answer for {name}") from None
    except OSError as error:
        if error.errno == socket.EAI_NONAME:
            raise blocked(Cause.NAME_NOT_FOUND, f"no such name: {name} ({source})") from None
        raise blocked(Cause.RESOLVER_FAILURE, f"{source} failed for {name}: {error}") from None
    if known := _of_types(rtypes, tuple(dict.fromkeys(str(place[0]) for *_, place in found))):
        return Found(name, known, name, source)
    raise blocked(Cause.NO_ADDRESSES, f"{name} exists, but has no addresses of this type")


def _has_ipv6() -> bool:
    """Return True if this machine has an IPv6 address with which it can reach others.

    Linux gives every network interface a link-local address, even in a cluster without IPv6. DNS
    has no addresses that this one can reach. The scope is 10 for `::1`, and 20 for link-local
    addresses.
    """
    try:
        with open("/proc/thread-self/net/if_inet6", "rb") as file:
            return any(line.split()[3] not in (b"10", b"20") for line in file)
    except OSError:
        return False
