"""Facts about MySQL and MariaDB, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

_READ_ONLY = MutatedReply(b"\x09read_only\x03OFF", b"\x09read_only\x03YES", "read-only")
FACTS = Facts(
    mutated_replies={
        "mysql": (_READ_ONLY,),
        "mysql-migration": (MutatedReply(b"\x0242\x011", b"\x0242\x010", "migration-pending"),),
        "mysql-replica": (MutatedReply(b"\x03Yes\x03Yes", b"\x03Yes\x03Not", "not-ready"),),
        "mysql-sha2": (_READ_ONLY,),
    },
    needs_login=(
        "#role=primary",
        "#max-lag=3s",
        "#table=a.b",
        "#query=SELECT 1",
        "#column=a.b.c",
        "#galera",
    ),
    user_alone=True,
    uses_path=True,
)
