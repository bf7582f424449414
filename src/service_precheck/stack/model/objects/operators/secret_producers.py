"""The objects from which operators create Secrets."""

from __future__ import annotations

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.api.secret_operators import (
    ExternalSecretSpec,
    IssuerRef,
    SealedSecretSpec,
)

from .custom import CustomResource


class SecretProducer(CustomResource):
    """An object for the Secret `secret_name`. `keys` has all of its keys, or None if unknown.

    provider: the issuer or the store from which it gets the content. The reference has this
        object's namespace, even if the provider belongs to the whole cluster.
    """

    secret_name: str
    keys: list[str] | None = None
    provider: Reference | None = None

    def _set_provider(self, group: str, kind: str, name: str) -> None:
        if group and kind and name:
            self.provider = Reference(group, kind.lower(), self.namespace, name)

    @classmethod
    def may_produce(cls, product: Reference) -> bool:
        """Return True for any Secret."""
        return product.kind == "secret"

    @property
    def has_clear_status(self) -> bool:
        """True if a condition shows whether it is ready."""
        return bool(self.conditions) and super().has_clear_status

    @property
    def products(self) -> list[Reference]:
        """The Secret."""
        return [Reference("", "secret", self.namespace, self.secret_name)]


class Certificate(SecretProducer):
    """A Certificate of cert-manager."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.secret_name = self._read(str, "spec", "secretName")
        issuer = self._read(IssuerRef, "spec", "issuerRef")
        self._set_provider(issuer.group, issuer.kind, issuer.name)


class SealedSecret(SecretProducer):
    """A SealedSecret."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        spec = self._read(SealedSecretSpec, "spec")
        self.secret_name = self.name
        self.keys = [*spec.encrypted_data, *spec.template.data]


class ExternalSecret(SecretProducer):
    """An ExternalSecret."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        spec = self._read(ExternalSecretSpec, "spec")
        self.secret_name = spec.target.name or self.name
        self.keys = _external_keys(spec)
        self._policy = spec.target.creation_policy
        store = spec.secret_store_ref
        self._set_provider(self.reference.group, store.kind, store.name)

    @property
    def products(self) -> list[Reference]:
        """The Secret, unless somebody else must create it before this object can add its keys."""
        if self._policy == "None" or self.condition("Ready").reason == "SecretMissing":
            return []
        return super().products


def _external_keys(spec: ExternalSecretSpec) -> list[str] | None:
    template = spec.target.template
    if template.template_from or spec.target.creation_policy == "Merge":
        return None
    if template.data and template.merge_policy != "Merge":
        return list(template.data)
    if spec.data_from or not spec.data:
        return None
    return [*template.data, *(key.secret_key for key in spec.data)]
