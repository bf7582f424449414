"""Explain the errors of Cassandra's native protocol, each with a cause and, if possible, a hint.

See section 9 of `native_protocol_v4.spec`.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict

from .client import (
    ErrorCode,
    ServerError,
)
from .options import Spec

# The cause for each error. All other errors mean that the node does not work properly.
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


def explain(error: ServerError, spec: Spec, doing: str = "") -> NotReady:
    """Return the exception for an error of the server.

    If the error concerns a read from the target's table, `doing` completes the sentence "The node
    cannot ...". Otherwise, the error itself is the sentence.
    """
    cause, hint = _CAUSES.get(error.code, Cause.NOT_READY), ""
    seen = f"{error.peer} cannot {doing}: {error}" if doing else f"{error.peer} returned {error}"
    if error.required:
        state = "up" if error.code == ErrorCode.UNAVAILABLE else "replied"
        seen = f"{seen} ({error.required} replicas required, {error.replicas} {state})"
    # Besides the target's table, only the accounts and the permissions need replicas on other
    # nodes.
    if "Unable to perform auth" in error.message or (
        error.code == ErrorCode.UNAVAILABLE and not doing
    ):
        # The node could not read the accounts or the permissions. They are in the keyspace
        # system_auth.
        cause = Cause.NO_QUORUM
        hint = "start the missing nodes: `nodetool status system_auth` lists them"
    elif cause == Cause.NO_QUORUM and doing:
        hint = f"start the missing nodes: `nodetool status {spec.keyspace}` lists them"
        if spec.consistency.startswith("local_"):
            hint += "; the keyspace must have replicas in this node's data center"
    elif cause == Cause.FORBIDDEN and spec.table:
        hint = f"GRANT SELECT ON {spec.keyspace}.{spec.table} TO {spec.user}"
    # A query can be invalid although its table exists. Only the schema proves that a table is gone.
    return NotReady(Verdict(cause, seen, hint, inconclusive=error.code == ErrorCode.INVALID))
