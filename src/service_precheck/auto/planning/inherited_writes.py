"""Keep the question about writes for a written target that replaces a guess of `auto`.

The target `env(DATABASE_URL)#migration-dir=db` asks for more, so the gate must still hold at a
standby. Only a bare `env(NAME)`, or an option that chooses a role itself, drops that question.
"""

from collections.abc import Collection, Sequence

from service_precheck.auto.plan import Step
from service_precheck.auto.probes.procedure import plan_of, with_plan
from service_precheck.core.causes import Cause
from service_precheck.discovery.servers.search import Guess
from service_precheck.discovery.settings.values import shown
from service_precheck.discovery.tls_doubts.same_server import ConnectionIndex
from service_precheck.targets.auto import REQUIRED
from service_precheck.targets.common_options import TIMEOUT
from service_precheck.targets.groups import GroupKind, Node, leaves
from service_precheck.targets.target import Target

from . import one_minute
from .replacements import places_of, users_of
from .writers import Writes, taking_writes, writes_to

# Each of these options states a role or a lag, or asks about writes itself.
_ROLE_OPTIONS = {"role", "max-lag", "link", "sentinel", "writable", "alarms"}


def keeping_writes(
    written: Sequence[Node],
    guesses: Sequence[Guess],
    replaced: Collection[str],
    auto: Target,
    index: ConnectionIndex,
) -> tuple[Node, ...]:
    """Return the written targets with the question of the guesses whose settings are `replaced`."""
    dropping = [leaf for node in written for leaf in leaves(node) if _drops_question(leaf)]

    def keeping(node: Node, alternatives: Node) -> Node:
        """Return a node with the question. `alternatives` is its group, if one member is enough."""
        if not isinstance(node, Target):
            is_choice = node.kind is GroupKind.ANY
            members = (keeping(member, node if is_choice else member) for member in node.members)
            return node if node.kind is GroupKind.NOT else node.replace(members=tuple(members))
        if any(_has_same_subject(node, other) for other in dropping):
            return node
        same = (guess for guess in guesses if _has_same_server(node, alternatives, guess))
        for guess in same:
            if heir := _inheriting(node, guess, replaced, auto, index):
                return heir
        return node

    return tuple(keeping(node, node) for node in written)


def _drops_question(target: Target) -> bool:
    has_role = any(name in _ROLE_OPTIONS and value for name, value in target.given)
    return has_role or plan_of(target).is_bare


def _has_same_subject(target: Target, other: Target) -> bool:
    """Return True for two `env(NAME)` of one setting, or for other targets of one server."""
    if _setting(target) and _setting(other):
        return _setting(target) == _setting(other)
    return target.hosts == other.hosts


def _setting(target: Target) -> str:
    """Return the NAME of `env(NAME)`, or "" for another target."""
    return "".join(target.settings[:1])


def _has_same_server(target: Target, alternatives: Node, guess: Guess) -> bool:
    """Return False for one member of a list of hosts, because any of them may be a replica."""
    if guess.places.isdisjoint(places_of(target)):
        return False
    places = {place for leaf in leaves(alternatives) for place in places_of(leaf)}
    if guess.addresses[0].is_assumed:
        # The guess has one port for each product.
        return guess.hosts <= {host for host, _ in places}
    return guess.places <= places


def _inheriting(
    target: Target, guess: Guess, replaced: Collection[str], auto: Target, index: ConnectionIndex
) -> Target | None:
    """Return a target with the question of a guess for its server, or None if that has none."""
    names = [name for name in guess.settings if shown(name) in replaced]
    if setting := _setting(target):
        names = [name for name in names if shown(name) == setting]
    writes = writes_to(guess._replace(settings=tuple(names)), index.settings.values)
    if writes is Writes.NO:
        return None
    waivers = () if auto[REQUIRED] else tuple(one_minute.of_writes(writes, auto[TIMEOUT]))
    plan = plan_of(target)._replace(inherited_from=tuple(map(shown, names)))
    if any(Cause.READ_ONLY in waiver.causes for waiver in waivers):
        # The user's own options allow no exception.
        plan = plan._replace(steps=(*plan.steps, Step.CHECK_REST))
    target = taking_writes(target, users_of(guess, index))
    return with_plan(target, plan).replace(waivers=waivers + target.waivers)
