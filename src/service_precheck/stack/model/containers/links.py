"""The variables that Kubernetes sets for each Service. See "Environment variables" in "Service"."""

from __future__ import annotations

import re
from dataclasses import dataclass

from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload

# The variables that match `url` contain `tcp://IP:PORT`.
_LINK = re.compile(
    r"(?P<service>[A-Z\d_]{1,63}?)_(?:SERVICE_(?:HOST|PORT(?:_\w+)?)"
    r"|PORT_\d+_(?:TCP|UDP|SCTP)_(?:ADDR|PORT|PROTO)|(?P<url>PORT(?:_\d+_(?:TCP|UDP|SCTP))?))"
)
_LINK_USE = re.compile(r"\b(?P<service>[A-Z\d_]+)_SERVICE_(?:HOST|PORT)\b")


@dataclass(frozen=True)
class ServiceLink:
    """A variable for a Service. If it `is_url`, it contains `tcp://IP:PORT`."""

    service: str
    is_url: bool


def link_named(variable: str) -> ServiceLink | None:
    """Return the link that would have a variable's name, or None."""
    match = _LINK.fullmatch(variable)
    if not match:
        return None
    return ServiceLink(_service_in(match), is_url=bool(match["url"]))


def _service_in(match: re.Match[str]) -> str:
    return match["service"].lower().replace("_", "-")


def may_link(name: str, workload: Workload, stack: Stack) -> bool:
    """Return True if a workload may get the variables of a Service, even an unknown one."""
    if name == "kubernetes":
        return True
    if not workload.pod.enable_service_links:
        return False
    service = stack.services.get((workload.namespace, name))
    return service is None or service.has_cluster_ip


def links_in(content: str, workload: Workload, stack: Stack) -> dict[str, str]:
    """Return the hosts and ports that a text uses. The Service's name replaces its address."""
    if "_SERVICE_" not in content:
        return {}
    values = {}
    for use in _LINK_USE.finditer(content):
        service = stack.services.get((workload.namespace, _service_in(use)))
        if service is None or not service.ports or not may_link(service.name, workload, stack):
            continue
        values[use[0]] = service.name if use[0].endswith("HOST") else str(service.ports[0])
    return values
