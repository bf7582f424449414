"""Build the targets of a server, and their steps, after `passwords` has decided.

`LogIn` builds the same targets as if the user had written the connection. If that has no password,
neither have they. The functions raise UsageError.
"""

from collections.abc import Iterator, Mapping, Sequence

from service_precheck.auto.plan import NoLogin, Plan, Step, Verification
from service_precheck.auto.probes.anonymous_targets import without_credentials
from service_precheck.auto.probes.procedure import plan_of, with_plan
from service_precheck.catalogue.lookup import service_named
from service_precheck.connections.connection import Connection, Failover
from service_precheck.connections.demands import Tls
from service_precheck.core.errors import UsageError
from service_precheck.core.file_settings import FileSettings
from service_precheck.core.secrets import NO_PASSWORD
from service_precheck.discovery.logins.connection import Server, has_login
from service_precheck.discovery.servers.addresses import Address
from service_precheck.discovery.servers.index import USUAL_DATABASES
from service_precheck.discovery.servers.search import connection_to
from service_precheck.discovery.settings.values import shown
from service_precheck.targets.building.connections import names_password, targets_for
from service_precheck.targets.building.single import for_connection, group_of
from service_precheck.targets.building.tree import Validate
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.groups import GroupKind, Node, leaves, map_leaves
from service_precheck.targets.option import Given
from service_precheck.targets.options.readiness import DATABASE
from service_precheck.targets.options.security import (
    INSECURE,
    SSLCERT,
    STARTTLS,
    TLS,
    USER,
    wants_tls,
)
from service_precheck.targets.requirements import Must
from service_precheck.targets.target import Form, Target

from . import warnings
from .passwords import (
    TOKEN_OPTIONS,
    Alternative,
    CheckAnswer,
    Decision,
    LogIn,
    Reject,
    Request,
    Spare,
    Withhold,
)

# The products that the gate tries if no setting shows the kind of a database.
_PRODUCTS = {"postgresql": "PostgreSQL", "mysql": "MySQL", "mssql": "SQL Server"}
_ALWAYS_HAVE_DATABASE = ("redis", "mongodb")


def build(server: Server, decision: Decision, variables: Variables, validate: Validate) -> Node:
    """Return a target, or a group of alternatives."""
    match decision:
        case LogIn():
            return _logging_in(server, decision, variables, validate)
        case CheckAnswer(given):
            return without_password(server, variables.values, variables.files, given)
        case Withhold(no_login, given):
            return only_answering(server, no_login, given)
        case Spare(no_login):
            return without_login(server.addresses, no_login)
        case Reject(reason):
            advice = warnings.way_to_log_in(server, reason)
            raise UsageError(reason.error._replace(correction=f"{advice}; keep the other options"))


def _logging_in(server: Server, login: LogIn, variables: Variables, validate: Validate) -> Node:
    possible = {connection.scheme for connection in server.connections}
    is_assumed = possible >= {service.name for service in USUAL_DATABASES}
    no_login = None
    if not any(map(has_login, server.connections)):
        no_login = warnings.without_credentials(server, variables.values, variables.files)
    nodes, errors = [], []
    for alternative in login.alternatives:
        found, written = alternative
        plan = Plan(
            (),
            no_login=None if names_password(written) else no_login,
            empty_password="" if names_password(written) else shown(found.sources.empty_password),
            verification=_verification(found, server),
            may_be_other_product=is_assumed and found.scheme in _PRODUCTS,
            is_demanding=login.request is Request.MORE,
        )
        try:
            nodes.append(_targets(alternative, server, login, plan, validate))
        except UsageError as error:
            errors.append(error)
    # If the kind of database is unknown, one kind is enough. `#table=orders` suits PostgreSQL, even
    # if MySQL would need a database.
    is_one_enough = any(address.is_assumed for address in server.addresses)
    if errors and not (nodes and is_one_enough):
        raise errors[0]
    return _any_of(nodes)


def _targets(
    alternative: Alternative, server: Server, login: LogIn, plan: Plan, validate: Validate
) -> Node:
    """Return the targets for one connection. `plan` still lacks its steps."""
    found, written = alternative
    connection = _outranked(found, written, login.request)

    def with_sources(target: Target) -> Target:
        if target.password and target.has(USER):
            # The output shows the user beside the masked password.
            target = target.without(USER).replace(user=target[USER])
        return target.replace(
            settings=tuple(map(shown, connection.sources.names)),
            tls_settings=tuple(map(shown, found.sources.tls)),
            is_user_secret=_has_one_word(found) and not written.has(USER),
            is_password_inserted=bool(plan.empty_password),
        )

    def planned(target: Target) -> Target:
        if found.scheme in login.spared:
            anonymous = plan._replace(steps=(Step.ANSWER,), no_login=warnings.MAY_LOCK)
            return _with_plan(without_credentials(target), anonymous)
        target = target.replace(must=frozenset(_requirements(alternative, server, login)))
        return _with_plan(target, plan._replace(steps=tuple(_steps(target, found, server))))

    return map_leaves(validate(map_leaves(targets_for(connection, written), with_sources)), planned)


def _steps(target: Target, connection: Connection, server: Server) -> Iterator[Step]:
    """Yield the steps of an attempt that logs in."""
    confirmation = _confirmation(connection, server)
    is_exposed = target.has_credentials() and not wants_tls(target)
    if confirmation is Step.CONFIRM_PROTOCOL or (confirmation and is_exposed):
        yield confirmation
    if _may_verify_with_sslcert(target, connection):
        yield Step.FIND_SSLCERT
    yield Step.LOG_IN
    is_mongodb_host = target.scheme.name == "mongodb" and confirmation is Step.CONFIRM_PROTOCOL
    if is_mongodb_host and target.path != "/" and not target.query:
        yield Step.LOG_IN_AT_ADMIN
    may_lack_database = target.scheme.protocol not in _ALWAYS_HAVE_DATABASE
    if target.path == "/" and target.scheme.databases and may_lack_database:
        yield Step.ACCEPT_LOGIN


def _confirmation(connection: Connection, server: Server) -> Step | None:
    """Return what a probe without credentials must confirm before the login, if anything."""
    service = service_named(connection.scheme)
    if service is None or service.handshake_limit:
        # MySQL greets its clients, and would count that probe as a failed login.
        return None
    if not connection.is_inferred:
        has_own_probe = service.probe and service.category.is_backing_service
        return Step.CONFIRM_PLAIN_TEXT if has_own_probe and not service.negotiates_tls else None
    # PostgreSQL asks for the password. But it cannot be probed for ever at a port of MySQL.
    shares_port = [other.hosts for other in server.connections].count(connection.hosts) > 1
    return None if service.negotiates_tls and not shares_port else Step.CONFIRM_PROTOCOL


def _may_verify_with_sslcert(target: Target, connection: Connection) -> bool:
    """Return True if the driver's string names a file that Prisma would use as its authority."""
    demands = connection.demands
    if not target.has(SSLCERT) or demands.inherits_sslcert or not demands.sslcert:
        return False
    is_settled = target.has(STARTTLS) or (wants_tls(target) and not target[INSECURE])
    return target.has_password() and not is_settled


def _requirements(alternative: Alternative, server: Server, login: LogIn) -> Iterator[Must]:
    """Yield what protects the password at a server of this kind."""
    connection, written = alternative
    if written.scheme.protocol == "redis":
        yield Must.ANSWER_FIRST
    if written.scheme.protocol != "postgresql":
        return
    has_mode = connection.demands.tls is not Tls.UNSPECIFIED or server.has_separate_mode
    if not (has_mode or written.has(TLS) or written.has(INSECURE)):
        # The application may verify the certificate in its code.
        yield Must.PROVE_IDENTITY
    if not login.allows_clear_text:
        yield Must.ACCEPT_HASH


def _with_plan(target: Target, plan: Plan) -> Target:
    if target.scheme.name == "mongodb":
        # The gate does not know which driver reads the settings.
        must = {Must.ANSWER_DIRECTLY}
        if plan.no_login and plan.no_login.warning:
            must.add(Must.REPORT_ACCESS_CONTROL)
        target = target.replace(must=target.must | must)
    return with_plan(target, plan)


def _verification(connection: Connection, server: Server) -> Verification:
    demands = connection.demands
    # After a switch such as `DB_SSL=true`, drivers verify less.
    has_mode = server.has_separate_mode or not connection.sources.tls
    names_authority = has_mode and demands.tls >= Tls.VERIFIED_CA and bool(demands.ca)
    return Verification(min(demands.named_check, demands.tls), names_authority)


def _has_one_word(connection: Connection) -> bool:
    """Return True for `redis://WORD@cache`, whose word is a password for some drivers."""
    sources = connection.sources
    has_own_user = bool(connection.user) and not sources.user
    has_own_password = bool(connection.password) and sources.password in sources.address
    return connection.scheme in ("redis", "rediss") and has_own_user and not has_own_password


def _outranked(connection: Connection, written: Target, request: Request) -> Connection:
    """Return a connection without the fields that the options replace, or that are of no use."""
    sources = connection.sources
    has_token = any(name in TOKEN_OPTIONS for name, _ in written.given)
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


def without_login(
    addresses: list[Address], no_login: NoLogin, given: Given = (), names: tuple[str, ...] = ()
) -> Node:
    """Return anonymous targets for some alternatives, which the settings `names` have."""
    targets = []
    for address in addresses:
        is_assumed = bool(address.service and address.is_assumed)
        plan = Plan((Step.ANSWER,), no_login, may_be_other_product=is_assumed)
        for found in leaves(for_connection(connection_to(address), (), Variables({}))):
            target = found.replace(given=found.given + given, settings=tuple(map(shown, names)))
            targets.append(_with_plan(target, plan))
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

    empty_password = shown(connection.sources.empty_password)

    def finished(target: Target) -> Target:
        target = with_plan(target, plan_of(target)._replace(empty_password=empty_password))
        return target.with_default(INSECURE, requires_tls).replace(
            tls_settings=tuple(map(shown, connection.sources.tls)),
            is_password_inserted=bool(empty_password),
        )

    no_login = warnings.without_credentials(server, values, files)
    return map_leaves(only_answering(server, no_login, given), finished)


def _any_of(nodes: Sequence[Node]) -> Node:
    """Return the only node, or a group that names its products if it has one host."""
    if len(nodes) == 1:
        return nodes[0]
    group = group_of(GroupKind.ANY, nodes)
    targets = list(leaves(group))
    assumed = (target for target in targets if plan_of(target).may_be_other_product)
    products = tuple(dict.fromkeys(_PRODUCTS.get(target.scheme.name, "") for target in assumed))
    has_one_host = len({target.host for target in targets}) == 1
    is_one_server = has_one_host and all(products) and len(products) == len(targets) > 1
    return group.replace(products=products) if is_one_server else group
