"""Check the state of a primary, a replica, a cluster or a sentinel.

The gate never writes to a server. From the reply to INFO, it concludes whether the server would
accept a write. See the Redis cluster specification, and "High availability with Redis Sentinel".

The checks return a description for the verdict. They raise NotReady and ServerError.
"""

import re

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked, port_only
from service_precheck.core.secrets import printable
from service_precheck.core.text import seconds
from service_precheck.core.verdict import Verdict
from service_precheck.net.addresses import host_port, is_address, is_name, read_port

from .client import Client, Info, ServerError

SLOTS = 16_384


def check_primary(client: Client) -> str:
    """Check that the server takes writes."""
    info = Info(client.text("INFO"))
    if info.role == "replica":
        seen = f"{client.peer} is a replica of {info.upstream}, not a primary"
        raise blocked(Cause.READ_ONLY, seen)
    if info.role != "primary":
        is_sentinel = info.role == "sentinel"
        hint = "add #sentinel=NAME to check the primary that it watches" if is_sentinel else ""
        raise blocked(Cause.NOT_READY, f"{client.peer} is a {info.role}, not a primary", hint)
    _check_writes(client, info)
    if info.text("cluster_enabled") == "1":
        check_cluster(client, every_slot=False)
        _check_own_slots(client)
    return f"takes writes ({info.version})"


def _check_writes(client: Client, info: Info) -> None:
    """Raise NotReady if a server rejects writes for another reason than its role."""
    handover = info.text("master_failover_state")
    if handover not in ("", "no-failover"):
        raise blocked(Cause.READ_ONLY, f"{client.peer} is handing over to a replica ({handover})")
    # INFO contains this field only while a shutdown waits for replicas, and pauses writes.
    if info.text("shutdown_in_milliseconds"):
        raise blocked(Cause.READ_ONLY, f"{client.peer} is shutting down, so it takes no writes")
    # Only Valkey reports other pauses, such as that of CLIENT PAUSE.
    if info.text("paused_actions") in ("write", "all"):
        reason = info.text("paused_reason") or "no reason given"
        raise blocked(Cause.READ_ONLY, f"{client.peer} has paused writes ({reason})")
    # INFO contains this number only if min-replicas-to-write is set.
    in_sync = info.number("min_slaves_good_slaves")
    if in_sync >= 0:
        _check_replicas(client, in_sync)
    _check_memory(client, info)


def _check_memory(client: Client, info: Info) -> None:
    # Count the used memory as Redis does (getMaxmemoryState) before it refuses a write with OOM.
    limit = info.number("maxmemory")
    used = info.number("used_memory") - max(0, info.number("mem_not_counted_for_evict"))
    if 0 < limit < used and not info.can_evict():
        seen = (
            f"{client.peer} rejects writes: its memory is full ({used} of {limit} bytes), "
            f"and its maxmemory-policy {info.text('maxmemory_policy')} evicts nothing"
        )
        hint = "raise maxmemory, or choose a maxmemory-policy that evicts keys"
        raise NotReady(Verdict(Cause.ALARM, seen, hint, client_may_fix=True))


def _check_replicas(client: Client, in_sync: int) -> None:
    """Check that as many replicas are in sync as `min-replicas-to-write` requires.

    If the server has no command CONFIG, no permission can help, so one replica is enough.
    """
    required = 1
    try:
        match in_sync and client.call("CONFIG", "GET", "min-replicas-to-write"):
            case (_, str(digits)) if re.fullmatch(r"[0-9]{1,8}", digits):
                required = int(digits)
    except ServerError as error:
        if "unknown command" not in error.message.lower():
            raise
    if in_sync < required:
        replicas = f"{in_sync} {'replica is' if in_sync == 1 else 'replicas are'} in sync"
        seen = (
            f"{client.peer} rejects writes: {replicas}, fewer than min-replicas-to-write requires"
        )
        raise blocked(Cause.READ_ONLY, seen)


def check_replica(client: Client, *, link: bool) -> str:
    """Check that the server follows a primary. With `link`, it must be connected and in sync."""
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
    if info.text("master_link_status") != "up" and _has_never_synchronised(info):
        raise blocked(Cause.STARTING, f"{client.peer} has never had the data of {info.upstream}")
    up = " with its link up" if link else ""
    return f"is a replica of {info.upstream}{up} ({info.version})"


def _has_never_synchronised(info: Info) -> bool:
    """Return True for a replica without a link since its start, and without a saved offset."""
    has_had_link = info.number("master_link_down_since_seconds") >= 0
    return not has_had_link and info.number("slave_repl_offset") in (0, 1)


def check_sentinel(client: Client) -> str:
    """Check that a sentinel answers. It has no data to load, so a demand for a login is enough."""
    try:
        info = Info(client.text("INFO"))
    except ServerError as error:
        if error.code not in ("NOAUTH", "NOPERM"):
            raise
        return "requires authentication, so its role was not checked"
    if info.role != "sentinel":
        raise blocked(Cause.NOT_READY, f"{client.peer} is a {info.role}, not a sentinel")
    return "is a sentinel"


def check_cluster(client: Client, *, every_slot: bool) -> str:
    """Check that the node's cluster works. With `every_slot`, it must also serve every slot."""
    try:
        info = Info(client.text("CLUSTER", "INFO"))
    except ServerError as error:
        if "cluster support disabled" not in error.message:
            raise
        seen = f"{client.peer} is not part of a cluster: {printable(error.message, 100)}"
        hint = (
            "set 'cluster-enabled yes' on the server, or remove #cluster to accept a single server"
        )
        raise NotReady(Verdict(Cause.FAILED, seen, hint, final=True)) from error
    _check_cluster_state(client, info, every_slot=every_slot)
    return f"is in a cluster that serves all {SLOTS} slots"


def check_reported_state(client: Client, *, expects_writes: bool) -> list[str]:
    """Raise NotReady if the server reports a state in which it fails, but still answers PING.

    No option has asked for this, so a refused question is no reason to wait. The connection may be
    closed afterwards.
    """
    try:
        # Dragonfly returns nothing for `INFO default`.
        info = _info_if_allowed(client) if expects_writes else _info_if_allowed(client, "cluster")
        # Outside a cluster, CLUSTER INFO would raise the server's error count.
        if info is None or info.text("cluster_enabled") == "1":
            # Any node will do, because clients follow its redirections.
            _check_cluster_state(client, Info(client.text("CLUSTER", "INFO")), every_slot=False)
        elif expects_writes and info.role == "primary":
            _check_writes(client, info)
            return ["takes writes"]
        elif expects_writes and _is_read_only_replica(info):
            seen = f"{client.peer} is a replica of {info.upstream}, not a primary"
            raise blocked(Cause.READ_ONLY, seen)
    except ServerError:
        # The server is not in a cluster, lacks a command, or does not let this user run it.
        return ["does not report whether it takes writes"] if expects_writes else []
    except NotReady as error:
        # twemproxy closes the connection after a command that it does not know.
        if error.verdict.cause != Cause.CLOSED_EARLY:
            raise
    return []


def _is_read_only_replica(info: Info) -> bool:
    # Older versions of Dragonfly omit this field, and their replicas never take writes.
    setting = info.text("slave_read_only")
    return setting == "1" or (info.role == "replica" and not setting)


def _info_if_allowed(client: Client, *sections: str) -> Info | None:
    try:
        return Info(client.text("INFO", *sections))
    except ServerError:
        # The common rule -@dangerous forbids INFO, but not CLUSTER INFO.
        return None


def _check_cluster_state(client: Client, info: Info, *, every_slot: bool) -> None:
    state, served = info.text("cluster_state"), max(0, info.number("cluster_slots_ok"))
    seen = f"{client.peer} reports cluster_state:{state}"
    if served < SLOTS and (every_slot or state != "ok"):
        assigned = max(0, info.number("cluster_slots_assigned"))
        slots = f"{served} of {SLOTS} slots served, {assigned} assigned"
        hint = f"if this is the Job that forms the cluster, {port_only('that the cluster works')}"
        verdict = Verdict(Cause.TOO_FEW, f"{seen} ({slots})", hint, urgent=not assigned)
        raise NotReady(verdict.replace(awaits_cluster=assigned < SLOTS))
    if state != "ok":
        raise blocked(Cause.NOT_READY, seen)


def _check_own_slots(client: Client) -> None:
    for line in client.text("CLUSTER", "NODES").splitlines():
        # The third field has the flags. Slots start at the ninth; those that move are in brackets.
        fields = line.split(None, 8)
        if len(fields) == 9 and "myself" in fields[2].split(",") and fields[8][0].isdecimal():
            return
    seen = f"{client.peer} owns no slots of its cluster, so it takes no writes"
    hint = (
        "assign slots to this node, or replace #role=primary with #cluster, "
        "which no longer checks that this node takes writes"
    )
    raise blocked(Cause.NOT_READY, seen, hint)


def redirection(client: Client, error: ServerError) -> tuple[str, int]:
    """Return the host and port in `MOVED 3999 10.0.0.7:6379`. An empty host means the same one."""
    host, _, digits = error.message.rpartition(" ")[2].rpartition(":")
    port = read_port(digits)
    if port is None or (host and not is_address(host) and not is_name(host)):
        raise client.unexpected(error.command[0], error.message)
    return host, port


def find_primary(client: Client, name: str) -> tuple[str, int]:
    """Return the host and port of the primary that a sentinel watches under this name."""
    # GET-MASTER-ADDR-BY-NAME returns only the address. MASTER also reports whether the primary is
    # down, so the gate does not need to wait for a connection that fails.
    reply = client.call("SENTINEL", "MASTER", name)
    fields = dict(zip(reply[::2], reply[1::2], strict=False)) if isinstance(reply, tuple) else {}
    host, port = fields.get("ip") or "", read_port(fields.get("port") or "")
    if port is None or not (is_address(host) or is_name(host)):
        raise client.unexpected("SENTINEL MASTER", reply)
    flags = fields.get("flags") or ""
    if {"s_down", "o_down"} & set(flags.split(",")):
        primary = f"{printable(host_port(host, port))}, the primary of {printable(name, 60)}"
        seen = f"{client.peer} reports that {primary}, is down (flags {printable(flags, 80)})"
        raise blocked(Cause.NO_LEADER, seen)
    try:
        client.call("SENTINEL", "CKQUORUM", name)
    except ServerError as error:
        # Clients do not need this command, so their users often lack it.
        if not error.forbids_command:
            raise
    return host, port


def why_outdated(client: Client) -> str:
    """Return why the server's data may be outdated, as the end of a sentence, or an empty text."""
    try:
        info = _info_if_allowed(client)
    except NotReady:
        return ", but did not report its role"
    # Many users may not run INFO. For them, `not(...)` would otherwise never be ready.
    if info and info.role == "replica" and info.text("master_link_status") != "up":
        return f", but has no link to its primary {info.upstream}"
    return ""
