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

import math
import re
from collections.abc import Iterator
from functools import partial

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, NotReady, blocked, cannot_log_in, invalid
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready, requires_login
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.probing import connections, hosts
from service_precheck.probing.causes import LOGIN_CAUSES, USUAL_CAUSES
from service_precheck.targets.option import Option
from service_precheck.targets.options import credentials, security
from service_precheck.targets.target import NOBODY, Form, Scheme, Target
from service_precheck.targets.values import ValueKind, choice

from .client import DEFAULT_VERSION, LEVELS, Client, ErrorCode, ServerError, elements

# The most parts of a table that one attempt reads. A cluster of three nodes with Cassandra's
# default settings has this many parts.
MAX_PARTS = 48
_MAX_PEERS = 20
# If several nodes fail, the error has the cause that comes first here.
_PRIORITY = (Cause.NO_QUORUM, Cause.STARTING, Cause.OVERLOADED, Cause.NOT_READY, Cause.NO_REPLY)
# Every node would report these causes, so the probe does not try the other hosts.
_CLUSTER_WIDE = (*LOGIN_CAUSES, Cause.NO_SUCH_DATABASE, Cause.MISSING_OBJECT)
_LEVEL = choice(*LEVELS)
_NAME = re.compile("[A-Za-z0-9_]+")
_NAME_ADVICE = "use letters, digits and underscores"
# See section 9 of the specification. All other errors mean that the node does not work properly.
_CAUSES: dict[int, Cause] = {
    ErrorCode.PROTOCOL_ERROR: Cause.UNSUPPORTED,
    ErrorCode.BAD_CREDENTIALS: Cause.AUTH_REFUSED,
    ErrorCode.UNAVAILABLE: Cause.NO_QUORUM,
    ErrorCode.OVERLOADED: Cause.OVERLOADED,
    ErrorCode.BOOTSTRAPPING: Cause.STARTING,
    ErrorCode.READ_TIMEOUT: Cause.NO_QUORUM,
    ErrorCode.UNAUTHORIZED: Cause.FORBIDDEN,
    ErrorCode.INVALID: Cause.MISSING_OBJECT,
}


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if one of the hosts passes all checks. Raises NotReady."""
    connections.try_tls_files(target, attempt)
    check_host = partial(_check_host, target)
    return next(hosts.each(target, attempt, check_host, priority=_PRIORITY, final=_CLUSTER_WIDE))


def _check_host(
    target: Target, host: str, port: int, attempt: Attempt, version: int = DEFAULT_VERSION
) -> Verdict:
    """Check the node at a host. Raises NotReady."""
    hint = "if this port requires TLS, add #tls"
    with connections.connect(target, attempt, host, port) as connection:
        try:
            with amending(Cause.CLOSED_EARLY, when=not security.wants_tls(target), hint=hint):
                return _check_node(target, Client(connection, version))
        except ServerError as error:
            # A node that refuses this version of the protocol replies in one that it supports.
            other = error.version if error.code == ErrorCode.PROTOCOL_ERROR else version
            if version != DEFAULT_VERSION or other == version:
                raise _explain(error, target) from error
    return _check_host(target, host, port, attempt, other)


def _check_node(target: Target, client: Client) -> Verdict:
    keyspace, user = target.path.strip("/"), target.login_user
    authenticator = client.start()
    if authenticator and not user:
        seen = f"{client.peer} requires authentication"
        if target[TABLE]:
            raise blocked(Cause.AUTH_REQUIRED, seen, "log in with #user= and #password-file=")
        if keyspace:
            seen += ", so the keyspace was not checked"
        return requires_login(f"{seen} ({security.NO_LOGIN})")
    proven = [_log_in(target, client, authenticator)] if user else []
    description, tokens = _describe(client)
    proven.append("answers queries")
    if keyspace:
        _use_keyspace(client, keyspace)
        proven.append(f"has the keyspace {keyspace}")
    if target[TABLE]:
        proven.append(_read_table(target, client, tokens))
    return ready(f"{client.peer} {', '.join(proven)} ({description})")


def _log_in(target: Target, client: Client, authenticator: str) -> str:
    """Log in if the node requires it, and return a description of the result."""
    password = credentials.password(target)
    if not authenticator:
        return "requires no authentication"
    if not client.log_in(target.login_user, password):
        reason = f"{printable(authenticator, 100)} checks the logins"
        raise cannot_log_in(f"{client.peer} does not accept a password alone: {reason}")
    return f"accepts the login of {printable(target.login_user, 60)}"


def _describe(client: Client) -> tuple[str, bytes]:
    """Return a description of the node, and the encoded set of the tokens that it owns."""
    rows = client.query("SELECT release_version, data_center, tokens FROM system.local", 3)
    if len(rows) != 1:
        raise blocked(Cause.PROTOCOL, f"{client.peer} does not describe itself in system.local")
    release, data_center, tokens = rows[0]
    shown = (printable(_text(value), 60) for value in (release, data_center))
    return "release {}, data center {}".format(*shown), tokens


def _use_keyspace(client: Client, keyspace: str) -> None:
    """Select the keyspace, as drivers do. This needs no permission."""
    try:
        client.query(f'USE "{keyspace}"')
    except ServerError as error:
        if error.code != ErrorCode.INVALID:
            raise
        seen = f"{client.peer} has no keyspace {keyspace}"
        raise blocked(Cause.NO_SUCH_DATABASE, seen, _lower_case(keyspace)) from error


def _read_table(target: Target, client: Client, own: bytes) -> str:
    """Read from each part of the table, and describe the result. `own` has this node's tokens."""
    keyspace, name, level = target.path.strip("/"), target[TABLE], target[CONSISTENCY]
    table = f"{keyspace}.{name}"
    where = f"keyspace_name = '{keyspace}' AND table_name = '{name}'"
    # The parser has checked both names.
    select = f"SELECT kind, position, column_name FROM system_schema.columns WHERE {where}"  # noqa: S608
    columns = client.query(select, 3)
    key = sorted(column[1:] for column in columns if column[0] == b"partition_key")
    if not key:
        raise blocked(
            Cause.MISSING_OBJECT, f"{client.peer} has no table {table}", _lower_case(name)
        )
    names = ", ".join('"' + _text(column).replace('"', '""') + '"' for _, column in key)
    parts, complete = _parts(client, own)
    if not complete:
        table = f"a sample of {table}"
    token = f"token({names})"
    read = f'SELECT {token} FROM "{keyspace}"."{name}" WHERE {token} = '  # noqa: S608
    errors = client.try_all([f"{read}{part} LIMIT 1" for part in parts], level)
    if errors:
        some = f"{len(errors)} of {len(parts)} parts of " if len(errors) < len(parts) else ""
        doing = f"read {some}{table} at the level {level}"
        raise _explain(errors[0], target, doing) from errors[0]
    return f"can read {table} at the level {level}"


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


def _explain(error: ServerError, target: Target, doing: str = "") -> NotReady:
    """Return the exception for an error of the server.

    If the error concerns a read from the target's table, `doing` completes the sentence "The node
    cannot ...". Otherwise, the error itself is the sentence.
    """
    cause, hint = _CAUSES.get(error.code, Cause.NOT_READY), ""
    seen = f"{error.peer} cannot {doing}: {error}" if doing else f"{error.peer} returned {error}"
    if error.required:
        state = "up" if error.code == ErrorCode.UNAVAILABLE else "replied"
        seen = f"{seen} ({error.required} replicas required, {error.replicas} {state})"
    keyspace, table = target.path.strip("/"), target[TABLE]
    # Besides the target's table, only accounts and permissions need replicas on other nodes.
    lacks_replicas = error.code == ErrorCode.UNAVAILABLE and not doing
    if lacks_replicas or "Unable to perform auth" in error.message:
        cause = Cause.NO_QUORUM
        hint = "start the missing nodes: `nodetool status system_auth` lists them"
    elif cause == Cause.NO_QUORUM and doing:
        hint = f"start the missing nodes: `nodetool status {keyspace}` lists them"
        if target[CONSISTENCY].startswith("local_"):
            hint += "; the keyspace must have replicas in this node's data center"
    elif cause == Cause.FORBIDDEN and table:
        hint = f"GRANT SELECT ON {keyspace}.{table} TO {target.login_user}"
    # A query can be invalid although its table exists. Only the schema proves that a table is gone.
    return NotReady(Verdict(cause, seen, hint, inconclusive=error.code == ErrorCode.INVALID))


def _lower_case(name: str) -> str:
    """Return a hint for a name with capitals, which does not exist."""
    if name == name.lower():
        return ""
    return f"CQL changes a name without quotes to lower case: write {name.lower()}"


def _text(value: bytes) -> str:
    return value.decode("utf-8", "replace")


def _read_name(text: str) -> str:
    if not _NAME.fullmatch(text):
        raise invalid(f"{text!r} is not the name of a table", _NAME_ADVICE)
    return text


def _check(target: Target) -> Iterator[InvalidInput]:
    path, table = target.path.strip("/"), target[TABLE]
    yield from security.check_credentials(target)
    keyspace, separator, rest = path.replace("/", ".").partition(".")
    if separator:
        right = f"write cassandra://HOST/{keyspace}#table={rest}"
        yield InvalidInput(f"the path {target.path} names more than a keyspace", right)
    elif keyspace and not _NAME.fullmatch(keyspace):
        yield InvalidInput(f"{keyspace!r} is not the name of a keyspace", _NAME_ADVICE)
    if table and not path:
        example = f"cassandra://HOST/KEYSPACE#table={table}"
        yield InvalidInput("#table= needs a keyspace", f"write it after the host, as in {example}")
    if not table and target.has(CONSISTENCY):
        yield InvalidInput("#consistency= needs a table to read", "add #table=NAME")
    if target.query:
        yield InvalidInput("a cassandra: target has no parameters", "remove the text after the ?")


TABLE = Option(
    "table",
    ValueKind("NAME", _read_name),
    "a table of the keyspace that must exist and that the user may read",
    "",
)
CONSISTENCY = Option(
    "consistency",
    # Cassandra's documentation writes the levels in capitals.
    ValueKind(_LEVEL.shape, lambda text: _LEVEL.read(text.lower().replace("-", "_"))),
    "the consistency level at which the table must be readable",
    "local_one",
)
_OPTIONS = (
    TABLE,
    CONSISTENCY,
    *security.CREDENTIAL_OPTIONS,
    security.ON_AUTH_REFUSED,
    security.TLS,
    *security.TLS_OPTIONS,
)

SCHEMES = (
    Scheme(
        "cassandra",
        Form.HOSTS,
        probe,
        proves=(
            "a node answers queries, or requires authentication; if the gate can log in, it "
            "accepts the credentials; with `table`, enough replicas are up to read the table at "
            "the level in `consistency`"
        ),
        not_proves="that the user may write",
        example="cassandra://db.shop.svc/shop#table=orders#consistency=local_quorum",
        cost="a few small reads; with `table`, up to 48 more; a login adds a bcrypt check",
        logins=("PLAIN",),
        causes=(*USUAL_CAUSES, Cause.STARTING, Cause.NO_QUORUM, Cause.NO_SUCH_DATABASE),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        objects=(TABLE,),
        options=_OPTIONS,
        port=default_port("cassandra"),
        databases=True,
        check=_check,
    ),
)
