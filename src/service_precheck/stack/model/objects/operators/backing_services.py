"""The objects whose kinds are in the table of operators."""

from __future__ import annotations

import msgspec

from service_precheck.kubernetes.kinds import split_kind
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.operators.products import Products
from service_precheck.stack.model.operators.table import OPERATOR_KINDS

from .custom import CustomResource


class BackingServiceResource(CustomResource):
    """An object from which an operator `creates` a server, or the Secret for one of its users."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        known = OPERATOR_KINDS[self.reference.full_kind]
        self.scheme = known.scheme
        self._kind_names = (known.kind.lower(), known.plural)
        meta = msgspec.structs.replace(self.metadata, name=self.name, namespace=self.namespace)
        # Another version of the operator may give a field another type, so that is not an error.
        spec = self._try_to_read(known.spec, "spec")
        self.creates = known.products(meta, spec) if self.name else Products()

    def is_of_kind(self, word: str) -> bool:
        """Return True if a word such as `clusters.postgresql.cnpg.io` names the object's kind."""
        name, _, group = split_kind(word.lower())
        return name in self._kind_names and group == self.reference.group

    @property
    def products(self) -> list[Reference]:
        """Its Secrets and Services."""
        names = [("secret", secret.name) for secret in self.creates.secrets]
        names += [("service", service.name) for service in self.creates.services]
        return [Reference("", kind, self.namespace, name) for kind, name in names]
