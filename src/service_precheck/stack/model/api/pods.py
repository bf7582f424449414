"""A pod and its template. See "Pod" in Kubernetes's API reference."""

import msgspec

from .containers import Container, ContainerStatus
from .conversion import Fields, Timestamp
from .meta import Labels, Named, ObjectMeta, ObjectReference
from .sources import Volume


class HostAlias(Fields, frozen=True):
    """A line that the pod adds to `/etc/hosts`."""

    ip: str = ""
    hostnames: tuple[str, ...] = ()


class ReadinessGate(Fields, frozen=True):
    """A further condition without which a pod is not ready."""

    condition_type: str = ""


class AntiAffinity(Fields, frozen=True):
    """The rules that keep a pod away from others."""

    required_during_scheduling_ignored_during_execution: tuple[Fields, ...] = ()


class Affinity(Fields, frozen=True):
    """The rules for the choice of a node."""

    pod_anti_affinity: AntiAffinity = AntiAffinity()


class PodSpec(Fields, frozen=True):
    """The spec of a pod."""

    init_containers: tuple[Container, ...] = ()
    containers: tuple[Container, ...] = ()
    volumes: tuple[Volume, ...] = ()
    image_pull_secrets: tuple[ObjectReference, ...] = ()
    restart_policy: str = "Always"
    readiness_gates: tuple[ReadinessGate, ...] = ()

    service_account_name: str = ""
    service_account: str = ""
    automount_service_account_token: bool = True

    hostname: str = ""
    subdomain: str = ""
    host_aliases: tuple[HostAlias, ...] = ()
    host_network: bool = False
    dns_policy: str = "ClusterFirst"
    enable_service_links: bool = True

    os: Named = Named()
    node_name: str = ""
    node_selector: Labels = {}
    affinity: Affinity = Affinity()
    scheduler_name: str = ""
    scheduling_gates: tuple[Named, ...] = ()

    @property
    def needs_windows(self) -> bool:
        """True if the pod runs only on Windows nodes."""
        return (self.os.name or self.node_selector.get("kubernetes.io/os")) == "windows"

    def volume(self, name: str) -> Volume:
        """Return the volume with a name, or an empty one."""
        for volume in self.volumes:
            if volume.name == name:
                return volume
        return Volume()


class PodTemplate(Fields, frozen=True):
    """The metadata and the spec of a workload's pods."""

    metadata: ObjectMeta = ObjectMeta()
    spec: PodSpec = PodSpec()


class PodStatus(Fields, frozen=True):
    """The status of a pod. It has a `reason` if Kubernetes has stopped it."""

    phase: str = ""
    reason: str = ""
    message: str = ""
    pod_ip: str = msgspec.field(name="podIP", default="")
    start_time: Timestamp = Timestamp()
    init_container_statuses: tuple[ContainerStatus, ...] = ()
    container_statuses: tuple[ContainerStatus, ...] = ()
