"""The kinds of causes that an answer can name."""

from enum import StrEnum


class CauseKind(StrEnum):
    """The kind of a diagnosis."""

    MISSING = "missing"
    STORAGE = "storage"
    SCHEDULING = "scheduling"
    REJECTED = "rejected"
    WEBHOOK = "webhook"
    IMAGE = "image"
    CONTAINER = "container"
    CRASH = "crash"
    PROBE = "probe"
    OUTDATED = "outdated"
    ROLLOUT = "rollout"
    NODE = "node"
    JOB = "job"
    HOOK = "hook"
    OFF = "off"
    SELECTOR = "selector"
    PORT = "port"
    ADDRESS = "address"
    ROUTE = "route"
    LOOKUP = "lookup"
    POLICY = "policy"
    PERMISSION = "permission"
    TARGET = "target"
    CYCLE = "cycle"
    BACK_OFF = "back-off"
    DEPENDENCY = "dependency"
    FLUX = "flux"
    ARGO_CD = "argo-cd"
    OUTSIDE = "outside"
    UNKNOWN = "unknown"
    STARTING = "starting"


# What each kind means. The documentation shows this table.
CAUSE_KINDS = {
    CauseKind.MISSING: (
        "An object does not exist, such as a Secret, a key in it, a PVC, a Service, "
        "an ingress class or a Job"
    ),
    CauseKind.STORAGE: "A PersistentVolumeClaim (PVC) is not bound, or a volume cannot be mounted",
    CauseKind.SCHEDULING: "The scheduler finds no node for the pod",
    CauseKind.REJECTED: "Kubernetes refuses to create the pod, for example because of a quota",
    CauseKind.WEBHOOK: "An admission webhook fails, for example because of its certificate",
    CauseKind.IMAGE: "The image cannot be pulled",
    CauseKind.CONTAINER: (
        "The kubelet cannot create the container, its command or hook cannot run, "
        "or an init container seems to be a server"
    ),
    CauseKind.CRASH: "The container keeps exiting, or has run out of memory",
    CauseKind.PROBE: "A readiness, liveness or startup probe fails",
    CauseKind.OUTDATED: "A StatefulSet or DaemonSet has a new template, but keeps a broken old pod",
    CauseKind.ROLLOUT: "A Rollout has aborted its update, has an invalid spec, or is degraded",
    CauseKind.NODE: "The node is lost, or the pod is stuck in Terminating",
    CauseKind.JOB: (
        "A Job or one of its attempts has failed, or it keeps running after one of its containers "
        "has finished"
    ),
    CauseKind.HOOK: "Pods probably wait for a hook that runs only after they are ready",
    CauseKind.OFF: (
        "A workload is scaled to zero, suspended or paused, a release is suspended, "
        "or a database is hibernated or fenced"
    ),
    CauseKind.SELECTOR: (
        "A selector matches no pods, or it also matches pods that lack the Service's port"
    ),
    CauseKind.PORT: "The Service does not have the port, or nothing listens behind it",
    CauseKind.ADDRESS: "A LoadBalancer has no external address",
    CauseKind.ROUTE: "A gateway is not ready, or has not accepted an HTTPRoute or a GRPCRoute",
    CauseKind.LOOKUP: (
        "The pod does not resolve the name of a Service to its address, for example because of "
        "hostAliases"
    ),
    CauseKind.POLICY: (
        "A network policy or the Service's internalTrafficPolicy probably blocks the connection"
    ),
    CauseKind.PERMISSION: "The gate lacks the RBAC permission to read the object that it waits for",
    CauseKind.TARGET: "The gate rejects its arguments, its annotation or its variables",
    CauseKind.CYCLE: "Workloads or releases wait for each other, or one waits for itself",
    CauseKind.BACK_OFF: (
        "The dependency is ready now, but the kubelet or a controller has not tried again yet"
    ),
    CauseKind.DEPENDENCY: (
        "The pods are ready, but the gate or the monitor cannot use them, for example because "
        "authentication fails; or a custom resource is not ready"
    ),
    CauseKind.FLUX: "Flux cannot fetch a source, or cannot build, apply or install a release",
    CauseKind.ARGO_CD: "Argo CD cannot read a source or sync, or an object is missing or degraded",
    CauseKind.OUTSIDE: (
        "The host is outside the cluster, or in a namespace that you are not allowed to read"
    ),
    CauseKind.UNKNOWN: "A pod is stuck, and neither its log nor the cluster shows why",
    CauseKind.STARTING: "A workload is still starting, or a Rollout is waiting to be promoted",
}
