"""The causes of drivers' errors. PEP 249 defines no codes, so each driver has its own fields."""

from service_precheck.core.causes import Cause

# SQLSTATEs, the numbers of SQL Server and Firebird, and Oracle's codes.
_CODES = {
    Cause.AUTH_REFUSED: "28000 28P01 18452 18456 18470 18486 18487 18488 "
    "ORA-01005 ORA-01017 ORA-01045 ORA-28000 ORA-28001 DPY-4001",
    Cause.STARTING: "57P03 922 927 18401 40613 ORA-01033 ORA-01034 ORA-01109 ORA-12528",
    Cause.NO_SUCH_DATABASE: "3D000 911 4060 335544734 ORA-12505 ORA-12514 DPY-6001 DPY-6003",
    Cause.MISSING_OBJECT: "42P01 42S02 208 ORA-00942",
    Cause.FORBIDDEN: "42501 229 916 335544352 ORA-01031 ORA-41900",
}
_CAUSES = {code: cause for cause, codes in _CODES.items() for code in codes.split()}


def explain(error: BaseException) -> tuple[Cause, str]:
    """Return the cause of an error, and the driver's message, which may contain secrets."""
    parts = error.args
    if parts and isinstance(parts[0], tuple):
        # pymssql wraps the number and the message of a failed login.
        parts = parts[0]
    codes = [
        *getattr(error, "gds_codes", ()),
        getattr(error, "sqlstate", ""),
        *(getattr(part, "full_code", part) for part in parts[:1]),
    ]
    # oracledb wraps the errors of a connection in a general one.
    default = explain(error.__cause__)[0] if error.__cause__ else Cause.NOT_READY
    cause = next((_CAUSES[code] for code in map(str, codes) if code in _CAUSES), default)
    texts = [part.decode(errors="replace") for part in parts if isinstance(part, bytes)]
    if type(error).__module__.startswith("pymssql"):
        # Its messages are bytes or text, depending on the error and the version.
        texts += (part for part in parts if isinstance(part, str))
    return cause, " ".join(texts) or str(error) or type(error).__name__
