"""Decides whether a driver's exception is the fault of the caller or of the server."""

# Redis reports its own problems with these codes. redis-py lacks a class for some of them.
REDIS_OUTAGES = {"BUSY", "MISCONF", "NOREPLICAS", "OOM", "READONLY"}
# Bad data, constraints, aborted or conflicting transactions, bad statements, and errors that a
# procedure raises: https://www.postgresql.org/docs/current/errcodes-appendix.html.
CALLER_SQLSTATES = ("0A", "21", "22", "23", "25P02", "40001", "40P01", "42", "44", "45", "P0")
INSUFFICIENT_PRIVILEGE = "42501"
# The same for errors without a SQLSTATE, by the names in PEP 249 and redis-py.
CALLER_ERRORS = {
    *("DataError", "IntegrityError", "NotSupportedError", "ProgrammingError", "TypeError"),
    *("NoScriptError", "WatchError"),
}
# mysqlclient has no SQLSTATE, and raises OperationalError for these faults of the same kinds.
CALLER_MYSQL_ERRORS = (1052, 1054, 1213, 1242, 1267, 1292, 1364, 1366, 1644, 3819, 4025)


def is_callers_fault(error: BaseException) -> bool:
    """Return True if an exception is not a sign of an outage."""
    if type(error).__name__ == "OperationalError" and (
        getattr(error, "sqlite_errorname", "") == "SQLITE_ERROR"
        or (error.args and error.args[0] in CALLER_MYSQL_ERRORS)
    ):
        return True
    if state := getattr(error, "sqlstate", None) or getattr(error, "pgcode", None):
        return str(state).startswith(CALLER_SQLSTATES) and state != INSUFFICIENT_PRIVILEGE
    if type(error).__name__ == "ResponseError" and type(error).__module__ == "redis.exceptions":
        return REDIS_OUTAGES.isdisjoint([getattr(error, "status_code", ""), *str(error).split()])
    return any(kind.__name__ in CALLER_ERRORS for kind in type(error).__mro__)
