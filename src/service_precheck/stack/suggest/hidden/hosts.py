"""Check a hidden host without credentials. Its server may be outside the input."""

from __future__ import annotations

import re

from service_precheck.catalogue.lookup import default_port
from service_precheck.catalogue.rows import Category
from service_precheck.discovery.keys import Meaning, words_in
from service_precheck.stack.model.api.sources import EnvVar
from service_precheck.stack.model.containers.resolved import VARIABLE, ResolvedContainer, as_started
from service_precheck.stack.model.containers.settings import port_in
from service_precheck.stack.model.names.hosts import LOCAL
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.start.membership import owner_chain
from service_precheck.stack.suggest.risks.backing_services import has_database_proxy
from service_precheck.stack.suggest.targets.check import Strength, TargetCheck
from service_precheck.targets.parsing.variables import is_secret

from .addresses import HiddenAddress, shared_reference

_FLUX_VARIABLE = re.compile(r"\$\{(\w+)(?::?[-=][\w.-]*)?\}")
_PART = r"(?>(?:[\w.-]|\$\([\w.-]+\)|\$\{\w+(?::?[-=][\w.-]*)?\})+)"
# No `@` may follow the server, so that it cannot be a part of a password.
_SERVER = re.compile(
    rf"""(?: (?:\w+:)? (?P<scheme>[\w+]+) :// )? (?: [^?;\s]*@ (?:tcp\()? )?
    (?P<host>{_PART}) (?: :(?P<port>{_PART}) )? (?: [/?;)] [^@]*+ )?""",
    re.VERBOSE,
)
# If only the category of a backing service is known, any of these may answer.
_USUAL_SCHEMES = {
    Category.DATABASE: ("postgresql", "mysql", "mongodb", "mssql"),
    Category.CACHE: ("redis", "memcached"),
}


def host_checks(address: HiddenAddress) -> list[TargetCheck]:
    """Return alternative checks for a host, or none if the gate cannot get its name or its port."""
    container = address.container
    server = _SERVER.fullmatch(_with_literals(address.name, container))
    if server is None:
        return []
    host, port, scheme = server["host"], server["port"], server["scheme"]
    if not scheme and address.meaning is Meaning.URL:
        # The variable in the place of the host may contain a password.
        return []
    if host in LOCAL:
        if address.category is not Category.DATABASE or not has_database_proxy(container.workload):
            return []
    elif server.start("host") > 0 and "$" not in f"{host}:{port}":
        # This host is not hidden. It may be the end of a password, as in `${HOST},password=a@b`.
        return []
    if not port and not scheme:
        port = _port_setting(address)
    product = address.backing_service
    if product and product.login and product.login.negotiates_tls:
        # This form also works if the value of a variable has a port.
        targets = [f"{product.name}://{host}:{port}" if port else f"{product.name}://{host}"]
    else:
        targets = [f"{host}:{port}"] if port else _with_default_ports(host, scheme, address)
    checks = (_check(target, address) for target in targets)
    return list(filter(None, checks))


def _with_literals(name: str, container: ResolvedContainer) -> str:
    """Return a variable's value, with `$(NAME)` for each part from a Secret or an absent object."""
    values: dict[str, str] = {}
    for other, value in container.variables.items():
        if not is_secret(other, "any"):
            values[other] = as_started(value, values)
    return values.get(name, f"$({name})")


def _port_setting(address: HiddenAddress) -> str:
    for name in address.container.partners(address.name, Meaning.PORT):
        port = _with_literals(name, address.container)
        if port_in(port) or VARIABLE.fullmatch(port) or _FLUX_VARIABLE.fullmatch(port):
            return port
    return ""


def _with_default_ports(host: str, scheme: str | None, address: HiddenAddress) -> list[str]:
    product = address.backing_service
    if scheme:
        port = default_port(scheme)
        return [f"{host}:{port}"] if port else []
    if product is None:
        return [f"{host}:{default_port(name)}" for name in _USUAL_SCHEMES.get(address.category, ())]
    if product.port_depends_on_driver:
        return []
    if address.meaning is Meaning.ADDRESS and product.serves_http:
        # A managed service has an endpoint such as `https://HOST`, with another port.
        return [f"{host}#status=200-499", f"tcp://{host}", f"{host}:{product.default_port}"]
    if address.meaning is Meaning.ADDRESS:
        return [f"tcp://{host}", f"{host}:{product.default_port}"]
    return [f"{host}:{product.default_port}"]


def _check(target: str, address: HiddenAddress) -> TargetCheck | None:
    """Return the check for a target with the variables of Kubernetes or Flux."""
    if _FLUX_VARIABLE.search(target):
        return _through_flux(target, address)
    variables = [shared_reference(name, address.container) for name in VARIABLE.findall(target)]
    if None in variables:
        return None
    text = VARIABLE.sub(r"env(\1)", target)
    return TargetCheck(text, Strength.PORT, "", list(filter(None, variables)))


def _through_flux(target: str, address: HiddenAddress) -> TargetCheck | None:
    """Let Flux complete a variable. A bad value in the target itself would stop the gate."""
    container = address.container
    owners = owner_chain(container.workload, container.stack)
    if not any(isinstance(owner, Release) and owner.spec.post_build for owner in owners):
        return None
    if VARIABLE.search(target):
        return None
    name = "_".join(("WAIT_FOR", *words_in(target))).upper()
    if "://" not in target:
        target = f"tcp://{target}"
    # Flux parses the YAML again. With the slash, it is still a text if a variable is empty.
    return TargetCheck(f"env({name})", Strength.PORT, "", [EnvVar(name, f"{target}/")])
