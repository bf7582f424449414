"""A PostgreSQL cluster that the real CloudNativePG operator runs, and what can happen to it."""

import json
import os
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from harness.cluster.helpers import Cluster, Namespace, Object, new, until
from tools.cluster import cloudnative_pg
from tools.cluster.images import REGISTRY
from tools.cluster.settings import NODES, STATE

API_VERSION = "postgresql.cnpg.io/v1"
NAME = "pg"
HEALTHY = "Cluster in healthy state"
TIMEOUT_SECONDS = 600.0


def install_operator(cluster: Cluster) -> None:
    """Load the images, apply the release manifest, and wait until the operator's webhook works."""
    for archive in cloudnative_pg.archives():
        cluster.load(archive)
    cluster.kubectl("apply", "--server-side", "--filename=-", stdin=cloudnative_pg.manifest())

    def rehearse() -> str:
        words = ("create", "--dry-run=server", "--filename=-")
        return cluster.kubectl(*words, stdin=json.dumps(_definition(1, "trial")), check=False)

    until(lambda: "created" in rehearse(), rehearse, TIMEOUT_SECONDS)


def _definition(instances: int, storage_class: str, databases: Sequence[str] = ()) -> Object:
    statements = [f"CREATE DATABASE {name} OWNER app" for name in databases]
    spec = {
        "bootstrap": {"initdb": {"postInitSQL": statements}},
        "instances": instances,
        "imageName": f"{REGISTRY}/{cloudnative_pg.POSTGRESQL}",
        "storage": {"size": "1Gi", "storageClass": storage_class},
    }
    return new("Cluster", NAME, API_VERSION, spec=spec)


class Postgres:
    """The operator's `Cluster` named `pg`. Its Secret `pg-app` has the URL in the key `uri`."""

    def __init__(self, namespace: Namespace) -> None:
        self.namespace = namespace

    def create(self, instances: int, databases: Sequence[str] = ()) -> None:
        """Apply the resource, with further databases besides `app`. This does not wait."""
        self.namespace.apply(_definition(instances, self.namespace.name, databases))

    def pods(self) -> list[Object]:
        """Return the pods of the instances."""
        pods: list[Object] = self.namespace.get("pods", "-l=cnpg.io/podRole=instance")["items"]
        return pods

    def log(self, instance: str) -> str:
        """Return the log of an instance's last two runs."""
        runs = ("--previous=true", "--previous=false")
        return "".join(self.namespace.kubectl("logs", instance, run, check=False) for run in runs)

    def status(self) -> Object:
        """Return the status of the resource."""
        status: Object = self.namespace.get("clusters.postgresql.cnpg.io", NAME).get("status", {})
        return status

    def wait_healthy(self) -> None:
        """Wait until all instances are ready."""

        def is_healthy() -> bool:
            status = self.status()
            has_all = status.get("readyInstances", 0) == status.get("instances")
            is_settled = status.get("currentPrimary") == status.get("targetPrimary")
            return status.get("phase") == HEALTHY and has_all and is_settled

        until(is_healthy, self.namespace.problems, TIMEOUT_SECONDS)

    def replica(self) -> str:
        """Return the name of an instance that is not the primary."""
        status = self.status()
        return str(min(set(status["instanceNames"]) - {status["currentPrimary"]}))

    def annotate(self, annotation: str) -> None:
        """Set an annotation such as `cnpg.io/hibernation=on`, or remove it with `NAME-`."""
        self.namespace.kubectl(
            "annotate", "--overwrite", "clusters.postgresql.cnpg.io", NAME, annotation
        )

    def switch_over(self) -> None:
        """Ask for the promotion of a replica, as `kubectl cnpg promote` does."""
        patch = {"status": {"targetPrimary": self.replica(), "phase": "Switchover in progress"}}
        words = ("--subresource=status", "--type=merge", f"--patch={json.dumps(patch)}")
        self.namespace.kubectl("patch", "clusters.postgresql.cnpg.io", NAME, *words)

    @contextmanager
    def without_replica(self) -> Iterator[None]:
        """Evict a replica from its node, as a drain does. Its volume keeps it off the others."""
        replica = self.replica()
        node = self.namespace.get("pod", replica)["spec"]["nodeName"]
        self.namespace.kubectl("cordon", node)
        try:
            self.namespace.kubectl("delete", "pod", replica)
            until(lambda: self.status().get("readyInstances") == 1, self.namespace.problems)
            yield
        finally:
            self.namespace.kubectl("uncordon", node)


@contextmanager
def with_volumes(cluster: Cluster, name: str) -> Iterator[Postgres]:
    """Yield a PostgreSQL that does not exist yet, in a new namespace with a volume on each node."""
    with tempfile.TemporaryDirectory(dir=STATE) as work, Namespace(cluster, name) as namespace:
        for node in NODES:
            folder = Path(work, node)
            folder.mkdir()
            os.chown(folder, cloudnative_pg.POSTGRES_UID, cloudnative_pg.POSTGRES_UID)
            here = {"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}
            spec = {
                "capacity": {"storage": "1Gi"},
                "accessModes": ["ReadWriteOnce"],
                "storageClassName": namespace.name,
                "hostPath": {"path": str(folder)},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}},
            }
            namespace.apply(new("PersistentVolume", f"{namespace.name}-{node}", spec=spec))
        yield Postgres(namespace)
