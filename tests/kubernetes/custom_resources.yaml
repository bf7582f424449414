# For each kind: the statuses with which an object is ready, and those with which the gate waits.
# `is` is short for a list of conditions. Every object has the generation 2.
kettle.example.org:
  spec: {replicas: 3}
  ready:
    - {is: Ready=True}
    - {is: Ready=True, observedGeneration: 2, phase: Brewing}
    - {is: Ready=True UpdateAvailable=False LastBackupSucceeded=False NoErrors=True}
    - {is: Available=True Progressing=True}
    - {is: MembersReady=True KettleAvailable=True Synced=True}
    - {is: Degraded=False, phase: Running}
    - {is: Ready=True LicenseValid=False, streamStatus: stopped}
    - {state: READY}
    - {ready: true}
    - {readyReplicas: 3}
    - {is: Ready=True, replicas: 3}
  waits:
    # No evidence
    -
    - {}
    - {conditions: []}
    - {observedGeneration: 2}
    - {is: Degraded=False}
    - {is: NotReady=False}
    - {is: Synced=True}
    - {is: DiskReady=True}
    - {phase: Brewing, readyReplicas: 3}
    - {tlsState: Ready}
    # Objections
    - {phase: Failed}
    - {is: Ready=Unknown}
    - {is: Ready=False, phase: Running}
    - {is: Ready=True Reconciling=True}
    - {is: Ready=True Degraded=True}
    - {is: Ready=True Synced=False}
    - {is: MembersReady=False KettleAvailable=True}
    - {is: Ready=True, phase: UpdateFailed}
    - {is: Ready=True, readyReplicas: 2}
    - {is: Ready=True, replicas: 3, updatedReplicas: 3}
    - {is: Ready=True, phase: CrashLoopBackOff}
    - {is: Ready=True, clusterStatus: Failed}
    - {phase: Running, ready: false}
    - {phase: Running, ready: 0}
    - {phase: Running, unavailableReplicas: 3}
    - {phase: Running, diskState: Failed}
    - {phase: Running, health: {status: Degraded}}
    - {readyReplicas: 3, updatedReplicas: 1}
    # Another generation
    - {is: Ready=True, observedGeneration: 1}
    - {phase: Ready, observedGeneration: "1"}
    - {phase: Ready, observedGeneration: 3}
    - {conditions: [{type: Ready, status: "True", observedGeneration: 1}]}
cassandra.example.org:
  ready: [{is: CassandraReady=True}]
  waits: [{is: CAReady=True}]
idle.example.org:
  spec: {replicas: 0}
  ready: [{is: Ready=True, readyReplicas: 0}]
  waits: [{readyReplicas: 0}, {phase: Running, readyReplicas: 0}]
workflow.argoproj.io:
  ready: [{phase: Succeeded, is: PodRunning=False Completed=True}]
  waits: [{phase: Running}, {phase: Failed, is: Completed=True}]
sqljob.k8s.mariadb.com:
  ready: [{is: Complete=True}]
  waits: [{conditions: [{type: Complete, status: "True", reason: JobFailed}]}]
kafka.kafka.strimzi.io:
  ready: [{is: Warning=True Ready=True}]
  waits: [{is: NotReady=True}]
certificate.cert-manager.io:
  ready: [{is: Ready=True Issuing=True}]
  waits: [{is: Issuing=True}]
vaultstaticsecret.secrets.hashicorp.com:
  ready: [{is: SecretSynced=True}]
  waits: [{is: SecretSynced=False}]
apiservice.apiregistration.k8s.io:
  ready: [{is: Available=True}]
  waits: [{is: Available=False}]
httproute.gateway.networking.k8s.io:
  ready: [{parents: [{is: Accepted=True ResolvedRefs=True}]}]
  waits:
    - {parents: []}
    - {parents: [{is: Accepted=True ResolvedRefs=False}]}
    - {parents: [{is: Accepted=True}, {}]}
priorityclass.scheduling.k8s.io:
  ready: [null]
  waits: []

# The kinds in the table
postgresql.acid.zalan.do:
  ready: [{PostgresClusterStatus: Running}]
  waits: [{PostgresClusterStatus: Creating}, {PostgresClusterStatus: ""}]
cluster.postgresql.cnpg.io:
  spec: {instances: 2}
  ready:
    - {is: Ready=True ContinuousArchiving=False, phase: Cluster in healthy state, readyInstances: 2}
  waits:
    - {image: pantry}
    - {readyInstances: 2}
    - {is: Ready=True cnpg.io/hibernation=True, readyInstances: 2}
    - {is: Ready=True, instances: 2}
kafka.platform.confluent.io:
  spec: {replicas: 3}
  ready: [{phase: RUNNING, replicas: 3, readyReplicas: 3}]
  waits: [{phase: RUNNING, replicas: 3}]
database.postgresql.cnpg.io:
  ready: [{applied: true}]
  waits: [{applied: false}]
postgrescluster.postgres-operator.crunchydata.com:
  spec: {instances: [{replicas: 2}]}
  ready: [{instances: [{readyReplicas: 2}], is: PGBackRestRepoHostReady=False}]
  waits: [{instances: [{replicas: 2}]}, {is: ProxyAvailable=True}]
perconaservermongodb.psmdb.percona.com:
  ready: [{state: ready, is: initializing=True error=True ready=True}]
  waits: [{state: error, is: ready=True}]
innodbcluster.mysql.oracle.com:
  ready: [{cluster: {status: ONLINE}}]
  waits: [{cluster: {status: NO_QUORUM}}]
cluster.cassandra.rook.io:
  spec: {datacenter: {racks: [{members: 2}, {members: 1}]}}
  ready: [{racks: {a: {readyMembers: 2}, b: {readyMembers: 1}}}]
  waits: [{racks: {a: {readyMembers: 2}}}]
elasticsearch.elasticsearch.k8s.elastic.co:
  spec: {nodeSets: [{count: 2}]}
  ready: [{phase: Ready, health: yellow, availableNodes: 2}]
  waits:
    - {phase: Ready, health: red, availableNodes: 2}
    - {phase: Ready, health: green, availableNodes: 1}
    - {phase: Ready, health: green}
opensearchcluster.opensearch.org:
  ready: [{phase: RUNNING, health: green}]
  waits: [{phase: RUNNING}]
vmsingle.operator.victoriametrics.com:
  ready: [{updateStatus: operational}]
  waits: [{updateStatus: expanding}]
dbcluster.rds.services.k8s.aws:
  ready: [{status: available, activityStreamStatus: stopped}]
  waits: [{status: creating}]
dbinstance.rds.services.k8s.aws:
  ready: [{dbInstanceStatus: backing-up, is: ACK.ResourceSynced=False}]
  waits: [{dbInstanceStatus: creating}, {dbInstanceStatus: available, is: ACK.Terminal=True}]
rabbitmqcluster.rabbitmq.com:
  ready:
    - {is: AllReplicasReady=True ClusterAvailable=True NoWarnings=False, quorumStatus: unavailable}
  waits:
    - {is: ClusterAvailable=True}
    - {is: AllReplicasReady=False ClusterAvailable=True}
    - {is: AllReplicasReady=True ClusterAvailable=True ReconcileSuccess=False}
kafkacluster.kafka.banzaicloud.io:
  ready: [{state: ClusterRunning}]
  waits: [{state: ClusterRunning, brokersState: {a: {configurationState: ConfigOutOfSync}}}]
connector.platform.confluent.io:
  ready: [{connectorState: RUNNING}]
  waits: [{connectorState: RUNNING, failedTasksCount: 1}]
bucket.s3.services.k8s.aws:
  ready: [{is: ACK.ResourceSynced=True}]
  waits: [{is: ACK.ResourceSynced=Unknown}]
table.dynamodb.services.k8s.aws:
  ready: [{is: ACK.ResourceSynced=True, tableStatus: ACTIVE}]
  waits:
    - {tableStatus: ACTIVE}
    - {is: ACK.ResourceSynced=True, tableStatus: CREATING}
    - {is: ACK.ResourceSynced=True ACK.Terminal=True}
tenant.minio.min.io:
  spec: {pools: [{servers: 4}]}
  ready: [{currentState: Initialized, healthStatus: green, availableReplicas: 4}]
  waits:
    - {currentState: Initialized, healthStatus: red}
    - {currentState: Initialized, availableReplicas: 1}
cephcluster.ceph.rook.io:
  ready: [{phase: Ready, ceph: {health: HEALTH_WARN}}]
  waits: [{phase: Ready, ceph: {health: HEALTH_ERR}}]
managedcertificate.networking.gke.io:
  ready: [{certificateStatus: Active}]
  waits: [{certificateStatus: Provisioning}]
sealedsecret.bitnami.com:
  ready: [{is: Synced=True}]
  waits: [{is: Synced=False}]
helmrelease.helm.toolkit.fluxcd.io:
  ready: [{is: Ready=True TestSuccess=False}]
  waits: [{is: Released=True}]
helmrepository.source.toolkit.fluxcd.io:
  spec: {type: oci}
  ready: [null, {}, {observedGeneration: -1}]
  waits: []
application.argoproj.io:
  ready: [{health: {status: Healthy}, sync: {status: Synced}}]
  waits:
    - {health: {status: Healthy}, sync: {status: Unknown}}
    - {health: {status: Healthy}, sync: {status: Synced}, operationState: {phase: Running}}
applicationset.argoproj.io:
  ready: [{is: ResourcesUpToDate=True ErrorOccurred=False}]
  waits: [{is: ResourcesUpToDate=False}]
gatewayclass.gateway.networking.k8s.io:
  ready: [{is: Accepted=True}]
  waits: [{is: Accepted=Unknown}]
horizontalpodautoscaler.autoscaling:
  ready: [{is: AbleToScale=True ScalingActive=True}]
  waits: [{is: AbleToScale=True ScalingActive=False}]
