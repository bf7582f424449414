"""Custom resources with the statuses that their controllers would write.

None of these controllers runs in the test cluster. The fields, reasons, labels and owners follow
the source of Argo CD, Argo Rollouts, cert-manager, CloudNativePG and External Secrets. The statuses
of SealedSecrets and HTTPRoutes follow the objects with which Argo CD tests its health checks.
"""

from tests.stack.snapshot import HOME, Json

ELSEWHERE = "elsewhere"
VERSIONS = {
    "Application": "argoproj.io/v1alpha1",
    "Certificate": "cert-manager.io/v1",
    "Cluster": "postgresql.cnpg.io/v1",
    "ExternalSecret": "external-secrets.io/v1",
    "HTTPRoute": "gateway.networking.k8s.io/v1",
    "Rollout": "argoproj.io/v1alpha1",
    "SealedSecret": "bitnami.com/v1alpha1",
    # This kind is invented, so no table can know it.
    "Spooler": "twins.example.org/v1",
}
GROUPS = {kind: version.partition("/")[0] for kind, version in VERSIONS.items()}
STABLE_HASH = "6d4f7b9c58"
LONG_AGO = "2025-01-01T00:00:00Z"


def definition(kind: str) -> Json:
    """Return a CRD without the subresource `status`, so that a new object can have a status."""
    group, version = VERSIONS[kind].split("/")
    plural = f"{kind.lower()}s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    # The API server demands this annotation for groups below k8s.io.
    annotations = {"api-approved.kubernetes.io": "unapproved, only for tests"}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{group}", "annotations": annotations},
        "spec": {
            "group": group,
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [{"name": version, "served": True, "storage": True, "schema": schema}],
        },
    }


def custom(kind: str, name: str, spec: Json, status: Json) -> Json:
    """Return an object of one of the kinds in VERSIONS."""
    head = {"apiVersion": VERSIONS[kind], "kind": kind, "metadata": {"name": name}}
    return {**head, "spec": spec, "status": status}


def condition(name: str, status: str, reason: str = "", message: str = "") -> Json:
    """Return a condition. Like Go, this omits empty fields."""
    fields = {"type": name, "status": status, "reason": reason, "message": message}
    fields["lastTransitionTime"] = LONG_AGO
    return {key: value for key, value in fields.items() if value}


def owned(owner: Json, product: Json) -> Json:
    """Give an object a controller, and return it. The cluster's fixture adds the UID."""
    reference = {"apiVersion": owner["apiVersion"], "kind": owner["kind"], "controller": True}
    reference["name"] = owner["metadata"]["name"]
    product["metadata"]["ownerReferences"] = [reference]
    return product


def route(name: str, service: str, port: int, problem: Json | None = None) -> Json:
    """Return an HTTPRoute. The condition `problem` replaces the healthy one of its type."""
    conditions = {word: condition(word, "True", word) for word in ("Accepted", "ResolvedRefs")}
    if problem:
        conditions[problem["type"]] = problem
    gateway = {"group": GROUPS["HTTPRoute"], "kind": "Gateway", "name": "edge"}
    backend = {"group": "", "kind": "Service", "name": service, "port": port, "weight": 1}
    parent = {
        "parentRef": gateway,
        "controllerName": "example.org/gateway",
        "conditions": [{**entry, "observedGeneration": 1} for entry in conditions.values()],
    }
    spec = {"parentRefs": [gateway], "rules": [{"backendRefs": [backend]}]}
    return custom("HTTPRoute", name, spec, {"parents": [parent]})


def application(name: str, deployment: str, *, broken: bool) -> Json:
    """Return an Application in another namespace. It stays Healthy if a sync fails."""
    sync = "Synced"
    operation = {"phase": "Succeeded", "message": "successfully synced (all tasks run)"}
    if broken:
        sync = "OutOfSync"
        reason = f'Deployment.apps "{deployment}" is invalid: spec.selector: field is immutable'
        message = f"one or more objects failed to apply, reason: {reason}"
        operation = {"phase": "Failed", "message": message}
    spec = {
        "project": "default",
        "source": {"repoURL": "https://git.example/deploy.git", "path": deployment},
        "destination": {"server": "https://kubernetes.default.svc", "namespace": HOME},
    }
    resource = {"group": "apps", "version": "v1", "kind": "Deployment", "name": deployment}
    status = {
        "health": {"status": "Healthy"},
        "sync": {"status": sync},
        "operationState": {**operation, "startedAt": LONG_AGO, "finishedAt": LONG_AGO},
        "resources": [{**resource, "namespace": HOME, "status": sync}],
    }
    made = custom("Application", name, spec, status)
    made["metadata"]["namespace"] = ELSEWHERE
    return made


def healthy_rollout() -> Json:
    """Return the status of a Rollout with one pod. Its observed generation really is a string."""
    return {
        "observedGeneration": "1",
        "phase": "Healthy",
        "currentPodHash": STABLE_HASH,
        "stableRS": STABLE_HASH,
        "replicas": 1,
        "updatedReplicas": 1,
        "readyReplicas": 1,
        "availableReplicas": 1,
        "conditions": [
            condition("Completed", "True", "RolloutCompleted"),
            condition("Healthy", "True", "RolloutHealthy"),
            condition("Progressing", "True", "NewReplicaSetAvailable"),
            condition("Available", "True", "AvailableReason"),
        ],
    }


def aborted_rollout() -> Json:
    """Return the status of a Rollout that runs its stable pod again after a failed analysis."""
    analysis = 'Metric "error-rate" assessed Failed due to failed (1) > failureLimit (0)'
    message = f"Rollout aborted update to revision 2: {analysis}"
    status = healthy_rollout()
    del status["updatedReplicas"]
    return status | {
        "abort": True,
        "phase": "Degraded",
        "message": f"RolloutAborted: {message}",
        "currentPodHash": "7c9d5f8b46",
        "conditions": [
            condition("Completed", "False", "RolloutCompleted"),
            condition("Healthy", "False", "RolloutHealthy"),
            condition("Progressing", "False", "RolloutAborted", message),
            condition("Available", "True", "AvailableReason"),
        ],
    }


def progressing_rollout() -> Json:
    """Return the status of a Rollout whose first pod is not ready."""
    status = healthy_rollout()
    del status["readyReplicas"], status["availableReplicas"]
    return status | {
        "phase": "Progressing",
        "message": "updated replicas are still becoming available",
        "conditions": [
            condition("Progressing", "True", "ReplicaSetUpdated"),
            condition("Available", "False", "AvailableReason"),
        ],
    }


def external_secret(name: str, secret: str, *, broken: bool) -> Json:
    """Return an ExternalSecret that produces a Secret with another name."""
    ready = condition("Ready", "True", "SecretSynced", "secret synced")
    if broken:
        message = "could not get secret data from provider"
        ready = condition("Ready", "False", "SecretSyncedError", message)
    spec = {
        "secretStoreRef": {"kind": "ClusterSecretStore", "name": "vault"},
        "target": {"name": secret, "creationPolicy": "Owner"},
        "dataFrom": [{"extract": {"key": name}}],
    }
    return custom("ExternalSecret", name, spec, {"conditions": [ready]})


def sealed_secret(name: str, *, broken: bool) -> Json:
    """Return a SealedSecret. Its Secret always has the same name."""
    synced = condition("Synced", "True")
    if broken:
        synced = condition("Synced", "False", message="no key could decrypt secret (login)")
    status = {"observedGeneration": 1, "conditions": [synced]}
    return custom("SealedSecret", name, {"encryptedData": {"login": "AgAA"}}, status)


def certificate(name: str, secret: str, *, broken: bool) -> Json:
    """Return a Certificate. The reason for a failure is in `Issuing`, not in `Ready`."""
    spec = {"secretName": secret, "dnsNames": ["www.example"], "issuerRef": {"name": "acme"}}
    status: Json = {"conditions": [condition("Ready", "True", "Ready")]}
    if broken:
        missing = "Issuing certificate as Secret does not exist"
        failed = "The certificate request has failed to complete and will be retried: rateLimited"
        status = {"failedIssuanceAttempts": 1, "lastFailureTime": LONG_AGO}
        status["conditions"] = [
            condition("Ready", "False", "DoesNotExist", missing),
            condition("Issuing", "False", "Failed", failed),
        ]
    return custom("Certificate", name, spec, status)


def database(name: str, *, hibernated: bool) -> Json:
    """Return a Cluster of CloudNativePG. Hibernation changes neither its phase nor `Ready`."""
    conditions = [condition("Ready", "True", "ClusterIsReady", "Cluster is Ready")]
    status = {"phase": "Cluster in healthy state", "instances": 1, "conditions": conditions}
    made = custom("Cluster", name, {"instances": 1}, status)
    if hibernated:
        made["metadata"]["annotations"] = {"cnpg.io/hibernation": "on"}
        message = "Cluster has been hibernated"
        conditions.append(condition("cnpg.io/hibernation", "True", "Hibernated", message))
    else:
        status["readyInstances"] = 1
    return made
