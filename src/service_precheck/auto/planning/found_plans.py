"""Add what only `auto` assumes to the plan of a server. `env(NAME)` gets none of this."""

from collections.abc import Iterator
from typing import NamedTuple

from service_precheck.auto.plan import Step
from service_precheck.auto.probes.procedure import plan_of, with_plan
from service_precheck.core.runtime import Caller, Runtime
from service_precheck.discovery.second_account import has_second_account
from service_precheck.discovery.servers.search import Guess
from service_precheck.discovery.settings.values import shown
from service_precheck.discovery.tls_doubts.same_server import ConnectionIndex
from service_precheck.targets.auto import REQUIRED
from service_precheck.targets.common_options import (
    INTERVAL,
    NEVER_LOCKS,
    ON_TIMEOUT,
    OPTIONAL,
    TIMEOUT,
)
from service_precheck.targets.groups import Node, map_leaves
from service_precheck.targets.option import Given
from service_precheck.targets.target import Target
from service_precheck.targets.waivers import Waiver

from . import one_minute
from .localhost import Surroundings
from .writers import Writes, taking_writes, writes_to


class Application(NamedTuple):
    """What all servers of `auto` have in common.

    has_local_server: True if it also has SQLite, or a server at a Unix socket.
    """

    auto: Target
    connections: ConnectionIndex
    where: Surroundings
    has_local_server: bool


class FoundServer(NamedTuple):
    """One server of the application.

    users: those of its logins.
    has_password: True even if the gate cannot use it.
    is_only_database: True if no other server could have the application's data.
    """

    guess: Guess
    users: set[str]
    has_password: bool
    is_only_database: bool


def completed(node: Node, share: Guess, server: FoundServer, application: Application) -> Node:
    """Return the targets for one login, which has a `share` of the server's settings."""
    auto, caller = application.auto, application.where.caller
    writes = writes_to(share, application.connections.settings.values)

    def complete(target: Target) -> Target:
        plan = plan_of(target)
        plan = plan._replace(
            steps=(*plan.steps, Step.ANSWER_UNVERIFIED) if plan.logs_in else plan.steps,
            verification=plan.verification._replace(awaits_file=caller is Caller.GATE_WITH_COMMAND),
            is_main=writes is Writes.YES,
            # The monitor's application has already started.
            may_be_ignored=not server.is_only_database and caller is not Caller.MONITOR,
        )
        if writes is not Writes.NO:
            target = taking_writes(target, server.users)
        waivers = () if auto[REQUIRED] else tuple(_waivers(target, writes, server, application))
        target = target.replace(found_in=tuple(map(shown, share.settings)), waivers=waivers)
        target = target.with_default(INTERVAL, auto[INTERVAL])
        return with_plan(target, plan).with_default(NEVER_LOCKS, auto[NEVER_LOCKS])

    node = map_leaves(node, complete)
    return node.replace(given=node.given + _options(auto))


def _waivers(
    target: Target, writes: Writes, server: FoundServer, application: Application
) -> Iterator[Waiver]:
    is_localhost = server.guess.is_localhost
    user = target.login_user
    if user and has_second_account(application.connections, server.guess, user, target.settings):
        yield one_minute.second_account(target)
    yield from one_minute.of_guess(target)
    yield from one_minute.of_writes(writes)
    may_start_later = is_localhost and application.where.runtime is Runtime.POD
    if may_start_later and application.where.caller is not Caller.MONITOR:
        yield one_minute.started_later()
    elif may_start_later or not server.has_password:
        has_local_server = application.has_local_server
        yield one_minute.leftover(is_localhost=is_localhost, has_local_server=has_local_server)


def _options(auto: Target) -> Given:
    """Return the options that say how long the gate waits for a guess."""
    if auto[OPTIONAL]:
        return OPTIONAL.given(True)
    if not auto[TIMEOUT]:
        return ()
    return TIMEOUT.given(auto[TIMEOUT]) + (() if auto[REQUIRED] else ON_TIMEOUT.given("start"))
