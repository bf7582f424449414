"""Helm installs the policy's chart, whose hook first checks the gate's image.

The suite `policy` runs these tests again, with Helm 4. They all install the same cluster-wide
objects, so they must run one after another.
"""

import subprocess
from collections.abc import Iterator

import pytest

from harness.cluster.helpers import Namespace, until
from harness.cluster.policy import (
    ABSENT_IMAGE,
    GATE_IMAGE,
    IMAGE_CHECK,
    annotated,
    gate_image,
    wait_for_policy,
)
from harness.cluster.workloads import restrict, set_quota
from tools.cluster.settings import BIN, HAS_BETA_POLICY, kubeconfig
from tools.deploy import DEPLOY
from tools.servers.conda import HELM_4

pytestmark = pytest.mark.timeout(600)

HELM = BIN / "helm" if HAS_BETA_POLICY else HELM_4


def helm(namespace: Namespace, *words: str) -> str:
    """Run Helm, and return its error, or "" if it succeeds."""
    options = f"--kubeconfig={kubeconfig('admin')}", f"--namespace={namespace.name}"
    command = namespace.cluster.inside(str(HELM), *options, *words)
    done = subprocess.run(command, capture_output=True, text=True)
    return done.stderr if done.returncode else ""


def upgrade(namespace: Namespace, *values: str) -> str:
    """Install or upgrade the chart for one namespace. Return Helm's error, or ""."""
    values = (f"image={GATE_IMAGE}", f"namespaces={{{namespace.name}}}", *values)
    options = "--install", "--atomic", f"--set={','.join(values)}"
    return helm(namespace, "upgrade", "gates", str(DEPLOY / "chart"), *options)


@pytest.fixture(autouse=True)
def _uninstall(namespace: Namespace) -> Iterator[None]:
    yield
    helm(namespace, "uninstall", "gates")


@pytest.mark.smoke
def test_a_restricted_namespace(namespace: Namespace) -> None:
    """The hook runs there, and leaves no Job. The chart finds the cluster's API version."""
    restrict(namespace)
    assert upgrade(namespace) == ""
    assert GATE_IMAGE in str(namespace.get("mutatingadmissionpolicy", "service-precheck"))
    assert IMAGE_CHECK in namespace.kubectl("get", "events", "--field-selector=reason=Started")
    assert namespace.get("jobs")["items"] == []


def test_an_image_that_cannot_be_pulled(namespace: Namespace) -> None:
    """The upgrade fails, and new pods start. The hook shows the cause until the next upgrade."""
    assert upgrade(namespace) == ""
    wait_for_policy(namespace, is_active=True)
    assert IMAGE_CHECK in upgrade(namespace, f"image={ABSENT_IMAGE}")

    assert gate_image(namespace) == GATE_IMAGE
    namespace.apply(annotated("localhost"))
    namespace.wait_for_status("phase", "Running")
    described = namespace.kubectl("describe", "job,pod", f"--selector=job-name={IMAGE_CHECK}")
    assert f'Failed to pull image "{ABSENT_IMAGE}"' in described

    assert upgrade(namespace) == ""
    assert namespace.get("jobs")["items"] == []


def test_the_same_image_without_the_check(namespace: Namespace) -> None:
    """The upgrade passes, and a new pod is stuck."""
    assert upgrade(namespace) == ""
    assert upgrade(namespace, f"image={ABSENT_IMAGE}", "skipImageCheck=true") == ""
    until(lambda: gate_image(namespace) == ABSENT_IMAGE, "the new policy")
    namespace.apply(annotated("localhost"))
    namespace.wait_for_status("initContainerStatuses[0].state", "ImagePull")


def test_a_pod_that_is_rejected(namespace: Namespace) -> None:
    """The hook fails by its own deadline, because Argo CD would wait for it for ever."""
    set_quota(namespace, {"pods": "0"})
    assert IMAGE_CHECK in upgrade(namespace)
    conditions = namespace.get("job", IMAGE_CHECK)["status"]["conditions"]
    assert {condition["reason"] for condition in conditions} == {"DeadlineExceeded"}


def test_the_ways_out_run_no_hook(namespace: Namespace) -> None:
    """`enabled=false` and a rollback work in a namespace in which the hook cannot run."""
    assert upgrade(namespace) == ""
    wait_for_policy(namespace, is_active=True)
    set_quota(namespace, {"count/jobs.batch": "0"})
    assert "exceeded quota" in upgrade(namespace)

    assert upgrade(namespace, "enabled=false") == ""
    wait_for_policy(namespace, is_active=False)
    assert helm(namespace, "rollback", "gates", "1") == ""
    wait_for_policy(namespace, is_active=True)
