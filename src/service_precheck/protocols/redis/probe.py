"""Redis and Valkey: does the server answer commands, and meet the target's options?

The probe speaks RESP2 (see "Redis serialization protocol specification"). It always sends PING. If
the target needs them, it also sends AUTH, SELECT, INFO, CLUSTER INFO and EXISTS (for `key`). A
sentinel receives SENTINEL MASTER and SENTINEL CKQUORUM. None of these commands can write anything.

A server refuses PING in four cases: while it loads its data, while a script blocks it, after a
failed save (MISCONF), and if it is a replica that must not serve old data. A failed save prevents
only writes, so the probe ignores it unless the target requires a primary or comes from `auto`.
The probe closes the connection without sending QUIT, because this command is deprecated.

A server checks permissions first, so a forbidden PING does not show whether it has loaded its data.
The probe then sends DBSIZE, which needs no key, and which most users with read access may run.

In `redis://WORD@cache`, the word is a password for Lettuce, Symfony and redis-cli, but a user for
redis-py. The probe tries both meanings, and never shows the word.
"""

from contextlib import suppress

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, cannot_log_in
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.addresses import host_port
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.probing.causes import USUAL_CAUSES
from service_precheck.probing.connections import connect, try_tls_files
from service_precheck.targets.options import credentials
from service_precheck.targets.options.readiness import LINK, ROLE, SENTINEL
from service_precheck.targets.options.security import TLS_OPTIONS_BESIDE_KEY, USER, wants_tls
from service_precheck.targets.requirements import Must
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import errors, options, state
from .client import Client, ServerError
from .options import CLUSTER, KEY

# The most redirections to follow for one key. A slot that moves between two nodes needs two.
MAX_REDIRECTIONS = 3
_SENTINEL_LOGIN = (
    "set the sentinel's credentials with #sentinel-password-file=PATH, and perhaps #sentinel-user="
)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the server, or a sentinel's primary, meets the target's options."""
    try_tls_files(target, attempt)
    if not target[SENTINEL]:
        with connect(target, attempt) as connection:
            return ready(_check_server(target, Client(connection), target.host))
    # A sentinel that is down proves nothing about the primary.
    with amending(inconclusive=True):
        connection = connect(target, attempt)
    with connection:
        host, port = _ask_sentinel(target, Client(connection))
    sentinel = f"sentinel {connection.peer}"
    role = f"the primary of {printable(target[SENTINEL], 60)}"
    try:
        with connect(target, attempt, host, port, listed_by=sentinel) as connection:
            proof = _check_server(target, Client(connection), host)
    except NotReady as error:
        source = f"{sentinel} names {printable(host_port(host, port))} as {role}"
        raise NotReady(error.verdict.replace(seen=f"{error.verdict.seen}; {source}")) from error
    return ready(f"{proof}; {sentinel} names it as {role}")


def _has_login(target: Target) -> bool:
    return bool(target.login_user) or target.has_password()


def _has_one_word(target: Target) -> bool:
    """Return True for `redis://WORD@cache`, unless an option shows what the word is."""
    return target.user_may_be_token() and not target.has(USER)


def _shown_user(target: Target) -> str:
    """Return the user for messages, or "" if there is none or it may be a password."""
    return "" if _has_one_word(target) else target.login_user


class _LastLogin:
    """The user that the server has accepted last, "" for only a password, or None."""

    user: str | None = None


def _log_in(target: Target, client: Client) -> str:
    word, password = target.user, credentials.password(target)
    may_be_other_server = bool(target.more) or target.has(SENTINEL) or target.has(KEY)
    if Must.ANSWER_FIRST in target.must and may_be_other_server and not wants_tls(target):
        # The first server has answered on an earlier connection.
        with suppress(ServerError):
            client.call("PING")
    if not _has_one_word(target):
        return client.log_in(target.login_user, password)
    # The server's ACL LOG shows the name of a refused user, so the word is first a password. Beside
    # another password, it is only a user.
    logins = [("", word), (word, password)] if password in ("", word) else [(word, password)]
    last, refusals = client.stream.attempt.state(_LastLogin), []
    for user, secret in sorted(logins, key=lambda login: login[0] != last.user):
        try:
            proof = client.log_in(user, secret)
        except ServerError as error:
            refusals.append(error)
            # Before version 6, Redis rejects a user with another error.
            if error.code not in ("WRONGPASS", "ERR"):
                break
        else:
            last.user = user
            return "accepts the login" if user else proof
    raise refusals[0]


def _ask_sentinel(target: Target, client: Client) -> tuple[str, int]:
    """Return the host and port of the primary that the sentinel watches. Raises NotReady."""
    login = options.sentinel_login(target)
    try:
        if login:
            _log_in(login, client)
        try:
            return state.find_primary(client, target[SENTINEL])
        except ServerError as error:
            # The target's login is for the primary. Most sentinels need none, so send it only if
            # the sentinel requires one and has none of its own.
            if error.code != "NOAUTH" or login or not _has_login(target):
                raise
        _log_in(target, client)
        return state.find_primary(client, target[SENTINEL])
    except ServerError as error:
        verdict = errors.explain(error, client, _shown_user(login or target)).verdict
        if verdict.cause in (Cause.AUTH_REQUIRED, Cause.AUTH_REFUSED):
            verdict = verdict.replace(seen=f"sentinel {verdict.seen}", hint=_SENTINEL_LOGIN)
        # A sentinel that does not know the name proves nothing about the primary.
        raise NotReady(verdict.replace(inconclusive=True)) from error


def _check_server(target: Target, client: Client, host: str) -> str:
    """Check the server that `client` is connected to, and return a description for the verdict."""
    try:
        *others, last = _prove(target, client, host) or ["answers PING"]
    except ServerError as error:
        raise errors.explain(error, client, _shown_user(target)) from error
    return f"{client.peer} {', '.join(others)}{' and ' if others else ''}{last}"


def _prove(target: Target, client: Client, host: str) -> list[str]:
    if options.checks_only_sentinel(target):
        if _has_login(target):
            seen = "the credentials are for the primary, whose name is unknown"
            raise cannot_log_in(seen, "add #sentinel=NAME")
        return [state.check_sentinel(client)]
    role = "primary" if target[SENTINEL] else target[ROLE]
    proofs = [_log_in(target, client)] if _has_login(target) else []
    if number := options.database(target):
        client.call("SELECT", str(number))
        proofs.append(f"has database {number}")
    proofs += _ping(target, client, must_write=role == "primary" or target.expects_writes)
    if role == "primary":
        proofs.append(_check_primary(target, client))
    elif role or target[LINK]:
        proofs.append(state.check_replica(client, link=target[LINK]))
    if target[CLUSTER]:
        proofs.append(state.check_cluster(client, every_slot=True))
    if key := target[KEY]:
        owner = _find_key(target, client, host)
        found = f"has the key {printable(key, 100)}"
        proofs.append(found if owner is client else f"redirects to {owner.peer}, which {found}")
    if role != "primary" and not target[CLUSTER] and (target.expects_writes or not key):
        proofs += state.check_reported_state(client, expects_writes=target.expects_writes)
    return proofs


def _ping(target: Target, client: Client, *, must_write: bool) -> list[str]:
    """Check that the server runs commands. Describe the result, unless it is the usual PONG."""
    try:
        reply = client.call("PING")
    except ServerError as error:
        if error.code == "MISCONF" and not must_write:
            return [f"rejects writes for now ({printable(error.message, 100)})"]
        # `#role=primary` needs PING, because no other harmless command reports a failed save.
        if not error.forbids_command or target[ROLE] == "primary":
            raise
        if _answers_read(client):
            return ["answers reads"]
        if _has_login(target):
            return ["allows neither PING nor DBSIZE, so its state was not checked"]
        raise
    if reply != "PONG":
        raise client.unexpected("PING", reply)
    return []


def _answers_read(client: Client) -> bool:
    """Send DBSIZE, and return False if the server forbids it."""
    try:
        reply = client.call("DBSIZE")
    except ServerError as error:
        if error.forbids_command:
            return False
        raise
    if not isinstance(reply, int):
        raise client.unexpected("DBSIZE", reply)
    return True


def _check_primary(target: Target, client: Client) -> str:
    """Check that the server takes writes. Without `#role=`, the sentinel's reply can be enough."""
    try:
        return state.check_primary(client)
    except ServerError as error:
        if not error.forbids_command or target[ROLE] == "primary":
            raise
        return f"does not allow {error.command[0]}, so writes were not checked"


def _find_key(target: Target, client: Client, host: str, redirections: int = 0) -> Client:
    """Return the client of the server that has the key. Follow the redirections of a cluster."""
    try:
        reply = client.call("EXISTS", target[KEY])
    except ServerError as error:
        if error.code not in ("MOVED", "ASK") or redirections == MAX_REDIRECTIONS:
            raise
        return _follow(target, client, error, host, redirections + 1)
    if reply == 0:
        doubt = state.why_outdated(client)
        seen = f"{client.peer} has no key {printable(target[KEY], 100)}{doubt}"
        raise NotReady(Verdict(Cause.MISSING_OBJECT, seen, inconclusive=bool(doubt)))
    if reply != 1:
        raise client.unexpected("EXISTS", reply)
    return client


def _follow(target: Target, client: Client, moved: ServerError, host: str, count: int) -> Client:
    other, port = state.redirection(client, moved)
    host = other or host
    with connect(target, client.stream.attempt, host, port, listed_by=client.peer) as connection:
        node = Client(connection)
        try:
            if _has_login(target):
                _log_in(target, node)
            if moved.code == "ASK":
                node.call("ASKING")
            return _find_key(target, node, host, count)
        except ServerError as error:
            raise errors.explain(error, node, _shown_user(target)) from error


_REDIS = Scheme(
    "redis",
    Form.URL,
    probe,
    proves=(
        "the server answers commands and passes the checks that the options add; if the user may "
        "run neither PING nor DBSIZE, the server only has to accept the login"
    ),
    not_proves="that the server takes writes, unless you set `role=primary` or `sentinel`",
    example="redis://cache.shop.svc#role=primary",
    cost="one connection (two with a sentinel), and a few read-only commands",
    logins=("AUTH password", "AUTH user password"),
    causes=(
        *USUAL_CAUSES,
        Cause.STARTING,
        Cause.READ_ONLY,
        Cause.REPLICA_LAG,
        Cause.NO_LEADER,
        Cause.NO_QUORUM,
        Cause.ALARM,
        Cause.NO_SUCH_DATABASE,
        Cause.FAILED,
        Cause.TOO_FEW,
        Cause.REDIRECT,
    ),
    gone=(*NOBODY, Cause.MISSING_OBJECT),
    objects=(KEY,),
    options=options.OPTIONS,
    port=default_port("redis"),
    databases=True,
    check=options.check,
    follow=options.follow,
    notes=options.notes,
    common_name=True,
)
SCHEMES = (
    _REDIS,
    _REDIS.over_tls(
        "rediss",
        "rediss://app@cache/3#ca=/tls/ca.crt#password-file=/secrets/redis",
        TLS_OPTIONS_BESIDE_KEY,
    ),
)
