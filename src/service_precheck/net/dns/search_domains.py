"""Warn about a search domain that keeps the application from a name that the gate has found.

With `ndots:5`, the C library tries `api.example.org.NODE-DOMAIN` before `api.example.org`. The gate
skips such names. If the node's domain has a wildcard, the application uses that address. If it
returns an error or no records, musl ends the search. The application may resolve names in another
way, so this never closes the gate.
"""

import threading
from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.system import clock

from . import message
from .config import Config
from .exchange import Servers

# Each query delays the probe by at most this many seconds. A slower domain gets no warning.
CHECK_SECONDS = 0.2


class SearchDomains:
    """Checks each search domain once, with the first name for which it matters."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._checked: set[str] = set()

    def warnings(
        self,
        name: str,
        full_name: str,
        addresses: tuple[str, ...],
        config: Config,
        servers: Servers,
        deadline: float,
    ) -> Iterator[str]:
        """Yield a sentence for each domain that hides `full_name`, to which `name` has resolved."""
        with self._lock:
            domains = [d for d in _tried_first(name, full_name, config) if d not in self._checked]
            self._checked.update(domains)
        for domain in domains:
            now = clock.monotonic()
            until = now + min(CHECK_SECONDS, (deadline - now) / 4)
            if problem := _problem(f"{name.lower()}.{domain}", addresses, config, servers, until):
                remedy = f"give the application the name {full_name}. with a final dot"
                if config.zone and full_name == name.lower() and "." in name:
                    remedy += f", or set ndots to {name.count('.')} in the pod's dnsConfig"
                yield f"the search domain {domain} {problem}; {remedy}"


def _tried_first(name: str, full_name: str, config: Config) -> Iterator[str]:
    """Yield the domains outside the cluster that the C library tries before it finds a name."""
    name = name.lower()
    if name.endswith(".") or (name == full_name and name.count(".") >= config.ndots):
        return
    for domain in config.search:
        if f"{name}.{domain}" == full_name:
            return
        is_in_cluster = config.zone and f".{domain}".endswith(f".{config.zone}")
        if not is_in_cluster and len(name) + len(domain) < 253:
            yield domain


def _problem(
    name: str, addresses: tuple[str, ...], config: Config, servers: Servers, deadline: float
) -> str:
    """Return what a domain does instead of reporting that a name does not exist, or else ""."""
    musl = "so programs that use musl, as in Alpine images, cannot resolve this target"
    rtype = message.AAAA if ":" in addresses[0] else message.A
    try:
        answer = servers.ask(name, rtype, config.servers, deadline, rounds=1, tcp=config.tcp)
    except NotReady as error:
        has_failed = error.verdict.cause == Cause.RESOLVER_FAILURE
        return f"returns an error for {name}, {musl}" if has_failed else ""
    values, _ = answer.values(name, rtype)
    if answer.rcode == message.NXDOMAIN or not set(values).isdisjoint(addresses):
        return ""
    if values:
        other = f"so the application may connect to that address instead of {addresses[0]}"
        return f"resolves {name} to {values[0]}, {other}"
    return f"returns no records for {name}, {musl}"
