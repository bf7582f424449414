"""Ask whether an application could write, without writing and without touching its tables.

`auto` asks these questions without an option. Other products speak this protocol, too, and an
administrator may hide the catalogue. So only a clear answer counts, and an error is not one.
"""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.net.sql import Row

from .client import Client, ServerError

# A proxy that sends reads to a standby sends FOR UPDATE to the primary. Without a table, it locks
# nothing.
_IS_READ_ONLY = (
    "SELECT pg_catalog.pg_is_in_recovery(), pg_catalog.current_setting('transaction_read_only') "
    "FOR UPDATE"
)
_IS_SET_FOR_USER = (
    "SELECT source IN ('user', 'database user', 'client') FROM pg_catalog.pg_settings "
    "WHERE name = 'default_transaction_read_only'"
)
# Object identifiers below 16384 belong to the system. A member of another role may switch to it, as
# PostgREST does. In the database `postgres`, a client may only read statistics or create others.
_IS_USELESS = (
    "SELECT current_database() <> 'postgres' "
    "AND NOT has_database_privilege(current_database(), 'CREATE') "
    "AND NOT EXISTS (SELECT FROM pg_catalog.pg_class WHERE oid >= 16384) "
    "AND NOT EXISTS (SELECT FROM pg_catalog.pg_proc WHERE oid >= 16384) "
    "AND NOT EXISTS (SELECT FROM pg_catalog.pg_namespace "
    "WHERE has_schema_privilege(oid, 'CREATE') AND left(nspname, 3) <> 'pg_') "
    "AND NOT EXISTS (SELECT FROM pg_catalog.pg_auth_members "
    "JOIN pg_catalog.pg_roles r ON r.oid = member WHERE rolname = current_user)"
)
MAY_CREATE_DATABASE = (
    "SELECT rolcreatedb OR rolsuper FROM pg_catalog.pg_roles WHERE rolname = current_user"
)


def check_writable(server: Client, *, of_user: bool) -> bool:
    """Return True if the session takes writes, and False if that is unknown. Raises NotReady.

    Without `of_user`, the user's own setting does not count, because only the gate has this user.
    """
    match _answer(server, _IS_READ_ONLY):
        case [("t", _)]:
            raise blocked(Cause.READ_ONLY, f"{server.peer} is a standby, not the primary")
        case [(_, "on")] if of_user or _answer(server, _IS_SET_FOR_USER) == [("f",)]:
            seen = f"{server.peer} rejects writes: default_transaction_read_only is on"
            raise blocked(Cause.READ_ONLY, seen)
        case answer:
            return answer == [("f", "off")]


def check_usable(server: Client) -> None:
    """Raise NotReady if the database is empty, and the user may create nothing in it."""
    if _answer(server, _IS_USELESS) == [("t",)]:
        seen = f"{server.peer} has an empty database, in which the user may create nothing"
        hint = "run the migrations, or GRANT CREATE ON SCHEMA public to the user"
        raise blocked(Cause.MISSING_OBJECT, seen, hint)


def _answer(server: Client, question: str) -> list[Row]:
    try:
        return server.query(question)
    except ServerError as error:
        if error.fatal:
            raise
    except NotReady as error:
        # The server has answered `SELECT 1`, so it only rejects this question.
        if error.verdict.cause not in (Cause.CLOSED_EARLY, Cause.PROTOCOL):
            raise
    return []
