"""etcd: check that a cluster serves a linearizable read, which needs a majority of its members.

The probe uses the v3 API over gRPC. If the target has a login, an attempt starts with Authenticate.
It then sends Range, a linearizable read that counts one key and returns no value, and Status. The
read takes one round of messages between the members and writes nothing. A login costs more, because
the cluster logs it, and because checking the password with bcrypt takes about 0.1 s of CPU time.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable
from typing import TypeVar

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net import grpc
from service_precheck.net.attempt import Attempt
from service_precheck.net.grpc import StatusError
from service_precheck.net.stream import Stream
from service_precheck.system import clock
from service_precheck.targets import credentials, hosts
from service_precheck.targets.security import NO_LOGIN, connect, try_tls_files, wants_tls
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import errors
from .client import OWN_MESSAGE, Client
from .options import OPTIONS, Spec, check

T = TypeVar("T")

# The key that etcd's own health check reads. It need not exist.
_ANY_KEY = "health"
# Every member would report these causes. So after the first such reply, the probe does not try the
# other members.
_CLUSTER_WIDE_CAUSES = (
    Cause.ALARM,
    Cause.AUTH_REQUIRED,
    Cause.AUTH_REFUSED,
    Cause.FORBIDDEN,
    Cause.MISSING_OBJECT,
)
# If several members do not serve, the error has the cause that comes first in this list.
_PRIORITY = (
    Cause.NO_QUORUM,
    Cause.NO_LEADER,
    Cause.STARTING,
    Cause.NOT_READY,
    Cause.OVERLOADED,
    Cause.NO_REPLY,
)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if one of the hosts serves.

    With `#member`, all hosts must serve. Raises NotReady.
    """
    try_tls_files(target, attempt, "h2")
    spec = Spec.from_target(target)
    if spec.member:
        return _check_all(target, spec, attempt)
    _, seen = hosts.first(
        target,
        attempt,
        lambda *host: _check_host(target, spec, *host),
        priority=_PRIORITY,
        final=_CLUSTER_WIDE_CAUSES,
    )
    return ready(seen)


def _check_all(target: Target, spec: Spec, attempt: Attempt) -> Verdict:
    """Return ready if all hosts serve as different voting members of one cluster.

    Learners have no vote and do not serve.
    """
    found = hosts.every(
        target,
        attempt,
        lambda *host: _check_host(target, spec, *host),
        priority=_PRIORITY,
        final=_CLUSTER_WIDE_CAUSES,
    )
    first, seen = found[0]
    if len(found) == 1:
        return ready(f"{seen}, is a voting member")
    members: dict[int, Client] = {}
    for client, _ in found:
        if not client.cluster:
            seen = f"{client.peer} does not report which cluster it belongs to"
            raise blocked(Cause.UNSUPPORTED, seen, "remove #member if one serving host is enough")
        if client.cluster != first.cluster:
            raise blocked(
                Cause.NOT_READY,
                f"{first.peer} belongs to the cluster {first.cluster:x}, but {client.peer} to "
                f"{client.cluster:x}",
                "use one target for each cluster",
            )
        same = members.setdefault(client.member, client)
        if same is not client:
            raise blocked(
                Cause.NOT_READY,
                f"{same.peer} and {client.peer} are the same member, {client.member:x}",
                "list each member once, with its own address instead of a load balancer's",
            )
    peers = ", ".join(client.peer for client, _ in found)
    return ready(f"{seen}; {peers} all serve, as {len(members)} voting members of one cluster")


def _check_host(
    target: Target, spec: Spec, host: str, port: int, attempt: Attempt
) -> tuple[Client, str]:
    """Check the member at a host.

    Return its client, and a description of the results. Raises NotReady.
    """
    with _connect(target, attempt, host, port) as connection:
        client = Client(grpc.Client(connection, host, port, hint=_hint(target)))
        login = _log_in(target, spec, client, attempt)
        proven = _read(spec, client, attempt)
        version, alarms = _version_and_alarms(spec, client, attempt)
        client.goodbye()
    raised = f"reports the alarm {alarms}"
    if alarms and spec.alarms:
        hint = (
            "`etcdctl alarm list` shows which members raised it; "
            "for NOSPACE, free space in the database, then disarm the alarm"
        )
        raise blocked(Cause.ALARM, f"{client.peer} {raised}", hint)
    if version:
        proven += f" (etcd {version})"
    if login:
        proven += f", {login}"
    if alarms:
        proven += f", {raised}"
    elif spec.alarms:
        proven += ", reports no alarm"
    return client, f"{client.peer} {proven}"


def _connect(target: Target, attempt: Attempt, host: str, port: int) -> Stream:
    try:
        return connect(target, attempt, host, port, alpn="h2")
    except NotReady as error:
        if error.verdict.cause != Cause.NO_REPLY:
            raise
        # Until a member has joined its cluster, it accepts connections but does not even start TLS.
        raise NotReady(error.verdict.replace(hint=_hint(target))) from error


def _with_majority(client: Client, attempt: Attempt, call: Callable[[float], T]) -> T:
    """Return the result of a call that needs a majority of the members. Raises NotReady.

    `call` gets half of the remaining time as its limit. The other half is left for finding the
    reason if the call fails.
    """
    within = max(0.0, attempt.deadline - clock.monotonic()) / 2
    try:
        return call(within)
    except NotReady as error:
        raise errors.explain(error, client, within) from error


def _log_in(target: Target, spec: Spec, client: Client, attempt: Attempt) -> str:
    """Log in if the target has a user. Return a description of the result for the verdict."""
    if not spec.user:
        return ""
    password = credentials.password(target)
    if _with_majority(client, attempt, lambda within: client.log_in(spec.user, password, within)):
        return f"accepts the login of {printable(spec.user, 60)}"
    return "has authentication disabled"


def _read(spec: Spec, client: Client, attempt: Attempt) -> str:
    """Send a linearizable read, and return a description of the result for the verdict.

    Raises NotReady.
    """
    key = spec.key or _ANY_KEY
    # The read must succeed if the target names a key, or if the probe compares the clusters of
    # several hosts. Only a successful reply contains the IDs of the cluster and the member.
    must_read = bool(spec.key) or spec.compares_clusters
    try:
        exists = _with_majority(client, attempt, lambda within: client.has_key(key, within))
    except StatusError as error:
        # etcd checks permissions only after the members have agreed on the read. So its refusal
        # proves that there is a majority. etcd's own health check relies on this behaviour, too. A
        # refusal by a proxy in front of etcd proves nothing.
        cause = error.verdict.cause
        if not error.message.startswith(OWN_MESSAGE):
            raise
        if must_read and cause == Cause.FORBIDDEN:
            command = (
                f"`etcdctl role grant-permission ROLE read {shlex.quote(printable(key, 100))}`"
            )
            reason = "" if spec.key else ", which #member needs to compare the clusters"
            hint = f"allow the read: {command}{reason}"
            raise NotReady(error.verdict.replace(hint=hint)) from error
        if must_read or cause not in (Cause.FORBIDDEN, Cause.AUTH_REQUIRED):
            raise
        login = f", requires a login ({NO_LOGIN})" if cause == Cause.AUTH_REQUIRED else ""
        return f"has a majority for reads{login}"
    if not spec.key:
        return "serves linearizable reads"
    shown = printable(key, 100)
    if not exists:
        raise blocked(Cause.MISSING_OBJECT, f"{client.peer} has no key {shown}")
    return f"has the key {shown}"


def _version_and_alarms(spec: Spec, client: Client, attempt: Attempt) -> tuple[str, str]:
    """Return the version of etcd and its active alarms, as far as the member reports them."""
    try:
        status = client.status()
        version, alarms = status.version, status.alarms
    except StatusError:
        version = ""
        alarms = _with_majority(client, attempt, client.alarms) if spec.alarms else ()
    return printable(version, 20), " and ".join(printable(alarm, 20) for alarm in alarms)


def _hint(target: Target) -> str:
    """Return the hint for a server that does not reply in HTTP/2."""
    silent = "a member accepts connections but does not reply until a majority of its cluster runs"
    if not wants_tls(target):
        return f"{silent}; if it requires TLS, add #tls"
    if target.text("cert"):
        return silent
    return f"{silent}; if it requires a client certificate, add #cert= and #cert-key="


SCHEMES = (
    Scheme(
        "etcd",
        Form.HOSTS,
        probe,
        proves="the cluster serves a linearizable read, which needs a majority of its members",
        not_proves="that the cluster accepts writes, unless you set `alarms`",
        example=(
            "etcd://etcd-0.etcd.infra.svc,etcd-1.etcd.infra.svc,etcd-2.etcd.infra.svc"
            "#ca=/tls/ca.crt"
        ),
        cost=(
            "one read and one status request; a login adds a bcrypt check and an entry in the "
            "cluster's log"
        ),
        logins=("password", "client certificate"),
        causes=(
            Cause.NO_LEADER,
            Cause.NO_QUORUM,
            Cause.STARTING,
            Cause.NOT_READY,
            Cause.OVERLOADED,
            Cause.ALARM,
            Cause.AUTH_REQUIRED,
            Cause.AUTH_REFUSED,
            Cause.FORBIDDEN,
            Cause.MISSING_OBJECT,
            Cause.UNSUPPORTED,
        ),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        options=OPTIONS,
        port=2379,
        floor=0.1,
        check=check,
    ),
)
