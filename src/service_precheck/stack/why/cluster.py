"""The objects of a cluster that are known so far, and how they belong together."""

import shlex
from collections.abc import Callable
from typing import TypeVar

from service_precheck.kubernetes.objects import Json, number, part, text
from service_precheck.net.addresses import is_address
from service_precheck.stack.inputs.kubectl import Kubectl
from service_precheck.stack.model.containers import uses_config_maps
from service_precheck.stack.model.names import Place, place_of
from service_precheck.stack.model.objects import (
    Ingress,
    Object,
    Service,
    Stack,
    Workload,
    classified,
)
from service_precheck.stack.model.waits import ContainerWait, meant_by, waits

from .answer import Blockers, Subject, duration
from .pods import Container, Event, Pod, controller_of, created
from .releases import Releases
from .requests import Requests

# A host name that ends with one of these labels is not in a namespace.
_DOMAINS = ("", "com", "example", "internal", "invalid", "io", "local", "net", "org")

Result = TypeVar("Result")


class Cluster:
    """A cluster at the time `now`. `home` is the namespace of the question."""

    def __init__(self, kubectl: Kubectl, namespace: str, now: float, *, logs: bool) -> None:
        """Read a namespace, by default that of kubectl's context. Raises OperatorError."""
        self.now = now
        self.requests = Requests(kubectl, namespace, logs=logs)
        self.home = self.requests.home
        self._options = kubectl.options
        self._default = "" if namespace else self.home
        # Comparing names is slow, and later rounds add only other namespaces.
        self._meant: dict[Service, Workload | None] = {}
        self._index()

    def _index(self) -> None:
        self.releases = Releases(self.requests)
        manifests = self.requests.objects()
        self.pods = [Pod(resource) for resource in manifests if text(resource, "kind") == "Pod"]
        others = [classified(resource) for resource in manifests if text(resource, "kind") != "Pod"]
        known = {
            (resource.namespace, resource.kind, resource.name): resource
            for resource in others
            if isinstance(resource, Workload)
        }
        # A pod of an operator, or of no controller at all, is a workload of its own.
        self._owners = {pod: known.get((pod.namespace, *pod.owner), pod) for pod in self.pods}
        self._pods: dict[Workload, list[Pod]] = {}
        for pod in sorted(self.pods, key=lambda pod: -created(pod)):
            self._pods.setdefault(self._owners[pod], []).append(pod)
        self.stack = Stack([*others, *(pod for pod in self._pods if isinstance(pod, Pod))])
        self._configured: dict[str, Stack] = {}
        self._with_label: dict[tuple[str, str, object], list[Workload]] = {}
        for workload in (*known.values(), *self.pods):
            for name, value in workload.labels.items():
                self._with_label.setdefault((workload.namespace, name, value), []).append(workload)
        self._matches: dict[Service, list[Workload]] = {}
        self._resources: dict[tuple[str, str], dict[str, list[Object]]] = {}
        self._addresses = {
            text(service.manifest, "spec", "clusterIP"): Place(service.name, service.namespace)
            for service in self.stack.services.values()
        }

    @property
    def ingresses(self) -> list[Ingress]:
        """The Ingresses in the namespace of the question."""
        return [Ingress(item) for item in self.requests.find("ingresses", self.home) or ()]

    @property
    def home_services(self) -> list[Service]:
        """The Services with a selector in the namespace of the question."""
        selecting = (service for service in self.stack.services.values() if not service.is_external)
        return [service for service in selecting if service.namespace == self.home]

    def resources(self, kind: str, namespace: str, name: str) -> list[Object]:
        """Return the readable objects with a name. `kind` is any spelling that kubectl accepts."""
        if (kind, namespace) not in self._resources:
            by_name = self._resources[kind, namespace] = {}
            for item in self.requests.find(kind, namespace) or ():
                resource = Object(item, namespace)
                by_name.setdefault(resource.name, []).append(resource)
        return self._resources[kind, namespace].get(name, [])

    def with_config_maps(self, workload: Workload) -> Stack:
        """Return the stack with the ConfigMaps of a workload's namespace, if it uses any.

        Use it only to find addresses. An answer quotes commands and targets, and these must not
        contain the values of ConfigMaps.
        """
        if not uses_config_maps(workload):
            return self.stack
        if (namespace := workload.namespace) not in self._configured:
            found = map(classified, self.requests.get("configmaps", namespace))
            self._configured[namespace] = Stack([*self.stack.objects, *found])
        return self._configured[namespace]

    def meant_by(self, service: Service) -> Workload | None:
        """Return the workload that a Service without pods is probably for, or None."""
        if service not in self._meant:
            self._meant[service] = meant_by(service, self.stack)
        return self._meant[service]

    def settled(self, search: Callable[[], Result]) -> Result:
        """Repeat a search until it lacks no reply of kubectl, and return its last result."""
        result = search()
        while self.requests.fetch():
            self._index()
            result = search()
        return result

    def place(self, host: str, namespace: str) -> Place | None:
        """Return the Service or pod that a host means in a namespace, or None."""
        if is_address(host):
            return self._addresses.get(host)
        if place := place_of(host, namespace, self.stack):
            service = self.service(place)
            alias = service.external_name if service else ""
            return place_of(alias, namespace, self.stack) if ".svc" in alias else place
        if guess := namespace_in(host):
            # If there is such a namespace, the host has a place in the next round.
            self.requests.can_read(guess)
        return None

    def service(self, place: Place | None) -> Service | None:
        """Return the Service of a place, or None if it is unknown."""
        if place is None or not self.requests.can_read(place.namespace):
            return None
        return self.stack.services.get((place.namespace, place.service))

    def _matching(self, service: Service) -> list[Workload]:
        """Return the workloads and pods that have the labels of a Service's selector."""
        if service not in self._matches:
            keys = ((service.namespace, *label) for label in service.selector.items())
            candidates = (item for key in keys for item in self._with_label.get(key, ()))
            self._matches[service] = list(filter(service.selects, dict.fromkeys(candidates)))
        return self._matches[service]

    def selected(self, service: Service, name: str = "") -> list[Pod]:
        """Return the active pods behind a Service, or only the one with this host name."""
        pods = (pod for pod in self._matching(service) if isinstance(pod, Pod) and pod.is_active)
        return [pod for pod in pods if name in ("", pod.name, text(pod.pod, "hostname"))]

    def ready_at(self, host: str, namespace: str) -> list[Pod]:
        """Return the pods that a host name leads to, if Kubernetes reports them as ready."""
        place = self.place(host, namespace)
        service = self.service(place)
        pods = self.selected(service, place.pod) if place and service else []
        return [pod for pod in pods if pod.ready_since]

    def behind(self, service: Service) -> list[Workload]:
        """Return the workloads that serve a Service, or should."""
        matching = self._matching(service)
        found = [labelled for labelled in matching if not isinstance(labelled, Pod)]
        found += [self._owners[pod] for pod in self.selected(service)]
        # Jobs often have the labels of a server, and so do pods that have ended.
        servers = [member for member in found if member.kind != "Job"]
        ended = [self._owners[labelled] for labelled in matching if isinstance(labelled, Pod)]
        return list(dict.fromkeys(servers or found or ended))

    def down_behind(self, service: Service | None) -> Blockers:
        """Return the subjects behind a Service that are not up."""
        return self.down_among(self.behind(service)) if service else []

    def down_among(self, workloads: list[Workload]) -> Blockers:
        """Return the subjects of those workloads that are not up."""
        down = (workload for workload in workloads if not self.is_up(workload))
        return list(dict.fromkeys(subject for item in down for subject in self.subjects(item)))

    def pods_of(self, workload: Workload) -> list[Pod]:
        """Return the pods of a workload, the newest first."""
        return [workload] if isinstance(workload, Pod) else self._pods.get(workload, [])

    def count_ready(self, workload: Workload) -> int:
        """Return how many pods of a workload are ready."""
        return sum(pod.is_ready(self.now) for pod in self.pods_of(workload))

    def current_pods(self, workload: Workload) -> list[Pod]:
        """Return a workload's active pods, without old ones if enough new ones are ready."""
        active = [pod for pod in self.pods_of(workload) if pod.is_active]
        if workload.kind != "Deployment" or not active:
            return active
        new = [pod for pod in active if pod.revision == active[0].revision]
        # The youngest pod may only replace an old one. The condition names the newest ReplicaSet.
        progress = text(workload.condition("Progressing"), "message")
        is_newest = '"' not in progress or f'"{controller_of(new[0].manifest)[1]}"' in progress
        is_enough = sum(pod.is_ready(self.now) for pod in new) >= workload.replicas
        return new if is_newest and is_enough else active

    def waits(self, container: Container) -> list[ContainerWait]:
        """Return what a container and its probes wait for, according to the pod's spec."""
        found = waits(container.pod, self.stack)
        return [wait for wait in found if wait.container == container.name]

    def owner(self, workload: Workload) -> Workload:
        """Return the workload that a pod belongs to. Any other workload is its own owner."""
        return self._owners[workload] if isinstance(workload, Pod) else workload

    def subject(self, pod: Pod) -> Subject:
        """Return the subject that a pod belongs to."""
        owner = self._owners[pod]
        return Subject(owner, pod.name if owner.kind == "StatefulSet" else "")

    def subjects(self, workload: Workload) -> list[Subject]:
        """Return the subjects to examine if a workload is not up."""
        if isinstance(workload, Pod):
            return [self.subject(workload)]
        if workload.kind != "StatefulSet":
            return [Subject(workload)]
        pods = {pod.name: pod for pod in reversed(self.pods_of(workload))}
        # The pods that do not exist yet only wait for their turn.
        names = sorted(name for name, pod in pods.items() if not pod.is_ready(self.now))
        names = names or [name for name in workload.pods if name not in pods][:1]
        return [Subject(workload, name) for name in names or [""]]

    def is_up(self, workload: Workload, asked: str = "") -> bool:
        """Return True if a workload is rolled out and does not crash, or has succeeded.

        A DaemonSet that fits no node may be unused. So it is up, unless `asked` is its name.
        """
        if not workload.verdict.ready:
            return False
        if workload.kind == "Job" or text(workload.manifest, "status", "phase") == "Succeeded":
            return True
        active = self.current_pods(workload)
        nodes = number(workload.manifest, "status", "desiredNumberScheduled", default=1)
        needs_pods = nodes or workload.name == asked
        return all(pod.is_ready(self.now) for pod in active) and bool(active or not needs_pods)

    def events(self, about: Object, selector: str = "type=Warning") -> list[Event]:
        """Return the events about an object and its ReplicaSets, the newest first."""
        manifests = self.requests.get("events", about.namespace, f"--field-selector={selector}")
        own = (item for item in manifests if _is_part(part(item, "involvedObject"), about))
        return sorted(map(Event.of, own), key=lambda event: -event.time)

    def completed(self, namespace: str, job: str) -> float:
        """Return when a job with this name last succeeded, or 0. Its events outlive it."""
        manifests = self.requests.get("events", namespace, "--field-selector=reason=Completed")
        about = ((event, part(event, "involvedObject")) for event in manifests)
        own = (event for event, to in about if (to.get("kind"), to.get("name")) == ("Job", job))
        return max((Event.of(event).time for event in own), default=0)

    def since(self, time: float) -> str:
        """Return how long ago a time was."""
        return duration(self.now - time)

    def called(self, resource: Object) -> str:
        """Return the name of an object in a sentence."""
        is_near = resource.namespace == self.home
        return resource.name if is_near else f"{resource.name} in namespace {resource.namespace}"

    def command(self, namespace: str, words: str) -> str:
        """Return a kubectl command that reaches the same cluster and namespace as the search.

        The `words` must be safe in a shell, as the names of objects are.
        """
        where = () if namespace in ("", self._default) else ("-n", namespace)
        return " ".join(("kubectl", words, *map(shlex.quote, (*where, *self._options))))

    def logs_command(self, container: Container, *, previous: bool = False) -> str:
        """Return the command that shows the log of a container."""
        words = f"logs {container.pod.name} -c {container.name}{' --previous' * previous}"
        return self.command(container.pod.namespace, words)


def _is_part(reference: Json, whole: Object) -> bool:
    """Return True if a reference means an object, or one of its ReplicaSets."""
    if (text(reference, "kind"), whole.kind) == ("ReplicaSet", "Deployment"):
        return text(reference, "name").rpartition("-")[0] == whole.name
    return text(reference, "uid") == text(whole.manifest, "metadata", "uid")


def namespace_in(host: str) -> str:
    """Return the namespace that a host name such as `db.shop` may contain, or ""."""
    labels = host.split(".")
    is_short = not is_address(host) and len(labels) in (2, 3)
    return labels[-1] if is_short and labels[-1] not in _DOMAINS else ""
