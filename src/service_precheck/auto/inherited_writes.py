"""Keep the question about writes for a written target that replaces a guess of `auto`.

Whoever adds `env(DATABASE_URL)#migration-dir=db` asks for more, so the gate must still hold at a
standby. Only a bare `env(NAME)`, or an option that chooses a role itself, drops that question.
"""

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
    dropped = {_subject(leaf) for node in written for leaf in leaves(node) if _drops_question(leaf)}

    def keeping(node: Node) -> Node:
        if not isinstance(node, Target):
            is_negated = node.kind is GroupKind.NOT
            return node if is_negated else node.replace(members=tuple(map(keeping, node.members)))
        if _subject(node) in dropped:
            return node
        same = (guess for guess in guesses if not guess.places.isdisjoint(places_of(node)))
        uses = (_use(node, guess, replaced, auto, mentions) for guess in same)
        use = next(filter(None, uses), None)
        return node.replace(use=use) if use else node

    return tuple(map(keeping, written))


def _drops_question(target: Target) -> bool:
    is_bare = target.inference is not None and target.inference.is_bare
    return is_bare or any(name in _ROLE_OPTIONS and value for name, value in target.given)


def _subject(target: Target) -> str:
    """Return the setting of `env(NAME)`, or else the server."""
    return target.inference.settings[0] if target.inference else target.where()


def _use(
    target: Target, guess: Guess, replaced: Collection[str], auto: Target, mentions: Mentions
) -> Use | None:
    """Return what a target inherits from a guess for its server, or None."""
    names = [name for name in guess.settings if shown(name) in replaced]
    if target.inference:
        names = [name for name in names if shown(name) == _subject(target)]
    writes = writes_to(guess._replace(settings=tuple(names)), mentions.index.settings.values)
    if writes is Writes.NO:
        return None
    return Use(
        writes,
        has_other_user=bool(users_of(guess, mentions) - {target.login_user}),
        has_one_minute_rule=not auto[REQUIRED],
        inherited_from=tuple(map(shown, names)),
        write_timeout=auto[TIMEOUT],
    )


def probe(target: Target, attempt: Attempt, usual: Callable[[Target, Attempt], Verdict]) -> Verdict:
    """Run the `usual` probe. If the server rejects writes, show how to drop that question."""
    try:
        return _with_way_out(target, usual(target, attempt))
    except NotReady as error:
        raise NotReady(_with_way_out(target, error.verdict)) from error


def _with_way_out(target: Target, verdict: Verdict) -> Verdict:
    if verdict.cause not in WRITE_CAUSES:
        return verdict
    way_out = hints.ignore_advice(target.use.inherited_from)
    return hints.with_more_advice(verdict, f"if the application only reads here, {way_out}")
