"""Probe a target that has several hosts. Each gets a part of the time, and all get one verdict."""

from collections.abc import Callable, Iterator, Sequence

from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.targets.target import NOBODY, Target

# Probes one host and port.
type Probe[T] = Callable[[str, int, Attempt], T]


def each[T](
    target: Target,
    attempt: Attempt,
    probe: Probe[T],
    *,
    priority: Sequence[str] = (),
    final: Sequence[str] = (),
) -> Iterator[T]:
    """Yield the result of `probe` for each host that is ready. `next` returns the first one.

    After the last host, raise NotReady with a verdict that combines those of all other hosts. A
    cause in `final` ends the search, because every other host would report the same cause.
    """
    attempt.several_hosts = len(target.hosts) > 1
    obstacles = []
    for done, (host, port) in enumerate(target.hosts):
        try:
            yield probe(host, port, attempt.share(len(target.hosts) - done))
        except NotReady as error:
            if error.verdict.cause in final:
                raise
            obstacles.append(error.verdict)
    if obstacles:
        raise combine(obstacles, priority)


def combine(
    obstacles: Sequence[Verdict], priority: Sequence[str], beside: Sequence[Verdict] = ()
) -> NotReady:
    """Return one exception for the verdicts of several hosts.

    The cause and the hint are those of the most important verdict, which is the one whose cause
    comes first in `priority`. Refused connections and missing names come last, because the target
    is gone only if all of its hosts are. The sentence repeats all verdicts, the most important
    first, because long sentences are cut. The verdicts in `beside` are only added to the sentence.
    """

    def rank(verdict: Verdict) -> tuple[int, bool]:
        known = verdict.cause in priority
        is_gone = verdict.cause in NOBODY and not verdict.inconclusive
        return priority.index(str(verdict.cause)) if known else len(priority), is_gone

    # If only a limit of the gate prevents the login at one host, the target may be ready.
    unchecked = [verdict for verdict in obstacles if verdict.login_unchecked]
    decisive = min(unchecked or obstacles, key=rank)
    seen = "; ".join(dict.fromkeys(verdict.seen for verdict in (decisive, *obstacles, *beside)))
    return NotReady(decisive.replace(seen=seen))
