"""Tests of the Elasticsearch probe with real servers.

A target must be ready exactly when the driver opensearch-py works.
"""

import contextlib
import logging
from collections.abc import Callable, Iterator
from typing import Any

import opensearchpy
import pytest

from harness.attempts import Ask, ask_with
from harness.facts import check_version
from harness.fixtures import Enter
from harness.opening import opened
from harness.ports import free_port
from harness.process import Gate, run
from harness.protocols.elasticsearch.server import (
    Elasticsearch5,
    Elasticsearch7,
    Elasticsearch8,
    Node,
    OpenSearch,
)
from harness.tls import Authority
from harness.webservers import Nginx

pytestmark = pytest.mark.xdist_group("elasticsearch")

logging.getLogger("opensearch").setLevel(logging.CRITICAL)
PRODUCTS = [OpenSearch, Elasticsearch5, Elasticsearch7, Elasticsearch8]
INDEXES = [f"orders-{number}" for number in range(8)]


def document(node: Node, index: str) -> str:
    """Return the path of a document. In Elasticsearch 5, the path also contains a type."""
    return f"/{index}/{'order' if isinstance(node, Elasticsearch5) else '_doc'}/1"


@pytest.fixture(scope="module", params=PRODUCTS)
def node(request: pytest.FixtureRequest) -> Iterator[Node]:
    """Start a node with several indexes.

    Eight of them have unassigned replicas. Of the others, one is complete, one is closed and one
    rejects writes.
    """
    with request.param() as started:
        for index in INDEXES:
            started.request("PUT", document(started, index), {"state": "new"})
        alone = {"settings": {"number_of_replicas": 0}}
        for index in ("alone", "shut", "kept"):
            started.request("PUT", f"/{index}", alone)
        started.request(
            "POST", "/_aliases", {"actions": [{"add": {"index": "alone", "alias": "al"}}]}
        )
        started.request("POST", "/shut/_close")
        started.request("PUT", "/kept/_settings", {"index.blocks.read_only_allow_delete": True})
        started.wait()
        yield started


def target(node: Node, rest: str = "", login: str = "") -> str:
    return f"elasticsearch://{login}{node.place}{rest}"


def driver(node: Node) -> Any:
    return opensearchpy.OpenSearch(
        [{"host": "127.0.0.1", "port": node.port}], timeout=10, max_retries=0
    )


def driver_error(call: Callable[[], object]) -> str:
    """Return the type of the error that the driver receives, or an empty text if the call works."""
    try:
        call()
    except opensearchpy.TransportError as error:
        return str(error.error)
    return ""


def test_the_version_is_listed(node: Node) -> None:
    """The documentation lists the server version that these tests use."""
    check_version("elasticsearch", node.version)


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("", ": cluster bed is yellow ("),
        ("/", " shards active, 1 node)"),
        ("#status=yellow#nodes=1", " is yellow ("),
        ("#index=alone#status=green", ": index alone is green ("),
        ("#index=al#status=green", ": index al is green ("),
        ("#index=orders-*#index=alone", ": each of orders-*, alone is yellow ("),
        ("#writable", ", no cluster-wide block prevents writes"),
        ("#index=alone#writable", ", no block prevents writes to alone"),
        ("#index=*t", ", index shut is closed"),
        ("#index=kept", ", writes are blocked: kept has index.blocks.read_only_allow_delete"),
    ],
)
def test_ready(node: Node, options: str, words: str, ask: Ask) -> None:
    """A ready verdict names the server and what the probe has checked."""
    verdict = ask(target(node, options))
    assert verdict.ready, verdict.seen
    assert verdict.seen.startswith(f"{node.place}: ")
    assert words in verdict.seen


@pytest.mark.parametrize(
    ("options", "cause", "words"),
    [
        ("#status=green", "not-ready", "is yellow"),
        ("#index=orders-1#status=green", "not-ready", "index orders-1 is yellow"),
        ("#nodes=2", "too-few", "1 node); 2 nodes are required"),
        ("#index=gone", "missing-object", "has no index gone"),
        ("#index=alone#index=gone-*", "missing-object", "has no index gone-*"),
        ("#index=shut", "not-ready", "index shut is closed"),
        ("#index=shut*", "not-ready", "index shut is closed"),
        ("#index=*t#writable", "not-ready", "index shut is closed"),
        ("#index=kept#writable", "read-only", "kept has index.blocks.read_only_allow_delete"),
    ],
)
def test_not_ready(node: Node, options: str, cause: str, words: str, ask: Ask) -> None:
    """Each problem leads to its own cause and explanation."""
    verdict = ask(target(node, options))
    assert (verdict.cause, words in verdict.seen) == (cause, True), verdict.seen


def test_auto_at_a_full_disk(node: Node) -> None:
    """The index `kept` has the block that a full disk causes. A reader need not wait."""
    verdict = ask_with("auto", ES_URL=f"http://{node.place}")
    assert verdict.cause == "alarm"
    assert verdict.client_may_fix
    assert ask_with("auto", ES_READ_URL=f"http://{node.place}").ready


def test_needless_login(node: Node, ask: Ask) -> None:
    """If a server has no security, it ignores the login, and the target is ready."""
    verdict = ask(target(node, "#index=alone", "me:any-secret@"))
    assert verdict.ready, verdict.seen


@pytest.mark.parametrize("index", ["alone", "al", "kept", "shut", "gone"])
def test_same_as_driver(node: Node, index: str, ask: Ask) -> None:
    """A target is ready exactly when the driver can search the index.

    With #writable, the driver must also be able to write to it.
    """
    client = driver(node)
    searched = driver_error(lambda: client.search(index=index))
    assert ask(target(node, f"#index={index}")).ready == (not searched), searched
    if index != "gone":
        # If the index is missing, a write would create it.
        written = node.request("PUT", document(node, index), {"state": "new"})
        writable = ask(target(node, f"#index={index}#writable"))
        assert writable.ready == (written[0] in (200, 201)), written


def create(node: Node, index: str, block: str = "", **aliases: object) -> None:
    """Create an index with one shard, and set a block on it."""
    settings = {"number_of_shards": 1, "number_of_replicas": 0}
    assert node.request("PUT", f"/{index}", {"settings": settings, "aliases": aliases})[0] == 200
    if block:
        set_block(node, index, block)


def set_block(node: Node, index: str, block: str, *, value: bool = True) -> None:
    assert node.request("PUT", f"/{index}/_settings", {f"index.blocks.{block}": value})[0] == 200


def accepts_writes(node: Node, name: str) -> bool:
    """Return whether the node accepts a new document for an index, an alias or a data stream."""
    path = document(node, name).removesuffix("/1")
    return node.request("POST", path, {"@timestamp": "2026-01-01"})[0] == 201


def test_metadata_block(node: Node, ask: Ask) -> None:
    """A block on the metadata of an index also prevents writes."""
    create(node, "sealed", "metadata", seal={})
    try:
        verdict = ask(target(node, "#index=sealed#writable"))
        assert not accepts_writes(node, "sealed")
        assert ask(target(node, "#index=seal#writable")).cause == "read-only"
    finally:
        set_block(node, "sealed", "metadata", value=False)
    assert verdict.cause == "read-only"
    assert verdict.seen.endswith("writes are blocked: sealed has index.blocks.metadata")


def test_write_index_of_alias(node: Node, ask: Ask) -> None:
    """An alias is writable exactly when it has a write index that accepts writes."""
    create(node, "logs-1", "write", both={}, old={})
    create(node, "logs-2", both={}, new={})
    expected = {"both": "has no write index", "old": "logs-1 has index.blocks.write", "new": ""}
    # Elasticsearch 5 does not have `is_write_index`.
    if not isinstance(node, Elasticsearch5):
        yes, no = {"is_write_index": True}, {"is_write_index": False}
        create(node, "logs-3", "write", rolled={}, stuck=yes)
        create(node, "logs-4", rolled=yes, stuck={}, unmarked=no)
        expected |= {"rolled": "", "stuck": "logs-3 has", "unmarked": "has no write index"}
        assert "blocked" not in ask(target(node, "#index=rolled")).seen
    for alias, words in expected.items():
        verdict = ask(target(node, f"#index={alias}#writable"))
        assert verdict.cause == ("read-only" if words else None), verdict.seen
        assert words in verdict.seen
        assert verdict.ready == accepts_writes(node, alias)
    assert ask(target(node, "#index=<alone>#writable")).ready


@contextlib.contextmanager
def primaries_held_back(node: Node) -> Iterator[None]:
    """Keep the node from starting new primary shards, as if it were busy with others."""
    name = "cluster.routing.allocation.node_initial_primaries_recoveries"
    assert node.request("PUT", "/_cluster/settings", {"transient": {name: 0}})[0] == 200
    try:
        yield
    finally:
        assert node.request("PUT", "/_cluster/settings", {"transient": {name: None}})[0] == 200
        node.request("POST", "/_cluster/reroute")


def test_new_index(node: Node, ask: Ask) -> None:
    """A new index is yellow before its primary shards are active.

    Only targets that name it wait.
    """
    with primaries_held_back(node):
        assert node.request("PUT", "/fresh.1?wait_for_active_shards=0")[0] == 200
        assert node.health() == "yellow"
        assert driver_error(lambda: driver(node).search(index="fresh.1"))
        for rest in ("fresh.1", "fresh.1#writable", "fresh*", "orders-*#index=fresh.1"):
            verdict = ask(target(node, f"#index={rest}"))
            assert verdict.cause == "starting", verdict.seen
            assert verdict.seen.endswith(" primary shards are active")
        # The last target matches a closed index, and overlaps with itself.
        for rest in ("", "#writable", "#index=*t#index=orders-*#index=orders-1"):
            verdict = ask(target(node, rest))
            assert verdict.ready, verdict.seen
    node.daemon.wait_until(lambda: ask(target(node, "#index=fresh.1")).ready)
    assert not driver_error(lambda: driver(node).search(index="fresh.1"))


def test_restore(node: Node, ask: Ask) -> None:
    """During a restore, the status is yellow. A target waits unless it names only other indexes."""
    create(node, "saved")
    repository = {"type": "fs", "settings": {"location": "backup"}}
    assert node.request("PUT", "/_snapshot/backup", repository)[0] == 200
    snapshot, indexes = "/_snapshot/backup/first", {"indices": "saved"}
    assert node.request("PUT", f"{snapshot}?wait_for_completion=true", indexes)[0] == 200
    assert node.request("DELETE", "/saved")[0] == 200
    waiting = ("", "#writable", "#index=saved", "#index=saved#writable")
    with primaries_held_back(node):
        assert node.request("POST", f"{snapshot}/_restore", indexes)[0] == 200
        assert node.health() == "yellow"
        assert driver_error(lambda: driver(node).search(index="saved"))
        for rest in waiting:
            verdict = ask(target(node, rest))
            assert verdict.cause == "starting", verdict.seen
        assert ask(target(node, "#index=orders-*")).ready
    node.daemon.wait_until(lambda: all(ask(target(node, rest)).ready for rest in waiting))
    assert not driver_error(lambda: driver(node).search(index="saved"))


def test_read_only_cluster(node: Node, ask: Ask) -> None:
    """If the whole cluster rejects writes, a target with #writable is `read-only`.

    Without #writable, the target is ready, and the verdict mentions the problem.
    """
    block = {"transient": {"cluster.blocks.read_only": True}}
    assert node.request("PUT", "/_cluster/settings", block)[0] == 200
    try:
        mentioned, blocked = ask(target(node, "#index=alone")), ask(target(node, "#writable"))
        status, reply = node.request("PUT", document(node, "alone"), {"state": "new"})
    finally:
        block["transient"]["cluster.blocks.read_only"] = None  # type: ignore[assignment]
        assert node.request("PUT", "/_cluster/settings", block)[0] == 200
    assert mentioned.ready
    assert mentioned.seen.endswith(", writes are blocked: cluster read-only (api)")
    assert blocked.cause == "read-only"
    assert (status, reply["error"]["type"]) == (403, "cluster_block_exception")
    assert ask(target(node, "#writable")).ready


def test_no_harm(node: Node, ask: Ask) -> None:
    """After 300 attempts, the log has no new line, and the node has no new index and no open
    connection.

    No attempt has sent a request to a shard.
    """
    log, indexes = len(node.log), node.request("GET", "/_aliases")
    stats = "/_stats/search,get,indexing?filter_path=_all.total.*.*_total"
    before, connections = node.request("GET", stats), connections_of(node)
    for _ in range(100):
        for rest in ("#index=alone#writable", "#index=gone", "#nodes=9"):
            # If a target has a login, the probe first sends a request without it. That request must
            # do no harm either.
            ask(target(node, rest, "me:any-secret@" * (rest == "#index=gone")))
    assert node.log_since(log) == []
    assert node.request("GET", "/_aliases") == indexes
    assert node.request("GET", stats) == before

    node.daemon.wait_until(lambda: connections_of(node) <= connections)


def connections_of(node: Node) -> int:
    """Return the number of HTTP connections that a node has open."""
    (stats,) = node.request("GET", "/_nodes/stats/http")[1]["nodes"].values()
    return int(stats["http"]["current_open"])


def test_frozen_server(node: Node, ask: Ask) -> None:
    """A frozen server accepts connections but sends nothing.

    It is not ready until it continues.
    """
    # Elasticsearch 8 logs the aborted request some time later, so this test must follow
    # `test_no_harm`.
    node.daemon.pause()
    try:
        assert ask(target(node), timeout=0.3).cause == "no-reply"
    finally:
        node.daemon.resume()
    assert ask(target(node)).ready


def test_proxy(
    node: Node, authority: Authority, enter: Enter, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The probe reaches a server through a proxy that requires TLS, a path and a login."""
    locations = f"""
        location /search/ {{
            auth_basic search; auth_basic_user_file users;
            proxy_pass http://{node.place}/; proxy_http_version 1.1;
        }}
        location / {{ return 404; }}
    """
    files = {"users": "me:{PLAIN}s3cret-word"}
    nginx = enter(Nginx(locations, certificate=authority.issue(), files=files))
    monkeypatch.setenv("SECRET", "s3cret-word")
    proxy = f"localhost:{nginx.https_port}/search/shop#ca={authority.file}#index=alone#writable"
    verdict = ask(f"elasticsearch://me@{proxy}#password-env=SECRET")
    assert verdict.ready, verdict.seen
    assert ask(f"elasticsearch://{proxy}").cause == "auth-required"
    refused = ask(f"elasticsearch://me:other-word@{proxy}")
    assert refused.cause == "auth-refused"
    assert "other-word" not in refused.seen
    wrong_path = ask(f"elasticsearch://127.0.0.1:{nginx.port}#prefix=/other")
    assert wrong_path.cause == "protocol"
    assert "404 Not Found" in wrong_path.seen
    assert wrong_path.hint.startswith("#prefix= must be the root of the API")
    final = run(f"elasticsearch://me:other-word@{proxy}#on-auth-refused=fail")
    assert final.status == 1, final.stderr


def test_tls_mismatch(node: Node, authority: Authority, enter: Enter, ask: Ask) -> None:
    """If the target uses TLS and the port does not, the hint suggests removing #tls.

    If the port uses TLS and the target does not, the cause is `protocol`.
    """
    tls = ask(target(node, "#tls"))
    assert tls.cause in ("tls-plaintext", "closed-early"), tls.seen
    assert "remove #tls" in tls.hint
    nginx = enter(Nginx("location / { return 200; }", certificate=authority.issue()))
    plain = ask(f"elasticsearch://127.0.0.1:{nginx.https_port}")
    assert plain.cause == "protocol"


def masterless(kind: type[Node]) -> Node:
    """Return a node that has no master, because it waits for a second node that never starts."""
    if kind is Elasticsearch5:
        others = (
            "discovery.zen.ping.unicast.hosts=127.0.0.1:1",
            "discovery.zen.minimum_master_nodes=2",
        )
    else:
        master = "cluster_manager" if kind is OpenSearch else "master"
        others = ("discovery.seed_hosts=127.0.0.1:1", f"cluster.initial_{master}_nodes=two")
    several = "multi-node" if kind is Elasticsearch8 else "zen"
    alone = (f"discovery.type={several}", "discovery.initial_state_timeout=0s")
    return kind(*alone, *others, awaited=False)


@pytest.mark.parametrize("kind", [OpenSearch, Elasticsearch5, Elasticsearch8])
def test_no_master(kind: type[Node], ask: Ask) -> None:
    """While a node has no master, it accepts connections, but the cause is always `no-leader`."""
    with masterless(kind) as node:
        node.daemon.wait_until(lambda: ask(target(node)).cause != "refused", 60)
        for rest in ("", "#index=orders", "#writable"):
            verdict = ask(target(node, rest))
            assert verdict.cause == "no-leader", verdict.seen
        client = driver(node)
        path = "/_cluster/health?timeout=100ms"
        error = driver_error(lambda: client.transport.perform_request("GET", path))
        assert error.endswith("not_discovered_exception")


def test_two_nodes(ask: Ask) -> None:
    """`#status=green` and `#nodes=2` wait until the second of two nodes has joined the cluster."""
    first, second = free_port(), free_port()
    both = (
        "discovery.type=zen",
        f"discovery.seed_hosts=127.0.0.1:{first},127.0.0.1:{second}",
        "cluster.initial_cluster_manager_nodes=one",
        "discovery.cluster_formation_warning_timeout=60s",
        "cluster.fault_detection.follower_check.interval=200ms",
        "discovery.initial_state_timeout=5s",
    )
    first_node = OpenSearch(*both, f"transport.port={first}")
    second_node = OpenSearch(*both, f"transport.port={second}", "node.name=two", "node.roles=data")
    with first_node as node:
        node.request("PUT", document(node, "orders"), {"state": "new"})
        pair = target(node, "#status=green#nodes=2")
        assert ask(pair).cause == "not-ready"
        with second_node, Gate(pair) as gate:
            assert gate.wait().status == 0
            assert node.health() == "green"
            second_node.kill()
            node.daemon.wait_until(lambda: node.health() != "green")
            assert ask(pair).cause == "not-ready"
        assert ask(target(node, "#nodes=2")).cause == "too-few"


def driver_finds_all(node: Node) -> bool:
    """Return True if the driver finds the documents of all indexes, and no shard reports a
    failure."""
    try:
        found = driver(node).search(index="orders-*")
    except opensearchpy.OpenSearchException:
        return False
    total = found["hits"]["total"]
    count = total["value"] if isinstance(total, dict) else total
    return bool(found["_shards"]["failed"] == 0 and count == len(INDEXES))


@pytest.mark.parametrize("end", [Node.stop, Node.kill], ids=["restarted", "killed"])
def test_gate_during_start(node: Node, end: Callable[[Node], None]) -> None:
    """While shards recover, the gate waits.

    It opens when the driver finds all documents, not earlier.
    """
    end(node)
    with Gate("--output", "json", target(node)) as gate:
        gate.wait_output('"change"')
        node.launch()
        try:
            causes = opened(gate, lambda: driver_finds_all(node))
        finally:
            node.wait()
    assert causes <= {"refused", "starting", "not-ready", "no-leader", "closed-early", "no-reply"}
    assert causes & {"starting", "not-ready"}, "the gate did not see the recovery"
