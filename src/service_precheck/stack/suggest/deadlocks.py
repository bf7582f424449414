"""Play through the start of a stack with all suggested gates at once."""

from __future__ import annotations

from collections.abc import Iterable

from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.needs.waits import ContainerWait
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.start.startup import Startup

from .suggestion import Suggestion, any_of, gates_in


class TrialStart:
    """The start of a stack with a gate for each suggestion that is not left out."""

    def __init__(self, suggestions: list[Suggestion], stack: Stack) -> None:
        # Each suggestion gets a container of its own, whose name leads back to it.
        self._by_name: dict[str, Suggestion] = {}
        gated = []
        for owner, gate in gates_in([item for item in suggestions if not item.is_hidden]).items():
            workloads = stack.template_users[owner]
            for suggestion in gate:
                # No real container has a space in its name.
                name = f"trial {len(self._by_name)}"
                self._by_name[name] = suggestion
                # Without our timeouts, because a deadlock would use them up at each cold start.
                trial = Container(name, "service-precheck", args=(any_of(suggestion.checks),))
                workloads = [workload.with_init_container(trial) for workload in workloads]
            gated += workloads
        self._startup = Startup(Stack([*stack.objects, *gated]), is_cautious=True)

    def on_cycles(self) -> list[Suggestion]:
        """Return the suggestions that would be part of a deadlock."""
        return self._suggestions(self._startup.waits_on_cycles())

    def waiting_for(self, subjects: set[Object]) -> list[Suggestion]:
        """Return the suggestions that need one of some workloads or releases, even indirectly."""
        return self._suggestions(self._startup.waits_for(subjects))

    def _suggestions(self, waits: Iterable[ContainerWait]) -> list[Suggestion]:
        names = {wait.container for wait in waits}
        return [suggestion for name, suggestion in self._by_name.items() if name in names]
