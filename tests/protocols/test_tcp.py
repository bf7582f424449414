"""Tests of `tcp:` targets, with scripted servers and a real kernel.

They cover every way in which a port can fail.
"""

import os
import resource
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import memory
from harness.attempts import Ask, probe, verdict_on
from harness.fixtures import Enter
from harness.names import ScriptedDNS
from harness.netns import HOST, NET, PORT, PROHIBITED, RESET, NetworkNamespace
from harness.ports import free_port
from harness.sockets import (
    Behaviour,
    Connection,
    Full,
    Server,
    answer,
    close,
    echo,
    flood,
    hang,
    reset,
    say,
    trickle,
)
from service_precheck import reading
from service_precheck.core.errors import UsageError
from service_precheck.core.runtime import Runtime
from service_precheck.core.verdict import Verdict
from service_precheck.net import connect
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.dns.resolver import Resolver
from service_precheck.system import clock
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target
from tests.net.dns.simulated import Clock, Set

FOUR, SIX = "10.53.0.2", "fd00:53::2"


def probe_inside(text: str, netns: NetworkNamespace, timeout: float = 5.0) -> Verdict:
    """Make one attempt from inside `netns`, which is a separate network."""
    return netns.inside(lambda: probe(text, Shared(), timeout))


@pytest.mark.slow
def test_a_port_that_accepts_is_ready(ask: Ask) -> None:
    """A port that accepts connections is ready.

    The verdict contains its address, and the gate sends nothing.
    """
    with Server(hang) as server:
        assert ask(server.address) == Verdict(None, f"{server.address} accepts connections")
        server.wait_connections(1)
        assert server.connections[0].ended.wait(30)
        assert not server.connections[0].received


@pytest.mark.slow
def test_an_ipv6_address_has_brackets(ask: Ask) -> None:
    """In the target and in the verdict, an IPv6 address has brackets."""
    with Server(hang, host="::1") as server:
        assert ask(f"[::1]:{server.port}").seen == f"[::1]:{server.port} accepts connections"


@pytest.mark.slow
def test_a_closed_port_refuses(ask: Ask) -> None:
    """The gate reports a closed port at once, without waiting for the deadline."""
    with Server(hang, opened=False) as server:
        verdict = ask(server.address)
        assert (verdict.cause, verdict.seen) == (
            "refused",
            f"{server.address} refused the connection",
        )
        server.open()
        assert ask(server.address).ready


@pytest.mark.parametrize(
    ("behaviour", "seen"), [(close, "then closed it"), (reset(), "then reset it")]
)
def test_a_connection_that_closes_at_once_is_not_ready(
    ask: Ask, behaviour: Behaviour, seen: str
) -> None:
    """If a port closes each connection at once, the target is not ready.

    A proxy without a backend behaves like this.
    """
    with Server(behaviour) as server:
        verdict = ask(f"{server.address}#settle=5s")
        assert verdict.cause == "closed-early"
        assert seen in verdict.seen
        assert "proxy" in verdict.hint


def after(seconds: float, then: Behaviour) -> Behaviour:
    def behave(connection: Connection) -> None:
        connection.wait(seconds)
        then(connection)

    return behave


class ClosingNetwork(memory.Network):
    """Has a server in memory that closes its connection after some simulated seconds."""

    def __init__(self, lifetime: float) -> None:
        super().__init__(memory.CLOSE + memory.NEXT_CONNECTION)
        self._closes_at = self.monotonic() + lifetime

    def wait(
        self,
        reading: Iterable[memory.MemorySocket],
        writing: Iterable[memory.MemorySocket],
        deadline: float,
    ) -> set[int]:
        """Let the time pass until the server closes the connection, or until the deadline."""
        if reading := list(reading):
            self.sleep(max(0.0, min(deadline, self._closes_at) - self.monotonic()))
        return super().wait(reading if self._closes_at <= deadline else (), writing, deadline)


@pytest.mark.parametrize(
    ("lifetime", "options", "remedy"),
    [
        (0.012, "", "add #settle=10ms"),
        (0.09, "", "add #settle=10ms"),
        (0.11, "", None),
        (0.005, "#settle=10ms", "nc -z with exec://"),
        (0.012, "#settle=10ms", None),
    ],
)
def test_a_connection_that_closes_soon_is_not_ready(
    lifetime: float, options: str, remedy: str | None
) -> None:
    """A port forward or a distant proxy may need up to 100 ms before it closes the connection.

    The first attempt already notices this. The hint does not repeat an option that has not helped.
    """
    with memory.installed(ClosingNetwork(lifetime)):
        verdict = probe(f"127.0.0.1:5432{options}", Shared())
    assert verdict.cause == ("closed-early" if remedy else None)
    assert (remedy or "") in verdict.hint
    assert not options or "#settle" not in verdict.hint


@pytest.mark.slow
def test_settle_sets_how_long_a_connection_must_stay_open(ask: Ask) -> None:
    """`settle` replaces the usual 100 ms, and may exceed the timeout of an attempt."""
    with Server(after(1.0, close)) as server:
        assert ask(server.address).ready
        assert ask(f"{server.address}#settle=30s", timeout=0.5).cause == "closed-early"


@pytest.mark.slow
def test_a_target_that_closes_connections_is_watched_for_longer() -> None:
    """After a connection has closed early, the next attempt watches its own for longer.

    Here, all connections close after more than the usual 100 ms.
    """
    with Server(after(0.3, close)) as server:
        lifetime = 0.0
        for options in ("#settle=30s", ""):
            attempt = Attempt(clock.monotonic() + 30, Shared())
            attempt.lifetime = lifetime
            leaf = reading.parse(f"{server.address}{options}")
            assert isinstance(leaf, Target)
            assert verdict_on(leaf, attempt).cause == "closed-early"
            lifetime = attempt.lifetime


@pytest.mark.slow
def test_a_greeting_ends_the_check_early(ask: Ask) -> None:
    """If the server sends a greeting, the target is ready at once.

    A proxy without a backend would send nothing.
    """
    with Server(say(b"hello", then=close)) as server:
        begun = time.monotonic()
        assert ask(f"{server.address}#settle=30s", timeout=40).ready
        assert time.monotonic() - begun < 20


@pytest.mark.slow
def test_expect_finds_text_in_a_greeting(ask: Ask) -> None:
    """`expect` finds a text in the server's greeting, even if the greeting arrives in pieces."""
    with Server(say(b"220 mail.example ESMTP\r\n")) as server:
        assert ask(f"tcp://{server.address}#expect=ESMTP").seen == (
            f'{server.address} sent "ESMTP"'
        )
    with Server(trickle(b"220 mail", every=0.02)) as server:
        assert ask(f"{server.address}#expect=mail").ready


def test_another_greeting_is_unexpected(ask: Ask) -> None:
    """If the greeting does not contain the text in `expect`, the verdict quotes the greeting.

    Control characters in it are escaped.
    """
    with Server(say(b"\x1b[31mHTTP/1.1 400\r\n", then=close)) as server:
        verdict = ask(f"{server.address}#expect=SSH-")
        assert verdict.cause == "unexpected-body"
        assert verdict.seen == (
            f'{server.address} sent "\\x1b[31mHTTP/1.1 400\\x0d\\x0a", '
            'but not "SSH-" before it closed the connection'
        )


@pytest.mark.slow
def test_a_missing_greeting_is_no_reply(ask: Ask) -> None:
    """If a server accepts the connection but sends no greeting, the cause is `no-reply`."""
    with Server(hang) as server:
        verdict = ask(f"{server.address}#expect=220", timeout=0.3)
        assert verdict.cause == "no-reply"
        assert server.address in verdict.seen


def test_a_close_instead_of_a_greeting_is_closed_early(ask: Ask) -> None:
    """If a server closes or resets the connection before it sends a greeting, the cause is
    `closed-early`."""
    with Server(close) as server:
        assert ask(f"{server.address}#expect=220").cause == "closed-early"
    with Server(reset()) as server:
        assert ask(f"{server.address}#expect=220").cause == "closed-early"


@pytest.mark.slow
def test_a_slow_greeting_does_not_extend_the_deadline(ask: Ask) -> None:
    """A server that sends one byte every 100 ms does not extend the deadline."""
    with Server(trickle(b"x" * 1000, every=0.1)) as server:
        begun = time.monotonic()
        verdict = ask(f"{server.address}#expect=220", timeout=0.6)
        assert 0.5 < time.monotonic() - begun < 20
        assert verdict.cause == "unexpected-body"
        assert 'but not "220" within 0.6 s' in verdict.seen


def test_an_endless_greeting_is_cut(ask: Ask) -> None:
    """If a greeting never ends, the gate reads only 4 KiB.

    The verdict quotes only the beginning of the greeting.
    """
    with Server(flood()) as server:
        verdict = ask(f"{server.address}#expect=220")
        assert verdict.cause == "unexpected-body"
        assert "the first 4096 bytes" in verdict.seen
        assert len(verdict.seen) < 250


@pytest.mark.slow
def test_send_and_expect_check_a_reply(ask: Ask) -> None:
    """The gate sends the text in `send`. Escapes in this text have the same meaning as in C.

    The server's reply must contain the text in `expect`.
    """
    with Server(answer(b"PING\r\n", b"+PONG\r\n")) as server:
        assert ask(f"{server.address}#send=PING\\r\\n#expect=+PONG").ready
        assert (
            ask(f"{server.address}#send=PI\\tNG\\0\\\\n#expect=+PONG", timeout=0.3).cause
            == "no-reply"
        )
        assert bytes(server.connections[0].received) == b"PING\r\n"
        server.wait_connections(2)
        assert server.connections[1].ended.wait(30)
        assert bytes(server.connections[1].received) == b"PI\tNG\0\\n"


def test_send_without_expect_checks_that_the_connection_stays_open(ask: Ask) -> None:
    """With `send` and without `expect`, the server must keep the connection open after the request.

    Otherwise, the target is not ready.
    """
    with Server(echo) as server:
        assert ask(f"{server.address}#send=hello").ready

    def close_after_a_request(connection: Connection) -> None:
        connection.read()

    with Server(close_after_a_request) as server:
        assert ask(f"{server.address}#send=hello#settle=20s", timeout=30).cause == "closed-early"


@pytest.mark.slow
def test_binary_requests_and_replies(ask: Ask) -> None:
    """`send` and `expect` can contain any byte."""
    with Server(echo) as server:
        assert ask(f"{server.address}#send=a\\x80\\0\\x5c\\n#expect=\\x80\\0\\\\\\n").ready
        mismatch = ask(f"{server.address}#send=a\\x80#expect=a\\x81", timeout=0.3)
        assert mismatch.cause == "unexpected-body"
    for text in ("a:1#expect=\\x8", "a:1#expect=\\xgg", "a:1#expect=\\q", "a:1#expect=a\\"):
        with pytest.raises(UsageError, match="is not a valid escape"):
            reading.parse(text)


@pytest.mark.parametrize("value", ["Zq7xK\\tv3Tp", "Zq7xK\\\\v3Tp", "Zq7xK\\v3Tp", "Zq7xK\\"])
@pytest.mark.parametrize("form", ["{}", "tcp://{}", "any(x:1, tcp://{})"])
def test_a_variable_contains_no_escapes(value: str, form: str, ask: Ask) -> None:
    """In `send` and `expect`, the value of a variable is only text."""
    exact = "".join(f"\\x{byte:02x}" for byte in value.encode())
    with Server(echo) as server:
        for options in (f"#send=$(X)\\n#expect={exact}\\n", f"#send={exact}\\n#expect=$(X)\\n"):
            text = form.format(server.address + options)
            *_, target = leaves(reading.parse_all([(text, "")], {"X": value}))
            assert ask(target.spelled(), timeout=2).ready


def test_an_invalid_escape_is_an_error() -> None:
    """If `send` contains an invalid escape, the error does not show the text.

    The text may be a password.
    """
    with pytest.raises(UsageError) as raised:
        reading.parse("a:1#send=s3cr3t\\x")
    assert "s3cr3t" not in str(raised.value)


@pytest.mark.slow
def test_sent_text_is_never_shown(ask: Ask) -> None:
    """The gate masks the text in `send` wherever it shows the target.

    If a server repeats the text, the verdict masks it, too.
    """
    with Server(echo) as server:
        text = f"{server.address}#send=AUTH s3cr3t-c4n4ry\\r\\n#expect=+OK"
        assert "c4n4ry" not in str(reading.parse(text))
        verdict = ask(text, timeout=0.3)
        assert verdict.cause == "unexpected-body"
        assert "c4n4ry" not in verdict.seen


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        'tcp://{}#send=a LOGIN app "Zq7xK9mWv3Tp"\\r\\n#expect=OK',
        'tcp://{}#send=CONNECT {{"verbose":false,"nickname":"Zq7xK9mWv3Tp"}}#expect=OK',
        "tcp://{}#send=<a><nickname>Zq7xK9mWv3Tp</nickname></a>#expect=OK",
        "tcp://{}#send=<a x='1' nickname='Zq7xK9mWv3Tp'/>#expect=OK",
        'http://{}/#header=X-A: {{"nickname":"Zq7xK9mWv3Tp"}}',
        "http://{}/?a=%7B%22nickname%22:%22Zq7xK9mWv3Tp%22%7D",
    ],
)
def test_a_secret_in_quotes_or_tags_is_masked(text: str, ask: Ask) -> None:
    """A server may repeat such a secret alone. The names around it stay readable."""
    reply = b"bad nickname Zq7xK9mWv3Tp, verbose is false"
    if text.startswith("http"):
        head = b"HTTP/1.1 500 X\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n"
        reply = head % len(reply) + reply
    with Server(say(reply)) as server:
        verdict = ask(text.format(server.address), timeout=0.3)
    assert "bad nickname ***, verbose is false" in verdict.seen


@pytest.mark.slow
def test_a_full_connection_queue_is_a_timeout(ask: Ask) -> None:
    """If a server's queue of connections is full, the attempt times out.

    The verdict contains the timeout.
    """
    with Full() as server:
        verdict = ask(server.address, timeout=0.4)
        assert verdict.cause == "connect-timeout"
        assert verdict.seen == f"{server.address} did not answer within 0.4 s"


@pytest.mark.system
@pytest.mark.parametrize("host", [FOUR, SIX])
@pytest.mark.parametrize(
    ("how", "causes"),
    [
        (HOST, {"unreachable"}),
        (NET, {"unreachable"}),
        (PROHIBITED, {"unreachable"}),
        (PORT, {"refused"}),
        (RESET, {"refused"}),
    ],
)
def test_a_firewall_that_rejects(
    netns: NetworkNamespace, host: str, how: str, causes: set[str]
) -> None:
    """If a firewall rejects the connection, the cause depends on the packet that it sends back."""
    with Server(hang, host=host, place=netns) as server:
        netns.reject(host, server.port, how)
        assert probe_inside(server.address, netns, 30).cause in causes


@pytest.mark.system
@pytest.mark.parametrize("host", [FOUR, SIX])
def test_a_firewall_that_drops_packets(netns: NetworkNamespace, host: str) -> None:
    """If a firewall drops packets, the cause is `connect-timeout`.

    After the firewall's rule is removed, the next attempt succeeds.
    """
    with Server(hang, host=host, place=netns) as server:
        netns.drop(host, server.port)
        assert probe_inside(server.address, netns, 0.5).cause == "connect-timeout"
        netns.clear()
        assert probe_inside(server.address, netns).ready


@pytest.mark.system
def test_a_missing_route_is_unreachable(netns: NetworkNamespace) -> None:
    """If there is no route to the server, the gate reports that at once.

    The cause is `unreachable`.
    """
    verdict = probe_inside("192.0.2.1:80", netns)
    assert verdict.cause == "unreachable"
    assert "no route to its network" in verdict.seen
    netns.unroute("192.0.2.0/24")
    assert probe_inside("192.0.2.1:80", netns).cause == "unreachable"


def named(netns: NetworkNamespace, *addresses: str) -> Callable[[str], Verdict]:
    """Return a function that probes from a separate network, in which db.example has these
    addresses."""
    dns = ScriptedDNS(host=FOUR, place=netns)
    four = [a for a in addresses if ":" not in a]
    six = [a for a in addresses if ":" in a]

    def ask(text: str) -> Verdict:
        with dns:
            dns.add("db.example", "A", *four)
            if six:
                dns.add("db.example", "AAAA", *six)
            names = Shared(Resolver(Set(servers=(dns.address,))))
            return netns.inside(lambda: probe(text, names, 5.0))

    return ask


@pytest.mark.system
def test_many_addresses_are_watched_at_the_same_time() -> None:
    """With `each`, the timeout is long enough for sixty addresses.

    Watching one connection after the other would take six seconds.
    """
    addresses = [f"10.9.0.{number}" for number in range(1, 61)]
    with (
        NetworkNamespace(FOUR, *addresses) as netns,
        Server(hang, host="0.0.0.0", place=netns) as server,
    ):
        ask = named(netns, *addresses)
        begun = time.monotonic()
        verdict = ask(f"tcp://db.example.:{server.port}#each")
        assert verdict.seen == "all 60 addresses accept connections"
        assert time.monotonic() - begun < 5


@pytest.mark.system
def test_one_of_several_addresses_is_dead() -> None:
    """If one address of a name does not work, another one is enough.

    With `each`, all addresses must accept connections, and the verdict names the one that does not.
    """
    with (
        NetworkNamespace(FOUR, "10.9.0.1", "10.9.0.2", SIX) as netns,
        Server(hang, host="10.9.0.2", place=netns) as server,
    ):
        ask = named(netns, "10.9.0.1", "10.9.0.2")
        assert ask(f"db.example.:{server.port}").ready
        refused = ask(f"tcp://db.example.:{server.port}#each")
        assert refused.cause == "refused"
        assert f"10.9.0.1:{server.port}" in refused.seen
        netns.drop("10.9.0.1")
        begun = time.monotonic()
        assert ask(f"db.example.:{server.port}").ready
        assert time.monotonic() - begun < 4
        silent = ask(f"tcp://db.example.:{server.port}#each")
        assert silent.cause == "connect-timeout"
        assert f"10.9.0.1:{server.port}" in silent.seen
        netns.clear()
        with Server(hang, host="10.9.0.1", port=server.port, place=netns):
            assert ask(f"tcp://db.example.:{server.port}#each").seen == (
                "both addresses accept connections"
            )


@pytest.mark.system
def test_a_name_with_ipv4_and_ipv6_addresses(netns: NetworkNamespace) -> None:
    """If a name has an IPv4 and an IPv6 address, one of them is enough.

    If both fail, the verdict contains both.
    """
    with Server(hang, host=SIX, place=netns) as server:
        ask = named(netns, FOUR, SIX)
        assert ask(f"db.example.:{server.port}").seen.startswith(f"[{SIX}]")
        refused = ask(f"db.example.:{free_port()}")
        assert refused.cause == "refused"
        assert FOUR in refused.seen
        assert SIX in refused.seen
    with Server(hang, host=FOUR, place=netns) as server:
        assert named(netns, FOUR, SIX)(f"db.example.:{server.port}").ready


def test_a_name_that_does_not_resolve_is_the_cause(names: ScriptedDNS) -> None:
    """If a name does not resolve, the verdict reports that, and not a failed connection."""
    resolver = Shared(Resolver(Set(servers=(names.address,))))
    assert probe("db.example.:80", resolver).cause == "name-not-found"
    names.add("text.example", "TXT", '"x"')
    assert probe("text.example.:80", resolver).cause == "no-addresses"


def test_the_first_address_closes_the_connection(names: ScriptedDNS, enter: Enter) -> None:
    """If the first address accepts the connection and closes it, the target is not ready, although
    another address works. Clients do not try another address after a connection was accepted."""
    server = enter(Server(hang, host="127.0.0.3"))
    enter(Server(close, host="127.0.0.2", port=server.port))
    names.add("db.example", "A", "127.0.0.2", "127.0.0.3")
    resolver = Shared(Resolver(Set(servers=(names.address,))))
    assert probe(f"db.example.:{server.port}#settle=5s", resolver).cause == "closed-early"
    assert not server.connections


def attempts(*servers: ScriptedDNS, timeout: float = 5.0) -> Callable[[str], Verdict]:
    """Return a function that makes an attempt as a gate does. The attempts may reuse addresses."""
    shared = Shared(Resolver(Set(servers=tuple(server.address for server in servers))))

    def make(text: str) -> Verdict:
        target = reading.parse(text)
        assert isinstance(target, Target)
        attempt = Attempt(clock.monotonic() + timeout, shared)
        attempt.reuses_addresses = True
        return verdict_on(target, attempt)

    return make


@pytest.mark.parametrize("ttl", [0, 1, 3600])
def test_a_closed_port_needs_one_query_a_second(
    names: ScriptedDNS, monkeypatch: pytest.MonkeyPatch, ttl: int
) -> None:
    """While a port refuses connections, all targets at this host use the addresses of the last
    look-up. They do so for a second, but never longer than the TTL."""
    clock = Clock(monkeypatch)
    names.add("db.example", "A", "127.0.0.2", ttl=ttl)
    ask = attempts(names)
    ports = free_port("127.0.0.2"), free_port("127.0.0.2")
    for port in ports:
        assert ask(f"db.example.:{port}").cause == "refused"
    assert names.count(rdtype="A") == 2
    for port in ports * 3:
        assert ask(f"db.example.:{port}").cause == "refused"
    assert names.count(rdtype="A") == (2 if ttl else 8)
    clock.now += 1
    before = names.count(rdtype="A")
    assert ask(f"db.example.:{ports[0]}").cause == "refused"
    assert names.count(rdtype="A") == before + 1


def test_a_new_address_is_found_within_a_second(
    names: ScriptedDNS, enter: Enter, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If the name has a new address while the old one still refuses connections, the gate finds the
    server a second later."""
    clock = Clock(monkeypatch)
    server = enter(Server(say(b"welcome"), host="127.0.0.3"))
    names.add("db.example", "A", "127.0.0.2", ttl=3600)
    ask = attempts(names)
    target = f"db.example.:{server.port}"
    assert ask(target).cause == "refused"
    names.add("db.example", "A", "127.0.0.3", ttl=3600)
    assert "127.0.0.2" in ask(target).seen
    clock.now += 1
    assert ask(target).ready


def test_an_old_address_never_makes_a_target_ready(names: ScriptedDNS, enter: Enter) -> None:
    """After a refusal, the gate tries the old address again.

    By then, this address may belong to another server. If it accepts the connection, the gate looks
    up the name before it sends anything.
    """
    stranger = enter(Server(say(b"welcome"), host="127.0.0.2", opened=False))
    target = f"db.example.:{stranger.port}#send=password#expect=welcome"
    names.add("db.example", "A", "127.0.0.2", ttl=3600)
    ask = attempts(names)
    assert ask(target).cause == "refused"
    names.add("db.example", "A", "127.0.0.3", ttl=3600)
    stranger.open()
    verdict = ask(target)
    assert verdict.cause == "refused"
    assert "127.0.0.3" in verdict.seen
    stranger.wait_connections(1)
    assert stranger.connections[0].ended.wait(30)
    assert not stranger.connections[0].received


def test_a_port_that_opens_gets_one_connection(names: ScriptedDNS) -> None:
    """The gate uses the connection to the old address if the name still has this address.

    After that, it looks up the name before each connection.
    """
    with Server(say(b"welcome"), host="127.0.0.2", opened=False) as server:
        target = f"db.example.:{server.port}"
        names.add("db.example", "A", "127.0.0.2", ttl=3600)
        ask = attempts(names)
        assert [ask(target).cause for _ in range(3)] == ["refused"] * 3
        assert names.count(rdtype="A") == 1
        server.open()
        for count in (1, 2, 3):
            assert ask(target).ready
            assert names.count(rdtype="A") == 1 + count
            server.wait_connections(count)
        assert len(server.connections) == 3


@pytest.mark.system
def test_a_pod_that_moves_is_found_at_once(
    netns: NetworkNamespace, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If the old address no longer refuses connections, because its pod is gone, the same attempt
    looks up the name and connects to the new address. Even a short attempt has enough time for
    this."""
    monkeypatch.setattr("service_precheck.net.connect.REFUSAL_SECONDS", 60.0)
    with (
        ScriptedDNS(host=FOUR, place=netns) as inside,
        Server(say(b"welcome"), host=SIX, place=netns) as server,
    ):
        inside.add("db.example", "A", FOUR, ttl=3600)
        ask = attempts(inside, timeout=2.0)
        target = f"db.example.:{server.port}"
        assert netns.inside(lambda: ask(target)).cause == "refused"
        inside.remove("db.example")
        inside.add("db.example", "AAAA", SIX, ttl=3600)
        netns.drop(FOUR, server.port)
        assert netns.inside(lambda: ask(target)).ready


@pytest.mark.system
def test_lost_packets(netns: NetworkNamespace) -> None:
    """If 30% of packets are lost, most attempts still connect, and the others time out."""
    with Server(hang, host=FOUR, place=netns) as server:
        netns.loss(FOUR, 30)
        with ThreadPoolExecutor(12) as pool:
            attempts = [pool.submit(probe_inside, server.address, netns, 8.0) for _ in range(12)]
            verdicts = [attempt.result() for attempt in attempts]
    assert {verdict.cause for verdict in verdicts} <= {None, "connect-timeout"}
    assert sum(verdict.ready for verdict in verdicts) >= 4


@pytest.mark.slow
def test_no_file_descriptor_left_is_local(ask: Ask) -> None:
    """If no file descriptor is left, the cause is `local`.

    Once there are descriptors again, the next attempt succeeds.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with Server(hang) as server:
        # This first attempt loads all modules. Let its server close the connection, so that the
        # count below is stable.
        assert ask(server.address).ready
    with Server(hang) as server:
        before = len(os.listdir("/proc/self/fd"))
        taken = []
        try:
            resource.setrlimit(resource.RLIMIT_NOFILE, (before + 20, hard))
            try:
                while True:
                    taken.append(os.open("/dev/null", os.O_RDONLY))
            except OSError:
                pass
            verdict = ask(server.address)
        finally:
            for descriptor in taken:
                os.close(descriptor)
            resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
        assert verdict.cause == "local"
        assert "Too many open files" in verdict.seen
        assert ask(server.address).ready


@pytest.mark.slow
def test_every_descriptor_is_closed(ask: Ask) -> None:
    """A hundred attempts with all kinds of outcomes leave no descriptor open."""
    with (
        Server(hang) as good,
        Server(close) as bad,
        Server(hang, opened=False) as shut,
        Full() as full,
    ):
        ask(good.address)
        before = set(os.listdir("/proc/self/fd"))
        for _ in range(25):
            ask(good.address)
            ask(bad.address)
            ask(shut.address)
            ask(full.address, timeout=0.005)
        for server, count in ((good, 26), (bad, 25)):
            server.wait_connections(count)
            for connection in list(server.connections):
                assert connection.ended.wait(30)
        assert set(os.listdir("/proc/self/fd")) <= before


@pytest.mark.parametrize(
    ("runtime", "advice"),
    [
        (Runtime.POD, "native sidecar"),
        (Runtime.CONTAINER, "the other container"),
        (Runtime.MACHINE, ""),
    ],
)
def test_a_closed_port_of_localhost(
    ask: Ask, monkeypatch: pytest.MonkeyPatch, runtime: Runtime, advice: str
) -> None:
    """In a pod or a container, the hint says what localhost means there, for every scheme."""
    monkeypatch.setattr(connect, "detect_runtime", lambda: runtime)
    for target in ("localhost:1", "127.0.0.1:1", "postgresql://localhost:1", "http://localhost:1"):
        verdict = ask(target)
        assert (verdict.cause, bool(verdict.hint)) == ("refused", bool(advice))
        assert advice in verdict.hint
    assert ask("127.0.0.2:1").hint == ""
