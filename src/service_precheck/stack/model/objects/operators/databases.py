"""The objects from which operators create databases."""

from __future__ import annotations

from service_precheck.stack.model.api.meta import Reference

from .custom import CustomResource


class CnpgCluster(CustomResource):
    """A Cluster of CloudNativePG. It names its products after itself."""

    SECRETS = ("-app", "-superuser", "-ca", "-server", "-replication")
    SERVICES = ("-rw", "-ro", "-r")

    @classmethod
    def may_produce(cls, product: Reference) -> bool:
        """Return True for a Secret or a Service with one of the usual endings."""
        if product.kind == "secret":
            return product.name.endswith(cls.SECRETS)
        return product.kind == "service" and product.name.endswith(cls.SERVICES)

    @property
    def products(self) -> list[Reference]:
        """Its Secrets and Services, except a login that the user must provide."""
        secrets = {self.name + ending for ending in self.SECRETS}
        secrets.discard(self._try_to_read(str, "spec", "superuserSecret", "name"))
        for method in ("initdb", "recovery", "pg_basebackup"):
            secrets.discard(self._try_to_read(str, "spec", "bootstrap", method, "secret", "name"))
        found = [Reference("", "secret", self.namespace, name) for name in sorted(secrets)]
        for ending in self.SERVICES:
            found.append(Reference("", "service", self.namespace, self.name + ending))
        return found

    @property
    def is_hibernated(self) -> bool:
        """True if somebody has stopped its pods. It still reports that it is ready and healthy."""
        return self.annotations.get("cnpg.io/hibernation") == "on"
