"""Keep the question about writes for a written target that replaces a guess of `auto`.

The target `env(DATABASE_URL)#migration-dir=db` asks for more, so the gate must still hold at a
standby. Only a bare `env(NAME)`, or an option that chooses a role itself, drops that question.
"""

import math
from collections.abc import Callable, Collection, Sequence

from service_precheck.core.causes import WRITE_CAUSES
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.discovery.servers.search import Guess
from service_precheck.discovery.settings.values import shown
from service_precheck.discovery.tls_doubts.same_server import Mentions
from service_precheck.net.attempt import Attempt
from service_precheck.targets.auto import REQUIRED
from service_precheck.targets.common_options import TIMEOUT
from service_precheck.targets.groups import GroupKind, Node, leaves
from service_precheck.targets.inference import Use, Writes
from service_precheck.targets.target import Target

from . import hints
from .host_lists import users_of
from .writers import writes_to
from .written_targets import places_of

# Each of these options states a role or a lag, or asks about writes itself.
_ROLE_OPTIONS = {"role", "max-lag", "link", "sentinel", "writable", "alarms"}


def keeping_writes(
    written: Sequence[Node],
    guesses: Sequence[Guess],
    replaced: Collection[str],
    auto: Target,
    mentions: Mentions,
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
            if use := _use(node, guess, replaced, auto, mentions):
                return node.replace(use=use)
        return node

    return tuple(keeping(node, node) for node in written)


def _drops_question(target: Target) -> bool:
    is_bare = target.inference is not None and target.inference.is_bare
    return is_bare or any(name in _ROLE_OPTIONS and value for name, value in target.given)


def _has_same_subject(target: Target, other: Target) -> bool:
    """Return True for two `env(NAME)` of one setting, or for other targets of one server."""
    if _setting(target) and _setting(other):
        return _setting(target) == _setting(other)
    return target.hosts == other.hosts


def _setting(target: Target) -> str:
    """Return the NAME of `env(NAME)`, or "" for another target."""
    return "".join(target.inference.settings[:1]) if target.inference else ""


def _has_same_server(target: Target, alternatives: Node, guess: Guess) -> bool:
    """Return False for one member of a list of hosts, because any of them may be a replica."""
    if guess.places.isdisjoint(places_of(target)):
        return False
    places = {place for leaf in leaves(alternatives) for place in places_of(leaf)}
    if guess.addresses[0].is_assumed:
        # The guess has one port for each product.
        return guess.hosts <= {host for host, _ in places}
    return guess.places <= places


def _use(
    target: Target, guess: Guess, replaced: Collection[str], auto: Target, mentions: Mentions
) -> Use | None:
    """Return what a target inherits from a guess for its server, or None."""
    names = [name for name in guess.settings if shown(name) in replaced]
    if setting := _setting(target):
        names = [name for name in names if shown(name) == setting]
    writes = writes_to(guess._replace(settings=tuple(names)), mentions.index.settings.values)
    if writes is Writes.NO:
        return None
    users = users_of(guess, mentions)
    return Use(
        writes,
        has_other_user=bool(users - {target.login_user}),
        is_gates_user=bool(users) and target.login_user not in users,
        has_one_minute_rule=True,
        inherited_from=tuple(map(shown, names)),
        write_timeout=math.inf if auto[REQUIRED] else auto[TIMEOUT],
    )


def probe(target: Target, attempt: Attempt, usual: Callable[[Target, Attempt], Verdict]) -> Verdict:
    """Run the `usual` probe. If the server rejects writes, show how to drop that question."""
    try:
        verdict = usual(target, attempt)
    except NotReady as error:
        if error.verdict.cause not in WRITE_CAUSES:
            raise
        verdict = error.verdict
    if verdict.cause not in WRITE_CAUSES:
        return verdict
    use = target.use
    # The gate may go on without writes, but a probe may have asked for them before the user's
    # options. Only the question about a full server always comes last.
    if not verdict.client_may_fix and (use.writes is Writes.PERHAPS or use.write_timeout):
        rest = usual(target.replace(use=use._replace(writes=Writes.NO)), attempt)
        if not rest.ready:
            return rest
    way_out = hints.ignore_advice(use.inherited_from)
    return hints.with_more_advice(verdict, f"if the application only reads here, {way_out}")
