"""Explain why a target from discovery has no credentials, and which target would log in."""

from collections.abc import Mapping

from service_precheck.auto.advice import can_be_named
from service_precheck.auto.plan import NoLogin, explained
from service_precheck.catalogue.lookup import same_protocol, service_named
from service_precheck.catalogue.rows import KnownService
from service_precheck.connections import dialects
from service_precheck.connections.connection import Remedy, Unsupported
from service_precheck.connections.demands import Tls
from service_precheck.connections.kinds import Format, is_dialect, kind_of
from service_precheck.core.file_settings import FileSettings
from service_precheck.core.secret_names import is_probably_secret
from service_precheck.discovery.logins.connection import Server
from service_precheck.discovery.logins.credentials import LOGIN_RULES
from service_precheck.discovery.servers.search import connection_to
from service_precheck.discovery.settings.values import shown
from service_precheck.discovery.settings.words import CATEGORIES, products_in, words_in
from service_precheck.net.addresses import host_port
from service_precheck.targets import schemes
from service_precheck.targets.options.security import LOGIN, PASSWORD_ENV

NOT_REQUESTED = NoLogin("auto has #login=false")
MAY_LOCK = explained(
    "refused logins can lock the account", "to log in, write auto#login", is_certain=True
)
_WHOLE_LOGIN = "#user=env(USER_VARIABLE)#password-env=PASSWORD_VARIABLE"
# The options that settle a doubt.
_REMEDIES = {
    Remedy.USER: "#user=NAME",
    Remedy.PASSWORD: "#password-env=VARIABLE",
    Remedy.DATABASE: "#database=NAME",
    Remedy.PRIMARY: "#sentinel=NAME",
    Remedy.SETTING: "",
    Remedy.CA: "#ca=PATH",
    Remedy.CERT: "#cert=PATH",
    Remedy.KEY: "#cert=PATH#key=PATH",
    Remedy.TLS: "#tls",
}


def in_doubt(server: Server, doubt: Unsupported) -> NoLogin:
    """Explain a password that the gate withholds."""
    advice = way_to_log_in(server, doubt)
    return explained(doubt.error.problem, advice, is_certain=True)


def sparing_session(server: Server) -> NoLogin:
    """Explain why an MQTT broker gets no login."""
    reason = "an MQTT broker may then disconnect the application"
    return explained(reason, f"with a user of its own, write {_whole(server)}", is_certain=True)


def unreadable(setting: str, value: str) -> NoLogin:
    """Explain a setting in which the gate can read only the addresses."""
    name = shown(setting)
    if kind_of(value).format is Format.DOTNET:
        advice = f"to log in, write dotnet:mysql:env({name}), or use postgresql or sqlserver there"
        return explained(f"{name} does not show the kind of its database", advice)
    advice = f"to log in, write SCHEME://HOST:PORT{LOGIN}"
    return explained(f"only the address in {name} is readable", advice)


def without_credentials(server: Server, values: Mapping[str, str], files: FileSettings) -> NoLogin:
    """Explain a server without a password in the settings `values`, which include the `files`."""
    connection, setting = server.connections[0], shown(server.setting)
    # A check of the port cannot show whether the server requires a login.
    is_certain = _checks_only_port(server) and _has_any_password(server, values)
    scheme = schemes.built_in(connection.scheme)
    if not (scheme and scheme.has(PASSWORD_ENV)):
        reason = f"the check for {setting} cannot send a password"
        return explained(reason, _way_to_other_check(server), is_certain=is_certain)
    reason = f"there is no password for {setting}"
    if connection.sources.empty_password:
        reason = f"{shown(connection.sources.empty_password)} is empty"
    rules = LOGIN_RULES.get(scheme.protocol)
    lacks_user = not connection.user and (rules is None or rules.needs_user)
    target = f"env({setting}){_WHOLE_LOGIN if lacks_user else _REMEDIES[Remedy.PASSWORD]}"
    advice = f"to log in, write {target if can_be_named(server.setting) else _whole(server)}"
    if files.advice and not connection.sources.empty_password:
        advice = f"{files.advice}; otherwise, {advice}"
    return explained(reason, advice, is_certain=is_certain)


def _checks_only_port(server: Server) -> bool:
    return any(connection_to(address).scheme in ("", "tls") for address in server.addresses[:1])


def _has_any_password(server: Server, values: Mapping[str, str]) -> bool:
    """Return True if the server's own setting, or one about any backing service, has a password."""
    secrets = (name for name in values if is_probably_secret(name) and values[name])
    return "@" in values.get(server.setting, "") or any(map(_is_about_backing_service, secrets))


def _is_about_backing_service(name: str) -> bool:
    subject = name.removesuffix("PASSWORD")  # as in PGPASSWORD
    has_product = any(known.category.is_backing_service for known in products_in(subject))
    return has_product or any(word in CATEGORIES for word in words_in(subject))


def _way_to_other_check(server: Server) -> str:
    """Return the advice for a server whose port is all that the gate checks, or ""."""
    if not _checks_only_port(server):
        return ""
    address = server.addresses[0]
    if address.service is None:
        return f"to log in, write SCHEME://{host_port(address.host, address.port or 0)}{LOGIN}"
    if address.service.probe or address.service.name in dialects.KNOWN:
        return f"`precheck help {address.service.name}` shows a target that logs in"
    return ""


def way_to_log_in(server: Server, doubt: Unsupported) -> str:
    """Return the advice to write a target that leaves no doubt."""
    service = service_named(server.connections[0].scheme)
    variable = f"env({shown(server.setting)})"
    is_variable = can_be_named(server.setting)
    if is_variable and doubt.unless in _REMEDIES:
        return f"to log in, write {variable}{_REMEDIES[doubt.unless]}"
    if is_variable and doubt.unless is Remedy.TLS_MODE and service and service.probe:
        return f"to log in, write {_targets_with_tls(variable, service, server.own_mode)}"
    whole = _whole(server)
    return f"to log in, write {whole}" if whole else ""


def _whole(server: Server) -> str:
    """Return a target that takes nothing from the settings, or "" if no scheme can log in."""
    connection, address = server.connections[0], server.addresses[0]
    scheme, option = connection.scheme, "#sentinel=NAME" if connection.is_sentinel else ""
    if scheme not in schemes.names() and not is_dialect(scheme):
        scheme, option = same_protocol(scheme) or ("", "")
    has_database = connection.database or (scheme == "postgresql" and connection.path.strip("/"))
    place = host_port(address.host, address.port or 0) + ("/DATABASE" if has_database else "")
    return scheme and f"{scheme}://{place}{option}{LOGIN}, with the TLS options that it needs"


def _targets_with_tls(variable: str, service: KnownService, own_mode: Tls) -> str:
    """Return the strict target, and then the lax one, unless the server's own string forbids it."""
    strict, lax = (
        ("#tls=require", "#tls=prefer") if service.negotiates_tls else ("#tls", "#tls=false")
    )
    advice = f"{variable}{strict} (add #ca=PATH for a private authority, or #insecure for any)"
    if own_mode >= Tls.ENCRYPTED:
        return advice
    return f"{advice}, or {variable}{lax} if the application does not require TLS"
