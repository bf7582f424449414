"""What "ready" means for the kinds that the general rules in `custom_resources` get wrong.

The facts come from the API types of each operator. A kind that reports a plain condition `Ready`
or a plain phase needs no entry.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from .kinds import Kind


@dataclass(frozen=True)
class Readiness:
    """The evidence that an object of one kind must show.

    In a path, `*` means every item of a list or a map.

    Attributes:
        conditions: the conditions that must be True.
        fields: the allowed values at each path. None allows a missing field.
        counts: the paths of the ready and the desired members, if the status counts them.
        ignored: the starts of the names of conditions that do not affect readiness.
        static_if: a path and a value that mark an object that never gets a status.
    """

    conditions: tuple[str, ...] = ()
    fields: Mapping[str, tuple[object, ...]] = field(default_factory=dict)
    counts: tuple[str, str] | None = None
    ignored: tuple[str, ...] = ()
    static_if: tuple[str, str] | None = None


# For operators whose conditions are a history, in which old failures stay True.
_ALL = ("",)
# Yellow means that only copies of data are missing. A single node stays yellow forever.
_USABLE = ("green", "yellow")

_APPLIED = Readiness(fields={"status.applied": (True,)})
_PERCONA = Readiness(fields={"status.state": ("ready",)}, ignored=_ALL)
_VICTORIA = Readiness(fields={"status.updateStatus": ("operational",)})
# All AWS Controllers for Kubernetes (ACK) share the code that sets this condition.
_ACK = Readiness(conditions=("ACK.ResourceSynced",))
# The phase is RUNNING before the first node has started.
_OPENSEARCH = Readiness(fields={"status.health": _USABLE})

# The keys have the form KIND.GROUP.
KINDS = {
    # Databases
    "postgresql.acid.zalan.do": Readiness(fields={"status.PostgresClusterStatus": ("Running",)}),
    "cluster.postgresql.cnpg.io": Readiness(conditions=("Ready",)),
    "database.postgresql.cnpg.io": _APPLIED,
    "databaserole.postgresql.cnpg.io": _APPLIED,
    "publication.postgresql.cnpg.io": _APPLIED,
    "subscription.postgresql.cnpg.io": _APPLIED,
    "postgrescluster.postgres-operator.crunchydata.com": Readiness(
        counts=("status.instances.*.readyReplicas", "spec.instances.*.replicas"),
        ignored=("PGBackRest",),
    ),
    "perconapgcluster.pgv2.percona.com": _PERCONA,
    "perconaservermongodb.psmdb.percona.com": _PERCONA,
    "perconaservermysql.ps.percona.com": _PERCONA,
    "perconaxtradbcluster.pxc.percona.com": _PERCONA,
    "innodbcluster.mysql.oracle.com": Readiness(fields={"status.cluster.status": ("ONLINE",)}),
    "cluster.cassandra.rook.io": Readiness(
        counts=("status.racks.*.readyMembers", "spec.datacenter.racks.*.members")
    ),
    "elasticsearch.elasticsearch.k8s.elastic.co": Readiness(
        fields={"status.phase": ("Ready",), "status.health": _USABLE},
        counts=("status.availableNodes", "spec.nodeSets.*.count"),
    ),
    "opensearchcluster.opensearch.opster.io": _OPENSEARCH,
    "opensearchcluster.opensearch.org": _OPENSEARCH,
    "vmcluster.operator.victoriametrics.com": _VICTORIA,
    "vmsingle.operator.victoriametrics.com": _VICTORIA,
    # These states are more exact than ACK's condition, which is False during each backup.
    "dbcluster.rds.services.k8s.aws": Readiness(fields={"status.status": ("available",)}),
    "dbinstance.rds.services.k8s.aws": Readiness(
        fields={"status.dbInstanceStatus": ("available", "backing-up", "storage-optimization")},
        ignored=("ACK.ResourceSynced", "Ready"),
    ),
    # Queues. RabbitMQ's ClusterAvailable can be True although no pod runs.
    "rabbitmqcluster.rabbitmq.com": Readiness(conditions=("AllReplicasReady", "ClusterAvailable")),
    "kafkacluster.kafka.banzaicloud.io": Readiness(
        fields={
            "status.state": ("ClusterRunning",),
            "status.brokersState.*.configurationState": ("ConfigInSync", None),
        }
    ),
    "connector.platform.confluent.io": Readiness(
        fields={"status.connectorState": ("RUNNING",), "status.failedTasksCount": (0, None)}
    ),
    # Object stores
    "tenant.minio.min.io": Readiness(
        fields={"status.currentState": ("Initialized",)},
        counts=("status.availableReplicas", "spec.pools.*.servers"),
    ),
    "cephcluster.ceph.rook.io": Readiness(
        fields={
            "status.phase": ("Ready", "Connected"),
            "status.ceph.health": ("HEALTH_OK", "HEALTH_WARN"),
        },
        ignored=_ALL,
    ),
    # Certificates and secrets
    "managedcertificate.networking.gke.io": Readiness(
        fields={"status.certificateStatus": ("Active",)}
    ),
    "bundle.trust.cert-manager.io": Readiness(conditions=("Synced",)),
    "sealedsecret.bitnami.com": Readiness(conditions=("Synced",)),
    # Flux. A release can be configured to ignore failed tests.
    "helmrelease.helm.toolkit.fluxcd.io": Readiness(conditions=("Ready",), ignored=("Test",)),
    "helmrepository.source.toolkit.fluxcd.io": Readiness(
        conditions=("Ready",), static_if=("spec.type", "oci")
    ),
    # Argo. An application is Healthy before it has created anything, and while its hooks run.
    "application.argoproj.io": Readiness(
        fields={
            "status.health.status": ("Healthy",),
            "status.sync.status": ("Synced",),
            "status.operationState.phase": ("Succeeded", None),
        },
        ignored=_ALL,
    ),
    "applicationset.argoproj.io": Readiness(conditions=("ResourcesUpToDate",)),
    # Kubernetes
    "gatewayclass.gateway.networking.k8s.io": Readiness(conditions=("Accepted",)),
    "horizontalpodautoscaler.autoscaling": Readiness(conditions=("AbleToScale", "ScalingActive")),
}

# Go omits a count of zero (`omitempty`). These kinds have such a count of their ready members.
# No general rule can replace this table: MariaDB, Keycloak and others report only their total.
OMITTED_IF_ZERO = {
    "cluster.postgresql.cnpg.io": "readyInstances",
    "elasticsearch.elasticsearch.k8s.elastic.co": "availableNodes",
    "rollout.argoproj.io": "availableReplicas",
    "clickhousecluster.clickhouse.com": "readyReplicas",
    "keepercluster.clickhouse.com": "readyReplicas",
    "emqxbroker.apps.emqx.io": "readyReplicas",
    "emqxenterprise.apps.emqx.io": "readyReplicas",
    "connect.platform.confluent.io": "readyReplicas",
    "controlcenter.platform.confluent.io": "readyReplicas",
    "kafka.platform.confluent.io": "readyReplicas",
    "kafkarestproxy.platform.confluent.io": "readyReplicas",
    "kraftcontroller.platform.confluent.io": "readyReplicas",
    "ksqldb.platform.confluent.io": "readyReplicas",
    "schemaregistry.platform.confluent.io": "readyReplicas",
    "zookeeper.platform.confluent.io": "readyReplicas",
    "kubeadmcontrolplane.controlplane.cluster.x-k8s.io": "readyReplicas",
    "machinedeployment.cluster.x-k8s.io": "readyReplicas",
    "machinepool.cluster.x-k8s.io": "readyReplicas",
    "machineset.cluster.x-k8s.io": "readyReplicas",
}


def readiness_of(kind: Kind) -> Readiness | None:
    """Return the evidence that a kind must show, or None if the general rules are enough."""
    default = _ACK if kind.group.endswith(".services.k8s.aws") else None
    return KINDS.get(f"{kind.name}.{kind.group}", default)
