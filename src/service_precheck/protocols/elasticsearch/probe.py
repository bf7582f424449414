"""Elasticsearch and OpenSearch: check the master, the shards and the indexes of a cluster.

See "Cluster health" and "Cluster state" in the Elasticsearch Guide, and the same pages in the
OpenSearch documentation. The probe speaks HTTP/1.1 (RFC 9112), and opens a new connection for each
of these requests:

1. `OPTIONS`, if the target has credentials but does not use TLS. This request contains none. A
   server that expects TLS may log whatever it receives, so the probe sends credentials only to a
   server that speaks HTTP.
2. `GET /_cluster/state`, for each index and for the option `writable`. The reply is limited to a
   few fields. It comes from the node that receives the request.
3. `GET /ALIAS/_alias`, for each alias if the target has the option `writable`.
4. `GET /_cluster/health`. The reply comes from the elected master. The server waits up to a second
   for a master, but it never waits for a better status.
5. If the status is yellow, `GET /_cluster/health` again, for the number of primary shards of the
   indexes. If the target has no index, `GET /_cluster/state` instead, for the running restores.
6. For `auto`, `GET /_cluster/state`, for the blocks that prevent writes.

The servers reply from memory, without using any shard. The probe does not send `GET /`, because
servers reply to it with the status 200 even while shards are missing.
"""

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.probing.causes import USUAL_CAUSES
from service_precheck.probing.connections import try_tls_files
from service_precheck.targets.options.security import CERT, wants_tls
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import health
from .client import MAX_STATE_BYTES, Client, ServerError, quoted
from .errors import explain, lacks_privilege
from .options import INDEX, NODES, OPTIONS, PREFIX, STATUS, WRITABLE, check, follow, is_pattern

_FIELDS = "blocks.global,metadata.indices.*.state,metadata.indices.*.settings.index.blocks"
# These options need the privilege to monitor the cluster, which few applications have.
_NEED_HEALTH = (STATUS, NODES, INDEX, WRITABLE)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the cluster has a master, and the required shards, nodes and indexes."""
    try_tls_files(target, attempt, "http/1.1")
    client = Client(target, attempt)
    if client.login and not wants_tls(target):
        client.check_http()
    try:
        return ready(_check(target, client))
    except ServerError as error:
        has_login = client.login or target.has(CERT)
        if has_login and lacks_privilege(error) and not any(map(target.is_set, _NEED_HEALTH)):
            return ready(f"{client.peer} accepts the login, but hides the cluster's health")
        raise explain(
            error, logged_in=bool(client.login), has_prefix=target.is_set(PREFIX)
        ) from error


def _check(target: Target, client: Client) -> str:
    """Check the cluster, and return the text of the ready verdict. Raises ServerError, NotReady."""
    indexes, notes = target[INDEX], []
    for name in indexes or ([""] if target[WRITABLE] else []):
        state = client.get(_state_path(name), MAX_STATE_BYTES)
        notes.append(health.check_state(target, state, name, client.peer))
        written = health.write_indexes(target, client, name, state)
        notes.append(health.check_writes(target, state, name, written, client.peer))
    names = ",".join(map(quoted, indexes))
    index_path = f"/{names}" if names else ""
    path = f"/_cluster/health{index_path}?timeout=1s"
    reply = client.get(path)
    seen = health.check_health(target, reply, client.peer)
    if reply["status"] == "yellow" and indexes:
        health.check_primaries(client, path, seen)
    elif reply["status"] == "yellow":
        health.check_restores(client, seen)
    if target.expects_writes:
        health.check_write_blocks(client)
    return ", ".join(filter(None, (seen, *notes)))


def _state_path(name: str) -> str:
    if not name:
        return "/_cluster/state/blocks?local=true&filter_path=blocks.global"
    path = f"/_cluster/state/metadata,blocks/{quoted(name)}?local=true&filter_path={_FIELDS}"
    return f"{path}&expand_wildcards=open,closed" if is_pattern(name) else path


SCHEMES = (
    Scheme(
        "elasticsearch",
        Form.URL,
        probe,
        proves=(
            "the cluster has a master, and as many active shards as `status` requires; if the user "
            "may not see that, and no option asks for it, the server only has to accept the login"
        ),
        not_proves="that a search or a write succeeds",
        example="elasticsearch://search.logs.svc#index=orders#status=green#nodes=3",
        cost=(
            "one request that the server answers from memory; one more for each `index`, and one "
            "more if the status is yellow; `writable` adds one for each alias, or one if the "
            "target has no `index`"
        ),
        logins=("Basic", "ApiKey", "Bearer", "client certificate"),
        causes=(
            *USUAL_CAUSES,
            Cause.ALARM,
            Cause.NO_LEADER,
            Cause.READ_ONLY,
            Cause.STARTING,
            Cause.TOO_FEW,
        ),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        objects=(INDEX,),
        options=OPTIONS,
        port=default_port("elasticsearch"),
        check=check,
        follow=follow,
    ),
)
