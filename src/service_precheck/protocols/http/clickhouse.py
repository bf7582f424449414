"""ClickHouse: run queries over HTTP. See "HTTP interface" in its documentation.

The server checks the login and the database before each query. GET makes a query read-only without
any setting, which a user with a read-only profile could not change.
"""

import re
import secrets
from collections.abc import Iterable
from urllib.parse import quote

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import percent_decoded
from service_precheck.core.verdict import Verdict, ready
from service_precheck.formats import json
from service_precheck.net import basic_auth, http1, sql
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.probing import connections
from service_precheck.probing.fetch import fetch
from service_precheck.targets.option import Option
from service_precheck.targets.options import credentials, security
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.options.readiness import DATABASE, missing_database_hint
from service_precheck.targets.options.schema import TABLE
from service_precheck.targets.target import NOBODY, Form, Scheme, Target
from service_precheck.targets.values import TEXT

_PORT_HINT = "use the HTTP port (8123, or 8443 with #tls), not the native port (9000 or 9440)"
# From src/Common/ErrorCodes.cpp. Current versions report most failed logins as 516.
_CAUSES = {
    60: Cause.MISSING_OBJECT,
    81: Cause.NO_SUCH_DATABASE,
    **dict.fromkeys((192, 193, 194, 516), Cause.AUTH_REFUSED),
    **dict.fromkeys((164, 195, 291, 497), Cause.FORBIDDEN),
    **dict.fromkeys((201, 202, 241), Cause.OVERLOADED),
    # A query with the same ID is still running.
    216: Cause.NO_REPLY,
}


class _QueryId:
    """The ID of a target's `#query=` in all attempts, so that the server runs one at a time.

    A slow query goes on after its client has left. Several would use up the user's limit.
    """

    def __init__(self) -> None:
        self.text = f"precheck-{secrets.token_hex(8)}"


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the login, the database, the tables and the query work. Raises NotReady."""
    connections.try_tls_files(target, attempt, "http/1.1")
    for table in target[TABLE]:
        name = table.replace("\\", "\\\\").replace("`", "\\`").replace(".", "`.`", 1)
        _query(target, attempt, f"SELECT 1 FROM `{name}` LIMIT 0")  # noqa: S608 quoted above
    # A query with a wrong name in it does not prove that its rows are gone.
    with amending(Cause.MISSING_OBJECT, inconclusive=True):
        peer, row = _query(target, attempt, target[QUERY] or "SELECT 1")
    sql.check_row(peer, tuple(None if value is None else str(value) for value in row) or None)
    database = printable(percent_decoded(target.path[1:]))
    in_database = f" in the database {database}" if database else ""
    return ready(f"{peer} answers queries{in_database}")


def _query(target: Target, attempt: Attempt, query: str) -> tuple[str, list[object]]:
    """Return the server's address and the first row, which may be empty. Raises NotReady."""
    user, password = target.login_user, credentials.password(target)
    login = []
    if user or password:
        login = [("Authorization", basic_auth.basic(user or "default", password))]
    path = f"/?default_format=JSONCompact&query={quote(query)}"
    if database := percent_decoded(target.path[1:]):
        path += f"&database={quote(database)}"
    if query == target[QUERY]:
        path += f"&query_id={attempt.state(_QueryId).text}"
    response, body, is_whole = fetch(target, attempt, "GET", path, login, _PORT_HINT)
    reply = json.parse_object(body) or {}
    # A query can fail after the server has sent the status and some rows.
    if response.status == 200 and is_whole and "exception" not in reply:
        match reply:
            case {"meta": [_, *_], "data": []}:
                return response.peer, []
            case {"meta": [_, *_], "data": [list(row), *_]} if row:
                return response.peer, row
    raise _explain(response, body, logged_in=bool(user or password))


def _explain(response: http1.Response, body: bytes, *, logged_in: bool) -> NotReady:
    """Return the error for a response without a usable result."""
    seen = f"{response.peer} returned {response}"
    # Old versions and late errors have no header with the code.
    if error := re.search(rb"Code: (\d{1,4})[.,] .*", body):
        cause = _CAUSES.get(int(error[1]), Cause.NOT_READY)
        seen = f"{response.peer} returned {http1.first_line(error[0])}"
        if cause == Cause.AUTH_REFUSED and not logged_in:
            return blocked(Cause.AUTH_REQUIRED, seen, f"add {security.LOGIN}")
        is_missing = cause == Cause.NO_SUCH_DATABASE
        return blocked(cause, seen, missing_database_hint("system") if is_missing else "")
    if response.status == 200 and response.header("x-clickhouse-server-display-name"):
        hint = "write a SELECT without FORMAT that returns less than 64 KiB"
        return blocked(Cause.NOT_READY, f"{seen} without a usable result", hint)
    if (known := http1.cause_of(response.status, logged_in=logged_in)) or response.status >= 500:
        return response.blocked(known or Cause.NOT_READY, seen)
    return NotReady(Verdict(Cause.PROTOCOL, f"{seen} instead of a result", _PORT_HINT, urgent=True))


def check(target: Target) -> Iterable[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    if ":" in target.login_user:
        return (security.COLON_IN_USER,)
    return security.check_credentials(target, user_alone=True, password_alone=True)


QUERY = Option("query", TEXT, "a query that must return a row, but not only NULL, false or 0", "")
SCHEMES = (
    Scheme(
        "clickhouse",
        Form.URL,
        probe,
        proves="the server accepts the login, and answers queries in the database over HTTP",
        not_proves="that the native port works, or that tables accept writes",
        example="clickhouse://app@clickhouse/shop#password-file=/run/secrets/db",
        cost="one request with a query, and one more for each table",
        logins=("password",),
        causes=(*dict.fromkeys(_CAUSES.values()), Cause.AUTH_REQUIRED, Cause.NOT_READY),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        options=(
            DATABASE,
            TABLE.replace(meaning="a table that the user can read: [DATABASE.]NAME"),
            QUERY,
            *security.CREDENTIAL_OPTIONS,
            security.ON_AUTH_REFUSED,
            PROXY,
            security.TLS,
            *security.TLS_OPTIONS,
        ),
        port=default_port("clickhouse"),
        check=check,
        databases=True,
        token_as_user=False,
        objects=(TABLE, QUERY),
    ),
)
