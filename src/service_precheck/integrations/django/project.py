"""Combines the project's backends with the setting PRECHECK."""

import os
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

from django.conf import settings
from django.db import connections

from service_precheck.connections.connection import Connection
from service_precheck.connections.hosts import LOCALHOST
from service_precheck.core.errors import UsageError, invalid
from service_precheck.core.file_settings import NO_FILES, FileSettings
from service_precheck.monitor.calls import CallLimits
from service_precheck.monitor.checks import Checks
from service_precheck.monitor.settings import REQUESTS_KEY
from service_precheck.reading import parse_all, with_files
from service_precheck.targets.building.single import group_of
from service_precheck.targets.building.tree import Builder
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.common_options import COMMON, NAME
from service_precheck.targets.groups import Group, GroupKind, Node
from service_precheck.targets.lines import TARGETS_VARIABLE, lines
from service_precheck.targets.masking import mask
from service_precheck.targets.option import Given

from .databases import check_connection, database_connection
from .services import Unsupported, UnsupportedDemand, broker_connections, cache_connections

ADVICE = 'add a target with #name={} to PRECHECK["targets"], or the name to PRECHECK["skip"]'


def _is_texts(value: object) -> bool:
    return isinstance(value, list | tuple) and all(isinstance(item, str) for item in value)


def _is_dict_of(kind: type, value: object) -> bool:
    return isinstance(value, dict) and all(isinstance(item, kind) for item in value.values())


# Each key of PRECHECK, with a test for its value and an example.
KEYS: dict[str, tuple[Callable[[Any], bool], str]] = {
    "targets": (_is_texts, '["http://api/healthz#name=api"]'),
    "options": (partial(_is_dict_of, dict), '{"cache": {"optional": True}}'),
    "skip": (_is_texts, '["cache"]'),
    "ignore": (lambda value: callable(value) or isinstance(value, tuple), "(LockNotAvailable,)"),
    "every": (lambda value: type(value) in (int, float) and value > 0, "10 for ten seconds"),
    "limits": (
        lambda value: isinstance(value, CallLimits) or _is_dict_of(CallLimits, value),
        'CallLimits(slow_seconds=30), or {"db": CallLimits(slow_seconds=30)}',
    ),
}


class Backend(NamedTuple):
    """A database, cache or broker, and its place in the settings.

    `read` returns its target from the options, or None if it has no server.
    """

    name: str
    place: str
    read: Callable[[Mapping[str, object]], Node | None]


@dataclass
class Project:
    """The dependencies of a Django project.

    config: the setting PRECHECK.
    unwatched: True for each backend that needs no check, None for the others that have none.
    notes: a sentence for each backend that we cannot check.
    files: the settings of `auto#file=`.
    """

    config: Mapping[str, Any] = field(default_factory=dict, repr=False)
    targets: list[Node] = field(default_factory=list)
    unwatched: dict[str, bool | None] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    files: FileSettings = NO_FILES

    def root(self) -> Group:
        """Return the group of all targets."""
        return Group(GroupKind.ALL, len(self.targets), tuple(self.targets), files=self.files)


def read_project(*, allows_skipping: bool = False) -> Project:
    """Read the settings, without using the network. Raises UsageError.

    `allows_skipping` is as in `parse_all`, for the targets that the user has written.
    """
    project = Project(config := _read_config())
    listed = enumerate(config.get("targets", ()))
    texts = [(text, f'PRECHECK["targets"][{index}]') for index, text in listed]
    texts += lines(os.environ.get(TARGETS_VARIABLE, ""), TARGETS_VARIABLE)
    own = parse_all(texts, os.environ, allows_skipping=allows_skipping)
    replaced = {target.name for target in own.members}
    backends = [backend for backend in _backends() if backend.name not in replaced]
    for key in ("options", "skip"):
        require_known(config.get(key, ()), [name for name, *_ in backends], f'PRECHECK["{key}"]')
    if isinstance(limits := config.get("limits"), dict):
        names = [*(backend.name for backend in backends), *sorted(replaced), REQUESTS_KEY]
        require_known(limits, names, 'PRECHECK["limits"]')
    project.unwatched = dict.fromkeys(config.get("skip", ()))
    for backend in backends:
        if backend.name not in project.unwatched:
            _add(project, backend)
    project.targets += own.members
    project.files = own.files
    if not project.targets:
        problem = ". ".join(("the settings contain nothing to check", *project.notes))
        raise invalid(problem, 'add a database, or PRECHECK["targets"]', "")
    return project


def _read_config() -> dict[str, Any]:
    config = getattr(settings, "PRECHECK", {})
    if not isinstance(config, dict):
        raise invalid("the setting is not a dict", f"its keys are {', '.join(KEYS)}", "PRECHECK")
    require_known(config, KEYS, "PRECHECK")
    for key, (is_valid, example) in KEYS.items():
        if key in config and not is_valid(config[key]):
            raise invalid("the value is not valid", f"use one like {example}", f'PRECHECK["{key}"]')
    return config


def _backends() -> Iterator[Backend]:
    for alias in connections:
        if connections.settings[alias]["ENGINE"] != "django.db.backends.dummy":
            yield Backend(name_of("db", alias), f'DATABASES["{alias}"]', partial(_database, alias))
    for alias in settings.CACHES:
        yield Backend(name_of("cache", alias), f'CACHES["{alias}"]', partial(_cache, alias))
    yield Backend("broker", "CELERY_BROKER_URL", _broker)


def name_of(kind: str, alias: str) -> str:
    """Return the name of a dependency, such as `db` or `db-replica`."""
    return kind if alias == "default" else f"{kind}-{alias}"


def _add(project: Project, backend: Backend) -> None:
    name, place, read = backend
    options, advice = project.config.get("options", {}).get(name, {}), ADVICE.format(name)
    if "name" in options:
        raise invalid("a backend cannot be renamed", 'remove "name"', 'PRECHECK["options"]')
    try:
        target = read({**options, "name": name})
    except UnsupportedDemand as error:
        raise invalid(str(error), advice, place) from None
    except Unsupported as error:
        project.unwatched[name] = None
        project.notes.append(f"{place} is not checked, because {error}; {advice}")
    except UsageError as error:
        place += f' with PRECHECK["options"]["{name}"]' if options else ""
        from service_precheck.targets.quoting import for_display  # noqa: PLC0415 only for errors

        raise UsageError(*(for_display(found, "", place) for found in error.errors)) from None
    except Exception as error:
        # This runs the code of other packages. Their messages may contain a password.
        problem = f"reading the setting raised {type(error).__name__}"
        raise invalid(problem, f"correct it, or {advice}", place) from None
    else:
        if target is None:
            project.unwatched[name] = True
        else:
            project.targets.append(target)


def _database(alias: str, options: Mapping[str, object]) -> Node | None:
    if connection := database_connection(alias):
        return _group(GroupKind.ALL, [connection], options)
    require_known(options, [option.name for option in COMMON], "")
    # These options are the same for each host.
    given = _build(Connection("", (LOCALHOST,)), options).given
    return as_target(partial(check_connection, alias), name_of("db", alias), given)


def _cache(alias: str, options: Mapping[str, object]) -> Node | None:
    return _group(GroupKind.ALL, cache_connections(settings.CACHES[alias]), options)


def _broker(options: Mapping[str, object]) -> Node | None:
    return _group(GroupKind.ANY, broker_connections(), options)


def _group(
    kind: GroupKind, servers: list[Connection], options: Mapping[str, object]
) -> Node | None:
    """Return the target for a backend's servers, or None if there are none."""
    nodes = [_build(connection, options) for connection in dict.fromkeys(servers)]
    if len(nodes) < 2:
        return nodes[0] if nodes else None
    return group_of(kind, nodes)


def _build(connection: Connection, options: Mapping[str, object]) -> Node:
    texts = {
        key: None if value is True else str(value)
        for key, value in options.items()
        if value is not False and value is not None
    }
    node = Builder(Variables(os.environ), probed=True).from_connection(connection, texts)
    return with_files(node)


def as_target(check: Callable[[], object], name: str, given: Given = ()) -> Node:
    """Return a target that calls a function in a new thread, with a timeout."""
    checks = Checks()
    checks.add(check, name, tuple(pair for pair in given if pair[0] != NAME.name))
    return checks.root().members[0]


def require_known(names: Iterable[object], choices: Collection[str], place: str) -> None:
    """Raise UsageError unless each name is one of the choices."""
    for name in names:
        if name not in choices:
            advice = f"use one of {', '.join(choices)}"
            raise invalid(f"{mask(str(name))!r} is unknown", advice, place)
