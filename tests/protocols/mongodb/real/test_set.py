"""Tests of `mongodb:` with real replica sets and a router. PyMongo must agree with the verdicts."""

import contextlib
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from pymongo.errors import OperationFailure, PyMongoError

from harness.attempts import Ask, ask_with
from harness.daemon import Daemon
from harness.fixtures import Enter
from harness.netns import NetworkNamespace
from harness.opening import opened
from harness.ports import free_port
from harness.process import Gate, need, need_cached
from harness.protocols.mongodb.server import MongoDB, client, initiate, reads, writes
from harness.sockets import Behaviour, Connection, Server
from tools.servers import maven

pytestmark = pytest.mark.xdist_group("mongodb")

LOGIN = "app:app-secret"


def connects(url: str) -> bool:
    """Return True if the driver can read with the read preference of the URL."""
    with contextlib.suppress(PyMongoError), client(url) as driver:
        driver.shop.t.find_one()
        return True
    return False


class Three:
    """A replica set with three members.

    `places` are their addresses, as the configuration lists them.
    """

    def __init__(self, *members: MongoDB) -> None:
        self.a, self.b, self.c = self.members = members
        self.places = [node.place for node in members]
        self.url = f"mongodb://{','.join(self.places)}/"

    def elect(self, leader: MongoDB) -> None:
        """Make one member the primary and the others its secondaries."""
        for node in self.members:
            # This ends the effect of `depose`. A primary refuses the command.
            with contextlib.suppress(OperationFailure):
                node.run("replSetFreeze", 0)
        leader.elect()
        self._wait_primary(leader.place)

    def depose(self) -> None:
        """Make all members secondaries, and prevent elections."""
        primary = next(node for node in self.members if node.run("hello")["isWritablePrimary"])
        for node in self.members:
            if node is not primary:
                node.run("replSetFreeze", 600)
        primary.run("replSetStepDown", 600, force=True)
        self._wait_primary(None)

    def _wait_primary(self, place: str | None) -> None:
        for node in self.members:
            node.wait_until(lambda node=node: node.run("hello").get("primary") == place)  # type: ignore[misc]

    def configure(self, number: int, **fields: object) -> None:
        """Change a member's entry in the configuration, or add an entry if there is none."""
        config = self.a.run("replSetGetConfig")["config"]
        config["version"] += 1
        others = [node for node in config["members"] if node["_id"] != number]
        mine = [node for node in config["members"] if node["_id"] == number]
        config["members"] = [*others, {"_id": number, **(mine[0] if mine else {}), **fields}]
        self.a.run("replSetReconfig", config)


@pytest.fixture(scope="module")
def rs0() -> Iterator[Three]:
    """Return a replica set. Tests use the fixture `three` instead."""
    with contextlib.ExitStack() as stack:
        members = [MongoDB(set_name="rs0") for _ in range(3)]
        for node in members:
            stack.enter_context(node)
        initiate(*members)
        members[0].add_user("app", "app-secret", "SCRAM-SHA-256")
        yield Three(*members)


@pytest.fixture
def three(rs0: Three) -> Three:
    """Return a replica set whose first member is the primary."""
    rs0.elect(rs0.a)
    return rs0


@contextlib.contextmanager
def recovering(*members: MongoDB) -> Iterator[None]:
    """Put secondaries into the state RECOVERING, in which they serve no reads."""
    for node in members:
        node.run("replSetMaintenance", True)
    yield
    for node in members:
        node.run("replSetMaintenance", False)
        node.wait_until(lambda node=node: node.run("hello")["secondary"])  # type: ignore[misc]


def forward(connect: Callable[[], socket.socket]) -> Behaviour:
    """Return the behaviour of a proxy that forwards each connection to the socket that `connect`
    opens."""

    def behave(connection: Connection) -> None:
        with contextlib.suppress(OSError), connect() as upstream:

            def send_back() -> None:
                with contextlib.suppress(OSError):
                    while data := upstream.recv(65_536):
                        connection.write(data)

            thread = threading.Thread(target=send_back, daemon=True)
            thread.start()
            while data := connection.read():
                upstream.sendall(data)
            upstream.shutdown(socket.SHUT_RDWR)
            thread.join(10)

    return behave


# -- a set with a primary


@pytest.mark.parametrize(
    ("written", "driver", "cause", "seen"),
    [
        ("", "", None, "is the primary of rs0 and answers commands"),
        ("?replicaSet=rs0", "?replicaSet=rs0", None, "is the primary of rs0 and answers commands"),
        ("#replica-set=rs0", "?replicaSet=rs0", None, "is the primary of rs0 and answers commands"),
        ("#role=primary", "", None, "is the primary of rs0 and reports that it takes writes"),
        (
            "?REPLICASET=rs0#role=primary",
            "?replicaSet=rs0",
            None,
            "and reports that it takes writes",
        ),
        ("?directConnection=true#role=primary", "?directConnection=true", None, "takes writes"),
        ("?replicaSet=rs0#min-members=3", "?replicaSet=rs0", None, "; 3 members serve clients"),
        (
            "?replicaSet=rs1",
            "?replicaSet=rs1",
            "missing-object",
            "the primary of rs0, not a member of rs1",
        ),
        ("#min-members=4", None, "too-few", "3 of 4 members serve clients: "),
    ],
)
def test_primary(
    three: Three, ask: Ask, written: str, driver: str | None, cause: str | None, seen: str
) -> None:
    """A target with the primary's address is ready exactly when the driver can read.

    The driver gets the options that match those in the target. It has no option like `min-members`.
    """
    verdict = ask(f"mongodb://{three.a.place}/{written}")
    assert verdict.cause == cause
    assert seen in verdict.seen
    if driver is not None:
        assert reads(client(f"mongodb://{three.a.place}/{driver}")) == verdict.ready


def test_primary_is_found(three: Three, ask: Ask) -> None:
    """The probe finds the primary through any member of the replica set."""
    for leader in (three.c, three.a):
        three.elect(leader)
        for hosts in (three.a.place, three.b.place, ",".join(three.places)):
            verdict = ask(f"mongodb://{hosts}/?replicaSet=rs0#role=primary")
            assert verdict.seen.startswith(
                f"{leader.place} is the primary of rs0 and reports that it takes writes"
            )
            assert writes(client(f"mongodb://{hosts}/?replicaSet=rs0"))


def test_several_hosts(three: Three, ask: Ask) -> None:
    """If a target has several hosts, one that works is enough."""
    with Server(opened=False) as dead:
        hosts = f"{dead.address},{three.b.place}"
        assert ask(f"mongodb://{hosts}/").ready
        assert ask(f"mongodb://{hosts}/?replicaSet=rs0#role=primary").ready
        assert writes(client(f"mongodb://{hosts}/?replicaSet=rs0"))


def test_direct_connection(three: Three, ask: Ask) -> None:
    """With `directConnection=true` the probe connects only to the member in the target."""
    target = f"mongodb://{three.b.place}/?directConnection=true"
    verdict = ask(f"{target}#role=primary")
    assert verdict.cause == "read-only"
    assert verdict.seen.endswith(f"a secondary of rs0, whose primary is {three.a.place}")
    assert not writes(client(target))
    assert ask(f"{target}#role=secondary").ready
    assert reads(client(target), "secondary")


def test_secondary(three: Three, ask: Ask) -> None:
    """With `role=secondary`, the probe finds a secondary through the primary.

    If no secondary serves reads, the cause is `starting`.
    """
    target = f"mongodb://{three.a.place}/#role=secondary"
    assert " is a secondary of rs0 and serves reads" in ask(target).seen
    assert reads(client(f"mongodb://{three.a.place}/?replicaSet=rs0"), "secondary")
    with recovering(three.b, three.c):
        assert ask(target).cause == "starting"
        assert not reads(client(f"mongodb://{three.a.place}/?replicaSet=rs0"), "secondary")
        assert ask(f"mongodb://{three.b.place}/").cause == "starting"
        assert not reads(three.b.client(), "secondaryPreferred")


def test_members_are_counted(three: Three, ask: Ask) -> None:
    """`min-members` counts the primary and the secondaries.

    It also counts those that are not in the target.
    """
    target = f"mongodb://{three.b.place}/#min-members=3"
    assert ask(target).seen.endswith("3 members serve clients")
    with recovering(three.b):
        verdict = ask(target)
        assert verdict.cause == "too-few"
        assert verdict.seen.startswith("2 of 3 members serve clients: ")
        assert f"{three.b.place} is a member of rs0 that is starting" in verdict.seen


def test_hidden_member(three: Three, ask: Ask) -> None:
    """A hidden member of a replica set is not ready, because drivers do not use it."""
    three.configure(1, hidden=True, priority=0)
    try:
        verdict = ask(f"mongodb://{three.b.place}/")
        assert verdict.cause == "not-ready"
        assert "a hidden member of rs0, so clients do not use it" in verdict.seen
        assert ask(f"{three.url}#min-members=3").cause == "too-few"
    finally:
        three.configure(1, hidden=False, priority=1)


def test_arbiter(three: Three, ask: Ask, enter: Enter) -> None:
    """An arbiter is not ready, because it has no data."""
    arbiter = enter(MongoDB(set_name="rs0"))
    three.a.run("setDefaultRWConcern", defaultWriteConcern={"w": 1})
    three.configure(3, host=arbiter.place, arbiterOnly=True)
    arbiter.wait_until(lambda: "arbiterOnly" in arbiter.run("hello"))
    verdict = ask(f"mongodb://{arbiter.place}/")
    assert verdict.cause == "not-ready"
    assert "is an arbiter of rs0 and has no data" in verdict.seen
    assert not reads(arbiter.client(), "secondaryPreferred")
    assert ask(f"{three.url}#min-members=4").cause == "too-few"
    assert ask(f"mongodb://{arbiter.place}/?replicaSet=rs0#role=primary").ready


# -- a set without a primary


def test_no_primary(three: Three, ask: Ask) -> None:
    """If a replica set has no primary, the cause is `no-leader`.

    With `role=secondary`, the target is ready. The driver can read from a secondary, but cannot
    write.
    """
    three.depose()
    verdict = ask(f"{three.url}?replicaSet=rs0#role=primary")
    assert verdict.cause == "no-leader"
    assert f"{three.a.place} is a secondary of rs0, which has no primary" in verdict.seen
    assert not writes(client(f"{three.url}?replicaSet=rs0"))
    assert ask(f"{three.url}?replicaSet=rs0#role=secondary").ready
    assert reads(client(f"{three.url}?replicaSet=rs0"), "secondary")


def test_auto_needs_a_primary(three: Three) -> None:
    """A secondary is enough if the driver finds the primary through it."""
    secondary = f"mongodb://{three.b.place}/"
    assert ask_with("auto", MONGO_URL=secondary).ready
    direct = f"mongodb://{LOGIN}@{three.b.place}/?directConnection=true"
    assert ask_with("auto", MONGO_URL=direct).cause == "read-only"
    three.depose()
    assert ask_with("auto", MONGO_URL=secondary).cause == "no-leader"


def test_login_follows_the_read_preference(three: Three, ask: Ask) -> None:
    """With a login, a set without a primary is ready only if the driver can read from it."""
    assert ask(f"mongodb://{LOGIN}@{three.b.place}/").seen.startswith(three.a.place)
    three.depose()
    for query, cause in (
        ("", "no-leader"),
        ("?replicaSet=rs0", "no-leader"),
        ("?readPreference=secondary", None),
        ("?readPreference=primaryPreferred", None),
        ("?directConnection=true", None),
    ):
        url = f"mongodb://{LOGIN}@{three.b.place}/{query}"
        assert ask(url).cause == cause, query
        assert connects(url) == (cause is None), query
    assert ask(f"mongodb://{LOGIN}@{three.b.place}/#role=secondary").ready


def test_election(three: Three, gate: Callable[..., Gate]) -> None:
    """During an election, the gate waits.

    It opens when the new primary takes writes, not earlier.
    """
    three.depose()
    started = gate("--output", "json", "-v", f"{three.url}?replicaSet=rs0#role=primary")
    started.wait_output("no-leader")
    electing = threading.Thread(target=three.elect, args=[three.c])
    electing.start()
    try:
        assert opened(started, lambda: writes(three.c.client())) == {"no-leader"}
    finally:
        electing.join()


def test_member_that_shuts_down(three: Three, ask: Ask) -> None:
    """While a member shuts down, the cause is `not-ready`."""
    target = f"mongodb://{three.c.place}/"

    def shut_down() -> None:
        with contextlib.suppress(PyMongoError):
            three.c.run("shutdown", timeoutSecs=60)

    thread = threading.Thread(target=shut_down)
    thread.start()
    try:
        three.c.wait_until(lambda: not ask(target).ready)
        verdict = ask(target)
        assert verdict.cause == "not-ready"
        assert "error 91 ShutdownInProgress" in verdict.seen
        assert not reads(three.c.client(), "secondaryPreferred")
    finally:
        three.c.stop(9)
        thread.join()
        three.c.start()
        three.c.wait_until(lambda: ask(target).ready)


# -- new sets, and restarts


def test_not_initiated(ask: Ask, gate: Callable[..., Gate]) -> None:
    """If a replica set has no configuration yet, the hint suggests `rs.initiate()`.

    The gate opens when the new set takes writes, not earlier. The same is true after a restart.
    """
    with MongoDB(set_name="rs0") as server:
        target = f"mongodb://{server.place}/?replicaSet=rs0#role=primary"
        verdict = ask(target)
        assert verdict.cause == "not-ready"
        assert (
            "not part of a configured replica set: Does not have a valid replica set config"
            in verdict.seen
        )
        assert "rs.initiate()" in verdict.hint
        assert not writes(client(f"mongodb://{server.place}/?replicaSet=rs0"))
        started = gate("--output", "json", "-v", target)
        started.wait_output("not-ready")
        initiate(server)
        causes = opened(started, lambda: writes(server.client()))
        assert causes <= {"not-ready", "starting", "no-leader"}
        server.stop(9)
        started = gate("--output", "json", "-v", target)
        started.wait_output("refused")
        server.start()
        causes = opened(started, lambda: writes(server.client()))
        assert causes <= {"refused", "not-ready", "starting", "no-leader"}


# -- a router


def test_router(ask: Ask, enter: Enter) -> None:
    """A router (mongos) is ready with `role=primary` but not with `role=secondary`.

    The driver treats it in the same way.
    """
    server = enter(MongoDB("--configsvr", set_name="config"))
    initiate(server)
    port = free_port()
    words = (f"--configdb=config/{server.place}", "--bind_ip=127.0.0.1", "--nounixsocket")
    router = enter(Daemon(need_cached("mongos"), f"--port={port}", *words))
    place = f"127.0.0.1:{port}"
    router.wait_until(lambda: ask(f"mongodb://{place}").ready)
    with client(f"mongodb://{place}/") as admin:
        # The server becomes the only shard.
        admin.admin.command("transitionFromDedicatedConfigServer")
    verdict = ask(f"mongodb://{place}#role=primary")
    assert verdict.seen.startswith(f"{place} is a router (mongos) and reports that it takes writes")
    assert writes(client(f"mongodb://{place}/"))
    assert ask(f"mongodb://{place}#role=secondary").cause == "not-ready"
    # With another signal, it takes 10 s to end.
    router.stop(9)


# -- proxies and unreachable names


def test_proxy_in_front_of_a_set(three: Three, ask: Ask) -> None:
    """A target can contain the address of a proxy that the replica set does not list.

    To find the primary, the probe connects to the names that the set lists. Drivers do the same.
    """
    way = forward(lambda: socket.create_connection(("127.0.0.1", three.a.port)))
    with Server(way) as proxy:
        assert ask(f"mongodb://{proxy.address}/").seen.startswith(proxy.address)
        verdict = ask(f"mongodb://{proxy.address}/#role=primary")
        assert verdict.seen.startswith(f"{three.a.place} is the primary of rs0")
        direct = ask(f"mongodb://{proxy.address}/?directConnection=true#role=primary")
        assert direct.seen.startswith(f"{proxy.address} is the primary of rs0")


def test_listed_names_out_of_reach(enter: Enter, ask: Ask) -> None:
    """With `replicaSet` or `role`, the probe must be able to connect to the names that the replica
    set lists.

    It is not enough that the address in the target works. Drivers have the same requirement.
    """
    netns = enter(NetworkNamespace("10.53.0.2"))
    server = enter(MongoDB(host="127.0.53.7", set_name="rs0", inside=[netns]))
    initiate(server)
    proxy = enter(Server(forward(lambda: netns.connect("127.0.53.7", server.port))))
    assert ask(f"mongodb://{proxy.address}/").ready
    for written in ("?replicaSet=rs0", "#role=primary", "?replicaSet=rs0#role=primary"):
        verdict = ask(f"mongodb://{proxy.address}/{written}")
        assert verdict.cause == "refused", verdict.seen
        assert verdict.seen.startswith(
            f"rs0 lists {server.place} as its primary, but {server.place} refused"
        )
        assert "rs.conf()" in verdict.hint
    assert not writes(client(f"mongodb://{proxy.address}/?replicaSet=rs0"))
    server.run("createUser", "app", pwd="app-secret", roles=[])
    for query in ("", "?readPreference=nearest", "?directConnection=true"):
        url = f"mongodb://{LOGIN}@{proxy.address}/{query}"
        assert ask(url).ready == connects(url) == ("direct" in query)
    direct = f"mongodb://{proxy.address}/?directConnection=true"
    assert writes(client(direct))
    assert ask(f"{direct}#role=primary").ready


def java_connects(url: str) -> bool:
    """Return True if Java's driver can log in, and run a command."""
    jars = maven.folder("mongodb-driver") / "libs"
    if not jars.exists():
        pytest.skip("needs MongoDB's driver for Java (python -m tools.install services)")
    program = str(Path(__file__).with_name("Ping.java"))
    command = [need("java", "default-jdk-headless"), "-cp", f"{jars}/*", program, url]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0 or "com.mongodb.Mongo" in done.stderr, done.stderr
    return done.returncode == 0


def test_a_single_host_in_java(enter: Enter, ask: Ask) -> None:
    """Without `replicaSet`, Java's driver ignores the names that the set lists."""
    netns = enter(NetworkNamespace("10.53.0.2"))
    server = enter(MongoDB(host="127.0.53.7", set_name="rs0", inside=[netns]))
    initiate(server)
    server.run("createUser", "app", pwd="app-secret", roles=[])
    proxy = enter(Server(forward(lambda: netns.connect("127.0.53.7", server.port))))
    start = f"mongodb://{LOGIN}@{proxy.address}/?serverSelectionTimeoutMS=3000"
    for url in (start, f"{start}&replicaSet=rs0", start.replace("app-secret", "wrong")):
        assert java_connects(url) == (url == start)
        for text in ("auto", "env(SPRING_DATA_MONGODB_URI)"):
            assert ask_with(text, SPRING_DATA_MONGODB_URI=url).ready == (url == start)
    assert "?directConnection=true" in ask(start).hint
