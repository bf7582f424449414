"""Lets the monitor's probes notice a backend that rejects writes.

Such a backend is still ready, because a worker may have to drain a full queue.
"""

from collections.abc import Callable
from functools import partial

from service_precheck.core.causes import NOT_REACHED, Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.targets.groups import Group, Node
from service_precheck.targets.options.readiness import LINK, MAX_LAG, ROLE
from service_precheck.targets.target import Target

# The backends to which every project writes.
WRITTEN = ("db", "cache", "broker")
# These check writes with `#role=primary`. The probe for AMQP always notices an alarm.
SCHEMES = ("postgresql", "mysql", "redis")
# With one of these options, the user has already chosen what to expect.
CHOICES = (ROLE, LINK, MAX_LAG)
REJECTIONS = (Cause.READ_ONLY, Cause.ALARM)
# After these failures, a second try would lack the time, or repeat a refused login.
CONCLUSIVE = (*NOT_REACHED, Cause.RESOLVER_TIMEOUT, Cause.NO_REPLY, Cause.AUTH_REFUSED)


def noticing_writes(node: Node) -> Node:
    """Return a target that is ready whenever `node` is, but whose verdicts can be `read_only`."""
    if isinstance(node, Group):
        # Django and Celery write to the first server.
        first, *others = node.members
        return node.replace(members=(noticing_writes(first), *others))
    protocol = node.scheme.plain or node.scheme.name
    if protocol not in SCHEMES or any(map(node.has, CHOICES)):
        return node
    return node.replace(scheme=node.scheme._replace(probe=partial(_probe, node.scheme.probe)))


def _probe(probe: Callable[[Target, Attempt], Verdict], plain: Target, attempt: Attempt) -> Verdict:
    strict = plain.with_option(ROLE, "primary")
    if strict.scheme.errors(strict):
        return probe(plain, attempt)
    try:
        writes = probe(strict, attempt)
    except NotReady as error:
        if error.verdict.cause in CONCLUSIVE or error.verdict.login_unchecked:
            raise
        writes = error.verdict
    if writes.ready:
        return writes
    # Only the plain probe decides on readiness. The user may lack a permission for the other.
    verdict = probe(plain, attempt)
    if verdict.ready and writes.cause in REJECTIONS:
        return verdict.replace(seen=writes.seen, read_only=True)
    return verdict
