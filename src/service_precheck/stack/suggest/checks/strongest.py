"""Choose the strongest check for one address."""

from __future__ import annotations

import re
from collections.abc import Iterator

from service_precheck.catalogue.lookup import service_named
from service_precheck.stack.model.api.sources import ValueFrom, VolumeMount
from service_precheck.stack.model.needs.servers import Server
from service_precheck.stack.suggest.security.conditions import LoginConditions, login_conditions
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.stack.suggest.settings.files import mount_for
from service_precheck.targets.drivers.demands import Demands

from .address import gate_address
from .check import Strength, TargetCheck
from .confirmation import answers_without_login, can_log_in
from .guesses import Guess, guesses
from .obstacles import obstacles
from .server import ServerSettings, server_settings

# The variables and the file that the text of a target names.
_USED_VARIABLE = re.compile(r"(?:env\(|#password-env=)([\w.-]+)")
_PASSWORD_FILE = re.compile("#password-file=(.*)")


def strongest(client: ClientSettings) -> TargetCheck | None:
    """Return the check for a client's address, or None if the address is secret or incomplete."""
    if not _can_speak_to(client.server):
        return _port_check(client, "")

    conditions = login_conditions(client)
    server = server_settings(client)
    obstacle = next(obstacles(client, conditions, server), "")
    if obstacle:
        return _port_check(client, f"only the port: {obstacle}")

    confirmed = list(_confirmed_guesses(client, conditions, server))
    if not confirmed:
        return _port_check(client, _why_no_login(conditions))

    best = max(confirmed, key=lambda guess: guess.strength)
    limit = ""
    if best.strength < Strength.LOGIN and client.has_password:
        limit = _why_no_login(conditions)
    variables = _variables(best.text, client)
    mounts = _mounts(best.text, conditions.demands, client)
    return TargetCheck(best.text, best.strength, limit, variables, mounts)


def _can_speak_to(server: Server) -> bool:
    """Return True if we know a server's login rules, and its port speaks our probe's protocol."""
    known = service_named(server.scheme)
    if known is None or known.login is None:
        return False
    return server.port == known.default_port or not known.has_other_protocols


def _port_check(client: ClientSettings, limit: str) -> TargetCheck | None:
    address = gate_address(client)
    if not address:
        return None
    return TargetCheck(address, Strength.PORT, limit, _variables(address, client), mounts=())


def _confirmed_guesses(
    client: ClientSettings, conditions: LoginConditions, server: ServerSettings | None
) -> Iterator[Guess]:
    for guess in guesses(client, conditions):
        if guess.password:
            if not conditions.doubt and can_log_in(guess, client, server):
                yield guess
        elif answers_without_login(guess, client, server):
            yield guess


def _why_no_login(conditions: LoginConditions) -> str:
    if conditions.doubt:
        return f"no login: {conditions.doubt}"
    return "no login: none that the gate can share and confirm"


def _variables(target: str, client: ClientSettings) -> dict[str, ValueFrom]:
    return {name: client.shared[name] for name in _USED_VARIABLE.findall(target)}


def _mounts(target: str, demands: Demands, client: ClientSettings) -> list[VolumeMount]:
    paths = (*_PASSWORD_FILE.findall(target), *demands.files)
    mounts = (mount_for(path, client.container) for path in paths)
    return list(filter(None, mounts))
