"""Explain the errors of PostgreSQL and its poolers, each with a cause and, if possible, a hint.

The SQLSTATE of an error determines its cause. See the appendix "PostgreSQL Error Codes" in PostgreSQL's
documentation. The text of an error matters only for two codes: 28000 has several meanings, and pgbouncer
before 1.20 uses 08P01 for all its errors.
"""

from __future__ import annotations

from ...errors import NotReady
from ...model import Verdict

TYPE_CHECKING = False
if TYPE_CHECKING:
    from .client import ServerError

# The cause for each SQLSTATE. A key with two characters stands for a whole class of codes.
_CAUSES = {
    "57P03": "starting",
    "57014": "no-reply",
    "53": "overloaded",
    "28": "auth-refused",
    "3D000": "no-such-database",
    "42501": "forbidden",
    # A table, column, type, function or schema does not exist, but somebody may still create it.
    "42P01": "missing-object",
    "42703": "missing-object",
    "42704": "missing-object",
    "42883": "missing-object",
    "3F000": "missing-object",
    # The query is invalid, or it tries to write. Waiting cannot fix this.
    "21": "failed",
    "42": "failed",
    "25006": "failed",
    "0A": "unsupported",
    **dict.fromkeys(("08", "22", "40", "55", "57", "58", "P0", "XX"), "not-ready"),
}
# Parts of the messages that pgbouncer sends, or passes on from the server.
_POOLER_MESSAGES = (
    ("the database system is", "starting"),
    ("no such database", "no-such-database"),
    ("does not exist", "no-such-database"),
    ("no such user", "auth-refused"),
    ("authentication failed", "auth-refused"),
    ("transaction blocks not allowed", "unsupported"),
    ("too many", "overloaded"),
    ("no more connections", "overloaded"),
)


def explain(error: ServerError, *, tls_off: bool) -> NotReady:
    """Return the verdict on a server's error, as an exception to raise.

    `tls_off` means that the target turns TLS off, although pg_hba.conf may require TLS.
    """
    code, message = error.code, error.fields.get("M", "")
    # Only a server that cannot start a process sends an error without a code.
    cause = _CAUSES.get(code) or _CAUSES.get(code[:2]) or ("protocol" if code else "overloaded")
    if code == "08P01":
        cause = next((cause for text, cause in _POOLER_MESSAGES if text in message), cause)
    hint = ""
    if code == "28000" and "valid client certificate" in message:
        cause, hint = "tls-client-cert", "add a client certificate with #cert= and #key="
    elif code == "28000" and "pg_hba.conf" in message:
        hint = "add a rule for this client, user and database to pg_hba.conf"
        if tls_off:
            hint = "add a rule to pg_hba.conf, or use #tls=require if it only allows TLS (hostssl)"
    elif "Hot standby mode is disabled" in error.fields.get("D", ""):
        hint = "set hot_standby=on"
    elif code == "08P01" and cause == "unsupported":
        hint = "#query= needs a read-only transaction; use #table=, or connect to the server itself"
    elif code == "57014":
        hint = "use a faster query, or a longer #attempt-timeout="
    seen = f"{error.peer} returned {error}"
    # A query with a wrong name in it does not prove that its rows are gone.
    stale = cause == "missing-object"
    return NotReady(Verdict(cause, seen, hint, final=cause == "failed", stale=stale))
