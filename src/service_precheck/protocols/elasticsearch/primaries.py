"""Find inactive primary shards although the status is yellow.

A server reports yellow, not red, while it creates a primary shard or restores it from a snapshot.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked

from .client import MAX_STATE_BYTES, Client, count, nested

# This reply has two values for each index, like the reply with the state of the indexes.
_COUNTS = "level=indices&filter_path=status,active_primary_shards,indices.*.number_of_shards"
# This reply has one entry for each running restore, however many indexes the cluster has.
_RESTORES = "/_cluster/state/customs?local=true&filter_path=restore.snapshots.state"


def check_primaries(client: Client, health_path: str, seen: str) -> None:
    """Check that all primary shards of the indexes in `health_path` are active.

    `seen` describes their health. Raises ServerError, NotReady.
    """
    reply = client.get(f"{health_path}&{_COUNTS}", MAX_STATE_BYTES)
    indexes = nested(reply, "indices")
    total = sum(count(nested(indexes, index), "number_of_shards", client.peer) for index in indexes)
    active = count(reply, "active_primary_shards", client.peer)
    # The reply has no indexes if somebody has just deleted them.
    if active < total or not total:
        hint = "if this lasts, `GET /_cat/shards` shows the state of each shard"
        raise blocked(
            Cause.STARTING, f"{seen}; {active} of {total} primary shards are active", hint
        )


def check_restores(client: Client, seen: str) -> None:
    """Check that the cluster is not restoring a snapshot.

    Counting the primary shards of a whole cluster would need a long reply. Besides, a busy cluster
    may always be creating an index. `seen` describes the cluster's health. Raises ServerError,
    NotReady.
    """
    if nested(client.get(_RESTORES), "restore").get("snapshots"):
        hint = "to wait only for the indexes that you need, add #index=NAME"
        raise blocked(Cause.STARTING, f"{seen}; it is restoring a snapshot", hint)
