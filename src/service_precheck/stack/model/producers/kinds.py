"""Which kinds to request from a cluster to find the producer of an object."""

from __future__ import annotations

from service_precheck.stack.model.api.meta import Reference, plural
from service_precheck.stack.model.objects.parsing import PRODUCERS

# The keys are arguments of `kubectl get`.
PRODUCER_KINDS = {plural(name): kind for name, kind in PRODUCERS.items()}


def kinds_for(product: Reference) -> list[str]:
    """Return the kinds that a stack must include for `producer` to find an object's operator."""
    return [name for name, kind in PRODUCER_KINDS.items() if kind.may_produce(product)]
