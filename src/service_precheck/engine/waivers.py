"""Find the waiver of a target that applies to its last verdict."""

from collections.abc import Collection, Iterable

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.targets.target import Target
from service_precheck.targets.waivers import Condition, Waiver

# An application may have its main database in one of these, and a replica in another.
_DATABASES = {"postgresql", "mysql", "mongodb"}


def waiver_for(
    target: Target,
    verdict: Verdict,
    history: Collection[Cause | None],
    working: Iterable[Target],
    before: Waiver | None = None,
) -> Waiver | None:
    """Return the first waiver that applies, or None.

    `history` has the causes of all verdicts so far, and `before` is the waiver for the previous
    one. `working` yields the targets that are ready. Only one waiver for a cause may ask for them.
    """

    def is_met(waiver: Waiver) -> bool:
        match waiver.condition:
            case Condition.NONE:
                return True
            case Condition.CLIENT_MAY_FIX:
                return verdict.client_may_fix
            case Condition.AWAITS_CLUSTER:
                return verdict.awaits_cluster
            case Condition.CONTINUES:
                return before is not None and before.reason is waiver.reason
            case Condition.OTHER_SERVER_WORKS:
                return any(other.hosts for other in working)
            case Condition.OTHER_DATABASE_WORKS:
                return any(_may_be_primary(other, target) for other in working)

    for waiver in target.waivers:
        fits_history = not waiver.absences or waiver.absences.issuperset(history)
        if verdict.cause in waiver.causes and fits_history and is_met(waiver):
            return waiver
    return None


def _may_be_primary(other: Target, replica: Target) -> bool:
    names = {other.scheme.protocol, replica.scheme.protocol}
    is_known_replica = bool(other.found_in) and not other.expects_writes
    return (len(names) == 1 or names <= _DATABASES) and not is_known_replica
