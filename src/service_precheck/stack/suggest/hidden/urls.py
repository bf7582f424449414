"""Check a hidden URL as a whole. The gate then honours the security settings in it.

It cannot add further ones as options, because these might replace stricter ones in the URL.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.needs.evidence import Evidence, Origin
from service_precheck.stack.model.needs.servers import Server
from service_precheck.stack.suggest.checks.check import Strength, TargetCheck
from service_precheck.stack.suggest.security.doubts import doubts
from service_precheck.stack.suggest.security.own_settings import own_settings
from service_precheck.stack.suggest.security.vocabulary import LIBPQ_PARAMETERS, SecuritySetting
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.stack.suggest.settings.files import mount_for

from .addresses import HiddenAddress, shared_reference

_FILE_PARAMETER = re.compile(r"[?&; ]\w+=(?:/|%2F)\w")


def url_obstacles(address: HiddenAddress) -> Iterator[str]:
    """Yield the reasons why a gate cannot use a URL just as the application does."""
    container = address.container
    if shared_reference(address.name, container) is None:
        yield f"the containers have different values for {address.name}"
    if _FILE_PARAMETER.search(container.reveal(address.name) or ""):
        yield "a secret URL names a file"
    client = _client(address)
    if _lacks_password(client):
        yield "the URL is secret, and its password in another variable"
    for setting in _further_settings(client):
        if not _can_copy(setting, client):
            yield f"the gate cannot apply {setting.variable} to a hidden URL"
    understood = [setting.variable for setting in own_settings(client)]
    understood += (name for name in client.neighbors.others if container.reveal(name) is None)
    yield from doubts(client, understood)


def url_check(address: HiddenAddress) -> TargetCheck:
    """Return the check for a URL without obstacles."""
    target, container = f"env({address.name})", address.container
    if address.store and address.store.has_pages:
        # The application may have its token in another variable.
        return TargetCheck(f"{target}#status=200-499", Strength.PROTOCOL, "", [address.variable])
    variables, mounts = [address.variable], []
    for setting in _further_settings(_client(address)):
        variables.append(container.declarations[setting.variable])
        if setting.is_path and (mount := mount_for(setting.value, container)):
            mounts.append(mount)
    return TargetCheck(target, Strength.DATABASE, "", variables, mounts)


def _client(address: HiddenAddress) -> ClientSettings:
    container = address.container
    scheme = address.scheme
    if address.store is None and address.category is Category.DATABASE:
        # Of all databases, this one has the most variables for security.
        scheme = "postgresql"
    edge = Edge(container.workload, "", None, Evidence(Origin.SECRET, container.name, address.name))
    return ClientSettings(edge, Server(address.category, scheme or address.category), container)


def _lacks_password(client: ClientSettings) -> bool:
    url = client.container.reveal(client.address_name)
    if url is None or "@" in url or client.rules.is_optional:
        return False
    return client.has_password


def _further_settings(client: ClientSettings) -> Iterator[SecuritySetting]:
    for setting in own_settings(client):
        if setting.variable != client.address_name and not setting.is_off:
            yield setting


def _can_copy(setting: SecuritySetting, client: ClientSettings) -> bool:
    """Return True if the gate reads a variable itself, and if it affects no other target."""
    container = client.container
    if setting.variable not in LIBPQ_PARAMETERS or not setting.is_understood:
        return False
    if client.server.scheme in client.neighbors.others.values():
        return False
    if setting.is_path and setting.value != "system":
        is_public = setting.variable in container.variables
        return is_public and mount_for(setting.value, container) is not None
    return True
