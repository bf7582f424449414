"""The operators' kinds that name their products, so that even a missing one leads to them."""

from __future__ import annotations

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.model.objects.operators.databases import CnpgCluster
from service_precheck.stack.model.objects.operators.secret_producers import (
    Certificate,
    ExternalSecret,
    SealedSecret,
)

# The keys are arguments of `kubectl get`.
PRODUCER_KINDS: dict[str, type[CustomResource]] = {
    "externalsecrets.external-secrets.io": ExternalSecret,
    "sealedsecrets.bitnami.com": SealedSecret,
    "certificates.cert-manager.io": Certificate,
    "clusters.postgresql.cnpg.io": CnpgCluster,
}


def kinds_for(product: Reference) -> list[str]:
    """Return the kinds that a stack must include for `producer` to find an object's operator."""
    return [name for name, kind in PRODUCER_KINDS.items() if kind.may_produce(product)]
