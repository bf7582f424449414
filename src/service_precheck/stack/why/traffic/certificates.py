"""Check the Certificates of an Ingress. The search cannot see whether their Secrets exist."""

from collections.abc import Iterator

from service_precheck.stack.model.objects.operators.secret_producers import Certificate
from service_precheck.stack.model.objects.routers import Ingress
from service_precheck.stack.why.answer.steps import Step, Subject
from service_precheck.stack.why.reading.cluster import Cluster


def faults(cluster: Cluster, ingress: Ingress) -> Iterator[Step]:
    """Yield a step to each Certificate that reports that it is not ready."""
    for secret in ingress.tls_secrets:
        producer = cluster.producers.get(cluster.producers.of(secret))
        if isinstance(producer, Certificate) and producer.condition("Ready").is_false:
            yield Step(Subject(ingress), f"needs {secret} for TLS", Subject(producer))


def notes(cluster: Cluster, ingress: Ingress) -> Iterator[str]:
    """Yield a sentence for each Certificate that cert-manager should have created."""
    if not ingress.orders_certificates:
        return
    for secret in ingress.tls_secrets:
        if cluster.producers.of(secret) is None:
            yield f"{ingress} asks cert-manager for {secret}, but kubectl shows no Certificate."
