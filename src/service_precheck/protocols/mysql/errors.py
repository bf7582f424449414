"""Explain the errors of MySQL and MariaDB, each with a cause and, if possible, a hint.

See "Server Error Message Reference" in MySQL's documentation, and "Error Codes" in MariaDB's.
"""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.targets.options.readiness import missing_database_hint
from service_precheck.targets.options.security import USER_ALONE

from .client import ServerError

NEEDS_TLS = 3159
UNKNOWN_DATABASE = 1049
# The firewalls of MySQL Enterprise, MaxScale and ProxySQL block a statement with these codes.
BLOCKED_BY_FIREWALL = (1045, 1141, 1148)
_STATEMENT_TIMEOUTS = (1969, 3024)
_CODES = (
    # The server has run out of connections, threads or memory, or the account has reached a limit.
    (Cause.OVERLOADED, (1037, 1038, 1040, 1041, 1135, 1203, 1226)),
    # The server rejects the client's address, or a connection without TLS.
    (Cause.FORBIDDEN, (1129, 1130, NEEDS_TLS)),
    # The password is wrong or has expired, or the account is locked.
    (Cause.AUTH_REFUSED, (1045, 1698, 1820, 1862, 3118, 3955, 4150, 4151)),
    # The login method is turned off. MySQL 8.4 picks one at random for an unknown user.
    (Cause.AUTH_REFUSED, (1524,)),
    (Cause.UNSUPPORTED, (1251,)),
    # The user lacks a privilege for a database, a table, a column or a command.
    (Cause.FORBIDDEN, (1044, 1142, 1143, 1227, 1370)),
    (Cause.NO_SUCH_DATABASE, (UNKNOWN_DATABASE,)),
    # A table, column, function or sequence does not exist.
    (Cause.MISSING_OBJECT, (1051, 1054, 1109, 1146, 1176, 1305, 1630, 4091)),
    # The file or the storage engine of a table is missing, or a view uses a missing table.
    (Cause.NOT_READY, (1017, 1030, 1194, 1286, 1356, 1814, 1932)),
    # The server is shutting down, accepts only administrators, or has lost its Galera cluster.
    (Cause.NOT_READY, (1047, 1053, 1927, 3032, 4031)),
    # `init_connect` has failed, a subquery returns several rows, or ProxySQL reaches no server.
    (Cause.NOT_READY, (1184, 1242, 9001)),
    # The wait for a lock, or a whole statement, exceeded the timeout that the probe sets.
    (Cause.NOT_READY, (1205,)),
    (Cause.NO_REPLY, _STATEMENT_TIMEOUTS),
    # The query tries to write, or it is invalid. For example, its syntax is wrong, no database is
    # selected, a column is ambiguous, or a GROUP BY or JOIN is not allowed.
    (Cause.FAILED, (1792, 1046, 1052, 1064, 1111, 1221)),
)
_CAUSES = {code: cause for cause, codes in _CODES for code in codes}
# If the code of an error is not in _CAUSES, one of these classes of SQLSTATE shows that the query
# is invalid. Other errors of a query may be temporary.
_INVALID_QUERY = {"21": Cause.FAILED, "3D": Cause.FAILED, "42": Cause.FAILED}
_HINTS = {
    1040: "raise max_connections, or close connections that nobody uses",
    1044: "GRANT the user its privileges ON DATABASE.*; a missing database gives the same error",
    1046: "add the database to the target: mysql://HOST/DATABASE",
    UNKNOWN_DATABASE: missing_database_hint("information_schema"),
    1047: "add #galera to see the node's state in its cluster",
    1129: (
        "run FLUSH HOSTS (MariaDB) or TRUNCATE TABLE performance_schema.host_cache (MySQL), "
        "and find the client that keeps connecting without a login, such as a TCP check"
    ),
    1130: "create an account for this address, such as CREATE USER 'app'@'10.%'",
    1142: "run GRANT SELECT ON DATABASE.TABLE TO USER; a missing table gives the same error",
    1184: "check the statements in init_connect; the server's log contains their error",
    1203: "raise max_user_connections, or close other connections of this account",
    1205: "another session has locked the table, such as a migration",
    1226: "raise the limits of this account, such as MAX_USER_CONNECTIONS",
    1227: "run GRANT REPLICA MONITOR (MariaDB) or GRANT REPLICATION CLIENT (MySQL) ON *.* TO USER",
    # MariaDB also returns this error for some unknown names.
    1698: (
        "the account may not exist, or may accept only its Unix user (auth_socket); "
        "check the name and the password"
    ),
    1792: "remove the part of #query= that writes",
    1820: "set a new password: ALTER USER ... IDENTIFIED BY ...",
    1862: "set a new password: ALTER USER ... IDENTIFIED BY ...",
    3032: "turn offline_mode off: until then, only administrators can log in",
    NEEDS_TLS: "the server requires TLS: remove #tls=off",
}


def refuses_login(error: ServerError) -> bool:
    """Return True if the server refused the login, perhaps only because it was sent without TLS.

    Such a refusal proves that the server handles logins.
    """
    cause = _CAUSES.get(error.code) or _cause_by_state(error)
    return error.code == NEEDS_TLS or cause in (Cause.AUTH_REFUSED, Cause.UNSUPPORTED)


def explain(
    error: ServerError, *, tls_off: bool = False, of_query: bool = False, of_table: bool = False
) -> NotReady:
    """Return the verdict on a server's error, as an exception to raise.

    `tls_off` means that the target turns TLS off, although some accounts require TLS. `of_query`
    means that the error comes from the user's own query, not from a statement of the probe.
    `of_table` means that it comes from reading a table or a view.
    """
    cause = _CAUSES.get(error.code) or (
        _INVALID_QUERY.get(error.state[:2], Cause.NOT_READY) if of_query else _cause_by_state(error)
    )
    hint = _HINTS.get(error.code, "")
    if error.code == 1045 and (of_query or of_table):
        # The login has succeeded, so this is about another account or a missing privilege.
        cause = Cause.FORBIDDEN
        hint = "check the user's privileges, and that the DEFINER of each view or function exists"
    elif of_table and error.code in _STATEMENT_TIMEOUTS:
        # The timeout for locks is at least a second, so this one comes first in a short attempt.
        hint = "another session may have locked the table, such as a migration"
    elif tls_off and error.code == 1045:
        hint = "if the account requires TLS, use #tls=prefer"
    elif "(using password: NO)" in error.message:
        hint = str(USER_ALONE)
    seen = f"{error.peer} returned error {error}"
    harmless = error.code in _CAUSES or error.state[:2] in _INVALID_QUERY
    if (of_query or of_table) and not harmless:
        # Many errors quote a value from a row, and most have only the general SQLSTATE HY000.
        seen = f"{error.peer} returned error {error.code}: the query failed"
        action = "run the query" if of_query else "read the table"
        hint = f"{action} yourself to see the server's message, which may contain data"
    # A query with a wrong name in it does not prove that its rows are gone.
    return NotReady(Verdict(cause, seen, hint, final=cause == Cause.FAILED, inconclusive=of_query))


def _cause_by_state(error: ServerError) -> Cause:
    # SQL calls this state "invalid authorization specification".
    if error.state == "28000":
        return Cause.AUTH_REFUSED
    return Cause.NOT_READY if error.code else Cause.PROTOCOL
