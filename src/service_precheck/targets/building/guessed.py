"""Build the targets for the servers that `discovery` finds, with the options of `auto`."""

from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from service_precheck.catalogue.lookup import service_named
from service_precheck.connections.connection import Connection
from service_precheck.discovery import guesses
from service_precheck.discovery.values import Address
from service_precheck.net.addresses import one_spelling
from service_precheck.targets.auto import IGNORE
from service_precheck.targets.groups import Group, GroupKind, Node, is_auto, leaves
from service_precheck.targets.target import ON_TIMEOUT, OPTIONAL, TIMEOUT, Given, Target, quoted

from .tree import Builder
from .variables import Variables

# With more settings for one server, the advice names its host instead.
MAX_NAMED_SETTINGS = 3
# By default, start without a server after this many seconds. Many applications work without their
# cache. For the others, giving up early costs only the restarts that they have without a gate.
TIMEOUT_SECONDS = 180.0
CACHE_TIMEOUT_SECONDS = 60.0


class Discovery(NamedTuple):
    """The result for `auto`. It contains no part of any value but hosts and ports.

    targets: a target or an `any` group for each server. `Target.found_in` has the evidence.
    skipped: the reason for each setting that seems to be about a server, but yields no target.
    service_links: how many variables Kubernetes has set for Services.
    """

    targets: tuple[Node, ...]
    skipped: dict[str, str]
    service_links: int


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
    targets = (leaf for node in written if not is_auto(node) for leaf in leaves(node))
    explicit = {(one_spelling(host), port) for target in targets for host, port in target.hosts}
    found = guesses.search(values, auto[IGNORE], explicit, pod)
    nodes = tuple(_node(guess, _options(guess, auto, has_timeout)) for guess in found.guesses)
    return Discovery(nodes, found.skipped, found.service_links)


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
    return _target(guesses.connection_to(Address(target.host, target.port, service, uses_tls=True)))


def _options(guess: guesses.Guess, auto: Target, has_timeout: bool) -> Given:
    """Return the options that say how long the gate waits for a guess."""
    if auto[OPTIONAL]:
        return ((OPTIONAL.name, True),)
    if has_timeout and not auto[TIMEOUT]:
        return ()
    timeout = auto[TIMEOUT] or (CACHE_TIMEOUT_SECONDS if guess.is_cache else TIMEOUT_SECONDS)
    return (TIMEOUT.name, timeout), (ON_TIMEOUT.name, "start")


def _node(guess: guesses.Guess, options: Given) -> Node:
    targets = tuple(_target(one).replace(found_in=guess.settings) for one in guess.connections)
    if len(targets) > 1:
        return Group(GroupKind.ANY, 1, targets, options)
    return targets[0].replace(given=targets[0].given + options)


def _target(connection: Connection) -> Target:
    (target,) = leaves(Builder(Variables({}), probed=False).from_connection(connection, {}))
    return target
