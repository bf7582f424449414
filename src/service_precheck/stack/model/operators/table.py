"""The kinds of all operators that we know."""

from __future__ import annotations

from . import mysql, other_databases, postgresql, queues, redis

_KINDS = (*postgresql.KINDS, *mysql.KINDS, *redis.KINDS, *queues.KINDS, *other_databases.KINDS)
# The keys are KIND.GROUP in lower case.
OPERATOR_KINDS = {f"{known.kind.lower()}.{known.group}": known for known in _KINDS}
