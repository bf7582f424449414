"""The documented recipe for an admission webhook."""

import re
import sys
from pathlib import Path

import pytest
import yaml

from harness.cluster.helpers import Namespace, new, until
from harness.cluster.workloads import OURS
from harness.daemon import Daemon
from harness.guides import DOCS, blocks
from harness.ports import free_port
from harness.tls import Authority
from tests.cluster import webhook
from tests.cluster.registration import registered

pytestmark = pytest.mark.timeout(300)

SUCCEEDED = "--for=jsonpath={.status.phase}=Succeeded"
RECIPE = (DOCS / "services/others.md").read_text().partition("## An admission webhook")[2]


def start_gate(namespace: Namespace, kind: str) -> None:
    """Start a pod with the recipe's targets and permission."""
    (block,) = blocks(RECIPE, "yaml")
    gate = yaml.safe_load(block.replace("/shop/", f"/{namespace.name}/"))
    if kind == "mutating":
        (option,) = re.findall(r"`(#json=.+?)`", RECIPE)
        gate["args"] = [gate["args"][0] + option]
    gate |= {"name": "precheck", "image": OURS, "args": ["--verbose", *gate["args"]]}
    account = f"--serviceaccount={namespace.name}:default"
    namespace.kubectl("create", "role", "trial", "--verb=create", "--resource=configmaps")
    namespace.kubectl("create", "rolebinding", "trial", "--role=trial", account)
    namespace.apply(new("Pod", "gate", spec={"restartPolicy": "Never", "containers": [gate]}))


@pytest.mark.parametrize(
    ("kind", "unregistered"), [("validating", "201 Created"), ("mutating", "[unexpected-body]")]
)
def test_the_gate_opens_when_the_webhook_admits(
    namespace: Namespace, tmp_path: Path, kind: str, unregistered: str
) -> None:
    """The gate waits while the webhook is not registered, is down, or denies everything."""

    def log() -> str:
        return namespace.kubectl("logs", "gate", check=False)

    def wait_for_log(text: str) -> None:
        until(lambda: text in log(), text)

    port, loaded = free_port(), tmp_path / "loaded"
    start_gate(namespace, kind)
    wait_for_log(unregistered)
    with Authority() as authority, registered(namespace, kind, port, authority.file):
        wait_for_log("returned 500")
        certificate = authority.issue("127.0.0.1")
        words = map(str, (webhook.__file__, port, certificate.chain, certificate.key, loaded))
        with Daemon(*namespace.cluster.inside(sys.executable, *words)):
            # An attempt after the first negative answer shows that the gate is still closed.
            until(lambda: log().count("returned 409") > 2, "further attempts")
            loaded.touch()
            namespace.kubectl("wait", "pod/gate", SUCCEEDED, "--timeout=120s")
    assert "trial" not in namespace.kubectl("get", "configmaps", "--output=name")
