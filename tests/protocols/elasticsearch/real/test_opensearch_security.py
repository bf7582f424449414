"""Tests of the Elasticsearch probe with OpenSearch's Security plugin: logins, permissions and TLS.

The driver opensearch-py must get the same results. The tests also show what the plugin logs for
each attempt, and which attempts count as failed logins.
"""

import base64
import json
import logging
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import opensearchpy
import pytest

from harness.attempts import Ask
from harness.facts import check_version
from harness.fixtures import Enter
from harness.process import Gate
from harness.tls import Authority
from harness.webservers import Nginx
from tests.protocols.elasticsearch.opensearch_security import SecuredOpenSearch

pytestmark = [pytest.mark.xdist_group("opensearch-security"), pytest.mark.timeout(300)]

logging.getLogger("opensearch").setLevel(logging.CRITICAL)
PASSWORD = "tannenwald-17"
# The permissions of each user: first for the cluster, then for the index `orders`.
USERS = {
    "app": (["cluster_monitor"], ["crud"]),
    "precheck": (["cluster:monitor/health", "cluster:monitor/state"], []),
    "health": (["cluster:monitor/health"], []),
    "reader": ([], ["read", "indices_monitor"]),
    "certified@example.org": (["cluster_monitor"], []),
    "bearer": (["cluster_monitor"], []),
}


@pytest.fixture(scope="module")
def node(authority: Authority) -> Iterator[SecuredOpenSearch]:
    """Start a node with an index and the users."""
    with SecuredOpenSearch(authority) as started:
        started.request("PUT", "/orders", {"settings": {"number_of_replicas": 0}})
        started.request("PUT", "/orders/_doc/1?refresh=true", {"state": "new"})
        for name, (cluster, index) in USERS.items():
            started.add(name, PASSWORD, cluster=cluster, index={"orders": index} if index else {})
        yield started


class Client:
    """Build targets for the node, and send requests to it with the driver opensearch-py."""

    def __init__(self, node: SecuredOpenSearch, authority: Authority) -> None:
        self.node = node
        self.authority = authority

    def target(self, login: str = f"app:{PASSWORD}@", rest: str = "") -> str:
        return f"elasticsearch://{login}{self.node.place}#ca={self.authority.file}{rest}"

    def driver(self, login: str = f"app:{PASSWORD}@", **more: object) -> Any:
        options: dict[str, Any] = {
            "http_auth": tuple(login[:-1].split(":")) if login else None,
            "use_ssl": True,
            "ca_certs": str(self.authority.file),
            "timeout": 10,
            "max_retries": 0,
            **more,
        }
        return opensearchpy.OpenSearch([{"host": "127.0.0.1", "port": self.node.port}], **options)

    def status(self, login: str, path: str, **more: object) -> int:
        """Return the HTTP status that the driver receives when it requests a path."""
        try:
            self.driver(login, **more).transport.perform_request("GET", path)
        except opensearchpy.TransportError as error:
            return int(error.status_code)
        return 200


@pytest.fixture
def client(node: SecuredOpenSearch, authority: Authority) -> Client:
    return Client(node, authority)


def test_the_version_is_listed(node: SecuredOpenSearch) -> None:
    """The documentation lists the server version that these tests use."""
    check_version("elasticsearch", node.version)


@pytest.mark.parametrize(
    ("login", "cause", "status"),
    [
        (f"app:{PASSWORD}@", None, 200),
        ("app:birkenwald-17@", "auth-refused", 401),
        (f"nobody:{PASSWORD}@", "auth-refused", 401),
        ("", "auth-required", 401),
        (f"reader:{PASSWORD}@", None, 403),
    ],
)
def test_logins(login: str, cause: str | None, status: int, client: Client, ask: Ask) -> None:
    """Wrong and missing logins have different causes. A login without permissions is enough.

    The driver receives the matching HTTP status.
    """
    verdict = ask(client.target(login))
    assert verdict.cause == cause, verdict.seen
    assert client.status(login, "/_cluster/health") == status
    assert PASSWORD not in verdict.seen


@pytest.mark.parametrize(
    ("user", "options", "missing"),
    [
        ("precheck", "", ""),
        ("precheck", "#index=orders#writable", ""),
        ("health", "", ""),
        ("health", "#index=orders", "cluster:monitor/state"),
        ("health", "#writable", "cluster:monitor/state"),
        ("reader", "#status=yellow", "cluster:monitor/health"),
        ("reader", "#nodes=1", "cluster:monitor/health"),
        ("reader", "#index=orders", "cluster:monitor/state"),
    ],
)
def test_permissions(user: str, options: str, missing: str, client: Client, ask: Ask) -> None:
    """The probe needs two cluster permissions, but no index permissions.

    The verdict names a missing permission.
    """
    log = len(client.node.log)
    verdict = ask(client.target(f"{user}:{PASSWORD}@", options))
    assert verdict.ready == (not missing), verdict.seen
    if missing:
        assert verdict.cause == "forbidden"
        assert f"no permissions for [{missing}]" in verdict.seen
        assert "`cluster_monitor`" in verdict.hint
        (line,) = client.node.log_since(log)
        assert f"No permissions for [{missing}]" in line


def test_permissions_while_yellow(client: Client, ask: Ask) -> None:
    """The additional request for the status yellow needs only the two cluster permissions."""
    assert client.node.request("PUT", "/copied", {"settings": {"number_of_replicas": 1}})[0] == 200
    try:
        for options in ("", "#index=copied", "#index=cop*#writable"):
            verdict = ask(client.target(f"precheck:{PASSWORD}@", options))
            assert (verdict.ready, " is yellow " in verdict.seen) == (True, True), verdict.seen
    finally:
        client.node.request("DELETE", "/copied")


def test_permissions_for_an_index(client: Client, ask: Ask) -> None:
    """A target with #index can be ready even if the user may not search that index."""
    for user, status in (("app", 200), ("precheck", 403)):
        login = f"{user}:{PASSWORD}@"
        assert ask(client.target(login, "#index=orders")).ready
        assert client.status(login, "/orders/_search") == status


def test_permissions_for_an_alias(client: Client, ask: Ask) -> None:
    """To find the write index of an alias, the probe needs a permission for that alias."""
    assert client.node.request("PUT", "/orders/_alias/current")[0] == 200
    login = f"aliases:{PASSWORD}@"
    client.node.add("aliases", PASSWORD, cluster=["cluster_monitor"])
    assert ask(client.target(login, "#index=current")).ready
    verdict = ask(client.target(login, "#index=current#writable"))
    assert (verdict.cause, "`indices:admin/aliases/get`" in verdict.hint) == ("forbidden", True)
    rights = {"current": ["indices:admin/aliases/get"]}
    client.node.add("aliases", PASSWORD, cluster=["cluster_monitor"], index=rights)
    verdict = ask(client.target(login, "#index=current#writable"))
    assert verdict.ready, verdict.seen


def test_data_stream(client: Client, ask: Ask) -> None:
    """Only the newest index of a data stream must accept writes.

    The probe needs no permission for it.
    """
    request = client.node.request
    settings = {"settings": {"number_of_replicas": 0}}
    template = {"index_patterns": ["events"], "data_stream": {}, "template": settings}
    assert request("PUT", "/_index_template/events", template)[0] == 200
    assert request("PUT", "/_data_stream/events")[0] == 200
    rolled = request("POST", "/events/_rollover")[1]
    for index, cause, status in (("old_index", None, 201), ("new_index", "read-only", 403)):
        assert request("PUT", f"/{rolled[index]}/_settings", {"index.blocks.write": True})[0] == 200
        verdict = ask(client.target(f"precheck:{PASSWORD}@", "#index=events#writable"))
        assert verdict.cause == cause, verdict.seen
        assert request("POST", "/events/_doc", {"@timestamp": "2026-01-01"})[0] == status


def test_client_certificate(client: Client, authority: Authority, ask: Ask) -> None:
    """A client certificate works as a login.

    The user in the certificate needs the same permissions as any other user.
    """
    for name, cause, status in (
        ("certified@example.org", None, 200),
        ("stranger@example.org", "forbidden", 403),
    ):
        certificate = authority.client(name)
        files = f"#cert={certificate.chain}#key={certificate.key}"
        assert ask(client.target("", f"{files}#status=yellow")).cause == cause
        more = {"client_cert": str(certificate.chain), "client_key": str(certificate.key)}
        assert client.status("", "/_cluster/health", **more) == status


def test_token(client: Client, tmp_path: Path, ask: Ask) -> None:
    """The server accepts a token that is signed with the right key.

    It refuses a token that is signed with another key.
    """
    for token, cause, status in (
        (client.node.token("bearer"), None, 200),
        (client.node.token("bearer", b"other"), "auth-refused", 401),
    ):
        (tmp_path / "token").write_text(token)
        assert ask(client.target("", f"#token-file={tmp_path / 'token'}")).cause == cause
        headers = {"Authorization": f"Bearer {token}"}
        assert client.status("", "/_cluster/health", headers=headers) == status


def test_untrusted_certificate(client: Client, ask: Ask) -> None:
    """If the server's certificate is not trusted, the probe ends the handshake and sends nothing.

    The plugin logs that.
    """
    log = len(client.node.log)
    verdict = ask(f"elasticsearch://app:{PASSWORD}@{client.node.place}#tls")
    assert verdict.cause == "tls-untrusted"
    assert "#ca=" in verdict.hint
    client.node.daemon.wait_until(lambda: "SSLHandshakeException" in client.node.log[log:])


def test_without_tls(client: Client, ask: Ask) -> None:
    """If a target lacks #tls, the plugin logs the data that it receives without TLS.

    The password is never part of that data.
    """
    log = len(client.node.log)
    verdict = ask(f"elasticsearch://app:{PASSWORD}@{client.node.place}")
    assert verdict.cause == "closed-early"
    assert "#tls" in verdict.hint
    request = b"OPTIONS /_cluster/health HTTP/1.1"
    client.node.daemon.wait_until(lambda: request.hex() in client.node.log[log:])
    for secret in (PASSWORD.encode(), base64.b64encode(f"app:{PASSWORD}".encode())):
        assert secret.hex() not in client.node.log[log:]


def test_proxy_without_tls(client: Client, authority: Authority, enter: Enter, ask: Ask) -> None:
    """If a proxy accepts connections without TLS, the probe first sends a request without the
    login.

    The plugin does not count that request as a failed login.
    """
    forward = f"location / {{ proxy_pass https://{client.node.place}; }}"
    nginx = enter(Nginx(forward))
    client.node.limit(type="ip", allowed_tries=2)
    try:
        for _ in range(10):
            assert ask(f"elasticsearch://app:{PASSWORD}@127.0.0.1:{nginx.port}#index=orders").ready
        assert client.status(f"app:{PASSWORD}@", "/_cluster/health") == 200
    finally:
        client.node.limit()


def connections_of(node: SecuredOpenSearch) -> int:
    """Return the number of HTTP connections that a node has open."""
    (stats,) = node.request("GET", "/_nodes/stats/http")[1]["nodes"].values()
    return int(stats["http"]["current_open"])


def test_no_harm(client: Client, ask: Ask) -> None:
    """200 attempts log nothing and leave no connection open."""
    log, connections = len(client.node.log), connections_of(client.node)
    for _ in range(100):
        for rest in ("", "#index=orders#writable"):
            assert ask(client.target(rest=rest)).ready
    assert client.node.log_since(log) == []
    client.node.daemon.wait_until(lambda: connections_of(client.node) <= connections)


@pytest.mark.parametrize(
    ("login", "line"),
    [
        ("app:birkenwald-17@", "Authentication finally failed for app"),
        ("", "No 'Authorization' header"),
    ],
    ids=["wrong", "none"],
)
def test_failed_logins(login: str, line: str, client: Client, ask: Ask) -> None:
    """By default, 200 failed logins add 200 lines to the log, and lock nobody out."""
    log = len(client.node.log)
    for _ in range(200):
        # After a failed login, the probe does not send its second request.
        assert not ask(client.target(login, "#index=orders")).ready
    added = client.node.log_since(log)
    assert len(added) == 200
    assert all(line in entry for entry in added)
    assert ask(client.target()).ready
    assert client.status(f"app:{PASSWORD}@", "/_cluster/health") == 200


@pytest.mark.parametrize("login", ["app:birkenwald-17@", ""], ids=["wrong", "none"])
def test_blocked_address(login: str, client: Client, ask: Ask) -> None:
    """If the server limits failed logins, it blocks an address after several failures.

    A request without a login counts as a failure.
    """
    client.node.limit(type="ip", allowed_tries=5)
    try:
        for _ in range(5):
            assert "blocks an address" not in ask(client.target(login)).hint
        verdict = ask(client.target())
        status = client.status(f"app:{PASSWORD}@", "/_cluster/health")
    finally:
        client.node.limit()
    assert (verdict.cause, status) == ("auth-refused", 401)
    assert "OpenSearch blocks an address for a while after failed logins" in verdict.hint
    assert ask(client.target()).ready


def test_ignored_address(client: Client, ask: Ask) -> None:
    """OpenSearch never blocks an address in `ignore_hosts`."""
    client.node.limit(type="ip", allowed_tries=2, ignore_hosts=["127.0.0.1"])
    try:
        for _ in range(5):
            ask(client.target("app:birkenwald-17@"))
        verdict = ask(client.target())
    finally:
        client.node.limit()
    assert verdict.ready, verdict.seen


def test_blocked_user(client: Client, ask: Ask) -> None:
    """If the server counts failed logins for each user, it blocks only the user whose logins
    failed."""
    client.node.limit(type="username", authentication_backend="intern", allowed_tries=5)
    try:
        for _ in range(5):
            ask(client.target("app:birkenwald-17@"))
        verdict = ask(client.target())
        status = client.status(f"app:{PASSWORD}@", "/_cluster/health")
        other = ask(client.target(f"precheck:{PASSWORD}@"))
    finally:
        client.node.limit()
    assert (verdict.cause, status) == ("auth-refused", 401)
    assert other.ready
    assert ask(client.target()).ready


def test_gate_during_start(client: Client) -> None:
    """Until the plugin has loaded its users, the target is `starting`, not `auth-refused`."""
    node = client.node
    node.stop()
    target = client.target(rest="#index=orders#on-auth-refused=fail")
    with Gate("--output", "json", target) as gate:
        gate.wait_output('"change"')
        log = len(node.log)
        node.launch()
        try:
            # This is as long as `Node.wait` waits for a start.
            done = gate.wait(90)
            found = client.driver().search(index="orders")
        finally:
            node.wait()
    assert done.status == 0, done.stderr
    assert found["hits"]["total"]["value"] == 1
    events = [json.loads(line) for line in done.stdout.splitlines()]
    starting = [event.get("seen", "") for event in events if event.get("cause") == "starting"]
    assert any("Security not initialized" in seen for seen in starting), starting
    causes = {event.get("cause") for event in events} - {None}
    assert causes <= {"refused", "starting", "not-ready", "closed-early", "no-reply"}
    # The plugin logs each request that arrives before it has loaded its users.
    assert any("Not yet initialized" in line for line in node.log_since(log))
