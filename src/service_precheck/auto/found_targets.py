"""Build the targets for the servers that `discovery` finds, with the options of `auto`."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import partial
from typing import NamedTuple

from service_precheck.catalogue.lookup import service_named
from service_precheck.connections.connection import Unsupported
from service_precheck.core.errors import UsageError
from service_precheck.core.file_settings import NO_FILES, FileSettings
from service_precheck.discovery.for_auto import logins_for, parts_of
from service_precheck.discovery.logins.connection import Server, has_login
from service_precheck.discovery.servers.addresses import (
    Address,
    LoginReplaced,
    Place,
    Replaced,
    Skip,
)
from service_precheck.discovery.servers.index import ServerIndex
from service_precheck.discovery.servers.search import Guess, search
from service_precheck.discovery.settings.names import key_named
from service_precheck.discovery.settings.values import Settings, shown
from service_precheck.discovery.tls_doubts.same_server import Mentions
from service_precheck.net.addresses import one_spelling
from service_precheck.targets.auto import IGNORE, LOGIN, REQUIRED
from service_precheck.targets.building.tree import Builder
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.common_options import INTERVAL, ON_TIMEOUT, OPTIONAL, TIMEOUT
from service_precheck.targets.groups import Node, is_auto, leaves, map_leaves
from service_precheck.targets.inference import NoLogin
from service_precheck.targets.option import Given
from service_precheck.targets.spelling import quoted
from service_precheck.targets.syntax.template import Phrase, TargetTemplate
from service_precheck.targets.target import Target

from . import login_targets, warnings

# With more settings for one server, the advice names its host instead.
MAX_NAMED_SETTINGS = 3
# By default, start without a server after this many seconds. Many applications work without their
# cache. For the others, giving up early costs only the restarts that they have without a gate.
TIMEOUT_SECONDS = 180.0
CACHE_TIMEOUT_SECONDS = 60.0


class Discovery(NamedTuple):
    """The result for `auto`. Without `#login`, it contains only hosts and ports.

    targets: a target or an `any` group for each server. `Target.found_in` has the evidence.
    skipped: the reason for each setting that seems to be about a server, but yields no target.
    service_links: how many variables Kubernetes has set for Services.
    """

    targets: tuple[Node, ...]
    skipped: dict[str, Skip]
    service_links: int

    @property
    def has_server(self) -> bool:
        """True if there is a server, even if a written target has replaced it."""
        reasons = self.skipped.values()
        return bool(self.targets) or any(isinstance(reason, Replaced) for reason in reasons)


def discover(
    environment: Mapping[str, str],
    auto: Target,
    written: Iterable[Node],
    pod: Collection[str] | None,
    *,
    files: FileSettings = NO_FILES,
    has_timeout: bool = False,
) -> Discovery:
    """Return the targets for the backing services in some settings. This raises no errors.

    `auto` has the user's options, and the `written` targets replace the guesses for their servers.
    `pod` contains the name and the addresses of the application's pod, or is None outside a pod.
    `files` has the settings from `#file=`, which the variables replace.
    `has_timeout` means that the whole wait has a timeout, which replaces the default ones.
    """
    settings = Settings(environment, files)
    mentions = Mentions(ServerIndex(settings), settings.exact)
    targets = [leaf for node in written if not is_auto(node) for leaf in leaves(node)]
    explicit = {part for target in targets for part in _replaced_by(target, auto, mentions)}
    found = search(mentions.index, auto[IGNORE], explicit, pod)
    nodes = []
    for guess in found.guesses:
        servers = logins_for(mentions, guess) if auto[LOGIN] else []
        built = [(share, _with_login(server, settings)) for share, server in servers]
        if not built:
            no_login = _no_login(guess, auto, mentions)
            built = [(guess, login_targets.without_login(guess.addresses, no_login))]
        for share, node in built:
            nodes.append(_finished(node, share, auto, has_timeout))
    lost = dict(_lost_logins(found.skipped, targets, mentions)) if auto[LOGIN] else {}
    return Discovery(tuple(nodes), found.skipped | lost, settings.service_links)


def _lost_logins(
    skipped: Mapping[str, Skip], written: list[Target], mentions: Mentions
) -> Iterator[tuple[str, Skip]]:
    """Yield the settings whose login a written target without credentials replaces."""
    for name in (name for name in skipped if isinstance(skipped[name], Replaced)):
        own = mentions.in_setting(name)
        places = {place for mention in own for place in mention.places}
        others = [target for target in written if not places.isdisjoint(_places(target))]
        logs_in = any(target.inference or target.has_credentials() for target in others)
        if others and not logs_in and any(has_login(mention.connection) for mention in own):
            reason = f"the target {others[0].name} replaces it, so the gate does not log in"
            yield name, LoginReplaced(f"{reason}; to log in, remove that target")


def _places(target: Target) -> list[Place]:
    return [(one_spelling(host), port) for host, port in target.hosts]


def _no_login(guess: Guess, auto: Target, mentions: Mentions) -> NoLogin:
    """Return why the gate has no login for a server."""
    if not auto[LOGIN]:
        return warnings.NOT_REQUESTED
    setting, values = guess.settings[0], mentions.index.settings.values
    try:
        server = mentions.server_in(key_named(setting))
    except (Skip, UsageError):
        return warnings.unreadable(setting, values[setting])
    return warnings.without_credentials(server, values)


def _replaced_by(target: Target, auto: Target, mentions: Mentions) -> Iterable[Place | str]:
    """Return the servers or the settings that a written target takes away from `auto`."""
    if auto[LOGIN] and target.inference:
        # Other settings may name further users or databases on the same server.
        names = target.inference.settings
        parts = parts_of(mentions, names[0], target.login_user, has_password=target.has_password())
        return (*names, *map(shown, parts))
    return _places(target)


def settings_behind(node: Node) -> tuple[str, ...]:
    """Return the names of the settings that have supplied a target or a group."""
    names: list[str] = []
    for target in leaves(node):
        names += target.found_in + (target.inference.settings if target.inference else ())
    return tuple(dict.fromkeys(names))


def ignoring(target: Target) -> str:
    """Return the advice that drops a guessed target."""
    is_short = len(target.found_in) <= MAX_NAMED_SETTINGS
    return ignore_advice(target.found_in if is_short else (target.host,))


def ignore_advice(names: Iterable[str]) -> str:
    """Return the advice to ignore some settings or hosts. The user's other options must stay."""
    options = "".join(f"#ignore={quoted(name)}" for name in names)
    return f"add {options} to auto"


def over_tls(target: Target) -> Target:
    """Return the guess for the same server if it turns out to start with a TLS handshake."""
    service = service_named(target.scheme.name)
    if service and (service.negotiates_tls or target.scheme.option("tls-first")):
        # Its probe would begin in plain text, even with `#tls`.
        service = None
    address = Address(target.host, target.port, service, uses_tls=True)
    secure = next(leaves(login_targets.without_login([address], warnings.NOT_REQUESTED)))
    return secure.replace(inference=target.inference)


def _options(guess: Guess, auto: Target, has_timeout: bool) -> Given:
    """Return the options that say how long the gate waits for a guess."""
    if auto[OPTIONAL]:
        return ((OPTIONAL.name, True),)
    if auto[REQUIRED]:
        return ((TIMEOUT.name, auto[TIMEOUT]),) if auto[TIMEOUT] else ()
    if has_timeout and not auto[TIMEOUT]:
        return ()
    timeout = auto[TIMEOUT] or (CACHE_TIMEOUT_SECONDS if guess.is_cache else TIMEOUT_SECONDS)
    return (TIMEOUT.name, timeout), (ON_TIMEOUT.name, "start")


def _finished(node: Node, guess: Guess, auto: Target, has_timeout: bool) -> Node:
    """Return a node with its evidence, and with the options of `auto`."""

    def found(target: Target) -> Target:
        target = target.replace(found_in=tuple(map(shown, guess.settings)))
        return target.with_default(INTERVAL, auto[INTERVAL])

    node = map_leaves(node, found)
    return node.replace(given=node.given + _options(guess, auto, has_timeout))


def _with_login(server: Server, settings: Settings) -> Node:
    """Return the targets that log in to a server. A problem with a value only prevents that."""
    builder = Builder(Variables(settings.variables, files=settings.files), probed=True)
    validate = partial(builder.checked, template=TargetTemplate("", Phrase(), ()), is_found=True)
    try:
        return login_targets.for_server(server, (), builder.variables, validate)
    except UsageError as error:
        no_login = warnings.in_doubt(server, Unsupported(error.errors[0]))
        return login_targets.only_answering(server, no_login)
