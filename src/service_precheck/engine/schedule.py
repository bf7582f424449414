"""When to retry: the delay between two attempts, as pure functions.

A delay is a tenth of the time waited so far, within two limits. The upper limit is one second for
the first five minutes. Then it grows with the time waited, up to 30 s. The lower limit depends on
what the last attempt has cost:

- A server that answers may be busy with the very work that the gate waits for, such as a migration,
  and each login takes CPU time from that work. So the delay is at least a quarter of a second, and
  `sparing` extends it if the attempt was slow or needed several connections. Such a server gets at
  most 80 connections in the first minute. A loop that tries once a second makes 60.
- Many servers open their port a moment before they are ready. While such a server says that it is
  starting, `just_opened` shortens the first delays, which costs it up to five more connections.
- A closed port costs the server nothing. The delay is a second, and `net.port_poll` ends it as soon
  as the port opens.
- A name that does not exist costs only a DNS query, so both limits are lower.

After a refused login, the account may not exist yet, or the password may be wrong. Many servers
lock an account after a few refusals. So the first five logins come no faster than those of an
application that the kubelet restarts, and the later ones every 30 s. If the verdict shows that this
server locks no account, the delays stay short for three minutes, while an operator or a Job may
still be creating the user. With `#never-locks`, they are those of any other failure in that time.

The user's `--interval` replaces this schedule, but not the delays that keep a server from locking
an account or blocking an address.
"""

DELAY_RATIO = 0.1
# The shortest delay after an attempt that has reached a server, and after one that has not.
MIN_SERVER_DELAY_SECONDS = 0.25
MIN_UNREACHED_DELAY_SECONDS = 0.05
# A shorter `--interval` counts as this one.
MIN_INTERVAL_SECONDS = 0.025
# A slow server gets a pause of this many times the duration of the attempt, up to a limit.
SLOW_SERVER_FACTOR = 10
MAX_SLOW_SERVER_DELAY_SECONDS = 2.0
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

# The delays after refused logins grow, because each costs the server a line in its log.
MIN_REFUSED_SECONDS = 1.0
MAX_REFUSED_SECONDS = 30.0
# At a server that locks no account, the delays have a lower limit for this long after the first
# refusal. The delay and the next attempt together take less than three seconds.
LATE_USER_SECONDS = 180.0
MAX_LATE_USER_DELAY_SECONDS = 2.5
# The times of the first five logins of a container that crashes at each refusal. The kubelet's
# back-off begins with ten seconds, and doubles.
RESTART_TIMES = (0.0, 10.0, 30.0, 70.0, 150.0)
# The monitor's delay after the refusal of a login that has worked. See `monitor.watcher`.
ROTATED_SECONDS = 600.0
# Some servers block an address after 100 aborted handshakes. With these delays, that takes over an
# hour.
MIN_ABORTED_SECONDS = 1.0
MAX_ABORTED_SECONDS = 60.0


def ceiling(waited: float, *, name_is_missing: bool = False) -> float:
    """Return the longest delay after `waited` seconds."""
    if name_is_missing and waited < STEADY_SECONDS:
        return MAX_EARLY_NAME_DELAY_SECONDS
    return min(MAX_DELAY_SECONDS, max(MAX_EARLY_DELAY_SECONDS, waited / STEADY_SECONDS))


def min_server_delay(min_interval: float) -> float:
    """Return the shortest delay after an attempt that reached a server of a scheme."""
    return max(MIN_SERVER_DELAY_SECONDS, min_interval)


def next_wait(
    waited: float, attempts: int, min_delay: float, draw: float, *, name_is_missing: bool = False
) -> float:
    """Return the seconds from the end of an attempt to the next one.

    `waited` is the time since the gate began, and `attempts` the number of attempts so far. `draw`
    is a random number in [0, 1). `name_is_missing` means that the last attempt reached no server
    because a name does not exist.

    The first delay is random, between `min_delay` and twice `min_delay`. This is enough to keep
    apart gates that started together, because each later delay is the same share of the time
    waited.
    """
    if attempts == 1:
        return min_delay * (1 + draw)
    wait = min(DELAY_RATIO * waited, ceiling(waited, name_is_missing=name_is_missing))
    return max(min_delay, wait * (1 - JITTER * draw))


def just_opened(wait: float, open_for: float) -> float:
    """Shorten a delay to the age of a starting server's port, so that the first delays double."""
    return min(wait, max(MIN_UNREACHED_DELAY_SECONDS, open_for))


def sparing(wait: float, connections: int, seconds: float) -> float:
    """Extend a delay after an attempt of `seconds` with this many connections to one server."""
    for_each_connection = min(wait * connections, MAX_DELAY_SECONDS)
    for_slow_server = min(SLOW_SERVER_FACTOR * seconds, MAX_SLOW_SERVER_DELAY_SECONDS)
    return max(wait, for_each_connection, for_slow_server)


def poll_interval(waited: float) -> float:
    """Return the seconds between two polls of a closed port, after `waited` seconds."""
    return min(MAX_POLL_SECONDS, max(MIN_POLL_SECONDS, POLL_RATIO * waited))


def refused_wait(
    refusals: int, interval: float | None = None, *, expects_user: bool = False
) -> float:
    """Return the delay after this many refused logins in a row: 1, 2, 4 and so on, up to 30 s.

    With `expects_user`, it grows only to 2.5 s. `interval` replaces the delay, but not with less
    than a second.
    """
    if interval:
        return max(MIN_REFUSED_SECONDS, interval)
    doublings = min(refusals - 1, 10)
    longest = MAX_LATE_USER_DELAY_SECONDS if expects_user else MAX_REFUSED_SECONDS
    return min(MIN_REFUSED_SECONDS * 2.0**doublings, longest)


def lockout_wait(refusals: int, place: int = 0, targets: int = 1) -> float:
    """Return the shortest delay after this many refusals that may lock an account.

    Several `targets` may share the account. They all log in at the start, and then take turns, each
    in its `place` from 0.
    """

    def time_of(turn: int) -> float:
        return RESTART_TIMES[min(turn * targets + place, len(RESTART_TIMES) - 1)] if turn else 0.0

    wait = time_of(refusals) - time_of(refusals - 1)
    is_later = refusals * targets + place >= len(RESTART_TIMES)
    return max(wait, MAX_REFUSED_SECONDS) if is_later else wait


def aborted_wait(handshakes: int) -> float:
    """Return the delay after this many aborted handshakes in a row: 1, 2, 3 ... 60 s."""
    return min(MIN_ABORTED_SECONDS * handshakes, MAX_ABORTED_SECONDS)
