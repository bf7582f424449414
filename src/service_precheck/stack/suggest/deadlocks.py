"""Play through the start of a stack with all suggested gates at once."""

from __future__ import annotations

from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.start.startup import Startup

from .suggestion import Suggestion, any_of, gates_in

# No real container can have this name.
_TRIAL = "trial gate"


def on_cycles(suggestions: list[Suggestion], stack: Stack) -> list[Suggestion]:
    """Return the suggestions that would be part of a deadlock."""
    # The name of each target leads back to its suggestion.
    names = {suggestion: str(index) for index, suggestion in enumerate(suggestions)}
    gated = []
    for owner, gate in gates_in(suggestions).items():
        targets = tuple(f"{any_of(found.checks)}#name={names[found]}" for found in gate)
        trial = Container(_TRIAL, "service-precheck", args=targets)
        for workload in stack.template_users[owner]:
            gated.append(workload.with_init_container(trial))

    startup = Startup(Stack([*stack.objects, *gated]))
    stuck = set()
    for wait in startup.waits_on_cycles():
        if wait.container == _TRIAL:
            stuck.add(wait.node.option("name"))
    return [suggestion for suggestion in suggestions if names[suggestion] in stuck]
