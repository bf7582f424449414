"""Install the files in `deploy` on Kubernetes 1.36, as the documentation shows."""

import json
import subprocess
from pathlib import Path

import pytest

from harness.cluster.helpers import ROOT, Namespace
from harness.cluster.policy import GATE_IMAGE, wait_for_policy
from harness.guides import commands, guide, section
from tools.cluster.settings import BIN, kubeconfig
from tools.deploy import DEPLOY
from tools.servers.conda import HELM_4

pytestmark = pytest.mark.timeout(600)

HELM_UNINSTALL, KUBECTL_DELETE = commands(section(guide("runbook"), "Uninstall"))


def test_the_file(namespace: Namespace) -> None:
    """It needs no feature gate."""
    assert json.loads(namespace.kubectl("get", "--raw=/version"))["minor"] == "36"
    namespace.kubectl("apply", f"--filename={DEPLOY}/policy.yaml")
    wait_for_policy(namespace, is_active=True)
    namespace.kubectl(*KUBECTL_DELETE[1:])
    wait_for_policy(namespace, is_active=False)


@pytest.mark.parametrize("program", [BIN / "helm", HELM_4], ids=["helm-3", "helm-4"])
def test_the_chart(namespace: Namespace, program: Path) -> None:
    """Helm installs the policy, switches it off, rolls that back, and uninstalls it."""

    def helm(*words: str) -> None:
        command = namespace.cluster.inside(str(program), f"--kubeconfig={kubeconfig('admin')}")
        subprocess.run([*command, *words], cwd=ROOT, check=True)

    (install,) = (words for words in commands(guide("kubernetes")) if words[0] == "helm")
    helm(*install[1:], f"--set=image={GATE_IMAGE}")
    wait_for_policy(namespace, is_active=True)
    helm("upgrade", "service-precheck", "deploy/chart", "--set=enabled=false")
    wait_for_policy(namespace, is_active=False)
    helm("rollback", "service-precheck")
    wait_for_policy(namespace, is_active=True)
    helm(*HELM_UNINSTALL[1:])
    wait_for_policy(namespace, is_active=False)
