"""Check the state of a server: does a primary take writes, and does a replica follow its primary?

The gate never writes to a server. From the reply to INFO, it concludes whether the server would
accept a write.
"""

from __future__ import annotations

import re

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.text import seconds

from . import cluster
from .client import Client, ServerError
from .info import Info


def check_primary(client: Client) -> str:
    """Check that the server takes writes, and return a description for the verdict.

    Raises NotReady, ServerError.
    """
    info = Info(client.text("INFO"))
    if info.role == "replica":
        seen = f"{client.peer} is a replica of {info.upstream}, not a primary"
        raise blocked(Cause.READ_ONLY, seen)
    if info.role != "primary":
        is_sentinel = info.role == "sentinel"
        hint = "add #sentinel=NAME to check the primary that it watches" if is_sentinel else ""
        raise blocked(Cause.NOT_READY, f"{client.peer} is a {info.role}, not a primary", hint)
    handover = info.text("master_failover_state")
    if handover not in ("", "no-failover"):
        raise blocked(Cause.READ_ONLY, f"{client.peer} is handing over to a replica ({handover})")
    # INFO contains this field only while a shutdown waits for replicas. Writes are paused until the
    # exit.
    if info.text("shutdown_in_milliseconds"):
        raise blocked(Cause.READ_ONLY, f"{client.peer} is shutting down, so it takes no writes")
    # Only Valkey reports other pauses, such as that of CLIENT PAUSE.
    if info.text("paused_actions") in ("write", "all"):
        reason = info.text("paused_reason") or "no reason given"
        raise blocked(Cause.READ_ONLY, f"{client.peer} has paused writes ({reason})")
    _check_memory(client, info)
    # INFO contains this number only if min-replicas-to-write is set.
    in_sync = info.number("min_slaves_good_slaves")
    if in_sync >= 0:
        _check_replicas(client, in_sync)
    if info.text("cluster_enabled") == "1":
        cluster.check(client, every_slot=False)
        cluster.check_own_slots(client)
    return f"takes writes ({info.version})"


def _check_memory(client: Client, info: Info) -> None:
    # Count the used memory as Redis does (getMaxmemoryState) before it refuses a write with OOM.
    limit = info.number("maxmemory")
    used = info.number("used_memory") - max(0, info.number("mem_not_counted_for_evict"))
    if 0 < limit < used and not info.can_evict():
        raise blocked(
            Cause.ALARM,
            f"{client.peer} rejects writes: its memory is full ({used} of {limit} bytes), "
            f"and its maxmemory-policy {info.text('maxmemory_policy')} evicts nothing",
            "raise maxmemory, or choose a maxmemory-policy that evicts keys",
        )


def _check_replicas(client: Client, in_sync: int) -> None:
    """Raise NotReady if fewer replicas are in sync than `min-replicas-to-write` requires.

    Raise ServerError if the user may not read this setting. If the server has no command CONFIG, no
    permission can help, so check only that at least one replica is in sync.
    """
    required = "1"
    if in_sync:
        try:
            reply = client.call("CONFIG", "GET", "min-replicas-to-write")
        except ServerError as error:
            if "unknown command" not in error.message.lower():
                raise
            reply = None
        required = reply[1] or "" if isinstance(reply, tuple) and len(reply) == 2 else ""
    known = re.fullmatch(r"[0-9]{1,8}", required)
    if not in_sync or (known and in_sync < int(required)):
        raise blocked(
            Cause.READ_ONLY,
            f"{client.peer} rejects writes: {in_sync} "
            f"{'replica is' if in_sync == 1 else 'replicas are'} in sync, "
            "fewer than min-replicas-to-write requires",
        )


def check_replica(client: Client, *, link: bool) -> str:
    """Check that the server follows a primary, and return a description for the verdict.

    With `link`, the server must be connected to its primary, and must have a complete copy of the
    primary's data. Raises NotReady, ServerError.
    """
    info = Info(client.text("INFO"))
    if info.role != "replica":
        raise blocked(Cause.NOT_READY, f"{client.peer} is a {info.role}, not a replica")
    if link and info.text("master_sync_in_progress") == "1":
        left = info.number("master_sync_left_bytes")
        rest = f" ({left} bytes left)" if left > 0 else ""
        raise blocked(Cause.STARTING, f"{client.peer} is copying the data of {info.upstream}{rest}")
    if link and info.text("master_link_status") != "up":
        down = info.number("master_link_down_since_seconds")
        since = f" (down for {seconds(down)})" if down >= 0 else ""
        seen = f"{client.peer} has no link to its primary {info.upstream}{since}"
        raise blocked(Cause.REPLICA_LAG, seen)
    up = " with its link up" if link else ""
    return f"is a replica of {info.upstream}{up} ({info.version})"


def why_outdated(client: Client) -> str:
    """Return why the server's data may be outdated, as the end of a sentence, or an empty text."""
    try:
        info = Info(client.text("INFO"))
    except ServerError:
        # Many users may not run INFO. For them, `not(...)` would otherwise never be ready.
        return ""
    except NotReady:
        return ", but did not report its role"
    if info.role == "replica" and info.text("master_link_status") != "up":
        return f", but has no link to its primary {info.upstream}"
    return ""
