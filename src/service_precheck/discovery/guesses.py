"""Turn settings into targets, and leave out those that the user or the pod rules out."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from fnmatch import fnmatchcase
from typing import NamedTuple

from service_precheck.catalogue.lookup import service_named
from service_precheck.core.text import escaped
from service_precheck.net.addresses import host_port, is_address, one_spelling
from service_precheck.targets.groups import Group, GroupKind, Node, is_auto, leaves
from service_precheck.targets.options.auto import IGNORE
from service_precheck.targets.parsing.target_reader import read_target
from service_precheck.targets.target import OPTIONAL, TIMEOUT, Given, Target, quoted

from .servers import Settings, is_service_link
from .values import MAX_ALTERNATIVES, Address, Skip

MAX_TARGETS = 50
MAX_NAME_LENGTH = 100
# With more settings for one server, the advice names its host instead.
MAX_NAMED_SETTINGS = 3
# By default, start without a server after this many seconds. Many applications work without their
# cache. For the others, giving up early costs only the restarts that they have without a gate.
TIMEOUT_SECONDS = 180.0
CACHE_TIMEOUT_SECONDS = 60.0
_CACHES = ("redis", "sentinel", "memcached")

_Place = tuple[str, int | None]


class Discovery(NamedTuple):
    """The result for `auto`. It contains no part of any value but hosts and ports.

    targets: a target or an `any` group for each server. `Target.found_in` has the evidence.
    skipped: the reason for each setting that seems to be about a server, but yields no target.
    service_links: how many variables Kubernetes has set for Services.
    """

    targets: tuple[Node, ...]
    skipped: dict[str, str]
    service_links: int


class _Guess(NamedTuple):
    """Some addresses of which one must answer, and the settings that name them."""

    addresses: list[Address]
    settings: list[str]

    @property
    def places(self) -> set[_Place]:
        return {(address.host, address.port) for address in self.addresses}


def discover(
    values: Mapping[str, str],
    auto: Target,
    written: Iterable[Node],
    pod: Collection[str] | None,
    *,
    has_timeout: bool = False,
) -> Discovery:
    """Return the targets for the backing services in some settings. This raises no errors.

    `auto` has the user's options, and the `written` targets replace the guesses for their servers.
    `pod` contains the name and the addresses of the application's pod, or is None outside a pod.
    `has_timeout` means that the whole wait has a timeout, which replaces the default ones.
    """
    own = {name: value for name, value in values.items() if not is_service_link(name, value)}
    settings = Settings({name: own[name] for name in own if _is_setting(name)})
    explicit = _places_of(written)
    ignored = auto[IGNORE]
    guesses: list[_Guess] = []
    skipped = {}
    for name in sorted(settings.values):
        try:
            for addresses in _by_server(settings.servers(name)):
                guess = _Guess(_wanted(name, addresses, ignored, pod), [_shown(name)])
                if guess.places & explicit:
                    raise Skip("an explicit target replaces it")
                _add(guess, guesses)
        except Skip as reason:
            skipped[_shown(name)] = str(reason)
    targets = tuple(_node(guess, _options(guess, auto, has_timeout)) for guess in guesses)
    return Discovery(targets, skipped, len(values) - len(own))


def ignoring(target: Target) -> str:
    """Return `auto` with the options that drop a guessed target."""
    names = target.found_in if len(target.found_in) <= MAX_NAMED_SETTINGS else (target.host,)
    return "auto" + "".join(f"#ignore={quoted(name)}" for name in names)


def over_tls(target: Target) -> Target:
    """Return the guess for the same server if it turns out to start with a TLS handshake."""
    service = service_named(target.scheme.name)
    if service and (service.negotiates_tls or target.scheme.option("tls-first")):
        # Its probe would begin in plain text, even with `#tls`.
        service = None
    return read_target(_text(Address(target.host, target.port, service, uses_tls=True)), None)


def _is_setting(name: str) -> bool:
    # The log shows names, and a key in a file can be a URL or a connection string with a password.
    may_contain_password = "@" in name or "=" in name
    return not may_contain_password and not name.startswith("PRECHECK_")


def _shown(name: str) -> str:
    return escaped(name, MAX_NAME_LENGTH)


def _places_of(written: Iterable[Node]) -> set[_Place]:
    targets = (leaf for node in written if not is_auto(node) for leaf in leaves(node))
    return {(one_spelling(host), port) for target in targets for host, port in target.hosts}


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
        raise Skip("#ignore= drops it")
    for host in (address.host for address in wanted):
        if host in ("0.0.0.0", "::"):
            raise Skip("it is an address to listen on")
        if pod is not None and (_is_loopback(host) or host in pod or host.partition(".")[0] in pod):
            raise Skip("it names this pod")
    return wanted[:MAX_ALTERNATIVES]


def _is_ignored(name: str, address: Address, patterns: tuple[str, ...]) -> bool:
    texts = (name.lower(), address.host, host_port(address.host, address.port or 0))
    # In a pattern, brackets enclose an IPv6 address, not a set of characters.
    globs = (pattern.lower().replace("[", "[[]") for pattern in patterns)
    return any(fnmatchcase(text, glob) for glob in globs for text in texts)


def _is_loopback(host: str) -> bool:
    if is_address(host):
        return host == "::1" or host.startswith("127.")
    return host.removesuffix(".") == "localhost"


def _add(guess: _Guess, guesses: list[_Guess]) -> None:
    """Add a guess, or merge it with one for the same server. Raises Skip if there are too many."""
    for index, other in enumerate(guesses):
        if guess.places <= other.places or other.places <= guess.places:
            better = min(other, guess, key=_vagueness)
            guesses[index] = _Guess(better.addresses, other.settings + guess.settings)
            return
    if sum(len(other.addresses) for other in (*guesses, guess)) > MAX_TARGETS:
        raise Skip(f"auto checks at most {MAX_TARGETS} addresses")
    guesses.append(guess)


def _vagueness(guess: _Guess) -> tuple[int, bool]:
    return len(guess.places), guess.addresses[0].service is None


def _options(guess: _Guess, auto: Target, has_timeout: bool) -> Given:
    """Return the options that say how long the gate waits for a guess."""
    if auto[OPTIONAL]:
        return (("optional", True),)
    timeout = auto[TIMEOUT]
    if timeout is None:
        if has_timeout:
            return ()
        service = guess.addresses[0].service
        is_cache = service is not None and service.name in _CACHES
        timeout = CACHE_TIMEOUT_SECONDS if is_cache else TIMEOUT_SECONDS
    return ("timeout", timeout), ("on-timeout", "start")


def _node(guess: _Guess, options: Given) -> Node:
    targets = tuple(
        read_target(_text(address), None).replace(found_in=tuple(guess.settings))
        for address in guess.addresses
    )
    if len(targets) > 1:
        return Group(GroupKind.ANY, 1, targets, options)
    return targets[0].replace(given=targets[0].given + options)


def _text(address: Address) -> str:
    """Return the target without credentials that proves the most about an address."""
    assert address.port
    place, service = host_port(address.host, address.port), address.service
    # Several applications may share such an address, and `/` may lead to the one that waits.
    may_be_shared = address.has_path and address.port in (80, 443)
    if service and service.serves_http and not service.probe and not may_be_shared:
        # A proxy in front of it would keep a connection open, even without a server.
        service = service_named("http")
    is_native_port = service and service.native and address.port in service.native.ports
    # The probe sends no secret, so it need not know who receives it.
    if service is None or not service.probe or is_native_port:
        return f"tls://{place}#insecure" if address.uses_tls else place
    if address.is_srv and not is_address(address.host):
        return f"mongodb://{address.host}#srv#tls#insecure"
    if not address.uses_tls or service.negotiates_tls:
        return f"{service.name}://{place}"
    if service.tls:
        return f"{service.tls.name}://{place}#insecure"
    return f"{service.name}://{place}#tls#insecure"
