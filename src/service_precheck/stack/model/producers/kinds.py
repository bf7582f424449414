"""Which kinds to request from a cluster to find the producer of an object."""

from __future__ import annotations

from fnmatch import fnmatchcase

from service_precheck.stack.model.api.meta import Reference, plural
from service_precheck.stack.model.objects.parsing import SECRET_PRODUCERS
from service_precheck.stack.model.operators.table import OPERATOR_KINDS

# The argument of `kubectl get` for each KIND.GROUP that creates Secrets or Services.
PRODUCER_KINDS = {kind: plural(kind) for kind in SECRET_PRODUCERS} | {
    kind: f"{known.plural}.{known.group}" for kind, known in OPERATOR_KINDS.items()
}


def kinds_for(product: Reference) -> list[str]:
    """Return the kinds that a stack must include for `producer` to find an object's operator."""
    return [name for kind, name in PRODUCER_KINDS.items() if _may_produce(kind, product)]


def _may_produce(kind: str, wanted: Reference) -> bool:
    if kind in SECRET_PRODUCERS:
        return wanted.kind == "secret"
    known = OPERATOR_KINDS[kind]
    patterns = {"secret": known.secret_names, "service": known.service_names}.get(wanted.kind, ())
    return any(fnmatchcase(wanted.name, pattern) for pattern in patterns)
