"""Find the index that receives the writes to an alias or a data stream.

See "Aliases" and "Data streams" in the Elasticsearch Guide.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import printable

from .client import MAX_STATE_BYTES, Client, Json, nested, quoted


def write_indexes(client: Client, name: str, indexes: Json) -> list[str]:
    """Return the write index among the indexes of `name`, or all of them if it is unknown.

    Raises ServerError, and NotReady (`read-only`) if an alias has no write index.
    """
    if newest := _newest_of_stream(name, indexes):
        return newest
    # The state of the cluster does not show which index is the write index.
    reply = client.get(f"/{quoted(name)}/_alias?local=true", MAX_STATE_BYTES)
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
