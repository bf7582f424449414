"""Cassandra: does a node answer queries, and are enough replicas of a table up?

See `native_protocol_v4.spec` in Cassandra's documentation. The probe opens a session (STARTUP),
logs in, and reads the node's own state from `system.local`. With a keyspace in the target, it also
selects the keyspace (USE). With `#table=`, it then reads from the table at the required consistency
level. It writes nothing.

Each node is responsible for some parts of a table. The token of a part identifies its replicas. So
the probe sends one read for each token of the cluster, all at the same time. These reads ask for
rows whose key has exactly this token. There is rarely such a row, so the reads are cheap, but each
of them needs enough replicas.
"""

from __future__ import annotations

import math

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.targets import credentials, hosts
from service_precheck.targets.security import NO_LOGIN, connect, try_tls_files, wants_tls
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from .client import (
    DEFAULT_VERSION,
    Client,
    ErrorCode,
    ServerError,
    elements,
)
from .errors import explain
from .options import OPTIONS, Spec, check

# The most parts of a table that one attempt reads. A cluster of three nodes with Cassandra's
# default settings has this many parts.
MAX_PARTS = 48
_MAX_PEERS = 20
# Every node would report these causes. So after the first such reply, the probe does not try the
# other hosts.
_CLUSTER_WIDE_CAUSES = (
    Cause.AUTH_REQUIRED,
    Cause.AUTH_REFUSED,
    Cause.FORBIDDEN,
    Cause.NO_SUCH_DATABASE,
    Cause.MISSING_OBJECT,
)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if one of the hosts passes all checks. Raises NotReady."""
    try_tls_files(target, attempt)
    spec = Spec.from_target(target)
    return ready(
        hosts.first(
            target,
            attempt,
            lambda *host: _check_host(target, spec, *host),
            priority=(
                Cause.NO_QUORUM,
                Cause.STARTING,
                Cause.OVERLOADED,
                Cause.NOT_READY,
                Cause.NO_REPLY,
            ),
            final=_CLUSTER_WIDE_CAUSES,
        )
    )


def _check_host(
    target: Target,
    spec: Spec,
    host: str,
    port: int,
    attempt: Attempt,
    version: int = DEFAULT_VERSION,
) -> str:
    """Check the node at a host, and return a description of the results. Raises NotReady."""
    with Client(connect(target, attempt, host, port), version) as client:
        try:
            return _check(target, spec, client)
        except ServerError as error:
            if (
                error.code != ErrorCode.PROTOCOL_ERROR
                or version != DEFAULT_VERSION
                or error.version == version
            ):
                raise explain(error, spec) from error
            # The node has refused this version of the protocol, and replied in one that it
            # supports.
            other = error.version
        except NotReady as error:
            if error.verdict.cause != Cause.CLOSED_EARLY or wants_tls(target):
                raise
            hint = "if this port requires TLS, add #tls"
            raise NotReady(error.verdict.replace(hint=hint)) from error
    return _check_host(target, spec, host, port, attempt, other)


def _check(target: Target, spec: Spec, client: Client) -> str:
    authenticator = client.start()
    if authenticator and not spec.user:
        seen = f"{client.peer} requires a login"
        if spec.keyspace:
            raise blocked(Cause.AUTH_REQUIRED, seen, "log in with #user= and #password-file=")
        return f"{seen} ({NO_LOGIN})"
    proven = "answers queries"
    if spec.user:
        proven = f"{_log_in(target, spec, client, authenticator)}, {proven}"
    description, tokens = _describe(client)
    if spec.keyspace:
        _use_keyspace(spec, client)
        proven += f", has the keyspace {spec.keyspace}"
    if spec.table:
        proven += f", can read {_read_table(spec, client, tokens)} at the level {spec.consistency}"
    return f"{client.peer} {proven} ({description})"


def _log_in(target: Target, spec: Spec, client: Client, authenticator: str) -> str:
    """Log in if the node requires it, and return a description of the result."""
    password = credentials.password(target)
    if not authenticator:
        return "requires no login"
    if not client.log_in(spec.user, password):
        seen = (
            f"{client.peer} does not accept a password alone: {printable(authenticator, 100)} "
            "checks the logins"
        )
        raise blocked(Cause.UNSUPPORTED, seen)
    return f"accepts the login of {printable(spec.user, 60)}"


def _describe(client: Client) -> tuple[str, bytes]:
    """Return a description of the node, and the encoded set of the tokens that it owns."""
    rows = client.query("SELECT release_version, data_center, tokens FROM system.local", 3)
    if len(rows) != 1:
        raise blocked(Cause.PROTOCOL, f"{client.peer} does not describe itself in system.local")
    release, data_center, tokens = rows[0]
    shown = (printable(_text(value), 60) for value in (release, data_center))
    return "release {}, data center {}".format(*shown), tokens


def _use_keyspace(spec: Spec, client: Client) -> None:
    """Select the keyspace, as drivers do. This needs no permission."""
    try:
        client.query(f'USE "{spec.keyspace}"')
    except ServerError as error:
        if error.code != ErrorCode.INVALID:
            raise
        seen = f"{client.peer} has no keyspace {spec.keyspace}"
        raise blocked(Cause.NO_SUCH_DATABASE, seen, _lower_case(spec.keyspace)) from error


def _read_table(spec: Spec, client: Client, own: bytes) -> str:
    """Read from each part of the table at the required consistency level. Raises NotReady.

    `own` contains the tokens of this node. Return a description of what the probe has read.
    """
    table = f"{spec.keyspace}.{spec.table}"
    where = f"keyspace_name = '{spec.keyspace}' AND table_name = '{spec.table}'"
    columns = client.query(
        # The parser has checked both names.
        f"SELECT kind, position, column_name FROM system_schema.columns WHERE {where}",  # noqa: S608
        3,
    )
    key = sorted(column[1:] for column in columns if column[0] == b"partition_key")
    if not key:
        seen = f"{client.peer} has no table {table}"
        raise blocked(Cause.MISSING_OBJECT, seen, _lower_case(spec.table))
    names = ", ".join('"' + _text(name).replace('"', '""') + '"' for _, name in key)
    parts, complete = _parts(client, own)
    if not complete:
        table = f"a sample of {table}"
    token = f"token({names})"
    read = f'SELECT {token} FROM "{spec.keyspace}"."{spec.table}" WHERE {token} = '  # noqa: S608
    errors = client.try_all([f"{read}{part} LIMIT 1" for part in parts], spec.consistency)
    if errors:
        some = f"{len(errors)} of {len(parts)} parts of " if len(errors) < len(parts) else ""
        doing = f"read {some}{table} at the level {spec.consistency}"
        raise explain(errors[0], spec, doing) from errors[0]
    return table


def _parts(client: Client, own: bytes) -> tuple[list[int], bool]:
    """Return the tokens of the cluster, at most MAX_PARTS, and whether these are all of them."""
    others = client.query(f"SELECT tokens FROM system.peers LIMIT {_MAX_PEERS}", 1)  # noqa: S608
    try:
        tokens = sorted(
            int(token) for owned in (own, *(row[0] for row in others)) for token in elements(owned)
        )
    except ValueError as error:
        seen = f"{client.peer} uses a partitioner whose tokens are not numbers"
        raise blocked(Cause.UNSUPPORTED, seen, "remove #table=") from error
    complete = len(tokens) <= MAX_PARTS and len(others) < _MAX_PEERS
    return tokens[:: max(1, math.ceil(len(tokens) / MAX_PARTS))] or [0], complete


def _lower_case(name: str) -> str:
    """Return a hint for a name with capitals, which does not exist."""
    if name == name.lower():
        return ""
    return f"CQL changes a name without quotes to lower case: write {name.lower()}"


def _text(value: bytes) -> str:
    return value.decode("utf-8", "replace")


SCHEMES = (
    Scheme(
        "cassandra",
        Form.HOSTS,
        probe,
        proves=(
            "a node answers queries, or requires a login; with a user, it accepts the login; with "
            "`table`, enough replicas are up to read the table at the level in `consistency`"
        ),
        not_proves="that the user may write",
        example=(
            "cassandra://app@db.shop.svc/shop#password-file=/run/secrets/db#table=orders"
            "#consistency=local_quorum"
        ),
        cost="a few small reads; with `table`, up to 48 more; a login adds a bcrypt check",
        logins=("PLAIN",),
        causes=(
            Cause.STARTING,
            Cause.NO_QUORUM,
            Cause.OVERLOADED,
            Cause.NOT_READY,
            Cause.AUTH_REQUIRED,
            Cause.AUTH_REFUSED,
            Cause.NO_SUCH_DATABASE,
            Cause.MISSING_OBJECT,
            Cause.FORBIDDEN,
            Cause.UNSUPPORTED,
        ),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        options=OPTIONS,
        port=9042,
        databases=True,
        floor=0.25,
        check=check,
    ),
)
