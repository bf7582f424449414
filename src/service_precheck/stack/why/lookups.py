"""Find out whether the name of a Service leads a pod to another address, or to none."""

from __future__ import annotations

import re
from typing import NamedTuple

from service_precheck.core.causes import Cause
from service_precheck.kubernetes.objects import part, text
from service_precheck.net.addresses import is_address
from service_precheck.stack.model.objects import Service
from service_precheck.targets.target import Target

from .answer import listed
from .pods import Pod

NO_DNS = (Cause.RESOLVER_FAILURE, Cause.RESOLVER_TIMEOUT)
# With these causes, the name has not resolved.
NO_NAME = (Cause.NAME_NOT_FOUND, Cause.NO_ADDRESSES, Cause.AMBIGUOUS_NAME, Cause.WILDCARD, *NO_DNS)


class Difference(NamedTuple):
    """How a pod's lookup misses a Service, and the change that removes it.

    The pod is the subject of `how`.

    `has_address` is True if the lookup returns another address, and False if it fails.
    """

    how: str
    remedy: str
    has_address: bool = False


def difference(
    pod: Pod, target: Target, service: Service, cause: str, words: str
) -> Difference | None:
    """Return how a pod's lookup of a target misses its Service, or None.

    `cause` and `words` come from the gate's line. They are empty for another program.
    """
    host, policy = target.host, text(pod.pod, "dnsPolicy")
    if is_address(host):
        return None
    if host in pod.aliases:
        how = f"maps {host} to {pod.aliases[host]} in its hostAliases"
        return Difference(how, "correct hostAliases", has_address=True)
    on_host = pod.pod.get("hostNetwork")
    setting, remedy = "", "correct the DNS settings"
    use_cluster = f"set dnsPolicy: ClusterFirst{'WithHostNet' if on_host else ''}"
    if policy == "Default":
        setting, remedy = "dnsPolicy: Default", use_cluster
    elif policy == "None" and cause:
        setting, remedy = (
            f"dnsPolicy: None{_name_servers(pod)}",
            f"{use_cluster}, or check the nameservers and searches of dnsConfig",
        )
    elif on_host and policy in ("", "ClusterFirst"):
        setting, remedy = "hostNetwork without dnsPolicy: ClusterFirstWithHostNet", use_cluster
    elif part(pod.pod, "dnsConfig") and cause not in ("", *NO_DNS):
        # With this alone, the pod still asks the cluster's DNS server first.
        setting = "its own dnsConfig"
    if address := _other_address(target, service, words):
        how = f"resolves {host} to {address}{setting and f' and has {setting}'}"
        return Difference(how, remedy, has_address=True)
    if policy == "Default":
        setting += f", so it uses the node's DNS, which normally cannot resolve {host}"
    elif policy == "None" and setting:
        setting += f", and cannot resolve {host}"
    return Difference(f"has {setting}", remedy) if setting and cause in ("", *NO_NAME) else None


def _name_servers(pod: Pod) -> str:
    """Return the words that name the servers in a pod's dnsConfig, or "" if it has none."""
    servers = part(pod.pod, "dnsConfig").get("nameservers")
    if not isinstance(servers, list) or not servers:
        return ""
    return f" with the name server{'s' * (len(servers) > 1)} {listed(servers)}"


def _other_address(target: Target, service: Service, words: str) -> str:
    """Return the address in a gate's line if the Service does not have it, or ""."""
    found = re.search(rf": \[?([\da-f.:]+)\]?:{target.port} ", words)
    own = part(service.manifest, "spec").get("clusterIPs")
    # The addresses of a headless Service change with its pods, so a line may show an old one.
    if not found or service.is_headless or not isinstance(own, list):
        return ""
    return found[1] if is_address(found[1]) and found[1] not in own else ""
