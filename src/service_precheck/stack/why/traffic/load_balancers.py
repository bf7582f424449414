"""Explain a LoadBalancer without an address. Clients inside the cluster can still use it."""

from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Diagnosis, Step, Subject
from service_precheck.stack.why.producers.reports import quote_message
from service_precheck.stack.why.reading.cluster import Cluster

# A cloud may need this many seconds to provide an address.
_PROVISIONING = 300


def address_steps(cluster: Cluster, service: Service) -> list[Step]:
    """Return one step if a Service waits for its external address, and otherwise none."""
    if not service.lacks_external_address or service.metadata.deletion_timestamp:
        return []
    sentence = f"the LoadBalancer {cluster.called(service)} has no external address"
    warnings = tuple(quote_message(event.message) for event in cluster.events(service))
    kind = CauseKind.ADDRESS
    if warnings:
        advice = "then fix what its controller reports"
    elif cluster.now - service.created < _PROVISIONING:
        kind = CauseKind.STARTING
        sentence += " yet"
        advice = "a cloud may need a few minutes"
    else:
        advice = "then check that a load balancer controller runs, or use another type"
    command = cluster.command(service.namespace, f"describe service {service.name}")
    cause = Diagnosis(kind, sentence, (service.reference,), command, advice)
    return [Step(Subject(service), "gets no traffic from a load balancer", cause, warnings[:1])]
