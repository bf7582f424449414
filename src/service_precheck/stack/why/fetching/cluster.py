"""The objects of a cluster that are known so far, and how they belong together."""

import shlex
from collections.abc import Callable, Sequence

from service_precheck.core.text import duration
from service_precheck.stack.inputs.requests import Source
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.names.hosts import lacking_svc, namespace_in, place_of
from service_precheck.stack.model.needs.intent import meant_by
from service_precheck.stack.model.needs.waits import ContainerWait, waits
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.events import Event
from service_precheck.stack.model.objects.networking import NetworkPolicy, Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.routers import Router
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.templates import borrowers
from service_precheck.stack.model.objects.workload_kinds import Lifetime, workload_kind
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.faults import NoService
from service_precheck.stack.model.routing.policies import blocking_dns
from service_precheck.stack.model.routing.route import Destination, Outside, Route, route
from service_precheck.stack.model.routing.selectors import servers
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import (
    Advice,
    Blockers,
    Diagnosis,
    Named,
    Subject,
    is_job,
)

from .containers import LiveContainer, containers_of
from .destinations import Unreadable, ready_pods_in
from .producers import Producers
from .releases import Releases
from .requests import ROUTER_KINDS, Requests, only

# A DaemonSet counts its templates in this annotation.
_TEMPLATE_GENERATION = "deprecated.daemonset.template.generation"


class Cluster:
    """A cluster at the time `now`. `home` is the namespace of the question."""

    def __init__(
        self,
        source: Source,
        namespace: str,
        *,
        logs: bool,
        further_namespaces: Sequence[str] = (),
        is_one_of_many: bool = False,
    ) -> None:
        """Read a namespace, by default that of kubectl's context. Raises UsageError.

        If it `is_one_of_many`, sentences name every namespace, and ready pods' logs stay unread.
        """
        self.now = source.now()
        self.is_one_of_many = is_one_of_many
        namespaces = (namespace or source.namespace, *further_namespaces)
        self.requests = Requests(source, namespaces, logs=logs, ready_logs=not is_one_of_many)
        self.home = self.requests.home
        self._options = source.options
        self._default = "" if namespace else self.home
        # Comparing names is slow, and later rounds add only other namespaces.
        self._meant: dict[Service, Workload | None] = {}
        self._index()

    def _index(self) -> None:
        self.releases = Releases(self.requests)
        self.stack = Stack(self.requests.objects())
        self.producers = Producers(self.requests, self.releases, self.stack)
        self._configured: dict[str, Stack] = {}

    @property
    def routers(self) -> list[Router]:
        """The Ingresses and routes in the namespace of the question."""
        found = []
        for kind in ROUTER_KINDS.values():
            found += only(Router, self.requests.readable(kind, self.home))
        return found

    @property
    def home_services(self) -> list[Service]:
        """The Services with a selector in the namespace of the question."""
        services = self.stack.services.values()
        return [item for item in services if item.namespace == self.home and not item.is_external]

    def lacks(self, workload: Reference) -> bool:
        """Return True if a workload certainly does not exist."""
        kind = workload_kind(workload)
        if kind is None or self.stack.get(workload):
            return False
        return self.requests.has_listed(kind, workload.namespace)

    def has_lost(self, member: Reference) -> bool:
        """Return True for a workload that should run for ever, but certainly does not exist."""
        kind = workload_kind(member)
        if kind is None or kind.group != member.group or kind.lifetime is not Lifetime.ENDLESS:
            return False
        return self.lacks(member)

    def with_config_maps(self, workload: Workload) -> Stack:
        """Return the stack with the ConfigMaps of a workload's namespace, if it uses any.

        Use it only to find addresses. An answer quotes commands and targets, and these must not
        contain the values of ConfigMaps.
        """
        if not workload.uses_config_maps:
            return self.stack
        namespace = workload.namespace
        if namespace not in self._configured:
            found = self.requests.get("configmaps", namespace)
            self._configured[namespace] = Stack([*self.stack.objects, *found])
        return self._configured[namespace]

    def meant_by(self, service: Service) -> Workload | None:
        """Return the workload that a Service without pods is probably for, or None."""
        if service not in self._meant:
            self._meant[service] = meant_by(service, self.stack)
        return self._meant[service]

    def settled[Result](self, search: Callable[[], Result]) -> Result:
        """Repeat a search until it lacks no reply, and return its last result."""
        result = search()
        while self.requests.fetch():
            self._index()
            result = search()
        return result

    def route(
        self, client: Object, host: str, port: int | str | None = None
    ) -> Destination | Unreadable:
        """Return where a connection goes, and request the namespaces on its way."""
        place = place_of(host, client.namespace, self.stack)
        if place and not self.requests.can_read(place.namespace):
            return Unreadable(place)
        if not place and (guess := namespace_in(lacking_svc(host) or host)):
            # If there is such a namespace, the host has a place in the next round.
            self.requests.prefetch(guess)
        destination = route(client, host, port, self.stack)
        if not isinstance(destination, NoService):
            return destination
        if place is None:
            # `db.corp` may resolve outside the cluster, although a Service has the name `db`.
            return Outside()
        if not self.requests.can_read(destination.place.namespace):
            return Unreadable(destination.place)
        return destination

    def ready_at(self, client: Object, host: str) -> list[Pod]:
        """Return the pods that a host name leads to, if Kubernetes reports them as ready."""
        return ready_pods_in(self.route(client, host))

    def policies_against(self, connection: Route) -> list[NetworkPolicy]:
        """Request and return the NetworkPolicies in the way of a connection."""
        self.requests.add_to_stack("networkpolicies", connection.client.namespace)
        self.requests.add_to_stack("networkpolicies", connection.service.namespace)
        return self._check_with_namespaces(connection.blocking_policies)

    def policies_against_dns(self, client: Pod) -> list[NetworkPolicy]:
        """Request and return the NetworkPolicies that keep a pod from the DNS server."""
        self.requests.add_to_stack("networkpolicies", client.namespace)
        return self._check_with_namespaces(blocking_dns(client, self.stack))

    def _check_with_namespaces(self, suspects: list[NetworkPolicy]) -> list[NetworkPolicy]:
        """In the next round, the labels of a namespace may show that a policy allows it."""
        if suspects:
            self.requests.add_to_stack("namespaces", "")
        return suspects

    def behind(self, service: Service) -> list[Workload]:
        """Return the workloads that serve a Service, or should."""
        return servers(service, self.stack)

    def is_ready(self, pod: Pod) -> bool:
        """Return True if a pod is ready, and not only for a moment between two crashes."""
        if not pod.is_active or not pod.ready_since:
            return False
        return not any(container.is_crashing(self.now) for container in containers_of(pod))

    def down_behind(self, service: Service | None) -> Blockers:
        """Return the subjects behind a Service that are not up."""
        if service is None:
            return []
        return self.down_among(self.behind(service))

    def down_among(self, workloads: list[Workload]) -> Blockers:
        """Return the subjects of those workloads that are not up."""
        subjects = []
        for workload in workloads:
            if not self.is_up(workload):
                subjects += self.subjects(workload)
        return list(dict.fromkeys(subjects))

    def is_draining(self, namespace: str) -> bool:
        """Return True if a deleted pod may still hold its share of a node, a port or a quota."""
        pods = (pod for pod in self.stack.pods if pod.namespace == namespace)
        return any(pod.metadata.deletion_timestamp > self.now for pod in pods)

    def count_ready(self, workload: Workload) -> int:
        """Return how many pods of a workload are ready."""
        return sum(map(self.is_ready, self.stack.pods_of(workload)))

    def current_pods(self, workload: Workload) -> list[Pod]:
        """Return a workload's active pods, without old ones if enough new ones are ready."""
        active = [pod for pod in self.stack.pods_of(workload) if pod.is_active]
        if not workload.traits.has_replica_sets or not active:
            return active
        new = [pod for pod in active if pod.revision == active[0].revision]
        # The youngest pod may only replace an old one.
        if workload.newest_revision not in (None, new[0].revision):
            return active
        if sum(map(self.is_ready, new)) < workload.replicas:
            return active
        needed = (new[0].revision, workload.status.stable_revision)
        return [pod for pod in active if pod.revision in needed]

    def has_new_template(self, pod: Pod) -> bool:
        """Return False for a pod that a rollout has yet to replace."""
        workload = self.stack.owner(pod)
        if workload.traits.covers_nodes:
            newest = workload.annotations.get(_TEMPLATE_GENERATION)
            return newest in (None, pod.labels.get("pod-template-generation"))
        newest = workload.status.update_revision or workload.newest_revision
        return pod.revision == (newest or self.stack.pods_of(workload)[0].revision)

    def waits(self, container: LiveContainer) -> list[ContainerWait]:
        """Return what a container and its probes wait for, according to the pod's spec."""
        found = waits(container.pod, self.stack)
        return [wait for wait in found if wait.container == container.name]

    def subject(self, pod: Pod) -> Subject:
        """Return the subject that a pod belongs to."""
        owner = self.stack.owner(pod)
        return Subject(owner, pod.name if owner.traits.numbers_pods else "")

    def subjects(self, workload: Workload) -> list[Subject]:
        """Return the subjects to examine if a workload is not up."""
        if isinstance(workload, Pod):
            return [self.subject(workload)]
        if others := borrowers(workload, self.stack):
            down_first = sorted(others, key=self.is_up)
            return [Subject(down_first[0])]
        if not workload.traits.numbers_pods:
            return [Subject(workload)]
        pods = {pod.name: pod for pod in self.stack.pods_of(workload)}
        down = [Subject(workload, name) for name in sorted(pods) if not self.is_ready(pods[name])]
        if down:
            return down
        # After the first missing pod, the others only wait for their turn.
        for name in workload.pod_names:
            if name not in pods:
                return [Subject(workload, name)]
        return [Subject(workload)]

    def is_up(self, workload: Workload, asked: str = "") -> bool:
        """Return True if a workload is rolled out and does not crash, or has succeeded.

        A DaemonSet that fits no node may be unused. So it is up, unless `asked` is its name.
        """
        if others := borrowers(workload, self.stack):
            return all(map(self.is_up, others))
        if not workload.verdict.ready:
            return False
        if is_job(workload):
            return True
        if isinstance(workload, Pod) and workload.state.phase == "Succeeded":
            return True
        active = self.current_pods(workload)
        if not active:
            return workload.status.desired_number_scheduled == 0 and workload.name != asked
        return all(map(self.is_ready, active))

    def events(self, about: Object, selector: str = "type=Warning") -> list[Event]:
        """Return the events about an object and its ReplicaSets, the newest first."""
        events = self.requests.get("events", about.namespace, fields=selector)
        own = (event for event in only(Event, events) if event.is_about(about))
        return sorted(own, key=lambda event: -event.time)

    def completed(self, namespace: str, job: str) -> float:
        """Return when a job with this name last succeeded, or 0. Its events outlive it."""
        events = self.requests.get("events", namespace, fields="reason=Completed")
        last = 0.0
        for event in only(Event, events):
            if (event.involved.kind, event.involved.name) == ("Job", job):
                last = max(last, event.time)
        return last

    def since(self, time: float) -> str:
        """Return how long ago a time was."""
        return duration(self.now - time)

    def called(self, resource: Named) -> str:
        """Return the name of an object in a sentence."""
        if resource.namespace == self.home and not self.is_one_of_many:
            return resource.name
        return f"{resource.name} in namespace {resource.namespace}"

    def blame(
        self, kind: CauseKind, resource: Named, sentence: str, advice: Advice = "", words: str = ""
    ) -> Diagnosis:
        """Return a cause that names an object to correct, unless it only needs time.

        The next command has these `words` for kubectl. By default, it describes the object.
        """
        objects = () if kind is CauseKind.STARTING else (Subject(resource).reference,)
        command = self.command(resource.namespace, words or f"describe {resource}")
        return Diagnosis(kind, sentence, objects, command, advice)

    def command(self, namespace: str, words: str) -> str:
        """Return a kubectl command that reaches the same cluster and namespace as the search.

        The `words` must be safe in a shell, as the names of objects are.
        """
        options = list(self._options)
        if namespace not in ("", self._default):
            options = ["-n", namespace, *options]
        return " ".join(("kubectl", words, *map(shlex.quote, options)))

    def helm_command(self, namespace: str, words: str) -> str:
        """Like `command`, but for helm, which has another name for the context."""
        options = ["-n", namespace]
        options += (option.replace("--context=", "--kube-context=") for option in self._options)
        return f"helm {words} {shlex.join(options)}"

    def describe_command(self, resource: Named) -> str:
        """Return the command that shows an object with its events."""
        return self.command(resource.namespace, f"describe {resource}")

    def restart_command(self, workload: Workload) -> str:
        """Return the command that replaces a workload's pods, or "" if its kind has none."""
        if not workload.traits.restart:
            return ""
        return self.command(workload.namespace, workload.traits.restart.format(workload.name))

    def logs_command(self, container: LiveContainer, *, previous: bool = False) -> str:
        """Return the command that shows the log of a container."""
        words = f"logs {container.pod.name} -c {container.name}"
        if previous:
            words += " --previous"
        return self.command(container.pod.namespace, words)
