"""The objects that restrict the resources of a namespace's pods."""

from __future__ import annotations

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.limits import LimitRangeItem, ResourceQuotaSpec

from .base import Object


class LimitRange(Object):
    """The defaults and bounds for each container or pod."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.limits = self._read(tuple[LimitRangeItem, ...], "spec", "limits")


class ResourceQuota(Object):
    """The totals of a namespace. Each container must state the CPU and memory that they count."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(ResourceQuotaSpec, "spec")
