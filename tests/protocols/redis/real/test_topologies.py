"""Tests of `redis:` with replicas, sentinels and clusters. redis-py must get the same results."""

import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import redis
from redis.backoff import NoBackoff
from redis.cluster import RedisCluster
from redis.exceptions import RedisClusterException
from redis.retry import Retry
from redis.sentinel import Sentinel as SentinelClient

from harness.attempts import Ask, ask_with
from harness.fixtures import Enter
from harness.opening import opened
from harness.ports import free_port
from harness.process import Gate
from harness.protocols.redis.server import NAME, Redis, Sentinel, Valkey, ValkeySentinel, cluster
from harness.tls import Authority
from tests.protocols.redis.checks import BOTH, rights, works, writes

pytestmark = pytest.mark.xdist_group("redis")

# Before a primary copies its data to a new replica, it waits 5 s for more replicas. Shorten this to
# 1 s.
SOON = ("--repl-diskless-sync-delay", "1")


def replica_of(primary: Redis, *options: str) -> Redis:
    """Return a replica of `primary`. Both servers are of the same product."""
    return type(primary)("--replicaof", f"127.0.0.1 {primary.port}", *options)


def follows(server: Redis) -> bool:
    """Return True if the driver reports that a replica's link to its primary is up."""
    return works(lambda: server.client().info()["master_link_status"] == "up")


# -- primary and replica


@BOTH
def test_link_comes_up(
    make: type[Redis], enter: Enter, gate: Callable[..., Gate], ask: Ask
) -> None:
    """A new replica replies at once.

    With `link`, the gate waits until the replica has copied all data from its primary.
    """
    # The primary sends no data until the gate has seen the replica without a link.
    primary = enter(make("--repl-diskless-sync-delay", "600"))
    primary.client().set("copied", "1")
    replica = replica_of(primary)
    started = gate("--output", "json", "-v", f"redis://{replica.place}#link#key=copied")
    enter(replica)
    assert ask(f"redis://{replica.place}").ready
    started.wait_output("has no link to its primary")
    assert ask(f"redis://{replica.place}#role=replica").cause == "starting"
    primary.client().config_set("repl-diskless-sync-delay", "0")
    seen = opened(started, lambda: follows(replica))
    assert "replica-lag" in seen
    assert seen <= {"refused", "replica-lag", "starting"}
    verdict = ask(f"redis://{replica.place}#link#role=replica")
    proven = f"{replica.place} is a replica of {primary.place} with its link up ("
    assert verdict.seen.startswith(proven)


@pytest.fixture(scope="module")
def pair() -> Iterator[tuple[Redis, Redis]]:
    """Return a primary and its replica. Both have the same data."""
    with Redis("--repl-diskless-sync-delay", "0") as primary, replica_of(primary) as replica:
        replica.daemon.wait_until(lambda: follows(replica))
        # The primary notices a little later that the replica is in sync.
        online = {"state": "online", "lag": 0}
        primary.daemon.wait_until(
            lambda: online.items() <= primary.client().info("replication")["slave0"].items()
        )
        yield primary, replica


def test_roles(pair: tuple[Redis, Redis], ask: Ask) -> None:
    """A replica is not ready with `role=primary`, and the cause is `read-only`.

    A primary is not ready with `role=replica`, and the cause is `not-ready`.
    """
    primary, replica = pair
    assert ask(f"redis://{primary.place}#role=primary").ready
    assert ask(f"redis://{replica.place}#role=replica").ready
    verdict = ask(f"redis://{replica.place}#role=primary")
    assert verdict.cause == "read-only"
    assert verdict.seen == (f"{replica.place} is a replica of {primary.place}, not a primary")
    assert not writes(replica.client())
    for options in ("#role=replica", "#link"):
        verdict = ask(f"redis://{primary.place}{options}")
        assert verdict.cause == "not-ready"
        assert verdict.seen == f"{primary.place} is a primary, not a replica"


def test_too_few_replicas(pair: tuple[Redis, Redis], ask: Ask) -> None:
    """If a primary has fewer replicas than its setting min-replicas-to-write, the cause is
    `read-only`.

    The probe finds this out without a write.
    """
    primary, _ = pair
    client = primary.client()
    for required in (1, 2, 0):
        client.config_set("min-replicas-to-write", required)
        taken = required < 2
        primary.daemon.wait_until(lambda taken=taken: writes(client) is taken)  # type: ignore[misc]
        verdict = ask(f"redis://{primary.place}#role=primary")
        assert verdict.cause == (None if taken else "read-only")
        assert taken or "1 replica is in sync" in verdict.seen
        assert ask(f"redis://{primary.place}").ready


def test_too_few_replicas_without_rights(pair: tuple[Redis, Redis], ask: Ask) -> None:
    """If the user may not read the setting min-replicas-to-write, the hint names the missing
    rule."""
    primary, _ = pair
    login = f"redis://probe:pw@{primary.place}#role=primary"
    words = ("ACL", "SETUSER", "probe", "reset", "on", ">pw")
    primary.client().config_set("min-replicas-to-write", 2)
    primary.tell(*words, *rights("every target", "`role`, `link`"))
    verdict = ask(login)
    assert verdict.cause == "forbidden"
    assert verdict.hint == "run ACL SETUSER probe '+config|get'"
    more = "`role=primary`, if the server sets `min-replicas-to-write`"
    primary.tell(*words, *rights("every target", "`role`, `link`", more))
    assert ask(login).cause == "read-only"
    primary.client().config_set("min-replicas-to-write", 0)
    assert ask(login).ready


@BOTH
def test_too_few_replicas_without_config(make: type[Redis], enter: Enter, ask: Ask) -> None:
    """If the command CONFIG is disabled, one replica in sync is enough."""
    options = ("--rename-command", "CONFIG", "HIDDEN", "--min-replicas-to-write", "1")
    primary = enter(make(*options, "--repl-diskless-sync-delay", "0"))
    target = f"redis://{primary.place}#role=primary"
    assert ask(target).cause == "read-only"
    enter(replica_of(primary))
    primary.daemon.wait_until(lambda: ask(target).ready)


@BOTH
def test_primary_lost_and_replica_promoted(
    make: type[Redis], enter: Enter, gate: Callable[..., Gate], ask: Ask
) -> None:
    """If a replica has lost its primary, a target with `link` is not ready, and the cause is
    `replica-lag`.

    After its promotion, the former replica accepts writes.
    """
    primary = enter(make("--repl-diskless-sync-delay", "0"))
    replica = enter(replica_of(primary))
    replica.daemon.wait_until(lambda: follows(replica))
    primary.kill()
    replica.daemon.wait_until(lambda: not follows(replica))
    assert ask(f"redis://{replica.place}#role=replica").ready
    verdict = ask(f"redis://{replica.place}#link")
    assert verdict.cause == "replica-lag"
    assert verdict.seen.startswith(f"{replica.place} has no link to its primary {primary.place}")
    # A replica without a link to its primary can refuse to return old data.
    client = replica.client()
    client.config_set("replica-serve-stale-data", "no")
    assert not works(lambda: client.exists("a") == 0)
    for options in ("", "#role=replica", "#link", "#key=a"):
        verdict = ask(f"redis://{replica.place}{options}")
        assert verdict.cause == "replica-lag"
        assert "MASTERDOWN" in verdict.seen
    started = gate("--output", "json", "-v", f"redis://{replica.place}#role=primary")
    started.wait_output("MASTERDOWN")
    client.replicaof("NO", "ONE")
    assert opened(started, lambda: writes(client)) == {"replica-lag"}


@BOTH
def test_primary_shuts_down(make: type[Redis], enter: Enter, ask: Ask) -> None:
    """A primary takes no writes while its shutdown waits for a replica. The cause is `read-only`.

    If the administrator aborts the shutdown, the target is ready again.
    """
    primary = enter(make("--repl-diskless-sync-delay", "0", "--shutdown-timeout", "100"))
    replica = enter(replica_of(primary))
    client = primary.client()
    client.set("copied", "1")
    replica.daemon.wait_until(lambda: follows(replica))
    primary.daemon.wait_until(lambda: client.info()["slave0"]["state"] == "online")
    target = f"redis://{primary.place}#role=primary"
    assert ask(target).ready
    os.kill(replica.client().info()["process_id"], signal.SIGSTOP)
    assert writes(client)
    os.kill(client.info()["process_id"], signal.SIGTERM)
    primary.daemon.wait_until(lambda: "Waiting for replicas before shutting down" in primary.log)
    verdict = ask(target)
    assert verdict.cause == "read-only"
    assert verdict.seen == f"{primary.place} is shutting down, so it takes no writes"
    assert ask(f"redis://{primary.place}").ready
    primary.tell("SHUTDOWN", "ABORT")
    assert ask(target).ready
    assert writes(client)


def test_paused_writes(enter: Enter, ask: Ask) -> None:
    """While Valkey pauses writes, a target with `role=primary` has the cause `read-only`."""
    server = enter(Valkey())
    target = f"redis://{server.place}#role=primary"
    server.tell("CLIENT", "PAUSE", 100_000, "WRITE")
    verdict = ask(target)
    assert verdict.cause == "read-only"
    assert verdict.seen == f"{server.place} has paused writes (client_pause)"
    assert ask(f"redis://{server.place}").ready
    server.tell("CLIENT", "UNPAUSE")
    assert ask(target).ready
    # A pause also ends when its time is up.
    server.tell("CLIENT", "PAUSE", 50, "WRITE")
    server.daemon.wait_until(lambda: ask(target).ready)
    assert writes(server.client())


# -- sentinels


def named(sentinel: Redis) -> redis.Redis:
    """Return a client of the driver for the primary that a sentinel reports."""
    watching = SentinelClient([("127.0.0.1", sentinel.port)], socket_timeout=2)  # type: ignore[no-untyped-call]
    client: redis.Redis = watching.master_for(NAME)  # type: ignore[no-untyped-call]
    return client


def test_sentinel(pair: tuple[Redis, Redis], enter: Enter, ask: Ask) -> None:
    """The probe finds the primary through a sentinel.

    If the sentinel does not know the primary's name, the cause is `missing-object`.
    """
    primary, replica = pair
    sentinel = enter(Sentinel(primary))
    verdict = ask(f"redis://{sentinel.place}#sentinel={NAME}")
    assert verdict.ready
    assert verdict.seen == (
        f"{primary.place} takes writes (Redis 7.0.15); "
        f"sentinel {sentinel.place} names it as the primary of {NAME}"
    )
    assert writes(named(sentinel))
    verdict = ask(f"redis://{sentinel.place}#sentinel=nobody")
    assert verdict.cause == "missing-object"
    verdict = ask(f"redis://{replica.place}#sentinel={NAME}")
    assert verdict.cause == "unsupported"
    assert "26379" in verdict.hint
    verdict = ask(f"redis://{sentinel.place}#role=primary")
    assert verdict.cause == "not-ready"
    assert verdict.seen == f"{sentinel.place} is a sentinel, not a primary"
    assert "#sentinel=" in verdict.hint


def test_sentinels_without_quorum(pair: tuple[Redis, Redis], enter: Enter, ask: Ask) -> None:
    """If there are too few sentinels for a failover, the cause is `no-quorum`.

    This is true even while the primary works.
    """
    primary, _ = pair
    sentinel = enter(Sentinel(primary, 2))
    verdict = ask(f"redis://{sentinel.place}#sentinel={NAME}")
    assert verdict.cause == "no-quorum"
    assert "NOQUORUM" in verdict.seen
    assert writes(named(sentinel))
    second = enter(Sentinel(primary, 2))
    target = f"redis://{sentinel.place}#sentinel={NAME}"
    sentinel.daemon.wait_until(lambda: ask(target).ready)
    second.kill()


@pytest.mark.parametrize("own", [(), ("requirepass pw",)])
def test_sentinels_with_logins(enter: Enter, ask: Ask, own: tuple[str, ...]) -> None:
    """The probe uses the target's login for the primary.

    If the sentinel requires a login, the probe uses it there, too. The permissions in the
    documentation are enough for both.
    """
    primary = enter(Redis("--requirepass", "pw"))
    sentinel = enter(Sentinel(primary, 1, f"sentinel auth-pass {NAME} pw", *own))
    place = sentinel.place
    verdict = ask(f"redis://:pw@{place}/2#sentinel={NAME}")
    assert verdict.ready
    assert verdict.seen.startswith(
        f"{primary.place} accepts the password, has database 2 and takes writes"
    )
    assert ask(f"redis://{place}#sentinel={NAME}").cause == "auth-required"
    refusal = ask(f"redis://:wrong@{place}#sentinel={NAME}")
    assert refusal.cause == "auth-refused"
    assert refusal.locks_no_account
    if not own:
        return
    rule = ("ACL", "SETUSER", "probe", "reset", "on", ">pw")
    sentinel.tell(*rule, *rights("`sentinel`, at the sentinel"), password="pw")
    primary.tell(*rule, *rights("every target", "`role`, `link`"), password="pw")
    target = f"redis://probe:pw@{sentinel.place}#sentinel={NAME}"
    assert ask(target).ready
    sentinel.tell(*rule, "+sentinel|ckquorum", password="pw")
    verdict = ask(target)
    assert verdict.cause == "forbidden"
    assert verdict.hint == "run ACL SETUSER probe '+sentinel|master'"


@pytest.mark.parametrize("user", ["", "watcher"])
def test_own_login_of_sentinels(enter: Enter, ask: Ask, tmp_path: Path, user: str) -> None:
    """The gate and the driver work only if the sentinel and the primary each get their login."""
    primary = enter(Redis("--requirepass", "pw"))
    account = f"user {user} on >own +@all" if user else "requirepass own"
    sentinel = enter(Sentinel(primary, 1, f"sentinel auth-pass {NAME} pw", account))
    file = tmp_path / "password"
    options = f"#sentinel={NAME}#sentinel-password-file={file}{user and f'#sentinel-user={user}'}"
    for password, own in (("pw", "own"), ("pw", "pw"), ("own", "own"), ("own", "pw")):
        file.write_text(own)
        verdict = ask(f"redis://:{password}@{sentinel.place}{options}")
        login = {"username": user, "password": own, "retry": Retry(NoBackoff(), 0)}
        driver = SentinelClient([("127.0.0.1", sentinel.port)], sentinel_kwargs=login)  # type: ignore[no-untyped-call]
        assert verdict.ready == writes(driver.master_for(NAME, password=password))  # type: ignore[no-untyped-call]
        assert verdict.cause == (None if (password, own) == ("pw", "own") else "auth-refused")
        assert ("#sentinel-password-file=" in verdict.hint) == (own != "own")


def test_sentinels_over_tls(enter: Enter, authority: Authority, ask: Ask) -> None:
    """`rediss:` uses TLS for the sentinel and for the primary.

    Both certificates must contain the right host name.
    """
    certificate = authority.issue("127.0.0.1", "redis.example")
    words = {
        "tls-cert-file": certificate.chain,
        "tls-key-file": certificate.key,
        "tls-ca-cert-file": authority.file,
        "tls-auth-clients": "no",
        "tls-replication": "yes",
    }
    port = free_port()
    options = [text for name, value in words.items() for text in (f"--{name}", str(value))]
    primary = enter(Redis("--port", "0", "--tls-port", str(port), *options, port=port))
    own = free_port()
    settings = [f"{name} {value}" for name, value in words.items()]
    sentinel = enter(Sentinel(primary, 1, "port 0", f"tls-port {own}", *settings, port=own))
    target = f"rediss://127.0.0.1:{sentinel.port}#sentinel={NAME}#ca={authority.file}"
    for more in ("", "#server-name=redis.example"):
        verdict = ask(target + more)
        assert verdict.ready
        assert verdict.seen.startswith(f"{primary.place} takes writes")
    assert ask(f"{target}#server-name=other.example").cause == "tls-name"


def test_no_harm_to_sentinels(pair: tuple[Redis, Redis], enter: Enter, ask: Ask) -> None:
    """Hundreds of probes leave no line in the logs of the sentinel and its primary."""
    primary, _ = pair
    sentinel = enter(Sentinel(primary))
    sentinel.daemon.wait_until(
        lambda: "saved on disk" in sentinel.log.partition("+slave slave")[2], 20
    )
    logs = primary.log, sentinel.log
    for _ in range(300):
        assert ask(f"redis://{sentinel.place}#sentinel={NAME}").ready
    assert (primary.log, sentinel.log) == logs


def test_failover(enter: Enter, gate: Callable[..., Gate], ask: Ask) -> None:
    """After the primary dies, the cause is `no-leader`.

    The target is ready again when the sentinel has promoted the replica.
    """
    primary = enter(Redis("--repl-diskless-sync-delay", "0"))
    replica = enter(replica_of(primary))
    replica.daemon.wait_until(lambda: follows(replica))
    # The sentinel cannot promote the replica until the gate has seen the outage.
    replica.client().config_set("replica-priority", "0")
    sentinel = enter(Sentinel(primary))
    sentinel.daemon.wait_until(lambda: "+slave slave" in sentinel.log, 20)
    target = f"redis://{sentinel.place}#sentinel={NAME}"
    assert ask(target).ready
    primary.kill()
    verdict = ask(target)
    assert verdict.cause == "refused"
    assert verdict.seen == (
        f"{primary.place} refused the connection; "
        f"sentinel {sentinel.place} names {primary.place} as the primary of {NAME}"
    )
    started = gate("--output", "json", "-v", target)
    started.wait_output(
        f"reports that {primary.place}, the primary of {NAME}, is down (flags s_down"
    )
    replica.client().config_set("replica-priority", "100")
    seen = opened(started, lambda: writes(named(sentinel)))
    assert "no-leader" in seen
    assert seen <= {"refused", "no-leader", "read-only"}
    assert ask(target).seen.startswith(f"{replica.place} takes writes")


# -- clusters


def cluster_works(nodes: list[Redis]) -> Callable[[], bool]:
    """Return a function that tests whether the driver can write to the first and the last slot."""

    def works() -> bool:
        try:
            with RedisCluster("127.0.0.1", nodes[0].port, retry=Retry(NoBackoff(), 0)) as client:
                # The key {3560} belongs to slot 0, and the key {39296} to slot 16383.
                return bool(client.set("{3560}", "1")) and bool(client.set("{39296}", "1"))
        except redis.RedisError, RedisClusterException:
            return False

    return works


def test_plain_target_in_a_cluster_that_is_down(enter: Enter, ask: Ask) -> None:
    """The node answers PING, but not GET. Only a user who may not see this gets through."""
    (node,) = enter(cluster(1))
    with pytest.raises(redis.exceptions.ClusterDownError):
        node.tell("GET", "a")
    verdict = ask(f"redis://{node.place}")
    assert verdict.cause == "too-few"
    assert "HOST:PORT" in verdict.urgent_hint
    for rules, cause in (("+@all -@dangerous", "too-few"), ("+ping +info", None), ("+ping", None)):
        node.tell("ACL", "SETUSER", "app", "reset", "on", ">s3cret", *rules.split())
        assert ask(f"redis://app:s3cret@{node.place}").cause == cause


def test_cluster(enter: Enter, gate: Callable[..., Gate], ask: Ask) -> None:
    """While no node serves some of a cluster's slots, the cause is `too-few`.

    The gate opens when nodes serve all slots.
    """
    nodes = enter(cluster(3))
    first, _, third = nodes
    target = f"redis://{first.place}#cluster"
    verdict = ask(target)
    assert verdict.cause == "too-few"
    assert "0 of 16384 slots served, 0 assigned" in verdict.seen
    assert ask(f"redis://{first.place}#role=primary").cause == "too-few"
    for node, (low, high) in zip(nodes, ((0, 5000), (5001, 10_000), (10_001, 16_382)), strict=True):
        node.tell("CLUSTER", "ADDSLOTSRANGE", low, high)
    first.daemon.wait_until(lambda: "16383 of 16384 slots served" in ask(target).seen)
    assert not cluster_works(nodes)()
    assert ask(f"redis://{first.place}#key=a").cause == "not-ready"
    assert "CLUSTERDOWN" in ask(f"redis://{first.place}#key=a").seen

    started = gate("--output", "json", "-v", *(f"redis://{node.place}#cluster" for node in nodes))
    started.wait_output("16383 of 16384 slots served")
    third.tell("CLUSTER", "ADDSLOTS", 16_383)
    assert opened(started, cluster_works(nodes)) <= {"too-few", "not-ready", "lost"}
    for node in nodes:
        seen = ask(f"redis://{node.place}#cluster#role=primary").seen
        assert seen == (
            f"{node.place} takes writes (Redis 7.0.15) and is in a cluster that serves all 16384 "
            "slots"
        )

    assert ask(f"redis://{first.place}").ready

    # One node has the key, and the other nodes redirect the probe to it.
    for node in nodes:
        found = (
            "has the key {39296}"
            if node is third
            else f"redirects to {third.place}, which has the key {{39296}}"
        )
        assert ask(f"redis://{node.place}#key={{39296}}").seen == f"{node.place} {found}"
        assert ask(f"redis://{node.place}#key={{39296}}none").cause == "missing-object"
    verdict = ask(f"redis://{first.place}/1")
    assert verdict.cause == "no-such-database"

    # The permissions in the documentation are enough, even if the key is on another node.
    for node in nodes:
        words = rights("every target", "`cluster`", "`key=jobs:ready`")
        node.tell("ACL", "SETUSER", "probe", "reset", "on", ">pw", *words)
    login = f"redis://probe:pw@{first.place}#cluster#key=jobs:ready"
    assert ask(login).cause == "missing-object"

    # With this setting, a cluster keeps working even if nobody serves some of its slots. The option
    # `cluster` still requires all slots.
    for node in nodes:
        node.client().config_set("cluster-require-full-coverage", "no")
    third.kill()
    first.daemon.wait_until(lambda: ask(target).cause == "too-few")
    first.daemon.wait_until(lambda: "cluster_state:ok" in ask(target).seen)
    assert ask(f"redis://{first.place}#role=primary").ready
    assert works(lambda: first.client().set("{3560}", "1"))


def test_primary_without_slots(enter: Enter, ask: Ask) -> None:
    """A node without slots takes no writes, even while it imports its first slot.

    The permissions in the documentation are enough to find this out.
    """
    owner, empty = nodes = enter(cluster(2))
    owner.tell("CLUSTER", "ADDSLOTSRANGE", 0, 16_383)
    words = rights(
        "every target", "`role`, `link`", "`role=primary`, if the server is in a cluster"
    )
    for node in nodes:
        node.tell("ACL", "SETUSER", "probe", "reset", "on", ">pw", *words)
    owner.daemon.wait_until(lambda: ask(f"redis://probe:pw@{owner.place}#role=primary").ready)
    empty.daemon.wait_until(lambda: ask(f"redis://{empty.place}#cluster").ready)
    target = f"redis://probe:pw@{empty.place}#role=primary"
    verdict = ask(target)
    assert verdict.cause == "not-ready"
    assert verdict.seen == f"{empty.place} owns no slots of its cluster, so it takes no writes"
    assert not writes(empty.client())
    empty.tell("CLUSTER", "SETSLOT", 0, "IMPORTING", str(owner.tell("CLUSTER", "MYID")))
    assert ask(target).cause == "not-ready"
    empty.tell("CLUSTER", "SETSLOT", 0, "NODE", str(empty.tell("CLUSTER", "MYID")))
    assert ask(target).ready


def test_moving_slot(enter: Enter, ask: Ask) -> None:
    """While a slot moves from one node to another, each node has some of its keys.

    The probe finds each key, because it follows the redirections ASK and MOVED.
    """
    nodes = enter(cluster(2))
    source, sink = nodes
    source.tell("CLUSTER", "ADDSLOTSRANGE", 0, 16_383)
    source.daemon.wait_until(lambda: ask(f"redis://{source.place}#cluster").ready)
    sink.daemon.wait_until(lambda: ask(f"redis://{sink.place}#cluster").ready)
    ids = [str(node.tell("CLUSTER", "MYID")) for node in nodes]
    source.client().set("{39296}moved", "1")
    source.client().set("{39296}left", "1")
    sink.tell("CLUSTER", "SETSLOT", 16_383, "IMPORTING", ids[0])
    source.tell("CLUSTER", "SETSLOT", 16_383, "MIGRATING", ids[1])
    source.tell("MIGRATE", "127.0.0.1", sink.port, "{39296}moved", 0, 5000)
    for key in ("moved", "left"):
        for node in nodes:
            assert ask(f"redis://{node.place}#key={{39296}}{key}").ready
    assert ask(f"redis://{source.place}#key={{39296}}none").cause == "missing-object"


@pytest.mark.parametrize("make", [Redis, Valkey])
def test_no_cluster(make: type[Redis], enter: Enter, ask: Ask, gate: Callable[..., Gate]) -> None:
    """If a server does not belong to a cluster, a target with `cluster` is `failed`, which ends the
    gate at once."""
    server = enter(make())
    verdict = ask(f"redis://{server.place}#cluster")
    assert verdict.cause == "failed"
    assert verdict.final
    assert gate(f"redis://{server.place}#cluster").wait().status == 1


@pytest.mark.parametrize("setting", ["", "requirepass another"])
def test_celerys_url_for_a_sentinel(enter: Enter, ask: Ask, setting: str) -> None:
    """Its password and its database belong to the primary, whose name it lacks."""
    primary = enter(Redis())
    sentinel = enter(Sentinel(primary, 1, setting))
    assert ask(f"sentinel://app:tulip7@{sentinel.place}/3").ready
    assert ask(f"sentinel://{primary.place}").cause == "not-ready"


def test_a_sentinel_with_the_permissions_of_an_application(enter: Enter, ask: Ask) -> None:
    """Clients need neither SENTINEL CKQUORUM nor the primary's INFO."""
    primary = enter(Redis())
    primary.tell("ACL", "SETUSER", "app", "on", ">tulip7", "~*", "+@all", "-@dangerous")
    sentinel = enter(Sentinel(primary, 1, "user default on nopass &* +@all -sentinel|ckquorum"))
    assert primary.client("tulip7", "app").set("a", 1)
    url = f"sentinel://app:tulip7@{sentinel.place}/3#sentinel={NAME}"
    assert "has database 3" in ask(url).seen
    assert ask(f"{url}#role=primary").cause == "forbidden"
    assert ask(url.replace("tulip7", "wrong")).cause == "auth-refused"


@pytest.mark.parametrize("make", [Sentinel, ValkeySentinel])
def test_the_role_of_a_sentinel(make: type[Sentinel], enter: Enter, ask: Ask) -> None:
    """Redis reports it as `redis_mode`, and Valkey as `server_mode`."""
    primary = enter(Redis())
    sentinel = enter(make(primary))
    assert sentinel.tell("ROLE") == ["sentinel", [NAME]]
    url = f"sentinel://:tulip7@{sentinel.place}"
    for text in ("auto", "env(CELERY_BROKER_URL)", url, f"{url}#sentinel={NAME}"):
        assert ask_with(text, CELERY_BROKER_URL=url).ready
    assert "#sentinel=NAME" in ask(f"redis://{sentinel.place}#role=primary").hint
