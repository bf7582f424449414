"""MySQL and MariaDB: does the server accept the login, and pass the checks that the options add?

The probe reads the greeting, starts TLS if the server offers it or the target requires it, and logs
in. It sends up to three statements for each check that an option adds, and ends with COM_QUIT.
This costs the server one connection and one login.

MySQL counts each connection that ends before its login succeeds or is refused. After
`max_connect_errors` of them, it blocks the client's address. The probe avoids such connections:

- Without a user, it logs in as `service-precheck` without a password. The server refuses this
  login, which proves that it handles logins.
- If the server does not send its greeting in time, the next attempt keeps waiting on the same
  connection.
- If the server stops replying during a login, the probe cannot finish that login. It then waits for
  a second before the next attempt, and doubles this delay each time.

MySQL's connection control delays the replies to a user after a few refused logins. Each delayed
login takes one of the server's connections, even if the client has left. So the probe waits for the
late reply before it logs in again.
"""

import os
import time
from collections.abc import Iterator
from contextlib import suppress

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import TLS_CAUSES, Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready, requires_login
from service_precheck.migrations.advice import expecting_migration
from service_precheck.migrations.options import waits_for_migrations
from service_precheck.net.attempt import Attempt
from service_precheck.net.sql import check_row
from service_precheck.net.stream import Stream
from service_precheck.probing import aws, sslcert
from service_precheck.probing.causes import USUAL_CAUSES
from service_precheck.probing.connections import connect, try_tls_files
from service_precheck.system import clock
from service_precheck.targets.options import credentials, security
from service_precheck.targets.options.readiness import creatable
from service_precheck.targets.options.schema import COLUMN, PRIVILEGE, TABLE
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import abandoned, errors, options, schema, state, tls
from .client import Client, ServerError
from .login import LOGINS, UNKNOWN_USER, Login, log_in_as_unknown_user
from .options import GALERA, NO_KEY_RETRIEVAL, QUERY, Spec
from .session import MySqlSession

# For each server, the number of successive logins that ended without a result.
_unfinished_logins: dict[tuple[str, int | None], int] = {}
# Makes the user names of this process differ from those of earlier processes at the same address.
_PROCESS_SUFFIX = os.urandom(3).hex()
# The longest delay after a login without a result, in seconds. With this delay, a hundred such
# logins take an hour and a half.
MAX_DELAY_SECONDS = 60.0
# The longest delay in seconds if the target requires TLS, but the server does not offer it or has
# an untrusted certificate. The server does not count these attempts, but it may log each one.
MAX_TLS_DELAY_SECONDS = 30.0
# The longest wait for the late reply to a login, in seconds. A proxy may have lost the reply.
MAX_KEPT_SECONDS = 300.0
DELAYED_HINT = (
    "MySQL's connection control may be delaying the login, because earlier logins were refused; "
    "if so, give the target a user and the right password"
)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Check that the server accepts the login and passes the checks that the options add."""
    return sslcert.following(
        target, lambda resolved: abandoned.at_most_once(resolved, lambda: _probe(resolved, attempt))
    )


def _probe(target: Target, attempt: Attempt) -> Verdict:
    try_tls_files(target, attempt)
    target = aws.with_token(target, attempt)
    spec = Spec(target)
    password = credentials.password(target) if target.login_user else ""
    with _connect(target, attempt) as connection:
        login_finished = False
        try:
            with Client(connection) as server:
                if not target.login_user:
                    return _check_without_login(target, spec, server)
                _log_in(target, spec, server, password)
                login_finished = True
                proven = _check(target, spec, server, attempt)
                return ready(f"{server.peer} {proven} ({server.greeting.product})")
        except ServerError as error:
            login_finished = True
            raise errors.explain(error, tls_off=spec.tls == "off") from error
        except NotReady as error:
            cause = error.verdict.cause
            if not login_finished and cause in TLS_CAUSES:
                raise _with_growing_delay(target, error, MAX_TLS_DELAY_SECONDS) from error
            if login_finished or cause != Cause.NO_REPLY:
                raise
            if not connection.received:
                # The server has not sent its greeting yet. The next attempt keeps waiting for it.
                raise connection.keep(error) from error
            delayed = connection.keep(NotReady(error.verdict.replace(hint=DELAYED_HINT)))
            raise _with_growing_delay(target, delayed, MAX_DELAY_SECONDS) from error
        finally:
            if login_finished:
                _unfinished_logins.pop((target.host, target.port), None)


def finish_handshake(connection: Stream) -> None:
    """Have a login refused on another probe's connection, so that the server counts no error."""
    # Connection control delays one name more and more, and each name costs the server memory.
    minute = int(time.time() // 60)
    with suppress(ServerError, NotReady), Client(connection) as server:
        log_in_as_unknown_user(server, f"{UNKNOWN_USER}-{minute}")


def _connect(target: Target, attempt: Attempt) -> Stream:
    """Return a new connection, or the one on which the last attempt waited for the greeting.

    Raises NotReady while the server has not replied to the login of an earlier attempt.
    """
    kept = attempt.kept
    if isinstance(kept, Stream) and kept.received:
        kept.close_after_reply(attempt, MAX_KEPT_SECONDS)
    elif isinstance(kept, Stream):
        try:
            kept.resume(attempt).settle(0.0)
            return kept
        except NotReady:
            # The server has closed the connection.
            kept.close()
    return connect(target, attempt, tls=False)


def _with_growing_delay(target: Target, error: NotReady, max_seconds: float) -> NotReady:
    """Return the error with a delay that doubles after each unfinished login, to `max_seconds`."""
    address = target.host, target.port
    count = _unfinished_logins[address] = _unfinished_logins.get(address, 0) + 1
    delay = min(max_seconds, 2.0 ** min(count - 1, 10))
    return NotReady(error.verdict.replace(retry_after=delay))


def _check_without_login(target: Target, spec: Spec, server: Client) -> Verdict:
    """Check that the server handles logins, with a login that it should refuse."""
    # There is no password to protect, so "prefer" does not use TLS here.
    if spec.tls == "require":
        tls.start_tls(target, server, checked=True)
    refusal = log_in_as_unknown_user(server, _unknown_user(target))
    seen = f"{server.peer} handles logins ({server.greeting.product}; {security.NO_LOGIN})"
    if refusal is None:
        return ready(seen)
    if not errors.refuses_login(refusal):
        raise refusal
    if "ProxySQL Error" in refusal.message:
        seen = f"{server.peer} is a proxy that handles logins; {security.BEHIND_PROXY}"
    return requires_login(seen)


def _unknown_user(target: Target) -> str:
    """Return the user name for a login that the server should refuse.

    Connection control never forgets the refusals of a name, so only a new name gets a quick reply
    again. But each name costs the server memory. So the name changes only after 1, 2, 4, 8, ...
    unfinished logins.
    """
    count = _unfinished_logins.get((target.host, target.port), 0)
    return f"{UNKNOWN_USER}-{_PROCESS_SUFFIX}-{count.bit_length()}" if count else UNKNOWN_USER


def _log_in(target: Target, spec: Spec, server: Client, password: str) -> None:
    encrypted = spec.tls == "require" or (spec.tls == "prefer" and server.greeting.tls)
    if encrypted:
        tls.start_tls(target, server, checked=spec.tls == "require")
    local = bool(target[security.UNIX_SOCKET])
    Login(
        server,
        target.login_user,
        password,
        private=encrypted or local,
        trusted=local or (spec.tls == "require" and not target[security.INSECURE]),
        forbids_key=target[NO_KEY_RETRIEVAL],
    ).run()


def _check(target: Target, spec: Spec, server: Client, attempt: Attempt) -> str:
    """Run the checks that the target's options add, and return a description of the results."""
    galera = target[GALERA]
    proven = []
    if spec.database:
        _use(target, server, spec.database)
    variables = state.read_variables(server) if galera or spec.role == "primary" else {}
    if galera:
        proven.append(state.check_galera(server, variables, synced=True))
    elif state.uses_galera(variables):
        state.check_galera(server, variables, synced=False)
    if spec.role == "primary":
        proven.append(state.check_writable(server, variables))
    elif spec.role:
        proven.append(state.check_replication(server, spec.max_lag))
    if any(map(target.has, options.READ_SCHEMA)):
        proven += _check_schema(target, MySqlSession(server, spec.database, attempt), attempt)
    if not proven and not _allows_test_query(server):
        proven.append("accepts the login, but does not allow SELECT 1")
    elif target.expects_writes and not spec.role and state.check_user_can_write(server):
        proven.append("takes writes")
    if spec.database:
        proven.insert(0, f"has the database {printable(spec.database)}")
    return ", ".join(proven) or "accepts the login and answers a query"


def _use(target: Target, server: Client, database: str) -> None:
    """Select the database. If it is missing, `auto` asks whether the user could create it."""
    try:
        server.use(database)
    except ServerError as error:
        if not (target.expects_writes and error.code == errors.UNKNOWN_DATABASE):
            raise
        state.check_user_can_write(server)
        if schema.may_create_database(server, database):
            raise creatable(errors.explain(error).verdict) from error
        raise


def _allows_test_query(server: Client) -> bool:
    """Run SELECT 1, and return False if a firewall blocks it. Raises ServerError, NotReady.

    A server may accept a login and then refuse every statement, for example if the password has
    expired. A proxy may accept the login and the name of the database without asking a server.
    """
    try:
        rows = server.all_rows("SELECT 1", 2)
    except ServerError as error:
        # ProxySQL passes on "Access denied", also with 1045, if its own login to a server fails.
        if error.code in errors.BLOCKED_BY_FIREWALL and "using password" not in error.message:
            return False
        raise
    if rows != [("1",)]:
        raise blocked(Cause.PROTOCOL, f"{server.peer} does not return 1 for SELECT 1")
    return True


def _check_schema(target: Target, session: MySqlSession, attempt: Attempt) -> Iterator[str]:
    """Run the checks of the schema and the user's query, and yield a description of each."""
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
    if target[QUERY]:
        _check_query(session.server, target[QUERY], session.timeout)
        yield "returns a row for the query"


@expecting_migration
def _check_query(server: Client, query: str, limit: float) -> None:
    started = clock.monotonic()
    try:
        row = server.first_row(query)
    except ServerError as error:
        raise errors.explain(error, of_query=True) from error
    # If the limit interrupts SLEEP() or GET_LOCK(), the server may return a value instead of an
    # error. The server's clock may run slightly faster than this one.
    if clock.monotonic() - started >= 0.99 * limit:
        seen = f"{server.peer} did not finish the query within the timeout"
        raise blocked(Cause.NO_REPLY, seen)
    check_row(server.peer, row)


SCHEMES = (
    Scheme(
        "mysql",
        Form.URL,
        probe,
        proves=(
            "the server or its proxy handles logins; if the gate can log in, it also accepts the "
            "credentials and passes the checks that the options add"
        ),
        not_proves="that the server takes writes, unless you set `role=primary`",
        example="mysql://app@db/orders#password-file=/run/secrets/db#role=primary",
        cost="one connection and one login",
        logins=(*LOGINS, "auth_socket", "unix_socket"),
        causes=(
            *USUAL_CAUSES,
            Cause.FAILED,
            Cause.MIGRATION_PENDING,
            Cause.MIGRATION_FAILED,
            Cause.NO_QUORUM,
            Cause.NO_SUCH_DATABASE,
            Cause.READ_ONLY,
            Cause.REPLICA_LAG,
            Cause.STARTING,
        ),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        objects=(TABLE, COLUMN, QUERY),
        options=options.OPTIONS,
        needs_login=options.NEED_LOGIN,
        port=default_port("mysql"),
        databases=True,
        token_as_user=False,
        check=options.check,
        follow=options.follow,
        notes=security.note_unchecked_database,
        requires=aws.requirements,
        common_name=True,
        finish_handshake=finish_handshake,
    ),
)
