"""Name the Secret behind a refused password of `auto` or `env(NAME)`, without reading it."""

from dataclasses import replace

from service_precheck.core.text import listed
from service_precheck.stack.model.api.sources import SourceKind
from service_precheck.stack.model.containers.discovered import is_inferred, password_variable
from service_precheck.stack.model.containers.gates import GateCall, gate
from service_precheck.stack.why.answer.steps import Diagnosis
from service_precheck.stack.why.pods import settings
from service_precheck.targets.auto import LOGIN
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target

from .waiter import LiveWaiter


def with_password_source(waiter: LiveWaiter, target: Target, refusal: Diagnosis) -> Diagnosis:
    """Return a diagnosis that names the source of the password, and advises to correct it."""
    container = waiter.container.resolved(waiter.cluster.stack)
    call = gate(container)
    if not waiter.container.is_gate or not _uses_settings(call, target):
        return refusal
    variable = container.declarations.get(password_variable(container, target.host))
    if variable and variable.source:
        sources = [str(variable.source)]
        clause = f"the password in {variable.name} comes from {variable.source}"
    elif sources := settings.of_variables([container.spec], SourceKind.SECRET):
        clause = f"the password probably comes from {listed(sources, 'or')}"
    else:
        return refusal
    restart = settings.way_to_restart(waiter.cluster, waiter.workload)
    return replace(
        refusal,
        sentence=f"{refusal.sentence}; {clause}",
        command=waiter.cluster.command(waiter.pod.namespace, f"describe {' '.join(sources)}"),
        advice=f"correct the password or create the user, then {restart}",
    )


def _uses_settings(call: GateCall, target: Target) -> bool:
    """Return True if a target's password comes from the application's own variables."""
    written = [leaf for node in call.targets + call.partial for leaf in leaves(node)]
    # A target without credentials leaves the login to `auto`.
    at_host = [leaf for leaf in written if leaf.host == target.host]
    if logins := [leaf for leaf in at_host if is_inferred(leaf) or leaf.has_credentials()]:
        return any(map(is_inferred, logins))
    return bool(call.hidden_urls or (call.auto and call.auto[LOGIN]))
