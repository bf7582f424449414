"""Recognize the Jobs that migrate a database, and the gates that wait for their result."""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from service_precheck.discovery.settings.names import Meaning, key_named
from service_precheck.stack.model.api.sources import Source
from service_precheck.stack.model.containers.commands import commands_run
from service_precheck.stack.model.containers.gates import gate, is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_containers
from service_precheck.stack.model.names.hosts import service_at
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import Node, skippable_leaves
from service_precheck.targets.options.schema import COLUMN, MIGRATION, MIGRATION_DIR
from service_precheck.targets.target import Target

from .edges import address_edges
from .waits import ContainerWait, required_targets

_MIGRATES = re.compile(r"migrat|flyway|liquibase|alembic|db[-_: ](prepare|sync|upgrade)")
_SCHEMA_OPTIONS = (COLUMN, MIGRATION, MIGRATION_DIR)
_SQL_URL = re.compile(
    r"(?:postgres|mysql|mariadb)[\w+]{0,20}://(?:[^\s/]*@)?(?P<host>[\w.-]+)(?::\d+)?/(?P<name>[\w-]+)"
)


@dataclass(frozen=True)
class _Database:
    """The database of a gate. `source` is the key of a Secret with its URL."""

    host: str = ""
    name: str = ""
    source: Source | None = None


def is_migration(workload: Workload) -> bool:
    """Return True for a Job whose name, image or command suggests a migration."""
    if workload.lifetime is not Lifetime.TASK:
        return False
    words = [workload.name]
    for container in workload.pod.containers:
        # A gate only waits for a migration.
        if not is_gate(container):
            words += (container.image_name, *container.words)
    return bool(_MIGRATES.search(" ".join(words)))


def waits_for_schema(node: Node) -> bool:
    """Return True for a target that only a migration can make ready."""
    return isinstance(node, Target) and any(map(node.has, _SCHEMA_OPTIONS))


def awaited_migrations(
    client: Workload, stack: Stack, runs: Callable[[Workload], bool]
) -> Iterator[tuple[ContainerWait, list[Workload]]]:
    """Yield each unlimited wait for a schema that a Job migrates, with all that may migrate it.

    That Job is the first in the list. Only the workloads for which `runs` returns True count.
    """
    for wait, database in _schema_waits(client, stack):
        jobs: list[Workload] = []
        others: list[Workload] = []
        for workload in filter(runs, _possible_migrators(stack)):
            if _uses(workload, database, client, stack):
                (jobs if is_migration(workload) else others).append(workload)
            elif _may_migrate_for(workload, database, client, stack):
                others.append(workload)
        if jobs:
            yield wait, jobs + others


def _schema_waits(client: Workload, stack: Stack) -> Iterator[tuple[ContainerWait, _Database]]:
    for wait, target in required_targets(client, stack):
        if _blocks_until_migrated(target, wait.node):
            yield replace(wait, node=target), _Database(target.host, target.path.strip("/"))
    for container in resolved_containers(client, stack):
        if not is_gate(container.spec):
            continue
        for variable, target in gate(container).hidden_urls:
            if _blocks_until_migrated(target, target):
                wait = ContainerWait(target, container.where, container.name, is_gate=True)
                yield wait, _database_in(variable, container)


def _blocks_until_migrated(target: Target, group: Node) -> bool:
    if target[OPTIONAL] or group[OPTIONAL]:
        return False
    return waits_for_schema(target) and target not in skippable_leaves(group)


def _database_in(variable: str, container: ResolvedContainer) -> _Database:
    source = _source_of(variable, container)
    if url := _SQL_URL.search(container.reveal(variable) or ""):
        return _Database(url["host"], url["name"], source)
    return _Database(source=source)


def _source_of(variable: str, container: ResolvedContainer) -> Source | None:
    """Return the key that provides a variable, even through `envFrom` of an unknown Secret."""
    if variable in container.declarations:
        return container.declarations[variable].source
    match container.spec.env_from:
        case [entry] if entry.source:
            return replace(entry.source, key=variable.removeprefix(entry.prefix))
    return None


@once_per_stack
def _possible_migrators(stack: Stack) -> list[Workload]:
    """Return all Jobs, and the other workloads that seem to migrate when they start."""
    return [
        workload
        for workload in stack.workloads
        if workload.lifetime is Lifetime.TASK or _has_migration_command(workload, stack)
    ]


def _has_migration_command(workload: Workload, stack: Stack) -> bool:
    for container in resolved_containers(workload, stack):
        commands = commands_run(container)
        # `cp` only provides the files for `#migration-dir=`.
        if is_gate(container.spec) or any(command.program == "cp" for command in commands):
            continue
        if _MIGRATES.search(
            " ".join((container.name, container.spec.image, *container.spec.words))
        ):
            return True
    return False


def _uses(workload: Workload, database: _Database, client: Workload, stack: Stack) -> bool:
    """Return True if a workload gets the client's Secret with the URL, or names the database."""
    names = _database_names(workload, stack)
    if names and database.name not in names:
        return False
    if (url := database.source) and workload.namespace == client.namespace:
        keys = {source.key for source in workload.sources if source.name == url.name}
        if keys & {"", url.key}:
            return True
    server = service_at(database.host, client.namespace, stack) or database.host
    return any(server == (edge.service or edge.address) for edge in address_edges(workload, stack))


def _may_migrate_for(
    workload: Workload, database: _Database, client: Workload, stack: Stack
) -> bool:
    """Return True for a migration in the client's application whose database we cannot tell."""
    if (workload.namespace, workload.applied_by) != (client.namespace, client.applied_by):
        return False
    if not is_migration(workload) and not _has_migration_command(workload, stack):
        return False
    names = _database_names(workload, stack)
    return not names or not database.name or database.name in names


@once_per_stack
def _database_names(workload: Workload, stack: Stack) -> set[str]:
    """Return the databases in URLs, and in variables such as `DB_NAME`. Never show them."""
    names: set[str] = set()
    for container in resolved_containers(workload, stack):
        if is_gate(container.spec):
            continue
        values = {name: container.reveal(name) or "" for name in container.environment}
        for name, value in values.items():
            if key_named(name).meaning is Meaning.DATABASE_NAME:
                names.add(value)
        for text in (*container.texts, *values.values()):
            names.update(url["name"] for url in _SQL_URL.finditer(text))
    return names - {""}
