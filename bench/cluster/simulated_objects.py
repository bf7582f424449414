"""The objects of a large cluster, as a typical chart and the controllers would create them.

Each team has a database, a cache and 28 applications, with 100 pods in all. A pod has about 10 kB.
Every second application has a gate.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import Enum, auto

from harness.cluster.helpers import Object

DATABASE = "db0.team0.svc"
APPLICATIONS = 28
PODS_PER_TEAM = 100
STARTED = "2026-01-01T00:00:00Z"
REVISION = "79fb5ccfdf"
RESOURCES = {"requests": {"cpu": "100m", "memory": "256Mi"}, "limits": {"memory": "512Mi"}}


class State(Enum):
    """The state of all pods of a workload."""

    UP = auto()
    UNSCHEDULABLE = auto()
    AT_THE_GATE = auto()


def stuck(teams: int) -> Iterator[Object]:
    """Yield a namespace for each team. All gates wait for `DATABASE`, which fits on no node."""
    for team in range(teams):
        namespace, state = f"team{team}", State.UP if team else State.UNSCHEDULABLE
        yield from Workload(namespace, f"db{team}", 5432, state=state).objects()
        yield from _clients(team, namespace)


def _clients(team: int, namespace: str) -> Iterator[Object]:
    """Yield a team's cache, and its applications. These call each other in a tree."""
    cache = f"cache{team}"
    yield from Workload(namespace, cache, 6379).objects()
    for number in range(APPLICATIONS):
        settings = {"DATABASE_URL": f"postgresql://app@{DATABASE}:5432/shop", "REDIS_HOST": cache}
        if number:
            settings["API_URL"] = f"http://app{team}x{number // 3}:8080"
        has_gate = number % 2 == 0
        yield from Workload(
            namespace,
            f"app{team}x{number}",
            8080,
            replicas=4 if has_gate else 3,
            settings=settings,
            has_gate=has_gate,
            state=State.AT_THE_GATE if has_gate else State.UP,
        ).objects()


@dataclass(frozen=True)
class Workload:
    """A Deployment with its Service, its ConfigMap and its pods."""

    namespace: str
    name: str
    port: int
    replicas: int = 1
    settings: dict[str, str] = field(default_factory=dict)
    has_gate: bool = False
    state: State = State.UP

    def objects(self) -> Iterator[Object]:
        """Yield the objects as the API server stores them."""
        selector = {"app.kubernetes.io/name": self.name, "app.kubernetes.io/instance": "shop"}
        labels = selector | {
            "app.kubernetes.io/managed-by": "Helm",
            "app.kubernetes.io/version": "1.2.3",
            "helm.sh/chart": "app-1.2.3",
        }
        metadata = {"name": self.name, "namespace": self.namespace, "labels": labels}
        template = {"metadata": {"labels": labels}, "spec": self._pod_spec()}
        spec = {"replicas": self.replicas, "selector": {"matchLabels": selector}}
        status = self._status()
        yield _stored("Deployment", metadata, spec=spec | {"template": template}, status=status)

        ports = [{"name": "main", "port": self.port, "targetPort": self.port, "protocol": "TCP"}]
        yield _stored("Service", metadata, spec={"selector": selector, "ports": ports})
        options = {f"OPTION_{number}": f"{self.name} option {number}" for number in range(15)}
        yield _stored("ConfigMap", metadata, data=options)

        replica_set = f"{self.name}-{REVISION}"
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": replica_set}
        node = {} if self.state is State.UNSCHEDULABLE else {"nodeName": "node-1"}
        for number in range(self.replicas):
            own = metadata | {
                "name": f"{replica_set}-abcd{number}",
                "labels": labels | {"pod-template-hash": REVISION},
                "ownerReferences": [owner | {"controller": True}],
            }
            yield _stored("Pod", own, spec=self._pod_spec() | node, status=self._pod_status())

    def _pod_spec(self) -> Object:
        values = self.settings | {f"APP_SETTING_{n}": f"{self.name}-value-{n}" for n in range(21)}
        env: list[Object] = [{"name": name, "value": value} for name, value in values.items()]
        for number in range(3):
            source = {"secretKeyRef": {"name": self.name, "key": f"token{number}"}}
            env.append({"name": f"TOKEN_{number}", "valueFrom": source})
        shared = {
            "env": env,
            "envFrom": [{"configMapRef": {"name": self.name}}],
            "imagePullPolicy": "IfNotPresent",
            "terminationMessagePath": "/dev/termination-log",
            "resources": RESOURCES,
            "volumeMounts": [{"name": "scratch", "mountPath": "/scratch"}],
            "securityContext": {"runAsNonRoot": True, "capabilities": {"drop": ["ALL"]}},
        }
        probe = {"tcpSocket": {"port": self.port}, "periodSeconds": 10, "failureThreshold": 3}
        main = {
            "name": "app",
            "image": f"registry.example/{self.name}:1.2.3",
            "ports": [{"name": "main", "containerPort": self.port, "protocol": "TCP"}],
            "readinessProbe": probe,
            "livenessProbe": probe,
        }
        spec: Object = {
            "containers": [main | shared],
            "volumes": [{"name": "scratch", "emptyDir": {}}],
            "restartPolicy": "Always",
            "dnsPolicy": "ClusterFirst",
            "serviceAccountName": "default",
        }
        if self.has_gate:
            gate = {"name": "precheck", "image": "service-precheck", "args": ["auto"]}
            spec["initContainers"] = [gate | shared]
        return spec

    def _status(self) -> Object:
        is_up = self.state is State.UP
        ready = self.replicas if is_up else 0
        return {
            "observedGeneration": 1,
            "replicas": self.replicas,
            "updatedReplicas": self.replicas,
            "readyReplicas": ready,
            "availableReplicas": ready,
            "conditions": [
                _condition("Available", is_true=is_up),
                _condition("Progressing", is_true=True) | {"reason": "NewReplicaSetAvailable"},
            ],
        }

    def _pod_status(self) -> Object:
        if self.state is State.UNSCHEDULABLE:
            message = "0/99 nodes are available: 99 Insufficient memory."
            cause = {"reason": "Unschedulable", "message": message}
            condition = _condition("PodScheduled", is_true=False) | cause
            return {"phase": "Pending", "conditions": [condition]}
        is_up = self.state is State.UP
        running: Object = {"running": {"startedAt": STARTED}}
        if is_up:
            message = "all 2 dependencies are ready after 0.4 s"
            result = {"exitCode": 0, "reason": "Completed", "finishedAt": STARTED}
            gate, main = {"terminated": result | {"message": message}}, running
        else:
            gate, main = running, {"waiting": {"reason": "PodInitializing"}}
        shared = {
            "imageID": f"registry.example/{self.name}@sha256:{'a' * 64}",
            "containerID": f"containerd://{'b' * 64}",
            "ready": is_up,
            "restartCount": 0,
            "resources": RESOURCES,
        }
        later = ("Initialized", "ContainersReady", "Ready")
        status = {
            "phase": "Running" if is_up else "Pending",
            "startTime": STARTED,
            "conditions": [
                _condition("PodScheduled", is_true=True),
                *(_condition(name, is_true=is_up) for name in later),
            ],
            "containerStatuses": [{"name": "app", "started": is_up, "state": main} | shared],
        }
        if self.has_gate:
            status["initContainerStatuses"] = [{"name": "precheck", "state": gate} | shared]
        return status


def _condition(name: str, *, is_true: bool) -> Object:
    return {"type": name, "status": str(is_true), "lastTransitionTime": STARTED}


def _stored(kind: str, metadata: Object, **body: Object) -> Object:
    """Return an object with the metadata that the API server adds."""
    fields = _field_names({"metadata": metadata, **body})
    added = {
        "uid": f"{kind}-{metadata['namespace']}-{metadata['name']}",
        "generation": 1,
        "creationTimestamp": STARTED,
        "managedFields": [{"manager": "helm", "fieldsType": "FieldsV1", "fieldsV1": fields}],
    }
    version = "apps/v1" if kind == "Deployment" else "v1"
    return {"apiVersion": version, "kind": kind, "metadata": metadata | added, **body}


def _field_names(value: object) -> Object:
    """Return the outline of a value, roughly in the format of `managedFields`."""
    if isinstance(value, dict):
        return {f"f:{name}": _field_names(inner) for name, inner in value.items()}
    if not isinstance(value, list):
        return {}
    return {
        f'k:{{"name":"{item.get("name", item.get("type"))}"}}': {".": {}} | _field_names(item)
        for item in value
        if isinstance(item, dict)
    }
