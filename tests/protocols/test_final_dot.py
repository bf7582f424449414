"""A host with a final dot, with every scheme that has a host. The dot turns off the search list."""

from pathlib import Path

import pytest
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.events import RequestReceived

from harness.attempts import probe
from harness.facts import protocol_of
from harness.http_servers import ScriptedHTTP, redirect, respond
from harness.names import ScriptedDNS
from harness.recording import all_recordings
from harness.sockets import Connection, Server
from service_precheck.net.attempt import Shared
from service_precheck.net.dns.resolver import Resolver
from service_precheck.reading import parse
from service_precheck.targets import schemes
from service_precheck.targets.groups import Group
from tests.net.dns.simulated import Set

SEARCH = ("shop.svc.cluster.local", "svc.cluster.local", "cluster.local")
OVER_TLS = {name for name in schemes.BUILT_IN if getattr(schemes.load(name), "plain", "")}
# The client sends the server's name only in these protocols, and with the TLS variant of any
# scheme.
NAMED = OVER_TLS | {
    name for name in schemes.BUILT_IN if protocol_of(name) in ("http", "grpc", "tls")
}
# The clients of these schemes wait for data from the server.
GREETED = {name for name in schemes.BUILT_IN if protocol_of(name) == "grpc"} | {
    recording.scheme.name
    for recording in all_recordings()
    if recording.connections[0][0][0] == "server"
}
# An empty SETTINGS frame of HTTP/2. A gRPC client sends its request after it. Other clients reject
# it.
SETTINGS = b"\0\0\0\4\0\0\0\0\0"


def readable(connection: Connection) -> bytes:
    """Return the data from a client. For HTTP/2, which compresses headers, return their values."""
    data = bytes(connection.received)
    if not data.startswith(b"PRI * HTTP/2.0"):
        return data
    events = H2Connection(H2Configuration(client_side=False)).receive_data(data)
    requests = [event for event in events if isinstance(event, RequestReceived)]
    return b" ".join(value for request in requests for _, value in request.headers)


def pod(names: ScriptedDNS) -> Shared:
    return Shared(Resolver(Set(*SEARCH, servers=(names.address,))))


@pytest.mark.slow
@pytest.mark.parametrize(
    "scheme", sorted(schemes.BUILT_IN.keys() - {"unix", "file", "exec", "kube"})
)
def test_every_scheme_accepts_a_final_dot(names: ScriptedDNS, scheme: str) -> None:
    """The gate looks up only the name as written.

    It sends the name to the server without the dot, because many servers and certificates contain
    only that form.
    """

    def read_request(connection: Connection) -> None:
        """Read until the client has sent the name, or anything if it never sends the name."""
        if scheme in GREETED and scheme not in OVER_TLS:
            connection.write(SETTINGS)
        wanted = b"db.example.com" if scheme in NAMED else b""
        while connection.read() and wanted not in readable(connection):
            pass

    names.add("db.example.com", "A", "127.0.0.1")
    with Server(read_request) as server:
        where = "db.example.com." if scheme == "dns" else f"db.example.com.:{server.port}"
        verdict = probe(f"{scheme}://{where}", pod(names), timeout=20)
        assert verdict.ready == (scheme in ("dns", "tcp")), verdict
        assert verdict.cause != "no-reply", "the client and the server waited for each other"
        assert {query.name for query in names.queries} == {"db.example.com."}
        if scheme == "dns":
            return
        server.wait_connections(1)
    sent = b"".join(map(readable, server.connections))
    assert (b"db.example.com" in sent) == (scheme in NAMED), (
        "NAMED in this file must contain exactly the schemes that send the server's name"
    )
    assert b"db.example.com." not in sent


def test_a_redirect_to_the_same_host_without_the_dot(names: ScriptedDNS, web: ScriptedHTTP) -> None:
    """Servers redirect to their name without the dot.

    This is still the same origin, and the gate still looks up only the name as written.
    """
    names.add("example.com", "A", "127.0.0.1")
    web.on("/", redirect(f"http://example.com:{web.port}/login"))
    web.on("/login", respond())
    verdict = probe(f"http://example.com.:{web.port}/", pod(names))
    assert verdict.ready, verdict
    assert {query.name for query in names.queries} == {"example.com."}


def test_a_final_dot_inside_a_group(tmp_path: Path) -> None:
    """A group may contain names and URLs with a final dot."""
    group = parse("any(example.com., https://example.com./health, tcp://db.example.com.:5432)")
    assert isinstance(group, Group)
    hosts = [getattr(member, "host", "") for member in group.members]
    assert hosts == ["example.com.", "example.com.", "db.example.com."]
