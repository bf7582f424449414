"""Tests of what proves that a target is gone, which `not(...)` waits for.

A server that still answers is not gone, whatever it answers. `real/test_absence.py` has the tests
with real databases.
"""

from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.http_servers import Proxy, ScriptedHTTP, redirect, respond
from harness.names import Reply, ScriptedDNS
from harness.netns import Etc, NetworkNamespace, resolv_conf
from harness.ports import free_port
from harness.process import run
from harness.sockets import Server, hang
from harness.tls import TLS, Authority
from service_precheck.engine.state import ExitStatus
from service_precheck.targets import schemes
from service_precheck.targets.target import Target
from tests.protocols.absence import is_gone


@pytest.mark.parametrize(
    ("server", "inside"),
    [
        ("amqp://app:s3cret@{}", "#queue=jobs"),
        ("amqps://app:s3cret@{}", "#exchange=jobs"),
        ("cassandra://{}/shop", "#table=locks"),
        ("clickhouse://{}/shop", "#query=SELECT 1 FROM locks"),
        ("elasticsearch://{}", "#index=locks"),
        ("etcd://{}", "#key=lock"),
        ("http://{}/state", "#contains=locked"),
        ("https://{}/state", "#json=locked:true"),
        ("http://app/state#unix-socket=/absent", "#contains=locked"),
        ("kafka://{}", "#topic=jobs"),
        ("mysql://app@{}/shop", "#table=locks"),
        ("mysql://app@db/shop#unix-socket=/absent", "#query=SELECT 1 FROM locks"),
        ("nats://{}", "#stream=JOBS"),
        ("postgresql://app@{}/shop", "#query=SELECT 1 FROM locks"),
        ("postgresql://app@db/shop#unix-socket=/absent", "#table=locks"),
        ("redis://{}/3", "#key=lock"),
        ("rediss://{}", "#key=lock"),
        ("redis://cache#unix-socket=/absent", "#key=lock"),
        ("s3://{}", "/bucket"),
        ("s3s://{}", "/bucket/lock"),
        ("temporal://{}", "/orders"),
        ("zookeeper://{}", "/lock"),
        ("zookeeper://{}", "#path=/lock"),
    ],
)
def test_an_object_outlasts_its_server(server: str, inside: str) -> None:
    """A server that has stopped is gone, but the things inside it are not, in a group either."""
    server = server.format(f"127.0.0.1:{free_port()}")
    assert is_gone(server)
    assert not is_gone(server + inside)
    assert not is_gone(f"any({server}, all({server}{inside}))")


def test_a_wrong_name_in_a_query_of_clickhouse(web: ScriptedHTTP) -> None:
    """The error proves that a table is gone, but not that the rows of a query are."""
    web.on("*", respond(404, b"Code: 60. DB::Exception: Unknown table"))
    assert is_gone(f"clickhouse://{web.address}#table=locks")
    assert not is_gone(f"clickhouse://{web.address}#query=SELECT 1 FROM lokcs")


@pytest.mark.parametrize("status", [200, 401, 403, 429, 500, 502, 503, 504])
def test_endpoint_with_an_error_is_not_gone(web: ScriptedHTTP, status: int) -> None:
    """A server that returns an error still runs, or a proxy in front of it does."""
    web.on("/", respond(status))
    assert not is_gone(f"{web.url}/")


@pytest.mark.parametrize("status", [404, 410])
def test_missing_endpoint_is_gone(web: ScriptedHTTP, status: int) -> None:
    """The statuses 404 and 410 mean that there is no such endpoint."""
    web.on("/", respond(status))
    assert is_gone(f"{web.url}/")


def test_value_that_cannot_be_compared_is_not_gone(web: ScriptedHTTP, tmp_path: Path) -> None:
    """Only a value that refutes the rule is a proof, in a response and in a file."""
    body = b'{"lock": {"by": "x"}, "jobs": [1], "d": "99.5", "c": "-3", "no": null, "n": NaN}'
    web.on("/", respond(200, body))
    (tmp_path / "state").write_bytes(body)
    for target in (f"{web.url}/", f"file://{tmp_path}/state"):
        for rule in (
            *(".lock!=null", ".lock | length > 0", "lock.length:>0", "lock:x", "jobs:![]"),
            *("jobs.id", "d:>90", "c:<0", "no:!x", "no:<1", "n:>0", "other:!x", "other:null"),
        ):
            assert not is_gone(f"{target}#json={rule}"), rule
        for rule in (".no!=null", "no.by:x", "other", "other:x", "c:>0", ".other | length > 0"):
            assert is_gone(f"{target}#json={rule}"), rule


def test_missing_text_is_gone(web: ScriptedHTTP) -> None:
    """If a target requires a text or a value, a response without it proves that it is gone.

    A response that the gate cannot read proves nothing.
    """
    web.on("/", respond(200, b'{"role": "replica"}'))
    web.on("/error", respond(200, b"<h1>Please wait</h1>"))
    web.on("/zip", respond(200, b"\x1f\x8b", ("Content-Encoding", "gzip")))
    assert is_gone(f"{web.url}/#json=role:primary")
    assert is_gone(f"{web.url}/#contains=primary")
    assert not is_gone(f"{web.url}/#contains=replica")
    assert not is_gone(f"{web.url}/error#json=role:primary")
    assert not is_gone(f"{web.url}/zip#contains=primary")
    assert not is_gone(f"{web.url}/missing#status=404")


def test_encoded_body_is_not_gone(web: ScriptedHTTP) -> None:
    """The gate cannot find a text in a response that is in UTF-16, or compressed for the
    transfer."""
    web.on("/wide", respond(200, "running".encode("utf-16")))
    web.on("/zip", respond(200, b"\x1f\x8b", ("Transfer-Encoding", "gzip")))
    web.on("/chunks", respond(200, b"4\r\ndone\r\n0\r\n\r\n", ("Transfer-Encoding", "chunked")))
    assert not is_gone(f"{web.url}/wide#contains=running")
    assert not is_gone(f"{web.url}/zip#contains=running")
    assert is_gone(f"{web.url}/chunks#contains=running")


def test_last_response_of_a_redirect_counts(web: ScriptedHTTP) -> None:
    """A redirect to a missing URL proves that the endpoint is gone, unless the target allows no
    redirects."""
    web.on("/old", redirect("/new"))
    web.on("/new", respond(404))
    assert is_gone(f"{web.url}/old")
    assert not is_gone(f"{web.url}/old#redirects=none")


def test_redirect_to_a_closed_port_is_not_gone(web: ScriptedHTTP) -> None:
    """The server that sends the redirect still answers."""
    web.on("/", redirect(f"http://127.0.0.1:{free_port()}/"))
    assert not is_gone(f"{web.url}/#redirects=any")


def test_proxy_that_is_down_proves_nothing(enter: Enter, web: ScriptedHTTP) -> None:
    """If the proxy in `proxy` refuses connections, nobody knows whether the endpoint exists.

    If the proxy cannot reach the server, the proxy may be the problem.
    """
    assert not is_gone(f"{web.url}/#proxy=http://127.0.0.1:{free_port()}")
    proxy = enter(Proxy())
    for scheme in ("http", "https"):
        assert not is_gone(f"{scheme}://127.0.0.1:{free_port()}/#proxy={proxy.url}")


def test_untrusted_certificate_is_not_gone(enter: Enter, authority: Authority) -> None:
    """A server with a certificate that the gate does not accept still answers."""
    server = enter(Server(hang, tls=TLS(authority.issue())))
    for target in (
        f"tls://{server.address}",
        f"https://{server.address}",
        f"grpcs://{server.address}",
    ):
        assert not is_gone(target)
        server.shut()
        assert is_gone(target)
        server.open()


def test_server_that_closes_connections_is_not_gone(enter: Enter) -> None:
    """A proxy without a backend accepts connections and closes them.

    The server behind it may only restart.
    """
    server = enter(Server(lambda connection: None))
    for scheme in ("tcp", "redis", "postgresql", "etcd", "mongodb", "kafka", "cassandra"):
        assert not is_gone(f"{scheme}://{server.address}")


@pytest.mark.parametrize(
    "scheme",
    [name for name in schemes.BUILT_IN if getattr(schemes.load(name), "form", "") == "hosts"],
)
def test_all_hosts_must_be_gone(enter: Enter, scheme: str) -> None:
    """A target with several hosts is gone only if each of them is."""
    server = enter(Server(lambda connection: None))
    closed = f"127.0.0.1:{free_port()}"
    for hosts in (f"{closed}%2C{server.address}", f"{server.address}%2C{closed}"):
        assert not is_gone(f"{scheme}://{hosts}")
    assert is_gone(f"{scheme}://{closed}%2C127.0.0.1:{free_port()}")


def test_every_member_of_etcd_must_be_gone(enter: Enter) -> None:
    """With `#member`, a single closed port makes the target not ready, but not gone."""
    server = enter(Server(lambda connection: None))
    closed = f"127.0.0.1:{free_port()}"
    assert not is_gone(f"etcd://{closed}%2C{server.address}#member")
    assert is_gone(f"etcd://{closed}%2C127.0.0.1:{free_port()}#member")


@pytest.mark.system
def test_all_addresses_must_be_gone(netns: NetworkNamespace, enter: Enter) -> None:
    """A name may have several addresses.

    If only one of them refuses connections, the target is not gone.
    """
    etc = enter(Etc(hosts="127.0.0.1 db\n10.53.0.2 db\n"))
    silent, open_port, closed = (free_port(place=netns) for _ in range(3))
    netns.drop("10.53.0.2", silent)
    enter(Server(hang, host="10.53.0.2", port=open_port, place=netns))
    for target in (f"db:{silent}", f"db:{silent}#each", f"db:{open_port}", f"db:{open_port}#each"):
        done = run(f"not({target})", "--timeout", "0.5s", inside=[netns, etc])
        assert done.status == ExitStatus.TIMED_OUT
    for target in (f"db:{closed}", f"db:{closed}#each"):
        assert (
            run(f"not({target})", "--timeout", "5s", inside=[netns, etc]).status == ExitStatus.OPEN
        )


@pytest.mark.system
def test_name_that_only_the_cluster_denies(netns: NetworkNamespace, enter: Enter) -> None:
    """The cluster's DNS server denies its own names.

    But the DNS server for all other names is down, so the name as written may still exist.
    """
    dns = enter(ScriptedDNS(host="10.53.0.2", port=53, place=netns))
    dns.script("db.example.com", Reply("SERVFAIL"))
    search = ["shop.svc.cluster.local", "svc.cluster.local", "cluster.local"]
    etc = enter(Etc(resolv_conf("10.53.0.2", search=search, options="ndots:5")))
    target = "not(db.example.com:5432)"
    done = run(target, "--timeout", "1s", inside=[netns, etc])
    assert (done.status, "so it may still be there" in done.stderr) == (ExitStatus.TIMED_OUT, True)
    dns.script("db.example.com", Reply("NXDOMAIN"))
    assert run(target, "--timeout", "5s", inside=[netns, etc]).status == ExitStatus.OPEN


@pytest.mark.slow
@pytest.mark.parametrize(
    ("script", "gone"),
    [("exit 1", True), ("exit 3", True), ("no-such-program", False), ("kill -9 $$", False)],
)
def test_command_must_finish(script: str, gone: bool) -> None:
    """A command proves with its exit status that something is gone.

    But it must have finished its check.
    """
    assert is_gone(f"exec:///bin/sh#arg=-c#arg={script}") is gone


def test_files(tmp_path: Path) -> None:
    """A file is gone if it does not exist, or does not have the text, the size or the age in the
    target."""
    path = tmp_path / "state"
    assert is_gone(f"file://{path}")
    path.write_text("replica")
    assert not is_gone(f"file://{path}")
    assert is_gone(f"file://{path}#contains=primary")


def test_each_scheme_has_causes_for_absence() -> None:
    """`not(...)` works with every scheme."""
    for name in schemes.BUILT_IN:
        scheme = schemes.load(name)
        assert scheme is not None
        assert Target(scheme).gone
