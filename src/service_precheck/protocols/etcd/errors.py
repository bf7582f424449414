"""Explain why a call failed that needs a majority of the members of an etcd cluster.

The messages are those of etcd's package `rpctypes` and of kine.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.text import seconds
from service_precheck.net.grpc import Status, StatusError

from .client import Client

# Each row has a part of a server's message, the cause that it stands for, and a hint.
_MESSAGES = (
    ("no leader", Cause.NO_LEADER, "check that more than half of the members run; if so, wait"),
    ("leader changed", Cause.NO_LEADER, ""),
    (
        "not supported for learner",
        Cause.NOT_READY,
        "promote the learner with `etcdctl member promote`: it does not serve before that",
    ),
    # This message comes from kine.
    ("alarm is not supported", Cause.UNSUPPORTED, "remove #alarms"),
    ("not capable", Cause.STARTING, ""),
    # etcd 3.4 sends this message with the status UNKNOWN.
    ("deadline exceeded", Cause.NO_REPLY, ""),
    ("request timed out", Cause.NO_QUORUM, ""),
    ("unhealthy cluster", Cause.NO_QUORUM, ""),
    ("corrupt cluster", Cause.ALARM, "find the member with corrupt data: `etcdctl alarm list`"),
    (
        "permission denied",
        Cause.FORBIDDEN,
        "allow the read: `etcdctl role grant-permission ROLE read KEY`",
    ),
    ("user name is empty", Cause.AUTH_REQUIRED, "log in with #user= and #password-file="),
    ("authentication failed", Cause.AUTH_REFUSED, ""),
    ("invalid auth token", Cause.AUTH_REFUSED, ""),
)


def explain(error: NotReady, client: Client, within: float) -> NotReady:
    """Return the exception for a failed call that needs a majority of the members.

    `within` was the time limit of the call, in seconds. If `error` is a StatusError, so is the
    result.
    """
    if isinstance(error, StatusError):
        error = _explain_status(error)
    return _explain_silence(client, within) if error.verdict.cause == Cause.NO_REPLY else error


def _explain_status(error: StatusError) -> StatusError:
    if error.code == Status.UNIMPLEMENTED:
        seen = f"{error.verdict.seen}: it speaks gRPC, but it is not etcd"
        return StatusError(error.verdict.replace(cause=Cause.PROTOCOL, seen=seen), error.code, "")
    for part, cause, hint in _MESSAGES:
        if part in error.message:
            verdict = error.verdict.replace(cause=cause, hint=hint)
            return StatusError(verdict, error.code, error.message)
    if error.code in (Status.PERMISSION_DENIED, Status.UNAUTHENTICATED):
        hint = "this is not a message of etcd: check the proxy or service mesh in front of it"
        return StatusError(error.verdict.replace(hint=hint), error.code, error.message)
    return error


def _explain_silence(client: Client, within: float) -> NotReady:
    """Return the exception for a read that the member did not answer in time.

    To find the reason, request the member's own status, which shows whether it has a leader.
    """
    seen = f"{client.peer} did not reply to a linearizable read within {seconds(within)}"
    try:
        leader = client.status().leader
    except StatusError:
        return blocked(Cause.NO_QUORUM, f"{seen} and does not report its leader")
    if not leader:
        return blocked(Cause.NO_LEADER, f"{seen}: it has no leader")
    hint = "check that more than half of the members run and can reach each other"
    seen = f"{seen}: its leader {leader:x} hangs or has lost its majority"
    return blocked(Cause.NO_QUORUM, seen, hint)
