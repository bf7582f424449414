"""Run the driver once. Only a child process imports this module; see `system.isolated`."""

import asyncio
import os
import re
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

import sqlalchemy as sa

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.migrations.advice import expecting_migration
from service_precheck.net.failures import unproven
from service_precheck.net.sql import check_row
from service_precheck.system import memory_files

from .errors import explain

MAX_MESSAGE_CHARACTERS = 4096
_WRITING_PARAMETER = re.compile("(?i)auto_?commit|isolation_level|(auto_?)?create|conn_properties")


class Result(NamedTuple):
    """The fields of a verdict. The message may contain secrets."""

    cause: Cause | None
    message: str = ""
    inconclusive: bool = False


def run(url: str, ca: str, tables: list[str], query: str) -> Result:
    """Log in, and check the tables and the query."""
    # SQLAlchemy 2.0 does not decode this name.
    database = unquote(url.partition("://")[2].partition("?")[0].partition("/")[2])
    parsed = sa.make_url(url).set(database=database or None)
    result = _attempt(parsed, ca, tables, query)
    # SQL Server's drivers report a missing database as a refused login: pymssql/pymssql#804.
    is_unclear = (
        result.cause == Cause.AUTH_REFUSED and parsed.get_backend_name() == "mssql" and database
    )
    if is_unclear and _attempt(parsed.set(database="master"), ca, [], "").cause is None:
        message = f"the login works, but cannot open the database {database}"
        return Result(Cause.NO_SUCH_DATABASE, message)
    return result


def _attempt(url: sa.URL, ca: str, tables: list[str], query: str) -> Result:
    try:
        engine = _engine(url)
        # Older versions of pymssql ignore this parameter: pymssql/pymssql#924.
        needs_tls = engine.url.query.get("encryption") == "require" and sys.platform == "linux"
        if ca or (needs_tls and "FREETDSCONF" not in os.environ):
            _configure_freetds(ca)
        if engine.dialect.is_async:
            asyncio.run(_check_async(engine, tables, query))
        else:
            with engine.connect() as connection:
                _check(connection, tables, query)
    except NotReady as error:
        return Result(error.verdict.cause, error.verdict.seen, error.verdict.inconclusive)
    except (ImportError, sa.exc.NoSuchModuleError) as error:
        return Result(Cause.LOCAL, f"the driver does not load: {error}")
    except Exception as error:
        cause, message = explain(getattr(error, "orig", None) or error)
        # A query with a wrong name in it does not prove that its rows are gone.
        return Result(cause, message[:MAX_MESSAGE_CHARACTERS], inconclusive=True)
    return Result(None)


def _engine(url: sa.URL) -> sa.Engine:
    """Return an engine that neither creates a database nor commits on its own."""
    url = url.difference_update_query(list(filter(_WRITING_PARAMETER.match, url.query)))
    backend, arguments = url.get_backend_name(), {}
    has_server = url.host or url.query.keys() & {"host", "server", "dsn", "odbc_connect"}
    if url.database and url.database != ":memory:" and (backend == "duckdb" or not has_server):
        file = Path(url.database.removeprefix("file:" if "uri" in url.query else "")).resolve()
        if not file.exists():
            raise blocked(Cause.NO_SUCH_DATABASE, f"{file} does not exist")
        if backend == "sqlite":
            url = url.set(database=file.as_uri()).update_query_dict({"uri": "true", "mode": "ro"})
            if _is_closed_wal(file):
                # SQLite would leave two files of our user, which the application cannot write to.
                url = url.update_query_dict({"immutable": "1"})
        elif backend == "duckdb":
            arguments["read_only"] = True
    return sa.create_engine(url, poolclass=sa.NullPool, connect_args=arguments)


def _is_closed_wal(file: Path) -> bool:
    """Return True for an SQLite database with a write-ahead log, if nobody has it open."""
    if not file.is_file() or not os.access(file, os.R_OK):
        return False
    with file.open("rb") as content:
        # See "File format version numbers" in SQLite's documentation.
        uses_wal = content.read(19)[18:] == b"\2"
    return uses_wal and not os.path.exists(f"{file}-wal")


def _configure_freetds(ca: str) -> None:
    """Make pymssql require TLS. With `ca`, it also checks the certificate."""
    if sys.platform != "linux" or not os.path.isdir("/proc/self/fd"):
        raise blocked(Cause.UNSUPPORTED, "checking a certificate with pymssql needs Linux's /proc")
    # A container may have no writable folder.
    if (file := memory_files.create("freetds.conf")) is None:
        file, path = tempfile.mkstemp()
        os.unlink(path)
    os.pwrite(file, f"[global]\nencryption = require\nca file = {ca}\n".encode(), 0)
    os.environ["FREETDSCONF"] = f"/proc/self/fd/{file}"


async def _check_async(engine: sa.Engine, tables: list[str], query: str) -> None:
    from sqlalchemy.ext.asyncio import AsyncEngine  # noqa: PLC0415 needs greenlet

    async with AsyncEngine(engine).connect() as connection:
        await connection.run_sync(_check, tables, query)


@expecting_migration
def _check(connection: sa.Connection, tables: list[str], query: str) -> None:
    """Run the ping and the checks. SQLAlchemy rolls back when the connection closes."""
    assert connection.connection.dbapi_connection is not None
    if connection.dialect.do_ping(connection.connection.dbapi_connection) is False:
        raise blocked(Cause.NOT_READY, "the dialect's ping failed")
    if connection.engine.url.get_backend_name() == "sqlite":
        # The ping does not read the file.
        connection.exec_driver_sql("PRAGMA schema_version").close()
    for table in tables:
        _check_table(connection, table)
    if query:
        row = connection.exec_driver_sql(query, None, {"no_parameters": True}).first()
        check_row("the database", None if row is None else tuple(map(_as_text, row)))


def _check_table(connection: sa.Connection, table: str) -> None:
    schema, _, name = map(_identifier, table.rpartition("."))
    source = sa.table(name, schema=schema or None)
    try:
        connection.execute(sa.select(sa.text("*")).select_from(source).where(sa.text("1=0"))).all()
    except sa.exc.DBAPIError as error:
        connection.rollback()
        catalog = sa.inspect(connection)
        # A catalog may hide the tables that the user may not read.
        cause, _ = explain(error.orig or error)
        if cause == Cause.FORBIDDEN or catalog.has_table(name, source.schema):
            raise
        is_own = schema.lower() in ("", str(catalog.default_schema_name).lower())
        if connection.dialect.name == "oracle" and not is_own:
            # Oracle reports ORA-00942 in both cases.
            seen = f"the table {table} does not exist, or the user may not read it"
            raise unproven(Cause.MISSING_OBJECT, seen) from None
        raise blocked(Cause.MISSING_OBJECT, f"the table {table} does not exist") from None


def _identifier(text: str) -> str:
    """Keep the case of a name in quotes or brackets, such as Oracle's "flyway_schema_history"."""
    return sa.quoted_name(text[1:-1], True) if re.fullmatch(r'"[^"]+"|\[[^]]+]', text) else text


def _as_text(value: object) -> str | None:
    if isinstance(value, bytes):
        return value.decode("latin-1")
    # Python writes some zeros as 0E-8.
    return None if value is None else "0" if value == 0 else str(value)
