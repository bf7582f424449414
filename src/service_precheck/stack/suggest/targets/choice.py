"""Choose a target: the application's whole URL, the protocol without credentials, or the port.

We never assemble credentials from several variables. Users write such targets in `wait-for`.
"""

from __future__ import annotations

import re
from dataclasses import replace

from service_precheck.catalogue.lookup import login_rules, service_named
from service_precheck.core.errors import UsageError
from service_precheck.discovery.keys import names_scheme
from service_precheck.stack.model.containers.resolved import VARIABLE, ResolvedContainer
from service_precheck.stack.model.containers.secrets import revealed
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.needs.evidence import Origin
from service_precheck.stack.model.needs.servers import Server
from service_precheck.stack.model.objects.workloads import Where
from service_precheck.stack.model.producers.servers import operated_server
from service_precheck.stack.model.routing.route import Route, route
from service_precheck.stack.suggest.reasons import Reason
from service_precheck.targets.drivers.demands import TLS_SCHEMES
from service_precheck.targets.groups import leaves
from service_precheck.targets.parsing.grammar import parse_all

from .address import port_check
from .check import Strength, TargetCheck
from .connection import Connection
from .sharing import LIBPQ_VARIABLES, readable_mounts, shared_variables

# In a server's settings, a name with such a word counts unless its value turns it off.
_IS_ON = r"""[\w.-]{0,200}+(?!["' =:]*(?:no|false|off|0|disabled?)\b)"""
_TLS = re.compile(rf"(?i)(?<![a-z])(?:tls|ssl){_IS_ON}")
_CREDENTIALS = re.compile(rf"(?i)(?:(?<!empty_)passw|requirepass|auth|acl|sasl|token){_IS_ON}")
_CLUSTER = re.compile(rf"(?i)(?:cluster[-_]enabled|_nodes|repl(?:ica_)?set){_IS_ON}")
_PASSWORD_IN_URL = re.compile(r"://[^/@]*:.*@|(?i:password=)")
_COMMENT_LINE = re.compile(r"(?m)^[ \t]*#.*")


def choose(edge: Edge, connection: Connection) -> TargetCheck | None:
    """Return the check for a known address, or None if a part of it is secret or unknown."""
    if _may_be_other_protocol(connection.server):
        return port_check(edge, connection)
    if edge.evidence.origin in (Origin.VARIABLE, Origin.SECRET) and _is_valid_url(connection):
        url = url_check(connection)
        if isinstance(url, TargetCheck):
            return url
    check = port_check(edge, connection)
    if check is None or not _has_probe(connection.server):
        return check
    if obstacle := _obstacle(edge, connection):
        return replace(check, caveat=f"This checks only the port, because {obstacle}.")
    target = f"{connection.server.scheme}://{check.target}"
    return replace(check, target=target, strength=Strength.PROTOCOL, port=check)


def url_check(connection: Connection) -> TargetCheck | Reason:
    """Return the check of a whole URL, or why the gate cannot use it as the application does."""
    name, container, scheme = connection.name, connection.container, connection.server.scheme
    variables = shared_variables(name, container)
    if variables is None:
        return Reason.UNKNOWN_ADDRESS
    if connection.has_separate_tls:
        # The gate must never be less careful with a password than the application.
        return Reason.SEPARATE_TLS
    url = container.reveal(name)
    if url and not _PASSWORD_IN_URL.search(url) and connection.has_separate_credentials:
        return Reason.SEPARATE_PASSWORD
    texts = [url or ""]
    for other in LIBPQ_VARIABLES if scheme in ("", "postgresql") else ():
        if other in container.declarations:
            more = shared_variables(other, container)
            if more is None:
                return Reason.SEPARATE_PASSWORD if other == "PGPASSWORD" else Reason.SEPARATE_TLS
            variables += more
            texts.append(container.variables.get(other, ""))
    mounts = readable_mounts(texts, container)
    if mounts is None:
        return Reason.SEPARATE_TLS
    return TargetCheck(f"env({name})", Strength.URL, variables=variables, mounts=mounts)


def _is_valid_url(connection: Connection) -> bool:
    """Return True if a variable contains a URL for the server's protocol that the gate accepts."""
    name, container = connection.name, connection.container
    url = container.reveal(name) or ""
    if "://" not in url:
        return False
    if name in container.variables:
        url = container.expanded().get(name, url)
    # A number can replace any unknown part: a password, a host or a port.
    example = VARIABLE.sub("100", url)
    try:
        group = parse_all([("env(URL)", "")], {"URL": example}, probed=False)
    except UsageError:
        return False
    return all(
        connection.server.scheme in (leaf.scheme.name, leaf.scheme.plain) for leaf in leaves(group)
    )


def _may_be_other_protocol(server: Server) -> bool:
    """Return True if the port may expect another protocol than our probe speaks."""
    known = service_named(server.scheme)
    return known is not None and known.has_other_protocols and server.port != known.default_port


def _has_probe(server: Server) -> bool:
    """Return True if we have a probe without credentials for the server's protocol."""
    known = service_named(server.scheme)
    return known is not None and known.login is not None


def _obstacle(edge: Edge, connection: Connection) -> str:
    """Return why the protocol's probe might never be ready without further options, or ""."""
    rules, stack = login_rules(connection.server.scheme), connection.container.stack
    if rules.negotiates_tls:
        return ""
    if connection.has_separate_tls or set(edge.scheme.split("+")) & set(TLS_SCHEMES):
        return "the application uses TLS"
    url = connection.container.reveal(connection.name) or ""
    if not rules.is_optional and ("@" in url or connection.has_separate_credentials):
        return "the application logs in with credentials that the gate does not get"
    found = route(edge.client, edge.address, connection.server.port, stack)
    if not isinstance(found, Route) or not found.backends:
        return "the manifests do not show whether the server requires TLS or credentials"
    if operated := operated_server(found.service, stack):
        may_refuse = operated.demands_tls or not (rules.is_optional or operated.is_open)
        return "the server may require TLS or credentials" if may_refuse else ""
    backend = found.backends[0]
    server = ResolvedContainer(backend.container, Where.MAIN, backend.workload, stack)
    names = f"{server.spec.image} {edge.scheme} {connection.name}"
    if not names_scheme(names, connection.server.scheme):
        return "nothing but the port number indicates the protocol"
    return _in_settings_of(server, needs_open_server=not rules.is_optional)


def _in_settings_of(server: ResolvedContainer, *, needs_open_server: bool) -> str:
    """Return an obstacle in the command, the variables or the files of a server, or ""."""
    variables = [f"{name}={server.reveal(name) or 'on'}" for name in server.declarations]
    files = [_COMMENT_LINE.sub("", revealed(content)) for content in server.mounted.values()]
    text = "\n".join((*server.spec.words, *variables, *files))
    if _TLS.search(text):
        return "the server may require TLS"
    if _CLUSTER.search(text):
        return "the server may be a cluster that this workload has to initialize"
    volumes = server.workload.pod.volumes
    has_secret = any(item.secret_ref for item in server.spec.env_from) or any(
        volume.secret for volume in volumes
    )
    if needs_open_server and (has_secret or _CREDENTIALS.search(text)):
        return "the server may require credentials"
    return ""
