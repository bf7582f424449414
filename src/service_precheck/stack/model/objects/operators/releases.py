"""The objects with which Flux applies others. See https://fluxcd.io/flux/components/."""

from __future__ import annotations

import re
from functools import cached_property

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.flux import FluxStatus, ReleaseSpec, SourceSpec
from service_precheck.stack.model.api.meta import Reference

from .custom import CustomResource

_INVENTORY_ID = re.compile(r"([^_]*)_(.+)_(.*)_(.+)")


def source_reference(kind: str, namespace: str, name: str) -> Reference:
    """Return the reference to a source. Flux's own fields omit the API group."""
    return Reference("source.toolkit.fluxcd.io", kind.lower(), namespace, name)


class FluxObject(CustomResource):
    """A release or a source. Flux leaves it alone while it `is_suspended`."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.is_suspended = self._read(bool, "spec", "suspend")
        self.status = self._try_to_read(FluxStatus, "status")

    @property
    def is_observed(self) -> bool:
        """True if the condition Ready is about the latest spec."""
        ready = self.condition("Ready")
        observed = max(self.status.observed_generation, ready.observed_generation)
        return ready.is_present and observed in (0, self.metadata.generation)

    @property
    def is_ready(self) -> bool:
        """True if Flux reports success for the latest spec."""
        return self.is_observed and self.condition("Ready").is_true

    @property
    def last_result(self) -> str:
        """How a Kustomization's last attempt at the present revision has ended, or ""."""
        if not self.status.history:
            return ""
        last = self.status.history[0]
        if last.metadata.revision != self.status.last_attempted_revision:
            return ""
        return last.last_reconciled_status


class FluxSource(FluxObject):
    """A repository, a bucket or a chart."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(SourceSpec, "spec")


class Release(FluxObject):
    """A Kustomization or a HelmRelease."""

    tool = "Flux"

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(ReleaseSpec, "spec")

    @property
    def fetches_from(self) -> Reference | None:
        """The source that the spec names, or None."""
        written = self.spec.source_ref or self.spec.chart_ref or self.spec.chart.spec.source_ref
        if not written.name:
            return None
        return source_reference(written.kind, written.namespace or self.namespace, written.name)

    @cached_property
    def inventory(self) -> list[Reference]:
        """The objects that the release has applied."""
        found = []
        for entry in self.status.inventory.entries:
            if match := _INVENTORY_ID.fullmatch(entry.id):
                namespace, name, group, kind = match.groups()
                found.append(Reference(group, kind.lower(), namespace, name))
        return found

    @property
    def depends_on(self) -> list[Reference]:
        """The releases that must be ready before Flux applies this one."""
        return [
            self.reference._replace(namespace=first.namespace or self.namespace, name=first.name)
            for first in self.spec.depends_on
        ]

    @property
    def health_checks(self) -> list[Reference]:
        """The objects in `healthChecks`. Flux ignores this list if it `waits_for_all`."""
        return [check.seen_from(self.namespace) for check in self.spec.health_checks]

    @property
    def waits_for_all(self) -> bool:
        """True if the release is ready only after all of its objects."""
        if self.kind == "HelmRelease":
            return not self.spec.install.disable_wait
        return self.spec.wait
