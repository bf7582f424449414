"""Facts about ZooKeeper, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.bed.facts import Facts, Lie, load

FACTS = Facts(
    tested=("ZooKeeper 3.8", "ZooKeeper 3.9"),
    loads={
        "zookeeper": load(
            "targets.credentials",
            "targets.hosts",
            *(
                f"protocols.zookeeper.{part}"
                for part in ("client", "ensemble", "four_letter", "options")
            ),
        )
    },
    lies={"zookeeper": (Lie(b"Mode: standalone", b"Mode: follower\n\n", "not-ready"),)},
    uses_path=True,
)
