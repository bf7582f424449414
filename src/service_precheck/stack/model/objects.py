"""The objects of a stack: workloads, Services, and how they belong together."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property, wraps
from typing import Any, TypeVar, cast

from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes.kinds import Kind, built_in
from service_precheck.kubernetes.objects import Json, number, part, parts, text
from service_precheck.kubernetes.rules import judge

# The path of the pod template in each kind of workload.
TEMPLATES = {
    "CronJob": ("spec", "jobTemplate", "spec", "template"),
    "DaemonSet": ("spec", "template"),
    "Deployment": ("spec", "template"),
    "Job": ("spec", "template"),
    "Pod": (),
    "ReplicaSet": ("spec", "template"),
    "ReplicationController": ("spec", "template"),
    "StatefulSet": ("spec", "template"),
}
HOOK = "helm.sh/hook"
# The admission policy in the examples adds a gate with the targets in this annotation.
INJECTION = "service-precheck/targets"
# Our reader of kustomize folders sets this annotation. See `Object.patch_name`.
PATCH_NAME = "service-precheck/patch-name"
# The kinds with which Flux applies objects, and their API groups.
RELEASES = {"HelmRelease": "helm.toolkit.fluxcd.io", "Kustomization": "kustomize.toolkit.fluxcd.io"}
# A StatefulSet gives each pod these labels.
_POD_LABELS = ("statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index")
# If a StatefulSet has more replicas, the names of its pods count as unknown.
MAX_NAMES = 1000

Reader = TypeVar("Reader", bound=Callable[..., object])


@dataclass(frozen=True)
class Reference:
    """The name of an object. `kind` is in lower case. `group` is "" for the core API group."""

    group: str
    kind: str
    namespace: str
    name: str

    @classmethod
    def of(cls, typed: Json, namespace: str, name: str) -> Reference:
        """Return a reference with the `apiVersion` and the `kind` in `typed`."""
        group = text(typed, "apiVersion").rpartition("/")[0]
        return cls(group, text(typed, "kind").lower(), namespace, name)

    @property
    def full_kind(self) -> str:
        """The kind as kubectl accepts it: `cluster.postgresql.cnpg.io`."""
        return f"{self.kind}.{self.group}".removesuffix(".")

    def means(self, other: Reference) -> bool:
        """Return True if both name the same object. This one may be plural, or lack a group."""
        spellings = (other.kind, f"{other.kind}s", f"{other.kind}es", f"{other.kind[:-1]}ies")
        is_kind = self.kind in spellings and self.group in ("", other.group)
        return is_kind and (self.namespace, self.name) == (other.namespace, other.name)


@dataclass(init=False, unsafe_hash=True)
class Object:
    """An object of Kubernetes. `source` is the file that contains it, with a line number, or ""."""

    kind: str
    name: str
    namespace: str
    manifest: Json = field(compare=False, repr=False)
    source: str = field(compare=False)

    def __init__(self, manifest: Json, namespace: str = "", source: str = "") -> None:
        """`namespace` is for objects that do not name one."""
        self.kind = text(manifest, "kind")
        self.name = text(manifest, "metadata", "name") or text(manifest, "metadata", "generateName")
        self.namespace = text(manifest, "metadata", "namespace") or namespace
        self.manifest = manifest
        self.source = source

    def __str__(self) -> str:
        """Return the kind and the name, as kubectl accepts them: `deployment/shop`."""
        return f"{self.kind.lower()}/{self.name}"

    @property
    def annotations(self) -> Json:
        """The annotations of the object."""
        return part(self.manifest, "metadata", "annotations")

    @property
    def patch_name(self) -> str:
        """The name for patches. kustomize adds the overlay's prefix or a hash only after them."""
        return text(self.annotations, PATCH_NAME) or self.name

    @cached_property
    def reference(self) -> Reference:
        """The reference to this object."""
        return Reference.of(self.manifest, self.namespace, self.name)

    @property
    def owners(self) -> list[Reference]:
        """The objects in `ownerReferences`."""
        owners = parts(self.manifest, "metadata", "ownerReferences")
        return [Reference.of(owner, self.namespace, text(owner, "name")) for owner in owners]

    @cached_property
    def applied_by(self) -> Reference | None:
        """The release that applies the object, according to the labels that Flux adds."""
        labels = part(self.manifest, "metadata", "labels")
        for kind, group in RELEASES.items():
            if name := text(labels, f"{group}/name"):
                return Reference(group, kind.lower(), text(labels, f"{group}/namespace"), name)
        return None

    def condition(self, name: str) -> Json:
        """Return one of the conditions in the object's status, or an empty object."""
        conditions = parts(self.manifest, "status", "conditions")
        return next((condition for condition in conditions if text(condition, "type") == name), {})

    @property
    def verdict(self) -> Verdict:
        """The verdict of a `kube:` target on the object. Only one in a cluster can be ready."""
        reference = self.reference
        custom = Kind(reference.kind, "", reference.group, "")
        return judge(built_in(reference.full_kind) or custom, self.manifest)


class Workload(Object):
    """An object that creates pods, or a single pod."""

    @cached_property
    def template(self) -> Json:
        """The metadata and the spec of the workload's pods."""
        return part(self.manifest, *TEMPLATES[self.kind])

    @cached_property
    def pod(self) -> Json:
        """The spec of the workload's pods."""
        return part(self.template, "spec")

    @cached_property
    def injected_gate(self) -> Json | None:
        """The container that the admission policy will add for the annotation, or None."""
        targets = text(self.template, "metadata", "annotations", INJECTION)
        names = (text(container, "name") for container in parts(self.pod, "initContainers"))
        if not targets or "precheck" in names or text(self.template, "metadata", "uid"):
            return None
        variable = {"name": "PRECHECK_TARGETS", "value": targets}
        return {"name": "precheck", "image": "service-precheck", "env": [variable]}

    @property
    def account(self) -> str:
        """The name of the pods' service account."""
        return text(self.pod, "serviceAccountName") or text(self.pod, "serviceAccount") or "default"

    @property
    def aliases(self) -> dict[str, str]:
        """The names in the pods' `hostAliases`, each with its first address."""
        return {
            str(name): text(alias, "ip")
            for alias in reversed(parts(self.pod, "hostAliases"))
            if isinstance(names := alias.get("hostnames"), list)
            for name in names
        }

    @cached_property
    def labels(self) -> Json:
        """The labels of the workload's pods."""
        return part(self.template, "metadata", "labels")

    @property
    def replicas(self) -> int:
        """The number of pods that the workload should have."""
        return number(self.manifest, "spec", "replicas", default=1)

    @property
    def is_off(self) -> str:
        """Why the workload starts no pods, such as "is scaled to 0", or "" if it does."""
        if self.kind in ("Deployment", "ReplicaSet", "StatefulSet") and self.replicas == 0:
            return "is scaled to 0"
        if self.kind in ("CronJob", "Job") and part(self.manifest, "spec").get("suspend") is True:
            return "is suspended"
        # A paused Deployment keeps the pods that it has, but a new one never gets any.
        is_paused = part(self.manifest, "spec").get("paused") is True
        if is_paused and not number(self.manifest, "status", "replicas"):
            return "is paused"
        return ""

    @cached_property
    def pods(self) -> tuple[str, ...]:
        """The names of the pods if they are known in advance: for a StatefulSet and a Pod."""
        if self.kind == "Pod":
            return (self.name,)
        if self.kind != "StatefulSet" or self.replicas > MAX_NAMES:
            return ()
        first = number(self.manifest, "spec", "ordinals", "start")
        return tuple(f"{self.name}-{first + place}" for place in range(self.replicas))

    def labels_for(self, service: Service) -> str:
        """Return the pods' labels that a Service's selector names, or else all of them."""
        shared = {k: v for k, v in self.labels.items() if k in service.selector}
        return as_selector(shared or self.labels) or "no labels"

    @property
    def is_ordered(self) -> bool:
        """True if each pod starts only after the one before it is ready."""
        policy = text(self.manifest, "spec", "podManagementPolicy")
        return self.kind == "StatefulSet" and policy in ("", "OrderedReady")


class Service(Object):
    """A Service."""

    @property
    def selector(self) -> Json:
        """The labels of the pods behind the Service."""
        return part(self.manifest, "spec", "selector")

    @property
    def is_headless(self) -> bool:
        """True if the Service has no address of its own, so that its name resolves to its pods."""
        return text(self.manifest, "spec", "clusterIP") == "None"

    @property
    def has_cluster_ip(self) -> bool:
        """True if the Service has its own address, which forwards only the Service's ports."""
        return not (self.is_headless or self.external_name)

    @property
    def is_external(self) -> bool:
        """True if Kubernetes does not choose the Service's pods."""
        return text(self.manifest, "spec", "type") == "ExternalName" or not self.selector

    @property
    def external_name(self) -> str:
        """The host for which the Service is only another name, or ""."""
        return text(self.manifest, "spec", "externalName")

    @property
    def publishes_early(self) -> bool:
        """True if the names of pods resolve before the pods are ready."""
        return part(self.manifest, "spec").get("publishNotReadyAddresses") is True

    @property
    def ports(self) -> tuple[int, ...]:
        """The ports of the Service. There are none if one is unknown, such as `${PORT}`."""
        ports = tuple(number(port, "port") for port in parts(self.manifest, "spec", "ports"))
        return ports if all(ports) else ()

    def selects(self, workload: Workload) -> bool:
        """Return True if the workload's pods are behind the Service."""
        same = workload.namespace == self.namespace
        labels = workload.labels
        given = _POD_LABELS if workload.kind == "StatefulSet" else ()
        return same and all(
            labels.get(name) == value or name in given for name, value in self.selector.items()
        )


@dataclass(frozen=True)
class Backend:
    """The Service and the port to which an Ingress sends a `route`, such as `shop.example/api`."""

    route: str
    service: str
    port: int | str


class Ingress(Object):
    """An Ingress."""

    @property
    def class_name(self) -> str:
        """The name of the IngressClass, or ""."""
        return text(self.manifest, "spec", "ingressClassName")

    @property
    def has_address(self) -> bool:
        """True if a controller has reported where it serves the Ingress."""
        return bool(parts(self.manifest, "status", "loadBalancer", "ingress"))

    @property
    def backends(self) -> list[Backend]:
        """The backends that are Services."""
        routes = [
            (text(rule, "host") + (text(path, "path") or "/"), part(path, "backend", "service"))
            for rule in parts(self.manifest, "spec", "rules")
            for path in parts(rule, "http", "paths")
        ]
        routes.append(
            ("unmatched requests", part(self.manifest, "spec", "defaultBackend", "service"))
        )
        found = []
        for route, service in routes:
            port = text(service, "port", "name") or number(service, "port", "number")
            # With this port, AWS's controller takes the name for an action in an annotation.
            if service and port != "use-annotation":
                found.append(Backend(route, text(service, "name"), port))
        return found


class Release(Object):
    """A Kustomization or a HelmRelease of Flux. See https://fluxcd.io/flux/components/."""

    @property
    def depends_on(self) -> list[Reference]:
        """The releases that must be ready before Flux applies this one."""
        items = parts(self.manifest, "spec", "dependsOn")
        return [self._named(self.manifest, item) for item in items]

    @property
    def health_checks(self) -> list[Reference]:
        """The objects in `healthChecks`. With `wait: true`, Flux ignores this list."""
        return [self._named(item, item) for item in parts(self.manifest, "spec", "healthChecks")]

    def _named(self, typed: Json, item: Json) -> Reference:
        return Reference.of(typed, text(item, "namespace") or self.namespace, text(item, "name"))


class Stack:
    """The objects that run together in one cluster. Of two with the same name, the last counts.

    `name` tells the stacks of a repository apart, such as `clusters/staging`. `has_unseen_parts` is
    True if some of its manifests could not be read, such as a remote base.
    """

    def __init__(
        self, objects: Iterable[Object], name: str = "", *, has_unseen_parts: bool = False
    ) -> None:
        self.name = name
        self.objects = list({resource.reference: resource for resource in objects}.values())
        self.workloads = [resource for resource in self.objects if isinstance(resource, Workload)]
        self.releases = [resource for resource in self.objects if isinstance(resource, Release)]
        services = (resource for resource in self.objects if isinstance(resource, Service))
        self.services = {(service.namespace, service.name): service for service in services}
        self.namespaces = {resource.namespace for resource in self.objects}
        self.has_unseen_parts = has_unseen_parts
        self.cache: dict[object, Any] = {}
        self._named = {(o.kind.lower(), o.namespace, o.name): o for o in self.objects}
        self._with_label = defaultdict[tuple[str, str, str], list[Workload]](list)
        self._in_namespace = defaultdict[str, list[Workload]](list)
        for workload in self.workloads:
            self._in_namespace[workload.namespace].append(workload)
            for label, value in workload.labels.items():
                self._with_label[workload.namespace, label, str(value)].append(workload)

    def named(self, kind: str, namespace: str, name: str) -> Object | None:
        """Return an object by its name and its kind in lower case, or None."""
        return self._named.get((kind, namespace, name))

    def release(self, reference: Reference | None) -> Release | None:
        """Return the release that `dependsOn` or Flux's labels name, or None."""
        found = reference and self.named(reference.kind, reference.namespace, reference.name)
        return found if isinstance(found, Release) else None

    def candidates(self, namespace: str, selector: Mapping[str, object]) -> list[Workload]:
        """Return a few workloads of a namespace, among them all whose pods match a selector."""
        lists = (
            self._with_label.get((namespace, label, str(value)), [])
            for label, value in selector.items()
            if label not in _POD_LABELS
        )
        return min(lists, key=len, default=self._in_namespace[namespace])

    def behind(self, service: Service) -> list[Workload]:
        """Return the workloads whose pods are behind a Service."""
        if service.is_external:
            return []
        return list(filter(service.selects, self.candidates(service.namespace, service.selector)))

    def servers(self, service: Service) -> list[Workload]:
        """Return the workloads that serve a Service. Jobs and tests often only share the labels."""
        behind = self.behind(service)
        return [other for other in behind if other.kind not in ("CronJob", "Job", "Pod")] or behind

    @cached_property
    def services_of(self) -> Mapping[Workload, list[Service]]:
        """The Services of each workload that serves any."""
        index: dict[Workload, list[Service]] = {}
        for service in self.services.values():
            for workload in self.servers(service):
                index.setdefault(workload, []).append(service)
        return index


def once_per_stack(reader: Reader) -> Reader:
    """Cache a function whose last argument is a stack. Callers must not change its results.

    Arguments count by their identity, so they must be parts of the stack, not texts or numbers.
    """

    @wraps(reader)
    def cached(*arguments: object) -> object:
        # Containers are not hashable. The cache keeps the arguments, so their ids stay unique.
        cache, key = cast("Stack", arguments[-1]).cache, (reader, *map(id, arguments))
        if key not in cache:
            cache[key] = reader(*arguments), arguments
        return cache[key][0]

    return cast("Reader", cached)


def classified(manifest: Json, namespace: str = "", source: str = "") -> Object:
    """Return a workload, a Service, a release or another object."""
    kind = text(manifest, "kind")
    if kind in TEMPLATES:
        return Workload(manifest, namespace, source)
    if RELEASES.get(kind) == text(manifest, "apiVersion").partition("/")[0]:
        return Release(manifest, namespace, source)
    is_service = kind == "Service" and text(manifest, "apiVersion") == "v1"
    return (Service if is_service else Object)(manifest, namespace, source)


def as_selector(labels: Json) -> str:
    """Return labels as kubectl writes them: `app=shop,tier=web`."""
    return ",".join(f"{name}={value}" for name, value in labels.items())
