"""Explain the errors of PostgreSQL and its poolers, each with a cause and, if possible, a hint.

The SQLSTATE of an error determines its cause. See the appendix "PostgreSQL Error Codes" in
PostgreSQL's documentation. The text of an error matters only for four codes: 28000 and 42501 have
several meanings, pgbouncer before 1.20 uses 08P01 for all its errors, and Pgpool-II uses XX000 for
most of its own.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict

from .client import ServerError

# The cause for each SQLSTATE. A key with two characters stands for a whole class of codes. For all
# other codes, the cause is `not-ready`.
_CAUSES = {
    "57P03": Cause.STARTING,
    "57014": Cause.NO_REPLY,
    "53": Cause.OVERLOADED,
    "28": Cause.AUTH_REFUSED,
    "3D000": Cause.NO_SUCH_DATABASE,
    "42501": Cause.FORBIDDEN,
    # A table, column, type, function or schema does not exist, but somebody may still create it.
    "42P01": Cause.MISSING_OBJECT,
    "42703": Cause.MISSING_OBJECT,
    "42704": Cause.MISSING_OBJECT,
    "42883": Cause.MISSING_OBJECT,
    "3F000": Cause.MISSING_OBJECT,
    # A column has another type than the query needs, but a migration may still change it.
    "42804": Cause.NOT_READY,
    "42846": Cause.NOT_READY,
    # The query is invalid, or it tries to write. Waiting cannot fix this.
    "42": Cause.FAILED,
    "25006": Cause.FAILED,
    "0A": Cause.UNSUPPORTED,
}
# Parts of the messages that pgbouncer sends, or passes on from the server.
_POOLER_MESSAGES = (
    ("the database system is", Cause.STARTING),
    ("no such database", Cause.NO_SUCH_DATABASE),
    ("does not exist", Cause.NO_SUCH_DATABASE),
    ("no such user", Cause.AUTH_REFUSED),
    ("authentication failed", Cause.AUTH_REFUSED),
    ("transaction blocks not allowed", Cause.UNSUPPORTED),
    ("too many", Cause.OVERLOADED),
    ("no more connections", Cause.OVERLOADED),
)
# The whole messages with which Pgpool-II refuses a client. Similar ones, such as "backend
# authentication failed", describe its own connection to a server, which may only be starting.
_PGPOOL_REFUSALS = (
    "authentication failed",
    "clear text authentication failed",
    "client authentication failed",
    "md5 authentication failed",
    "SCRAM authentication failed",
)
# The messages of these codes and classes describe the server or the statement. Others may quote a
# row.
_WITHOUT_VALUES = ("08", "21", "25", "40", "42501", "53", "55", "57")
# What the verdict shows instead of such a message.
_DESCRIPTIONS = {
    "0A": "the server does not support an operation or a value",
    "22012": "division by zero",
    "22": "a value is invalid or out of range",
    "42601": "the syntax of a value is invalid",
    "42501": "the server may not use a file",
    "58P01": "a file is missing on the server",
    "58": "the server had a system error, such as an I/O error",
    "XX001": "data is corrupted",
    "XX002": "an index is corrupted",
    "P0": "a function raised an exception",
}


def explain(error: ServerError, *, tls_off: bool, of_query: bool = False) -> NotReady:
    """Return the verdict on a server's error, as an exception to raise.

    `tls_off` means that the target turns TLS off, although pg_hba.conf may require TLS. `of_query`
    means that the error comes from the user's own query.
    """
    code, message = error.code, error.fields.get("M", "")
    # Only a server that cannot start a process sends an error without a code.
    cause = (
        _CAUSES.get(code)
        or _CAUSES.get(code[:2])
        or (Cause.NOT_READY if code else Cause.OVERLOADED)
    )
    if code == "08P01":
        cause = next((cause for text, cause in _POOLER_MESSAGES if text in message), cause)
    elif code == "XX000" and error.from_pooler and message in _PGPOOL_REFUSALS:
        cause = Cause.AUTH_REFUSED
    elif _is_about_a_file(error):
        cause = Cause.NOT_READY
    elif cause == Cause.FAILED and code.startswith("42") and error.after_parse:
        # The query is valid. The server rejects a value, as in `to_tsquery(column)`, and rows can
        # change.
        cause = Cause.NOT_READY
    hint = ""
    if code == "28000" and "valid client certificate" in message:
        cause, hint = Cause.TLS_CLIENT_CERT, "add a client certificate with #cert= and #key="
    elif code == "28000" and "pg_hba.conf" in message:
        hint = "add a rule for this client, user and database to pg_hba.conf"
        if tls_off:
            hint = "add a rule to pg_hba.conf, or use #tls=require if it only allows TLS (hostssl)"
    elif "Hot standby mode is disabled" in error.fields.get("D", ""):
        hint = "set hot_standby=on"
    elif code == "08P01" and cause == Cause.UNSUPPORTED:
        hint = "#query= needs a read-only transaction; use #table=, or connect to the server itself"
    elif _is_about_a_file(error):
        hint = "check the owner and the mode of the server's files, and that its volume is writable"
    elif code == "3D000" and "subdirectory" in error.fields.get("D", ""):
        hint = "unless somebody has just dropped this database, check the server's volume"
    elif code == "57014":
        hint = "unless the query waits for a lock, use a faster one, or a longer #attempt-timeout="
    seen = f"{error.peer} returned {error}"
    if of_query and _may_quote_a_row(error):
        other = "an object does not exist" if cause == Cause.MISSING_OBJECT else "the query failed"
        description = _DESCRIPTIONS.get(code) or _DESCRIPTIONS.get(code[:2], other)
        seen = f"{error.peer} returned ERROR {printable(code)}: {description}"
        hint = "run the query yourself to see the server's message, which may contain data"
    # A query with a wrong name in it does not prove that its rows are gone.
    inconclusive = cause == Cause.MISSING_OBJECT
    return NotReady(
        Verdict(cause, seen, hint, final=cause == Cause.FAILED, inconclusive=inconclusive)
    )


def _is_about_a_file(error: ServerError) -> bool:
    """Return True if the operating system has denied the server access to a file."""
    return error.code == "42501" and error.fields.get("M", "").startswith("could not ")


def _may_quote_a_row(error: ServerError) -> bool:
    """Return True if the message of a query's error may contain a value from a table."""
    # The server finds these errors in the text of the query, before it reads a row. A later error
    # can also have a position (P), but in a value that the server parses, as in a cast to regtype.
    in_text = not error.after_parse and (
        "P" in error.fields or error.fields.get("R") == "exec_parse_message"
    )
    without_values = error.code.startswith(_WITHOUT_VALUES) and not _is_about_a_file(error)
    return not (in_text or error.fatal or without_values)
