"""The storage that pods request."""

from __future__ import annotations

from service_precheck.stack.model.api.documents import Document

from .base import Object


class Claim(Object):
    """A PersistentVolumeClaim. It `is_bound` once it has a volume."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.is_bound = self._read(str, "status", "phase") == "Bound"
