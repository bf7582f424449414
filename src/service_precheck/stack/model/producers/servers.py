"""Find the operator's server behind a Service."""

from __future__ import annotations

from dataclasses import dataclass

from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.backing_services import BackingServiceResource
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.routing.selectors import servers


@dataclass(frozen=True)
class OperatedServer:
    """A server that an operator runs.

    demands_tls: True if it may refuse clients without TLS. Its certificate is often self-signed.
    is_open: True if it certainly accepts clients without credentials.
    """

    scheme: str
    demands_tls: bool
    is_open: bool


@once_per_stack
def operated_server(service: Service | None, stack: Stack) -> OperatedServer | None:
    """Return the operator's server or pooler behind any Service, or None."""
    if service is None:
        return None
    for workload in servers(service, stack):
        resource = stack.get(workload.expected_from)
        if isinstance(resource, BackingServiceResource):
            return OperatedServer(
                resource.scheme, resource.creates.demands_tls, resource.creates.is_open
            )
    return None
