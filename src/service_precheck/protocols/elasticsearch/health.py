"""Check whether the state and the health of a cluster meet the target's options."""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import printable

from .client import Json, count, nested, text
from .options import Spec, is_pattern

# A cluster sets these two blocks on itself. The IDs come from the classes GatewayService and
# NoMasterBlockService.
NOT_RECOVERED, NO_MASTER = "1", "2"
WRITE_BLOCKS = ("metadata", "read_only", "read_only_allow_delete", "write")


def check_state(spec: Spec, state: Json, name: str, peer: str) -> str:
    """Check that the cluster has a master, and that the index `name` exists and is open.

    Raises NotReady.

    If `name` is empty, check only the cluster. Return a note for the ready verdict, which may be
    empty.
    """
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
    if spec.writable or not is_pattern(name) or len(closed) == len(indexes):
        hint = f"open it with `POST /{shown}/_open`"
        raise blocked(Cause.NOT_READY, f"{peer}: index {shown} is closed", hint)
    if len(closed) == 1:
        return f"index {shown} is closed"
    return f"index {shown} and {len(closed) - 1} more are closed"


def note_reads(state: Json) -> str:
    """Return a note for the ready verdict if an index blocks reads, or else an empty text."""
    indexes = nested(state, "metadata", "indices")
    for index in indexes:
        if nested(indexes, index, "settings", "index", "blocks").get("read") in ("true", True):
            return f"reads are blocked: {printable(index, 80)} has index.blocks.read"
    return ""


def check_writes(spec: Spec, state: Json, name: str, written: list[str], peer: str) -> str:
    """Look for blocks on the cluster, and on the indexes that receive the writes to `name`.

    Return a note for the ready verdict, which may be empty. Raises NotReady if the target requires
    writes.
    """
    blocks, indexes = nested(state, "blocks", "global"), nested(state, "metadata", "indices")
    write_blocks = []
    hint = ""
    for index in written:
        for block, value in nested(indexes, index, "settings", "index", "blocks").items():
            if block in WRITE_BLOCKS and value in ("true", True):
                write_blocks.append(f"{index} has index.blocks.{block}")
                if block == "read_only_allow_delete":
                    hint = "free disk space: the server sets this block when a disk is nearly full"
    for number in blocks:
        block_of_cluster = nested(blocks, number)
        levels = block_of_cluster.get("levels")
        if isinstance(levels, list) and "write" in levels:
            write_blocks.append(text(block_of_cluster, "description") or f"block {number}")
    if not write_blocks:
        if not spec.writable:
            return ""
        if name:
            return f"no block prevents writes to {printable(name, 80)}"
        return "no cluster-wide block prevents writes"
    seen = f"writes are blocked: {printable(', '.join(write_blocks), 200)}"
    if not spec.writable:
        return seen
    raise blocked(Cause.READ_ONLY, f"{peer}: {seen}", hint)


def check_health(spec: Spec, health: Json, peer: str) -> str:
    """Check the status, the shards and the nodes of a cluster, and return a description of them.

    Raises NotReady if they do not meet the target's options.
    """
    status = health.get("status")
    if status not in ("green", "yellow", "red"):
        hint = "check the port: this may be another service"
        raise blocked(Cause.PROTOCOL, f"{peer} returned no cluster status", hint)
    status = printable(status)
    subject = f"cluster {printable(text(health, 'cluster_name'), 60)}"
    if len(spec.indexes) == 1:
        subject = f"index {spec.indexes[0]}"
    elif spec.indexes:
        subject = f"each of {', '.join(spec.indexes)}"
    active, starting, unassigned = (
        count(health, f"{name}_shards", peer) for name in ("active", "initializing", "unassigned")
    )
    shards = active + starting + unassigned
    nodes = count(health, "number_of_nodes", peer)
    if spec.indexes and health.get("timed_out") is True and not shards:
        raise blocked(Cause.MISSING_OBJECT, f"{peer}: {subject} does not exist")
    seen = f"{peer}: {subject} is {status} ({active} of {shards} shards active, {_nodes(nodes)})"
    if status == "red" or (status == "yellow" and spec.status == "green"):
        required = "green" if spec.status == "green" else "yellow or green"
        seen = f"{seen}; {required} is required"
        if starting:
            raise blocked(Cause.STARTING, seen)
        hint = "`GET /_cluster/allocation/explain` shows why a shard is unassigned"
        if status == "yellow":
            hint = "add a node for the replicas, or use #status=yellow"
        raise blocked(Cause.NOT_READY, seen, hint)
    if nodes < spec.nodes:
        verb = "is" if spec.nodes == 1 else "are"
        raise blocked(Cause.TOO_FEW, f"{seen}; {_nodes(spec.nodes)} {verb} required")
    return seen


def _nodes(number: int) -> str:
    return "1 node" if number == 1 else f"{number} nodes"
