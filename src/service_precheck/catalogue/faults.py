"""Decides whether a driver's exception is the fault of the caller or of the server."""

# Redis reports its own problems with these codes. redis-py lacks a class for some of them.
REDIS_OUTAGES = {"BUSY", "MISCONF", "NOREPLICAS", "OOM", "READONLY"}
# Bad data, constraints, aborted or conflicting transactions, bad statements, and errors that a
# procedure raises: https://www.postgresql.org/docs/current/errcodes-appendix.html.
CALLER_SQLSTATES = ("0A", "21", "22", "23", "25P02", "40001", "40P01", "42", "44", "45", "54", "P0")
# The same for errors without a SQLSTATE, by the names in PEP 249 and redis-py.
CALLER_ERRORS = {
    *("DataError", "IntegrityError", "NotSupportedError", "ProgrammingError", "TypeError"),
    *("NoScriptError", "WatchError"),
}
# mysqlclient has no SQLSTATE, and raises OperationalError for these faults of the same kinds.
CALLER_MYSQL_ERRORS = (1052, 1213, 1242, 1267, 1292, 1364, 1366, 1644, 3819, 4025)
# A missing privilege, table or column makes the database unusable, as after a forgotten migration.
MISSING_SQLSTATES = ("42501", "42P01", "42703")
MISSING_MYSQL_ERRORS = (1054, 1142, 1143, 1146)
MISSING_SQLITE_TEXTS = ("no such table", "no such column", "has no column named")
# The database is read-only or full: the codes of PostgreSQL, MySQL, SQLite and redis-py.
NO_WRITES = (
    *("25006", "53100"),
    *(1290, 1792, 1836),
    *("SQLITE_READONLY", "SQLITE_READONLY_DIRECTORY", "SQLITE_FULL"),
    *("ReadOnlyError", "OutOfMemoryError"),
)


def is_rejected_write(error: BaseException) -> bool:
    """Return True if a server takes no writes. An ORM may have wrapped its error."""
    return any(
        code in NO_WRITES
        for part in (error, error.__cause__ or error)
        for code in (_sqlstate(part), _mysql_number(part), _sqlite_code(part), type(part).__name__)
    )


def is_callers_fault(error: BaseException) -> bool:
    """Return True if an exception is not a sign of an outage."""
    state, number = _sqlstate(error), _mysql_number(error)
    if state in MISSING_SQLSTATES or number in MISSING_MYSQL_ERRORS:
        return False
    if _sqlite_code(error) == "SQLITE_ERROR":
        return not any(text in str(error) for text in MISSING_SQLITE_TEXTS)
    if number in CALLER_MYSQL_ERRORS:
        return True
    if state:
        return state.startswith(CALLER_SQLSTATES)
    if type(error).__name__ == "ResponseError" and type(error).__module__ == "redis.exceptions":
        return REDIS_OUTAGES.isdisjoint([getattr(error, "status_code", ""), *str(error).split()])
    return any(kind.__name__ in CALLER_ERRORS for kind in type(error).__mro__)


def _sqlstate(error: BaseException) -> str:
    return str(getattr(error, "sqlstate", None) or getattr(error, "pgcode", None) or "")


def _sqlite_code(error: BaseException) -> str:
    return getattr(error, "sqlite_errorname", "")


def _mysql_number(error: BaseException) -> object:
    has_number = type(error).__name__ in ("OperationalError", "ProgrammingError") and error.args
    return error.args[0] if has_number else None
