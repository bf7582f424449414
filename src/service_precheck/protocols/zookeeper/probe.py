"""ZooKeeper: does the ensemble have a quorum, and does a znode exist?

See "The Four Letter Words" in the ZooKeeper Administrator's Guide, and the client protocol of
versions 3.4 to 3.9. The probe first sends the command `srvr` to a server. The reply shows whether
the server has a quorum. If it does, the probe opens a session, checks the znode in `path`, and ends
the session. With `voters`, several servers take over this session, one after the other. Each of
them needs the leader's consent, which proves that they are all in one ensemble.

An attempt without a quorum costs each server one log line. With a quorum, an attempt costs the
ensemble two writes, one to start the session and one to end it. Each further voter costs two more,
because it opens a session of its own to show its ID.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.targets import credentials, hosts
from service_precheck.targets.security import NO_LOGIN, try_tls_files
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import errors
from .client import Client, ServerError
from .ensemble import Server, SharedSession, find_servers
from .options import OPTIONS, Spec, check

# If several servers do not serve, the error has the cause that comes first in this list.
PRIORITY = (
    Cause.READ_ONLY,
    Cause.NO_QUORUM,
    Cause.TOO_FEW,
    Cause.NO_REPLY,
    Cause.NOT_READY,
    Cause.UNSUPPORTED,
)
# The shortest time between two sessions, in seconds. Each session costs the ensemble two writes.
SESSION_INTERVAL_SECONDS = 0.5


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if a server opens a session and the znode exists.

    With `voters`, that many servers must share the session.
    """
    try_tls_files(target, attempt)
    spec = Spec.from_target(target)
    obstacles: list[Verdict] = []
    refusals: list[Verdict] = []
    serving: list[Server] = []
    # Read the password before opening a session. If the password is missing, a session would cost
    # the ensemble two writes for nothing.
    password = credentials.password(target) if spec.user else ""
    untried = find_servers(target, spec.voters, attempt, obstacles)
    need = spec.voters or 1
    with SharedSession(target, attempt) as session:
        while untried:
            server = untried.pop(0)
            try:
                _check_mode(target, spec, server, attempt.share(len(untried) + 1))
                serving.append(server)
            except NotReady as error:
                obstacles.append(error.verdict)
            # A session costs writes, so open none before enough servers report that they serve.
            while serving and len(session.servers) + len(serving) >= need:
                try:
                    session.add(serving.pop(0), attempt.share(len(serving) + len(untried) + 1))
                except NotReady as error:
                    refusals.append(error.verdict)
                if len(session.servers) == need:
                    try:
                        return _judge(spec, session, password)
                    except NotReady as error:
                        raise _later(error) from error
    if refusals:
        raise _later(hosts.combine(refusals, PRIORITY, obstacles))
    if serving:
        few = f"{len(serving)} of {need} voters serve clients: {', '.join(map(str, serving))}"
        raise hosts.combine([Verdict(Cause.TOO_FEW, few)], PRIORITY, obstacles)
    raise hosts.combine(obstacles, PRIORITY)


def _check_mode(target: Target, spec: Spec, server: Server, attempt: Attempt) -> None:
    """Raise NotReady unless the server serves in the mode that the target requires."""
    server.find_mode(target, attempt)
    if not server.mode and (spec.voters or spec.mode != "any"):
        raise blocked(
            Cause.UNSUPPORTED,
            f"{server} does not report its mode, because its whitelist lacks srvr",
            "add srvr to 4lw.commands.whitelist, or remove #mode= and #voters=",
        )
    if spec.voters and server.mode not in ("leader", "follower"):
        raise blocked(Cause.NOT_READY, f"{server} has no vote")
    if spec.mode not in ("any", server.mode):
        raise blocked(Cause.NOT_READY, f"{server} is not in {spec.mode} mode")


def _judge(spec: Spec, session: SharedSession, password: str) -> Verdict:
    """Check the login and the znode, then end the session.

    Ending it proves that there is a quorum.
    """
    proof = _check_znode(spec, session.client, password)
    if not session.end():
        # With `enforce.auth.enabled`, the server opens a session and refuses everything else. The
        # session expires later.
        proof = f", but anything else requires a login ({NO_LOGIN})"
    servers, count = ", ".join(map(str, session.servers)), len(session.servers)
    shared = (
        "opened a session"
        if count == 1
        else f"are {count} voters of one ensemble and share a session"
    )
    return ready(f"{servers} {shared}{proof}")


def _check_znode(spec: Spec, client: Client, password: str) -> str:
    """Check the znode and the login, if the target has them. Return a description for the verdict.

    Raises NotReady. ZooKeeper accepts any login with the scheme `digest`. It checks the login only
    when the user reads a znode, against the ACL of this znode. So if the target has a user, the
    probe reads the znode. Otherwise, it only checks that the znode exists.
    """
    path, user = spec.path, spec.user
    try:
        if user:
            client.log_in(user, password)
        if path and user:
            client.check_readable(path)
            return f", and {printable(user)} may read {printable(path)}"
        if path:
            client.check_exists(path)
            return f", and {printable(path)} exists"
    except ServerError as error:
        raise errors.explain(error, client.peer, path, user) from error
    return "; the login was not checked, because the target has no path" if user else ""


def _later(error: NotReady) -> NotReady:
    """Return the error with SESSION_INTERVAL_SECONDS as the delay before the next attempt."""
    return NotReady(error.verdict.replace(retry_after=SESSION_INTERVAL_SECONDS))


SCHEMES = (
    Scheme(
        "zookeeper",
        Form.HOSTS,
        probe,
        proves="a server opens a session, which needs a quorum; with a path, the znode exists",
        not_proves="that the other servers are up, unless you set `voters`",
        example="zookeeper://zk-0.zk.hdfs.svc,zk-1.zk.hdfs.svc,zk-2.zk.hdfs.svc#voters=2",
        cost=(
            "two writes, which start and end a session (with `voters`, two for each voter); "
            "without a quorum, only a line in the server's log"
        ),
        logins=("digest",),
        causes=(
            Cause.NO_QUORUM,
            Cause.READ_ONLY,
            Cause.TOO_FEW,
            Cause.NOT_READY,
            Cause.MISSING_OBJECT,
            Cause.AUTH_REQUIRED,
            Cause.AUTH_REFUSED,
            Cause.OVERLOADED,
            Cause.UNSUPPORTED,
        ),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        options=OPTIONS,
        port=2181,
        floor=0.1,
        check=check,
        common_name=True,
    ),
)
