"""Find services in the catalogue."""

import re

from .rows import KnownService, Substitute
from .services import SERVICES

BACKING_SERVICES = tuple(service for service in SERVICES if service.category.is_backing_service)
_BY_WORD = {word: service for service in SERVICES for word in service.words}


def service_named(word: str) -> KnownService | None:
    """Return the service for a scheme, an alias or a product in lower case, or None."""
    return _BY_WORD.get(word)


def default_port(scheme: str) -> int | None:
    """Return the port of a URL that has none, or None if it is unknown."""
    service = service_named(scheme)
    if service is None:
        return None
    tls = service.tls
    if tls and tls.port and scheme in (tls.name, *tls.aliases):
        return tls.port
    return service.default_port


def scheme_over_tls(scheme: str) -> str:
    """Return `rediss` for `redis`, or else the same scheme if its service has no second one."""
    service = service_named(scheme)
    return service.tls.name if service and service.tls else scheme


def tls_schemes() -> list[str]:
    """Return the schemes of services over TLS, with their aliases."""
    names = []
    for service in SERVICES:
        if service.tls:
            names += [service.tls.name, *service.tls.aliases]
    return names


def substitute_for(scheme: str) -> Substitute | None:
    """Return the substitute for a scheme without a probe, or None if there is none."""
    for service in SERVICES:
        for substitute in service.substitutes:
            if substitute.scheme == scheme:
                return substitute
    return None


def same_protocol(scheme: str) -> tuple[str, str] | None:
    """Return our scheme for the server of a URL like `cockroachdb://`, and any option for it.

    Return None if we have no probe for that server.
    """
    words = re.split("[-+_:]", scheme)
    if "cockroachdb" in words or "cockroach" in words:
        return "postgresql", ""
    for service in filter(None, map(service_named, words)):
        if service.probe and service.category.is_backing_service:
            has_tls = not {*tls_schemes(), "ssl", "tls"}.isdisjoint(words)
            ours = scheme_over_tls(service.name) if has_tls else service.name
            return ours, "#sentinel=NAME" if "sentinel" in words else ""
    return None
