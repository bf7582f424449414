"""Reach all DNS replicas that share one address.

A cluster usually has two CoreDNS pods behind one Service, and each has its own cache. After a name
has changed, one of them can return the new answer while the other still returns the old one. The
application may reach either. Each query has a new source port, so it reaches a random replica. A
new answer therefore counts only if many more queries confirm it.
"""

from collections.abc import Iterator

from service_precheck.system import clock

# If one of three replicas has the old answer, this many queries miss it once in 3,000 times.
CONFIRMATIONS = 20
# With a slow DNS server, stop after this many seconds.
CONFIRMATION_SECONDS = 0.6


def confirmations(deadline: float) -> Iterator[float]:
    """Yield the `monotonic()` deadline of each query that confirms a new answer.

    The queries use at most half of the time until `deadline`, so that the probe can continue.
    """
    now = clock.monotonic()
    until = now + min(CONFIRMATION_SECONDS, (deadline - now) / 2)
    for _ in range(CONFIRMATIONS):
        if clock.monotonic() >= until:
            return
        yield until
