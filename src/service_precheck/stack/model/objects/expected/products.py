"""Add the objects that operators will create."""

from __future__ import annotations

from collections.abc import Iterable

from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.backing_services import BackingServiceResource
from service_precheck.stack.model.objects.stack import Stack

from .secrets import expected_secrets
from .servers import expected_servers


def with_expected(objects: Iterable[Object]) -> list[Object]:
    """Return objects from files, followed by the expected ones. Earlier expectations are dropped.

    Never use this for the objects of a cluster. There, an absent object is missing.
    """
    found = [resource for resource in objects if not resource.expected_from]
    written = Stack(found)
    for owner in written.all(BackingServiceResource):
        found += [item for item in expected_servers(owner) if not written.get(item.reference)]
    return [*found, *expected_secrets(written)]
