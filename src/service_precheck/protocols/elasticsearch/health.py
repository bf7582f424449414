"""Check whether the state and the health of a cluster meet the target's options.

The checks return a part of the ready verdict, which may be empty. They raise NotReady, and those
that send a request also raise ServerError.
"""

from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import counted
from service_precheck.core.verdict import Verdict
from service_precheck.targets.target import Target

from .client import MAX_STATE_BYTES, Client, Json, ServerError, count, nested, quoted, text
from .options import INDEX, NODES, STATUS, WRITABLE, is_pattern

# A cluster sets these two blocks on itself. The IDs come from the classes GatewayService and
# NoMasterBlockService.
NOT_RECOVERED, NO_MASTER = "1", "2"
# A node sets this block on its indexes when its disk is nearly full. See IndexMetadata.
DISK_FULL = "12"
WRITE_BLOCKS = ("metadata", "read_only", "read_only_allow_delete", "write")
_FREE_DISK = "free disk space: the server sets this block when a disk is nearly full"


def check_state(target: Target, state: Json, name: str, peer: str) -> str:
    """Check that the cluster has a master, and that the index `name`, if any, is open."""
    blocks = nested(state, "blocks", "global")
    if NO_MASTER in blocks:
        raise blocked(Cause.NO_LEADER, f"{peer} has no master")
    if NOT_RECOVERED in blocks:
        raise blocked(Cause.STARTING, f"{peer} is still recovering the state of the cluster")
    indexes = nested(state, "metadata", "indices")
    if name and not indexes:
        raise blocked(Cause.MISSING_OBJECT, f"{peer} has no index {name}")
    closed = [index for index in indexes if nested(indexes, index).get("state") == "close"]
    if not closed:
        return ""
    shown = printable(closed[0], 80)
    # A search with a pattern skips closed indexes.
    if target[WRITABLE] or not is_pattern(name) or len(closed) == len(indexes):
        hint = f"open it with `POST /{shown}/_open`"
        raise blocked(Cause.NOT_READY, f"{peer}: index {shown} is closed", hint)
    if len(closed) == 1:
        return f"index {shown} is closed"
    return f"index {shown} and {len(closed) - 1} more are closed"


def write_indexes(target: Target, client: Client, name: str, state: Json) -> list[str]:
    """Return the indexes that receive the writes to `name`, or all of its indexes if unknown.

    See "Aliases" and "Data streams" in the Elasticsearch Guide.
    """
    indexes = nested(state, "metadata", "indices")
    if not name or name in indexes or is_pattern(name):
        return list(indexes)
    if not target[WRITABLE]:
        # A note is not worth another request, which needs another permission.
        return list(indexes) if len(indexes) == 1 else []
    if newest := _newest_of_stream(name, indexes):
        return newest
    # The state of the cluster does not show which index is the write index. Elasticsearch 9 rejects
    # `?local=` in this request.
    reply = client.get(f"/{quoted(name)}/_alias", MAX_STATE_BYTES)
    marks = {
        member: nested(reply, member, "aliases", name).get("is_write_index")
        for member in reply
        if name in nested(reply, member, "aliases")
    }
    if not marks:
        return list(indexes)
    for member, mark in marks.items():
        # An alias with only one index needs no mark. An alias of data streams always needs one.
        if member in indexes and (mark is True or (mark is None and len(marks) == 1)):
            return [member]
        if mark is True:
            return _newest_of_stream(member, indexes) or list(indexes)
    seen = f"{client.peer}: alias {printable(name, 80)} has no write index"
    raise blocked(Cause.READ_ONLY, seen, "set `is_write_index` to true for one index of the alias")


def _newest_of_stream(name: str, indexes: Json) -> list[str]:
    """Return a list with the newest index of the data stream `name`, if this stream exists.

    The server names these indexes `.ds-NAME-GENERATION` or `.ds-NAME-YYYY.MM.DD-GENERATION`.
    """
    generations = []
    for index in indexes:
        start, _, generation = index.removeprefix(".ds-").rpartition("-")
        stream, _, date = start.rpartition("-")
        if index.startswith(".ds-") and name in (start, stream if date.count(".") == 2 else ""):
            generations.append((len(generation), generation, index))
    return [max(generations)[-1]] if generations else []


def check_writes(target: Target, state: Json, name: str, written: list[str], peer: str) -> str:
    """Look for blocks on the cluster, and on the indexes that receive the writes to `name`."""
    indexes = nested(state, "metadata", "indices")
    write_blocks = []
    hint = ""
    for index in written:
        for block, value in nested(indexes, index, "settings", "index", "blocks").items():
            if block in WRITE_BLOCKS and value in ("true", True):
                write_blocks.append(f"{index} has index.blocks.{block}")
                if block == "read_only_allow_delete":
                    hint = _FREE_DISK
    write_blocks += _blocks_of_cluster(state)
    seen = f"writes are blocked: {printable(', '.join(write_blocks), 200)}"
    if not target[WRITABLE]:
        return seen if write_blocks else ""
    if write_blocks:
        raise blocked(Cause.READ_ONLY, f"{peer}: {seen}", hint)
    if name:
        return f"no block prevents writes to {printable(name, 80)}"
    return "no cluster-wide block prevents writes"


def _blocks_of_cluster(state: Json) -> Iterator[str]:
    """Yield the description of each block that prevents all writes."""
    blocks = nested(state, "blocks", "global")
    for number in blocks:
        block = nested(blocks, number)
        levels = block.get("levels")
        if isinstance(levels, list) and "write" in levels:
            yield text(block, "description") or f"block {number}"


def check_write_blocks(client: Client) -> None:
    """Raise NotReady if the cluster is read-only, or has a full disk.

    No option has asked for this, so a refused request is no reason to wait.
    """
    fields = f"blocks.global,blocks.indices.*.{DISK_FULL}.retryable"
    try:
        state = client.get(f"/_cluster/state/blocks?filter_path={fields}", MAX_STATE_BYTES)
    except ServerError, NotReady:
        return
    if blocks := printable(", ".join(_blocks_of_cluster(state)), 200):
        raise blocked(Cause.READ_ONLY, f"{client.peer}: writes are blocked: {blocks}")
    indexes = nested(state, "blocks", "indices")
    if full := [index for index in indexes if DISK_FULL in nested(indexes, index)]:
        seen = f"{client.peer}: {printable(full[0], 80)} has index.blocks.read_only_allow_delete"
        raise NotReady(Verdict(Cause.ALARM, seen, _FREE_DISK, client_may_fix=True))


def check_health(target: Target, health: Json, peer: str) -> str:
    """Check the status, the shards and the nodes of a cluster."""
    indexes, min_nodes = target[INDEX], target[NODES] or 0
    status = health.get("status")
    if status not in ("green", "yellow", "red"):
        hint = "check the port: this may be another service"
        raise blocked(Cause.PROTOCOL, f"{peer} returned no cluster status", hint)
    status = printable(status)
    subject = f"cluster {printable(text(health, 'cluster_name'), 60)}"
    if len(indexes) == 1:
        subject = f"index {indexes[0]}"
    elif indexes:
        subject = f"each of {', '.join(indexes)}"
    active, starting, unassigned = (
        count(health, f"{name}_shards", peer) for name in ("active", "initializing", "unassigned")
    )
    shards = active + starting + unassigned
    nodes = count(health, "number_of_nodes", peer)
    if indexes and health.get("timed_out") is True and not shards:
        raise blocked(Cause.MISSING_OBJECT, f"{peer}: {subject} does not exist")
    size = f"{active} of {shards} shards active, {counted(nodes, 'node')}"
    seen = f"{peer}: {subject} is {status} ({size})"
    if status == "red" or (status == "yellow" and target[STATUS] == "green"):
        required = "green" if target[STATUS] == "green" else "yellow or green"
        seen = f"{seen}; {required} is required"
        if starting:
            raise blocked(Cause.STARTING, seen)
        hint = "`GET /_cluster/allocation/explain` shows why a shard is unassigned"
        if status == "yellow":
            hint = "add a node for the replicas, or use #status=yellow, which ignores replicas"
        elif not indexes:
            hint += "; if it belongs to another application, name your own index with #index=NAME"
        raise blocked(Cause.NOT_READY, seen, hint)
    if nodes < min_nodes:
        verb = "is" if min_nodes == 1 else "are"
        raise blocked(Cause.TOO_FEW, f"{seen}; {counted(min_nodes, 'node')} {verb} required")
    return seen


def check_primaries(client: Client, health_path: str, seen: str) -> None:
    """Check that all primary shards of the indexes in `health_path` are active.

    A server reports yellow, not red, while it creates a primary shard or restores it.
    """
    counts = "level=indices&filter_path=status,active_primary_shards,indices.*.number_of_shards"
    reply = client.get(f"{health_path}&{counts}", MAX_STATE_BYTES)
    indexes = nested(reply, "indices")
    total = sum(count(nested(indexes, index), "number_of_shards", client.peer) for index in indexes)
    active = count(reply, "active_primary_shards", client.peer)
    # The reply has no indexes if somebody has just deleted them.
    if active < total or not total:
        seen = f"{seen}; {active} of {total} primary shards are active"
        raise blocked(Cause.STARTING, seen, "if this lasts, `GET /_cat/shards` shows each shard")


def check_restores(client: Client, seen: str) -> None:
    """Check that the cluster is not restoring a snapshot.

    Counting the primary shards of a whole cluster would need a long reply. Besides, a busy cluster
    may always be creating an index.
    """
    reply = client.get("/_cluster/state/customs?local=true&filter_path=restore.snapshots.state")
    if nested(reply, "restore").get("snapshots"):
        hint = "add #index=NAME for each index that you need; the gate then ignores all others"
        raise blocked(Cause.STARTING, f"{seen}; it is restoring a snapshot", hint)
