"""Play through the start of a stack with all suggested gates at once."""

from __future__ import annotations

from collections.abc import Iterable

from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.needs.waits import ContainerWait
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.start.startup import Startup

from .suggestion import Decision, Suggestion, any_of, gates_in

# No real container can have this name.
_TRIAL = "trial gate"


class TrialStart:
    """The start of a stack with a gate for each suggestion that is not left out."""

    def __init__(self, suggestions: list[Suggestion], stack: Stack) -> None:
        # The name of each target leads back to its suggestion.
        self._names = {suggestion: str(index) for index, suggestion in enumerate(suggestions)}
        known = [
            item
            for item in suggestions
            if not item.is_hidden and item.decision is not Decision.WRITE
        ]
        gated = []
        for owner, gate in gates_in(known).items():
            # Without time limits, because a deadlock would use them up at each cold start.
            targets = tuple(f"{any_of(found.checks)}#name={self._names[found]}" for found in gate)
            trial = Container(_TRIAL, "service-precheck", args=targets)
            for workload in stack.template_users[owner]:
                gated.append(workload.with_init_container(trial))
        self._startup = Startup(Stack([*stack.objects, *gated]), is_cautious=True)

    def on_cycles(self) -> list[Suggestion]:
        """Return the guesses that would be part of a deadlock."""
        return self._suggestions(self._startup.waits_on_cycles())

    def waiting_for(self, subjects: set[Object]) -> list[Suggestion]:
        """Return the guesses that need one of some workloads or releases, even indirectly."""
        return self._suggestions(self._startup.waits_for(subjects))

    def _suggestions(self, waits: Iterable[ContainerWait]) -> list[Suggestion]:
        found = {wait.node.option("name") for wait in waits if wait.container == _TRIAL}
        affected = [suggestion for suggestion, name in self._names.items() if name in found]
        return [suggestion for suggestion in affected if not suggestion.decision.is_wanted]
