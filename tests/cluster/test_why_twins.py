"""`precheck why` explains the stacks of `tests/stack/twins` in a real cluster.

No operator runs here. The tests write these themselves:

- the status of each HTTPRoute, Application, Rollout, ExternalSecret, SealedSecret, Certificate,
  Cluster and Spooler, and minimal definitions of these kinds
- the ReplicaSets, Services, pods and Secrets that their controllers would create
- the address of the healthy LoadBalancer

All other statuses, all events and logs, and the failed call of the webhook are real.
With `PRECHECK_SNAPSHOTS=write`, the tests also renew the snapshots that `make test` uses.
"""

import json
import time
from collections.abc import Iterator

import pytest

from harness.cluster.asking import REACTION_SECONDS, User
from harness.cluster.helpers import Cluster, Namespace, Object, new, until
from tests.cluster.recorder import IS_RECORDING, record
from tests.stack.snapshot import HOME
from tests.stack.twins.cases import CASES, HEALTHY, Case
from tests.stack.twins.operators import ELSEWHERE, GROUPS, definition

pytestmark = [pytest.mark.timeout(900)]

DEFINITIONS = [definition(kind) for kind in GROUPS]
CUSTOM_KINDS = [resource["metadata"]["name"] for resource in DEFINITIONS]
CLUSTER_WIDE = ("Namespace", "ValidatingWebhookConfiguration")
# The pods may have to wait behind those of `test_why.py`.
START_SECONDS = 600


class Trial:
    """A case in its two namespaces. The second exists only if the case uses it."""

    def __init__(self, cluster: Cluster, case: Case) -> None:
        self.case = case
        self.home = Namespace(cluster, f"twin-{CASES.index(case)}")
        self.elsewhere = Namespace(cluster, f"other-{CASES.index(case)}")

    def objects(self) -> list[Object]:
        """Return the namespaces and the objects in them."""
        text = json.dumps(self.case.build(broken=True))
        text = text.replace(HOME, self.home.name).replace(ELSEWHERE, self.elsewhere.name)
        objects: list[Object] = json.loads(text)
        namespaces = set()
        for resource in objects:
            if resource["kind"] not in CLUSTER_WIDE:
                namespaces.add(resource["metadata"].setdefault("namespace", self.home.name))
        return [new("Namespace", name) for name in namespaces] + objects

    def has_settled(self) -> bool:
        """Return True if the cluster shows the fault, and everything else is ready."""
        if any(map(self._is_starting, self.home.get("deployments,replicasets")["items"])):
            return False
        symptom = self.case.symptom
        if not symptom or symptom in json.dumps(self.home.get("deployments,pods,events")):
            return True
        client = f"deployment/{self.case.stuck}"
        return symptom in self.home.kubectl("logs", client, "-c", "precheck", check=False)

    def _is_starting(self, resource: Object) -> bool:
        if resource["spec"]["selector"]["matchLabels"]["app"] == self.case.stuck:
            return False
        return bool(resource["status"].get("readyReplicas", 0) < resource["spec"]["replicas"])

    def ask(self, user: User) -> Object:
        """Return the answer for the namespace, after checking that the exit status fits it."""
        done = user.why("-n", self.home.name, "-o", "json")
        assert done.stdout, done
        document: Object = json.loads(done.stdout.replace(self.elsewhere.name, ELSEWHERE))
        assert done.status == {"up": 0, "unknown": 2}.get(document["verdict"], 1), done
        return document


Twins = dict[Case, Trial]


def _send(cluster: Cluster, objects: list[Object], *words: str) -> str:
    listed = {"apiVersion": "v1", "kind": "List", "items": objects}
    return cluster.kubectl(*words, "-f", "-", stdin=json.dumps(listed))


def _view_role() -> Object:
    """Return an addition to the role `view`, so that the new kinds give other tests no errors."""
    rule = {"apiGroups": list(GROUPS.values()), "resources": ["*"], "verbs": ["get", "list"]}
    role = new("ClusterRole", "view-twins", "rbac.authorization.k8s.io/v1", rules=[rule])
    role["metadata"]["labels"] = {"rbac.authorization.k8s.io/aggregate-to-view": "true"}
    return role


def _is_prepared(cluster: Cluster, objects: list[Object]) -> bool:
    """Return True if the custom kinds work, and the objects' namespaces can have pods."""
    accounts = cluster.kubectl("get", "serviceaccounts", "--all-namespaces").split()
    if any(resource["metadata"]["namespace"] not in accounts for resource in objects):
        return False
    return cluster.kubectl("get", ",".join(CUSTOM_KINDS), "-o=json", check=False).startswith("{")


def _create(cluster: Cluster, objects: list[Object]) -> None:
    """Create the custom resources, and then the other objects, which need their owners' UIDs."""
    owners = [resource for resource in objects if resource["kind"] in GROUPS]
    others = [resource for resource in objects if resource["kind"] not in GROUPS]
    row = '{.metadata.namespace}/{.kind}/{.metadata.name} {.metadata.uid}{"\\n"}'
    created = _send(cluster, owners, "create", "--validate=false", f"-o=jsonpath={row}")
    uids = dict(line.split() for line in created.splitlines())
    for resource in others:
        metadata = resource["metadata"]
        for owner in metadata.get("ownerReferences", ()):
            owner["uid"] = uids[f"{metadata['namespace']}/{owner['kind']}/{owner['name']}"]
    # Pods come last, so that they find their Secrets and Services.
    others.sort(key=lambda resource: resource["kind"] == "Deployment")
    _send(cluster, others, "create")
    for resource in others:
        if "status" in resource:
            patch = json.dumps({"status": resource["status"]})
            _send(cluster, [resource], "patch", "--subresource=status", f"--patch={patch}")


@pytest.fixture(scope="module")
def twins(cluster: Cluster) -> Iterator[Twins]:
    """Start all stacks at once, and wait until they have settled."""
    trials = {case: Trial(cluster, case) for case in CASES}
    cluster_wide = [_view_role(), *DEFINITIONS]
    namespaced = []
    for trial in trials.values():
        for resource in trial.objects():
            if resource["kind"] in CLUSTER_WIDE:
                cluster_wide.append(resource)
            else:
                namespaced.append(resource)
    try:
        _send(cluster, cluster_wide, "create")
        until(lambda: _is_prepared(cluster, namespaced), "the custom kinds and service accounts")
        _create(cluster, namespaced)
        # The healthy pods start last. A watch for them costs much less than polling.
        available = ("--for=condition=Available", f"--timeout={START_SECONDS}s")
        trials[HEALTHY].home.kubectl("wait", "deployments", "--all", *available)
        for trial in trials.values():
            until(trial.has_settled, trial.home.evidence, START_SECONDS)
        time.sleep(REACTION_SECONDS)
        yield trials
    finally:
        _send(cluster, cluster_wide[::-1], "delete", "--wait=false", "--ignore-not-found")


@pytest.fixture(scope="module")
def viewer(module_namespace: Namespace) -> User:
    return User.viewer(module_namespace, everywhere=True)


@pytest.mark.parametrize("case", CASES, ids=str)
def test_namespace(cluster: Cluster, viewer: User, twins: Twins, case: Case) -> None:
    """The answer for the namespace has the right verdict, objects and facts."""
    trial = twins[case]
    document = trial.ask(viewer)
    if IS_RECORDING:
        text = record(cluster, trial.home.name, trial.elsewhere.name, CUSTOM_KINDS)
        case.snapshot.write_text(text)
    assert case.problems(document) == [], json.dumps(document, indent=2)


def test_no_secret_is_read(module_namespace: Namespace, viewer: User, twins: Twins) -> None:
    """`why` has read the producers of Secrets, but has requested no Secret and changed nothing."""
    (case,) = (case for case in CASES if str(case) == "external-secret")
    twins[case].ask(viewer)
    account = f"system:serviceaccount:{module_namespace.name}:viewer"
    resources = set()
    for event in viewer.cluster.audit(account):
        if event["user"].get("username") == account and "objectRef" in event:
            assert event["verb"] in ("get", "list")
            resources.add(event["objectRef"]["resource"])
    assert "secrets" not in resources
    assert "externalsecrets" in resources
