"""Facts about memcached, for the shared tests."""

from tests.helpers.facts import Facts, Lie

FACTS = Facts(
    tested=("memcached 1.6",),
    lies={"memcached": (Lie(b"END", b"SERVER_ERROR backend failure", "not-ready"),)},
)
