"""Services, Ingresses and NetworkPolicies, as in Kubernetes's API reference."""

import msgspec

from .conversion import Fields
from .meta import Labels, LabelSelector


class ServicePort(Fields, frozen=True):
    """A port of a Service. Its number is 0 if it is unknown, such as `${PORT}`."""

    port: int = 0
    name: str = ""
    target_port: int | str = 0
    protocol: str = "TCP"
    app_protocol: str = ""


class ServiceSpec(Fields, frozen=True):
    """The spec of a Service."""

    type: str = "ClusterIP"
    selector: Labels = {}
    ports: tuple[ServicePort, ...] = ()
    cluster_ip: str = msgspec.field(name="clusterIP", default="")
    cluster_ips: tuple[str, ...] = msgspec.field(name="clusterIPs", default=())
    external_ips: tuple[str, ...] = msgspec.field(name="externalIPs", default=())
    external_name: str = ""
    publish_not_ready_addresses: bool = False
    internal_traffic_policy: str = "Cluster"


class LoadBalancerStatus(Fields, frozen=True):
    """The addresses at which a controller serves a Service or an Ingress."""

    ingress: tuple[Fields, ...] = ()


class BackendPort(Fields, frozen=True):
    """A Service's port, by its name or its number."""

    name: str = ""
    number: int = 0


class BackendService(Fields, frozen=True):
    """The Service behind a path of an Ingress."""

    name: str = ""
    port: BackendPort = BackendPort()


class IngressBackend(Fields, frozen=True):
    """What is behind a path of an Ingress."""

    service: BackendService | None = None


class IngressPath(Fields, frozen=True):
    """A path of an Ingress."""

    path: str = "/"
    backend: IngressBackend = IngressBackend()


class IngressPaths(Fields, frozen=True):
    """The paths of one host."""

    paths: tuple[IngressPath, ...] = ()


class IngressRule(Fields, frozen=True):
    """A host of an Ingress."""

    host: str = ""
    http: IngressPaths = IngressPaths()


class IngressTls(Fields, frozen=True):
    """The certificate for some hosts of an Ingress."""

    secret_name: str = ""


class IngressSpec(Fields, frozen=True):
    """The spec of an Ingress."""

    ingress_class_name: str = ""
    default_backend: IngressBackend = IngressBackend()
    rules: tuple[IngressRule, ...] = ()
    tls: tuple[IngressTls, ...] = ()


class PolicyPort(Fields, frozen=True):
    """A port or a range of ports. Without a `port`, it means all ports of the protocol."""

    port: int | str | None = None
    end_port: int = 0
    protocol: str = "TCP"


class PolicyPeer(Fields, frozen=True):
    """The other end of an allowed connection. By default, it is in the policy's namespace."""

    pod_selector: LabelSelector = LabelSelector()
    namespace_selector: LabelSelector | None = None
    ip_block: Fields | None = None


class PolicyRule(Fields, frozen=True):
    """Allowed connections. An empty list allows all ports or all peers."""

    ports: tuple[PolicyPort, ...] = ()
    clients: tuple[PolicyPeer, ...] = msgspec.field(name="from", default=())
    servers: tuple[PolicyPeer, ...] = msgspec.field(name="to", default=())


class PolicySpec(Fields, frozen=True):
    """The spec of a NetworkPolicy."""

    pod_selector: LabelSelector = LabelSelector()
    policy_types: tuple[str, ...] = ()
    ingress: tuple[PolicyRule, ...] = ()
    egress: tuple[PolicyRule, ...] = ()
