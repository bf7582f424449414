"""Facts about MySQL and MariaDB, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.bed.facts import Facts, Lie, load

_LOADS = load(
    "net.digests",
    "targets.credentials",
    *(f"protocols.mysql.{part}" for part in ("client", "login", "options", "state")),
    builtin=("_sha1",),
)
FACTS = Facts(
    tested=("MariaDB 10.11", "MySQL 9.7"),
    loads={
        "mysql": _LOADS | load("net.sql"),
        "mysql-replica": _LOADS,
        "mysql-sha2": _LOADS | load("protocols.mysql.rsa", builtin=("_sha2",)),
        "mysql-tls": _LOADS | load("net.sql", "protocols.mysql.tls"),
    },
    lies={
        "mysql": (Lie(b"\x010\x010\x010", b"\x011\x010\x010", "read-only"),),
        "mysql-replica": (Lie(b"\x03Yes\x03Yes", b"\x03Yes\x03Not", "not-ready"),),
        "mysql-sha2": (Lie(b"\x010\x010\x010\x010", b"\x011\x010\x010\x010", "read-only"),),
    },
    needs_login=(
        "#role=primary",
        "#max-lag=3s",
        "#table=a.b",
        "#query=SELECT 1",
        "#galera",
        "/shop",
    ),
    path="a database",
    user_alone=True,
    uses_path=True,
)
