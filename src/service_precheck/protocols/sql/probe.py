"""Any SQL database: does its driver log in, and does the dialect's ping succeed?"""

import os
import re
import sys
from collections.abc import Iterator, Mapping
from urllib.parse import unquote_plus

from service_precheck.catalogue.lookup import default_port
from service_precheck.connections import dialects
from service_precheck.connections.connection import Connection
from service_precheck.connections.demands import Tls
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, blocked, invalid
from service_precheck.core.secret_names import password_start
from service_precheck.core.secrets import Password, keep_secret, printable, redacted
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect
from service_precheck.net.roots import system_roots
from service_precheck.system import isolated
from service_precheck.system.extras import SQL, Images, Requirement, dialect_remedy
from service_precheck.targets.masking import secrets_in
from service_precheck.targets.option import Option
from service_precheck.targets.options import credentials, security
from service_precheck.targets.options.schema import TABLE
from service_precheck.targets.target import NOBODY, Form, Scheme, Target
from service_precheck.targets.values import LINE, ValueKind

# Other packages' dialects often use one of these without installing it.
_SHARED_DRIVERS = ("asyncpg", "fdb", "psycopg", "psycopg2", "pymysql", "pyodbc", "turbodbc")
_LOGIN_PARAMETER = re.compile("password|pwd|token|key", re.IGNORECASE)
# Oracle's random ID would make each attempt look like news. The rest is from pymssql.
_NOISE = re.compile(r" \(CONNECTION_ID=\S*\)|DB-Lib error message (20018(?s:.*)|.*:\n)")
_QUOTED = re.compile(
    r"""'[^']*'|"[^"]*"|`[^`]*`|\[(?>(]]|[^];]){0,128})]|--[^\r\n]*|/\*((?!/\*)[\s\S])*?\*/"""
)
# A rollback is not enough: DDL may commit, and SQL Server needs no ; between statements. It needs
# no space after a number either. Databases disagree about where a nested comment ends.
_WRITING = re.compile(
    r";|/\*|(?<![\w$.@])([$.]{0,2}\d[\w.]*?)?(alter|backup|begin|commit|create|dbcc|delete|deny"
    r"|drop|exec|execute|grant|insert|into|kill|merge|restore|revoke|rollback|shutdown"
    r"|truncate(?!\s*\()|update)\b"
)


def _read_query(text: str) -> str:
    """Return a query that only reads. Strings, quoted names and comments may have any words."""
    text = text.strip().strip(";")
    code = _QUOTED.sub(" ", text).lower().rstrip().removesuffix(";")
    if not re.match(r"[\s(]*(select|show|values|with)\b", code) or _WRITING.search(code):
        raise invalid(
            "the query may modify data", "use a single SELECT, and quote names that are keywords"
        )
    return text


def _driver(target: Target) -> str:
    """Return `DIALECT+DRIVER`. Unlike SQLAlchemy, prefer the drivers that need no C library."""
    is_odbc = any(name.lower() in ("driver", "odbc_connect") for name, _ in target.parameters)
    defaults = {"mssql": f"mssql+{'pyodbc' if is_odbc else 'pymssql'}", "oracle": "oracle+oracledb"}
    defaults |= {name: f"{name}+psycopg2" for name in ("cockroachdb", "redshift")}
    return defaults.get(target.scheme.name, target.scheme.name)


def _has_nothing_to_check(target: Target) -> bool:
    """Return True for SQLite without options. The application creates a file that is missing."""
    return target.scheme.name == "sqlite" and not target.looks_inside


def _follow(target: Target, connection: Connection) -> Target:
    """Return a target that checks the certificate if a URL of SQL Server demands it."""
    if connection.demands.tls is Tls.VERIFIED:
        return target.with_default(security.CA, connection.demands.ca or "system")
    return target


def _notes(target: Target) -> tuple[str, ...]:
    if _has_nothing_to_check(target):
        return ("the gate does not open the SQLite file; to check it, add #table=NAME",)
    return ()


def _requires(target: Target) -> tuple[Requirement, ...]:
    if _has_nothing_to_check(target):
        return ()
    driver = _driver(target).partition("+")[2]
    package = dialects.KNOWN.get(_driver(target))
    if package is None and driver in _SHARED_DRIVERS:
        package = Requirement(driver, driver, Images.NONE)
    return (SQL, package) if package and package != SQL else (SQL,)


def _check(target: Target) -> Iterator[InvalidInput]:
    if _has_nothing_to_check(target):
        return
    dialect = target.scheme.name.partition("+")[0]
    names = {name.lower() for name, _ in target.parameters}
    if dialect in ("sqlite", "duckdb") and (target.path == "/" or ":memory:" in target.path):
        advice = f"write {dialect}:///FILE or {dialect}:////FOLDER/FILE"
        yield InvalidInput("the URL names no file", advice)
    elif dialect in ("mssql", "oracle") and not (target.host or target.query):
        yield InvalidInput("the host is missing", f"write {dialect}://USER@HOST:PORT/DATABASE")
    elif "extra_params" in names:
        # Only Django's backend unpacks it, and it often contains the settings for TLS.
        advice = "write each of its settings as a parameter of the URL"
        yield InvalidInput("the gate does not support ?extra_params=", advice)
    elif target[security.CA] and _driver(target) != "mssql+pymssql":
        yield InvalidInput("#ca= is only for pymssql", "use the driver's own parameters for TLS")
    elif names & {"encrypt", "trustservercertificate"} and _driver(target) == "mssql+pymssql":
        advice = "start with sqlserver://HOST:PORT/ instead"
        yield InvalidInput("pymssql does not support these TLS parameters", advice)
    else:
        yield from security.check_credentials(target, user_alone=True, password_alone=True)


def _port(target: Target) -> int | None:
    """Return the server's port, or None if only the driver can find the server."""
    names = dict(target.parameters).keys()
    if not target.host or "\\" in target.host or names & {"host", "port", "https_proxy"}:
        return None
    # Without a database, the host may be an alias of Oracle or a data source of ODBC.
    is_host = target.path != "/" or "service_name" in names or "pymssql" in _driver(target)
    dialect = target.scheme.name.partition("+")[0]
    # Other dialects may borrow a driver with another default port, as CockroachDB's does.
    if not target.port and is_host and dialect in dialects.KNOWN:
        return default_port(dialect)
    return target.port


def _url(target: Target) -> str:
    """Return the URL for SQLAlchemy, with the current password."""
    for parameter in filter(password_start, map(unquote_plus, target.query.split("&"))):
        for secret in secrets_in(parameter):
            keep_secret(secret)
    if target.scheme.name.startswith("oracle") and "dsn" in dict(target.parameters):
        # SQLAlchemy would prefer the host, and so drop the TLS settings in the DSN.
        target = target.replace(host="", port=None, path="/")
    return target.replace(
        scheme=target.scheme._replace(name=_driver(target)),
        user=target.login_user,
        password=Password(credentials.password(target)),
        path="" if target.path == "/" else target.path,
        given=(),
    ).spelled()


def _system_paths() -> dict[str, str]:
    """Return the variables with which a driver's libraries find the files of this system."""
    roots = system_roots()
    paths = {
        "SSL_CERT_FILE": roots.file,
        "SSL_CERT_DIR": roots.folder,
        # `/precheck` has its own modules for iconv(3), which pymssql needs.
        "GCONV_PATH": f"{sys.base_prefix}/lib/gconv",
    }
    return {name: path for name, path in paths.items() if os.path.exists(path)}


def _run_driver(request: Mapping[str, object], attempt: Attempt) -> tuple[Cause | None, str, bool]:
    """Return the result of `worker.run`. Raises NotReady."""
    function = f"{__package__}.worker:run"
    try:
        cause, message, inconclusive = isolated.call(
            function, request, attempt.deadline, attempt.is_abandoned, _system_paths()
        )
    except TimeoutError:
        seen = f"the driver did not finish in {attempt.limit()}"
        hint = "check the port; for a slow server or CPU, raise #attempt-timeout"
        raise blocked(Cause.NO_REPLY, seen, hint) from None
    except ChildProcessError as error:
        hint = "check the memory limit, and that SQLAlchemy 2 and the driver work"
        raise blocked(Cause.NOT_READY, f"the driver's {error}", hint) from None
    return Cause(cause) if cause else None, message, inconclusive


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the driver logs in, and the ping, the tables and the query succeed."""
    if _has_nothing_to_check(target):
        return ready("SQLite has no server to wait for")
    tables, query = target[TABLE], target[QUERY]
    request = {"url": _url(target), "ca": target[security.CA], "tables": tables, "query": query}
    if port := _port(target):
        # This finds the exact cause, and needs no driver while the server is down.
        connect(target.host, port, attempt).close()
    cause, message, inconclusive = _run_driver(request, attempt)
    if cause is None:
        proofs = [f"{target.where() or 'the database'} answers the driver's ping"]
        proofs += (f"has the table {table}" for table in tables)
        return ready(", ".join([*proofs, "returns a row for the query"] if query else proofs))
    return _failure(target, cause, message).replace(inconclusive=inconclusive)


def _failure(target: Target, cause: Cause, message: str) -> Verdict:
    """Return the verdict for a driver's error, with a masked message."""
    seen = printable(" ".join(_NOISE.sub("", redacted(message)).split()))
    # Without a user, pymssql tries Kerberos, and reports only that the connection has failed.
    may_need_login = cause == Cause.NOT_READY and _port(target) and "pymssql" in _driver(target)
    has_login = target.has_password() or _LOGIN_PARAMETER.search(target.query)
    if (cause == Cause.AUTH_REFUSED or may_need_login) and not has_login:
        return Verdict(Cause.AUTH_REQUIRED, seen, f"add {security.LOGIN}", urgent=True)
    if cause == Cause.LOCAL:
        return Verdict(cause, seen, dialect_remedy(), final=True)
    hint = "the certificate may be untrusted or have another name; give its CA with #ca=PATH"
    return Verdict(cause, seen, hint if cause == Cause.NOT_READY and target[security.CA] else "")


QUERY = Option(
    "query",
    ValueKind("SQL", _read_query),
    "a query that must return a row; a single NULL, false or 0 does not count",
    "",
)
# Each dialect gets a copy with its own name.
SCHEME = Scheme(
    "mssql",
    Form.URL,
    probe,
    proves="the driver logs in, and the dialect's ping and the checks in the options succeed",
    not_proves="that the database takes writes",
    example="mssql://app@db.shop.svc/orders#password-file=/run/secrets/db",
    cost="two connections and one login",
    options=(
        *security.CREDENTIAL_OPTIONS,
        security.ON_AUTH_REFUSED,
        TABLE.replace(meaning="a table or view that the user can read: [SCHEMA.]NAME"),
        QUERY,
        security.CA.replace(
            kind=LINE,
            meaning="for pymssql: require TLS, and trust this CA file, or `system`",
            check=None,
        ),
    ),
    gone=(*NOBODY, Cause.MISSING_OBJECT),
    objects=(TABLE, QUERY),
    query=("charset", "driver", "encryption", "service_name"),
    port=0,
    databases=True,
    token_as_user=False,
    attempt_timeout=10.0,
    check=_check,
    follow=_follow,
    notes=_notes,
    requires=_requires,
)
