"""Follow the producer of a Secret to its issuer or its store.

A Certificate does not report their faults: it is merely "issuing" for ever.
"""

from dataclasses import replace

from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.model.objects.operators.secret_producers import SecretProducer
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Blocker, Diagnosis, Edit, Subject
from service_precheck.stack.why.reading.cluster import Cluster


def blocker_of(cluster: Cluster, producer: SecretProducer, own_cause: Diagnosis) -> Blocker:
    """Return the fault of the provider of an object that is not ready, or else its own cause."""
    wanted = producer.provider
    if wanted is None:
        return own_cause
    provider = cluster.producers.get(wanted)
    if isinstance(provider, CustomResource):
        if provider.condition("Ready").is_false:
            return Subject(provider)
        return own_cause
    if cluster.requests.find(wanted.full_kind, wanted.namespace) is None:
        return own_cause
    return replace(
        own_cause,
        kind=CauseKind.MISSING,
        sentence=f"there is no {wanted.kind} {cluster.called(wanted)}",
        objects=(wanted,),
        command=cluster.command(wanted.namespace, f"get {wanted.full_kind}"),
        advice=Edit(f"then add the {wanted.kind}, or correct its name and kind", producer),
    )
