"""PostgreSQL: does the server accept the login, and pass the checks that the options add?

See "Frontend/Backend Protocol" in PostgreSQL's documentation. The probe speaks version 3.0 of this
protocol, which PostgreSQL 10 and later and their poolers support. It requests TLS (SSLRequest),
opens a session (StartupMessage), logs in, sends one query, and ends the session (Terminate). With
`tls=off` or on a Unix socket, it does not request TLS, and with `tls-first`, it starts TLS at once.
Each option about the schema adds one or two queries, as `auto` does. An attempt costs the server
one backend process.

A backend that waits for a lock does not notice that its client has left. So if a session gets no
reply in time, the probe keeps the connection, and the next attempts wait on it. The probe cannot
tell whether the server has accepted the login, because the server sends AuthenticationOk only with
ReadyForQuery.

Without a user, the probe opens a session for the user `service-precheck`. The server replies with
its state or with a request for a password, and the probe closes the connection. The server does not
log this (see `recv_password_packet` in its `auth.c`), but it would log a wrong password.
"""

import math
from collections.abc import Iterator
from contextlib import suppress

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import TLS_CAUSES, Cause
from service_precheck.core.errors import NotReady, blocked, cannot_log_in
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready, requires_login
from service_precheck.migrations.advice import expecting_migration
from service_precheck.migrations.options import waits_for_migrations
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.net.sql import check_row
from service_precheck.net.stream import Stream
from service_precheck.net.tls_settings import TlsSettings
from service_precheck.probing import aws, connections, sslcert
from service_precheck.probing.causes import USUAL_CAUSES
from service_precheck.system import clock
from service_precheck.system.extras import CRYPTO, Requirement
from service_precheck.targets.options import security
from service_precheck.targets.options.readiness import creatable
from service_precheck.targets.options.schema import COLUMN, PRIVILEGE, TABLE
from service_precheck.targets.requirements import Must
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import errors, login, schema, state, writes
from .client import Client, ServerError
from .login import Authentication
from .options import (
    CHANNEL_BINDING,
    EXTENSION,
    NEED_LOGIN,
    OPTIONS,
    QUERY,
    TLS_FIRST,
    Spec,
    check,
    follow,
)
from .session import PostgresSession

NAME = "service-precheck"
# PostgreSQL closes a connection that starts with TLS, unless the client offers this protocol.
ALPN = "postgresql"
# The user's query may take this share of the remaining time. If the query takes longer, the server
# ends it, and the error still arrives before the deadline.
QUERY_SHARE = 0.8
# Give up a kept connection at this age, in seconds, because another server may have taken over.
MAX_KEPT_SECONDS = 60.0
# While a database is missing, ask this often whether the user may create it, in seconds.
PRIVILEGE_CHECK_SECONDS = 15.0
_TLS_FIRST_HINT = "sslnegotiation=direct and PGSSLNEGOTIATION need PostgreSQL 17 or later"
NO_REPLY_HINT = (
    "the server may be frozen or overloaded, may wait for a lock, or may not be PostgreSQL; with a "
    "pooler such as pgbouncer, check the server behind it, and whether the pool is full or paused"
)


class _CreatePrivilege:
    """Whether the user may create databases, and the `monotonic()` time until which that counts."""

    is_granted = False
    expires = -math.inf


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Check that the server accepts the login and passes the checks that the options add."""
    try:
        return _probe_with_files(target, attempt)
    except NotReady as error:
        is_missing = error.verdict.cause is Cause.NO_SUCH_DATABASE and target.path != "/"
        if is_missing and target.expects_writes and _may_create_database(target, attempt):
            raise creatable(error.verdict) from error
        raise


def _may_create_database(target: Target, attempt: Attempt) -> bool:
    """Ask in the database `postgres`, where Rails, Prisma and Npgsql create theirs."""
    privilege = attempt.state(_CreatePrivilege)
    if clock.monotonic() >= privilege.expires:
        privilege.is_granted = False
        privilege.expires = clock.monotonic() + PRIVILEGE_CHECK_SECONDS
        asking = target.replace(path="/postgres").with_option(QUERY, writes.MAY_CREATE_DATABASE)
        with suppress(NotReady):
            privilege.is_granted = _probe_with_files(asking, attempt).ready
    return privilege.is_granted


def _probe_with_files(target: Target, attempt: Attempt) -> Verdict:
    return sslcert.following(target, lambda resolved: _probe(resolved, attempt))


def _probe(target: Target, attempt: Attempt) -> Verdict:
    connections.try_tls_files(target, attempt)
    target = aws.with_token(target, attempt)
    spec = Spec(target)
    if isinstance(attempt.kept, Stream):
        attempt.kept.close_after_reply(attempt, MAX_KEPT_SECONDS)
    try:
        return _probe_with_tls(target, spec, attempt)
    except ServerError as error:
        if not spec.allows_plaintext or not error.encrypted or not error.no_matching_rule:
            raise _explain(spec, error) from error
        first = error
    try:
        # Like libpq, try again, because pg_hba.conf may allow this client only without TLS.
        return _probe_once(target, spec, attempt, "off")
    except ServerError as second:
        raise _explain(spec, first if second.no_matching_rule else second) from second


def _probe_with_tls(target: Target, spec: Spec, attempt: Attempt) -> Verdict:
    """Probe in the target's mode of TLS. Verify the certificate if the login needs that."""
    with suppress(login.Unverified):
        return _probe_once(target, spec, attempt, spec.tls)
    strict = target.without(security.INSECURE).with_option(security.STARTTLS, "require")
    try:
        return _probe_once(strict, Spec(strict), attempt, "require")
    except NotReady as error:
        if error.verdict.cause not in TLS_CAUSES:
            raise
        seen = f"{error.verdict.seen}, and the server requires the password in clear text"
        hint = "name the application's mode, such as sslmode=require or PGSSLMODE=require"
        raise cannot_log_in(seen, hint) from error


def _probe_once(target: Target, spec: Spec, attempt: Attempt, tls: str) -> Verdict:
    with (
        connections.connect_socket(target, spec.socket, attempt)
        if spec.socket
        else connections.connect(target, attempt, tls=False)
    ) as connection:
        server = Client(connection)
        has_session = False
        try:
            if tls != "off":
                _start_tls(target, spec, server)
            has_session = True
            if not spec.user:
                return _check_without_login(spec, server)
            return _check(target, spec, server, attempt)
        except NotReady as error:
            if error.verdict.cause != Cause.NO_REPLY or error.verdict.hint:
                raise
            silent = NotReady(error.verdict.replace(hint=NO_REPLY_HINT))
            if has_session:
                connection.keep(silent)
            raise silent from error


def _start_tls(target: Target, spec: Spec, server: Client) -> None:
    if target[TLS_FIRST] or server.offers_tls():
        settings = (
            connections.tls_settings(target, ALPN if target[TLS_FIRST] else "")
            if spec.tls == "require"
            else TlsSettings(insecure=True, cert=target[security.CERT], key=target[security.KEY])
        )
        with amending(Cause.CLOSED_EARLY, when=target[TLS_FIRST], hint=_TLS_FIRST_HINT):
            server.start_tls(settings, target.host)
        connections.require_tls_version(target, server.peer, server.tls)
    elif not spec.allows_plaintext:
        hint = "the target requires TLS, so set ssl=on in postgresql.conf"
        raise blocked(Cause.TLS_PLAINTEXT, f"{server.peer} does not offer TLS", hint)


def _check_without_login(spec: Spec, server: Client) -> Verdict:
    """Check that the server handles logins. To find out, start a login and do not finish it."""
    server.start(user=NAME, database=spec.database or "postgres", **spec.session)
    method = None
    try:
        method, _ = login.receive_request(server)
        if method == Authentication.OK:
            server.rows()
    except ServerError as error:
        if not errors.refuses_client(error):
            raise
        seen = f"{server.peer} handles logins ({security.NO_LOGIN})"
        if error.from_pooler:
            seen = f"{server.peer} is a pooler that handles logins; {security.BEHIND_PROXY}"
        # A server that trusts its clients refuses only the name of our user.
        return ready(seen) if method == Authentication.OK else requires_login(seen)
    if method == Authentication.OK:
        # A pooler may accept logins without a server, but only a server can answer a query.
        _check_state(spec, server)
        server.end()
        return ready(f"{server.peer} accepts logins without a password ({security.NO_LOGIN})")
    name = login.METHODS.get(method, f"method {method}")
    return requires_login(f"{server.peer} requires authentication by {name} ({security.NO_LOGIN})")


def _check(target: Target, spec: Spec, server: Client, attempt: Attempt) -> Verdict:
    """Log in, and run the checks that the target's options add."""
    server.start(
        user=spec.user,
        database=spec.database,
        client_encoding="UTF8",
        application_name=NAME,
        **spec.session,
    )
    needs_proof = Must.PROVE_IDENTITY in target.must
    is_verified = spec.tls == "require" and not target[security.INSECURE]
    is_private = bool(server.tls) and (is_verified or not needs_proof)
    login.log_in(server, target, private=is_private or spec.tls == "off")
    session = PostgresSession(server, spec, attempt.deadline)
    try:
        proven = [_check_state(spec, server)]
        proven += _check_schema(target, session, attempt)
        if spec.query:
            _check_query(spec, server, session.set_path, attempt)
            proven.append("returns a row for the query")
        # This comes last, because a missing migration explains an empty database better.
        if target.expects_writes:
            proven += _check_writes(target, spec, server)
    finally:
        server.end()
    details = [f"database {printable(spec.database, 80)}", f"PostgreSQL {server.version}".rstrip()]
    details += [server.tls] if server.tls else []
    return ready(f"{server.peer} {', '.join(proven)} ({', '.join(details)})")


def _check_state(spec: Spec, server: Client) -> str:
    """Check the role and the lag, or else that a server answers. Describe the result."""
    if spec.role or spec.max_lag is not None:
        return state.check(spec, server.peer, server.only_row(state.query(spec)))
    try:
        # Other databases that speak this protocol lack the functions in `state.query`.
        server.only_row("SELECT 1")
    except ServerError as error:
        if not errors.forbids_query(error):
            raise
        return "accepts the login, but does not allow SELECT 1"
    return "answers queries"


def _check_writes(target: Target, spec: Spec, server: Client) -> Iterator[str]:
    """Ask about writes, and yield a description of a clear answer."""
    if spec.role != "primary":
        if not writes.check_writable(server, of_user=Must.LET_USER_WRITE in target.must):
            return
        yield "takes writes"
    # The application may name another database in its code.
    if target.path != "/" and Must.HAVE_USABLE_DATABASE in target.must:
        writes.check_usable(server)


def _check_schema(target: Target, session: PostgresSession, attempt: Attempt) -> Iterator[str]:
    """Run the checks of the schema, and yield a description of each."""
    for extension in target[EXTENSION]:
        yield schema.check_extension(session, extension)
    if waits_for_migrations(target):
        # Most targets have no migrations, and these modules slow the start.
        from service_precheck.migrations.check import check_migrations  # noqa: PLC0415

        yield check_migrations(target, session, attempt)
    for table in target[TABLE]:
        yield schema.check_table(session, table)
        if "insert" in target[PRIVILEGE]:
            yield schema.check_insert(session, table)
    for column in target[COLUMN]:
        yield schema.check_column(session, column)
    if "create" in target[PRIVILEGE]:
        yield schema.check_create(session)


@expecting_migration
def _check_query(spec: Spec, server: Client, set_path: str, attempt: Attempt) -> None:
    left = attempt.deadline - clock.monotonic()
    try:
        row = server.first_row(spec.query, left * QUERY_SHARE, set_path)
    except ServerError as error:
        raise _explain(spec, error, of_query=True) from error
    check_row(server.peer, row)


def _explain(spec: Spec, error: ServerError, *, of_query: bool = False) -> NotReady:
    return errors.explain(error, tls_off=spec.tls == "off", of_query=of_query)


def _requires(target: Target) -> tuple[Requirement, ...]:
    for_binding = (CRYPTO,) if target[CHANNEL_BINDING] else ()
    return (*aws.requirements(target), *for_binding)


SCHEMES = (
    Scheme(
        "postgresql",
        Form.URL,
        probe,
        proves=(
            "the server or its pooler handles logins; if the gate can log in, it also accepts the "
            "credentials, answers queries in the database, and passes the checks that the options "
            "add"
        ),
        not_proves=(
            "that commits succeed: the disk may be full, or the primary may wait for a standby"
        ),
        example="postgresql://app@db/orders#password-file=/secrets/db#role=primary",
        cost="one backend process and one query; each check of the schema adds one or two",
        logins=(
            *("scram-sha-256", "scram-sha-256-plus", "md5", "password", "ldap", "pam", "radius"),
            *("cert", "trust", "peer", "ident"),
        ),
        causes=(
            *USUAL_CAUSES,
            Cause.STARTING,
            Cause.READ_ONLY,
            Cause.REPLICA_LAG,
            Cause.NO_SUCH_DATABASE,
            Cause.MIGRATION_PENDING,
            Cause.MIGRATION_FAILED,
            Cause.FAILED,
        ),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        objects=(TABLE, COLUMN, EXTENSION, QUERY),
        options=OPTIONS,
        needs_login=(*NEED_LOGIN, CHANNEL_BINDING),
        port=default_port("postgresql"),
        databases=True,
        token_as_user=False,
        check=check,
        follow=follow,
        notes=security.note_unchecked_database,
        requires=_requires,
        common_name=True,
    ),
)
