"""The settings of a monitor. Processes with the same settings share their results."""

import os
from collections.abc import Mapping
from dataclasses import dataclass

from service_precheck.net.addresses import host_port
from service_precheck.targets.groups import Group, leaves
from service_precheck.targets.values import VARIABLE

from .calls import REQUESTS, CallLimits

DEFAULT_LIMITS = CallLimits()
# The key in `limits` for the application's own requests and tasks.
REQUESTS_KEY = "requests"


@dataclass(frozen=True)
class Site:
    """The address of the endpoints. `app` contains the target for the application's own port."""

    port: int
    host: str = ""
    app: Group | None = None

    def __str__(self) -> str:
        return host_port(self.host, self.port) if self.host else f"port {self.port}"


@dataclass
class MonitorSettings:
    """The targets, the seconds between two probes, the application's checks, and the endpoints.

    `limits` applies to all dependencies, or contains the limits of some, by name.
    """

    targets: Group
    every: float
    checks: Group | None = None
    site: Site | None = None
    limits: CallLimits | Mapping[str, CallLimits] = DEFAULT_LIMITS

    @property
    def app(self) -> Group | None:
        """The target for the application's own port, if there is one."""
        return None if self.site is None else self.site.app

    def names(self) -> list[str]:
        """Return the names of all dependencies."""
        groups = (self.targets, self.checks, self.app)
        return [member.name for group in groups if group is not None for member in group.members]

    def check_names(self) -> list[str]:
        """Return the names of the application's checks."""
        return [] if self.checks is None else [check.name for check in self.checks.members]

    def limits_of(self, name: str) -> CallLimits:
        """Return the limits for the calls to a dependency, or for REQUESTS."""
        if isinstance(self.limits, CallLimits):
            return DEFAULT_LIMITS if name == REQUESTS else self.limits
        return self.limits.get(REQUESTS_KEY if name == REQUESTS else name, DEFAULT_LIMITS)

    def public_key(self) -> str:
        """Return a text that identifies the settings, except for site, limits and secrets."""
        return f"{float(self.every)} {self.targets} {self.checks}"

    def secret_key(self) -> str:
        """Return a text with the secrets in the targets, and in the variables that they name."""
        parts = []
        for target in leaves(self.targets):
            parts.append(target.spelled())
            for name, value in target.given:
                option = target.scheme.option(name)
                if option is not None and option.kind is VARIABLE:
                    parts.append(os.environ.get(str(value), ""))
        return "\0".join(parts)
