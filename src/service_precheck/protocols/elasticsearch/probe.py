"""Elasticsearch and OpenSearch: check the master, the shards and the indexes of a cluster.

See "Cluster health" and "Cluster state" in the Elasticsearch Guide, and the same pages in the
OpenSearch documentation. The probe speaks HTTP/1.1 (RFC 9112), and opens a new connection for each
of these requests:

1. `OPTIONS`, if the target has a login but does not use TLS. This request contains no login. A
   server that expects TLS may log whatever it receives, so the probe sends the login only to a
   server that speaks HTTP.
2. `GET /_cluster/state`, for each index and for the option `writable`. The reply is limited to a
   few fields. It comes from the node that receives the request.
3. `GET /ALIAS/_alias`, for each alias if the target has the option `writable`.
4. `GET /_cluster/health`. The reply comes from the elected master. The server waits up to a second
   for a master, but it never waits for a better status.
5. If the status is yellow, `GET /_cluster/health` again, for the number of primary shards of the
   indexes. If the target has no index, `GET /_cluster/state` instead, for the running restores.

The servers reply from memory, without using any shard. The probe does not send `GET /`, because
servers reply to it with the status 200 even while shards are missing.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.targets.security import try_tls_files, wants_tls
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from .aliases import write_indexes
from .client import MAX_STATE_BYTES, Client, Json, ServerError, nested, quoted
from .errors import explain
from .health import check_health, check_state, check_writes, note_reads
from .login import read_login
from .options import OPTIONS, Spec, check, is_pattern
from .primaries import check_primaries, check_restores

_FIELDS = "blocks.global,metadata.indices.*.state,metadata.indices.*.settings.index.blocks"


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the cluster has a master, and the required shards, nodes and indexes."""
    try_tls_files(target, attempt, "http/1.1")
    spec = Spec.from_target(target)
    login = read_login(target)
    client = Client(target, attempt, login)
    if login and not wants_tls(target):
        client.check_http()
    try:
        return ready(_check(client, spec))
    except ServerError as error:
        raise explain(error, logged_in=bool(login), has_path=target.path != "/") from error


def _check(client: Client, spec: Spec) -> str:
    """Check the cluster, and return the text of the ready verdict. Raises ServerError, NotReady."""
    notes = []
    for name in spec.indexes or ("",) * spec.writable:
        state = client.get(_state_path(name), MAX_STATE_BYTES)
        notes.append(check_state(spec, state, name, client.peer))
        notes.append(note_reads(state))
        written = _written(client, spec, name, nested(state, "metadata", "indices"))
        notes.append(check_writes(spec, state, name, written, client.peer))
    path = _health_path(spec.indexes)
    health = client.get(path)
    seen = check_health(spec, health, client.peer)
    if health["status"] == "yellow":
        if spec.indexes:
            check_primaries(client, path, seen)
        else:
            check_restores(client, seen)
    return ", ".join(filter(None, (seen, *notes)))


def _written(client: Client, spec: Spec, name: str, indexes: Json) -> list[str]:
    """Return the indexes whose blocks matter for writes to `name`. Raises ServerError, NotReady."""
    if not name or name in indexes or is_pattern(name):
        return list(indexes)
    if not spec.writable:
        # A note is not worth another request, which needs another permission.
        return list(indexes) if len(indexes) == 1 else []
    return write_indexes(client, name, indexes)


def _state_path(name: str) -> str:
    if not name:
        return "/_cluster/state/blocks?local=true&filter_path=blocks.global"
    path = f"/_cluster/state/metadata,blocks/{quoted(name)}?local=true&filter_path={_FIELDS}"
    return f"{path}&expand_wildcards=open,closed" if is_pattern(name) else path


def _health_path(names: tuple[str, ...]) -> str:
    indexes = ",".join(map(quoted, names))
    return f"/_cluster/health{indexes and f'/{indexes}'}?timeout=1s"


SCHEMES = (
    Scheme(
        "elasticsearch",
        Form.URL,
        probe,
        proves="the cluster has a master, and as many active shards as `status` requires",
        not_proves="that a search or a write succeeds",
        example="elasticsearch://search.logs.svc#index=orders#status=green#nodes=3",
        cost=(
            "one request that the server answers from memory, and one more for each `index`; "
            "without `index`, `writable` adds one request; it also adds one for each alias; "
            "the status yellow adds one"
        ),
        logins=("Basic", "ApiKey", "Bearer", "client certificate"),
        causes=(
            Cause.AUTH_REFUSED,
            Cause.AUTH_REQUIRED,
            Cause.FORBIDDEN,
            Cause.MISSING_OBJECT,
            Cause.NO_LEADER,
            Cause.NOT_READY,
            Cause.OVERLOADED,
            Cause.READ_ONLY,
            Cause.STARTING,
            Cause.TOO_FEW,
            Cause.UNSUPPORTED,
        ),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        objects=("index",),
        options=OPTIONS,
        port=9200,
        floor=0.1,
        check=check,
    ),
)
