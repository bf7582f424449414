"""Tests of `mongodb:` with scripted members, for states and errors that a real server does not show
on demand.

PyMongo must agree with the verdicts. This shows that the probe understands the replies as the
driver does.
"""

from collections.abc import Sequence
from unittest import mock

import pytest

from harness.attempts import Ask, ask_with
from harness.fixtures import Enter
from harness.ports import free_port
from harness.protocols.mongodb.server import (
    Document,
    Member,
    client,
    error,
    primary,
    secondary,
    standalone,
    writes,
)
from harness.sockets import Server, hang
from harness.tls import TLS, Authority

pytestmark = pytest.mark.xdist_group("mongodb")


class Three:
    """A replica set with three members.

    `places` are the members' addresses, as the set's configuration lists them.
    """

    def __init__(self, members: Sequence[Member]) -> None:
        self.a, self.b, self.c = self.members = tuple(members)
        self.places = [node.address for node in members]
        self.url = f"mongodb://{','.join(self.places)}/"

    def elect(self, number: int | None) -> None:
        """Make one member the primary and the others its secondaries.

        With None, the set has no primary.
        """
        leader = "" if number is None else self.places[number]
        for place, node in zip(self.places, self.members, strict=True):
            if place == leader:
                node.hello = primary(place, self.places)
            else:
                node.hello = secondary(place, self.places, of=leader)


@pytest.fixture
def three(enter: Enter) -> Three:
    """Return a replica set with three members, of which the first is the primary."""
    made = Three([enter(Member()) for _ in range(3)])
    made.elect(0)
    return made


def test_a_passive_member(three: Three, ask: Ask) -> None:
    """A set lists its members with priority 0 apart from the others. Clients read from them."""
    three.b.shut()
    for member in three.members:
        member.hello |= {"hosts": three.places[:2], "passives": three.places[2:]}
    assert ask(
        f"mongodb://{three.a.address}/?replicaSet={three.a.hello['setName']}#role=secondary"
    ).ready


# -- one server


def test_read_only_server(ask: Ask, enter: Enter) -> None:
    """A server in read-only mode is ready.

    With `role=primary`, it is not, and the cause is `read-only`.
    """
    server = enter(Member(standalone(readOnly=True)))
    assert ask(f"mongodb://{server.address}").ready
    assert ask(f"mongodb://{server.address}#role=primary").cause == "read-only"


@pytest.mark.slow
def test_standalone_among_several_hosts(ask: Ask, enter: Enter) -> None:
    """With a login, the probe ignores a standalone server among several hosts, as the driver
    does."""
    hosts = f"{enter(Member()).address},{enter(Member()).address}"
    assert "drivers ignore" in ask(f"mongodb://app:app-secret@{hosts}/").seen
    assert not writes(client(f"mongodb://{hosts}/"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "refusal",
    [
        error(59, "CommandNotFound", "no such command: 'hello'"),
        error(115, "CommandNotSupported", "Command Hello not supported prior to authentication"),
    ],
    ids=["old MongoDB", "Cosmos DB"],
)
def test_server_without_hello(refusal: Document, ask: Ask, enter: Enter) -> None:
    """The probe starts with `isMaster`, as the driver does, so a server may reject `hello`."""
    server = enter(Member())
    server.replies["hello"] = refusal
    assert ask(f"mongodb://{server.address}#role=primary").ready
    assert server.commands == ["isMaster", "ping"]
    assert server.requests[0] == {"isMaster": 1, "helloOk": True, "$db": "admin"}
    assert writes(client(f"mongodb://{server.address}/"))


def test_behind_a_load_balancer(ask: Ask, enter: Enter) -> None:
    """An older router behind a load balancer accepts only `hello` with `loadBalanced`.

    The first request of `auto` lacks the URL's parameters, but its refusal does not stop the login.
    """
    router = enter(Member(standalone(msg="isdbgrid")))
    router.replies["isMaster"] = error(354, "LoadBalancerSupportMismatch", "not enabled")
    router.replies["saslStart"] = error(18, "AuthenticationFailed", "Authentication failed.")
    assert ask(f"mongodb://{router.address}/?loadBalanced=true").ready
    assert router.requests[0] == {"hello": 1, "loadBalanced": True, "$db": "admin"}
    assert ask(f"mongodb://{router.address}/?loadBalanced=false").cause == "unsupported"
    place = f"{router.address}/?loadBalanced=true"
    assert ask_with("auto", MONGODB_URI=f"mongodb://{place}").ready
    assert ask_with("auto", MONGODB_URI=f"mongodb://app:tulip7@{place}").cause == "auth-refused"


# -- a set


def test_fewest_connections(three: Three, ask: Ask) -> None:
    """The probe connects only to the member in the target and to the primary."""
    three.elect(2)
    assert ask(f"mongodb://{three.places[0]}/#role=primary").ready
    assert [len(node.connections) for node in three.members] == [1, 0, 1]
    assert three.c.commands == ["isMaster", "ping"]


@pytest.mark.slow
def test_elected_but_not_writable(ask: Ask, enter: Enter) -> None:
    """A new primary first reports that it is a secondary and that it is the set's primary.

    Until it takes writes, the set has no primary.
    """
    server = enter(Member())
    server.hello = secondary(server.address, [server.address], of=server.address)
    verdict = ask(f"mongodb://{server.address}/?replicaSet=rs0#role=primary")
    assert verdict.cause == "no-leader"
    assert not writes(client(f"mongodb://{server.address}/?replicaSet=rs0"))


@pytest.mark.slow
@pytest.mark.parametrize("how", ["refused", "name"])
def test_primary_out_of_reach(three: Three, ask: Ask, how: str) -> None:
    """If the probe cannot connect to the primary, the verdict names it.

    The hint suggests checking the names in `rs.conf()`.
    """
    lost = "mongo-9.nowhere.invalid:27017" if how == "name" else three.places[0]
    hosts = [lost, *three.places[1:]]
    three.b.hello = secondary(three.places[1], hosts, of=lost)
    three.c.hello = secondary(three.places[2], hosts, of=lost)
    three.a.shut()
    verdict = ask(f"mongodb://{three.places[1]}/?replicaSet=rs0#role=primary")
    assert verdict.cause == ("name-not-found" if how == "name" else "refused")
    assert verdict.seen.startswith(f"rs0 lists {lost} as its primary, but ")
    assert "rs.conf()" in verdict.hint
    driver = client(f"mongodb://{three.places[1]}/?replicaSet=rs0")
    assert not writes(driver)


def test_dead_primary_in_the_target(three: Three, ask: Ask) -> None:
    """If the primary in the target is down, the hint does not blame the configuration of the
    replica set."""
    three.a.shut()
    verdict = ask(f"{three.url}?replicaSet=rs0#role=primary")
    assert verdict.cause == "refused"
    assert verdict.seen.startswith(f"rs0 lists {three.places[0]} as its primary, but ")
    assert not verdict.hint


@pytest.mark.slow
def test_another_set(three: Three, ask: Ask, enter: Enter) -> None:
    """If one host in a target belongs to another replica set, the target is not ready.

    This is true wherever the host is in the list.
    """
    other = enter(Member())
    other.hello = primary(other.address, [other.address], name="rs1")
    for hosts in ([*three.places, other.address], [other.address, *three.places]):
        verdict = ask(f"mongodb://{','.join(hosts)}/?replicaSet=rs0")
        assert verdict.cause == "missing-object"
        assert verdict.seen == f"{other.address} is the primary of rs1, not a member of rs0"
    assert not writes(client(f"mongodb://{other.address}/?replicaSet=rs0"))


def test_another_set_behind_a_listed_primary(three: Three, ask: Ask, enter: Enter) -> None:
    """If one host in a target belongs to another replica set, the target is not ready.

    This is true even if the primary is not in the target.
    """
    other = enter(Member())
    other.hello = primary(other.address, [other.address], name="rs1")
    hosts = ",".join((*three.places[1:], other.address))
    assert ask(f"mongodb://{hosts}/?replicaSet=rs0#role=primary").cause == "missing-object"


@pytest.mark.slow
def test_names_ignore_case(three: Three, ask: Ask) -> None:
    """The probe ignores upper and lower case when it looks for a host in the replica set's
    configuration."""
    port = three.a.port
    three.a.hello = primary(f"LocalHost:{port}", [f"LocalHost:{port}"])
    verdict = ask(f"mongodb://localhost:{port}/?replicaSet=rs0#role=primary")
    assert verdict.ready
    assert len(three.a.connections) == 1
    assert writes(client(f"mongodb://localhost:{port}/?replicaSet=rs0"))


@pytest.mark.slow
def test_a_silent_member_leaves_time_for_others(three: Three, ask: Ask) -> None:
    """If a member does not reply, it uses only its share of the attempt, so the probe still checks
    the other members."""
    three.elect(2)
    three.a.behaviour = hang
    assert ask(f"{three.url}?replicaSet=rs0#role=primary", timeout=3).ready
    assert [len(node.connections) for node in three.members] == [1, 1, 1]
    assert [node.commands for node in three.members] == [[], ["isMaster"], ["isMaster", "ping"]]
    three.elect(0)
    verdict = ask(f"{three.url}?replicaSet=rs0#role=primary", timeout=1)
    assert verdict.cause == "no-reply"
    assert verdict.seen.startswith(f"rs0 lists {three.places[0]} as its primary, but ")


# -- errors


@pytest.mark.parametrize(
    ("reply", "cause"),
    [
        (
            error(91, "ShutdownInProgress", "The server is in quiesce mode and will shut down"),
            "not-ready",
        ),
        (error(1, "InternalError", "something failed"), "not-ready"),
        (error(11600, "InterruptedAtShutdown", "interrupted at shutdown"), "not-ready"),
        (error(94, "NotYetInitialized", "no replset config has been received"), "not-ready"),
        (error(13436, "NotPrimaryOrSecondary", "node is recovering"), "starting"),
        (error(11602, "InterruptedDueToReplStateChange", "operation was interrupted"), "starting"),
        (error(10107, "NotWritablePrimary", "not primary"), "no-leader"),
        (error(189, "PrimarySteppedDown", "primary stepped down"), "no-leader"),
        (error(13, "Unauthorized", "command hello requires authentication"), "auth-required"),
        (error(462, "IngressRequestRateLimitExceeded", "rate limit"), "overloaded"),
        (error(498870, "Location498870", "The apiVersion parameter is required"), "unsupported"),
        (error(123, "SomethingNew", "never seen before"), "protocol"),
        ({"ok": 0.0}, "protocol"),
    ],
)
@pytest.mark.parametrize("command", ["isMaster", "ping"])
def test_errors(ask: Ask, enter: Enter, reply: Document, cause: str, command: str) -> None:
    """Each error code leads to the right cause, and the verdict contains the code and the
    message."""
    server = enter(Member())
    server.replies = {command: reply}
    verdict = ask(f"mongodb://{server.address}")
    assert verdict.cause == cause
    assert str(reply.get("code", "")) in verdict.seen
    assert str(reply.get("errmsg", "")) in verdict.seen


@pytest.fixture
def guarded(enter: Enter) -> Member:
    """Return a server that offers logins with SCRAM."""
    server = enter(Member())
    server.hello = standalone(saslSupportedMechs=["SCRAM-SHA-1", "SCRAM-SHA-256"])
    return server


@pytest.mark.slow
@pytest.mark.parametrize(
    ("reply", "cause"),
    [
        (error(18, "AuthenticationFailed", "Authentication failed."), "auth-refused"),
        (error(11, "UserNotFound", "Could not find user"), "auth-refused"),
        (error(8000, "AtlasError", "bad auth : authentication failed"), "auth-refused"),
        (error(13, "Unauthorized", "not authorized on admin"), "forbidden"),
        (error(2, "BadValue", "Unsupported mechanism SCRAM-SHA-256"), "unsupported"),
        (error(91, "ShutdownInProgress", "shutting down"), "not-ready"),
    ],
)
def test_login_errors(guarded: Member, ask: Ask, reply: Document, cause: str) -> None:
    """Each error during a login leads to the right cause, and the driver fails as well."""
    guarded.replies["saslStart"] = reply
    url = f"mongodb://app:app-secret@{guarded.address}/"
    verdict = ask(url)
    assert verdict.cause == cause
    assert str(reply["errmsg"]) in verdict.seen
    assert not writes(client(url))


def test_a_refused_login_is_not_repeated(three: Three, ask: Ask) -> None:
    """After a refused login, the probe tries no other member, because that might lock the
    account."""
    for node in three.members:
        node.replies["saslStart"] = error(18, "AuthenticationFailed", "Authentication failed.")
    assert ask(f"mongodb://app:app-secret@{','.join(three.places)}/").cause == "auth-refused"
    assert sum(node.commands.count("saslStart") for node in three.members) == 1


def test_a_refusal_of_scram_locks_no_account(guarded: Member, ask: Ask) -> None:
    """MongoDB itself checks this password."""
    guarded.replies["saslStart"] = error(18, "AuthenticationFailed", "Authentication failed.")
    assert ask(f"mongodb://app:app-secret@{guarded.address}/").locks_no_account


@pytest.mark.parametrize("offered", [["MONGODB-X509"], ["GSSAPI", "PLAIN"], []])
def test_logins_without_scram(guarded: Member, ask: Ask, offered: list[str]) -> None:
    """If the user cannot log in with SCRAM, the probe skips the login."""
    guarded.hello = standalone(saslSupportedMechs=offered)
    verdict = ask(f"mongodb://app:app-secret@{guarded.address}/")
    assert (verdict.ready, verdict.login_unchecked) == (True, True)
    assert all(name in verdict.seen for name in offered)
    assert guarded.commands == ["isMaster", "isMaster", "ping"]


def test_logins_that_the_gate_does_not_start(guarded: Member, ask: Ask) -> None:
    """The gate sends neither a clear-text password without TLS, nor an empty password."""
    verdict = ask(f"mongodb://app:app-secret@{guarded.address}/?authMechanism=PLAIN")
    assert (verdict.ready, verdict.login_unchecked) == (True, True)
    assert ask(f"mongodb://app:@{guarded.address}").cause == "auth-refused"
    assert "saslStart" not in guarded.commands


@pytest.mark.slow
def test_login_with_plain(authority: Authority, ask: Ask, enter: Enter) -> None:
    """With `authMechanism=PLAIN`, the probe sends the password over TLS, as the driver does.

    Only MongoDB Enterprise has this login. Before version 4.4, an empty message had to end each
    login.
    """
    server = enter(Member(tls=TLS(authority.issue())))
    server.replies["saslStart"] = {"conversationId": 1, "done": False, "payload": b"", "ok": 1.0}
    server.replies["saslContinue"] = {"conversationId": 1, "done": True, "payload": b"", "ok": 1.0}
    url = f"mongodb://me:some-secret@{server.address}/?authMechanism=PLAIN&tls=true"
    assert ask(f"{url}#ca={authority.file}").seen.endswith("and accepts the login (PLAIN)")
    assert server.commands == ["isMaster", "saslStart", "saslContinue", "ping"]
    assert writes(client(url, tlsCAFile=str(authority.file)))
    logins = [request for request in server.requests if "saslStart" in request]
    assert [(sent["$db"], sent["mechanism"], sent["payload"]) for sent in logins] == [
        ("$external", "PLAIN", b"\0me\0some-secret")
    ] * 2


def test_a_refusal_of_plain_may_lock_the_account(
    authority: Authority, ask: Ask, enter: Enter
) -> None:
    """The server passes this password to LDAP."""
    server = enter(Member(tls=TLS(authority.issue())))
    server.replies["saslStart"] = error(18, "AuthenticationFailed", "Authentication failed.")
    url = f"mongodb://me:some-secret@{server.address}/?authMechanism=PLAIN#ca={authority.file}"
    verdict = ask(url)
    assert verdict.cause == "auth-refused"
    assert not verdict.locks_no_account


def test_a_python_without_md5(guarded: Member, ask: Ask) -> None:
    """In FIPS mode, the probe skips a login with SCRAM-SHA-1."""
    with mock.patch("hashlib.md5", side_effect=ValueError):
        verdict = ask(f"mongodb://app:app-secret@{guarded.address}/?authMechanism=SCRAM-SHA-1")
    assert (verdict.ready, verdict.login_unchecked) == (True, True)
    assert guarded.commands == ["isMaster", "isMaster", "ping"]


def test_only_a_secondary_has_that_role(three: Three, ask: Ask) -> None:
    """The primary serves reads, too, but does not count."""
    url = "mongodb://{}/?directConnection=true#role=secondary"
    assert ask(url.format(three.a.address)).cause == "not-ready"
    assert ask(url.format(three.b.address)).ready


def test_members_that_drivers_ignore(ask: Ask, enter: Enter) -> None:
    """These are a primary under an unlisted name, and a standalone server among several hosts."""
    unlisted = enter(Member(primary("127.0.0.1:1", ["127.0.0.1:1"])))
    assert not ask(f"mongodb://{unlisted.address}#role=primary").ready
    alone = enter(Member(standalone()))
    assert ask(f"mongodb://app:tulip7@{alone.address},127.0.0.1:1").cause == "not-ready"
    assert alone.commands == ["isMaster"]


@pytest.mark.parametrize(
    ("query", "cause"), [("", "auth-refused"), ("?authMechanism=SCRAM-SHA-1", "unsupported")]
)
def test_an_unknown_user_without_sha_1(ask: Ask, enter: Enter, query: str, cause: str) -> None:
    """Error 334 is about the mechanism only if the URL has chosen one."""
    server = enter(Member())
    server.replies["saslStart"] = error(334, "MechanismUnavailable", "SCRAM-SHA-1 is not enabled")
    assert ask(f"mongodb://app:tulip7@{server.address}/shop{query}").cause == cause


@pytest.mark.parametrize(
    ("query", "is_ready"),
    [("", True), ("?replicaSet=rs0", False), ("?directConnection=false", False)],
)
def test_a_single_host_that_the_set_does_not_list(enter: Enter, query: str, is_ready: bool) -> None:
    """Java's driver connects directly, unless the URL rules that out."""
    listed = f"127.0.0.1:{free_port()}"
    server = enter(Member(primary(listed, [listed])))
    url = f"mongodb://{server.address}/{query}"
    verdict = ask_with("env(MONGO_URL)#role=primary", MONGO_URL=url)
    assert verdict.ready == is_ready
    assert ("connects directly" in verdict.warning) == is_ready


def test_a_set_that_answers_gets_no_direct_connection(three: Three, enter: Enter) -> None:
    """The gate prefers the listed members, so an application with any driver finds its primary."""
    service = enter(Member(three.b.hello))
    verdict = ask_with("env(MONGO_URL)#role=primary", MONGO_URL=f"mongodb://{service.address}")
    assert verdict.seen.startswith(f"{three.a.address} is the primary")
    assert not verdict.warning


@pytest.mark.slow
def test_a_silent_name_leaves_time_for_a_direct_connection(enter: Enter) -> None:
    """A firewall may drop the packets for the names that a set lists."""
    listed = enter(Server(hang)).address
    server = enter(Member(primary(listed, [listed])))
    text = "env(MONGO_URL)#role=primary#attempt-timeout=2s"
    assert ask_with(text, MONGO_URL=f"mongodb://{server.address}").ready
