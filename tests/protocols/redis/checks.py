"""What the driver and the documentation say about a real server."""

import re
from collections.abc import Callable
from pathlib import Path

import pytest
import redis

from harness.protocols.redis.server import Redis, Valkey

PAGE = Path(__file__).parents[3] / "docs" / "services" / "databases.md"
BOTH = pytest.mark.parametrize("make", [Redis, Valkey])


def works(call: Callable[[], object]) -> bool:
    """Return True if this call of the driver succeeds."""
    try:
        return bool(call())
    except redis.RedisError:
        return False


def writes(client: redis.Redis) -> bool:
    """Return True if the driver can write."""
    return works(lambda: client.set("oracle", "was here"))


def rights(*options: str) -> list[str]:
    """Return the ACL rules that the documentation lists for these options."""
    rows = dict(re.findall(r"^- (.+): `(\+.+)`$", PAGE.read_text(), re.MULTILINE))
    return [rule for option in options for rule in rows[option].split()]
