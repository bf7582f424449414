"""Find the places that may contain a demand, although they do not clearly belong to a server."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.containers.secrets import revealed
from service_precheck.stack.model.objects.stack import once_per_instance
from service_precheck.stack.suggest.settings.client import ClientSettings

from .scope import may_concern, own_stem, variables_in_scope
from .vocabulary import SECURITY_WORD, demanding_names, may_be_on

# Variables with these names may contain several settings, as `JAVA_OPTS` does.
_BUNDLE = re.compile(
    r"(?i)opt(?:ion)?s|param|args|extra|propert|query|json|conn(?!ections|\w*(?:timeout|limit|age))|ur[li]|dsn"
)
# The drivers of databases read these paths on their own.
_DRIVER_FILES = re.compile(r"/\.postgresql|pg_service\.conf|my\.cnf")


def doubts(client: ClientSettings, understood: Sequence[str]) -> Iterator[str]:
    """Yield the reasons why a client may have demands besides those in some variables."""
    container = client.container
    for name, value in variables_in_scope(client):
        if name not in understood and _may_contain_demand(name, value, client):
            yield f"{name} may contain a security setting for this server"
    for entry in container.spec.env_from:
        source = entry.source
        if source is None or not may_concern(entry.prefix, client):
            continue
        if container.keys_of(source) is None:
            yield f"envFrom may add security settings from the {source.kind} {source.name}"
    for place, name in _in_command_and_files(container):
        if may_concern(name, client):
            yield f"{place} may contain a security setting for this server"


def _may_contain_demand(name: str, value: str | None, client: ClientSettings) -> bool:
    is_other_address = bool(client.neighbors.others.get(name))
    if is_other_address:
        return False
    is_loose_setting = SECURITY_WORD.search(name) and not own_stem(name, client)
    if is_loose_setting and may_concern(name, client):
        return may_be_on(name, value)
    if not _BUNDLE.search(name):
        return False
    if value is None:
        return may_concern(name, client)
    return any(may_concern(inner, client) for inner in demanding_names(value))


@once_per_instance
def _in_command_and_files(container: ResolvedContainer) -> list[tuple[str, str]]:
    """Return the place and the name of each security setting outside a container's variables."""
    found = []
    contents = {"the command": " ".join(container.spec.words), **container.mounted}
    for place, content in contents.items():
        is_pem = revealed(content).startswith("-----BEGIN")
        if not is_pem:
            found += [(place, name) for name in demanding_names(revealed(content))]
    for mount in container.spec.volume_mounts:
        if _DRIVER_FILES.search(mount.mount_path):
            found.append((mount.mount_path, "database"))
    return found
