"""Run kubectl in rounds.

The search never waits for kubectl. If it needs something that nobody has requested yet, it gets an
empty result, and this module notes the request. `fetch` then makes all these requests at once, and
the search starts again. So a search needs only a few rounds, however many workloads there are.
"""

from collections import defaultdict
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from service_precheck.kubernetes.kinds import split_kind
from service_precheck.stack.inputs.kubectl import Kubectl, Reply

# The arguments of kubectl.
Request = tuple[str, ...]

AT_ONCE = 8
# Each log costs a run of kubectl. The search reads logs that it can do without only if at most this
# many have the same purpose.
SPARE_LOGS = 8
LATER = Reply(error="not requested yet")
API_VERSIONS = ("api-versions",)
API_RESOURCES = ("api-resources", "--namespaced", "--verbs=list", "--output=name")
_NO_SUCH_GROUP = Reply(error="the server doesn't have a resource type in this group")


def listing(kinds: str, namespace: str, *options: str) -> Request:
    """Return the request for some kinds. Without a namespace, kubectl uses that of its context."""
    if namespace:
        options = (f"--namespace={namespace}", *options)
    return "get", kinds, *options, "--output=json"


class Replies:
    """The replies that are `known` so far, and the requests for the next round."""

    def __init__(self, kubectl: Kubectl) -> None:
        self.known: dict[Request, Reply] = {}
        self._kubectl = kubectl
        self._wanted: dict[Request, None] = {}
        self._spare = defaultdict[str, dict[Request, None]](dict)

    def ask(self, request: Request, *, spare: str = "") -> Reply:
        """Return the reply, or LATER. If the search can do without it, `spare` is its purpose."""
        if request not in self.known and self._lacks_group(request):
            self.known[request] = _NO_SUCH_GROUP
        if spare:
            self._spare[spare][request] = None
        else:
            self._wanted[request] = None
        return self.known.get(request, LATER)

    def _lacks_group(self, request: Request) -> bool:
        """Return True if a request must fail. kubectl would first repeat its whole discovery."""
        verb, kinds, *_ = request
        versions = self.known.get(API_VERSIONS, LATER).output.split()
        if verb != "get" or "," in kinds or not versions:
            return False
        _, _, group = split_kind(kinds)
        # kubectl also accepts the start of a group.
        return not any(version.startswith(group) for version in versions)

    def fetch(self) -> bool:
        """Make the requests that the search has noted. Return False if there are none."""
        wanted = dict(self._wanted)
        for requests in self._spare.values():
            if len(requests) <= SPARE_LOGS:
                wanted |= requests
        new = [request for request in wanted if request not in self.known]
        self.run(new)
        return bool(new)

    def run(self, requests: Sequence[Request]) -> None:
        """Make some requests now, several at a time."""
        with ThreadPoolExecutor(AT_ONCE) as pool:
            self.known.update(zip(requests, pool.map(self._kubectl.run, requests), strict=True))
