"""When to retry: the delay between two attempts, as a pure function.

A delay is 2% of the time waited so far, within two limits. If the last attempt reached a server,
the lower limit depends on the scheme. The upper limit is one second for the first five minutes.
Then it grows with the time waited, up to 30 s. So a gate is at most 2% late, and makes at most 520
attempts in five minutes and 1,300 in an hour.

There are two exceptions in the first five minutes. The delays for a closed port are a second, and
`net.port_poll` ends them when it opens. The delays for a name that does not exist grow faster,
because all pods share the DNS server. But they have a lower maximum, because a query costs little.
"""

from __future__ import annotations

DELAY_RATIO = 0.02
NAME_DELAY_RATIO = 0.1
# The shortest delay of all schemes. The numbers above depend on it.
MIN_DELAY_SECONDS = 0.025
STEADY_SECONDS = 300.0
# The longest delay during the first five minutes. The delay and the next attempt together take
# about a second.
MAX_EARLY_DELAY_SECONDS = 0.95
# The same for a name that does not exist. An attempt in a pod sends about one or two DNS queries.
# So the gate sends fewer than a program that tries five candidates for the name once a second.
MAX_EARLY_NAME_DELAY_SECONDS = 0.55
MAX_DELAY_SECONDS = 30.0
# Jitter shortens a delay by at most this share. The numbers above include it.
JITTER = 0.03

# The delay between two attempts on a closed port. They only have to notice a new address.
POLLING_SECONDS = 1.0
# The time between two polls is this share of the time waited, within these limits.
POLL_RATIO = 0.015
MIN_POLL_SECONDS = 0.05
MAX_POLL_SECONDS = 0.2

# The delays after refused logins grow, because servers lock accounts.
MIN_REFUSED_SECONDS = 1.0
MAX_REFUSED_SECONDS = 30.0
# Some servers block an address after 100 aborted handshakes. With these delays, that takes over an
# hour.
MIN_ABORTED_SECONDS = 1.0
MAX_ABORTED_SECONDS = 60.0


def ceiling(waited: float, *, name_is_missing: bool = False) -> float:
    """Return the longest delay after `waited` seconds."""
    if name_is_missing and waited < STEADY_SECONDS:
        return MAX_EARLY_NAME_DELAY_SECONDS
    return min(MAX_DELAY_SECONDS, max(MAX_EARLY_DELAY_SECONDS, waited / STEADY_SECONDS))


def next_wait(
    waited: float,
    attempts: int,
    min_interval: float,
    draw: float,
    interval: float | None = None,
    *,
    name_is_missing: bool = False,
) -> float:
    """Return the seconds from the end of an attempt to the next one.

    `waited` is the time since the gate began, and `attempts` the number of attempts so far.
    `min_interval` is the scheme's shortest delay, `interval` replaces the longest one, and `draw`
    is a random number in [0, 1). `name_is_missing` means that the last attempt reached no server
    because a name does not exist.

    The first delay is random, between `min_interval` and twice `min_interval`. This is enough to
    keep apart gates that started together, because each later delay is the same share of the time
    waited.
    """
    min_interval = max(min_interval, MIN_DELAY_SECONDS)
    if attempts == 1:
        return min_interval * (1 + draw)
    longest = ceiling(waited, name_is_missing=name_is_missing) if interval is None else interval
    ratio = NAME_DELAY_RATIO if name_is_missing else DELAY_RATIO
    wait = min(ratio * waited, longest)
    return max(min_interval, wait * (1 - JITTER * draw))


def poll_interval(waited: float) -> float:
    """Return the seconds between two polls of a closed port, after `waited` seconds."""
    return min(MAX_POLL_SECONDS, max(MIN_POLL_SECONDS, POLL_RATIO * waited))


def refused_wait(refusals: int, interval: float | None = None) -> float:
    """Return the delay after this many refused logins in a row: 1, 2, 4 and so on, up to 30 s.

    `interval` limits the delay, but not to less than a second.
    """
    doublings = min(refusals - 1, 10)
    wait = min(MIN_REFUSED_SECONDS * 2.0**doublings, MAX_REFUSED_SECONDS)
    if interval:
        wait = min(wait, interval)
    return max(MIN_REFUSED_SECONDS, wait)


def aborted_wait(handshakes: int, interval: float | None = None) -> float:
    """Return the delay after this many aborted handshakes in a row: 1, 2, 3 ... 60 s.

    `interval` limits the delay, but not to less than a second.
    """
    wait = min(MIN_ABORTED_SECONDS * handshakes, MAX_ABORTED_SECONDS)
    if interval:
        wait = min(wait, interval)
    return max(MIN_ABORTED_SECONDS, wait)
