"""Make requests in rounds.

The search never waits for a reply. If it needs something that nobody has requested yet, it gets an
empty result, and this module notes the request. `fetch` then makes all these requests at once, and
the search starts again. So a search needs only a few rounds, however many workloads there are.
"""

from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from itertools import islice

from service_precheck.stack.inputs.api_kinds import AT_ONCE
from service_precheck.stack.inputs.requests import Reply, Request, Source

# Of the logs that the search can do without, it reads at most this many for each purpose.
SPARE_LOGS = 16
# Each of these logs may show a fault of its own. Of many other logs, a few would add nothing.
READY_CLIENTS = "ready clients"
LATER = Reply(error="not requested yet")


class Replies:
    """The replies that are `known` so far, and the requests for the next round."""

    def __init__(self, source: Source) -> None:
        self.known: dict[Request, Reply] = {}
        self._source = source
        self._wanted: dict[Request, None] = {}
        self._spare = defaultdict[str, dict[Request, None]](dict)

    def ask(self, request: Request, *, spare: str = "") -> Reply:
        """Return the reply, or LATER. If the search can do without it, `spare` is its purpose."""
        if spare:
            self._spare[spare][request] = None
        else:
            self._wanted[request] = None
        return self.known.get(request, LATER)

    def fetch(self) -> bool:
        """Make the requests that the search has noted. Return False if there are none."""
        wanted = dict(self._wanted)
        for purpose, requests in self._spare.items():
            if purpose == READY_CLIENTS or len(requests) <= SPARE_LOGS:
                wanted |= dict.fromkeys(islice(requests, SPARE_LOGS))
        new = [request for request in wanted if request not in self.known]
        with ThreadPoolExecutor(AT_ONCE) as pool:
            self.known.update(zip(new, pool.map(self._source.send, new), strict=True))
        return bool(new)

    def count_left_out(self) -> int:
        """Return the number of spare requests beyond the limit."""
        return len(set[Request]().union(*self._spare.values()).difference(self.known))
