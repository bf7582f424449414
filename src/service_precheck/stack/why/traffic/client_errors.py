"""Explain a wait for a host for which the objects of the cluster show no reason.

The gate's log shows what only a client can see, such as a refused login. Other programs report no
cause, so only suspicions remain for them: a port that no container has, or a host outside the
cluster.
"""

import shlex
from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.net.addresses import is_address
from service_precheck.stack.model.api.sources import SourceKind
from service_precheck.stack.model.names.hosts import LOCAL, Place, set_of
from service_precheck.stack.model.objects.networking import NetworkPolicy, Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.routing.faults import LacksSvc
from service_precheck.stack.model.routing.ports import declared_ports
from service_precheck.stack.model.routing.route import Destination, Route
from service_precheck.stack.why.answer.steps import Diagnosis, Subject, editable
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import listed
from service_precheck.stack.why.logs.quotes import fails_to_connect
from service_precheck.stack.why.pods import settings
from service_precheck.stack.why.pods.explainer import ASK_AGAIN, Explainer
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import (
    LiveContainer,
    container_at,
    main_containers,
    passes_probe_on,
    reachable_since,
)
from service_precheck.stack.why.reading.destinations import (
    Unreadable,
    namespace_in,
    place_in,
    ready_pods_in,
    service_in,
)
from service_precheck.targets.target import Target

from . import services

# What the gate's causes mean in a sentence about a target. For all others, the target "is not
# ready".
_MEANINGS: dict[str, str] = {
    "": "does not seem to be ready",
    Cause.NAME_NOT_FOUND: "does not resolve",
    Cause.NO_ADDRESSES: "has no address",
    Cause.RESOLVER_FAILURE: "does not resolve",
    Cause.RESOLVER_TIMEOUT: "does not resolve",
    Cause.REFUSED: "refuses connections",
    Cause.UNREACHABLE: "cannot be reached",
    Cause.CONNECT_TIMEOUT: "does not answer",
    Cause.NO_REPLY: "does not answer",
    Cause.PROTOCOL: "speaks another protocol",
    Cause.TLS_EXPIRED: "has an expired certificate",
    Cause.TLS_NAME: "has a certificate for another name",
    Cause.TLS_UNTRUSTED: "has a certificate that the gate does not trust",
    Cause.UNEXPECTED_STATUS: "returns the wrong status",
    Cause.UNEXPECTED_BODY: "returns the wrong content",
    Cause.STARTING: "is starting",
    Cause.READ_ONLY: "accepts no writes",
    Cause.NO_LEADER: "has no leader",
    Cause.NO_QUORUM: "has no quorum",
    Cause.AUTH_REQUIRED: "requires a login",
    Cause.AUTH_REFUSED: "refuses the login",
    Cause.FORBIDDEN: "denies access",
    Cause.REDIRECT: "sends a redirect that the gate does not follow",
    Cause.NO_SUCH_DATABASE: "does not have the database",
    Cause.MISSING_OBJECT: "lacks something that the gate asks for",
    Cause.FAILED: "has failed",
    Cause.LOCAL: "cannot be checked from the gate's container",
    Cause.MESH: "cannot be reached without the proxy of the service mesh",
}
_NO_DNS = (Cause.RESOLVER_FAILURE, Cause.RESOLVER_TIMEOUT)
# With these causes, the name has not resolved.
NO_NAME = (Cause.NAME_NOT_FOUND, Cause.NO_ADDRESSES, Cause.AMBIGUOUS_NAME, Cause.WILDCARD, *_NO_DNS)
# With these causes, the attempt has failed before it could involve the server.
_OF_CLIENT = ("", Cause.LOCAL, Cause.MESH, *NO_NAME)
# With these causes, no server has accepted the connection. Other programs report no cause.
_NO_CONNECTION = ("", Cause.CONNECT_TIMEOUT, Cause.REFUSED, Cause.UNREACHABLE)
# With these causes, the server itself reports a problem. With all others, the target may be wrong.
_OF_SERVER = (
    *(Cause.ALARM, Cause.NO_LEADER, Cause.NO_QUORUM, Cause.NOT_READY, Cause.OVERLOADED),
    *(Cause.READ_ONLY, Cause.STARTING, Cause.UNEXPECTED_BODY, Cause.UNEXPECTED_STATUS),
)
# With these causes, a web server has answered, but its next version may answer differently.
WRONG_ANSWERS = (
    *(Cause.AUTH_REQUIRED, Cause.FORBIDDEN, Cause.MISSING_OBJECT, Cause.REDIRECT),
    *(Cause.UNEXPECTED_BODY, Cause.UNEXPECTED_STATUS),
)


class ClientErrors(Explainer):
    """Explains the waits of one container.

    `cause` is always the gate's cause, or "" for another program.
    """

    def __init__(self, cluster: Cluster, container: LiveContainer) -> None:
        super().__init__(cluster, container.pod)
        self._container = container
        # A time after which the container has certainly tried its targets once more. After five
        # minutes, a gate waits up to 30 s between two attempts.
        self._last_attempt = container.ended - 2
        if since := container.running_since:
            self._last_attempt = cluster.now - (5 if cluster.now - since < 300 else 35)

    def explain(self, target: Target, cause: str, ip: str = "") -> Subject | Diagnosis | None:
        """Return why the container waits, or None without a cause. `ip` is as in `GateLine`."""
        cluster, host = self._cluster, target.host
        reported = self.reported(target.name, cause)
        if not target.host or target.host in LOCAL:
            return reported if cause else None
        destination = cluster.route(self._pod, host, target.port)
        hidden = cluster.hidden_by_alias(self._pod, host)
        service = hidden or service_in(destination)
        if service is None or service.is_external:
            return self._outside(target, destination, cause)
        pods = ready_pods_in(destination)
        # A line from before the pods were ready may be about an earlier Service with this name.
        is_current = hidden or any(pod.ready_since <= self._last_attempt for pod in pods)
        if is_current and (missed := self._missed(host, service, cause, ip)):
            return missed
        if service.created > self._last_attempt:
            return self._just_ready(cluster.called(service))
        if cause in _NO_DNS:
            command = cluster.command("kube-system", "get pods -l k8s-app=kube-dns")
            no_dns = Diagnosis(
                Trouble.OUTSIDE, "the cluster's DNS server does not work", (), command
            )
            return (
                self._policy("the cluster's DNS server", cluster.policies_against_dns(self._pod))
                or no_dns
            )
        if isinstance(destination, Route):
            return self._behind(target, destination, cause)
        return reported if cause else None

    def _behind(self, target: Target, route: Route, cause: str) -> Subject | Diagnosis | None:
        """Return why the container cannot use the pods at the end of a route."""
        cluster, service, pods = self._cluster, route.service, ready_pods_in(route)
        reported = self.reported(target.name, cause)
        is_short = cause == Cause.TOO_FEW and not route.pod
        if is_short and (few := self._few_replicas(target, service)):
            return few
        if pods and (reason := self._server(target, route, pods, cause)):
            return reason
        if not pods or cause in _OF_CLIENT:
            return reported if cause else None
        server = container_at(pods[0], route.port_of(pods[0]))
        if cause in _OF_SERVER:
            objects = (cluster.stack.owner(pods[0]).reference,) if reported.objects else ()
            return replace(reported, objects=objects, command=cluster.logs_command(server))
        return self._disagreement(reported, cause, server)

    def _disagreement(self, reported: Diagnosis, cause: str, server: LiveContainer) -> Diagnosis:
        """Add both sides to the cause that the gate cannot use a ready server."""
        cluster, owner = self._cluster, self._cluster.stack.owner(server.pod)
        secret = (SourceKind.SECRET,) if cause in (Cause.AUTH_REFUSED, Cause.AUTH_REQUIRED) else ()
        sides = (self._container, secret), (server, (SourceKind.CONFIG_MAP, *secret))
        own, theirs = (settings.or_sources(side, *kinds) for side, kinds in sides)
        users = [side for side, kinds in sides if settings.of_variables([side.spec], *kinds)]
        restart = settings.restart_advice(
            cluster, [cluster.stack.owner(side.pod) for side in users]
        )
        action = f"{cluster.called(owner)} is ready, so compare the target"
        advice = self._edit(
            action, f"{own} with the settings in {editable(owner)}{theirs}{restart}"
        )
        return replace(reported, objects=(owner.reference, self._workload.reference), advice=advice)

    def _few_replicas(self, target: Target, service: Service) -> Diagnosis | None:
        """Return a diagnosis if a `dns:` target needs more addresses than there are replicas."""
        cluster, behind = self._cluster, self._cluster.behind(service)
        if target.scheme.name != "dns" or not service.is_headless or len(behind) != 1:
            return None
        server, least = behind[0], int(target.number("min") or 1)
        if not server.traits.has_replicas or server.replicas >= least:
            return None
        count = f"{server.replicas} replica{'s' * (server.replicas != 1)}"
        sentence = f"{cluster.called(server)} has only {count}, but {self._name} needs {least}"
        command = cluster.command(server.namespace, f"get {server}")
        advice = self._edit(f"then add replicas to {server}, or lower #min=")
        return Diagnosis(Trouble.MISSING, sentence, (server.reference,), command, advice)

    def reported(self, name: str, cause: str) -> Diagnosis:
        """Return a diagnosis that only repeats the gate's cause."""
        sentence = f"{name} {_MEANINGS.get(cause, 'is not ready')}"
        if name.startswith("not("):
            sentence = f"{name[4:].removesuffix(')')} is still there"
        elif cause == Cause.MISSING_OBJECT and name.startswith(("http", "file")):
            sentence = f"{name} does not exist"
        elif cause == Cause.AUTH_REFUSED:
            sentence += f" of {self._name}"
        kind = Trouble.STARTING if cause == Cause.STARTING else Trouble.DEPENDENCY
        return self._cause(kind, sentence, command=f"precheck causes {cause}")

    def in_own_pod(self, target: Target, cause: str, server: LiveContainer) -> Diagnosis:
        """Return the cause that a monitor cannot use `server`, a ready container in its own pod."""
        logs = self._cluster.logs_command(server)
        if cause != Cause.REFUSED:
            return replace(self.reported(target.name, cause), command=logs)
        where = f"its port {target.port} at {target.host}"
        sentence = f"{self._name} runs, but refuses connections to {where}"
        rest = f"{settings.or_sources(server, SourceKind.CONFIG_MAP)}; {ASK_AGAIN}"
        advice = self._edit("check the port and the address that it listens on,", rest)
        return self._cause(Trouble.PORT, sentence, advice, logs)

    def recovered(self, target: Target) -> Diagnosis:
        """Return the cause that the container has not noticed yet that a target is ready."""
        service = service_in(self._cluster.route(self._pod, target.host))
        return self._just_ready(self._cluster.called(service) if service else target.host)

    def _missed(self, host: str, service: Service, cause: str, ip: str) -> Diagnosis | None:
        """Return a diagnosis if the pod's settings keep a name from leading to its Service."""
        policy, on_host = self._pod.pod.dns_policy, self._pod.pod.host_network
        remedy = f"set dnsPolicy: ClusterFirst{'WithHostNet' if on_host else ''}"
        if alias := self._pod.aliases.get(host):
            if not self._cluster.hidden_by_alias(self._pod, host):
                # An alias for the address of a Service is only another way to reach it.
                return None
            how, remedy = f"maps {host} to {alias} in its hostAliases", "correct hostAliases"
        elif not is_address(host) and _is_other_address(service, ip):
            how, remedy = f"resolves {host} to {ip}", "correct the DNS settings"
        elif is_address(host) or cause not in ("", *NO_NAME):
            return None
        elif policy == "Default" or (policy == "None" and cause):
            how = f"has dnsPolicy: {policy}, so it may not ask the cluster's DNS server"
        elif on_host and policy == "ClusterFirst":
            how = "has hostNetwork without dnsPolicy: ClusterFirstWithHostNet"
        else:
            return None
        sentence = f"the service {self._cluster.called(service)} exists, but {self._name} {how}"
        command = self._kubectl(f"get {self._workload} -o yaml")
        return self._cause(Trouble.LOOKUP, sentence, self._edit(f"then {remedy}"), command)

    def _server(
        self, target: Target, route: Route, pods: list[Pod], cause: str
    ) -> Subject | Diagnosis | None:
        """Return why the ready pods behind a Service cannot be used, or None."""
        cluster, service, pod = self._cluster, route.service, pods[0]
        if target.port and cause in _NO_CONNECTION and (found := self._only_local(route)):
            return found
        # An answer shows that the client has reached a server, so it counts at once.
        is_answer = cause not in (*_NO_CONNECTION, *NO_NAME)
        since = min(pod.ready_since for pod in pods) if is_answer else reachable_since(pods)
        if since > self._last_attempt:
            return self._just_ready(cluster.called(service))
        if cause == Cause.CONNECT_TIMEOUT:
            return self._policy(target.where(), cluster.policies_against(route))
        if cause in WRONG_ANSWERS and target.scheme.name.startswith("http"):
            return self._old_pods(service, pods)
        if not target.port or cause not in ("", Cause.REFUSED):
            return None
        if suspicion := route.undeclared_port:
            return services.wrong_port(cluster, suspicion, self._workload)
        port = route.port_of(pod)
        unprobed = [
            container for container in main_containers(pod) if not container.spec.readiness_probe
        ]
        # A loop that checks only the port would have ended if something listened there.
        is_refused = cause or (
            len(unprobed) == len(main_containers(pod)) and self._container.only_connects
        )
        if not is_refused and self._container.uses_http:
            # Many loops print no status. Unless the connection fails, the answer must be wrong.
            has_failed = fails_to_connect(cluster.requests.log(self._container))
            return None if has_failed else self._old_pods(service, pods)
        # The kubelet's probe outweighs a client's refusal, which may be old or may come from the
        # network.
        deaf = [pod for pod in pods if not passes_probe_on(pod, port)]
        if cause and not deaf:
            problem = f"passes its readiness probe, but {self._name} has not reached it"
            command = cluster.command(service.namespace, f"describe service {service.name}")
            advice = f"{ASK_AGAIN}; otherwise check the network policies and kube-proxy"
            return self._cause(Trouble.UNKNOWN, f"{target.where()} {problem}", advice, command)
        if not is_refused or not deaf:
            return None
        # Without a readiness probe, a pod is ready while its command still waits.
        if cause and any(container.is_looping or container.is_gate for container in unprobed):
            return cluster.subject(pod)
        return self._unfinished_rollout(service) or not_listening(cluster, deaf[0], port)

    def _old_pods(self, service: Service, pods: list[Pod]) -> Subject | Diagnosis | None:
        """Return why the pods that answer a client still have an old template, or None."""
        cluster, owner = self._cluster, self._cluster.stack.owner(pods[0])
        newest = owner.status.update_revision
        strategy = owner.spec.update_strategy
        partition = strategy.rolling_update.partition
        kept, setting = owner.pod_names[:partition], f"partition: {partition}"
        remedy = f"lower the partition in {owner}"
        if strategy.type == "OnDelete":
            kept, setting = owner.pod_names, "the update strategy OnDelete"
            remedy = f"run {cluster.command(owner.namespace, f'delete pod {pods[0].name}')}"
            remedy += " and replace the others one at a time" if len(pods) > 1 else ""
        if not newest or any(pod.name not in kept or pod.revision == newest for pod in pods):
            return self._unfinished_rollout(service)
        who = f"{pods[0].name} runs" if len(pods) == 1 else f"{len(pods)} pods run"
        reason = f"the StatefulSet {cluster.called(owner)} has {setting}"
        sentence = f"{who} an old revision, because {reason}"
        command = cluster.command(owner.namespace, "get pods -L controller-revision-hash")
        advice = f"if the client needs the revision {newest}, {remedy}; otherwise check its request"
        return Diagnosis(Trouble.OUTDATED, sentence, (owner.reference,), command, advice)

    def _unfinished_rollout(self, service: Service) -> Subject | None:
        """Return a subject behind a Service whose rollout is incomplete, or None."""
        for backend in self._cluster.behind(service):
            status = backend.status
            has_old_pods = status.updated_replicas < status.replicas
            if has_old_pods and backend != self._workload and not self._cluster.is_up(backend):
                return self._cluster.subjects(backend)[0]
        return None

    def _only_local(self, route: Route) -> Subject | Diagnosis | None:
        """Return the blocker of a node-local Service without a ready pod on the client's node."""
        cluster, node = self._cluster, self._pod.node
        service, local = route.service, route.local_pods
        if local is None:
            return None
        if local:
            is_served = service.publishes_early or any(pod.ready_since for pod in local)
            return None if is_served else cluster.subject(local[0])
        problem = "has internalTrafficPolicy: Local, but no pod on the client's node"
        sentence = f"the service {cluster.called(service)} {problem}"
        command = cluster.command(service.namespace, "get pods -o wide")
        advice = f"then run one of its pods on {node}, or remove internalTrafficPolicy"
        return Diagnosis(Trouble.POLICY, sentence, (service.reference,), command, advice)

    def _policy(self, name: str, policies: list[NetworkPolicy]) -> Diagnosis | None:
        """Return a diagnosis if network policies forbid a connection without an answer."""
        cluster = self._cluster
        if not policies:
            return None
        names = listed(dict.fromkeys(map(cluster.called, policies)), "or")
        sentence = f"{name} does not answer, probably because of the network policy {names}"
        command = cluster.command(policies[-1].namespace, "describe networkpolicies")
        objects = tuple(policy.reference for policy in policies)
        return Diagnosis(Trouble.POLICY, sentence, objects, command, "then allow this connection")

    def _outside(
        self, target: Target, destination: Destination | Unreadable, cause: str
    ) -> Diagnosis:
        """Return the cause for a host that does not lead to any pods that the search can see."""
        cluster, name, meaning = self._cluster, target.where(), _MEANINGS.get(cause, "is not ready")
        command = f"precheck causes {cause}" if cause else f"precheck check {shlex.quote(name)}"
        if alias := self._pod.aliases.get(target.host):
            sentence = f"{name}, which hostAliases maps to {alias}, {meaning}"
            return self._cause(Trouble.OUTSIDE, sentence, command=command)
        if service := service_in(destination):
            other = service.external_name
            what = f"another name for {other}" if other else "a service without a selector"
            command = cluster.command(service.namespace, f"describe service {service.name}")
            if cause in ("", *NO_NAME) and is_address(other.removesuffix(".")):
                problem = f"must be a DNS name, but is the IP address {other}"
                sentence = f"the externalName of the service {cluster.called(service)} {problem}"
                advice = "then write a DNS name, or use a Service with an EndpointSlice"
                return Diagnosis(Trouble.LOOKUP, sentence, (service.reference,), command, advice)
            return Diagnosis(
                Trouble.OUTSIDE, f"{name}, {what}, {meaning}", (service.reference,), command
            )
        place = place_in(destination)
        if place and isinstance(destination, Unreadable):
            is_forbidden = cluster.requests.is_forbidden(place.namespace)
            who = "you may not" if is_forbidden else "kubectl could not"
            sentence = f"{name} {meaning}, and {who} read its namespace"
            command = cluster.command(place.namespace, f"precheck why service/{place.service}")
            advice = "ask somebody with access to run this"
            return Diagnosis(Trouble.OUTSIDE, sentence, (), command, advice)
        if not place and cause in ("", *NO_NAME) and (meant := self._meant(target.host)):
            return replace(meant, sentence=f"{name} {meaning}, and {meant.sentence}")
        guess = "" if place else namespace_in(target.host)
        is_unseen = guess and not cluster.requests.can_read(guess)
        sentence = f"{name}, outside {'this namespace' if is_unseen else 'the cluster'}, {meaning}"
        return self._cause(Trouble.OUTSIDE, sentence, command=command)

    def _meant(self, host: str) -> Diagnosis | None:
        """Return what is wrong if a host without a place is meant to be in the cluster."""
        cluster, waiter = self._cluster, self._workload
        destination = cluster.route(self._pod, host)
        if isinstance(destination, LacksSvc):
            place = destination.place
            advice = self._edit(f"then write {place.host}")
            command = cluster.command(place.namespace, "get services")
            return self._cause(Trouble.MISSING, "the name lacks .svc", advice, command)
        if not (last := namespace_in(host)):
            return None
        *pod, name, _ = host.split(".")
        if not pod and set_of(name):
            return services.no_service(cluster, Place(last, waiter.namespace, name), waiter)
        if all(map(set_of, pod)) and cluster.requests.can_read(last):
            return services.no_service(cluster, Place(name, last, *pod), waiter)
        return None


def _is_other_address(service: Service, ip: str) -> bool:
    """Return True if the gate has reported an address that the Service does not have."""
    own = service.spec.cluster_ips
    # The addresses of a headless Service change with its pods, so a line may show an old one.
    if service.is_headless or not own:
        return False
    return is_address(ip) and ip not in own


def not_listening(cluster: Cluster, pod: Pod, port: int | None = None) -> Diagnosis:
    """Return the cause that a pod is ready, but refuses connections to `port`, if known."""
    workload, where = cluster.stack.owner(pod), f"its port {port}" if port else "its port"
    sentence = f"{cluster.called(workload)} runs, but refuses connections to {where}"
    has_probe = any(container.spec.readiness_probe for container in main_containers(pod))
    other = ASK_AGAIN if has_probe else "if it is only slow, give it a readiness probe"
    if port and not declared_ports([pod]):
        # Only the Service claims that the pod has this port.
        other = f"if it uses another port, correct the targetPort of its Service; {other}"
    advice = f"check that it listens on {where}, and on 0.0.0.0 rather than 127.0.0.1; {other}"
    command = cluster.logs_command(container_at(pod, port))
    return Diagnosis(Trouble.PORT, sentence, (workload.reference,), command, advice)
