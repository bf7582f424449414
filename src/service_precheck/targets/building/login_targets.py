"""Build the targets for a server whose connection `discovery` has put together.

A whole `env(NAME)` and `auto#login` both end here. The settings and the options decide how much the
gate checks:

| the settings | without options that ask for more | with such options |
|---|---|---|
| have a login | it logs in | it logs in |
| have none | as plain `auto`; a driver's string, as it is written | as a written target |
| leave a doubt about the password | as plain `auto`, with a warning | an error |

The functions raise UsageError.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from service_precheck.catalogue.lookup import service_named
from service_precheck.connections.connection import Connection, Failover, Remedy, Unsupported, doubt
from service_precheck.connections.demands import Tls
from service_precheck.core.errors import UsageError
from service_precheck.core.secrets import NO_PASSWORD
from service_precheck.discovery import logins
from service_precheck.discovery.logins import Server
from service_precheck.discovery.named import server_named
from service_precheck.discovery.search import connection_to
from service_precheck.discovery.servers import USUAL_DATABASES
from service_precheck.discovery.settings import shown
from service_precheck.discovery.values import Address
from service_precheck.net.addresses import host_port
from service_precheck.targets.groups import GroupKind, Node, leaves, map_leaves
from service_precheck.targets.options.readiness import DATABASE
from service_precheck.targets.options.security import (
    CA,
    CREDENTIAL_OPTIONS,
    INSECURE,
    LOGIN,
    SERVER_NAME,
    TLS,
    TOKEN_FILE,
    USER,
)
from service_precheck.targets.target import COMMON, Form, Given, Inference, Target
from service_precheck.targets.templates.template import OptionTemplate, TargetTemplate

from .connections import doubt_about, names_password, targets_for
from .single import for_connection, group_of, read_single, written_for
from .variables import Variables

# Lets the schemes check their targets.
Check = Callable[[Node], Node]

_COMMON = {option.name for option in COMMON}
# These options only describe the connection. All others ask for more than an answer.
_OF_CONNECTION = {
    *_COMMON,
    *(option.name for option in (DATABASE, TLS, CA, SERVER_NAME, INSECURE, *CREDENTIAL_OPTIONS)),
}
_DATABASES = {service.name for service in USUAL_DATABASES}
# The options that settle a doubt.
_REMEDIES = {
    Remedy.USER: "#user=NAME",
    Remedy.PASSWORD: "#password-env=VARIABLE",
    Remedy.DATABASE: "#database=NAME",
    Remedy.PRIMARY: "#sentinel=NAME",
    Remedy.SETTING: "",
    Remedy.TLS_MODE: "#ca=PATH",
    Remedy.CA: "#ca=PATH",
    Remedy.CERT: "#cert=PATH",
    Remedy.KEY: "#cert=PATH#key=PATH",
    Remedy.TLS: "#tls",
}


def for_variable(
    template: TargetTemplate, variables: Variables, environment: Mapping[str, str], check: Check
) -> Node | None:
    """Return the targets for `env(NAME)`, or None if NAME is only an address like any other."""
    name = template.whole_variable
    if name in variables.unknown or variables.problems(template.variables):
        return None
    server = server_named(variables.values, name, environment)
    if server is None:
        return None
    fitting = [one for one in server.connections if _takes(one, template.options, variables)]
    if not fitting:
        with suppress(UsageError):
            # The options may be those of HTTP, of a port or of a name.
            return check(read_single(template, variables, environment))
    try:
        server = server._replace(connections=fitting or server.connections[:1])
        return for_server(server, template.options, variables, check)
    except UsageError as error:
        # A corrected address would show the values.
        errors = (one if one.option else one._replace(corrected="") for one in error.errors)
        raise UsageError(*errors) from None


def _takes(connection: Connection, options: Sequence[OptionTemplate], variables: Variables) -> bool:
    """Return True if the scheme of a connection has these options."""
    try:
        written_for(connection, options, variables)
    except UsageError:
        return False
    return True


def for_server(
    server: Server,
    options: Sequence[OptionTemplate],
    variables: Variables,
    check: Check,
    *,
    is_variable: bool = True,
) -> Node:
    """Return a target, or a group of alternatives. `is_variable` is False for a file's setting."""
    names = {option.name for option in options}
    is_demanding = not names <= _OF_CONNECTION
    has_login = any(map(logins.has_login, server.connections))
    nodes, errors = [], []
    for connection in server.connections:
        written = written_for(connection, options, variables)
        common = tuple(pair for pair in written.given if pair[0] in _COMMON)
        if names <= _COMMON and connection.is_inferred and not has_login:
            return without_login(server.addresses, common, connection.sources.address)
        if reason := doubt_about(connection, written) or _lacks_tls(connection, written):
            if is_demanding:
                advice = f"to log in, {_way_to_log_in(server, reason, is_variable=is_variable)}"
                raise UsageError(reason.error._replace(correction=advice))
            return withholding(server, reason, common, is_variable=is_variable)
        inference = Inference(
            is_assumed=len({one.scheme for one in server.connections} & _DATABASES) > 1,
            must_show_protocol=_must_show_protocol(connection, server),
            is_demanding=is_demanding,
        )
        try:
            nodes.append(check(_strict(connection, written, inference)))
        except UsageError as error:
            # `#table=orders` suits PostgreSQL, even if MySQL would need a database.
            errors.append(error)
    if errors and not (nodes and any(address.is_assumed for address in server.addresses)):
        raise errors[0]
    return _any_of(nodes)


def _strict(connection: Connection, written: Target, inference: Inference) -> Node:
    """Return the targets that require all that the connection and the options do."""
    connection = _outranked(connection, written, is_demanding=inference.is_demanding)
    if connection.is_inferred:
        is_cluster = written.scheme.form is Form.HOSTS
        connection = connection._replace(failover=Failover.CLUSTER if is_cluster else Failover.ANY)
    inference = inference._replace(settings=tuple(map(shown, connection.sources.names)))
    node = targets_for(connection, written)

    def finished(target: Target) -> Target:
        if target.password and target.has(USER):
            # The output shows the user beside the masked password.
            target = target.replace(user=target[USER]).without(USER)
        return target.replace(inference=inference)

    return map_leaves(node, finished)


def _outranked(connection: Connection, written: Target, *, is_demanding: bool) -> Connection:
    """Return a connection without the fields that the options replace, or that are of no use."""
    sources = connection.sources
    has_token = written.has(TOKEN_FILE) or "api-key-file" in dict(written.given)
    # Without its password, a user from another setting could only fail to log in.
    is_alone = sources.user and not (sources.password or names_password(written) or is_demanding)
    is_other_user = written.has(USER) and connection.user not in ("", written[USER])
    if has_token or names_password(written) or is_other_user:
        connection = connection._replace(password=NO_PASSWORD, password_file="")
        sources = sources._replace(password="")
    if has_token or is_alone or written.has(USER):
        connection, sources = connection._replace(user=""), sources._replace(user="")
    if written.has(DATABASE):
        sources = sources._replace(database="")
    return connection._replace(sources=sources)


def _lacks_tls(connection: Connection, written: Target) -> Unsupported | None:
    """Return a doubt if separate settings demand TLS, which the scheme leaves to its driver."""
    is_demanded = connection.demands.tls >= Tls.ENCRYPTED and connection.sources.tls
    if is_demanded and logins.has_login(connection) and not written.scheme.has(INSECURE):
        return doubt(f"the gate cannot apply {shown(connection.sources.tls[0])} to this server")
    return None


def _must_show_protocol(connection: Connection, server: Server) -> bool:
    """Return True if the server must first answer a probe without credentials."""
    service = service_named(connection.scheme)
    if not connection.is_inferred or service is None or service.handshake_limit:
        # MySQL greets its clients, and would count that probe as a failed login.
        return False
    # PostgreSQL asks for the password. But it cannot be probed for ever at a port of MySQL.
    shares_port = [one.hosts for one in server.connections].count(connection.hosts) > 1
    return shares_port or not service.negotiates_tls


def without_login(addresses: list[Address], given: Given = (), names: tuple[str, ...] = ()) -> Node:
    """Return the targets of plain `auto` for some alternatives, which the settings `names` have."""
    inference = Inference(tuple(map(shown, names)), is_lenient=True)
    nodes = (for_connection(connection_to(address), (), Variables({})) for address in addresses)
    targets = (target for node in nodes for target in leaves(node))
    return _any_of([one.replace(given=one.given + given, inference=inference) for one in targets])


def withholding(
    server: Server, reason: Unsupported, given: Given = (), *, is_variable: bool
) -> Node:
    """Return the targets of plain `auto` for a server, with one warning that explains the doubt."""
    advice = _way_to_log_in(server, reason, is_variable=is_variable)
    note = f"the gate does not log in, because {reason.error.problem}; to log in, {advice}"
    node = without_login(server.addresses, given, server.connections[0].sources.address)
    first = next(leaves(node))
    return map_leaves(node, lambda one: one.replace(notes=(note,)) if one is first else one)


def _way_to_log_in(server: Server, reason: Unsupported, *, is_variable: bool) -> str:
    """Return the advice to write a target that leaves no doubt."""
    connection = server.connections[0]
    if is_variable and reason.unless:
        return f"write env({shown(server.setting)}){_REMEDIES[reason.unless]}"
    place = host_port(server.addresses[0].host, server.addresses[0].port or 0)
    path = "/DATABASE" if connection.database else ""
    return f"write {connection.scheme}://{place}{path}{LOGIN}, with the TLS options that it needs"


def _any_of(nodes: Sequence[Node]) -> Node:
    return nodes[0] if len(nodes) == 1 else group_of(GroupKind.ANY, nodes)
