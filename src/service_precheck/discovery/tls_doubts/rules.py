"""Decide whether the application may protect a password better than a connection would.

We do not know which of its settings an application uses, and we cannot learn all its words for TLS.
So a server gets a `tls_doubt`, and then no password, in four cases:

1. **One of its own partners may demand more.** It has a parameter that would do so in a URL (see
   `own_options.py`), or it is a hint such as `DB_SSL_REJECT_UNAUTHORIZED=false` (see `tls.py`).
2. **Another setting demands more of the same server;** see `same_server.py`. A host that borrows a
   login also borrows these demands, as `DB_READ_HOST` does from `DB_HOST` or `DB_URL`.
3. **A setting with any prefix may demand TLS for this kind of server** (see `stray_settings.py`),
   and the connection neither meets that nor turns TLS off. A setting with the prefix of another
   server belongs to that server. But `REDIS_CACHE_HOST` may inherit `REDIS_SSL`, so a shorter form
   of our own prefix still counts.
4. **A variant of the settings may demand more,** such as those for a profile (see `variants.py`).
   With it, the connection would have higher demands, or one of these doubts.

Cases 2 and 3 do not apply to `env(NAME)` with a string that names its own mode of TLS, because the
user has chosen that string.

A doubt alone never makes the gate wait for TLS, because a stale URL would then keep a healthy
application down. Only the user's own TLS option can end it; see `with_tls_doubt`.
"""

import re

from service_precheck.connections.connection import Remedy, doubt
from service_precheck.connections.demands import Tls
from service_precheck.core.errors import UsageError
from service_precheck.discovery.logins.connection import Server
from service_precheck.discovery.servers.addresses import Skip
from service_precheck.discovery.servers.search import is_loopback
from service_precheck.discovery.settings import tls
from service_precheck.discovery.settings.names import Key, key_named
from service_precheck.discovery.settings.prefixes import prefixes_of
from service_precheck.discovery.settings.values import shown
from service_precheck.discovery.settings.words import CATEGORIES, product_named

from .own_options import all_demands, is_stricter
from .same_server import ConnectionIndex, Mention, first_label
from .stray_settings import TlsDemand
from .variants import Variant

# Comparing more settings with one connection would take too long. More are a doubt, too.
MAX_COMPARED_SETTINGS = 100
MAX_VARIANTS = 50


def server_with_doubt(index: ConnectionIndex, key: Key, *, is_named: bool = False) -> Server:
    """Return the server in a setting, with its `tls_doubt`. Raises UsageError and Skip.

    `is_named` is True if the user has chosen the setting, with `env(NAME)`.
    """
    server = _without_variants(index, key, is_named=is_named)
    if server.tls_doubt:
        return server
    if len(index.variants) > MAX_VARIANTS:
        problem = f"the settings have more than {MAX_VARIANTS} profiles or JSON values"
        return server._replace(tls_doubt=problem)
    for variant in index.variants:
        if _may_demand_more(index, variant, key, server, is_named=is_named):
            return server._replace(tls_doubt=_may_demand(variant.name, key))
    return _with_other_hosts(index, key, server)


def _with_other_hosts(index: ConnectionIndex, key: Key, server: Server) -> Server:
    """Return a server with a doubt if a variable's password may be for the host of a profile."""
    variables, source = index.settings.variables, server.connections[0].sources.password
    if source == key.name or source not in variables:
        return server
    own = {first_label(address.host) for address in server.addresses}
    for variant in index.variants:
        # A variable outranks the profiles in a file, but not the JSON in another variable.
        is_outranked = key.name in variables and variant.name not in variables
        hosts = () if is_outranked else variant.hosts_in(key.name)
        if any(first_label(host) not in own and not is_loopback(host) for host in hosts):
            problem = f"{variant.name} names another host, to which {shown(source)} could belong"
            return server.with_doubts(doubt(problem, Remedy.PASSWORD))
    return server


def _may_demand_more(
    index: ConnectionIndex, variant: Variant, key: Key, server: Server, *, is_named: bool
) -> bool:
    """Return True for case 4."""
    own = index.of_server(server)
    unread = (TlsDemand(variant.name, (kind,), Tls.VERIFIED) for kind in variant.unread_kinds)
    if any(_is_of_kind(demand, key, own) for demand in unread):
        return True
    # Another profile may name another host, but would still send it the same password.
    addresses = variant.spellings_of(key.name)
    if any(is_stricter(text, key, server.connections) for text in addresses):
        return True
    varied = index.with_variant(variant)
    try:
        other = _without_variants(varied, key, is_named=is_named)
    except Skip, UsageError:
        return True
    is_same = _security_of(other) == _security_of(server)
    changed = () if is_same else varied.of_server(other)
    return bool(other.tls_doubt) or any(_demands_more(mention, own) for mention in changed)


def _security_of(server: Server) -> list[object]:
    return [(connection.demands, connection.unsupported) for connection in server.connections]


def _may_demand(stricter: str, key: Key) -> str:
    return f"{stricter} may demand more security from this server than {shown(key.name)} does"


def _without_variants(index: ConnectionIndex, key: Key, *, is_named: bool) -> Server:
    """Return a server with the doubt for the first three cases."""
    server = index.server_in(key)
    if server.tls_doubt or (is_named and server.own_mode is not Tls.UNSPECIFIED):
        return server
    own = index.of_server(server)
    reason = _stricter_setting(index, key, own) or _unassigned_setting(index, key, own)
    # `DB_SSL=false` ends the doubt from `PG_SSL=true`, but does not also allow clear text.
    is_disputed = server.has_separate_mode and any(
        _is_of_kind(demand, key, own) for demand in index.tls_demands
    )
    has_mode = server.has_separate_mode and not is_disputed
    return server._replace(tls_doubt=reason, has_separate_mode=has_mode)


def _stricter_setting(index: ConnectionIndex, key: Key, own: list[Mention]) -> str:
    """Return the doubt for case 2, or ""."""
    same_login = [*own, *_sharing_login(index, key, own)]
    names = [name for name in index.near(same_login) if name != key.name]
    if len(names) > MAX_COMPARED_SETTINGS:
        return f"more than {MAX_COMPARED_SETTINGS} settings name this host"
    for name in names:
        for other in index.in_setting(name):
            if any(map(other.has_same_server, same_login)) and _demands_more(other, own):
                return _may_demand(shown(name), key)
    return ""


def _sharing_login(index: ConnectionIndex, key: Key, own: list[Mention]) -> list[Mention]:
    """Return the other addresses of the same kind whose partners a host variable uses."""
    if not own[0].is_host_variable:
        return []
    services = {service for mention in own for service in mention.services}
    names = [name for prefix in prefixes_of(key).distinct for name in index.with_prefix(prefix)]
    others = (other for name in names[:MAX_COMPARED_SETTINGS] for other in index.in_setting(name))
    return [other for other in others if other.services & services]


def _demands_more(other: Mention, own: list[Mention]) -> bool:
    demands = all_demands(other.connection)
    return demands is None or not all(mention.connection.demands.meets(demands) for mention in own)


def _unassigned_setting(index: ConnectionIndex, key: Key, own: list[Mention]) -> str:
    """Return the doubt for case 3, or ""."""
    connection = min((mention.connection for mention in own), key=lambda found: found.demands.tls)
    own_settings = tls.settings_of(index.settings, key, is_string=not connection.is_inferred)
    separate, mode = tls.interpret(own_settings), connection.demands.tls
    if mode is Tls.OFF or (separate.is_off and mode < Tls.ENCRYPTED):
        return ""
    unmet = [
        demand
        for demand in index.tls_demands
        # The connection has already followed its own settings, as far as they are meant to apply.
        if mode < demand.tls and demand.name not in connection.sources.tls
    ]
    if len(unmet) > MAX_COMPARED_SETTINGS:
        return f"more than {MAX_COMPARED_SETTINGS} settings may demand TLS"
    for demand in unmet:
        if _is_of_kind(demand, key, own) and not _is_of_other_server(index, demand, key, own):
            what = "TLS" if mode < Tls.ENCRYPTED else "a verified certificate"
            return f"{shown(demand.name)} may demand {what} from this server"
    return ""


def _is_of_kind(demand: TlsDemand, key: Key, found: list[Mention]) -> bool:
    return any(demand.may_be_for(service, key) for mention in found for service in mention.services)


def _is_of_other_server(
    index: ConnectionIndex, demand: TlsDemand, key: Key, own: list[Mention]
) -> bool:
    """Return True if a demand's setting starts with the prefix of another server's address."""
    words, own_words = key_named(demand.name).words, set(prefixes_of(key).own)
    for end in range(1, len(words) + 1):
        # `REDIS` is a shorter form of both `REDIS_CACHE` and `CACHE_REDIS`.
        is_shorter_form = own_words.issuperset(words[:end])
        for name in () if is_shorter_form else index.with_prefix(words[:end]):
            is_owner = _is_other_owner(index, name, demand, own)
            if is_owner and not _is_leftover(index, name, key, own):
                return True
    return False


def _is_leftover(index: ConnectionIndex, name: str, key: Key, own: list[Mention]) -> bool:
    """Return True for `DB_HOST=localhost`, which applications keep although they use a URL.

    A word such as `REPORTS`, which our own address `key` lacks, shows a real second server.
    """
    further = set(key_named(name).subject) - set(key.subject)
    if not all(word in CATEGORIES or product_named(word) for word in further):
        return False
    is_local = [is_loopback(host) for host, _ in index.servers.places(name)]
    is_own_local = any(is_loopback(label) for mention in own for label in mention.labels)
    return bool(is_local) and all(is_local) and not is_own_local


def _is_other_owner(
    index: ConnectionIndex, name: str, demand: TlsDemand, own: list[Mention]
) -> bool:
    """Return True if the address `name` is that of another server, for which the demand may be."""
    key, others = key_named(name), index.in_setting(name)
    if others:
        is_same = any(other.has_same_server(mention) for other in others for mention in own)
        return _is_of_kind(demand, key, others) and not is_same
    # Nothing shows the kind of server at `DB_REPORTS_HOST`, but `DB_REPORTS_SSL` belongs to it.
    host = index.settings.values[name].lower()
    if not re.fullmatch(r"[\w.-]+", host) or not set(demand.subject) <= set(key.subject):
        return False
    return all(first_label(host) not in mention.labels for mention in own)
