"""Choose the servers of `auto` among those that `discovery` finds, and build their targets."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import partial
from typing import NamedTuple

from service_precheck.auto.plan import Step
from service_precheck.auto.probes.procedure import plan_of, with_plan
from service_precheck.connections.connection import Unsupported
from service_precheck.core.errors import UsageError
from service_precheck.core.file_settings import NO_FILES, FileSettings
from service_precheck.core.runtime import Caller, Runtime
from service_precheck.core.secret_names import is_probably_secret
from service_precheck.discovery.for_auto import MAX_SETTINGS, logins_for
from service_precheck.discovery.logins.connection import Server, has_login
from service_precheck.discovery.second_account import has_second_account
from service_precheck.discovery.servers.addresses import Local, Replaced, Skip, Unneeded
from service_precheck.discovery.servers.index import ServerIndex
from service_precheck.discovery.servers.search import REPLACED, Guess, search
from service_precheck.discovery.settings.names import key_named
from service_precheck.discovery.settings.values import Settings, shown
from service_precheck.discovery.tls_doubts.same_server import ConnectionIndex
from service_precheck.targets.auto import IGNORE, LOGIN, REQUIRED
from service_precheck.targets.building.tree import Builder
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.common_options import (
    INTERVAL,
    NEVER_LOCKS,
    ON_TIMEOUT,
    OPTIONAL,
    TIMEOUT,
)
from service_precheck.targets.groups import Node, is_auto, leaves, map_leaves
from service_precheck.targets.option import Given
from service_precheck.targets.syntax.template import Phrase, TargetTemplate
from service_precheck.targets.target import Target
from service_precheck.targets.waivers import Waiver

from . import login_targets, one_minute, warnings
from .inherited_writes import keeping_writes
from .localhost import Surroundings, reason_to_skip
from .passwords import Asker, Spare, decide
from .replacements import LISTED, is_listed, places_of, replaced_by, with_doubt_from
from .writers import Writes, taking_writes, writes_to


class Discovery(NamedTuple):
    """The result for `auto`. With `#login=false`, it contains only hosts and ports.

    targets: a target or an `any` group for each server. `Target.found_in` has the evidence.
    skipped: the reason for each setting that seems to be about a server, but yields no target.
    service_links: how many variables Kubernetes has set for Services.
    written: the user's other targets, with what they keep of the guesses that they replace.
    has_database: True if some setting names a usable one.
    """

    targets: tuple[Node, ...]
    skipped: dict[str, Skip]
    service_links: int
    written: tuple[Node, ...]
    has_database: bool

    @property
    def has_server(self) -> bool:
        """True if there is a server, even if a written target has replaced it."""
        reasons = self.skipped.values()
        return bool(self.targets) or any(isinstance(reason, Replaced) for reason in reasons)


class _Application(NamedTuple):
    """What all servers of `auto` have in common.

    guesses: also those that written targets have replaced.
    has_local_server: True if it also has SQLite, or a server at a Unix socket.
    """

    auto: Target
    connections: ConnectionIndex
    where: Surroundings
    guesses: list[Guess]
    has_local_server: bool


def discover(
    environment: Mapping[str, str],
    auto: Target,
    written: Iterable[Node],
    pod: Collection[str] | None,
    *,
    files: FileSettings = NO_FILES,
    where: Surroundings | None = None,
) -> Discovery:
    """Return the targets for the backing services in some settings. This raises no errors.

    `auto` has the user's options, and the `written` targets replace the guesses for their servers.
    `pod` contains the name and the addresses of the application's pod, or is None outside a pod.
    `files` has the settings from `#file=`, which the variables replace.
    Without `where`, the gate has no command, and nothing listens at `localhost`.
    """
    where = where or Surroundings(Runtime.MACHINE if pod is None else Runtime.POD, lambda _: True)
    is_monitor = where.caller is Caller.MONITOR and not auto.has(LOGIN)
    asker = Asker.MONITOR if is_monitor else Asker.AUTO
    settings = Settings(environment, files)
    index = ConnectionIndex(ServerIndex(settings), settings.exact)
    own = tuple(node for node in written if not is_auto(node))
    replaced = {part for node in own for part in replaced_by(node, auto, index)}
    targets = [target for node in own for target in leaves(node)]
    guesses, skipped = search(index.servers, auto[IGNORE], replaced, pod)
    for member in [guess for guess in guesses if is_listed(guess, guesses, index)]:
        guesses.remove(member)
        skipped |= dict.fromkeys(map(shown, member.settings), Unneeded(LISTED))
    for guess in [guess for guess in guesses if guess.is_localhost]:
        if reason := reason_to_skip(guess, where, auto, has_password=_has_password(guess, index)):
            guesses.remove(guess)
            skipped |= dict.fromkeys(map(shown, guess.settings), reason)
    every_guess = search(index.servers, auto[IGNORE], (), pod).guesses if own else guesses
    has_local_server = any(isinstance(reason, Local) for reason in skipped.values())
    application = _Application(auto, index, where, every_guess, has_local_server)
    nodes: list[Node] = []
    for guess in guesses:
        logins = logins_for(index, guess, guesses) if auto[LOGIN] else []
        same = [target for target in targets if not guess.places.isdisjoint(places_of(target))]
        if same and not logins:
            skipped |= dict.fromkeys(map(shown, guess.settings), Replaced(REPLACED))
            continue
        logins = [(share, with_doubt_from(same, server)) for share, server in logins]
        users = {server.connections[0].user for _, server in logins}
        built = _built(guess, logins, auto, index, asker)
        nodes += (_completed(node, share, guess, users, application) for share, node in built)
    names = {name for name, reason in skipped.items() if isinstance(reason, Replaced)}
    if names and not auto[OPTIONAL]:
        own = keeping_writes(own, every_guess, names, auto, index)
    has_database = has_local_server or any(guess.is_database for guess in every_guess)
    return Discovery(tuple(nodes), skipped, settings.service_links, own, has_database)


def _completed(
    node: Node, share: Guess, guess: Guess, users: set[str], application: _Application
) -> Node:
    """Return the targets for one login with what only `auto` assumes, and `env(NAME)` does not.

    The login has a `share` of the settings of a server, whose logins have these `users`.
    """
    auto, index, where, guesses, has_local_server = application
    writes = writes_to(share, index.settings.values)
    is_only_database = not has_local_server and _is_only_database(guess, guesses, index)
    if_absent = _waivers_if_absent(guess, application)

    def waivers(target: Target) -> Iterator[Waiver]:
        user = target.login_user
        if user and has_second_account(index, guess, user, target.settings):
            yield one_minute.second_account(target)
        yield from (*one_minute.of_guess(target), *one_minute.of_writes(writes), *if_absent)

    def complete(target: Target) -> Target:
        plan = plan_of(target)
        has_command = where.caller is Caller.GATE_WITH_COMMAND
        plan = plan._replace(
            steps=(*plan.steps, Step.ANSWER_UNVERIFIED) if plan.logs_in else plan.steps,
            verification=plan.verification._replace(awaits_file=has_command),
            is_main=writes is Writes.YES,
            # The monitor's application has already started.
            may_be_ignored=not is_only_database and where.caller is not Caller.MONITOR,
        )
        if writes is not Writes.NO:
            target = taking_writes(target, users)
        if not auto[REQUIRED]:
            target = target.replace(waivers=tuple(waivers(target)))
        target = with_plan(target, plan).replace(found_in=tuple(map(shown, share.settings)))
        target = target.with_default(INTERVAL, auto[INTERVAL])
        return target.with_default(NEVER_LOCKS, auto[NEVER_LOCKS])

    node = map_leaves(node, complete)
    return node.replace(given=node.given + _options(auto))


def _waivers_if_absent(guess: Guess, application: _Application) -> list[Waiver]:
    """Return the waiver for a server that has not started yet, or that is only a leftover."""
    where, is_localhost = application.where, guess.is_localhost
    may_start_later = is_localhost and where.runtime is Runtime.POD
    if may_start_later and where.caller is not Caller.MONITOR:
        return [one_minute.started_later()]
    if not may_start_later and _has_password(guess, application.connections):
        return []
    has_local_server = application.has_local_server
    return [one_minute.leftover(is_localhost=is_localhost, has_local_server=has_local_server)]


def _options(auto: Target) -> Given:
    """Return the options that say how long the gate waits for a guess."""
    if auto[OPTIONAL]:
        return OPTIONAL.given(True)
    if not auto[TIMEOUT]:
        return ()
    return TIMEOUT.given(auto[TIMEOUT]) + (() if auto[REQUIRED] else ON_TIMEOUT.given("start"))


def _is_only_database(guess: Guess, guesses: list[Guess], index: ConnectionIndex) -> bool:
    """Return True for a database if all others are replicas, or only speak HTTP."""
    others = [other for other in guesses if other.places != guess.places]
    service = guess.addresses[0].service
    if service and service.serves_http:
        # A search server is the only database if there is nothing else to store data.
        return all(other.is_cache for other in others)
    values = index.settings.values
    primaries = (other for other in others if writes_to(other, values) is not Writes.NO)
    return guess.is_database and not any(other.is_database for other in primaries)


def _has_password(guess: Guess, index: ConnectionIndex) -> bool:
    """Return True if the settings have a password for a server, even if the gate cannot use it."""
    names, settings = guess.settings[:MAX_SETTINGS], index.settings
    prefixes = {prefix for name in names for prefix in key_named(name).connections}
    related = (other for prefix in prefixes for other in settings.starting_with(prefix))
    # Laravel writes `null` for none.
    if {settings.values[name] for name in related if is_probably_secret(name)} - {"", "null"}:
        return True
    found = (mention.connection for name in names for mention in index.in_setting(name))
    return any(has_login(own) and not own.sources.empty_password for own in found)


def _built(
    guess: Guess,
    logins: list[tuple[Guess, Server]],
    auto: Target,
    index: ConnectionIndex,
    asker: Asker,
) -> list[tuple[Guess, Node]]:
    """Return the nodes for one server, each with its share of the settings."""
    if not auto[LOGIN]:
        return [(guess, login_targets.without_login(guess.addresses, warnings.NOT_REQUESTED))]
    if not logins:
        return [(guess, _without_password(guess, index))]
    settings = index.settings
    builder = Builder(Variables(settings.variables, files=settings.files), probed=True)
    validate = partial(builder.checked, template=TargetTemplate("", Phrase(), ()), is_found=True)
    nodes, spared = [], []
    for share, server in logins:
        try:
            decision = decide(server, (), builder.variables, asker)
            node = login_targets.build(server, decision, builder.variables, validate)
        except UsageError as error:
            # A problem with a value only prevents the login.
            no_login = warnings.in_doubt(server, Unsupported(error.errors[0]))
            nodes.append((share, login_targets.only_answering(server, no_login)))
            continue
        if isinstance(decision, Spare):
            spared.append((guess, node))
        else:
            nodes.append((share, node))
    return nodes or spared[:1]


def _without_password(guess: Guess, index: ConnectionIndex) -> Node:
    """Return the targets for a server to which the settings have no login."""
    setting, settings = guess.settings[0], index.settings
    try:
        server = index.server_in(key_named(setting))
    except Skip, UsageError:
        no_login = warnings.unreadable(setting, settings.values[setting])
        return login_targets.without_login(guess.addresses, no_login)
    server = server._replace(addresses=guess.addresses)
    return login_targets.without_password(server, settings.values, settings.files)


def settings_behind(node: Node) -> tuple[str, ...]:
    """Return the names of the settings that have supplied a target or a group."""
    names: list[str] = []
    for target in leaves(node):
        names += target.found_in + target.settings
    return tuple(dict.fromkeys(names))
