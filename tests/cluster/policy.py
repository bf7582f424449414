"""Install the policy of `precheck policy`, and write annotated pods."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from service_precheck.command_line import WAIT_FOR
from tests.cluster.helpers import IMAGES, Namespace, Object, new, until


def annotated(targets: str, **spec: object) -> Object:
    """Return the pod `shop` with the annotation. `spec` has further fields of its spec."""
    app = {"name": "app", "image": IMAGES["busybox"], "command": ["sleep", "infinity"]}
    metadata = {"name": "shop", "annotations": {WAIT_FOR: targets}}
    return new("Pod", "shop", metadata=metadata, spec={"containers": [app], **spec})


def admitted(namespace: Namespace, pod: Object) -> Object:
    """Return a pod as the API server would store it."""
    words = ("create", "--dry-run=server", "--output=json", "--filename=-")
    stored: Object = json.loads(namespace.kubectl(*words, stdin=json.dumps(pod)))
    return stored


def order(pod: Object) -> list[str]:
    """Return the names of a pod's init containers."""
    return [container["name"] for container in pod["spec"].get("initContainers", ())]


def policy_text(namespace: Namespace, *, is_limited: bool) -> str:
    """Return the policy under the name of a namespace, so that each test can have its own."""
    precheck = Path(sys.executable).with_name("precheck")
    words = [str(precheck), "policy", "--beta", f"--image={IMAGES['service-precheck']}"]
    if is_limited:
        words += ["--namespace=another", f"--namespace={namespace.name}"]
    text = subprocess.check_output(words, text=True)
    return text.replace("ame: service-precheck\n", f"ame: {namespace.name}\n")


@contextmanager
def installed(namespace: Namespace, *, is_limited: bool = True) -> Iterator[None]:
    """Apply the policy, by default only for one namespace. Wait until each change has an effect."""
    text = policy_text(namespace, is_limited=is_limited)
    namespace.kubectl("apply", "--filename=-", stdin=text)
    trial = annotated("db")
    trial["metadata"]["name"] = "trial"
    try:
        until(lambda: bool(order(admitted(namespace, trial))), "the policy")
        yield
    finally:
        namespace.kubectl("delete", "--filename=-", stdin=text)
    if not is_limited:
        until(lambda: not order(admitted(namespace, trial)), "the end of the policy")
