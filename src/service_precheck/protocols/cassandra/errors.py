"""Explain the errors of Cassandra's native protocol, each with a cause and, if possible, a hint.

See section 9 of `native_protocol_v4.spec`.
"""

from __future__ import annotations

from ...errors import NotReady
from ...model import Verdict
from .client import (
    BAD_CREDENTIALS,
    BOOTSTRAPPING,
    INVALID,
    OVERLOADED,
    PROTOCOL_ERROR,
    READ_TIMEOUT,
    UNAUTHORIZED,
    UNAVAILABLE,
)

TYPE_CHECKING = False
if TYPE_CHECKING:
    from .client import ServerError
    from .options import Spec

# The cause for each error. All other errors mean that the node does not work properly.
_CAUSES = {
    PROTOCOL_ERROR: "unsupported",
    BAD_CREDENTIALS: "auth-refused",
    UNAVAILABLE: "no-quorum",
    OVERLOADED: "overloaded",
    BOOTSTRAPPING: "starting",
    READ_TIMEOUT: "no-quorum",
    UNAUTHORIZED: "forbidden",
    INVALID: "missing-object",
}


def explain(error: ServerError, spec: Spec, doing: str = "") -> NotReady:
    """Return the exception for an error of the server.

    If the error concerns a read from the target's table, `doing` completes the sentence "The node cannot ...".
    Otherwise, the error itself is the sentence.
    """
    cause, hint = _CAUSES.get(error.code, "not-ready"), ""
    seen = f"{error.peer} cannot {doing}: {error}" if doing else f"{error.peer} returned {error}"
    if error.required:
        state = "up" if error.code == UNAVAILABLE else "replied"
        seen = f"{seen} ({error.required} replicas required, {error.replicas} {state})"
    # Besides the target's table, only the accounts and the permissions need replicas on other nodes.
    if "Unable to perform auth" in error.message or (error.code == UNAVAILABLE and not doing):
        # The node could not read the accounts or the permissions. They are in the keyspace system_auth.
        cause = "no-quorum"
        hint = "start the missing nodes: `nodetool status system_auth` lists them"
    elif cause == "no-quorum" and doing:
        hint = f"start the missing nodes: `nodetool status {spec.keyspace}` lists them"
        if spec.consistency.startswith("local_"):
            hint += "; the keyspace must have replicas in this node's data center"
    elif cause == "forbidden" and spec.table:
        hint = f"GRANT SELECT ON {spec.keyspace}.{spec.table} TO {spec.user}"
    # A query can be invalid although its table exists. Only the schema proves that a table is gone.
    return NotReady(Verdict(cause, seen, hint, inconclusive=error.code == INVALID))
