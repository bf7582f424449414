"""Find out why requests cannot pass an Ingress, or a route of the Gateway API."""

from collections.abc import Iterator
from dataclasses import replace

from service_precheck.core.text import listed
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.names.hosts import Place
from service_precheck.stack.model.objects.operators.secret_producers import Certificate
from service_precheck.stack.model.objects.routers import Forwarding, GatewayRoute, Ingress, Router
from service_precheck.stack.model.routing.faults import NoPort, NoService
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Blockers, Diagnosis, Edit, Named, Step, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import only

from . import gateways, services
from .missing import no_object
from .ports import no_port


def steps(cluster: Cluster, router: Router) -> list[Step]:
    """Return why a router is not up. A route is up only after its parents have accepted it."""
    found = faults(cluster, router)
    if not found and isinstance(router, GatewayRoute):
        return gateways.unconfirmed(cluster, router)
    return found


def faults(cluster: Cluster, router: Router) -> list[Step]:
    """Return every fault of a router. The target of a step is the name of its Service, if any."""
    found = []
    if isinstance(router, Ingress):
        found += _missing_class(cluster, router)
        found += _certificate_faults(cluster, router)
    if isinstance(router, GatewayRoute):
        # A controller also objects to the idle backends.
        is_known = any(_blockers(cluster, router, backend) for backend in router.forwardings)
        found += gateways.faults(cluster, router, has_known_backend_fault=is_known)
    for backend in router.forwardings:
        if not backend.is_idle:
            found += _backend_steps(cluster, router, backend)
    return found


def services_behind(step: Step) -> Iterator[Reference]:
    """Yield the Services that get no requests because of a step, if it is that of a router."""
    router = step.subject.resource
    if not isinstance(router, Router):
        return
    for backend in router.forwardings:
        if not step.target or step.target == _short_name(router, backend.service):
            yield backend.service


def _short_name(router: Router, service: Reference) -> str:
    if service.namespace == router.namespace:
        return service.name
    return f"{service.name}.{service.namespace}"


def _backend_steps(cluster: Cluster, router: Router, backend: Forwarding) -> Iterator[Step]:
    name = _short_name(router, backend.service)
    words = f"sends {backend.requests} to {name}:{backend.port}"
    for blocker in _blockers(cluster, router, backend):
        yield Step(Subject(router), words, blocker, target=name)


def _blockers(cluster: Cluster, router: Router, backend: Forwarding) -> Blockers:
    host = Place(backend.service.name, backend.service.namespace).host
    match cluster.route(router, host, backend.port):
        case NoService(alias=None):
            cause = no_object(cluster, backend.service, router)
            return [replace(cause, advice=Edit("then create it, or correct the backend", router))]
        case NoPort(service, port):
            cause = no_port(cluster, service, port, router)
            return [cause, *services.blockers(cluster, router, host)]
        case _:
            return services.likely_blockers(cluster, router, host, backend.port)


def _missing_class(cluster: Cluster, ingress: Ingress) -> list[Step]:
    wanted = ingress.spec.ingress_class_name
    if not wanted:
        return []
    classes = cluster.requests.find("ingressclasses", "")
    if classes is None:
        return []
    names = [resource.name for resource in classes]
    if wanted in names:
        return []
    sentence = f'there is no ingress class "{wanted}"'
    if names:
        sentence += f", only {listed(names)}"
    cause = Diagnosis(
        CauseKind.MISSING,
        sentence,
        (ingress.reference,),
        cluster.command("", "get ingressclass"),
        Edit("then install its controller, or correct ingressClassName", ingress),
        missing_in=ingress.namespace,
    )
    return [Step(Subject(ingress), f"has ingressClassName: {wanted}", cause)]


def notes(cluster: Cluster, routers: list[Router]) -> Iterator[str]:
    """Yield the reasons why routers without an error may still serve nobody."""
    silent = [ingress for ingress in only(Ingress, routers) if not ingress.has_address]
    if silent:
        yield f"No controller has reported an address for {listed(silent)}."
    pending = [item for item in only(GatewayRoute, routers) if gateways.unconfirmed(cluster, item)]
    if pending:
        yield f"Not accepted by every gateway so far: {listed(pending)}."
    switched_off = dict.fromkeys(_switched_off(cluster, routers))
    if switched_off:
        yield f"These backends are scaled to zero, paused or suspended: {listed(switched_off)}."
    for router in routers:
        yield from _backend_notes(cluster, router)
    for ingress in only(Ingress, routers):
        yield from _certificate_notes(cluster, ingress)


def _switched_off(cluster: Cluster, routers: list[Router]) -> Iterator[Named]:
    for router in routers:
        for step in faults(cluster, router):
            if isinstance(step.to, Subject) and step.to.is_inactive:
                yield step.to.resource


def _backend_notes(cluster: Cluster, router: Router) -> Iterator[str]:
    if router.forwardings and all(backend.is_idle for backend in router.forwardings):
        yield f"All Services of {router} have the weight 0, so they get no requests."
    for backend in router.forwardings:
        name = cluster.called(backend.service)
        if not cluster.requests.can_read(backend.service.namespace):
            yield f"{router} sends {backend.requests} to {name}, which kubectl cannot read."
        elif backend.is_idle and _blockers(cluster, router, backend):
            yield f"The backend {name} of {router} does not work, but its weight is 0."


def _certificate_faults(cluster: Cluster, ingress: Ingress) -> Iterator[Step]:
    """Yield a step to each Certificate that reports that it is not ready."""
    for secret in ingress.tls_secrets:
        producer = cluster.producers.get(cluster.producers.of(secret))
        if isinstance(producer, Certificate) and producer.condition("Ready").is_false:
            yield Step(Subject(ingress), f"needs {secret} for TLS", Subject(producer))


def _certificate_notes(cluster: Cluster, ingress: Ingress) -> Iterator[str]:
    """Yield a sentence for each Certificate that cert-manager should have created."""
    if not ingress.orders_certificates:
        return
    for secret in ingress.tls_secrets:
        if cluster.producers.of(secret) is None:
            yield f"{ingress} asks cert-manager for {secret}, but kubectl shows no Certificate."
