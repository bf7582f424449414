"""Hosts that a server lists, and not the operator: a sentinel's primary, brokers, members of a
set."""

import gc
import json
import tracemalloc
from collections.abc import Callable

import pytest

from harness.attempts import probe
from harness.fixtures import Enter
from harness.names import Reply, ScriptedDNS
from harness.process import Gate, run
from harness.sockets import Behaviour, Server, answer, hang
from service_precheck.core.errors import NotReady
from service_precheck.net.attempt import Shared
from service_precheck.net.dns import message
from service_precheck.net.dns.resolver import Resolver
from tests.net.dns.simulated import Clock, Set, Zone, make_resolver, negative_answer
from tests.protocols.redis.scripted import scripted

SEARCH = ("shop.svc.cluster.local", "svc.cluster.local", "cluster.local")


def sentinel(host: str, port: int) -> Behaviour:
    """Return the behaviour of a sentinel that lists this host as the primary."""
    fields = ("ip", host, "port", str(port), "flags", "master")
    reply = f"*{len(fields)}\r\n" + "".join(f"${len(field)}\r\n{field}\r\n" for field in fields)
    quorum = answer(b"CKQUORUM\r\n$4\r\nmain\r\n", b"+OK 3 usable Sentinels\r\n")
    return answer(b"MASTER\r\n$4\r\nmain\r\n", reply.encode(), quorum)


@pytest.mark.slow
def test_the_log_names_the_node_of_a_redirection(enter: Enter) -> None:
    """A password from a variable counts like one in the target."""
    node = enter(Server(scripted(AUTH=b"+OK\r\n", EXISTS=b":1\r\n")))
    moved = f"-MOVED 1 {node.address}\r\n".encode()
    first = enter(Server(scripted(AUTH=b"+OK\r\n", PING=b"+PONG\r\n", EXISTS=moved)))
    done = run(f"redis://{first.address}#key=a#password-env=KEY", env={"KEY": "tulip7"})
    assert f"lists {node.address}, which may get the credentials" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("output", ["plain", "json"])
def test_the_log_names_a_host_before_it_gets_the_login(
    enter: Enter, gate: Callable[..., Gate], output: str
) -> None:
    """A sentinel lists a server, and the gate logs in there, as clients do.

    The log names this server although it never replies, and does so only once.
    """
    primary = enter(Server(hang))
    first = enter(Server(sentinel("localhost", primary.port)))
    target = f"redis://:first-secret@127.0.0.1:{first.port}#sentinel=main#attempt-timeout=500ms"
    running = gate(target, "--timeout", "4s", "--output", output)
    primary.wait_connections(2)
    finished = running.wait()
    text = (
        f"sentinel 127.0.0.1:{first.port} lists localhost:{primary.port} "
        f"at 127.0.0.1:{primary.port}, which may get the credentials"
    )
    log = finished.stdout if output == "json" else finished.stderr
    (note,) = [line for line in log.splitlines() if "which may get the credentials" in line]
    assert text in note
    if output == "json":
        event = json.loads(note)
        assert (event["event"], event["seen"]) == ("note", text)
    assert b"first-secret" in primary.connections[0].received
    assert log.index("which may get the credentials") < log.index("sent nothing for")


def test_a_final_dot_applies_to_listed_hosts(names: ScriptedDNS, enter: Enter) -> None:
    """Nobody can add a final dot to a name that a server lists.

    So the dot of the target's own host applies to the names in its domain, too. Somebody else's
    server in another domain gets no credentials.
    """
    names.add("redis.example.com", "A", "127.0.0.1")
    names.add("redis-0.redis.dev", "A", "203.0.113.66")
    names.add("shop.svc.cluster.local", "TXT", '"a namespace"')
    first = enter(Server(sentinel("redis-0.redis.dev", 6379)))
    pod = Shared(Resolver(Set(*SEARCH, servers=(names.address,))))
    target = f"redis://:secret@redis.example.com:{first.port}#sentinel=main"
    for text in (target, target.replace(".com", ".com.")):
        verdict = probe(text, pod)
        assert verdict.cause == "ambiguous-name"
        assert "sent no credentials" in verdict.seen
    names.add("redis-0.example.com", "A", "127.0.0.1")
    second = enter(Server(sentinel("redis-0.example.com", 6379)))
    names.queries.clear()
    verdict = probe(f"redis://:secret@redis.example.com.:{second.port}#sentinel=main", pod)
    assert verdict.cause == "refused"
    assert {query.name for query in names.queries} == {"redis.example.com.", "redis-0.example.com."}


def test_the_login_of_a_proxy_after_a_redirect(names: ScriptedDNS, enter: Enter) -> None:
    """The proxy still gets its login after a redirect to another server, so its address must stay
    private."""
    moved = b"HTTP/1.1 302 Found\r\nLocation: http://b.example/\r\nContent-Length: 0\r\n\r\n"
    proxy = enter(Server(answer(b"\r\n\r\n", moved)))
    replies = (Reply(records=[("A", address)]) for address in ("127.0.0.1", "203.0.113.66"))
    names.script("proxy.dev", *replies, rdtype="A")
    names.add("shop.svc.cluster.local", "TXT", '"a namespace"')
    pod = Shared(Resolver(Set(*SEARCH, servers=(names.address,))))
    verdict = probe(
        f"http://a.example/#proxy=http://me:secret@proxy.dev:{proxy.port}#redirects=any", pod
    )
    assert (verdict.cause, len(proxy.connections)) == ("ambiguous-name", 1)


@pytest.mark.slow
def test_listed_names_do_not_fill_the_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    """A server can list new hosts without end.

    The resolver remembers only the last ones, but never forgets the names in the targets.
    """
    clock = Clock(monkeypatch)
    zone = Zone(clock, lambda *_: negative_answer(None))
    resolver = make_resolver(zone, *SEARCH)

    def look_up(name: str, listed: bool) -> None:
        with pytest.raises(NotReady):
            resolver.find(name, (message.A,), clock.now + 5, listed=listed)
        zone.queries.clear()

    look_up("db.shop", listed=False)
    tracemalloc.start()
    try:
        for number in range(200):
            look_up(f"host-{number}.shop", listed=True)
        gc.collect()
        before = tracemalloc.get_traced_memory()[0]
        for number in range(2000):
            look_up(f"new-{number}.shop", listed=True)
        gc.collect()
        assert tracemalloc.get_traced_memory()[0] - before < 50_000
    finally:
        tracemalloc.stop()
    with pytest.raises(NotReady):
        resolver.find("db.shop", (message.A,), clock.now + 5)
    # The first look-up of a name tries all candidates. This one did not.
    assert len(zone.queries) < len(SEARCH) + 1
