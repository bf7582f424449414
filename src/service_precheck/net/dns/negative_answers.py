"""Find out when a cached negative answer expires, to save queries (RFC 2308 section 5).

A negative answer is a reply which says that a name or a record does not exist. Its SOA record
contains the remaining lifetime in whole seconds. Three queries within about a second show whether
that lifetime counts down. If it does, a cache keeps the negative answer. No query can get a new
answer before the last second of the lifetime. From then on, the resolver sends a query every 100
ms.
"""

from . import message

# Do not wait for the end of a shorter negative answer, but follow the normal schedule.
SHORT_NEGATIVE_TTL_SECONDS = 3
# The pauses between the three queries that show whether a lifetime counts down. They add up to more
# than a second, because lifetimes are whole seconds.
LEARNING_PAUSES_SECONDS = (0.3, 0.75)
# Caches round lifetimes up or down, so we know the end of a negative answer only to the second.
ROUNDING_SECONDS = 1.0
TOLERANCE_SECONDS = ROUNDING_SECONDS + 0.1
# Send the next query EARLY_SECONDS seconds before a negative answer should end, and then one every
# NEAR_EXPIRY_SECONDS seconds. Some caches count whole seconds of the clock. If we saw the negative
# answer begin, we know its end more precisely, and EARLY_WHEN_SEEN_SECONDS is enough.
EARLY_SECONDS = 1.0
EARLY_WHEN_SEEN_SECONDS = 0.5
NEAR_EXPIRY_SECONDS = 0.1
# The longest wait for the end of a negative answer, because somebody may flush the cache.
MAX_WAIT_SECONDS = 60.0
# The longest wait after replicas have disagreed. The one with the negative answer may not have a
# cache.
MAX_DISAGREEMENT_SECONDS = 5.0


class NegativeAnswers:
    """The negative answers for one name and record type, and the time of the next useful query."""

    def __init__(self) -> None:
        self._seen: list[tuple[float, int]] = []
        self._last_query = 0.0
        # Each reply gives an estimate of when the current negative answer ends. `_end` is the first
        # estimate, and `_latest` is the one furthest in the future.
        self._end = 0.0
        self._latest = 0.0
        self._full = 0
        self._cached = False
        self._unpredictable = False
        # No query before this `monotonic()` time is useful.
        self.useful = 0.0
        # The last negative answer: its response code, and the last name of its CNAME chain.
        self.last = (message.NXDOMAIN, "")

    def clear(self) -> None:
        """Forget the current negative answer, because a query got another answer."""
        self._seen.clear()
        self._cached = False
        self.useful = 0.0

    def note(self, now: float, ttl: int | None) -> None:
        """Record a negative answer with a remaining lifetime of `ttl` seconds."""
        if now < self.useful:
            # Another target has sent the same query at the same time.
            return
        before, self._last_query = self._last_query, now
        self.useful = 0.0
        if self._unpredictable or ttl is None:
            return
        if self._cached:
            self._follow(now, ttl, before)
        elif self._seen:
            self._compare(now, ttl)
        else:
            self._begin(now, ttl)

    def note_disagreement(self, now: float, ttl: int | None) -> None:
        """Pause while one replica has a negative answer for `ttl` seconds, but another has values.

        Each new attempt to confirm the name would be one more chance to miss that replica.
        """
        self.useful = now + min(ttl or 0, MAX_DISAGREEMENT_SECONDS)

    def _begin(self, now: float, ttl: int) -> None:
        self._seen.clear()
        if ttl >= SHORT_NEGATIVE_TTL_SECONDS:
            self._seen.append((now, ttl))
            self.useful = now + LEARNING_PAUSES_SECONDS[0]

    def _compare(self, now: float, ttl: int) -> None:
        first, first_ttl = self._seen[0]
        self._seen.append((now, ttl))
        ends = [time + left for time, left in self._seen]
        if ttl >= first_ttl and now - first > first_ttl - TOLERANCE_SECONDS:
            # The first negative answer may have expired, so this one may be new.
            self._begin(now, ttl)
        elif max(ends) - min(ends) > TOLERANCE_SECONDS:
            # The lifetime jumps: there are several caches behind one address.
            self._unpredictable = True
        elif len(self._seen) <= len(LEARNING_PAUSES_SECONDS):
            self.useful = now + LEARNING_PAUSES_SECONDS[len(self._seen) - 1]
        elif ttl < first_ttl:
            self._cached = True
            self._full = first_ttl
            self._end, self._latest = ends[0], max(ends)
            self._wait_for_end(now, EARLY_SECONDS)
        else:
            # The lifetime did not change for over a second, so there is no cache.
            self._unpredictable = True

    def _follow(self, now: float, ttl: int, before: float) -> None:
        end, overdue = now + ttl, now - self._latest
        is_full = ttl >= self._full - ROUNDING_SECONDS - max(0.0, overdue)
        if abs(end - self._end) <= TOLERANCE_SECONDS:
            self._latest = max(self._latest, end)
            self._wait_for_end(now, EARLY_SECONDS)
        elif overdue >= -TOLERANCE_SECONDS and is_full:
            self._full = max(self._full, ttl)
            self._end = self._latest = end
            saw_start = now - before <= 2 * NEAR_EXPIRY_SECONDS
            self._wait_for_end(now, EARLY_WHEN_SEEN_SECONDS if saw_start else EARLY_SECONDS)
        else:
            # A single cache stores a new negative answer only after the old one, and with its full
            # lifetime.
            self._unpredictable = True

    def _wait_for_end(self, now: float, early: float) -> None:
        latest = min(self._latest - early, now + MAX_WAIT_SECONDS)
        self.useful = max(now + NEAR_EXPIRY_SECONDS, latest)
