"""Redis and Valkey: does the server answer commands, and meet the target's options?

The probe speaks RESP2 (see "Redis serialization protocol specification"). It always sends PING. If
the target needs them, it also sends AUTH, SELECT, INFO (for `role`, `link` and a missing key),
CLUSTER INFO (for `cluster`) and EXISTS (for `key`). A sentinel receives SENTINEL MASTER and
SENTINEL CKQUORUM. None of these commands can write anything.

A server refuses PING in four cases: while it loads its data, while a script blocks it, after a
failed save (MISCONF), and if it is a replica that must not serve old data. A failed save prevents
only writes, so the probe ignores it unless the target requires a primary. The probe closes the
connection without sending QUIT, because this command is deprecated.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.addresses import host_port
from service_precheck.net.attempt import Attempt
from service_precheck.net.stream import Stream
from service_precheck.targets.security import TLS_OPTIONS_BESIDE_KEY, connect, try_tls_files
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import cluster, errors, state
from .client import Client, ServerError
from .login import log_in
from .options import OPTIONS, Spec, check, sentinel_login
from .sentinel import find_primary

# The most redirections to follow for one key. A slot that moves between two nodes needs two.
MAX_REDIRECTIONS = 3
_SENTINEL_LOGIN = "set its own login with #sentinel-password-file=PATH, and perhaps #sentinel-user="


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the server, or a sentinel's primary, meets the target's options."""
    try_tls_files(target, attempt)
    spec = Spec.from_target(target)
    if not spec.sentinel:
        with connect(target, attempt) as connection:
            return ready(_check_server(target, spec, Client(connection), target.host))
    login = sentinel_login(target)
    user = login.text("user") if login else spec.user
    with _connect_to_sentinel(target, attempt) as connection:
        sentinel = Client(connection)
        try:
            if login:
                log_in(login, user, sentinel)
            host, port = _find_primary(target, spec, sentinel)
        except ServerError as error:
            verdict = errors.explain(error, sentinel, user).verdict
            if verdict.cause in (Cause.AUTH_REQUIRED, Cause.AUTH_REFUSED):
                verdict = verdict.replace(seen=f"sentinel {verdict.seen}", hint=_SENTINEL_LOGIN)
            # A sentinel that does not know the name proves nothing about the primary.
            raise NotReady(verdict.replace(inconclusive=True)) from error
    name = printable(spec.sentinel, 60)
    try:
        listed_by = f"sentinel {sentinel.peer}"
        with connect(target, attempt, host, port, listed_by=listed_by) as connection:
            proof = _check_server(target, spec, Client(connection), host)
    except NotReady as error:
        source = (
            f"sentinel {sentinel.peer} names {printable(host_port(host, port))} as the primary of "
            f"{name}"
        )
        raise NotReady(error.verdict.replace(seen=f"{error.verdict.seen}; {source}")) from error
    source = f"sentinel {sentinel.peer} has a quorum and names it as the primary of {name}"
    return ready(f"{proof}; {source}")


def _connect_to_sentinel(target: Target, attempt: Attempt) -> Stream:
    try:
        return connect(target, attempt)
    except NotReady as error:
        # A sentinel that is down proves nothing about the primary.
        raise NotReady(error.verdict.replace(inconclusive=True)) from error


def _find_primary(target: Target, spec: Spec, client: Client) -> tuple[str, int]:
    """Return the host and port of the primary that the sentinel watches."""
    try:
        return find_primary(client, spec.sentinel)
    except ServerError as error:
        # The login is for the primary. Most sentinels need no login, so send it only if the
        # sentinel requires one and has none of its own.
        if error.code != "NOAUTH" or not spec.has_login or sentinel_login(target):
            raise
    log_in(target, spec.user, client)
    return find_primary(client, spec.sentinel)


def _check_server(target: Target, spec: Spec, client: Client, host: str) -> str:
    """Check the server that `client` is connected to, and return a description for the verdict."""
    try:
        proofs = _prove(target, spec, client, host)
    except ServerError as error:
        raise errors.explain(error, client, spec.user) from error
    *others, last = proofs or ["answers PING"]
    return f"{client.peer} {', '.join(others)}{' and ' if others else ''}{last}"


def _prove(target: Target, spec: Spec, client: Client, host: str) -> list[str]:
    proofs = [log_in(target, spec.user, client)] if spec.has_login else []
    if spec.database:
        client.call("SELECT", str(spec.database))
        proofs.append(f"has database {spec.database}")
    try:
        reply = client.call("PING")
        if reply != "PONG":
            raise client.unexpected("PING", repr(reply))
    except ServerError as error:
        if error.code != "MISCONF" or spec.role == "primary":
            raise
        proofs.append(f"rejects writes for now ({printable(error.message, 100)})")
    if spec.role or spec.link:
        if spec.role == "primary":
            proofs.append(state.check_primary(client))
        else:
            proofs.append(state.check_replica(client, link=spec.link))
    if spec.cluster:
        proofs.append(cluster.check(client, every_slot=True))
    if spec.key:
        owner = _find_key(target, spec, client, host)
        found = f"has the key {printable(spec.key, 100)}"
        proofs.append(found if owner is client else f"redirects to {owner.peer}, which {found}")
    return proofs


def _find_key(
    target: Target, spec: Spec, client: Client, host: str, redirections: int = 0
) -> Client:
    """Return the client of the server that has the key.

    If necessary, follow the redirections of a cluster.
    """
    try:
        reply = client.call("EXISTS", spec.key)
    except ServerError as error:
        if error.code not in ("MOVED", "ASK") or redirections == MAX_REDIRECTIONS:
            raise
        next_host, port = cluster.redirection(client, error)
        next_host = next_host or host
        is_moving = error.code == "ASK"
    else:
        if reply == 0:
            doubt = state.why_outdated(client)
            seen = f"{client.peer} has no key {printable(spec.key, 100)}{doubt}"
            raise NotReady(Verdict(Cause.MISSING_OBJECT, seen, inconclusive=bool(doubt)))
        if reply != 1:
            raise client.unexpected("EXISTS", repr(reply))
        return client
    attempt = client.stream.attempt
    with connect(target, attempt, next_host, port, listed_by=client.peer) as connection:
        node = Client(connection)
        try:
            if spec.has_login:
                log_in(target, spec.user, node)
            if is_moving:
                node.call("ASKING")
            return _find_key(target, spec, node, next_host, redirections + 1)
        except ServerError as error:
            raise errors.explain(error, node, spec.user) from error


_REDIS = Scheme(
    "redis",
    Form.URL,
    probe,
    proves="the server answers commands and passes the checks that the options add",
    not_proves="that the server takes writes, unless you set `role=primary` or `sentinel`",
    example="redis://cache.shop.svc#role=primary",
    cost="one connection (two with a sentinel), and a few read-only commands",
    logins=("AUTH password", "AUTH user password"),
    causes=(
        Cause.STARTING,
        Cause.READ_ONLY,
        Cause.REPLICA_LAG,
        Cause.NO_LEADER,
        Cause.NO_QUORUM,
        Cause.OVERLOADED,
        Cause.ALARM,
        Cause.AUTH_REQUIRED,
        Cause.AUTH_REFUSED,
        Cause.NO_SUCH_DATABASE,
        Cause.MISSING_OBJECT,
        Cause.NOT_READY,
        Cause.FAILED,
        Cause.FORBIDDEN,
        Cause.TOO_FEW,
        Cause.REDIRECT,
        Cause.UNSUPPORTED,
    ),
    gone=(*NOBODY, Cause.MISSING_OBJECT),
    query=(
        *("db", "virtual_host", "master_name", "sentinel_service_name"),
        *("ssl_cert_reqs", "ssl_check_hostname", "ssl_ca_certs", "ssl_certfile", "ssl_keyfile"),
    ),
    options=OPTIONS,
    port=6379,
    databases=True,
    floor=0.05,
    check=check,
    common_name=True,
)
SCHEMES = (
    _REDIS,
    _REDIS.over_tls(
        "rediss",
        "rediss://cache.shop.svc/3#ca=/tls/ca.crt#user=app#password-file=/run/secrets/redis",
        TLS_OPTIONS_BESIDE_KEY,
    ),
)
