"""Lists arrive in pages if we can be sure of their path, and each failure has its own remedy."""

import json
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass, field
from subprocess import CompletedProcess
from urllib.parse import parse_qs, urlsplit

import pytest

from service_precheck.cli import dispatch
from service_precheck.core.errors import UsageError
from service_precheck.stack.inputs import kubectl
from service_precheck.stack.inputs.cluster import read_cluster
from service_precheck.stack.inputs.kubectl import Kubectl
from service_precheck.stack.inputs.listings import ALL_NAMESPACES, Lister, Listing
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.why.reading.requests import Requests
from tests.stack.snapshot import Json, Snapshot, kubeconfig

TOKEN = "a+b/c=&d"
FORBIDDEN = 'Error from server (Forbidden): pods is forbidden: User "kim" cannot list resource'
EXPIRED = "Error from server (Expired): The provided continue parameter is too old to display"


@dataclass
class FakeKubectl:
    """Replaces kubectl's process. The cluster has only two pods, each on its own page.

    config: the kubeconfig, or None if it is missing.
    second_page: what happens in place of the second page, if anything.
    """

    config: Json | None = field(default_factory=kubeconfig)
    second_page: CompletedProcess[str] | Exception | None = None
    commands: list[Sequence[str]] = field(default_factory=list)

    def run(self, command: Sequence[str], **_options: object) -> CompletedProcess[str]:
        _, verb, *arguments = command
        self.commands.append(command[1:])
        if verb == "config":
            return printed(self.config) if self.config else failed("current-context must exist")
        if verb != "get" or "/pods?" not in arguments[0]:
            return printed({"metadata": {}, "items": []})
        query = parse_qs(urlsplit(arguments[0].removeprefix("--raw=")).query)
        if query.get("continue") != [TOKEN]:
            assert "continue" not in query
            return page("first", {"continue": TOKEN})
        if isinstance(self.second_page, Exception):
            raise self.second_page
        return self.second_page or page("second", {})


def printed(document: Json) -> CompletedProcess[str]:
    return CompletedProcess("kubectl", 0, json.dumps(document), "")


def failed(error: str) -> CompletedProcess[str]:
    return CompletedProcess("kubectl", 1, "", error)


def page(name: str, metadata: Json) -> CompletedProcess[str]:
    items = [{"metadata": {"name": name, "namespace": "shop"}}]
    return printed({"apiVersion": "v1", "kind": "PodList", "metadata": metadata, "items": items})


@pytest.fixture
def fake(monkeypatch: pytest.MonkeyPatch) -> FakeKubectl:
    made = FakeKubectl()
    monkeypatch.setattr(subprocess, "run", made.run)
    monkeypatch.setattr(kubectl, "_find_kubectl", lambda: "kubectl")
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    return made


@pytest.fixture
def sent(
    fake: FakeKubectl,
    monkeypatch: pytest.MonkeyPatch,
    config: Json | None,
    is_in_pod: bool,
    listing: Listing,
) -> list[Sequence[str]]:
    """The commands that request a listing, after the one that reads the kubeconfig."""
    fake.config = config
    if is_in_pod:
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
    Lister(Kubectl()).get(listing)
    return fake.commands[1:]


@pytest.mark.usefixtures("fake")
def test_all_pages_arrive() -> None:
    """The server gets its token back unchanged, and each item gets the kind of its list."""
    pods = Lister(Kubectl()).get(Listing("pods")).objects
    assert [(type(pod), pod.api_version, pod.name) for pod in pods] == [
        (Pod, "v1", "first"),
        (Pod, "v1", "second"),
    ]


@pytest.mark.parametrize(
    ("words", "path"),
    [
        ("--cluster", "/api/v1/namespaces/shop/pods"),
        ("--cluster -n zoo", "/api/v1/namespaces/zoo/pods"),
        ("-A -n zoo", "/api/v1/pods"),
    ],
)
def test_the_options_choose_the_list(fake: FakeKubectl, words: str, path: str) -> None:
    """The namespace selects the path. Every run of kubectl gets the context and the kubeconfig."""
    cluster = ["--context=staging", "--kubeconfig=/k"]
    assert dispatch.run(["graph", *words.split(), *cluster], {}) == 0
    assert ["get", f"--raw={path}?limit=500", *cluster] in fake.commands
    assert all(command[-2:] == cluster for command in fake.commands)


@pytest.mark.parametrize(
    ("config", "is_in_pod", "listing", "path"),
    [
        (
            kubeconfig(namespace=""),
            False,
            Listing("jobs"),
            "/apis/batch/v1/namespaces/default/jobs",
        ),
        (kubeconfig(), True, Listing("services"), "/api/v1/namespaces/shop/services"),
        (None, True, Listing("services", "zoo"), "/api/v1/namespaces/zoo/services"),
        (None, True, Listing("services", options=(ALL_NAMESPACES,)), "/api/v1/services"),
    ],
)
def test_the_path_without_a_complete_context(sent: list[Sequence[str]], path: str) -> None:
    """The namespace is the one that kubectl would choose. A pod needs no kubeconfig."""
    assert sent == [["get", f"--raw={path}?limit=500"]]


@pytest.mark.parametrize(
    ("config", "is_in_pod", "listing"),
    [
        (kubeconfig("https://rancher.example/k8s/clusters/c-1"), False, Listing("pods", "zoo")),
        (kubeconfig("https://rancher.example/k8s/clusters/c-1"), True, Listing("pods", "zoo")),
        (None, False, Listing("pods", "zoo")),
        (None, True, Listing("pods")),
        (kubeconfig(namespace=""), True, Listing("pods")),
        (kubeconfig(), False, Listing("pods", "zoo/secrets?")),
        (kubeconfig(), False, Listing("pods", options=("--selector=app=web",))),
        (kubeconfig(), False, Listing("pods,services")),
        (kubeconfig(), False, Listing("gateways")),
    ],
)
def test_kubectl_finds_an_uncertain_path(sent: list[Sequence[str]], listing: Listing) -> None:
    """We send no raw request that could reach another cluster, namespace or set of objects."""
    assert [command[:2] for command in sent] == [["get", listing.kinds]]


@pytest.mark.parametrize(
    ("second_page", "message"),
    [
        (subprocess.TimeoutExpired("kubectl", 60), "pods timed out: no answer within 60 s"),
        (failed(FORBIDDEN), "pods is forbidden.*role view"),
        (failed(EXPIRED), "pods expired.*try again"),
        (failed("connection refused"), "connection refused.*kubectl get pods"),
        (printed({"message": "please log in"}), "not a list"),
    ],
    ids=["timeout", "forbidden", "expired", "refused", "proxy"],
)
def test_a_page_fails(
    fake: FakeKubectl, second_page: CompletedProcess[str] | Exception, message: str
) -> None:
    """No command continues with half of the pods. Only a missing permission blames the role."""
    fake.second_page = second_page
    for read in (read_cluster, lambda program: Requests(program, "shop", logs=False)):
        with pytest.raises(UsageError, match=message) as raised:
            read(Kubectl())
        assert ("role" in str(raised.value)) == ("role" in message)


def test_owned_pods_are_only_parts(monkeypatch: pytest.MonkeyPatch) -> None:
    """The stack offers their statuses, but their workloads stand for them."""
    snapshot = Snapshot.of("all-is-up")
    monkeypatch.setattr(Kubectl, "run", lambda _, words: snapshot.run(words))
    stack, _ = read_cluster(Kubectl())
    assert not stack.pods
    assert any(isinstance(pod, Pod) and pod.state.init_container_statuses for pod in stack.parts)
