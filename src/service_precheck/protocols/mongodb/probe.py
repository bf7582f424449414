"""MongoDB: does a server, or a replica set, serve reads and writes?

See "MongoDB Handshake" and "Server Discovery And Monitoring" in the specifications for MongoDB
drivers. The probe sends the handshake to each server. On the first suitable server, it also logs in
if the target has a user, and sends `ping`. The protocol has no message that ends a session, so the
probe just closes its connections.

If the target has credentials, or requires a role, a replica set or a number of members, the probe
finds members as drivers do. It also connects to the members that the set's configuration lists. A
member counts only if the probe reached it by its name in that configuration.

Java's driver differs: with one host and no `replicaSet`, it ignores those names. So if the
target allows that, and no listed member answers, the probe connects directly, and warns.
"""

from service_precheck.connections.services.mongodb import QUERY
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.verdict import Verdict, ready, requires_login
from service_precheck.net.attempt import Attempt
from service_precheck.probing.causes import USUAL_CAUSES
from service_precheck.probing.connections import connect, try_tls_files
from service_precheck.system import clock
from service_precheck.targets.options import credentials
from service_precheck.targets.options.readiness import SRV
from service_precheck.targets.options.security import NO_LOGIN, UNIX_SOCKET
from service_precheck.targets.requirements import Must
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import errors
from .client import Client, ServerError
from .login import log_in
from .member import PORT, HostPort, Member, Role, serving
from .options import OPTIONS, Spec, check, follow
from .seedlist import resolved

# If the target already seems ready, wait at most this many seconds for each remaining host. Such a
# host could still belong to another replica set.
EXTRA_HOST_TIMEOUT_SECONDS = 0.25
# The most servers that one attempt connects to.
MAX_SERVERS = 100
# Every other member would report these causes, too, so the probe does not try the others. In
# particular, it must not repeat a refused login on each member.
_FINAL = (Cause.AUTH_REFUSED, Cause.UNSUPPORTED, Cause.MISSING_OBJECT)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if a server meets the target's requirements and accepts its credentials."""
    try_tls_files(target, attempt)
    source = ""
    if target[SRV]:
        source = f"the SRV record of {target.host}"
        target = resolved(target, attempt)
    spec = Spec(target)
    attempt.several_hosts = len(spec.hosts) > 1
    waiting = list(spec.hosts)
    tried: set[HostPort] = set()
    members: list[Member] = []
    failures: dict[HostPort, Verdict] = {}
    proof, is_login_required = "", False
    while waiting and len(tried) < MAX_SERVERS:
        is_proven = bool(proof) and len(serving(members, spec.uses_discovery)) >= spec.min_members
        if is_proven:
            # The target is still not ready if one of its hosts belongs to another set.
            waiting = [host for host in waiting if spec.set_name and host in spec.hosts]
            if not waiting:
                break
        # Listed names that never answer must leave time for a direct connection.
        share = attempt.share(len(waiting) + _suggests_direct(spec, members))
        if is_proven:
            share.deadline = min(share.deadline, clock.monotonic() + EXTRA_HOST_TIMEOUT_SECONDS)
        address, *waiting = waiting
        tried.add(address)
        where = () if target[UNIX_SOCKET] else address
        listed_by = source if address in spec.hosts else f"the replica set of {target.where()}"
        try:
            with connect(target, share, *where, tls=spec.tls, listed_by=listed_by) as connection:
                client = Client(connection)
                try:
                    member = _hello(client, address, spec)
                    if not proof and _is_suitable(member, spec):
                        proof = _prove(target, spec, client, member)
                        is_login_required = _requires_login(target, spec, client)
                except ServerError as error:
                    database = spec.source if spec.user else ""
                    scram = spec.mechanism != "PLAIN"
                    raise errors.explain(error, client.peer, database, uses_scram=scram) from error
        except NotReady as error:
            if error.verdict.cause in _FINAL:
                raise
            failures[address] = error.verdict
            continue
        members.append(member)
        if spec.uses_discovery:
            _add_listed(waiting, tried, member, spec)
    if not proof and _suggests_direct(spec, members):
        return _probe_directly(target, attempt, members[0])
    if not proof:
        raise errors.none_suitable(spec, members, failures)
    count = len(serving(members, spec.uses_discovery))
    if count < spec.min_members:
        states = [f"{errors.shown(member.address)} is {member}" for member in members]
        states += [verdict.seen for verdict in failures.values()]
        seen = f"{count} of {spec.min_members} members serve clients: {'; '.join(states[:8])}"
        raise blocked(Cause.TOO_FEW, seen)
    if spec.min_members:
        proof += f"; {count} member{' serves' if count == 1 else 's serve'} clients"
    return requires_login(proof) if is_login_required else ready(proof)


def _suggests_direct(spec: Spec, members: list[Member]) -> bool:
    """Return True if only the target's host has answered, which its working set does not list."""
    if not (spec.may_be_direct and spec.uses_discovery and len(members) == 1):
        return False
    return not members[0].is_listed and members[0].primary is not None


def _probe_directly(target: Target, attempt: Attempt, member: Member) -> Verdict:
    """Return the verdict on the target's own host, with a warning about the other drivers."""
    query = "&".join(filter(None, (target.query, "directConnection=true")))
    warning = (
        f"the gate cannot reach the names that {member.set_name} lists, so it connects directly, "
        "as Java's driver does; most other drivers need these names, or ?directConnection=true"
    )
    return probe(target.replace(query=query), attempt).replace(warning=warning)


def _hello(client: Client, address: HostPort, spec: Spec) -> Member:
    """Return the server's description of itself. Raises NotReady if it is in another set."""
    # Drivers start with the old name of `hello`. Cosmos DB rejects the new one before the login.
    request: dict[str, object] = {"isMaster": 1, "helloOk": True}
    if spec.load_balanced:
        request = {"hello": 1, "loadBalanced": True}
    if spec.user and not spec.mechanism:
        request["saslSupportedMechs"] = f"{spec.source}.{spec.user}"
    member = Member(client.peer, address, client.run(request))
    if spec.set_name not in ("", member.set_name) and member.kind != Role.UNCONFIGURED:
        seen = f"{member.peer} is {member}, not a member of {spec.set_name}"
        # The other hosts may be members of the set.
        raise NotReady(Verdict(Cause.MISSING_OBJECT, seen, inconclusive=True))
    return member


def _is_suitable(member: Member, spec: Spec) -> bool:
    """Return True if a member has the role that the target requires, and drivers can find it."""
    if spec.uses_discovery and not member.is_listed:
        return False
    if member.kind == Role.STANDALONE and not spec.accepts_standalone:
        return False
    role = _required_role(member, spec)
    if role == Role.SECONDARY:
        return member.kind == Role.SECONDARY
    if role == Role.PRIMARY:
        return member.kind in (Role.PRIMARY, Role.STANDALONE, Role.ROUTER) and member.writable
    return member.kind in (Role.PRIMARY, Role.SECONDARY, Role.STANDALONE, Role.ROUTER)


def _required_role(member: Member, spec: Spec) -> str:
    """Return the role that this server must have, or "" if any role is enough."""
    return spec.role if member.set_name or spec.has_role_option else ""


def _prove(target: Target, spec: Spec, client: Client, member: Member) -> str:
    """Log in if the target has a user, and send `ping`. Return a description of the results."""
    abilities = {"primary": "reports that it takes writes", "secondary": "serves reads"}
    if target.expects_writes and not spec.role and member.kind == Role.SECONDARY:
        # Without a direct connection, the application's driver finds the primary on its own.
        if not member.primary:
            raise blocked(Cause.NO_LEADER, f"{client.peer} is {member}, which has no primary")
        if spec.direct:
            raise blocked(Cause.READ_ONLY, f"{client.peer} is {member}, not the primary")
    does = abilities.get(_required_role(member, spec), "answers commands")
    if spec.has_login:
        mechanism = log_in(client, spec, credentials.password(target), member)
        proof = f"{client.peer} is {member}, {does} and accepts the login ({mechanism})"
    else:
        proof = f"{client.peer} is {member} and {does} ({NO_LOGIN})"
    client.run({"ping": 1})
    return proof


def _requires_login(target: Target, spec: Spec, client: Client) -> bool:
    """Return True if the server has access control, which does not apply to `hello` and `ping`.

    The server logs the refused command, so the probe sends it only on request.
    """
    if spec.has_login or Must.REPORT_ACCESS_CONTROL not in target.must:
        return False
    try:
        client.run({"listDatabases": 1, "nameOnly": True})
    except ServerError as error:
        return errors.requires_login(error)
    return False


def _add_listed(waiting: list[HostPort], tried: set[HostPort], member: Member, spec: Spec) -> None:
    """Add the members that `member` lists to `waiting`. If a primary is required, it goes first."""
    waiting += [host for host in member.listed if host not in tried and host not in waiting]
    primary = member.primary
    if spec.role == Role.PRIMARY and primary is not None and primary not in tried:
        if primary in waiting:
            waiting.remove(primary)
        waiting.insert(0, primary)


SCHEMES = (
    Scheme(
        "mongodb",
        Form.HOSTS,
        probe,
        proves=(
            "a server answers commands and, if the gate can log in, accepts the credentials; "
            "its replica set, if any, is initiated; with `role`, it is the primary or a secondary"
        ),
        not_proves="that a database or collection exists, or that the user may read it",
        example="mongodb://mongo-0.mongo,mongo-1.mongo/?replicaSet=rs0#role=primary",
        cost="a connection to each member that the probe needs, and a login on one of them",
        logins=("SCRAM-SHA-256", "SCRAM-SHA-1", "PLAIN (with TLS)"),
        causes=(*USUAL_CAUSES, Cause.STARTING, Cause.NO_LEADER, Cause.READ_ONLY, Cause.TOO_FEW),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        query=QUERY,
        options=OPTIONS,
        port=PORT,
        databases=True,
        check=check,
        follow=follow,
        common_name=True,
    ),
)
