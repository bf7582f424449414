"""Find the settings of a pod that keep it from resolving the name of a Service.

See "Pod's DNS Policy" and "Adding entries to Pod /etc/hosts" in the Kubernetes documentation.
"""

from dataclasses import dataclass
from enum import Enum, auto

from service_precheck.net.addresses import is_address
from service_precheck.stack.model.names.hosts import service_at
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload


class DnsBypass(Enum):
    """Why a pod may not ask the cluster's DNS server."""

    # `dnsPolicy: Default` uses the node's servers.
    NODE_SERVERS = auto()
    # `dnsPolicy: None` uses the servers in `dnsConfig`, which may include the cluster's.
    OWN_SERVERS = auto()
    # With `hostNetwork`, `ClusterFirst` means `Default`.
    HOST_NETWORK = auto()


def dns_bypass(client: Workload) -> DnsBypass | None:
    """Return why a pod may not ask the cluster's DNS server, or None if it does."""
    match client.pod.dns_policy:
        case "Default":
            return DnsBypass.NODE_SERVERS
        case "None":
            return DnsBypass.OWN_SERVERS
        case "ClusterFirst" if client.pod.host_network:
            return DnsBypass.HOST_NETWORK
        case _:
            return None


def cluster_dns_policy(client: Workload) -> str:
    """Return the `dnsPolicy` with which a pod would ask the cluster's DNS server."""
    if client.pod.host_network:
        return "ClusterFirstWithHostNet"
    return "ClusterFirst"


@dataclass(frozen=True)
class AliasedHost:
    """An entry of `hostAliases`.

    hides: the Service that the name would mean without it. This is None if the address belongs to
        a Service, because the alias is then only another way to reach that one.
    """

    address: str
    hides: Service | None


def host_alias(client: Workload, host: str, stack: Stack) -> AliasedHost | None:
    """Return a pod's alias for a host name, or None."""
    address = client.aliases.get(host)
    if address is None:
        return None
    if service_at(address, client.namespace, stack):
        return AliasedHost(address, None)
    return AliasedHost(address, service_at(host, client.namespace, stack))


def hidden_by_alias(client: Workload, host: str, stack: Stack) -> Service | None:
    """Return the Service that a host would mean if `hostAliases` did not lead elsewhere."""
    alias = host_alias(client, host, stack)
    return alias.hides if alias else None


def is_foreign_address(ip: str, service: Service) -> bool:
    """Return True for an IP address that the name of a Service cannot have resolved to."""
    own = service.spec.cluster_ips
    # The addresses of a headless Service change with its pods.
    if service.is_headless or not own:
        return False
    return is_address(ip) and ip not in own
