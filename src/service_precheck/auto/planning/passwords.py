"""Decide whether a server gets the password. `auto` and `env(NAME)` both ask `decide`.

The first row that fits counts:

| the case | without an option that asks for more than an answer | with one, like `#role=` |
|---|---|---|
| `auto` has found an MQTT broker | `Spare` | |
| the monitor's `auto` could lock the account | `Spare` | |
| the settings have hosts, but no login | `CheckAnswer`; `LogIn` with one like `#user=` | `LogIn` |
| they leave a doubt about the password | `Withhold` | `Reject` |
| any other | `LogIn` | `LogIn` |

The user's options outrank the settings, and one of them may settle a doubt. So each warning and
error shows the option to add. The functions raise UsageError.
"""

from collections.abc import Sequence
from enum import Enum, auto
from typing import NamedTuple

from service_precheck.auto.plan import NoLogin
from service_precheck.catalogue.lookup import scheme_over_tls, service_named
from service_precheck.catalogue.rows import KnownService
from service_precheck.connections.connection import Connection, Remedy, Unsupported, doubt
from service_precheck.connections.demands import Demands, Tls
from service_precheck.discovery.logins.connection import Server, has_login, with_tls_doubt
from service_precheck.discovery.settings.values import shown
from service_precheck.targets import schemes
from service_precheck.targets.building.connections import doubt_about
from service_precheck.targets.building.options import read_options
from service_precheck.targets.building.single import written_for
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.common_options import COMMON
from service_precheck.targets.option import Given
from service_precheck.targets.options.readiness import DATABASE
from service_precheck.targets.options.security import (
    CA,
    CREDENTIAL_OPTIONS,
    INSECURE,
    SERVER_NAME,
    TLS,
    TOKEN_FILE,
)
from service_precheck.targets.syntax.template import OptionTemplate
from service_precheck.targets.target import Target

from . import warnings

_COMMON = {option.name for option in COMMON}
_OF_CONNECTION = {
    option.name for option in (DATABASE, TLS, CA, SERVER_NAME, INSECURE, *CREDENTIAL_OPTIONS)
}
_PASSWORD_OPTIONS = (
    *("password-env", "password-file"),
    *("sentinel-password", "sentinel-password-env", "sentinel-password-file"),
)
TOKEN_OPTIONS = (TOKEN_FILE.name, "api-key-file")
# These servers lock no account on their own. PostgreSQL may pass a password in clear text to a
# directory, so it gets only a hash.
_NEVER_LOCKING = ("postgresql", "redis", "rediss", "mongodb")
# MySQL can lock one. But it counts each probe without credentials as a failed login, for which
# fail2ban bans the application's address.
_SAFER_WITH_LOGIN = (*_NEVER_LOCKING, "mysql")


class Asker(Enum):
    """Who wants to log in."""

    # The user has written `env(NAME)`.
    USER = auto()
    AUTO = auto()
    # This is `auto` without `#login`. After a rotation, each replica would keep sending the old
    # password.
    MONITOR = auto()


class Request(Enum):
    """What the user's options ask for."""

    # There are only options that every target has, such as `#timeout=`.
    NOTHING = auto()
    # Options such as `#user=` and `#ca=` only describe the connection.
    CONNECTION = auto()
    # Options such as `#role=` and `#table=` ask for more than an answer.
    MORE = auto()


class Alternative(NamedTuple):
    """One connection to a server. `written` has its scheme, and the user's options."""

    connection: Connection
    written: Target


class LogIn(NamedTuple):
    """Require all that the settings and the options do.

    spared: the schemes among several products that get no login, because it could lock the account.
    allows_clear_text: False if a refusal of such a password could do so.
    """

    alternatives: list[Alternative]
    request: Request
    spared: frozenset[str] = frozenset()
    allows_clear_text: bool = True


class CheckAnswer(NamedTuple):
    """Check the server without credentials, and warn if it requires a login."""

    given: Given


class Withhold(NamedTuple):
    """Check the server without credentials, and warn that it gets no password."""

    no_login: NoLogin
    given: Given = ()


class Spare(NamedTuple):
    """Do the same, because even the right password could harm the application."""

    no_login: NoLogin


class Reject(NamedTuple):
    """Exit with an error, because an option needs the login."""

    reason: Unsupported


Decision = LogIn | CheckAnswer | Withhold | Spare | Reject


def decide(
    server: Server, options: Sequence[OptionTemplate], variables: Variables, asker: Asker
) -> Decision:
    """Return the decision from the table in the module's docstring."""
    if asker is not Asker.USER and server.connections[0].scheme in ("mqtt", "mqtts"):
        return Spare(warnings.sparing_session(server))
    if asker is Asker.MONITOR and all(map(_may_lock_account, server.connections)):
        return Spare(warnings.MAY_LOCK)
    request = request_in(options)
    alternatives = [alternative(server, found, options, variables) for found in server.connections]
    common = tuple(pair for pair in alternatives[0].written.given if pair[0] in _COMMON)
    connections = [connection for connection, _ in alternatives]
    is_inferred = any(connection.is_inferred for connection in connections)
    if request is Request.NOTHING and is_inferred and not any(map(has_login, connections)):
        return CheckAnswer(common)
    for connection, written in alternatives:
        if reason := doubt_about(connection, written) or _lacks_tls(connection, written):
            if request is Request.MORE:
                return Reject(reason)
            return Withhold(warnings.in_doubt(server, reason), common)
    if asker is Asker.MONITOR:
        spared = frozenset(found.scheme for found in connections).difference(_SAFER_WITH_LOGIN)
        return LogIn(alternatives, request, spared, allows_clear_text=False)
    return LogIn(alternatives, request)


def _may_lock_account(connection: Connection) -> bool:
    return connection.scheme not in _SAFER_WITH_LOGIN or connection.mechanism == "PLAIN"


def request_in(options: Sequence[OptionTemplate]) -> Request:
    """Return what some options ask for."""
    names = {option.name for option in options} - _COMMON
    if not names:
        return Request.NOTHING
    return Request.CONNECTION if names <= _OF_CONNECTION else Request.MORE


def _lacks_tls(connection: Connection, written: Target) -> Unsupported | None:
    """Return a doubt if separate settings demand TLS, which the scheme leaves to its driver."""
    is_demanded = connection.demands.tls >= Tls.ENCRYPTED and connection.sources.tls
    if is_demanded and has_login(connection) and not written.scheme.has(INSECURE):
        return doubt(f"the gate cannot apply {shown(connection.sources.tls[0])} to this server")
    return None


def alternative(
    server: Server, connection: Connection, options: Sequence[OptionTemplate], variables: Variables
) -> Alternative:
    """Return a connection with its server's doubt about TLS, and with the user's options."""
    if server.tls_doubt and _has_secret(connection, options):
        connection = with_tls_doubt(connection, server.tls_doubt)
    service = service_named(connection.scheme)
    has_tls_scheme = service and service.tls and service.category.is_backing_service
    switches = [option for option in options if option.name == TLS.name]
    if service and has_tls_scheme and switches:
        connection = _with_tls_switch(connection, service, switches, variables)
        options = [option for option in options if option not in switches]
    return Alternative(connection, written_for(connection, options, variables))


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
    return any(option.name in (*_PASSWORD_OPTIONS, *TOKEN_OPTIONS) for option in options)
