"""Situations that our cluster cannot show, or only for a moment, and their usual faults.

Each changes a snapshot of a real cluster.
"""

import json
from datetime import UTC, datetime

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Json, Snapshot
from tests.stack.why.asking import Fault

API_REFUSES = Fault(CauseKind.PORT, "deployment/api", "80")
API_FAILS_ITS_PROBE = Fault(CauseKind.PROBE, "deployment/api", "readiness", "/healthz")
WEB_KEEPS_WAITING = Fault(CauseKind.UNKNOWN, "deployment/web", "api:80", command="logs")
DNS_IS_DOWN = Fault(CauseKind.OUTSIDE, command="k8s-app=kube-dns")
WORKER_CRASHES = Fault(CauseKind.CRASH, "deployment/worker", "1")
RABBITMQ_LACKS_ITS_IMAGE = Fault(
    CauseKind.IMAGE, "deployment/rabbitmq", "registry.invalid/rabbitmq:4.0"
)
REFUSED = "api:80: refused the connection [refused]"
QUOTA = {"type": "ReplicaFailure", "status": "True", "message": "exceeded quota: q"}


def ago(snapshot: Snapshot, seconds: float) -> str:
    return f"{datetime.fromtimestamp(snapshot.now - seconds, UTC):%Y-%m-%dT%H:%M:%SZ}"


def condition(pod: Json, name: str) -> Json:
    (found,) = (condition for condition in pod["status"]["conditions"] if condition["type"] == name)
    assert isinstance(found, dict)
    return found


def waiting_for_api(line: str) -> Snapshot:
    """Return a stack in which the gate of `web` has written this line about `api`, whose pod has
    long been ready."""
    snapshot = Snapshot.of("endpoint-reports-down")
    snapshot.now += 600
    # Unlike a TCP probe, this one does not show that the port is open.
    snapshot.manifest("Pod", "api")["spec"]["containers"][0]["readinessProbe"] = {
        "exec": {"command": ["true"]}
    }
    snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]["args"] = [line.partition(": ")[0]]
    (key,) = (key for key in snapshot.logs if key.endswith("/precheck"))
    snapshot.logs[key] = f"2026-12-25T03:00:00Z waiting: {line}\n"
    return snapshot


def many(snapshot: Snapshot, name: str, count: int) -> None:
    """Add copies of a workload and its pod."""
    originals = [snapshot.manifest(kind, name) for kind in ("Deployment", "Pod")]
    for number in range(count):
        for original in originals:
            clone = json.loads(json.dumps(original).replace(f'"{name}', f'"copy{number}'))
            clone["metadata"]["namespace"] = original["metadata"]["namespace"]
            snapshot.objects.append(clone)
    logs = {key: log for key, log in snapshot.logs.items() if f"/{name}-" in key}
    for key, log in logs.items():
        snapshot.logs |= {key.replace(f"/{name}-", f"/copy{n}-"): log for n in range(count)}


def with_log(snapshot: Snapshot, start: str, log: str) -> Snapshot:
    """Replace the logs of the pods whose names start with a text."""
    snapshot.logs |= {key: log for key in snapshot.logs if key.startswith(f"shop/{start}")}
    return snapshot


def stuck_rollout() -> Snapshot:
    """Return a stack in which `orders` has a ready pod, and a new one that lacks a Secret."""
    snapshot, broken = (
        Snapshot.of("all-is-up"),
        Snapshot.of("secret-missing").manifest("Pod", "api"),
    )
    new = json.loads(json.dumps(broken).replace('"api', '"orders'))
    new["metadata"]["creationTimestamp"] = ago(snapshot, 0)
    snapshot.objects.append(new)
    return snapshot


def with_loop(snapshot: Snapshot, pod: str, script: str, log: str) -> Snapshot:
    """Replace the gate of a pod with a script that has written this log."""
    manifest = snapshot.manifest("Pod", pod)
    manifest["spec"]["initContainers"][0].update(
        image="busybox", command=["sh", "-c", script], args=[]
    )
    snapshot.logs[f"shop/{manifest['metadata']['name']}/precheck"] = log
    return snapshot


def crashing_with(line: str, service: str = "rabbitmq") -> Snapshot:
    """Return a stack in which `worker` crashes with this line, and a Service with this name is
    down."""
    snapshot = Snapshot.of("no-gate-but-a-log")
    manifest = snapshot.manifest("Service", "rabbitmq")
    manifest["metadata"]["name"] = service
    snapshot.logs = dict.fromkeys(
        snapshot.logs, line.replace("ADDRESS", manifest["spec"]["clusterIP"])
    )
    return snapshot


def broken_alternatives() -> Snapshot:
    """Return a stack in which `shop` needs either `orders` or `cache`, and both are broken."""
    snapshot = Snapshot.of("two-causes")
    (gate,) = snapshot.manifest("Pod", "shop")["spec"]["initContainers"]
    gate["args"] = [f"any({', '.join(gate['args'])})"]
    return snapshot


def calling(name: str, value: str) -> Snapshot:
    """Return a stack that is up, with a variable in shop."""
    snapshot = Snapshot.of("all-is-up")
    (container,) = snapshot.manifest("Deployment", "shop")["spec"]["template"]["spec"]["containers"]
    container["env"] = [{"name": name, "value": value}]
    return snapshot
