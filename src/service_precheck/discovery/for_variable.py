"""Find the server for a target that is only `env(NAME)`.

The user has chosen the variable, so the reasons for which `auto` skips a setting do not apply.
"""

from collections.abc import Mapping
from contextlib import suppress

from service_precheck.catalogue.lookup import substitute_for
from service_precheck.connections import reader
from service_precheck.connections.connection import Sources
from service_precheck.connections.demands import Demands, Tls
from service_precheck.connections.kinds import kind_of
from service_precheck.connections.text import Text
from service_precheck.core.errors import UsageError
from service_precheck.core.file_settings import NO_FILES, FileSettings

from .logins.connection import Server, server_in, with_tls
from .logins.credentials import LOGIN_RULES
from .servers.addresses import Address, Skip
from .servers.index import ServerIndex
from .settings.names import Key, key_named
from .settings.values import Settings
from .settings.words import names_scheme
from .tls_doubts.rules import server_with_doubt
from .tls_doubts.same_server import ConnectionIndex


def server_named(
    variables: Mapping[str, str],
    name: str,
    environment: Mapping[str, str],
    files: FileSettings = NO_FILES,
) -> Server | None:
    """Return the server that a setting names, or None. `environment` has libpq's variables."""
    settings = Settings(variables, files, named=name)
    if name not in settings.values or settings.values[name] != settings.exact[name]:
        # The application may not accept the quotes around the value.
        return None
    key = key_named(name)
    if _is_further_database(settings, key):
        key = key._replace(is_database=True)
    index = ServerIndex(settings)
    with suppress(Skip, UsageError):
        addresses = index.addresses(key)
        if not addresses:
            return _vault(settings, name)
        if not any(map(_is_endpoint, addresses)):
            return server_with_doubt(ConnectionIndex(index, environment), key, is_named=True)
    return None


def address_for(values: Mapping[str, str], partner: str) -> str:
    """Return the variable with the address that a partner such as `DB_NAME` completes, or ""."""
    if key_named(partner).is_address or "://" in values[partner]:
        return ""
    index = ServerIndex(Settings(values))
    # `DB_HOST` comes before `DB_READ_HOST`, which only borrows its partners.
    for name in sorted(filter(index.readable, index.settings.values), key=len):
        with suppress(Skip, UsageError):
            connections = server_in(index, key_named(name), {}).connections
            if name != partner and any(partner in found.sources.names for found in connections):
                return name
    return ""


def _is_further_database(settings: Settings, key: Key) -> bool:
    """Return True for `DB_ANALYTICS_HOST` beside `DB_HOST`, or beside its own password."""
    for end, word in enumerate(key.subject if key.says_host else (), 1):
        if word in ("db", "database"):
            partners = ("".join(key.subject[:end]) + "host", key.connection + "password")
            return bool(settings.named(partners))
    return False


def _is_endpoint(address: Address) -> bool:
    """Return True for an HTTP URL that a plain request checks better than we could."""
    service = address.service
    if not address.is_http or service is None or service.name in LOGIN_RULES:
        return False
    return address.has_path or not service.probe


def _vault(settings: Settings, name: str) -> Server | None:
    """Return the catalogue's check for `VAULT_ADDR`. Raises UsageError."""
    key, substitute = key_named(name), substitute_for("vault")
    assert substitute
    is_http = kind_of(settings.values[name]).scheme in ("http", "https")
    if not (is_http and names_scheme(name, "vault")):
        return None
    written = reader.read(Text(settings.values[name]), {})
    # Other products have a vault, too.
    has_usual_port = any(host.port == substitute.port for host in written.hosts)
    is_vault = key.ending.startswith("addr") or has_usual_port
    if not is_vault or written.path.strip("/") or written.query:
        return None
    check = reader.read(Text(substitute.form.format("vault")), {})
    connection = written._replace(path=check.path, query=check.query, sources=Sources((name,)))
    if written.scheme == "https":
        connection = with_tls(settings, key, connection._replace(demands=Demands(Tls.VERIFIED)))
    return Server(name, [], [connection._replace(unsupported=written.unsupported)])
