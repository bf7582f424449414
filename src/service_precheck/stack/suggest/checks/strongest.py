"""Choose the strongest check for one address."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from service_precheck.catalogue.lookup import service_named
from service_precheck.stack.model.api.sources import EnvVar, VolumeMount
from service_precheck.stack.model.api.unknown import UNKNOWN
from service_precheck.stack.model.needs.servers import Server
from service_precheck.stack.model.objects.operators.secret_producers import SecretProducer
from service_precheck.stack.model.routing.route import Route, route
from service_precheck.stack.suggest.security.conditions import LoginConditions, login_conditions
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.stack.suggest.settings.files import mount_for
from service_precheck.targets.drivers.demands import Demands, Tls

from .address import gate_address
from .check import Strength, TargetCheck
from .confirmation import answers_without_login, can_log_in
from .guesses import Guess, guesses
from .obstacles import obstacles
from .ownership import is_own_database
from .server import ServerSettings, server_settings

# The variables and the file that the text of a target names.
_USED_VARIABLE = re.compile(r"(?:env\(|#password-env=)([\w.-]+)")
_PASSWORD_FILE = re.compile("#password-file=(.*)")


def strongest(client: ClientSettings) -> TargetCheck | None:
    """Return the check for a client's address, or None if the address is secret or incomplete."""
    server = server_settings(client)
    is_own = is_own_database(client, server)
    check = _strongest(client, server, is_own=is_own)
    return replace(check, is_own_database=is_own) if check else None


def _strongest(
    client: ClientSettings, server: ServerSettings | None, *, is_own: bool
) -> TargetCheck | None:
    if not _can_speak_to(client.server):
        return _port_check(client, "")

    conditions = login_conditions(client)
    obstacle = next(obstacles(client, conditions, server), "")
    if obstacle:
        return _port_check(client, f"only the port: {obstacle}")

    confirmed = list(_confirmed_guesses(client, conditions, server))
    if is_own:
        # Nothing excuses an unlimited wait, so the gate must never reject its target.
        confirmed = [guess for guess in confirmed if not _may_be_invalid(guess, client)]
    if not confirmed:
        return _port_check(client, _why_no_login(conditions, server))

    best = max(confirmed, key=lambda guess: guess.strength)
    limit = ""
    if best.strength < Strength.LOGIN and client.has_password:
        limit = _why_no_login(conditions, server)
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
    return TargetCheck(address, Strength.PORT, limit, _variables(address, client))


def _confirmed_guesses(
    client: ClientSettings, conditions: LoginConditions, server: ServerSettings | None
) -> Iterator[Guess]:
    for guess in guesses(client, conditions):
        if guess.password:
            if _may_send_password(guess, conditions, client) and can_log_in(guess, client, server):
                yield guess
        elif answers_without_login(guess, client, server):
            yield guess


def _may_send_password(guess: Guess, conditions: LoginConditions, client: ClientSettings) -> bool:
    """Return True unless the gate might be less careful with a password than the application."""
    if conditions.doubt:
        return False
    is_whole_url = bool(guess.target.password)
    return is_whole_url or conditions.demands.tls is Tls.VERIFIED or _stays_in_input(guess, client)


def _stays_in_input(guess: Guess, client: ClientSettings) -> bool:
    """Return True if all hosts of a target are certain to lead to pods in the input."""
    container = client.container
    source = container.declarations.get(client.address_name, EnvVar()).source
    if source and f"env({client.address_name})" in guess.text:
        config = container.config(source)
        if config and config.chart and config.chart.lacks_values:
            # We see only the chart's default. In the cluster, the variable may name any server.
            return False
    for host in guess.hosts:
        destination = route(container.workload, host, client.server.port, container.stack)
        if not isinstance(destination, Route) or not destination.backends:
            return False
    return True


def _may_be_invalid(guess: Guess, client: ClientSettings) -> bool:
    """Return True if a template puts unknown text into a URL, perhaps without encoding it."""
    source = client.container.declarations.get(client.address_name, EnvVar()).source
    if source is None or not guess.text.startswith("env("):
        return False
    value = client.address_variable.value
    secret = client.container.config(source)
    producer = client.container.stack.get(secret.expected_from) if secret else None
    return "${" in value or (isinstance(producer, SecretProducer) and bool(UNKNOWN.search(value)))


def _why_no_login(conditions: LoginConditions, server: ServerSettings | None) -> str:
    if conditions.doubt:
        return f"no login: {conditions.doubt}"
    if server is None and conditions.demands.tls is not Tls.VERIFIED:
        return "no login: the server is outside the input, and TLS does not verify it"
    return "no login: none that the gate can share and confirm"


def _variables(target: str, client: ClientSettings) -> list[EnvVar]:
    return [EnvVar(name, value_from=client.shared[name]) for name in _USED_VARIABLE.findall(target)]


def _mounts(target: str, demands: Demands, client: ClientSettings) -> list[VolumeMount]:
    paths = (*_PASSWORD_FILE.findall(target), *demands.files)
    mounts = (mount_for(path, client.container) for path in paths)
    return list(filter(None, mounts))
