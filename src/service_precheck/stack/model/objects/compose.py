"""The services of Docker Compose."""

from __future__ import annotations

from functools import cached_property

from service_precheck.catalogue.lookup import STORES
from service_precheck.stack.model.api.compose import ComposeSpec

from .workload_kinds import Lifetime, WorkloadKind
from .workloads import Workload


class ComposeService(Workload):
    """A service of Compose: a workload with one container."""

    @cached_property
    def compose(self) -> ComposeSpec:
        """The settings for which a pod has no field."""
        return self._read(ComposeSpec, "compose")

    def _traits(self) -> WorkloadKind:
        lifetime = Lifetime.TASK if self.compose.is_task else Lifetime.ENDLESS
        return WorkloadKind("Service", "services", "compose", lifetime)

    @property
    def is_store(self) -> bool:
        """True if the service has the image or the usual port of a store."""
        if self.compose.has_store_image:
            return True
        return any(set(store.ports).intersection(self.compose.ports) for store in STORES)

    @property
    def network_owner(self) -> str:
        """The name of the service whose network interfaces it uses. This is usually its own."""
        kind, _, name = self.compose.network_mode.partition(":")
        return name if kind == "service" else self.name

    @property
    def has_variable_network(self) -> bool:
        """True if a variable chooses one of its networks. We never insert these values."""
        return any("$" in name for name in (self.compose.network_mode, *self.compose.networks))

    def inner_port(self, port: int | None) -> int | None:
        """Return the container's port behind a port that only the host has, or else None."""
        if port in self.compose.ports:
            return None
        return next(
            (item.target for item in self.compose.published if item.published == port), None
        )

    def runs_with(self, client: ComposeService) -> bool:
        """Return True if this service keeps running with each profile that starts a client."""
        if self.inactivity or self.compose.is_task:
            return False
        own, wanted = set(self.compose.profiles), set(client.compose.profiles)
        if not own:
            return True
        return bool(wanted) and wanted <= own
