"""Follow an admission webhook that the API server cannot call to the server behind it.

The role `view` cannot read the configuration of webhooks, but the error contains the URL.
See "Dynamic Admission Control" in the Kubernetes documentation.
"""

import re
from dataclasses import dataclass, replace

from service_precheck.core.causes import Cause
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.faults import NoPort, NoService
from service_precheck.stack.model.routing.route import Outside, Route
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Blockers, Diagnosis, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import container_at, reachable_since
from service_precheck.stack.why.fetching.destinations import Unreadable
from service_precheck.stack.why.logs.quotes import failure
from service_precheck.stack.why.traffic import services
from service_precheck.stack.why.traffic.ports import no_port, not_listening, wrong_port

# The URL is absent if the server has sent a wrong reply. Its path may contain a token.
_FAILED_CALL = re.compile(
    r'Internal error occurred: failed calling webhook "(?P<webhook>[\w.-]+)": '
    r"(?:failed to call webhook: )?"
    r'(?:Post "?https://(?P<host>[\w.-]+|\[[\w:]+\])(?::(?P<port>\d{1,5}))?\S*: )?'
    r"(?P<error>.*)"
)
_NO_SERVER = re.compile(r'no endpoints available|service "[\w-]+" not found')
_CONFIGURATIONS = "get validatingwebhookconfigurations,mutatingwebhookconfigurations"


@dataclass(frozen=True)
class FailedCall:
    """A call of a webhook, last reported at `time`. `host` is None if the error lacks it."""

    webhook: str
    host: str | None
    port: int
    error: str
    time: float


def failed_call(message: str, time: float) -> FailedCall | None:
    """Return the call in a message of the API server, or None. A refusal is not a failed call."""
    found = _FAILED_CALL.search(message)
    if not found or "denied the request" in message:
        return None
    port = int(found["port"] or 443)
    return FailedCall(found["webhook"], found["host"], port, found["error"], time)


class FailingWebhook:
    """Explains why the API server cannot ask a webhook about the pods of a workload."""

    def __init__(self, cluster: Cluster, workload: Workload, call: FailedCall) -> None:
        self._cluster = cluster
        self._workload = workload
        self._call = call
        self._name = f"the webhook {call.webhook}"
        self._configurations = cluster.command("", _CONFIGURATIONS)

    def blockers(self) -> Blockers:
        """Return what is in the way of the call, at least one thing."""
        host = self._call.host
        if host is None:
            return [self._unknown_server()]
        if not host.endswith(".svc"):
            return [self._outside(host)]
        match self._cluster.route(self._workload, host, self._call.port):
            case Outside():
                return [self._outside(host)]
            case Unreadable(place):
                return [self._unreadable(place.reference)]
            case NoService(place):
                return [self._no_service(place.reference)]
            case NoPort(service):
                return [self._no_port(service)]
            case Route() as route if any(map(self._cluster.is_ready, route.pods)):
                return [self._despite_ready_pods(route)]
            case _:
                return self._without_ready_pods(host)

    def _unknown_server(self) -> Diagnosis:
        advice = "then find its server in clientConfig, and read that server's log"
        return Diagnosis(CauseKind.WEBHOOK, f"{self._name} fails", (), self._configurations, advice)

    def _outside(self, host: str) -> Diagnosis:
        sentence = f"the API server cannot call {self._name} at {host}:{self._call.port}"
        advice = "then check that server, or correct the webhook's clientConfig"
        return Diagnosis(CauseKind.OUTSIDE, sentence, (), self._configurations, advice)

    def _unreadable(self, service: Reference) -> Diagnosis:
        sentence = f"{self._name} fails at the service {self._cluster.called(service)}"
        command = self._cluster.command(service.namespace, f"precheck why {service}")
        advice = "ask somebody with access to run this"
        return Diagnosis(CauseKind.OUTSIDE, sentence, (service,), command, advice)

    def _no_service(self, service: Reference) -> Diagnosis:
        sentence = f"there is no service {self._cluster.called(service)} for {self._name}"
        advice = "then install its server; if that was removed on purpose, remove the webhook, too"
        cause = Diagnosis(CauseKind.MISSING, sentence, (service,), self._configurations, advice)
        return replace(cause, missing_in=service.namespace)

    def _no_port(self, service: Service) -> Diagnosis:
        cause = no_port(self._cluster, service, self._call.port, service)
        return replace(cause, advice=f"then correct the port there, or in {self._name}")

    def _without_ready_pods(self, host: str) -> Blockers:
        blockers = services.blockers(self._cluster, self._workload, host, self._call.port)
        if not blockers:
            return [self._unknown_server()]
        for blocker in blockers:
            if isinstance(blocker, Subject) and blocker.resource == self._workload:
                return [self._blocks_itself()]
        return blockers

    def _blocks_itself(self) -> Diagnosis:
        server = self._workload
        sentence = f"{self._name} blocks the pods of its own server, {self._cluster.called(server)}"
        advice = "then exempt these pods with the webhook's namespaceSelector or objectSelector"
        return Diagnosis(
            CauseKind.CYCLE, sentence, (server.reference,), self._configurations, advice
        )

    def _despite_ready_pods(self, route: Route) -> Diagnosis:
        error = self._call.error
        pod = next(filter(self._cluster.is_ready, route.pods))
        if "x509:" in error:
            sentence = f"the API server rejects the certificate of {self._name}"
            advice = "then renew the server's certificate, or correct the webhook's caBundle"
            return self._blame_server(route, pod, sentence, advice)
        if _NO_SERVER.search(error) or self._call.time < reachable_since(route.pods):
            return self._recovered()
        match failure(error, error):
            case Cause.REFUSED if route.undeclared_port:
                return wrong_port(self._cluster, route.undeclared_port, route.service)
            case Cause.REFUSED:
                return not_listening(self._cluster, pod, route.port_of(pod))
            case Cause.CONNECT_TIMEOUT | Cause.UNREACHABLE:
                sentence = f"{self._name} has a ready pod, but the API server gets no reply"
                advice = "unless it is overloaded, check its network policies and the firewall"
                return self._blame_server(route, pod, sentence, advice)
            case _:
                sentence = f"{self._name} fails, although it has a ready pod"
                return self._blame_server(route, pod, sentence, "look for the reason in this log")

    def _blame_server(self, route: Route, pod: Pod, sentence: str, advice: str) -> Diagnosis:
        server = self._cluster.stack.owner(pod)
        logs = self._cluster.logs_command(container_at(pod, route.port_of(pod)))
        return Diagnosis(CauseKind.WEBHOOK, sentence, (server.reference,), logs, advice)

    def _recovered(self) -> Diagnosis:
        sentence = f"{self._name} has a ready pod now, but Kubernetes has not reported a retry yet"
        command = self._cluster.command(self._workload.namespace, "get pods --watch")
        advice = "Kubernetes waits up to 16 min between attempts"
        return Diagnosis(CauseKind.BACK_OFF, sentence, (self._workload.reference,), command, advice)
