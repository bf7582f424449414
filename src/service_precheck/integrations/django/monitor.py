"""`health`, the monitor of the Django project. It reads the settings when it is first used."""

import os

from django.db import connections
from django.utils.functional import SimpleLazyObject

from service_precheck.core.errors import UsageError
from service_precheck.core.runtime import Caller
from service_precheck.library import log_notes
from service_precheck.monitor.api import Monitor
from service_precheck.monitor.changes import warn
from service_precheck.monitor.settings import DEFAULT_LIMITS
from service_precheck.monitor.tracking import Recorder
from service_precheck.reading import expanded
from service_precheck.targets.groups import Group

from .middleware import RequestMiddleware
from .project import Project, name_of, read_project
from .queries import QueryTracker
from .writes import WRITTEN, noticing_writes


class ProjectMonitor(Monitor):
    """Watches the backends in the settings, and tracks the queries and requests.

    Commands such as `migrate` import the views, which may use the monitor's decorators. So only
    the start raises the errors in the settings. The names of backends without a check stay valid,
    so that the same code also runs with the settings for tests.
    """

    def __init__(self) -> None:
        self._error: UsageError | None = None
        try:
            self._project = read_project()
            self._root = expanded(self._project.root(), os.environ, Caller.MONITOR)
        except UsageError as error:
            self._project, self._error = Project(), error
            self._root = self._project.root()
        config = self._project.config
        super().__init__(**{key: config[key] for key in ("every", "limits") if key in config})
        names = {alias: name_of("db", alias) for alias in connections}
        self._queries = QueryTracker(
            {alias: self.recorder(name) for alias, name in names.items() if name in self},
            config.get("ignore", ()),
        )

    def __getitem__(self, name: str) -> bool | None:
        if self._is_unwatched(name):
            return self._project.unwatched.get(name)
        return super().__getitem__(name)

    def recorder(self, name: str) -> Recorder:
        """Return the recorder of a dependency's calls. Raises KeyError."""
        if self._is_unwatched(name):
            return Recorder(name, DEFAULT_LIMITS)
        return super().recorder(name)

    def _is_unwatched(self, name: str) -> bool:
        return self._error is not None or (name in self._project.unwatched and name not in self)

    def _read_targets(self, _targets: tuple[str, ...], /) -> Group:
        root = self._root
        members = (noticing_writes(node) if node.name in WRITTEN else node for node in root.members)
        return root.replace(members=tuple(members))

    def _tracked_names(self) -> list[str]:
        return [*super()._tracked_names(), *self._project.unwatched]

    def _prepare(self) -> None:
        if self._error is not None:
            raise self._error
        super()._prepare()
        if self._runner.worker is None:
            self._queries.install()
            RequestMiddleware.recorder = self.request_recorder()
            log_notes(self._settings.targets)
            for note in self._project.notes:
                warn(note)


health: Monitor = SimpleLazyObject(ProjectMonitor)
