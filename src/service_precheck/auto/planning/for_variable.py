"""Build the targets for a whole `env(NAME)`. The functions raise UsageError."""

from collections.abc import Mapping, Sequence
from contextlib import suppress

from service_precheck.auto.probes.procedure import plan_of, with_plan
from service_precheck.connections.connection import Connection
from service_precheck.connections.hosts import Host
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError
from service_precheck.discovery.for_variable import address_for, server_named
from service_precheck.discovery.logins.connection import Server
from service_precheck.discovery.servers.index import port_beside, suggests_backing_service
from service_precheck.discovery.settings.values import Settings, shown
from service_precheck.net.addresses import is_name
from service_precheck.targets.building.single import (
    for_connection,
    read_single,
    without_corrected_address,
)
from service_precheck.targets.building.tree import Validate
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.groups import Node, map_leaves
from service_precheck.targets.syntax.template import OptionTemplate, TargetTemplate
from service_precheck.targets.target import Target

from . import login_targets
from .passwords import Asker, Request, alternative, decide, request_in


def for_variable(
    template: TargetTemplate,
    variables: Variables,
    environment: Mapping[str, str],
    validate: Validate,
) -> Node | None:
    """Return the targets for `env(NAME)`, or None if NAME is only an address like any other."""
    name, options = template.whole_variable, template.options
    if name in variables.unknown or variables.problems(template.variables):
        return None
    server = server_named(variables.environment, name, environment, variables.files)
    if server is None:
        _reject_partner(name, variables)
        return _with_port(template, variables, validate)
    # An option such as `#galera` chooses among the services that may be there.
    fitting = [found for found in server.connections if _takes(server, found, options, variables)]
    if not fitting:
        with suppress(UsageError):
            # The options may be those of HTTP, of a port or of a name.
            return validate(read_single(template, variables, environment))
    server = server._replace(connections=fitting or server.connections[:1])
    try:
        decision = decide(server, options, variables, Asker.USER)
        node = login_targets.build(server, decision, variables, validate)
    except UsageError as error:
        raise without_corrected_address(error) from None
    return node if options else map_leaves(node, _as_bare)


def _as_bare(target: Target) -> Target:
    return with_plan(target, plan_of(target)._replace(is_bare=True))


def _reject_partner(name: str, variables: Variables) -> None:
    """Reject `env(DB_NAME)` beside `DB_HOST`. The gate would look up the value as a host."""
    if address := shown(address_for(variables.values, name)):
        problem = f"{name} is only a part of a connection, and {address} has the address"
        target = f"env({address})"
        raise UsageError(
            InvalidInput(problem, f"write {target}", kind=ErrorKind.OWN_TEXT, corrected=target)
        )


def _with_port(template: TargetTemplate, variables: Variables, validate: Validate) -> Node | None:
    """Return a check of the port if `env(NAME)` would only look up a server, or else None."""
    name = template.whole_variable
    if not is_name(variables.values[name]) or request_in(template.options) is not Request.NOTHING:
        return None
    if not suggests_backing_service(name):
        # Peers wait for each other's names, and would never start if they waited for their ports.
        return None
    port = port_beside(Settings(variables.values), name)
    # This rejects a secret, which the output would show.
    read_single(template, variables, {})
    if port is None:
        problem = f"{name} seems to name a backing service, but the gate finds no port for it"
        advice = f"write env({name}):PORT, or dns://env({name}) to check only the name"
        raise UsageError(InvalidInput(problem, advice, kind=ErrorKind.OWN_TEXT))
    setting, number = port
    note = f"the gate takes the port from {shown(setting)}, and does not log in"
    connection = Connection("", (Host(variables.values[name], number),), notes=(note,))
    return validate(for_connection(connection, template.options, variables))


def _takes(
    server: Server, connection: Connection, options: Sequence[OptionTemplate], variables: Variables
) -> bool:
    """Return True if the scheme of a connection has these options."""
    try:
        alternative(server, connection, options, variables)
    except UsageError:
        return False
    return True
