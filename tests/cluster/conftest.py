"""Fixtures that provide a real Kubernetes cluster for the session, and a namespace for each test.

| fixture     | provides                                                               |
|-------------|------------------------------------------------------------------------|
| `cluster`   | a running `Cluster`                                                    |
| `services`  | the image with databases, ZooKeeper and etcd, imported into all nodes  |
| `namespace` | a new `Namespace`, deleted after the test                              |
| `custom`    | a function that installs a custom kind                                 |

Several test processes share one cluster. The report of a failed test shows the pods, events and
logs of the namespaces that it has used.

With `PRECHECK_CLUSTER=keep`, the tests use the cluster that is already running, and do not stop it.
"""

import json
import os
from collections.abc import Callable, Generator, Iterator

import pytest

import tools.cluster.services
from harness.cluster.helpers import Cluster, Namespace, Object, exclusively, new, until
from harness.cluster.workloads import RESTRICTED
from tools.cluster import __main__ as run


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Describe the namespaces of a failed test, before its fixtures delete them."""
    report = yield
    if report.failed:
        for used in tuple(Namespace.used):
            report.sections.append((f"namespace {used.name}", used.evidence()))
    if report.when == "teardown":
        Namespace.used.clear()
    return report


def pytest_sessionfinish() -> None:
    if run.belongs_to(os.getpid()):
        run.down()


@pytest.fixture(scope="session")
def cluster(worker_id: str) -> Cluster:
    """Start the cluster, unless another process of this run has. It ends with the main process."""
    if why := run.missing():
        pytest.skip(why)
    owner = os.getpid() if worker_id == "master" else os.getppid()
    with exclusively():
        is_kept = os.environ.get("PRECHECK_CLUSTER") == "keep" and run.pid()
        if not is_kept and not run.belongs_to(owner):
            run.down()
            if run.up(owner) != 0:
                run.down()
                pytest.fail("the cluster did not start")
    return Cluster()


@pytest.fixture(scope="session")
def services(cluster: Cluster) -> None:
    """Import the image that contains the databases, ZooKeeper and etcd into all nodes."""
    archive = tools.cluster.services.archive()
    if not archive.exists():
        pytest.skip("needs the image of services (`python -m tools.install cluster`)")
    cluster.load(archive)


@pytest.fixture
def namespace(cluster: Cluster, request: pytest.FixtureRequest) -> Iterator[Namespace]:
    """Create a namespace for one test, and delete it after the test."""
    with Namespace(cluster, request.node.name) as made:
        yield made


@pytest.fixture
def restricted(namespace: Namespace) -> Namespace:
    """Return a namespace that enforces Pod Security `restricted`."""
    namespace.cluster.kubectl("label", "namespace", namespace.name, RESTRICTED)
    return namespace


@pytest.fixture(scope="module")
def module_namespace(cluster: Cluster, request: pytest.FixtureRequest) -> Iterator[Namespace]:
    """Create a namespace for all tests of a file, and delete it after the last one."""
    with Namespace(cluster, request.path.stem) as made:
        yield made


@pytest.fixture
def custom(cluster: Cluster, namespace: Namespace) -> Iterator[Callable[[str, str], Object]]:
    """Return a function that installs a custom kind and returns an object of this kind.

    The kind belongs to an API group that only this test uses.
    """
    group = f"{namespace.name}.example.org"
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    installed = []

    def install(kind: str, version: str) -> Object:
        names = {"plural": f"{kind}s", "singular": kind, "kind": kind.title()}
        definition_of_version = {
            "name": version,
            "served": True,
            "storage": True,
            "schema": {"openAPIV3Schema": schema},
            "subresources": {"status": {}},
        }
        definition = new(
            "CustomResourceDefinition",
            f"{kind}s.{group}",
            "apiextensions.k8s.io/v1",
            spec={
                "group": group,
                "scope": "Namespaced",
                "names": names | {"shortNames": [kind[0] * 2]},
                "versions": [definition_of_version],
            },
        )
        installed.append(f"{kind}s.{group}")
        cluster.kubectl("apply", "-f", "-", stdin=json.dumps(definition))
        # `kubectl wait` fails at once if a new definition has no conditions yet.
        # The condition Established gets this reason when it becomes true.
        read = ("get", f"crd/{kind}s.{group}", "--output=jsonpath={.status.conditions}")
        until(lambda: "InitialNamesAccepted" in cluster.kubectl(*read), namespace.problems)
        return new(kind.title(), "one", f"{group}/{version}", spec={"size": 1})

    yield install
    for resource in installed:
        cluster.kubectl("delete", "crd", resource, "--wait=false", check=False)
