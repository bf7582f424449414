"""Build the targets for a server whose connection `discovery` has put together.

A whole `env(NAME)` and `auto` both end in `for_server`. It first decides what the gate does
with the password, and then builds the targets for this decision:

| the settings | if no option asks for more than an answer | with an option like `#role=` |
|---|---|---|
| have a login | `LogIn` | `LogIn` |
| have a driver's string without one | `LogIn` | `LogIn` |
| have hosts without one | `CheckAnswer`, unless an option like `#user=` is there | `LogIn` |
| leave a doubt about the password | `Withhold` | `Reject` |

`LogIn` builds the same targets as if the user had written the connection. If that has no password,
neither have they. The user's options outrank the settings, and one of them may settle a doubt. So
each warning and error shows the option to add.

The functions raise UsageError.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from enum import Enum, auto
from typing import NamedTuple

from service_precheck.catalogue.lookup import scheme_over_tls, service_named
from service_precheck.catalogue.rows import KnownService
from service_precheck.connections.connection import Connection, Failover, Remedy, Unsupported, doubt
from service_precheck.connections.demands import Demands, Tls
from service_precheck.connections.hosts import Host
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError
from service_precheck.core.file_settings import FileSettings
from service_precheck.core.secrets import NO_PASSWORD
from service_precheck.discovery.for_variable import address_for, server_named
from service_precheck.discovery.logins.connection import Server, has_login, with_tls_doubt
from service_precheck.discovery.servers.addresses import Address
from service_precheck.discovery.servers.index import (
    USUAL_DATABASES,
    port_beside,
    suggests_backing_service,
)
from service_precheck.discovery.servers.search import connection_to
from service_precheck.discovery.settings.values import Settings, shown
from service_precheck.net.addresses import is_name
from service_precheck.targets import schemes
from service_precheck.targets.building.connections import doubt_about, names_password, targets_for
from service_precheck.targets.building.options import read_options
from service_precheck.targets.building.single import (
    for_connection,
    group_of,
    read_single,
    without_corrected_address,
    written_for,
)
from service_precheck.targets.building.tree import Validate
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.common_options import COMMON
from service_precheck.targets.groups import GroupKind, Node, leaves, map_leaves
from service_precheck.targets.inference import Check, Inference, NoLogin
from service_precheck.targets.option import Given
from service_precheck.targets.options.readiness import DATABASE
from service_precheck.targets.options.security import (
    CA,
    CREDENTIAL_OPTIONS,
    INSECURE,
    SERVER_NAME,
    TLS,
    TOKEN_FILE,
    USER,
)
from service_precheck.targets.syntax.template import OptionTemplate, TargetTemplate
from service_precheck.targets.target import Form, Target

from . import warnings

_COMMON = {option.name for option in COMMON}
_OF_CONNECTION = {
    option.name for option in (DATABASE, TLS, CA, SERVER_NAME, INSECURE, *CREDENTIAL_OPTIONS)
}
_PASSWORD_OPTIONS = (
    *("password-env", "password-file"),
    *("sentinel-password", "sentinel-password-env", "sentinel-password-file"),
)
_TOKEN_OPTIONS = (TOKEN_FILE.name, "api-key-file")
# The products that the gate tries if no setting shows the kind of a database.
_PRODUCTS = {"postgresql": "PostgreSQL", "mysql": "MySQL", "mssql": "SQL Server"}


class Request(Enum):
    """What the user's options ask for."""

    # There are only options that every target has, such as `#timeout=`.
    NOTHING = auto()
    # Options such as `#user=` and `#ca=` only describe the connection.
    CONNECTION = auto()
    # Options such as `#role=` and `#table=` ask for more than an answer.
    MORE = auto()


class LogIn(NamedTuple):
    """Require all that the settings and the options do."""


class CheckAnswer(NamedTuple):
    """Check the server without credentials, and warn if it requires a login."""


class Withhold(NamedTuple):
    """Check the server without credentials, and warn that it gets no password."""

    reason: Unsupported


class Reject(NamedTuple):
    """Exit with an error, because an option needs the login."""

    reason: Unsupported


class _Alternative(NamedTuple):
    """One connection to a server. `written` has its scheme, and the user's options."""

    connection: Connection
    written: Target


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
        node = for_server(server, options, variables, validate)
    except UsageError as error:
        raise without_corrected_address(error) from None
    return node if options else map_leaves(node, _as_bare)


def _as_bare(target: Target) -> Target:
    assert target.inference
    return target.replace(inference=target.inference._replace(is_bare=True))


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
    if not is_name(variables.values[name]) or _request_in(template.options) is not Request.NOTHING:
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
        _alternative(server, connection, options, variables)
    except UsageError:
        return False
    return True


def _alternative(
    server: Server, connection: Connection, options: Sequence[OptionTemplate], variables: Variables
) -> _Alternative:
    """Return a connection with its server's doubt about TLS, and with the user's options."""
    if server.tls_doubt and _has_secret(connection, options):
        connection = with_tls_doubt(connection, server.tls_doubt)
    service = service_named(connection.scheme)
    has_tls_scheme = service and service.tls and service.category.is_backing_service
    switches = [option for option in options if option.name == TLS.name]
    if service and has_tls_scheme and switches:
        connection = _with_tls_switch(connection, service, switches, variables)
        options = [option for option in options if option not in switches]
    return _Alternative(connection, written_for(connection, options, variables))


def _with_tls_switch(
    connection: Connection,
    service: KnownService,
    switches: Sequence[OptionTemplate],
    variables: Variables,
) -> Connection:
    """Apply `#tls` to Redis or AMQP. They have a second scheme for it, but `env(NAME)` has none."""
    plain = schemes.built_in(service.name)
    assert plain
    given = read_options(switches, plain._replace(options=(TLS,)), variables)
    is_on = (TLS.name, False) not in given
    unsettled = (
        reason for reason in connection.unsupported if reason.unless is not Remedy.TLS_MODE
    )
    return connection._replace(
        scheme=scheme_over_tls(service.name) if is_on else service.name,
        demands=connection.demands.with_more(Demands(Tls.VERIFIED)) if is_on else Demands(),
        unsupported=tuple(unsettled),
    )


def _has_secret(connection: Connection, options: Sequence[OptionTemplate]) -> bool:
    """Return True if the settings or the options may supply a password or a token."""
    if connection.sources.password or connection.password_variable or connection.sentinel_password:
        return True
    return any(option.name in (*_PASSWORD_OPTIONS, *_TOKEN_OPTIONS) for option in options)


def for_server(
    server: Server,
    options: Sequence[OptionTemplate],
    variables: Variables,
    validate: Validate,
) -> Node:
    """Return a target, or a group of alternatives."""
    request = _request_in(options)
    alternatives = [
        _alternative(server, connection, options, variables) for connection in server.connections
    ]
    common = tuple(pair for pair in alternatives[0].written.given if pair[0] in _COMMON)
    match _decide(alternatives, request):
        case LogIn():
            no_login = None
            if not any(map(has_login, server.connections)):
                no_login = warnings.without_credentials(server, variables.values, variables.files)
            return _logging_in(server, alternatives, request, validate, no_login)
        case CheckAnswer():
            return without_password(server, variables.values, variables.files, common)
        case Withhold(reason):
            no_login = warnings.in_doubt(server, reason)
            return only_answering(server, no_login, common)
        case Reject(reason):
            advice = warnings.way_to_log_in(server, reason)
            raise UsageError(reason.error._replace(correction=f"{advice}; keep the other options"))


def _request_in(options: Sequence[OptionTemplate]) -> Request:
    names = {option.name for option in options} - _COMMON
    if not names:
        return Request.NOTHING
    return Request.CONNECTION if names <= _OF_CONNECTION else Request.MORE


def _decide(
    alternatives: list[_Alternative], request: Request
) -> LogIn | CheckAnswer | Withhold | Reject:
    """Return the decision from the table in the module's docstring."""
    connections = [alternative.connection for alternative in alternatives]
    is_inferred = any(connection.is_inferred for connection in connections)
    if request is Request.NOTHING and is_inferred and not any(map(has_login, connections)):
        return CheckAnswer()
    for connection, written in alternatives:
        if reason := doubt_about(connection, written) or _lacks_tls(connection, written):
            return Reject(reason) if request is Request.MORE else Withhold(reason)
    return LogIn()


def _lacks_tls(connection: Connection, written: Target) -> Unsupported | None:
    """Return a doubt if separate settings demand TLS, which the scheme leaves to its driver."""
    is_demanded = connection.demands.tls >= Tls.ENCRYPTED and connection.sources.tls
    if is_demanded and has_login(connection) and not written.scheme.has(INSECURE):
        return doubt(f"the gate cannot apply {shown(connection.sources.tls[0])} to this server")
    return None


def _logging_in(
    server: Server,
    alternatives: list[_Alternative],
    request: Request,
    validate: Validate,
    no_login: NoLogin | None,
) -> Node:
    """Return the targets for `LogIn`. `no_login` is set if the settings have no password."""
    possible = {connection.scheme for connection in server.connections}
    is_assumed = possible >= {service.name for service in USUAL_DATABASES}
    nodes, errors = [], []
    for found, written in alternatives:
        connection = _outranked(found, written, request)
        inference = Inference(
            tuple(map(shown, connection.sources.names)),
            _check_for(found, server),
            assumed_product=_PRODUCTS.get(found.scheme, "") if is_assumed else "",
            is_demanding=request is Request.MORE,
            no_login=None if names_password(written) else no_login,
            tls_settings=tuple(map(shown, found.sources.tls)),
            empty_password="" if names_password(written) else shown(found.sources.empty_password),
            user_may_be_password=_has_one_word(found) and not written.has(USER),
            lacks_tls_mode=not (server.has_separate_mode or _has_tls_mode(found, written)),
            names_authority=_names_authority(found, server),
            named_check=min(found.demands.named_check, found.demands.tls),
            has_own_sslcert=bool(found.demands.sslcert) and not found.demands.inherits_sslcert,
        )
        try:
            nodes.append(validate(_targets(connection, written, inference)))
        except UsageError as error:
            errors.append(error)
    # If the kind of database is unknown, one kind is enough. `#table=orders` suits PostgreSQL, even
    # if MySQL would need a database.
    is_one_enough = any(address.is_assumed for address in server.addresses)
    if errors and not (nodes and is_one_enough):
        raise errors[0]
    return _any_of(nodes)


def _has_tls_mode(connection: Connection, written: Target) -> bool:
    return (
        connection.demands.tls is not Tls.UNSPECIFIED or written.has(TLS) or written.has(INSECURE)
    )


def _names_authority(connection: Connection, server: Server) -> bool:
    """Return False beside a switch such as `DB_SSL=true`, after which drivers verify less."""
    has_mode = server.has_separate_mode or not connection.sources.tls
    return has_mode and connection.demands.tls >= Tls.VERIFIED_CA and bool(connection.demands.ca)


def _has_one_word(connection: Connection) -> bool:
    """Return True for `redis://WORD@cache`, whose word is a password for some drivers."""
    sources = connection.sources
    has_own_user = bool(connection.user) and not sources.user
    has_own_password = bool(connection.password) and sources.password in sources.address
    return connection.scheme in ("redis", "rediss") and has_own_user and not has_own_password


def _outranked(connection: Connection, written: Target, request: Request) -> Connection:
    """Return a connection without the fields that the options replace, or that are of no use."""
    sources = connection.sources
    has_token = any(name in _TOKEN_OPTIONS for name, _ in written.given)
    is_other_user = written.has(USER) and connection.user not in ("", written[USER])
    keeps_password = not (has_token or names_password(written) or is_other_user)
    # Without a password, a user from another setting could only fail to log in.
    tries_login = sources.password or names_password(written) or request is Request.MORE
    keeps_user = not (has_token or written.has(USER)) and (tries_login or not sources.user)
    return connection._replace(
        user=connection.user if keeps_user else "",
        password=connection.password if keeps_password else NO_PASSWORD,
        password_file=connection.password_file if keeps_password else "",
        failover=_failover(connection, written),
        sources=sources._replace(
            user=sources.user if keeps_user else "",
            password=sources.password if keeps_password else "",
            database="" if written.has(DATABASE) else sources.database,
        ),
    )


def _failover(connection: Connection, written: Target) -> Failover:
    """Return which hosts a client needs. Without a driver's string, only the scheme shows that."""
    if not connection.is_inferred:
        return connection.failover
    return Failover.CLUSTER if written.scheme.form is Form.HOSTS else Failover.ANY


def _check_for(connection: Connection, server: Server) -> Check:
    """Return whether the server must first answer a probe without credentials."""
    service = service_named(connection.scheme)
    if service is None or service.handshake_limit:
        # MySQL greets its clients, and would count that probe as a failed login.
        return Check.LOGIN
    if not connection.is_inferred:
        has_own_probe = service.probe and service.category.is_backing_service
        may_hide_tls = has_own_probe and not service.negotiates_tls
        return Check.REPLY_THEN_LOGIN if may_hide_tls else Check.LOGIN
    # PostgreSQL asks for the password. But it cannot be probed for ever at a port of MySQL.
    shares_port = [other.hosts for other in server.connections].count(connection.hosts) > 1
    return Check.LOGIN if service.negotiates_tls and not shares_port else Check.PROTOCOL_THEN_LOGIN


def _targets(connection: Connection, written: Target, inference: Inference) -> Node:
    def finished(target: Target) -> Target:
        if target.password and target.has(USER):
            # The output shows the user beside the masked password.
            return target.without(USER).replace(user=target[USER], inference=inference)
        return target.replace(inference=inference)

    return map_leaves(targets_for(connection, written), finished)


def without_login(
    addresses: list[Address], no_login: NoLogin, given: Given = (), names: tuple[str, ...] = ()
) -> Node:
    """Return anonymous targets for some alternatives, which the settings `names` have."""
    targets = []
    for address in addresses:
        product = _PRODUCTS[address.service.name] if address.service and address.is_assumed else ""
        inference = Inference(tuple(map(shown, names)), Check.ANSWER, product, no_login=no_login)
        for target in leaves(for_connection(connection_to(address), (), Variables({}))):
            targets.append(target.replace(given=target.given + given, inference=inference))
    return _any_of(targets)


def only_answering(server: Server, no_login: NoLogin, given: Given = ()) -> Node:
    """Return anonymous targets for a server."""
    return without_login(server.addresses, no_login, given, server.connections[0].sources.address)


def without_password(
    server: Server, values: Mapping[str, str], files: FileSettings, given: Given = ()
) -> Node:
    """Return anonymous targets for a server whose settings have no password, but may demand TLS."""
    connection = server.connections[0]
    is_certain = not (server.tls_doubt or connection.unsupported)
    has_probes = all(found.service and found.service.probe for found in server.addresses)
    requires_tls = is_certain and has_probes and connection.demands.tls >= Tls.ENCRYPTED
    if requires_tls:
        addresses = [address._replace(uses_tls=True) for address in server.addresses]
        server = server._replace(addresses=addresses)

    def finished(target: Target) -> Target:
        assert target.inference
        inference = target.inference._replace(
            tls_settings=tuple(map(shown, connection.sources.tls)),
            empty_password=shown(connection.sources.empty_password),
        )
        return target.replace(inference=inference).with_default(INSECURE, requires_tls)

    no_login = warnings.without_credentials(server, values, files)
    return map_leaves(only_answering(server, no_login, given), finished)


def _any_of(nodes: Sequence[Node]) -> Node:
    return nodes[0] if len(nodes) == 1 else group_of(GroupKind.ANY, nodes)
