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

from collections.abc import Iterator

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, NotReady, blocked, cannot_log_in
from service_precheck.core.secrets import printable
from service_precheck.core.text import percent_decoded
from service_precheck.core.verdict import Verdict, ready, requires_login
from service_precheck.net.addresses import is_address
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.probing import connections, hosts
from service_precheck.targets.option import Option
from service_precheck.targets.options import credentials, security
from service_precheck.targets.options.readiness import VOTERS
from service_precheck.targets.target import NOBODY, Form, Scheme, Target
from service_precheck.targets.values import TEXT, choice

from .client import ErrorCode, ServerError
from .ensemble import EnsembleMember, SharedSession, find_servers

MODE = Option(
    "mode",
    choice("any", "leader", "follower", "observer", "standalone"),
    "the mode that the server must be in",
    "any",
)
PATH = Option("path", TEXT, "a znode that must exist; you can also write it after the hosts", "")
_OPTIONS = (
    MODE,
    VOTERS,
    PATH,
    *security.CREDENTIAL_OPTIONS,
    security.ON_AUTH_REFUSED,
    security.TLS,
    *security.TLS_OPTIONS,
)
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
    """Return ready if a server opens a session, `voters` servers share it, and the znode exists."""
    connections.try_tls_files(target, attempt)
    voters = target[VOTERS] or 0
    obstacles: list[Verdict] = []
    refusals: list[Verdict] = []
    serving: list[EnsembleMember] = []
    # Read the password before opening a session. If the password is missing, a session would cost
    # the ensemble two writes for nothing.
    password = credentials.password(target)
    untried = find_servers(target, voters, attempt, obstacles)
    need = voters or 1
    with SharedSession(target, attempt) as session:
        while untried:
            server = untried.pop(0)
            try:
                _check_mode(target, server, attempt.share(len(untried) + 1))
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
                    with amending(retry_after=SESSION_INTERVAL_SECONDS):
                        return _judge(target, session, password)
    if refusals:
        verdict = hosts.combine(refusals, PRIORITY, obstacles).verdict
        raise NotReady(verdict.replace(retry_after=SESSION_INTERVAL_SECONDS))
    if serving:
        few = f"{len(serving)} of {need} voters serve clients: {', '.join(map(str, serving))}"
        raise hosts.combine([Verdict(Cause.TOO_FEW, few)], PRIORITY, obstacles)
    raise hosts.combine(obstacles, PRIORITY)


def _check_mode(target: Target, server: EnsembleMember, attempt: Attempt) -> None:
    """Raise NotReady unless the server serves in the mode that the target requires."""
    mode, voters = target[MODE], target[VOTERS]
    server.find_mode(target, attempt)
    if not server.mode and (voters or mode != "any"):
        seen = f"{server} does not report its mode, because its whitelist lacks srvr"
        hint = (
            "add srvr to 4lw.commands.whitelist; or remove #mode= and #voters=, "
            "and the gate no longer checks the roles of the servers"
        )
        raise blocked(Cause.UNSUPPORTED, seen, hint)
    if voters and server.mode not in ("leader", "follower"):
        raise blocked(Cause.NOT_READY, f"{server} has no vote")
    if mode not in ("any", server.mode):
        raise blocked(Cause.NOT_READY, f"{server} is not in {mode} mode")


def _judge(target: Target, session: SharedSession, password: str) -> Verdict:
    """Check the login and the znode. Then end the session, which proves that there is a quorum.

    ZooKeeper accepts any login with the scheme `digest`. It checks the login only when the user
    reads a znode, against the ACL of this znode. So with a user, the probe reads the znode.
    """
    client, path, user = session.client, znode(target), target.login_user
    try:
        if user:
            client.log_in(user, password)
        if path:
            client.check_znode(path, read=bool(user))
    except ServerError as error:
        raise _explain(error, client.peer, printable(path), printable(user)) from error
    is_required = not session.end()
    if is_required:
        # With `enforce.auth.enabled`, the server refuses everything else. The session will expire.
        proof = f", but anything else requires authentication ({security.NO_LOGIN})"
    elif path and user:
        proof = f", and {printable(user)} may read {printable(path)}"
    elif path:
        proof = f", and {printable(path)} exists"
    else:
        proof = "; the credentials were not checked, because the target has no path" if user else ""
    servers, count = ", ".join(map(str, session.servers)), len(session.servers)
    seen = f"{servers} are {count} voters of one ensemble and share a session{proof}"
    if count == 1:
        seen = f"{servers} opened a session{proof}"
    return requires_login(seen) if is_required else ready(seen)


def _explain(error: ServerError, peer: str, path: str, user: str) -> NotReady:
    """Return the exception for an error of the login or the znode. Both may be empty."""
    match error.code:
        case ErrorCode.NoNode:
            return blocked(Cause.MISSING_OBJECT, f"{peer} has no znode {path}: {error}")
        case ErrorCode.ThrottledOp:
            return blocked(Cause.OVERLOADED, f"{peer} is throttling requests: {error}")
        case ErrorCode.AuthFailed:
            return blocked(Cause.AUTH_REFUSED, f"{peer} refused the login: {error}")
        case ErrorCode.NoAuth | ErrorCode.SessionClosedRequireSaslAuth if not user:
            seen = f"{peer} requires authentication to check {path}: {error}"
            return blocked(Cause.AUTH_REQUIRED, seen, "add #user=NAME and #password-file=PATH")
        case ErrorCode.NoAuth:
            seen = f"{peer} does not allow {user} to read {path}: {error}"
            hint = f"check the password, and that the znode's ACL grants {user} the permission r"
            return blocked(Cause.AUTH_REFUSED, seen, hint)
        case ErrorCode.SessionClosedRequireSaslAuth:
            seen = f"{peer} requires a login method other than digest: {error}"
            hint = "the gate does not support SASL; remove the path to check only the server"
            return cannot_log_in(seen, hint if path else "")
    request = f"the request for {path}" if path else "the login"
    return blocked(Cause.PROTOCOL, f"{peer} answered {request} with {error}")


def znode(target: Target) -> str:
    """Return the path of the znode that a target names, or ""."""
    return target[PATH] or ("" if target.path == "/" else percent_decoded(target.path))


def _check(target: Target) -> Iterator[InvalidInput]:
    yield from security.check_credentials(target)
    yield from _check_path(target)
    if target.query:
        yield InvalidInput("a ZooKeeper target has no query", "remove the part after ?")
    voters, count = target[VOTERS] or 0, len(target.hosts)
    if voters and target[MODE] != "any":
        problem = "#voters= counts all leaders and followers, so it cannot be combined with #mode="
        yield InvalidInput(problem, "remove one of them")
    # A host name may have the addresses of several servers.
    if voters > count and all(is_address(host) for host, _ in target.hosts):
        few = f"#voters={voters} needs {voters} servers, but the target has {count}"
        yield InvalidInput(few, "add hosts, or use a lower number")
    if ":" in target.login_user:
        yield security.COLON_IN_USER


def _check_path(target: Target) -> Iterator[InvalidInput]:
    """Apply the most important rules of ZooKeeper's `PathUtils.validatePath`."""
    path = znode(target) or "/"
    parts = path[1:].split("/")
    if target[PATH] and target.path not in ("", "/"):
        yield InvalidInput(
            "the target has two paths: after the hosts and as #path=", "remove one of them"
        )
    elif not path.isprintable():
        yield InvalidInput("the path contains a control character", "remove it")
    elif not path.startswith("/"):
        yield InvalidInput("the path must start at the root", f"write /{path}")
    elif path != "/" and not all(parts):
        yield InvalidInput(
            f"the path {path!r} has an empty part", f"write /{'/'.join(filter(None, parts))}"
        )
    elif {".", ".."} & set(parts):
        yield InvalidInput(f"the path {path!r} contains . or ..", "write the path from the root")


SCHEMES = (
    Scheme(
        "zookeeper",
        Form.HOSTS,
        probe,
        proves="a server opens a session, which needs a quorum; with a path, the znode exists",
        not_proves="that the other servers are up, unless you set `voters`",
        example="zookeeper://zk-0.zk,zk-1.zk,zk-2.zk#voters=2",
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
        looks_inside=lambda target: bool(znode(target)),
        options=_OPTIONS,
        port=default_port("zookeeper"),
        check=_check,
        common_name=True,
    ),
)
