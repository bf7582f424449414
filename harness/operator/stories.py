"""Miniflux and its PostgreSQL, through a cold start and three disruptions.

Miniflux exits if it cannot reach its database at the start. Several Deployments of it run side by
side, each with its own way to wait and its own database. Each story replaces one pod of each.
"""

from collections.abc import Callable, Mapping

from harness.cluster.helpers import Object, new, until
from harness.operator.postgres import NAME, TIMEOUT_SECONDS, Postgres
from service_precheck.arguments import WAIT_FOR
from tools.cluster.cloudnative_pg import MINIFLUX
from tools.cluster.images import REGISTRY

ANNOTATION, NO_GATE = "annotation", "none"
HIBERNATION = "cnpg.io/hibernation"

# The restarts of all pods of each Deployment.
Restarts = Mapping[str, int]


def miniflux(way: str) -> Object:
    """Return the Deployment for one way to wait. Only ANNOTATION adds something to the pod."""
    variables = [
        {"name": "URI", "valueFrom": {"secretKeyRef": {"name": f"{NAME}-app", "key": "uri"}}},
        # The operator's URL ends with the database `app`.
        {"name": "DATABASE_URL", "value": f"$(URI)_{way}"},
        {"name": "RUN_MIGRATIONS", "value": "1"},
        {"name": "LISTEN_ADDR", "value": "0.0.0.0:8080"},
    ]
    container = {
        "name": "miniflux",
        "image": f"{REGISTRY}/{MINIFLUX}",
        "env": variables,
        "readinessProbe": {"httpGet": {"path": "/readiness", "port": 8080}, "periodSeconds": 1},
    }
    metadata: Object = {"labels": {"app": way}}
    if way == ANNOTATION:
        metadata["annotations"] = {WAIT_FOR: "env(DATABASE_URL)"}
    template = {"metadata": metadata, "spec": {"containers": [container]}}
    spec = {"selector": {"matchLabels": {"app": way}}, "template": template}
    return new("Deployment", way, "apps/v1", spec=spec)


class Stories:
    """The stories, which must begin with `cold_start`."""

    def __init__(self, postgres: Postgres, deployments: list[Object]) -> None:
        self._postgres = postgres
        self._namespace = postgres.namespace
        self._deployments = deployments
        self._ways = [deployment["metadata"]["name"] for deployment in deployments]
        self._earlier_restarts: dict[str, int] = {}

    def cold_start(self) -> Restarts:
        """Apply everything at once. Afterwards, add a second pod, which no story replaces."""
        self._postgres.create(2, databases=[f"app_{way}" for way in self._ways])
        self._namespace.apply(*self._deployments)
        self._until(lambda: bool(self._namespace.kubectl("get", "jobs", "--output=name")))
        self._replace_pods()
        restarts = self._restarts()
        # Two pods must not run the migrations at the same time.
        self._namespace.kubectl("scale", "deployment", *self._ways, "--replicas=2")
        self._until(lambda: all(len(self._pods(way)) == 2 for way in self._ways))
        self._restarts()
        return restarts

    def switchover(self) -> Restarts:
        """Promote the replica, and replace the pods once the old primary has stopped."""
        self._postgres.wait_healthy()
        primary = self._postgres.status()["currentPrimary"]
        self._postgres.switch_over()
        self._until(lambda: "database system is shut down" in self._postgres.log(primary))
        self._replace_pods()
        self._until(lambda: self._postgres.status()["currentPrimary"] != primary)
        return self._restarts()

    def lost_replica(self) -> Restarts:
        """Replace the pods, which must become Ready while the replica is gone."""
        self._postgres.wait_healthy()
        with self._postgres.without_replica():
            self._replace_pods()
            return self._restarts()

    def hibernation(self) -> Restarts:
        """Stop all instances, replace the pods, and start the instances again."""
        self._postgres.wait_healthy()
        self._postgres.annotate(f"{HIBERNATION}=on")
        self._until(lambda: not self._postgres.pods())
        self._replace_pods()
        self._until(lambda: all(_has_tried(self._pods(way)[-1]) for way in self._ways))
        self._postgres.annotate(f"{HIBERNATION}=off")
        return self._restarts()

    def _until(self, condition: Callable[[], bool]) -> None:
        until(condition, self._namespace.problems, TIMEOUT_SECONDS)

    def _pods(self, way: str) -> list[Object]:
        """Return the pods of a Deployment that nobody has deleted, the youngest last."""
        pods = self._namespace.get("pods", f"--selector=app={way}")["items"]
        kept = (pod for pod in pods if "deletionTimestamp" not in pod["metadata"])
        return sorted(kept, key=lambda pod: pod["metadata"]["creationTimestamp"])

    def _replace_pods(self) -> None:
        before = {way: self._pods(way) for way in self._ways}
        youngest = [pods[-1]["metadata"]["name"] for pods in before.values()]
        self._namespace.kubectl("delete", "pods", *youngest, "--wait=false")
        self._until(lambda: all(len(self._pods(way)) == len(before[way]) for way in self._ways))

    def _restarts(self) -> Restarts:
        """Wait until all pods are Ready, and return the restarts since the last call."""
        self._until(lambda: all(_is_ready(pod) for way in self._ways for pod in self._pods(way)))
        restarts = self._namespace.restarts()
        added = {
            way: sum(
                count - self._earlier_restarts.get(name, 0)
                for name, count in restarts.items()
                if name.startswith(f"{way}-")
            )
            for way in self._ways
        }
        self._earlier_restarts = restarts
        return added


def _is_ready(pod: Object) -> bool:
    conditions = pod["status"].get("conditions", ())
    return any((item["type"], item["status"]) == ("Ready", "True") for item in conditions)


def _has_tried(pod: Object) -> bool:
    """Return True if a pod's init container runs, or if its application has been restarted."""
    gates = pod["status"].get("initContainerStatuses", ())
    applications = pod["status"].get("containerStatuses", ())
    is_waiting = any("running" in gate["state"] for gate in gates)
    return is_waiting or any(application["restartCount"] for application in applications)
