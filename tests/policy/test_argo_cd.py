"""The guide to Argo CD, and `why`, under a real Argo CD. The guide gets other images and URLs."""

import json
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import yaml

from harness.cluster.helpers import DATABASE, Cluster, Namespace, Object, gate_result, new, until
from harness.cluster.policy import (
    ABSENT_IMAGE,
    GATE_IMAGE,
    IMAGE_CHECK,
    annotated,
    gate_image,
    labelled,
    order,
    repository_of,
    through_component,
    wait_for_policy,
    why,
)
from harness.cluster.workloads import LOGGED_IN, job, server, workload
from harness.deploy import image_fields
from harness.guides import commands, guide, section
from service_precheck.stack.model.api.injection import COMPONENT_GATE
from service_precheck.stack.model.start.orders import ARGO_HOOK, WAVE
from tools.cluster import argo_cd
from tools.deploy import DEPLOY

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module", autouse=True)
def _argo_cd(cluster: Cluster) -> None:
    argo_cd.start()


@pytest.fixture(autouse=True)
def _repository(
    namespace: Namespace, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[None]:
    """Work in the guide's repository. Afterwards, remove the Applications and the policy."""
    monkeypatch.chdir(repository_of(section(guide("gitops"), "Add gates"), tmp_path))
    for file in Path("argo-cd").iterdir():
        file.write_text(
            file.read_text().replace("https://git.example/shop.git", Path.cwd().as_uri())
        )
    commit()
    yield
    namespace.cluster.kubectl("-n=argocd", "delete", "applications", "--all")
    namespace.kubectl("delete", "--ignore-not-found", f"--filename={DEPLOY}/policy.yaml")
    wait_for_policy(namespace, is_active=False)


def commit() -> None:
    git = ("git", "-c", "user.name=Test", "-c", "user.email=test@example.org")
    for words in (("init", "--quiet"), ("add", "."), ("commit", "--quiet", "--message=Change")):
        subprocess.run([*git, *words], check=True)


def application(name: str) -> Object:
    found: Object = yaml.safe_load(Path("argo-cd", f"{name}.yaml").read_text())
    return found


def sync(shop: Object, namespace: Namespace) -> Object:
    """Apply the Application `shop`. Return the shop's pod once it runs, and is in sync."""
    shop["spec"]["destination"]["namespace"] = namespace.name
    namespace.cluster.kubectl("apply", "--filename=-", stdin=json.dumps(shop))
    namespace.kubectl("wait", "deployment/shop", "--for=create", "--timeout=5m")
    namespace.wait_ready()
    synced = "--for=jsonpath={.status.sync.status}=Synced"
    namespace.cluster.kubectl("-n=argocd", "wait", "application/shop", synced, "--timeout=2m")
    return namespace.pod("shop")


def follow(cluster: Cluster, heading: str) -> str:
    """Run the kubectl commands in one section of the guide. Return the output of the last one."""
    steps = commands(section(guide("gitops"), heading))
    outputs = [cluster.kubectl(*words[1:]) for words in steps]
    return outputs[-1]


@pytest.mark.usefixtures("services")
def test_the_guide(cluster: Cluster, namespace: Namespace) -> None:
    """The shop does not restart. The runbook's value then switches the policy off."""
    follow(cluster, "Install the policy")
    # This is the guide's pause. The API server reloads its policies only once a second.
    wait_for_policy(namespace, is_active=True)
    log = follow(cluster, "Annotate the pods")
    assert LOGGED_IN in log
    restarts = "--output=jsonpath={..restartCount}"
    assert set(cluster.kubectl("-n=shop", "get", "pods", restarts).split()) == {"0"}

    policy = application("policy")
    policy["spec"]["source"]["helm"]["valuesObject"]["enabled"] = False
    cluster.kubectl("apply", "--filename=-", stdin=json.dumps(policy))
    wait_for_policy(namespace, is_active=False)


@pytest.mark.usefixtures("services")
def test_one_application_with_the_policy(namespace: Namespace) -> None:
    """Because of the policy's sync wave, the pods of the first sync get a gate."""
    shop = application("shop")
    shop["spec"]["sources"] = [shop["spec"].pop("source"), application("policy")["spec"]["source"]]
    namespace.apply(DATABASE)
    assert gate_result(sync(shop, namespace))["exitCode"] == 0


def test_an_image_that_cannot_be_pulled(cluster: Cluster, namespace: Namespace) -> None:
    """The chart's hook fails the sync, and the policy stays."""
    policy = application("policy")
    policy["spec"]["destination"]["namespace"] = namespace.name
    # By default, Argo CD would repeat the hook five times.
    policy["spec"]["syncPolicy"]["retry"] = {"limit": 0}

    for image, phase in ((GATE_IMAGE, "Succeeded"), (ABSENT_IMAGE, "Failed")):
        policy["spec"]["source"]["helm"]["valuesObject"]["image"] = image
        cluster.kubectl("apply", "--filename=-", stdin=json.dumps(policy))
        reached = f"--for=jsonpath={{.status.operationState.phase}}={phase}"
        cluster.kubectl("wait", "--filename=argo-cd/policy.yaml", reached, "--timeout=5m")
        wait_for_policy(namespace, is_active=True)
    assert IMAGE_CHECK in namespace.kubectl("get", "pods")
    assert gate_image(namespace) == GATE_IMAGE


def test_the_component(namespace: Namespace) -> None:
    """Argo CD does not take the nulls in the gate for a drift."""
    shutil.copytree(DEPLOY / "component", "app/component")
    Path("app/shop.yaml").write_text(yaml.safe_dump(labelled(annotated("localhost"))))
    fields = {"resources": ["shop.yaml"], "components": ["component"], **image_fields(GATE_IMAGE)}
    Path("app/kustomization.yaml").write_text(yaml.safe_dump(fields))
    commit()
    shop = application("shop")
    shop["spec"]["source"] = {"repoURL": Path.cwd().as_uri(), "path": "app"}
    assert order(sync(shop, namespace)) == [COMPONENT_GATE]


def marked(resource: Object, annotation: str, value: str) -> Object:
    return resource | {"metadata": resource["metadata"] | {"annotations": {annotation: value}}}


def waiting(kind: str, target: str) -> Object:
    return labelled(through_component(annotated(target)), kind)


DB = workload("Deployment", "db", server())
DB_SERVICE = new("Service", "db", spec={"selector": {"app": "db"}, "ports": [{"port": 8000}]})
# The source of each Application, and some words of the answer.
STUCK: dict[str, tuple[Callable[[], list[Object]], str]] = {
    "early hook": (
        lambda: [marked(waiting("Job", "db:8000"), ARGO_HOOK, "PreSync"), DB, DB_SERVICE],
        r"needs a later part .* only after the PreSync hook job/shop\.",
    ),
    "early wave": (
        lambda: [waiting("Deployment", "db:8000"), marked(DB, WAVE, "1"), DB_SERVICE],
        r"needs a later part .* applies deployment/db only after deployment/shop\.",
    ),
    "late hook": (
        lambda: [
            waiting("Deployment", "kube://job/migrate"),
            marked(job("migrate", "true"), ARGO_HOOK, "PostSync"),
        ],
        "the job migrate is probably a hook that Argo CD runs only after deployment/shop",
    ),
    "failed hook": (
        lambda: [marked(job("migrate", "echo x exists; exit 1"), ARGO_HOOK, "PreSync"), DB],
        r"not up: the job migrate has failed\. .* the PreSync hook job/migrate .* x exists",
    ),
    "unknown kind": (
        lambda: [new("Widget", "w", "a.test/v1"), DB],
        'failed to sync widget/w.* "Widget" CRD is installed',
    ),
}


@pytest.mark.parametrize("case", STUCK)
def test_why_a_sync_is_stuck(namespace: Namespace, case: str) -> None:
    """`why` names the cause long before the sync would count as slow."""
    objects, words = STUCK[case]
    account = f"--serviceaccount={namespace.name}:default"
    namespace.kubectl("create", "rolebinding", "gate", "--clusterrole=view", account)
    Path("app").mkdir()
    Path("app/all.yaml").write_text(yaml.safe_dump_all(objects()))
    commit()
    shop = application("shop")
    shop["spec"]["source"] = {"repoURL": Path.cwd().as_uri(), "path": "app"}
    shop["spec"]["destination"]["namespace"] = namespace.name
    # The first failure stays in the status for the rest of the test.
    shop["spec"]["syncPolicy"]["retry"] = {"limit": 1, "backoff": {"duration": "3m"}}
    namespace.cluster.kubectl("apply", "--filename=-", stdin=json.dumps(shop))
    get = "-n=argocd", "get", "application/shop", "-o=jsonpath={.status.operationState.message}"
    message = "Retrying" if case in ("failed hook", "unknown kind") else "waiting for"
    until(lambda: message in namespace.cluster.kubectl(*get), lambda: why(namespace))
    if message == "waiting for":
        namespace.wait_for_status("initContainerStatuses[0].state.running", "startedAt")
    answer = why(namespace)
    assert re.search(words, answer), answer
    assert "reasons" not in answer, answer
