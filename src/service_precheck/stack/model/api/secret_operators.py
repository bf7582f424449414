"""The objects from which operators create Secrets.

See the API references of cert-manager, the External Secrets Operator and Sealed Secrets.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .conversion import Fields


class SecretTemplate(Fields, frozen=True):
    """The keys that an operator builds from others. Their values do not matter here."""

    data: Mapping[str, Any] = {}
    merge_policy: str = "Replace"
    template_from: tuple[Fields, ...] = ()


class SecretTarget(Fields, frozen=True):
    """The Secret of an ExternalSecret."""

    name: str = ""
    creation_policy: str = "Owner"
    template: SecretTemplate = SecretTemplate()


class ExternalKey(Fields, frozen=True):
    """A key whose value comes from a store."""

    secret_key: str = ""


class StoreRef(Fields, frozen=True):
    """The store of an ExternalSecret."""

    kind: str = "SecretStore"
    name: str = ""


class IssuerRef(Fields, frozen=True):
    """The issuer of a Certificate."""

    group: str = "cert-manager.io"
    kind: str = "Issuer"
    name: str = ""


class ExternalSecretSpec(Fields, frozen=True):
    """The spec of an ExternalSecret."""

    secret_store_ref: StoreRef = StoreRef()
    target: SecretTarget = SecretTarget()
    data: tuple[ExternalKey, ...] = ()
    data_from: tuple[Fields, ...] = ()


class SealedSecretSpec(Fields, frozen=True):
    """The spec of a SealedSecret."""

    encrypted_data: Mapping[str, Any] = {}
    template: SecretTemplate = SecretTemplate()
