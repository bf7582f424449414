"""Explain the errors of PostgreSQL and its poolers, each with a cause and, if possible, a hint.

The SQLSTATE of an error determines its cause. See the appendix "PostgreSQL Error Codes" in
PostgreSQL's documentation. The text of an error matters only for four codes: 28000 and 42501 have
several meanings, pgbouncer before 1.20 uses 08P01 for all its errors, and Pgpool-II uses XX000 for
most of its own.
"""

import re

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.targets.options.readiness import missing_database_hint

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
    **dict.fromkeys(("42P01", "42703", "42704", "42883", "3F000"), Cause.MISSING_OBJECT),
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

# A working server may reply with one of these causes to a user that it does not know.
_REFUSALS = (Cause.AUTH_REFUSED, Cause.FORBIDDEN, Cause.NO_SUCH_DATABASE, Cause.TLS_CLIENT_CERT)
# Poolers use these codes both for a refused client and for an outage.
_GENERAL_CODES = ("08P01", "58000", "XX000")
# Each pooler words its refusals differently. But a message about an outage has one of these words,
# and is not about authentication.
_OUTAGE = re.compile(
    r"backend|server|timeout|connect(ions)?\b|disabled|shut|memory|\bkind\b|unable to read"
)


def refuses_client(error: ServerError) -> bool:
    """Return True if an error rejects only this user or database, so that others may work."""
    cause, _ = _cause_and_hint(error, tls_off=False)
    if cause == Cause.NOT_READY and error.from_pooler and error.code in _GENERAL_CODES:
        message = error.fields["M"].lower()
        return "authenticat" in message or not _OUTAGE.search(message)
    return cause in _REFUSALS


def forbids_query(error: ServerError) -> bool:
    """Return True if a working session does not allow a query, as in PgBouncer's console."""
    if error.fatal:
        return False
    cause, _ = _cause_and_hint(error, tls_off=False)
    return cause == Cause.FORBIDDEN or error.fields["M"].startswith("invalid command")


def explain(error: ServerError, *, tls_off: bool, of_query: bool = False) -> NotReady:
    """Return the verdict on a server's error, as an exception to raise.

    `tls_off` means that the target turns TLS off, although pg_hba.conf may require TLS. `of_query`
    means that the error comes from the user's own query.
    """
    cause, hint = _cause_and_hint(error, tls_off)
    if cause is Cause.NO_SUCH_DATABASE:
        hint = missing_database_hint("postgres")
    seen = f"{error.peer} returned {error}"
    # A query with a wrong name in it does not prove that its rows are gone.
    is_missing = cause == Cause.MISSING_OBJECT
    if of_query and _may_quote_a_row(error):
        description = "an object does not exist" if is_missing else "the query failed"
        seen = f"{error.peer} returned ERROR {printable(error.code)}: {description}"
        hint = "run the query yourself to see the server's message, which may contain data"
    verdict = Verdict(
        cause,
        seen,
        hint,
        final=cause == Cause.FAILED,
        inconclusive=is_missing,
        # PostgreSQL locks no account. But it may pass a password in clear text to LDAP, which does.
        locks_no_account=cause == Cause.AUTH_REFUSED and not error.after_clear_text,
    )
    return NotReady(verdict)


def _cause_and_hint(error: ServerError, tls_off: bool) -> tuple[Cause, str]:
    code, message = error.code, error.fields.get("M", "")
    cause = _CAUSES.get(code) or _CAUSES.get(code[:2], Cause.NOT_READY)
    if not code:
        # Only a server that cannot start a process sends an error without a code.
        return Cause.OVERLOADED, ""
    if code == "08P01":
        cause = next((cause for text, cause in _POOLER_MESSAGES if text in message), cause)
        if "transaction blocks not allowed" in message:
            return cause, "run the query yourself, because the pooler hides its error"
        return cause, ""
    if code == "XX000" and error.from_pooler and message in _PGPOOL_REFUSALS:
        return Cause.AUTH_REFUSED, ""
    if _is_about_a_file(error):
        return Cause.NOT_READY, "check the owner and the mode of the server's files, and its volume"
    if cause == Cause.FAILED and code.startswith("42") and error.after_parse:
        # The server rejects a value, as in `to_tsquery(column)`, and rows can change.
        return Cause.NOT_READY, ""
    if code == "28000" and "valid client certificate" in message:
        return Cause.TLS_CLIENT_CERT, "add a client certificate with #cert= and #key="
    if code == "28000" and "pg_hba.conf" in message:
        hint = "add a rule to pg_hba.conf, or use #tls=require if it only allows TLS (hostssl)"
        return cause, hint if tls_off else "add a rule for this client and user to pg_hba.conf"
    if code == "57014":
        hint = "unless the query waits for a lock, use a faster one, or a longer #attempt-timeout="
        return cause, hint
    is_cold_standby = "Hot standby mode is disabled" in error.fields.get("D", "")
    return cause, "set hot_standby=on" if is_cold_standby else ""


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
