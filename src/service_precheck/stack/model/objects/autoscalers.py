"""The objects that change the number of a workload's pods."""

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import ObjectReference

from .base import Object
from .operators.custom import CustomResource


class Autoscaler(Object):
    """An object that overrides the `replicas` of its `target`."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.target = self._read(ObjectReference, "spec", "scaleTargetRef")


class ScaledObject(Autoscaler, CustomResource):
    """The autoscaler of KEDA."""
