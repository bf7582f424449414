"""Facts about MySQL and MariaDB, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.bed.facts import Facts, Lie, load

_LOADS = load(
    "net.digests",
    "targets.credentials",
    *(f"protocols.mysql.{part}" for part in ("client", "login", "options", "state")),
    builtin=("_sha1",),
)
_READ_ONLY = Lie(b"\x09read_only\x03OFF", b"\x09read_only\x03YES", "read-only")
FACTS = Facts(
    tested=("MariaDB 10.11", "MySQL 9.7"),
    loads={
        "mysql": _LOADS | load("net.sql"),
        "mysql-replica": _LOADS,
        "mysql-sha2": _LOADS | load("protocols.mysql.rsa", builtin=("_sha2",)),
        "mysql-tls": _LOADS | load("net.sql", "protocols.mysql.tls"),
    },
    lies={
        "mysql": (_READ_ONLY,),
        "mysql-replica": (Lie(b"\x03Yes\x03Yes", b"\x03Yes\x03Not", "not-ready"),),
        "mysql-sha2": (_READ_ONLY,),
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
