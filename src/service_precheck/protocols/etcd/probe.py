"""etcd: check that a cluster serves a linearizable read, which needs a majority of its members.

The probe uses the v3 API over gRPC. If the target has credentials, an attempt starts with
Authenticate. It then sends Range, a linearizable read that counts one key and returns no value, and
Status. The read takes one round of messages between the members and writes nothing. A login costs
more, because the cluster logs it, and because checking the password with bcrypt takes about 0.1 s
of CPU time.
"""

import shlex
from collections.abc import Iterator
from functools import partial

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready, requires_login
from service_precheck.net import grpc
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.net.grpc import StatusError
from service_precheck.probing import connections, hosts
from service_precheck.probing.causes import LOGIN_CAUSES, USUAL_CAUSES
from service_precheck.targets.option import Option
from service_precheck.targets.options import credentials, security
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.target import NOBODY, Form, Scheme, Target
from service_precheck.targets.values import FLAG, TEXT

from .client import OWN_MESSAGE, Client

# The key that etcd's own health check reads. It need not exist.
_ANY_KEY = "health"
# Every member would report these causes, so the probe does not try the other members.
_CLUSTER_WIDE = (*LOGIN_CAUSES, Cause.ALARM, Cause.MISSING_OBJECT)
# If several members do not serve, the error has the cause that comes first in this list.
_PRIORITY = (
    Cause.NO_QUORUM,
    Cause.NO_LEADER,
    Cause.STARTING,
    Cause.NOT_READY,
    Cause.OVERLOADED,
    Cause.NO_REPLY,
)
_ALARM_HINT = (
    "`etcdctl alarm list` shows which members raised it; "
    "for NOSPACE, free space in the database, then disarm the alarm"
)
MEMBER = Option(
    "member",
    FLAG,
    "every host must serve clients and be a voting member of the same cluster",
    False,
)
ALARMS = Option("alarms", FLAG, "wait while the cluster has an alarm (NOSPACE or CORRUPT)", False)
KEY = Option("key", TEXT, "a key that must exist", "")
_OPTIONS = (
    MEMBER,
    ALARMS,
    KEY,
    *security.CREDENTIAL_OPTIONS,
    security.ON_AUTH_REFUSED,
    PROXY,
    security.TLS,
    *security.TLS_OPTIONS_BESIDE_KEY,
)


@amending(Cause.AUTH_REFUSED, locks_no_account=True)
def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if one of the hosts serves, or with `#member` all of them. Raises NotReady."""
    connections.try_tls_files(target, attempt, "h2")
    check_host = partial(_check_host, target)
    found = hosts.each(target, attempt, check_host, priority=_PRIORITY, final=_CLUSTER_WIDE)
    if target[MEMBER]:
        return _compare(list(found))
    _, verdict = next(found)
    return verdict


def _compare(found: list[tuple[Client, Verdict]]) -> Verdict:
    """Return ready if the hosts are different members of one cluster. Learners never serve."""
    first, verdict = found[0]
    seen = verdict.seen
    if len(found) == 1:
        return verdict.replace(seen=f"{seen}, is a voting member")
    members: dict[int, Client] = {}
    for client, _ in found:
        if not client.cluster:
            seen = f"{client.peer} does not report which cluster it belongs to"
            hint = (
                "remove #member; the gate then opens as soon as one host serves clients, and does "
                "not check the others"
            )
            raise blocked(Cause.UNSUPPORTED, seen, hint)
        if client.cluster != first.cluster:
            seen = f"{first.peer} belongs to the cluster {first.cluster:x}"
            seen += f", but {client.peer} to {client.cluster:x}"
            raise blocked(Cause.NOT_READY, seen, "use one target for each cluster")
        same = members.setdefault(client.member, client)
        if same is not client:
            seen = f"{same.peer} and {client.peer} are the same member, {client.member:x}"
            hint = "list each member once, with its own address instead of a load balancer's"
            raise blocked(Cause.NOT_READY, seen, hint)
    peers = ", ".join(client.peer for client, _ in found)
    return ready(f"{seen}; {peers} all serve, as {len(members)} voting members of one cluster")


def _check_host(target: Target, host: str, port: int, attempt: Attempt) -> tuple[Client, Verdict]:
    """Check the member at a host. Return its client, and the verdict."""
    # Until a member has joined its cluster, it accepts connections but does not even start TLS.
    with amending(Cause.NO_REPLY, hint=_hint(target)):
        connection = connections.connect(target, attempt, host, port, alpn="h2")
    details = []
    with connection:
        channel = grpc.Client(connection, host, port, hint=_hint(target))
        client = Client(channel, attempt.deadline)
        if user := target.login_user:
            accepted = f"accepts the login of {printable(user, 60)}"
            is_checked = client.log_in(user, credentials.password(target))
            details.append(accepted if is_checked else "has authentication disabled")
        read = _read(target, client)
        version, alarms = client.version_and_alarms(needs_alarms=target[ALARMS])
        channel.goodbye()
    if alarms:
        names = " and ".join(printable(alarm, 20) for alarm in sorted(alarms))
        details.append(f"reports the alarm {names}")
        if target[ALARMS]:
            raise blocked(Cause.ALARM, f"{client.peer} {details[-1]}", _ALARM_HINT)
    elif target[ALARMS]:
        details.append("reports no alarm")
    release = f" (etcd {printable(version, 20)})" if version else ""
    seen = ", ".join((f"{client.peer} {read.seen}{release}", *details))
    return client, read.replace(seen=seen)


def _read(target: Target, client: Client) -> Verdict:
    """Send a linearizable read, and return a verdict without the peer. Raises NotReady."""
    key = target[KEY]
    shown = printable(key or _ANY_KEY, 100)
    # To compare the clusters of several hosts, the probe needs the IDs in a successful reply.
    must_read = key or (target[MEMBER] and len(target.hosts) > 1)
    try:
        exists = client.has_key(key or _ANY_KEY)
    except StatusError as error:
        # etcd checks permissions only after the members have agreed on the read. So its refusal
        # proves that there is a majority. etcd's own health check relies on this behaviour, too. A
        # refusal by a proxy in front of etcd proves nothing.
        cause = error.verdict.cause
        if not error.message.startswith(OWN_MESSAGE):
            raise
        if must_read and cause == Cause.FORBIDDEN:
            hint = f"allow the read: `etcdctl role grant-permission ROLE read {shlex.quote(shown)}`"
            hint += "" if key else ", which #member needs to compare the clusters"
            raise NotReady(error.verdict.replace(hint=hint)) from error
        if must_read or cause not in (Cause.FORBIDDEN, Cause.AUTH_REQUIRED):
            raise
        seen = "has a majority for reads"
        if cause == Cause.AUTH_REQUIRED:
            return requires_login(f"{seen}, requires authentication ({security.NO_LOGIN})")
        return ready(seen)
    if key and not exists:
        raise blocked(Cause.MISSING_OBJECT, f"{client.peer} has no key {shown}")
    return ready(f"has the key {shown}" if key else "serves linearizable reads")


def _hint(target: Target) -> str:
    """Return the hint for a server that does not reply in HTTP/2."""
    silent = "a member accepts connections but does not reply until a majority of its cluster runs"
    if not security.wants_tls(target):
        return f"{silent}; if it requires TLS, add #tls"
    if target[security.CERT]:
        return silent
    return f"{silent}; if it requires a client certificate, add #cert= and #cert-key="


def _check(target: Target) -> Iterator[InvalidInput]:
    yield from security.check_credentials(target)
    yield from security.check_data_key(target)
    if target.path not in ("", "/") or target.query:
        example = "NAME" if target.query else target.path
        yield InvalidInput(
            "etcd has no databases or parameters", f"use #key={example} to check a key"
        )
    if any(name != "h2" for name in target[security.ALPN]):
        yield InvalidInput("etcd uses only HTTP/2 (h2)", "remove #alpn=")


SCHEMES = (
    Scheme(
        "etcd",
        Form.HOSTS,
        probe,
        proves="the cluster serves a linearizable read, which needs a majority of its members",
        not_proves="that the cluster accepts writes, unless you set `alarms`",
        example="etcd://etcd-0.etcd,etcd-1.etcd,etcd-2.etcd#ca=/tls/ca.crt",
        cost=(
            "one read and one status request; a login adds a bcrypt check and an entry in the "
            "cluster's log"
        ),
        logins=("password", "client certificate"),
        causes=(*USUAL_CAUSES, Cause.NO_LEADER, Cause.NO_QUORUM, Cause.STARTING, Cause.ALARM),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        objects=(KEY,),
        options=_OPTIONS,
        port=default_port("etcd"),
        check=_check,
    ),
)
