"""The objects from which operators create Secrets."""

from service_precheck.stack.model.api.conversion import Fields
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Reference

from .custom import CustomResource


class _StoreRef(Fields, frozen=True):
    kind: str = "SecretStore"
    name: str = ""


class _IssuerRef(Fields, frozen=True):
    group: str = "cert-manager.io"
    kind: str = "Issuer"
    name: str = ""


class SecretProducer(CustomResource):
    """An object for the Secret `secret_name`.

    provider: the issuer or the store from which it gets the content. The reference has this
        object's namespace, even if the provider belongs to the whole cluster.
    """

    secret_name: str
    provider: Reference | None = None

    def _set_provider(self, group: str, kind: str, name: str) -> None:
        if group and kind and name:
            self.provider = Reference(group, kind.lower(), self.namespace, name)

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
        issuer = self._read(_IssuerRef, "spec", "issuerRef")
        self._set_provider(issuer.group, issuer.kind, issuer.name)


class SealedSecret(SecretProducer):
    """A SealedSecret."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.secret_name = self.name


class ExternalSecret(SecretProducer):
    """An ExternalSecret."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.secret_name = self._read(str, "spec", "target", "name") or self.name
        self._policy = self._read(str, "spec", "target", "creationPolicy")
        store = self._read(_StoreRef, "spec", "secretStoreRef")
        self._set_provider(self.reference.group, store.kind, store.name)

    @property
    def products(self) -> list[Reference]:
        """The Secret, unless somebody else must create it before this object can add its keys."""
        if self._policy == "None" or self.condition("Ready").reason == "SecretMissing":
            return []
        return super().products
