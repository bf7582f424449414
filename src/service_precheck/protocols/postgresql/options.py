"""The options of a `postgresql:` target, and the checks that concern several of them at once.

See "Connection URIs" under "Database Connection Control Functions" in PostgreSQL's documentation.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

from service_precheck.core.text import percent_decoded
from service_precheck.targets.aws import AWS_IAM, AWS_REGION
from service_precheck.targets.security import (
    LOGIN_OPTIONS,
    ON_AUTH_REFUSED,
    STARTTLS,
    TLS_OPTIONS,
    check_login,
    check_needs_login,
    wants_tls,
)
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import DURATION, PATH, TEXT, Kind, Wrong, choice

_READING = ("select", "with", "values", "table", "show", "(")


def _read_query(text: str) -> str:
    # Even in a read-only transaction, COPY can run programs, and CALL and DO can run anything.
    if not text.lower().lstrip().startswith(_READING):
        allowed = "SELECT, WITH, VALUES, TABLE or SHOW"
        raise Wrong(f"{text!r} is not a query that reads; start it with {allowed}")
    return text


OPTIONS = (
    Option(
        "role",
        choice("primary", "replica"),
        "primary: the server takes writes; replica: it is a standby that serves reads",
    ),
    Option(
        "max-lag", DURATION, "how far a standby may be behind its primary; a primary always passes"
    ),
    Option(
        "table",
        TEXT,
        "a table or view that must exist and that the user may read: NAME or SCHEMA.NAME",
    ),
    Option(
        "query",
        Kind("SQL", _read_query),
        "a query that must return a row; a single NULL, false or 0 does not count",
    ),
    Option("options", TEXT, "settings for the session, as in libpq: -c role=reader"),
    *LOGIN_OPTIONS,
    AWS_IAM,
    AWS_REGION,
    ON_AUTH_REFUSED,
    Option(
        "unix-socket",
        PATH,
        "a Unix socket to connect to instead of the host, or the directory that contains it",
    ),
    STARTTLS,
    *TLS_OPTIONS,
)
NEED_LOGIN = ("aws-iam", "role", "max-lag", "table", "query")


@dataclass(frozen=True)
class Spec:
    """The requirements of a `postgresql:` target.

    `user` is empty if the target does not name one. `max_lag` is in seconds. `tls` is the value of
    `#tls=`. `session` contains further parameters for the start of the session.
    """

    user: str
    database: str
    role: str
    max_lag: float | None
    table: str
    query: str
    session: dict[str, str]
    socket: str
    tls: str

    @classmethod
    def from_target(cls, target: Target) -> Self:
        """Return the requirements of a target."""
        user = target.login_user
        return cls(
            user=user,
            # As in libpq, the default is the database with the user's name.
            database=percent_decoded(target.path.removeprefix("/")) or user,
            role=target.text("role"),
            max_lag=target.number("max-lag"),
            table=target.text("table"),
            query=target.text("query"),
            session={"options": target.text("options")} if target.text("options") else {},
            socket=_socket(target),
            tls=_tls(target),
        )


def _socket(target: Target) -> str:
    """Return the path of the Unix socket.

    If the target names only the directory of the socket, add the name of the socket, which contains
    the port.
    """
    path = target.text("unix-socket")
    if not path or ".s.PGSQL." in path:
        return path
    return f"{path.rstrip('/')}/.s.PGSQL.{target.port}"


def _tls(target: Target) -> str:
    if target.text("unix-socket"):
        # PostgreSQL does not offer TLS on Unix sockets.
        return "off"
    return "require" if wants_tls(target) else target.text("tls")


def check(target: Target) -> tuple[str, ...]:
    """Return the mistakes in a target. The parser has already checked the value of each option."""
    spec = Spec.from_target(target)
    path = "a database" if target.path not in ("", "/") else ""
    mistakes = [
        *check_login(target, user_alone=True),
        *check_needs_login(target, NEED_LOGIN, path),
    ]
    if spec.role == "primary" and spec.max_lag is not None:
        mistakes.append("#max-lag= does not work with #role=primary; use #role=replica")
    if spec.socket and wants_tls(target):
        mistakes.append("PostgreSQL does not offer TLS on Unix sockets; remove the TLS options")
    has_nul = "\0" in spec.query + target.text("options")
    if has_nul or not (spec.database + spec.table).isprintable():
        mistakes.append("the database or an option contains a control character; remove it")
    return tuple(mistakes)
