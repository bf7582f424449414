"""Build the targets that require the same as a connection. The functions raise UsageError.

The user's own options always replace those that follow from the connection.
"""

import re
from collections.abc import Iterator

from service_precheck.connections.connection import Connection, Failover, Remedy, Unsupported
from service_precheck.connections.hosts import NO_HOST, Host
from service_precheck.connections.parameters import listed
from service_precheck.core.errors import ErrorKind, UsageError, invalid, labelled
from service_precheck.core.secret_names import password_start
from service_precheck.core.secrets import Secrets
from service_precheck.net.addresses import is_address, one_spelling
from service_precheck.targets.advice import misplaced
from service_precheck.targets.groups import GROUP_OPTION_NAMES, Group, GroupKind, Node
from service_precheck.targets.option import Given
from service_precheck.targets.options.readiness import DATABASE, SENTINEL
from service_precheck.targets.options.security import (
    ALPN,
    AWS_IAM,
    CA,
    CERT,
    INSECURE,
    KEY,
    MIN_DAYS,
    PASSWORD_ENV,
    PASSWORD_FILE,
    SERVER_NAME,
    TLS,
    UNIX_SOCKET,
    USER,
)
from service_precheck.targets.spelling import quoted
from service_precheck.targets.target import Form, Scheme, Target

from . import demands

# Each host becomes a target with its own copy of the secrets.
MAX_HOSTS = 1000
_PASSWORD_OPTIONS = (PASSWORD_ENV, PASSWORD_FILE, AWS_IAM)
# One of these options replaces a setting that the gate does not support.
_REMEDIES = {
    Remedy.CA: (CA, INSECURE),
    Remedy.CERT: (CERT,),
    Remedy.KEY: (KEY,),
    Remedy.TLS: (TLS,),
    Remedy.TLS_MODE: (TLS, CA, INSECURE, SERVER_NAME, CERT, MIN_DAYS, ALPN, AWS_IAM),
    Remedy.USER: (USER,),
    Remedy.PASSWORD: _PASSWORD_OPTIONS,
    Remedy.DATABASE: (DATABASE,),
    Remedy.PRIMARY: (SENTINEL,),
    Remedy.SETTING: (),
}


def targets_for(connection: Connection, written: Target) -> Node:
    """Return a target, or a group with one for each host. `written` has the scheme and options."""
    if written.scheme.form == Form.PATH:
        return written.replace(path=connection.socket)
    connection = connection._replace(demands=demands.overridden(connection.demands, written))
    with labelled(kind=ErrorKind.PARAMETER):
        _reject_unsupported(connection, written)
    if written.has(DATABASE):
        connection = connection._replace(database=written[DATABASE], creates_database=False)
        written = written.without(DATABASE)
    target = _with_settings(connection, _with_address(connection, written))
    with labelled(kind=ErrorKind.HOST):
        return _for_each_host(connection, target)


def _for_each_host(connection: Connection, target: Target) -> Node:
    hosts = connection.hosts
    if len(hosts) < 2 or connection.failover is Failover.CLUSTER:
        return _at(hosts, target)
    check_host_count(len(hosts))
    of_group, of_members = divided(target.given)
    first = _at(hosts[:1], target.replace(given=of_members))
    others = tuple(_at((host,), first).replace(notes=()) for host in hosts[1:])
    if connection.failover is Failover.FIRST_AND_ANY:
        return Group(GroupKind.ALL, 2, (first, Group(GroupKind.ANY, 1, others)), of_group)
    return Group(GroupKind.ANY, 1, (first, *others), of_group)


def check_host_count(count: int) -> None:
    """Reject an address that would become a huge group."""
    if count > MAX_HOSTS:
        raise invalid("the URL has too many hosts", "write several targets")


def divided(given: Given) -> tuple[Given, Given]:
    """Return the options that belong to a whole group, and those for each of its members."""
    of_group = tuple(pair for pair in given if pair[0] in GROUP_OPTION_NAMES)
    return of_group, tuple(pair for pair in given if pair[0] not in GROUP_OPTION_NAMES)


def doubt_about(connection: Connection, written: Target) -> Unsupported | None:
    """Return the reason to send no password, if the connection has no other error before it."""
    if unresolved := _unresolved(connection, written):
        return unresolved if unresolved.is_doubt else None
    connection = connection._replace(demands=demands.overridden(connection.demands, written))
    error = next(demands.errors(connection, written.scheme), None)
    return None if error is None else Unsupported(error, is_doubt=True)


def _unresolved(connection: Connection, written: Target) -> Unsupported | None:
    """Return the first unsupported setting that none of the user's options replaces."""
    for setting in connection.unsupported:
        if setting.unless is None or not any(map(written.has, _REMEDIES[setting.unless])):
            return setting
    return None


def _reject_unsupported(connection: Connection, written: Target) -> None:
    if unresolved := _unresolved(connection, written):
        raise UsageError(unresolved.error)
    misplaced.reject_in_connection(connection, written.scheme)
    if errors := list(demands.errors(connection, written.scheme)):
        raise UsageError(*errors)


def _with_address(connection: Connection, target: Target) -> Target:
    """Return the target with the credentials, the path and the query."""
    scheme, path = target.scheme, connection.path or "/"
    if re.search(r"\?\w+=", connection.database):
        advice = "write the ? and each name in the target, as in /env(NAME)?sslmode=env(MODE)"
        raise invalid("the name of the database contains a parameter", advice)
    if connection.database:
        path += quoted(connection.database, b"/?@ $")
    if scheme.form in (Form.NAME, Form.HOST_PORT):
        if connection.user or connection.password:
            raise invalid(f"{scheme.name}:// does not take credentials", part="@")
        if path != "/" or connection.query:
            raise invalid(f"{scheme.name}:// takes no path", part=connection.path)
        return target
    reject_password_in(path, scheme)
    user = connection.user or ("" if target.has(USER) else connection.default_user)
    password = connection.password
    if not password and not names_password(target):
        password = connection.default_password
    return target.replace(user=user, password=password, path=path, query=connection.query)


def reject_password_in(path: str, scheme: Scheme) -> None:
    """Reject a path such as `/shop;password=x`, because the output shows paths."""
    if password_start(path):
        advice = "use #password-file=PATH" if scheme.has(PASSWORD_FILE) else "remove it"
        problem = "the path contains a password, which the output would show"
        raise invalid(problem, f"{advice}; only a ? starts the parameters of a URL", part=path)


def names_password(target: Target) -> bool:
    """Return True if an option of a target supplies the password."""
    return any(map(target.has, _PASSWORD_OPTIONS))


def _with_settings(connection: Connection, written: Target) -> Target:
    """Return the target with the options and the notes that follow from the connection."""
    target = demands.honouring(connection.demands, written)
    target = target.with_default(UNIX_SOCKET, connection.socket)
    target = target.with_default(PASSWORD_FILE, connection.password_file)
    if target.scheme.follow:
        target = target.scheme.follow(target, connection)
    notes = list(connection.notes)
    variable = connection.password_variable
    if variable and target.login_user and not (target.password or names_password(target)):
        target = target.with_default(PASSWORD_ENV, variable)
        notes.append(f"the target has no password, so it uses {variable}")
    if ignored := [parameter for parameter in connection.unknown if parameter.value]:
        pronoun = "them" if len(ignored) > 1 else "it"
        notes.append(f"the gate does not know {listed(ignored)}, and ignores {pronoun}")
    # The output shows what the connection requires before what the user has added.
    derived = target.replace(given=target.given[len(written.given) :])
    with Secrets(target.secrets) as secrets:
        given = (*_as_if_written(derived), *written.given)
    return target.replace(given=given, secrets=tuple(secrets.values), notes=tuple(notes))


def _as_if_written(target: Target) -> Iterator[tuple[str, object]]:
    """Let each option check its text, and register its secrets, as it does for the user's."""
    kinds = {option.name: option.kind for option in target.given_options}
    for name, value in target.given:
        yield name, kinds[name].read(value) if isinstance(value, str) else value


def _at(hosts: tuple[Host, ...], target: Target) -> Target:
    """Return the target with these hosts, each with its port or the scheme's default."""
    scheme = target.scheme
    if not hosts and scheme.has_driver:
        return target
    if not hosts:
        raise UsageError(NO_HOST)
    if len(hosts) > 1 and scheme.form != Form.HOSTS:
        advice = "write any(A, B) with a target for each host, or all(A, B) if all must be ready"
        raise invalid(f"{scheme.name}:// takes one host", advice)
    if scheme.form == Form.NAME:
        _check_name(hosts[0], is_bare=target.bare)
        return target.replace(host=hosts[0].name)
    if scheme.port is None and not all(host.port for host in hosts):
        raise invalid("the port is missing")
    (name, port), *more = places = [(name, port or scheme.port or 0) for name, port in hosts]
    if len({(one_spelling(name), port) for name, port in places}) < len(places):
        raise invalid("a host appears twice", "name each host once")
    return target.replace(host=name, port=port or None, more=tuple(more))


def _check_name(host: Host, *, is_bare: bool) -> None:
    if host.port:
        raise invalid("a name lookup takes no port", part=f":{host.port}")
    if is_address(host.name):
        problem = "this is an IP address, so there is no name to look up"
        raise invalid(problem, "write ADDRESS:PORT to check a port")
    if is_bare and host.name.isdecimal():
        raise invalid("this is a port number without a host")
