"""Find the addresses of servers in the settings of a workload."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from service_precheck.kubernetes.objects import text

from .containers import variables
from .evidence import Evidence, Origin
from .mentions import Mentions
from .objects import Stack, Workload
from .waits import containers


@dataclass(frozen=True)
class Endpoint:
    """A server that a setting names.

    port: None if the settings do not give one.
    scheme: that of the URL, as written, or "".
    is_sure: False if the host may be another word, or if the workload may not use the setting.
    """

    host: str
    port: int | None
    evidence: Evidence
    scheme: str = ""
    is_sure: bool = True


def endpoints(workload: Workload, stack: Stack) -> Iterator[Endpoint]:
    """Yield the servers that a workload's variables, arguments and files name."""
    for container, _ in containers(workload):
        for name, value in variables(container, workload, stack).items():
            evidence = Evidence(Origin.VARIABLE, text(container, "name"), name)
            for target in Mentions(stack, workload).in_variables({name: value}):
                yield Endpoint(target.host, target.port, evidence)
