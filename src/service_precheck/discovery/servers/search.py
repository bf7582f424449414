"""Search the settings for servers, except for those that the user or the pod rules out."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable
from fnmatch import fnmatchcase
from typing import NamedTuple

from service_precheck.catalogue.lookup import service_named
from service_precheck.catalogue.rows import Category
from service_precheck.connections.connection import Connection
from service_precheck.connections.demands import Demands, Tls
from service_precheck.connections.hosts import Host
from service_precheck.core.text import ECHO_ADDS_LINE_BREAK
from service_precheck.discovery.settings.names import key_named
from service_precheck.discovery.settings.values import shown
from service_precheck.net.addresses import host_port, is_address

from .addresses import (
    MAX_ALTERNATIVES,
    Address,
    Broken,
    OutOfReach,
    Place,
    Replaced,
    Skip,
    Unneeded,
)
from .index import ServerIndex, servers_for_auto

MAX_TARGETS = 50
REPLACED = "an explicit target replaces it"
_IGNORED = "#ignore= drops it"
_CACHES = ("redis", "sentinel", "memcached")
# Many clients strip a URL, a port or the items of a list, but they look up a host as it is.
_HOST_WITH_LINE_BREAK = r"[\w.-]+[\r\n]+"


class Guess(NamedTuple):
    """Some addresses of which one must answer, and the settings that name them."""

    addresses: list[Address]
    settings: tuple[str, ...]

    @property
    def places(self) -> set[Place]:
        """Each host with its port."""
        return {address.place for address in self.addresses}

    @property
    def hosts(self) -> set[str]:
        """The hosts, without their ports."""
        return {host for host, _ in self.places}

    @property
    def is_localhost(self) -> bool:
        """True if all addresses are those of `localhost`."""
        return all(map(is_loopback, self.hosts))

    @property
    def is_database(self) -> bool:
        """True for a database, but not for a search server or another one that speaks HTTP."""
        service = self.addresses[0].service
        if service is None:
            return any(key_named(name).category is Category.DATABASE for name in self.settings)
        return service.is_database

    @property
    def is_cache(self) -> bool:
        """True for Redis, its sentinels and Memcached."""
        service = self.addresses[0].service
        return service is not None and service.name in _CACHES


class Findings(NamedTuple):
    """The guesses, and the reason for each skipped setting."""

    guesses: list[Guess]
    skipped: dict[str, Skip]


def search(
    index: ServerIndex,
    ignored: tuple[str, ...],
    explicit: Collection[Place | str],
    pod: Collection[str] | None,
) -> Findings:
    """Return the backing services in some settings. This raises no errors.

    `ignored` has the patterns of `#ignore=`, and `explicit` the hosts with their ports, or the
    settings, that written targets replace. `pod` has the name and the addresses of the
    application's pod, or is None outside one.
    """
    guesses: list[Guess] = []
    skipped = {}
    for name in sorted(index.settings.values):
        try:
            for addresses in _by_server(servers_for_auto(index, name)):
                guess = Guess(_wanted(name, addresses, ignored, pod), (name,))
                if shown(name) in explicit or not guess.places.isdisjoint(explicit):
                    raise Replaced(REPLACED)
                if re.fullmatch(_HOST_WITH_LINE_BREAK, index.settings.variables.get(name, "")):
                    advice = f"remove it; {ECHO_ADDS_LINE_BREAK}"
                    raise Broken("its host ends with a line break", advice)
                _add(guess, guesses)
        except Skip as reason:
            is_dropped = reason.needs_attention and _matches(ignored, name)
            skipped[shown(name)] = Unneeded(_IGNORED) if is_dropped else reason
    return Findings(guesses, skipped)


def _by_server(addresses: list[Address]) -> Iterable[list[Address]]:
    """Group the addresses that are alternatives. A value may also name unrelated servers."""
    groups = defaultdict(list)
    for address in dict.fromkeys(addresses):
        groups[address.option, None if address.is_assumed else address.service].append(address)
    return groups.values()


def _wanted(
    name: str, addresses: list[Address], ignored: tuple[str, ...], pod: Collection[str] | None
) -> list[Address]:
    """Return the alternatives that the gate should probe. Raises Skip if there are none."""
    wanted = [address for address in addresses if not _is_ignored(name, address, ignored)]
    if not wanted:
        raise Unneeded(_IGNORED)
    # The caller decides about a server that is only at `localhost`.
    is_mixed = not all(is_loopback(address.host) for address in wanted)
    for host in (address.host for address in wanted):
        if host in ("0.0.0.0", "::"):
            raise Unneeded("it is an address to listen on")
        is_own_name = not {host, host.partition(".")[0]}.isdisjoint(pod or ())
        if pod is not None and (is_mixed if is_loopback(host) else is_own_name):
            raise OutOfReach("it names this pod")
    return wanted[:MAX_ALTERNATIVES]


def _is_ignored(name: str, address: Address, patterns: tuple[str, ...]) -> bool:
    return _matches(patterns, name, address.host, host_port(address.host, address.port or 0))


def _matches(patterns: tuple[str, ...], *texts: str) -> bool:
    # In a pattern, brackets enclose an IPv6 address, not a set of characters.
    globs = (pattern.lower().replace("[", "[[]") for pattern in patterns)
    return any(fnmatchcase(text.lower(), glob) for glob in globs for text in texts)


def is_loopback(host: str) -> bool:
    """Return True for `localhost` and its addresses."""
    if is_address(host):
        return host == "::1" or host.startswith("127.")
    return host.removesuffix(".") == "localhost"


def _add(guess: Guess, guesses: list[Guess]) -> None:
    """Add a guess, or merge it with one for the same server. Raises Skip if there are too many."""
    for position, other in enumerate(guesses):
        if _may_be(guess, other) or _may_be(other, guess):
            better = min(other, guess, key=_vagueness)
            guesses[position] = Guess(better.addresses, other.settings + guess.settings)
            return
    if sum(len(other.addresses) for other in (*guesses, guess)) > MAX_TARGETS:
        advice = "name the servers as targets in place of auto"
        raise Broken(f"auto checks at most {MAX_TARGETS} addresses", advice)
    guesses.append(guess)


def _may_be(vague: Guess, exact: Guess) -> bool:
    """Return True if both have the same hosts, and one only leaves their port open."""
    leaves_open = vague.addresses[0].is_assumed and exact.places < vague.places
    return (leaves_open and vague.hosts == exact.hosts) or vague.places == exact.places


def _vagueness(guess: Guess) -> tuple[int, bool]:
    return len(guess.places), guess.addresses[0].service is None


def connection_to(address: Address) -> Connection:
    """Return the connection without credentials whose probe proves the most about an address."""
    hosts, service = (Host(address.host, address.port),), address.service
    # The probe sends no secret, so it need not know who receives it.
    tls = Demands(Tls.ENCRYPTED)
    # Several applications may share such an address, and `/` may lead to the one that waits.
    may_be_shared = address.has_path and address.port in (80, 443)
    if service and not may_be_shared:
        service = service_named(service.anonymous_scheme)
    if service is None or not service.probe or address.is_native_port:
        return Connection("tls", hosts, demands=tls) if address.uses_tls else Connection("", hosts)
    if address.is_srv and not is_address(address.host):
        query = f"srvServiceName={address.srv_service}" if address.srv_service else ""
        return Connection(
            service.name, (Host(address.host),), demands=tls, query=query, is_srv=True
        )
    if address.tls_first:
        return Connection(service.name, hosts, demands=tls._replace(tls_first=True))
    if not address.uses_tls or service.negotiates_tls:
        return Connection(service.name, hosts)
    return Connection(service.tls.name if service.tls else service.name, hosts, demands=tls)
