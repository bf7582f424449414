"""Facts about ZooKeeper, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.helpers.facts import Facts, Lie

FACTS = Facts(
    tested=("ZooKeeper 3.8", "ZooKeeper 3.9"),
    lies={"zookeeper": (Lie(b"Mode: standalone", b"Mode: follower\n\n", "not-ready"),)},
    uses_path=True,
)
