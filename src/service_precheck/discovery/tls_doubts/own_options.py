"""Find out what the parameters in a separate setting would demand if they were in a URL.

`tls.py` follows the usual parameters in a setting like `DB_OPTIONS`. But only the readers of URLs
know all of a driver's, such as `channel_binding=require`. So this module asks them, too. If their
result demands more than the connection does, the gate sends no password. An option for TLS ends
that doubt, but the other demands, such as channel binding, then still apply.
"""

import re
from contextlib import suppress

from service_precheck.connections import reader
from service_precheck.connections.connection import Connection, Parts, Remedy, Unknown, doubt
from service_precheck.connections.demands import (
    TLS_SCHEMES,
    Demands,
    Tls,
    is_about_security,
    needed_tls,
)
from service_precheck.connections.kinds import Format, Kind
from service_precheck.core.errors import UsageError
from service_precheck.discovery.logins.connection import Server
from service_precheck.discovery.servers.index import ServerIndex
from service_precheck.discovery.settings import tls
from service_precheck.discovery.settings.names import Key
from service_precheck.discovery.settings.placeholders import is_placeholder
from service_precheck.discovery.settings.prefixes import names_service, prefixes_of
from service_precheck.discovery.settings.values import shown
from service_precheck.discovery.settings.words import words_in

# An unsupported setting with one of these remedies concerns only the account. Any other one may
# hide a demand on the server.
_OF_ACCOUNT = (Remedy.USER, Remedy.PASSWORD, Remedy.DATABASE, Remedy.PRIMARY)
# A placeholder in a setting with one of these endings may stand for any parameter.
_LISTS_PARAMETERS = ("options", "parameters", "params")


def with_parameters(index: ServerIndex, key: Key, server: Server) -> Server:
    """Return a server with a doubt for the parameters that it misses in the partners of `key`."""
    is_string = not server.connections[0].is_inferred
    if is_string and not names_service(prefixes_of(key).shared):
        # Beside `SHOP_DSN`, most settings are about something else.
        return server
    for partner, words in tls.with_prefix(index.settings, key):
        is_own = partner.name == key.name
        was_read_as_string = is_string if is_own else bool(index.readable(partner.name))
        value = index.settings.values[partner.name]
        if words == ("channel", "binding"):
            value = f"channel_binding={value}"
        if partner.is_skipped or was_read_as_string:
            continue
        is_hidden = "".join(partner.words).endswith(_LISTS_PARAMETERS) and _hides_names(value)
        if not (is_hidden or is_stricter(value, key, server.connections)):
            continue
        problem = f"the gate cannot apply a security setting in {shown(partner.name)}"
        connections = [_beyond_tls(own, value, problem) for own in server.connections]
        server = server._replace(connections=connections, tls_doubt=server.tls_doubt or problem)
    return server


def _hides_names(value: str) -> bool:
    """Return True for `a=1&${MORE}`, but not for `search_path=${SCHEMA}`."""
    return is_placeholder(re.sub(r"(?<=\w)=[^\s&;]*", "", value))


def _beyond_tls(own: Connection, value: str, problem: str) -> Connection:
    """Return a connection with those demands in a value that a user's `#tls=` does not replace."""
    in_url = as_url(own.scheme, value)
    demands = own.demands._replace(
        tls_1_3=own.demands.tls_1_3 or in_url.demands.tls_1_3,
        channel_binding=own.demands.channel_binding or in_url.demands.channel_binding,
        login_methods=own.demands.login_methods or in_url.demands.login_methods,
        key_retrieval=own.demands.key_retrieval and in_url.demands.key_retrieval,
    )
    others = (pair for pair in tls.parameters_in(value) if not tls.is_about_tls(words_in(pair[0])))
    unsupported = as_url(own.scheme, "&".join(map("=".join, others))).unsupported
    doubts = (doubt(problem),) if any(setting.unless is None for setting in unsupported) else ()
    return own._replace(demands=demands, unsupported=own.unsupported + doubts)


def is_stricter(value: str, key: Key, connections: list[Connection]) -> bool:
    """Return True if a text with parameters, or a URL, may demand more than the connections."""
    if is_tls_url(value, key) and connections[0].demands.tls < Tls.ENCRYPTED:
        return True
    pairs = [(own.demands, all_demands(as_url(own.scheme, value))) for own in connections]
    # If the database may be of two kinds, it is enough that one of their readers knows the value.
    known = [(own, in_url) for own, in_url in pairs if in_url is not None]
    return not known or not all(own.meets(in_url) for own, in_url in known)


def is_tls_url(value: str, key: Key) -> bool:
    """Return True for a URL with TLS for the server in `key`, even for `rediss://${HOST}`."""
    url = re.match(r"(\w{1,20})://", value)
    if url and url[1].lower() == "https":
        return bool(key.backing_service and key.backing_service.serves_http)
    return bool(url and url[1].lower() in TLS_SCHEMES)


def as_url(scheme: str, value: str) -> Connection:
    """Return the connection of a URL that has only the parameters for security from a value."""
    parameters = []
    for dotted, text in tls.parameters_in(value):
        name = dotted.rpartition(".")[2]
        # A name with a hyphen before it is an option for the server, as in `--auth-host=md5`.
        if not name.startswith("-") and (is_about_security(name) or text.lower() in TLS_SCHEMES):
            parameters.append((name, text))
    kind = Kind(Format.URL, scheme)
    if parameters and kind.service:
        with suppress(UsageError):
            return reader.interpret(Parts(kind, ("host",), parameters=tuple(parameters)), {})
    unknown = (Unknown(name, text, may_be_secret=True) for name, text in parameters)
    return Connection(scheme, (), unknown=tuple(unknown))


def all_demands(connection: Connection) -> Demands | None:
    """Return the demands with those of the unknown parameters, or None if they are unclear."""
    if any(setting.unless not in _OF_ACCOUNT for setting in connection.unsupported):
        return None
    demands = connection.demands
    for name, value, _ in connection.unknown:
        needed = needed_tls(name, value)
        if needed is None:
            return None
        demands = demands.with_more(Demands(needed))
    return demands
