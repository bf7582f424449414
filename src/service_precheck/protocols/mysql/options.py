"""The options of a `mysql:` target, and the checks that concern several of them at once."""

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
from service_precheck.targets.values import DURATION, FLAG, PATH, TEXT, Kind, Wrong, choice

_READING = ("select", "show", "with", "table", "values", "(")


def _read_query(text: str) -> str:
    if not text.lower().lstrip().startswith(_READING):
        allowed = "SELECT, SHOW, WITH, TABLE or VALUES"
        raise Wrong(f"{text!r} is not a query that reads; start it with {allowed}")
    # Servers can write files even in a read-only transaction.
    into = text.lower().partition("into")[2]
    if "outfile" in into or "dumpfile" in into:
        raise Wrong(f"{text!r} writes a file on the server; remove the INTO clause")
    return text


OPTIONS = (
    *LOGIN_OPTIONS,
    AWS_IAM,
    AWS_REGION,
    ON_AUTH_REFUSED,
    Option(
        "role",
        choice("primary", "replica"),
        "primary: the server takes writes; replica: it replicates from another server",
    ),
    Option(
        "max-lag", DURATION, "how far a replica may be behind its source; implies #role=replica"
    ),
    Option(
        "table",
        TEXT,
        "a table that must exist and that the user may read: NAME or DATABASE.NAME",
        many=True,
    ),
    Option(
        "query",
        Kind("SQL", _read_query),
        "a query that must return a row; a single NULL, false or 0 does not count",
    ),
    Option("galera", FLAG, "the server must be a synced node of a working Galera cluster", False),
    Option("unix-socket", PATH, "a Unix socket to connect to instead of the host"),
    STARTTLS,
    *TLS_OPTIONS,
)
NEED_LOGIN = ("aws-iam", "role", "max-lag", "table", "query", "galera")


@dataclass(frozen=True)
class Spec:
    """The requirements of a `mysql:` target.

    `user` and `database` are empty if the target does not name them. `max_lag` is in seconds. `tls`
    is the value of `#tls=`, which is "off" by default on a Unix socket.
    """

    user: str
    database: str
    role: str
    max_lag: float | None
    tables: tuple[str, ...]
    query: str
    galera: bool
    socket: str
    tls: str

    @classmethod
    def from_target(cls, target: Target) -> Self:
        """Return the requirements of a target."""
        max_lag = target.number("max-lag")
        return cls(
            user=target.login_user,
            database=percent_decoded(target.path.removeprefix("/")),
            role=target.text("role") or ("" if max_lag is None else "replica"),
            max_lag=max_lag,
            tables=target.texts("table"),
            query=target.text("query"),
            galera=target.flag("galera"),
            socket=target.text("unix-socket"),
            tls=_tls(target),
        )


def _tls(target: Target) -> str:
    if wants_tls(target):
        return "require"
    if target.text("unix-socket") and not any(name == "tls" for name, _ in target.given):
        return "off"
    return target.text("tls")


def check(target: Target) -> tuple[str, ...]:
    """Return the mistakes in a target. The parser has already checked the value of each option."""
    spec = Spec.from_target(target)
    mistakes = [
        *check_login(target, user_alone=True),
        *check_needs_login(target, NEED_LOGIN, "a database" if spec.database else ""),
    ]
    if target.texts("alpn"):
        mistakes.append("MySQL does not support ALPN; remove #alpn=")
    if "\0" in spec.database:
        mistakes.append("the database contains a NUL character; remove %00")
    if "/" in spec.database:
        mistakes.append(
            f"the database {spec.database!r} contains a slash; write mysql://HOST/DATABASE"
        )
    if spec.role == "primary" and spec.max_lag is not None:
        mistakes.append("#max-lag= does not work with #role=primary; use #role=replica")
    if not spec.database:
        bare = [table for table in spec.tables if "." not in table]
        mistakes += [
            f"#table={table} needs a database; write #table=DATABASE.{table}" for table in bare
        ]
    return tuple(mistakes)
