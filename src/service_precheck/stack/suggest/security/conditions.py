"""Turn a client's security settings into the conditions for a gate's login."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from service_precheck.catalogue.lookup import signs_of_all
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.containers.secrets import SecretValue
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.stack.suggest.settings.files import mount_for
from service_precheck.targets.drivers import libpq
from service_precheck.targets.drivers.demands import Demands, Tls

from .doubts import doubts
from .own_settings import own_settings
from .scope import own_stem
from .vocabulary import SecuritySetting

_NO_KEY_RETRIEVAL = re.compile(signs_of_all(lambda rules: rules.no_key_retrieval), re.IGNORECASE)
_NO_EQUIVALENT = "the gate has no exact equivalent of a security setting"


@dataclass(frozen=True)
class LoginConditions:
    """The conditions for a gate's login. The reasons never contain a value.

    is_in_address: True if the client's address contains all of the `demands` itself.
    obstacle: the reason why the gate cannot connect as the client does, or "".
    doubt: the reason why the client may have further demands, or "".
    """

    demands: Demands = field(default_factory=Demands)
    is_in_address: bool = False
    obstacle: str = ""
    doubt: str = ""


def login_conditions(client: ClientSettings) -> LoginConditions:
    """Return the conditions under which a gate is as careful as the client."""
    settings = list(own_settings(client))
    variables = sorted({setting.variable for setting in settings})
    doubt = next(doubts(client, variables), "")
    if all(setting.is_off for setting in settings):
        return LoginConditions(_demands_without_tls(settings, client), doubt=doubt)

    parameters = {setting.parameter: setting.value for setting in settings}
    demands = libpq.demands({}, parameters)
    obstacles = [
        *_unclear_settings(settings, parameters, client),
        *_inexact_demands(demands, parameters, client),
    ]
    if obstacles:
        return LoginConditions(obstacle=f"{obstacles[0]} ({', '.join(variables)})")
    return LoginConditions(demands, is_in_address=variables == [client.address_name], doubt=doubt)


def _demands_without_tls(settings: list[SecuritySetting], client: ClientSettings) -> Demands:
    if not any(setting.value == "disable" for setting in settings):
        return Demands()
    for name in client.neighbors.same:
        url = client.container.reveal(name)
        if url and _NO_KEY_RETRIEVAL.match(url):
            return Demands(Tls.OFF, key_retrieval=False)
    return Demands()


def _unclear_settings(
    settings: list[SecuritySetting], parameters: dict[str, str], client: ClientSettings
) -> Iterator[str]:
    """Yield the reasons why we do not know what the client demands."""
    for setting in settings:
        if _is_secret(setting, client.container):
            yield "a security setting is secret, or not in the input"
        if not setting.is_understood:
            yield _NO_EQUIVALENT
        if setting.value != parameters[setting.parameter]:
            yield "the security settings contradict each other"
        if _fits_other_server(setting.variable, client):
            yield "a security setting may belong to another server"


def _is_secret(setting: SecuritySetting, container: ResolvedContainer) -> bool:
    if container.reveal(setting.variable) is None:
        return True
    # The gate's options and mounts would show a path.
    value = container.environment.get(setting.variable)
    return setting.is_path and isinstance(value, SecretValue)


def _fits_other_server(name: str, client: ClientSettings) -> bool:
    stem = own_stem(name, client)
    if not stem or name in client.neighbors.same:
        return False
    return client.neighbors.share(stem)


def _inexact_demands(
    demands: Demands, parameters: dict[str, str], client: ClientSettings
) -> Iterator[str]:
    """Yield the reasons why a gate with these demands would differ from the client."""
    mode = parameters.get("sslmode")
    has_ca_file = "sslrootcert" in parameters
    if demands.unsupported or not client.rules.tls_on_same_port:
        yield _NO_EQUIVALENT
    if demands.tls is Tls.ENCRYPTED and not client.rules.require_is_unverified:
        yield "the application may verify the server's certificate"
    if has_ca_file and mode != "verify-full":
        yield "the application may not verify the server's name, but the gate would"
    if "sslcert" in parameters and mode is None:
        yield "the settings have a certificate, but no mode for TLS"
    if demands.tls is Tls.VERIFIED and not has_ca_file:
        yield "the application uses TLS, but its settings name no CA file"
    for path in demands.files:
        if mount_for(path, client.container) is None:
            yield "the gate cannot mount or read a file for TLS"
