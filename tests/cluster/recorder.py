"""Take the snapshots from which `make test` answers the requests of `precheck why`."""

import json
import os
import time
from collections.abc import Sequence
from pathlib import Path

from harness.cluster.helpers import Cluster, Object
from tests.stack.snapshot import HOME, Snapshot

IS_RECORDING = os.environ.get("PRECHECK_SNAPSHOTS") == "write"
KINDS = (
    "pods,deployments,replicasets,statefulsets,daemonsets,jobs,services,persistentvolumeclaims,"
    "events,ingresses,networkpolicies"
)
WEBHOOKS = "validatingwebhookconfigurations,mutatingwebhookconfigurations"


def record(cluster: Cluster, home: str, elsewhere: str, custom_kinds: Sequence[str] = ()) -> str:
    """Return the text of a snapshot of two namespaces, and of the webhooks named like `home`.

    With `custom_kinds`, it also contains their objects, and the list of the cluster's kinds.
    """
    kinds = ",".join((KINDS, *custom_kinds))
    objects = [
        *_get(cluster, kinds, f"--namespace={home}"),
        *_get(cluster, kinds, f"--namespace={elsewhere}"),
        *_get(cluster, WEBHOOKS, f"--field-selector=metadata.name={home}"),
    ]
    snapshot = Snapshot(round(time.time()), list(filter(_matters, objects)), {})
    for resource in objects:
        if resource["kind"] == "Pod":
            snapshot.logs |= _logs(cluster, resource)
    if custom_kinds:
        snapshot.discovery = {
            "api-resources": cluster.kubectl("api-resources", "--output=name"),
            "api-versions": cluster.kubectl("api-versions"),
        }
    # Go's stack traces contain paths of this machine, which do not belong in the project.
    text = snapshot.lines().replace(f"{Path.home()}/go/", "/go/")
    return text.replace(elsewhere, "elsewhere").replace(home, HOME)


def _get(cluster: Cluster, *words: str) -> list[Object]:
    return list(json.loads(cluster.kubectl("get", *words, "--output=json"))["items"])


def _matters(resource: Object) -> bool:
    if resource["kind"] == "Event" and resource["involvedObject"]["kind"] == "Pod":
        return bool(resource["type"] == "Warning")
    return True


def _logs(cluster: Cluster, pod: Object) -> dict[str, str]:
    namespace, name = pod["metadata"]["namespace"], pod["metadata"]["name"]
    logs = {}
    for status in (
        *pod["status"].get("initContainerStatuses", ()),
        *pod["status"].get("containerStatuses", ()),
    ):
        key = f"{namespace}/{name}/{status['name']}"
        words = ("logs", name, "-c", status["name"], "-n", namespace, "--tail=20")
        if "waiting" not in status["state"] or status["restartCount"] or status["lastState"]:
            logs[key] = cluster.kubectl(*words, check=False)
        if status["lastState"]:
            logs[f"{key} --previous"] = cluster.kubectl(*words, "--previous", check=False)
    return logs
