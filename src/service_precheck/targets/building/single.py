"""Build the target for one address with its options. The functions raise UsageError."""

import re
from collections.abc import Mapping, Sequence

from service_precheck.connections import connectors, reader
from service_precheck.connections.connection import Connection
from service_precheck.connections.formats import url
from service_precheck.connections.kinds import (
    SEVERAL_URLS,
    Format,
    Kind,
    is_sqlite,
    kind_of,
    precedes_url,
)
from service_precheck.connections.parameters import Parameters
from service_precheck.connections.text import Text, strictly_decoded
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError, invalid, labelled
from service_precheck.core.secrets import Secrets
from service_precheck.core.text import percent_decoded
from service_precheck.targets import schemes
from service_precheck.targets.advice import misplaced
from service_precheck.targets.groups import AUTO, GROUP_START, Group, GroupKind, Node
from service_precheck.targets.spelling import IN_PATH
from service_precheck.targets.syntax.reader import check_characters
from service_precheck.targets.syntax.template import OptionTemplate, TargetTemplate
from service_precheck.targets.target import Form, Scheme, Target

from . import secrets
from .connections import check_host_count, divided, reject_password_in, targets_for
from .options import blaming_plugin, read_options
from .variables import Variables

# A variable's value that starts like this is an attempt to control the gate.
_NOT_AN_ADDRESS = rf"{GROUP_START.pattern}|(?i:(?:\w+:)*exec(?:\+\w+)*:/)"


def read_single(
    template: TargetTemplate, variables: Variables, environment: Mapping[str, str]
) -> Node:
    """Return a target, or a group if a driver's URL has several hosts.

    Its scheme has not yet checked it. `environment` may contain the variables of libpq.
    """
    if problems := variables.problems(template.variables):
        raise UsageError(*problems)
    if template.address.written == AUTO:
        from service_precheck.targets import auto  # noqa: PLC0415 other targets do not need it

        given = read_options(template.options, auto.SCHEME, variables)
        return Target(auto.SCHEME, host=AUTO, bare=True, given=given)
    _reject_bare_variable(template.address.written, variables)
    address = variables.fill(template.address)
    _check_values(template, address.outline, variables)
    try:
        if brokers := reader.brokers_in(address):
            check_host_count(len(brokers))
            nodes = [_read(url, template.options, variables, {}) for url in brokers]
            return group_of(GroupKind.ANY, nodes)
        return _read(address, template.options, variables, environment)
    except UsageError as error:
        if not template.address.variables:
            raise
        raise without_corrected_address(error) from None


def without_corrected_address(rejection: UsageError) -> UsageError:
    """Return the same errors for an address with variables. A correction would show the values."""
    errors = (error if error.option else error._replace(corrected="") for error in rejection.errors)
    return UsageError(*errors)


def group_of(kind: GroupKind, nodes: Sequence[Node]) -> Group:
    """Return a group of nodes with the same options. It takes over those that groups have."""
    members: list[Node] = []
    for node in nodes:
        member = node.replace(given=divided(node.given)[1])
        if member not in members:
            members.append(member)
    need = 1 if kind is GroupKind.ANY else len(members)
    return Group(kind, need, tuple(members), divided(nodes[0].given)[0])


def _reject_bare_variable(name: str, variables: Variables) -> None:
    """Reject `DATABASE_URL` for `env(DATABASE_URL)`. The gate would wait for such a host."""
    if name.isupper() and name in variables.values:
        advice = f"write env({name}), or dns://{name} for a host with this name"
        raise invalid(f"{name} is the name of a variable", advice)


def _check_values(template: TargetTemplate, address: str, variables: Variables) -> None:
    """Reject a value that is not an address in the place of one, and a secret that would show."""
    for variable in template.address.variables:
        secrets.check_in_address(variable, variables)
        if not variable.is_address:
            continue
        if found := re.match(_NOT_AN_ADDRESS, address):
            what = "a group or a negation" if found[0].endswith("(") else "a program"
            raise UsageError(
                InvalidInput(
                    f"the environment variable {variable.name} contains {what}, not an address",
                    "set it to a host or a URL; to pass whole targets in a variable, use "
                    "PRECHECK_TARGETS",
                    part=variable.written,
                    kind=ErrorKind.VARIABLE,
                )
            )
        check_characters(address)


def _read(
    address: Text,
    options: Sequence[OptionTemplate],
    variables: Variables,
    environment: Mapping[str, str],
) -> Node:
    connectors.reject_scheme(address.outline)
    kind = kind_of(address.outline)
    if is_sqlite(address.outline) and not any(name in ("table", "query") for _, name, _ in options):
        # Each framework spells the path in its own way, and only these options need it.
        return for_connection(_sqlite(address), options, variables)
    if kind.format in (Format.DOTNET, Format.DOTNET_REDIS):
        misplaced.reject_settings_in(options, kind)
    scheme = scheme_of(kind, address.outline)
    try:
        if scheme and scheme.form in (Form.PATH, Form.OBJECT):
            path = _path(address[len(kind.prefix) :], scheme)
            return _written(scheme, options, variables).replace(path=path)
        with labelled(kind=ErrorKind.HOST):
            connection = reader.read(address, environment)
        return for_connection(connection, options, variables)
    except UsageError as error:
        from service_precheck.targets.advice import did_you_mean  # noqa: PLC0415 only for errors

        raise UsageError(*did_you_mean.with_advice(error.errors, address.outline, scheme)) from None


def for_connection(
    connection: Connection, options: Sequence[OptionTemplate], variables: Variables
) -> Node:
    """Return the target or group for a connection. Its scheme has not yet checked it."""
    written = written_for(connection, options, variables)
    with blaming_plugin(written.scheme):
        return targets_for(connection, written)


def written_for(
    connection: Connection, options: Sequence[OptionTemplate], variables: Variables
) -> Target:
    """Return a target with only the scheme of a connection, and the user's options."""
    if connection.scheme:
        return _written(_load(connection.scheme), options, variables)
    if connection.unsupported:
        raise UsageError(connection.unsupported[0].error)
    # Check a connection if there is a port, else look up the name.
    name = "tcp" if any(host.port for host in connection.hosts) else "dns"
    return _written(_load(name), options, variables).replace(bare=True)


def _written(scheme: Scheme, options: Sequence[OptionTemplate], variables: Variables) -> Target:
    """Return a target with only its options, and the secrets in them."""
    with Secrets() as found:
        given = read_options(options, scheme, variables)
    return Target(scheme, given=given, secrets=tuple(found.values))


def scheme_of(kind: Kind, address: str) -> Scheme | None:
    """Return the scheme that the start of an address names, or None if only the rest shows it."""
    if kind.service:
        return schemes.built_in(kind.scheme) or _load(kind.service)
    return _load(kind.scheme, address) if kind.format is Format.URL else None


def _load(name: str, address: str = "") -> Scheme:
    try:
        scheme = schemes.load(name) if name.isascii() and name else None
    except schemes.Unusable as error:
        is_missing = isinstance(error.__cause__, ImportError)
        advice = (
            "install it with its dependencies"
            if is_missing
            else "report this to the package's authors"
        )
        raise invalid(f"the package that adds {name}:// does not load: {error}", advice) from None
    if scheme is None:
        from service_precheck.targets.advice import did_you_mean  # noqa: PLC0415 only for errors

        raise UsageError(did_you_mean.unknown_scheme(address or f"{name}://"))
    return scheme


def _sqlite(address: Text) -> Connection:
    """Return a connection without a file. Raises UsageError if an option is in the query."""
    parameters = Parameters(url.parameters(address.cut("?")[1], percent_decoded))
    connection = Connection("sqlite", ())
    misplaced.reject_in_connection(parameters.finish(connection), _load("sqlite"))
    return connection


def _path(text: Text, scheme: Scheme) -> str:
    """Return the path of a file, or that of an object such as `job/migrate`."""
    path, typed = text.joined(strictly_decoded), text.outline
    if precedes_url(typed):
        raise UsageError(SEVERAL_URLS)
    if scheme.form == Form.PATH:
        if not path.startswith("/"):
            raise invalid("the path is not absolute", part=typed)
        if " " in typed:
            advice = "write each argument as #arg=" if scheme.option("arg") else "write %20 for it"
            raise invalid("the path contains a space", advice, part=typed[typed.index(" ") :])
        for mark in IN_PATH.decode():
            if mark in typed:
                advice = f"name one file, or write %{ord(mark):02X} if it is a part of the name"
                raise invalid(f"{mark!r} is not a wildcard", advice, part=mark)
    reject_password_in(path, scheme)
    return path
