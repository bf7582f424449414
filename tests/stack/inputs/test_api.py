"""Lists arrive in pages, any spelling of a kind works, and each failure has its own remedy."""

import io
import json
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from email.utils import formatdate
from urllib.parse import parse_qsl

import pytest

from service_precheck.cli import dispatch
from service_precheck.core.errors import UsageError
from service_precheck.stack.inputs.api import Api
from service_precheck.stack.inputs.cluster import read_cluster
from service_precheck.stack.inputs.requests import CustomKinds, Listing, Log
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.why.fetching.requests import Requests
from service_precheck.system import clock
from tests.stack.snapshot import Replay, Snapshot

TOKEN = "a+b/c=&d"
PODS = "/api/v1/namespaces/shop/pods"
EMPTY = {"metadata": {}, "items": []}


class Response(io.BytesIO):
    def __init__(self, body, status=200, **headers):
        super().__init__(body.encode() if isinstance(body, str) else json.dumps(body).encode())
        self.status = status
        self.getheader = lambda name, default: headers.get(name.replace("-", "_"), default)


class FakeProxy:
    """Answers each path with its next response, and else with an empty list."""

    namespace = "shop"

    def __init__(self, responses=None):
        self.responses = responses or {}
        self.requests = []

    def get(self, url, timeout):
        self.timeout = timeout
        path, _, query = url.partition("?")
        self.requests.append((path, dict(parse_qsl(query))))
        answer = self.responses[path].pop(0) if self.responses.get(path) else EMPTY
        if isinstance(answer, Exception):
            raise answer
        return nullcontext(answer if isinstance(answer, Response) else Response(answer))


def page(name, **metadata):
    items = [{"metadata": {"name": name, "namespace": "shop"}}]
    return {"apiVersion": "v1", "kind": "PodList", "metadata": metadata, "items": items}


def with_custom_kinds():
    """The preferred version of a group lacks one of its kinds, and the metrics are down."""
    versions = [{"version": "v2"}, {"version": "v1"}]
    groups = [
        {"name": "metrics.k8s.io", "versions": versions[1:]},
        {"name": "db.example.org.uk", "versions": versions[1:]},
        {"name": "db.example.org", "versions": versions},
    ]
    cluster = {"name": "clusters", "kind": "Cluster", "namespaced": True, "verbs": ["list"]}
    backup = cluster | {"name": "backups", "kind": "Backup", "shortNames": ["bk"]}
    site = {"name": "sites", "kind": "Site", "namespaced": False, "verbs": ["list"]}
    status = cluster | {"name": "clusters/status"}
    return FakeProxy(
        {
            "/apis": [{"groups": groups}],
            "/apis/metrics.k8s.io/v1": [Response("down", 503)],
            "/apis/db.example.org.uk/v1": [{"resources": [cluster]}],
            "/apis/db.example.org/v2": [{"resources": [status, cluster, site]}],
            "/apis/db.example.org/v1": [{"resources": [cluster, backup]}],
        }
    )


def test_all_pages_arrive():
    """The server gets its token back unchanged, and each item gets the kind of its list."""
    proxy = FakeProxy({PODS: [page("first", **{"continue": TOKEN}), page("second")]})
    pods = Api(proxy).send(Listing("pods", "shop", labels="app in (a,b)")).objects
    assert [(type(pod), pod.api_version, pod.name) for pod in pods] == [
        (Pod, "v1", "first"),
        (Pod, "v1", "second"),
    ]
    query = {"limit": "500", "labelSelector": "app in (a,b)"}
    assert proxy.requests == [(PODS, query), (PODS, query | {"continue": TOKEN})]


@pytest.mark.parametrize(
    ("words", "scope"),
    [
        ("--cluster", "--namespace=shop"),
        ("--cluster -n zoo", "--namespace=zoo"),
        ("-A -n zoo", "--all"),
    ],
)
def test_the_options_choose_the_list(monkeypatch, words, scope):
    """Without an option, the namespace is that of kubectl's context."""
    snapshot = Snapshot.of("all-is-up")
    snapshot.replace_cluster(monkeypatch)
    dispatch.run(["graph", *words.split()], {})
    assert {request.split()[2].startswith(scope) for request in snapshot.requests} == {True}


@pytest.mark.parametrize(
    ("word", "namespace", "path"),
    [
        ("cluster.db.example.org", "shop", "/apis/db.example.org/v2/namespaces/shop/clusters"),
        ("clusters.v1.db.example.org", "", "/apis/db.example.org/v1/clusters"),
        ("backups.db", "shop", "/apis/db.example.org/v1/namespaces/shop/backups"),
        ("bk", "shop", "/apis/db.example.org/v1/namespaces/shop/backups"),
        ("site", "shop", "/apis/db.example.org/v2/sites"),
        ("pods", "zoo/secrets?", "/api/v1/namespaces/zoo%2Fsecrets%3F/pods"),
    ],
)
def test_the_path_of_a_kind(word, namespace, path):
    """A kind has kubectl's spellings, and a namespace cannot lead to other objects."""
    proxy = with_custom_kinds()
    assert not Api(proxy).send(Listing(word, namespace)).error
    assert proxy.requests[-1][0] == path


@pytest.mark.parametrize(
    ("word", "lacks_kind"),
    [("widgets", True), ("widgets.db", True), ("a.other.io", True), ("nodes.metrics", False)],
)
def test_a_kind_that_is_not_found(word, lacks_kind):
    """A group that does not answer may still have the kind."""
    reply = Api(with_custom_kinds()).send(Listing(word, "shop"))
    assert reply.error
    assert reply.lacks_kind == lacks_kind


def test_the_custom_kinds():
    """Each kind with namespaces appears once, and each group costs one request."""
    proxy = with_custom_kinds()
    api = Api(proxy)
    names = ["clusters.db.example.org.uk", "clusters.db.example.org", "backups.db.example.org"]
    assert api.send(CustomKinds()).output.split() == names
    api.send(Listing(",".join(names), "shop"))
    assert api.count == len(proxy.requests) == len({path for path, _ in proxy.requests})


@pytest.mark.parametrize(
    ("second_page", "message"),
    [
        (TimeoutError, "cannot list pods: .* within 60 s"),
        (ConnectionResetError, "kubectl proxy has ended"),
        (lambda: Response({"message": "pods is forbidden"}, 403), "pods is forbidden.*role view"),
        (lambda: Response({"message": "Unauthorized"}, 401), "rejects your credentials"),
        (lambda: Response({}, 410), "pods expired.*try again"),
        (
            lambda: Response("refused\n", 500, Content_Type="text/plain"),
            "refused.*kubectl get pods",
        ),
        (lambda: Response("<html>", 502, Content_Type="text/html"), "status 502"),
        (lambda: {"message": "please log in"}, "not a list"),
    ],
    ids=["timeout", "ended", "forbidden", "login", "expired", "refused", "gateway", "portal"],
)
def test_a_page_fails(monkeypatch, second_page, message):
    """No command continues with half of the pods. Only a missing permission blames the role."""
    # After a timeout, the requests of other threads would fail, too.
    monkeypatch.setattr(
        f"{read_cluster.__module__}.ThreadPoolExecutor", lambda *_: ThreadPoolExecutor(1)
    )
    monkeypatch.setattr("service_precheck.stack.why.fetching.replies.AT_ONCE", 1)
    for read in (read_cluster, lambda api, name: Requests(api, [name], logs=False)):
        proxy = FakeProxy({PODS: [page("first", **{"continue": TOKEN}), second_page()]})
        with pytest.raises(UsageError, match=message) as raised:
            read(Api(proxy), "shop")
        assert ("role" in str(raised.value)) == ("role" in message)


@pytest.mark.parametrize(("refusals", "has_failed"), [(10, False), (11, True)])
def test_a_busy_server(monkeypatch, refusals, has_failed):
    """We come back when the server asks for it, but not for ever."""
    pauses = []
    monkeypatch.setattr(time, "sleep", pauses.append)
    busy = [Response({}, 429, Retry_After="2") for _ in range(refusals)]
    assert bool(Api(FakeProxy({PODS: busy})).send(Listing("pods", "shop")).error) == has_failed
    assert pauses == [2] * 10


def test_a_busy_server_after_the_deadline():
    """Otherwise, `rollout` would overrun its timeout by minutes."""
    api = Api(FakeProxy({PODS: [Response({}, 429, Retry_After="5")]}))
    api.begin_round(clock.monotonic())
    assert api.send(Listing("pods", "shop")).status == 429


def test_a_server_that_stalls():
    """One request waits until the deadline. The others fail at once, until the next round."""
    proxy = FakeProxy({PODS: [TimeoutError()]})
    api = Api(proxy)
    api.begin_round(clock.monotonic() + 40)
    assert "has not answered" in api.send(Listing("pods,services", "shop")).error
    assert len(proxy.requests) == 1
    assert proxy.timeout <= 40
    api.begin_round()
    assert not api.send(Listing("pods", "shop")).error


@pytest.mark.parametrize(
    ("message", "count"), [("read: connection reset by peer", 3), ("getting credentials", 1)]
)
def test_a_request_that_is_cut(message, count):
    """It gets two more tries. A failed login gets none."""
    proxy = FakeProxy({PODS: [Response(message, 500, Content_Type="text/plain") for _ in range(9)]})
    assert Api(proxy).send(Listing("pods", "shop")).error == message
    assert len(proxy.requests) == count


def test_a_proxy_that_has_died():
    """The next round starts another one."""
    api = Api(FakeProxy({PODS: [ConnectionRefusedError()] * 9}), (), FakeProxy)
    assert api.send(Listing("pods", "shop")).error
    api.begin_round()
    assert not api.send(Listing("pods", "shop")).error


def test_a_log():
    """The request names the container, its run and the first time."""
    proxy = FakeProxy({f"{PODS}/web/log": ["hello\n"]})
    assert Api(proxy).send(Log("shop", "web", "main", True, 60)).output == "hello\n"
    query = {"container": "main", "tailLines": "200", "previous": "true"}
    assert proxy.requests[0][1] == query | {"sinceTime": "1970-01-01T00:01:00Z"}


def test_the_clock_of_the_server(monkeypatch):
    """Times in statuses come from the cluster, so its clock counts."""
    monkeypatch.setattr(time, "time", lambda: 5000.0)
    api = Api(FakeProxy({"/version": [Response({}, Date=formatdate(2000, usegmt=True))]}))
    api.log_in()
    assert api.now() == 2000


def test_a_watch():
    """It yields each change, and ends at an error."""
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}}
    events = ({"type": kind, "object": pod} for kind in ("ADDED", "DELETED", "ERROR", "ADDED"))
    proxy = FakeProxy({PODS: ["\n".join(map(json.dumps, events))]})
    assert [item.name for item in Api(proxy).watch("pods", "shop")] == ["web", "web"]


def test_owned_pods_are_only_parts():
    """The stack offers their statuses, but their workloads stand for them."""
    stack, _ = read_cluster(Replay(Snapshot.of("all-is-up")), "shop")
    assert not stack.pods
    assert any(isinstance(pod, Pod) and pod.state.init_container_statuses for pod in stack.parts)
