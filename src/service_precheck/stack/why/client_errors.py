"""Explain a wait for which the objects of the cluster show no reason.

The gate's log shows what only a client can see, such as a refused login. Other programs report no
cause, so only suspicions remain for them: a port that no container has, or a host outside the
cluster.
"""

from __future__ import annotations

import re
import shlex
from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.kubernetes.objects import number, part, parts, text
from service_precheck.net.addresses import is_address
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model import containers
from service_precheck.stack.model.mentions import addresses_in
from service_precheck.stack.model.names import LOCAL, Place, lacking_svc, set_of
from service_precheck.stack.model.objects import Service
from service_precheck.stack.model.roles import rbac_command
from service_precheck.stack.shell.script import commands_of
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target

from . import kube_targets, services
from .answer import Advice, Diagnosis, Edit, Kind, Subject, editable, listed, named
from .cluster import Cluster, namespace_in
from .explainer import ASK_AGAIN
from .lookups import NO_DNS, NO_NAME, Difference, difference
from .pending_pods import missing
from .pods import Container, Pod, reachable_since, time_of
from .quotes import errors_in, fails_to_connect, last_words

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
    Cause.MISSING_OBJECT: "does not exist",
    Cause.FAILED: "has failed",
    Cause.LOCAL: "cannot be checked from the gate's container",
    Cause.MESH: "cannot be reached without the proxy of the service mesh",
}
# If a server reports `missing-object`, the server itself exists.
_LACKS = "lacks something that the gate asks for"
# With these causes, the server itself reports a problem. With all others, the target may be wrong.
_OF_SERVER = (
    *(
        Cause.ALARM,
        Cause.NO_LEADER,
        Cause.NO_QUORUM,
        Cause.NOT_READY,
        Cause.OVERLOADED,
        Cause.READ_ONLY,
        Cause.STARTING,
    ),
    *(Cause.UNEXPECTED_BODY, Cause.UNEXPECTED_STATUS),
)
# With these causes, a web server has answered, but its next version may answer differently.
WRONG_ANSWERS = (
    *(Cause.AUTH_REQUIRED, Cause.FORBIDDEN, Cause.MISSING_OBJECT, Cause.REDIRECT),
    *(Cause.UNEXPECTED_BODY, Cause.UNEXPECTED_STATUS),
)
# With these causes, the attempt has failed before it could involve the server.
_OF_CLIENT = ("", Cause.AMBIGUOUS_NAME, Cause.LOCAL, Cause.MESH, Cause.WILDCARD, *NO_NAME)
# With these causes, no server has accepted the connection. Other programs report no cause.
_NO_CONNECTION = ("", Cause.CONNECT_TIMEOUT, Cause.REFUSED, Cause.UNREACHABLE)
# With these causes, a gate has read the objects of a `kube:` target.
_OF_OBJECTS = (Cause.FAILED, Cause.MISSING_OBJECT, Cause.NOT_READY, Cause.TOO_FEW)


def is_on_gates_side(target: Target, cause: str) -> bool:
    """Return True if a cause would keep the gate waiting even if the dependency were ready."""
    if target.scheme.name == "kube":
        # The gate connects to the API server, whatever the state of the objects.
        return cause not in (*_OF_OBJECTS, Cause.LOST)
    # A server that is not ready may still be setting up its accounts and its certificate.
    return cause in (Cause.LOCAL, Cause.MESH)


class ClientErrors:
    """Explains the waits of one container.

    `cause` is always the gate's cause, or "" for another program.
    """

    def __init__(self, cluster: Cluster, container: Container) -> None:
        self._cluster = cluster
        self._container = container
        self._waiter = cluster.subject(container.pod).workload

    def explain(self, target: Target, cause: str, words: str = "") -> Subject | Diagnosis | None:
        """Return why the container waits for a target. `words` is the gate's line.

        Without a cause, return None if nothing is suspicious.
        """
        cluster = self._cluster
        if target.scheme.name == "kube":
            return self._object(target, cause) if cause else None
        if not target.host or target.host in LOCAL:
            return self.reported(target.name, cause) if cause else None
        namespace, alias = self._waiter.namespace, self._container.pod.aliases.get(target.host, "")
        # An alias may be the address of a Service. Then it is only another way to reach this
        # Service.
        aliased = cluster.place(alias, namespace) if alias else None
        place = aliased or cluster.place(target.host, namespace)
        service = cluster.service(place)
        if place is None or service is None or service.is_external:
            return self._outside(target, place, service, cause)
        pods = [pod for pod in cluster.selected(service, place.pod) if pod.ready_since]
        # A line from before the pods were ready may be about an earlier Service with this name.
        is_current = alias or any(pod.ready_since <= self._last_attempt() for pod in pods)
        found = difference(self._container.pod, target, service, cause, words)
        if found and is_current and not aliased:
            return self._missed(service, found, is_ready=bool(pods))
        if time_of(service.manifest, "metadata", "creationTimestamp") > self._last_attempt():
            return self.recovered(cluster.called(service))
        if cause in NO_DNS:
            return self._policy("the cluster's DNS server") or self._no_dns()
        if (
            cause == Cause.TOO_FEW
            and not place.pod
            and (few := self._few_replicas(target, service))
        ):
            return few
        if pods and (reason := self._server(target, service, pods, cause)):
            return reason
        if pods and cause in _OF_SERVER:
            port = services.target_port(service, target.port or 0)
            reported = self.reported(target.name, cause, pods[0].server(port))
            if cause in WRONG_ANSWERS and target.scheme.name.startswith("http"):
                return replace(reported, advice=_how_to_fetch(cluster, pods[0], port))
            return reported
        if pods and cause not in _OF_CLIENT:
            port = services.target_port(service, target.port or 0)
            return self._disagreement(target, cause, pods[0].server(port))
        return self.reported(target.name, cause) if cause else None

    def _disagreement(self, target: Target, cause: str, server: Container) -> Diagnosis:
        """Return the cause that the gate cannot use a ready server.

        The mistake may be on either side.
        """
        cluster, owner = self._cluster, self._cluster.subject(server.pod).workload
        is_login = cause in (Cause.AUTH_REFUSED, Cause.AUTH_REQUIRED)
        kinds = ("configMap", "secret") if is_login else ("configMap",)
        own_kinds = ("secret",) if is_login else ()
        places = listed([editable(owner), *_settings(server, kinds)], "or")
        start = f"{cluster.called(owner)} is ready, so"
        advice: Advice
        if cause == Cause.FORBIDDEN and target.scheme.name.startswith("http"):
            found = self.reported(target.name, cause, server)
            # A request through `port-forward` comes from 127.0.0.1, which an allow-list may accept.
            advice = f"{start} look for an IP allow-list or another access rule in {places}"
        else:
            found = self.reported(target.name, cause)
            own = _or_settings(self._container, own_kinds)
            rest = f"{own} with the settings in {places}"
            advice = Edit(f"{start} compare the target", self._waiter, rest)
        users = (
            [self._waiter] if services.variable_sources([self._container.spec], own_kinds) else []
        )
        users += [owner] if services.variable_sources([server.spec], kinds) else []
        advice += services.restart_advice(cluster, users)
        objects = tuple(dict.fromkeys((owner, self._waiter)))
        return replace(found, objects=objects, advice=advice)

    def reported(self, name: str, cause: str, server: Container | None = None) -> Diagnosis:
        """Return a diagnosis that repeats the gate's cause. `server` is its source, if known."""
        meaning = _MEANINGS.get(cause, "is not ready")
        sentence = f"{name} {meaning}"
        if cause == Cause.MISSING_OBJECT and not name.startswith(("http", "file")):
            sentence = f"{name} {_LACKS}"
        if cause == Cause.AUTH_REFUSED:
            sentence += f" of {self._cluster.called(self._waiter)}"
        if name.startswith("not("):
            sentence = f"{name[4:].removesuffix(')')} is still there"
        owner, command = self._waiter, f"precheck causes {cause}"
        if server:
            owner = self._cluster.subject(server.pod).workload
            command = _logs(self._cluster, server)
        if cause == Cause.STARTING:
            return Diagnosis(Kind.STARTING, sentence, (), command)
        quotes: tuple[str, ...] = ()
        if server:
            lines = server.quoted(last_words(self._cluster.requests.log(server, spare="quotes")))
            # Lines that differ only in their time appear once.
            errors = {error: line for line in lines for error in errors_in([line])}
            quotes = tuple(f"{owner.name} logs: {line}" for line in errors.values())
        return Diagnosis(Kind.DEPENDENCY, sentence, (owner,), command, quotes=quotes)

    def in_own_pod(self, target: Target, cause: str, server: Container) -> Diagnosis:
        """Return the cause that a monitor cannot use `server`, a ready container in its own pod."""
        if cause != Cause.REFUSED:
            return self.reported(target.name, cause, server)
        cluster, owner = self._cluster, self._waiter
        sentence = (
            f"{cluster.called(owner)} runs, but refuses connections to its port {target.port} at "
            f"{target.host}"
        )
        others = _or_settings(server, ("configMap",))
        advice = Edit(
            "check the port and the address that it listens on,", owner, f"{others}; {ASK_AGAIN}"
        )
        return Diagnosis(Kind.PORT, sentence, (owner,), _logs(cluster, server), advice)

    def _missed(self, service: Service, found: Difference, *, is_ready: bool) -> Diagnosis:
        """Return a diagnosis if the name of a Service leads the container elsewhere."""
        cluster, waiter = self._cluster, self._waiter
        # The address of the Service matters only in comparison with another one.
        is_compared = found.has_address and not service.is_headless
        where = f" at {text(service.manifest, 'spec', 'clusterIP')}" if is_compared else ""
        state = f"{'is ready' if is_ready else 'exists'}{where}"
        sentence = (
            f"the service {cluster.called(service)} {state}, but {cluster.called(waiter)} "
            f"{found.how}"
        )
        command = cluster.command(waiter.namespace, f"get {waiter} -o yaml")
        return Diagnosis(
            Kind.LOOKUP, sentence, (waiter,), command, Edit(f"then {found.remedy}", waiter)
        )

    def _server(
        self, target: Target, service: Service, pods: list[Pod], cause: str
    ) -> Subject | Diagnosis | None:
        """Return why the ready pods behind a Service cannot be used, or None."""
        cluster, pod = self._cluster, pods[0]
        if target.port and cause in _NO_CONNECTION and (found := self._only_local(service)):
            return found
        # An answer shows that the client has reached a server, so it counts at once.
        is_answer = cause not in (*_NO_CONNECTION, *NO_NAME)
        since = min(pod.ready_since for pod in pods) if is_answer else reachable_since(pods)
        if since > self._last_attempt():
            return self.recovered(cluster.called(service))
        if cause == Cause.CONNECT_TIMEOUT:
            return self._policy(target.where(), pod)
        if cause in WRONG_ANSWERS and target.scheme.name.startswith("http"):
            return services.kept_old(cluster, pods) or self._unfinished_rollout(service)
        if not target.port or cause not in ("", Cause.REFUSED):
            return None
        server, port = cluster.subject(pod), services.target_port(service, target.port)
        if isinstance(port, int) and pod.ports() and port not in pod.ports():
            return services.wrong_port(cluster, service, target.port, self._waiter)
        # The kubelet's probe outweighs a client's refusal, which may be old or may come from the
        # network.
        deaf = [pod for pod in pods if not pod.passes_probe_on(port)]
        if not cause and not self._container.is_gate and self._logs_refusal(target, service, pods):
            cause = Cause.REFUSED
        if cause and not deaf:
            return self._contradicted(target, service)
        # Without a readiness probe, a pod is ready while its command still waits.
        unprobed = [container for container in pod.main if "readinessProbe" not in container.spec]
        if cause and any(container.is_looping or container.is_gate for container in unprobed):
            return server
        # A loop that checks only the port would have ended if something listened there.
        is_refused = cause or (len(unprobed) == len(pod.main) and self._container.only_connects)
        if not is_refused and self._container.uses_http:
            # Many loops print no status. Unless the connection fails, the answer must be wrong.
            if fails_to_connect(cluster.requests.log(self._container)):
                return None
            return services.kept_old(cluster, pods) or self._unfinished_rollout(service)
        if not is_refused or not deaf:
            return None
        return self._unfinished_rollout(service) or not_listening(cluster, deaf[0], port, service)

    def _contradicted(self, target: Target, service: Service) -> Diagnosis:
        """Return a diagnosis if a port refuses the container, but not the kubelet."""
        cluster, waiter = self._cluster, self._waiter
        sentence = (
            f"{target.where()} passes its readiness probe, but {cluster.called(waiter)} has not "
            "reached it"
        )
        command = cluster.command(service.namespace, f"describe service {service.name}")
        advice = f"{ASK_AGAIN}; otherwise check the network policies and kube-proxy"
        return Diagnosis(Kind.UNKNOWN, sentence, (waiter,), command, advice)

    def _few_replicas(self, target: Target, service: Service) -> Diagnosis | None:
        """Return a diagnosis if a `dns:` target needs more addresses than there are replicas."""
        cluster, waiter, behind = self._cluster, self._waiter, self._cluster.behind(service)
        if target.scheme.name != "dns" or not service.is_headless or len(behind) != 1:
            return None
        server, least = behind[0], int(target.number("min") or 1)
        if server.kind not in ("Deployment", "StatefulSet") or server.replicas >= least:
            return None
        count = f"{server.replicas} replica{'s' * (server.replicas != 1)}"
        sentence = (
            f"{cluster.called(server)} has only {count}, but {cluster.called(waiter)} needs {least}"
        )
        command = cluster.command(server.namespace, f"get {server}")
        advice = Edit(f"then add replicas to {server}, or lower #min=", waiter)
        return Diagnosis(Kind.MISSING, sentence, (server,), command, advice)

    def _unfinished_rollout(self, service: Service) -> Subject | None:
        """Return a subject behind a Service whose rollout is incomplete, or None."""
        for backend in self._cluster.behind(service):
            status = part(backend.manifest, "status")
            has_old_pods = number(status, "updatedReplicas") < number(status, "replicas")
            if has_old_pods and backend != self._waiter and not self._cluster.is_up(backend):
                return self._cluster.subjects(backend)[0]
        return None

    def _logs_refusal(self, target: Target, service: Service, pods: list[Pod]) -> bool:
        """Return True if a loop's log shows a refusal although these pods were ready."""
        cluster, container = self._cluster, self._container
        hosts = {target.host, text(service.manifest, "spec", "clusterIP")}
        hosts |= {text(pod.manifest, "status", "podIP") for pod in pods}
        others = (leaf for wait in cluster.waits(container) for leaf in leaves(wait.node))
        # Some clients do not log the port.
        is_clear = all(other.port == target.port for other in others if other.host == target.host)

        def shows_it(log: str) -> bool:
            refusals = (
                line for line in log.splitlines()[-5:] if "connection refused" in line.lower()
            )
            return any(
                hosts & words and (is_clear or str(target.port) in words)
                for words in (set(re.findall(r"[\w.-]+", line)) for line in refusals)
            )

        since = reachable_since(pods)
        log = cluster.requests.log
        return shows_it(log(container)) and shows_it(log(container, since=since))

    def _only_local(self, service: Service) -> Subject | Diagnosis | None:
        """Return the blockers of a node-local Service without a ready pod on the client's node."""
        cluster, node = self._cluster, text(self._container.pod.pod, "nodeName")
        if (
            service.is_headless
            or text(service.manifest, "spec", "internalTrafficPolicy") != "Local"
        ):
            return None
        local = [pod for pod in cluster.selected(service) if text(pod.pod, "nodeName") == node]
        if local:
            is_served = service.publishes_early or any(pod.ready_since for pod in local)
            return None if is_served else cluster.subject(local[0])
        sentence = (
            f"the service {cluster.called(service)} has internalTrafficPolicy: Local, "
            "but no pod on the client's node"
        )
        command = cluster.command(service.namespace, "get pods -o wide")
        advice = f"then run one of its pods on {node}, or remove internalTrafficPolicy"
        return Diagnosis(Kind.POLICY, sentence, (service,), command, advice)

    def recovered(self, name: str) -> Diagnosis:
        """Return the cause that the container has not noticed yet that a dependency is ready."""
        command = self._cluster.command(self._waiter.namespace, "get pods --watch")
        return Diagnosis(Kind.STARTING, f"{name} has just become ready", (), command)

    def _last_attempt(self) -> float:
        """Return a time after which the container has certainly tried its targets once more."""
        now, since = self._cluster.now, self._container.running_since
        if not since:
            return time_of(self._container.end, "finishedAt") - 2
        # After five minutes, a gate waits up to 30 s between two attempts.
        return now - (5 if now - since < 300 else 35)

    def _outside(
        self, target: Target, place: Place | None, service: Service | None, cause: str
    ) -> Diagnosis:
        cluster, name = self._cluster, target.where()
        meaning = _LACKS if cause == Cause.MISSING_OBJECT else _MEANINGS.get(cause, "is not ready")
        if alias := self._container.pod.aliases.get(target.host):
            sentence = f"{name}, which hostAliases maps to {alias}, {meaning}"
            command = cluster.command(self._waiter.namespace, f"get {self._waiter} -o yaml")
            return Diagnosis(Kind.OUTSIDE, sentence, (self._waiter,), command)
        if service is not None:
            other = service.external_name
            what = f"another name for {other}" if other else "a service without a selector"
            command = cluster.command(service.namespace, f"describe service {service.name}")
            if cause in ("", *NO_NAME) and is_address(other.removesuffix(".")):
                sentence = (
                    f"the externalName of the service {cluster.called(service)} must be a DNS "
                    f"name, but is the IP address {other}"
                )
                advice = (
                    "then write a DNS name, or use a Service without a selector and put the "
                    "address in an EndpointSlice"
                )
                return Diagnosis(Kind.LOOKUP, sentence, (service,), command, advice)
            return Diagnosis(Kind.OUTSIDE, f"{name}, {what}, {meaning}", (service,), command)
        if place and not cluster.requests.can_read(place.namespace):
            who = (
                "you may not"
                if cluster.requests.is_forbidden(place.namespace)
                else "kubectl could not"
            )
            sentence = f"{name} {meaning}, and {who} read its namespace"
            command = cluster.command(place.namespace, f"precheck why service/{place.service}")
            return Diagnosis(
                Kind.OUTSIDE, sentence, (), command, "ask somebody with access to run this"
            )
        if not place and cause in ("", *NO_NAME) and (meant := self._meant(target.host)):
            return replace(meant, sentence=f"{name} {meaning}, and {meant.sentence}")
        guess = "" if place else namespace_in(target.host)
        where = (
            "this namespace" if guess and not cluster.requests.can_read(guess) else "the cluster"
        )
        command = f"precheck causes {cause}" if cause else f"precheck check {shlex.quote(name)}"
        return Diagnosis(
            Kind.OUTSIDE, f"{name}, outside {where}, {meaning}", (self._waiter,), command
        )

    def _meant(self, host: str) -> Diagnosis | None:
        """Return what is wrong if a host without a place is meant to be in the cluster.

        It may still be outside.
        """
        cluster, waiter = self._cluster, self._waiter
        if (short := lacking_svc(host)) and (place := cluster.place(short, waiter.namespace)):
            command = cluster.command(place.namespace, "get services")
            advice = Edit(f"then write {place.host}", waiter)
            return Diagnosis(Kind.MISSING, "the name lacks .svc", (waiter,), command, advice)
        if not (last := namespace_in(host)):
            return None
        *pod, name, _ = host.split(".")
        if not pod and set_of(name):
            return services.no_service(cluster, Place(last, waiter.namespace, name), waiter)
        if all(map(set_of, pod)) and cluster.requests.can_read(last):
            return services.no_service(cluster, Place(name, last, *pod), waiter)
        return None

    def _no_dns(self) -> Diagnosis:
        command = self._cluster.command("kube-system", "get pods -l k8s-app=kube-dns")
        return Diagnosis(Kind.OUTSIDE, "the cluster's DNS server does not work", (), command)

    def _policy(self, name: str, server: Pod | None = None) -> Diagnosis | None:
        """Return a diagnosis if network policies apply to a connection without an answer."""
        cluster = self._cluster
        ends = {"Egress": self._container.pod, "Ingress": server}
        policies = [
            named("NetworkPolicy", pod.namespace, text(policy, "metadata", "name"))
            for direction, pod in ends.items()
            if pod is not None
            for policy in cluster.requests.get("networkpolicies", pod.namespace)
            if direction in str(part(policy, "spec").get("policyTypes"))
            and part(policy, "spec", "podSelector", "matchLabels").items() <= pod.labels.items()
        ]
        if not policies:
            return None
        names = listed(dict.fromkeys(map(cluster.called, policies)), "or")
        sentence = f"{name} does not answer, probably because of the network policy {names}"
        command = cluster.command(policies[-1].namespace, "describe networkpolicies")
        return Diagnosis(
            Kind.POLICY, sentence, tuple(policies), command, "then allow this connection"
        )

    def _object(self, target: Target, cause: str) -> Diagnosis:
        """Return the cause for a `kube:` target."""
        cluster, spec, name = self._cluster, Spec.from_target(target), described(target)
        namespace = spec.namespace or self._waiter.namespace
        if cause == Cause.FORBIDDEN:
            pod = self._container.pod
            sentence = f"no role lets the service account {pod.account} read {name}"
            role = f"kubectl {rbac_command(pod, target, cluster.stack)}"
            command = cluster.command(namespace, "get rolebindings -o wide")
            advice: Advice = (
                "correct a binding that names the wrong account, or else apply the output of "
                f"{role} ({ASK_AGAIN})"
            )
            return Diagnosis(
                Kind.PERMISSION, sentence, (self._waiter,), command, advice, missing_in=namespace
            )
        if cause in _OF_OBJECTS and kube_targets.has_recovered(
            cluster, spec, self._waiter, self._last_attempt()
        ):
            return self.recovered(name)
        resource = named(spec.kind, namespace, spec.name) if spec.name else self._waiter
        selector = spec.selector and f"-l {shlex.quote(spec.selector)}"
        command = cluster.command(
            namespace, f"describe {spec.kind} {spec.name or selector}".strip()
        )
        if cause == Cause.MISSING_OBJECT and spec.keys:
            # The search does not look this object up. The gate's quoted line shows which it is.
            sentence = f"{name} is missing, or has no key {listed(spec.keys, 'or')}"
            return Diagnosis(
                Kind.MISSING, sentence, (resource,), command, "then add it", missing_in=namespace
            )
        if cause == Cause.MISSING_OBJECT and cluster.requests.lacks_kind(spec.kind, namespace):
            command = cluster.command("", "get crd")
            sentence = f"the cluster does not have the kind {spec.kind}"
            return Diagnosis(
                Kind.MISSING,
                sentence,
                (),
                command,
                "then install its operator",
                missing_in=namespace,
            )
        if is_on_gates_side(target, cause):
            sentence = f"{cluster.called(self._waiter)} cannot read {name} from the API server"
            return Diagnosis(Kind.DEPENDENCY, sentence, (self._waiter,), f"precheck causes {cause}")
        if cause == Cause.MISSING_OBJECT and spec.name:
            return missing(cluster, resource, self._waiter)
        if cause == Cause.MISSING_OBJECT:
            command = cluster.command(namespace, f"get {spec.kind} --show-labels")
            advice = Edit("then create it, or correct the selector", self._waiter)
            return Diagnosis(
                Kind.SELECTOR,
                f"there is no {name}",
                (self._waiter,),
                command,
                advice,
                missing_in=namespace,
            )
        sentence = (
            f"{name} {'still exists' if spec.absent else _MEANINGS.get(cause, 'is not ready')}"
        )
        if cause == Cause.TOO_FEW:
            sentence = f"{cluster.called(self._waiter)} needs more of {name} than are ready"
        return Diagnosis(Kind.DEPENDENCY, sentence, (resource,), command)


def not_listening(
    cluster: Cluster, pod: Pod, port: int | str = "", service: Service | None = None
) -> Diagnosis:
    """Return the cause that a pod is ready, but refuses connections.

    `port` is the number or the name of the port to which `service` sends them, if known.
    """
    named_ports = (
        f"{port_number} ({name})" for port_number, name in pod.ports().items() if name == port
    )
    where = f"its port {next(named_ports, port)}" if port else "its port"
    workload = cluster.subject(pod).workload
    has_probe = any("readinessProbe" in container.spec for container in pod.main)
    sentence = f"{cluster.called(workload)} runs, but refuses connections to {where}"
    # A server that listens only on the loopback address still passes such a probe.
    probe = containers.command(part(pod.server(port).spec, "readinessProbe", "exec"))
    hosts = (address.host for step in commands_of(probe) for address in addresses_in(step))
    if local := next((host for host in hosts if host in LOCAL), ""):
        sentence += f" at the pod's IP, and its readiness probe checks only {local}"
    other = ASK_AGAIN if has_probe else "if it is only slow, give it a readiness probe"
    if service and not pod.ports():
        # Only the Service claims that the pod has this port.
        other = f"if it uses another port, correct the targetPort of {service}; {other}"
    advice = f"check that it listens on {where}, and on 0.0.0.0 rather than 127.0.0.1; {other}"
    return Diagnosis(Kind.PORT, sentence, (workload,), _logs(cluster, pod.server(port)), advice)


def _settings(container: Container, kinds: tuple[str, ...]) -> list[str]:
    """Return the ConfigMaps or Secrets that a container mounts or gets variables from."""
    mounted = {text(mount, "name") for mount in parts(container.spec, "volumeMounts")}
    volumes = [
        volume for volume in parts(container.pod.pod, "volumes") if text(volume, "name") in mounted
    ]
    files = [
        f"{kind.lower()}/{name}"
        for kind in kinds
        for volume in volumes
        if (name := text(volume, kind, "name") or text(volume, kind, "secretName"))
    ]
    return list(dict.fromkeys(files + services.variable_sources([container.spec], kinds)))


def _or_settings(container: Container, kinds: tuple[str, ...]) -> str:
    """Return the rest of a list that starts with a container's workload: " or secret/db"."""
    return listed(["", *_settings(container, kinds)], "or")


def _how_to_fetch(cluster: Cluster, pod: Pod, port: int | str) -> str:
    """Return advice on how to read a pod's whole HTTP response.

    The gate logs only the part that it checks.
    """
    port = next((port_number for port_number, name in pod.ports().items() if name == port), port)
    forward = cluster.command(pod.namespace, f"port-forward {pod.name} 8080:{port}")
    return (
        f"the full response may show what fails: run {forward} and request the same path at "
        "localhost:8080"
    )


def _logs(cluster: Cluster, container: Container) -> str:
    """Return the command that shows the log of a container."""
    return cluster.command(
        container.pod.namespace, f"logs {container.pod.name} -c {container.name}"
    )


def described(target: Target) -> str:
    """Return a short name for a target: its hosts, or its objects as kubectl names them."""
    if target.scheme.name != "kube":
        return target.where() or target.address()
    selector = target.text("selector")
    return f"{target.path}{selector and f' with {selector}'}"
