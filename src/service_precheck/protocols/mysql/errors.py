"""Explain the errors of MySQL and MariaDB, each with a cause and, if possible, a hint.

See "Server Error Message Reference" in MySQL's documentation, and "Error Codes" in MariaDB's.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.targets.security import USER_ALONE

from .client import ServerError

NEEDS_TLS = 3159
# MySQL picks a login method at random for an unknown user. In version 8.4, this can be one that is
# turned off.
PLUGIN_NOT_LOADED = 1524
_CAUSES = {
    # The server has run out of connections, threads or memory, or the account has reached a limit.
    1037: Cause.OVERLOADED,
    1038: Cause.OVERLOADED,
    1040: Cause.OVERLOADED,
    1041: Cause.OVERLOADED,
    1135: Cause.OVERLOADED,
    1203: Cause.OVERLOADED,
    1226: Cause.OVERLOADED,
    # The server rejects the client's address, or a connection without TLS.
    1129: Cause.FORBIDDEN,
    1130: Cause.FORBIDDEN,
    NEEDS_TLS: Cause.FORBIDDEN,
    # The server refuses the login, for example because the password has expired or the account is
    # locked.
    1045: Cause.AUTH_REFUSED,
    1251: Cause.UNSUPPORTED,
    1698: Cause.AUTH_REFUSED,
    1820: Cause.AUTH_REFUSED,
    1862: Cause.AUTH_REFUSED,
    3118: Cause.AUTH_REFUSED,
    3955: Cause.AUTH_REFUSED,
    4150: Cause.AUTH_REFUSED,
    4151: Cause.AUTH_REFUSED,
    # The user lacks a privilege for a database, a table, a column or a command.
    1044: Cause.FORBIDDEN,
    1142: Cause.FORBIDDEN,
    1143: Cause.FORBIDDEN,
    1227: Cause.FORBIDDEN,
    1370: Cause.FORBIDDEN,
    # A database, table, column, function or sequence does not exist.
    1049: Cause.NO_SUCH_DATABASE,
    1051: Cause.MISSING_OBJECT,
    1054: Cause.MISSING_OBJECT,
    1109: Cause.MISSING_OBJECT,
    1146: Cause.MISSING_OBJECT,
    1176: Cause.MISSING_OBJECT,
    1305: Cause.MISSING_OBJECT,
    1630: Cause.MISSING_OBJECT,
    4091: Cause.MISSING_OBJECT,
    # The file or the storage engine of a table is missing, or a view uses a table that does not
    # exist.
    1017: Cause.NOT_READY,
    1030: Cause.NOT_READY,
    1194: Cause.NOT_READY,
    1286: Cause.NOT_READY,
    1356: Cause.NOT_READY,
    1814: Cause.NOT_READY,
    1932: Cause.NOT_READY,
    # The server is shutting down, accepts only administrators, or has lost its Galera cluster.
    1047: Cause.NOT_READY,
    1053: Cause.NOT_READY,
    1927: Cause.NOT_READY,
    3032: Cause.NOT_READY,
    4031: Cause.NOT_READY,
    # The statements in `init_connect` have failed.
    1184: Cause.NOT_READY,
    # A subquery returns more than one row. This depends on the data.
    1242: Cause.NOT_READY,
    # ProxySQL cannot reach a server.
    9001: Cause.NOT_READY,
    # A lock or a query exceeded the time limit. The probe sets this limit so that both end with the
    # attempt.
    1205: Cause.NO_REPLY,
    1969: Cause.NO_REPLY,
    3024: Cause.NO_REPLY,
    # The query tries to write, or it is invalid. For example, its syntax is wrong, no database is
    # selected, a column is ambiguous, or a GROUP BY or JOIN is not allowed.
    1792: Cause.FAILED,
    1046: Cause.FAILED,
    1052: Cause.FAILED,
    1064: Cause.FAILED,
    1111: Cause.FAILED,
    1221: Cause.FAILED,
}
# If the code of an error is not in _CAUSES, one of these classes of SQLSTATE shows that the query
# is invalid. Other errors of a query may be temporary.
_INVALID_QUERY = {"21": Cause.FAILED, "3D": Cause.FAILED, "42": Cause.FAILED}
_HINTS = {
    1040: "raise max_connections, or close connections that nobody uses",
    1044: (
        "run GRANT SELECT ON DATABASE.* TO USER; the error is the same if the database does not "
        "exist"
    ),
    1046: "add the database to the target: mysql://HOST/DATABASE",
    1047: "add #galera to see the node's state in its cluster",
    1129: (
        "run FLUSH HOSTS (MariaDB) or TRUNCATE TABLE performance_schema.host_cache (MySQL), "
        "and find the client that keeps connecting without a login, such as a TCP check"
    ),
    1130: "create an account for this address, such as CREATE USER 'app'@'10.%'",
    1142: (
        "run GRANT SELECT ON DATABASE.TABLE TO USER; the error is the same if the table does not "
        "exist"
    ),
    1184: "check the statements in init_connect; the server's log contains their error",
    1203: "raise max_user_connections, or close other connections of this account",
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
    return cause in (Cause.AUTH_REFUSED, Cause.UNSUPPORTED) or error.code in (
        NEEDS_TLS,
        PLUGIN_NOT_LOADED,
    )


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
    elif tls_off and error.code == 1045:
        hint = "if the account requires TLS, use #tls=prefer"
    elif "(using password: NO)" in error.message:
        hint = USER_ALONE
    seen = f"{error.peer} returned error {error}"
    harmless = error.code in _CAUSES or error.state[:2] in _INVALID_QUERY
    if (of_query or of_table) and not harmless:
        # Many errors quote a value from a row, and most of them have only the general SQLSTATE
        # HY000.
        of_data = error.state.startswith("22")
        description = "a value is invalid or out of range" if of_data else "the query failed"
        seen = f"{error.peer} returned error {error.code}: {description}"
        action = "run the query" if of_query else "read the table"
        hint = f"{action} yourself to see the server's message, which may contain data"
    # A query with a wrong name in it does not prove that its rows are gone.
    return NotReady(Verdict(cause, seen, hint, final=cause == Cause.FAILED, inconclusive=of_query))


def _cause_by_state(error: ServerError) -> Cause:
    # SQL calls this state "invalid authorization specification".
    if error.state == "28000":
        return Cause.AUTH_REFUSED
    return Cause.NOT_READY if error.code else Cause.PROTOCOL
