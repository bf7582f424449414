"""`why` follows objects to their producers. These tests change the statuses in real snapshots."""

import re

import pytest

from service_precheck.stack.why.answer import show
from tests.stack.snapshot import HOME, Json, Snapshot
from tests.stack.twins import operators
from tests.stack.twins.cases import CASES, CREATE_BY_HAND
from tests.stack.twins.operators import condition
from tests.stack.why.situations import ago

APPLICATIONS = "applications.argoproj.io"
EXTERNAL_SECRETS = "externalsecrets.external-secrets.io"
CLUSTERS = "clusters.postgresql.cnpg.io"
FROM_VAULT = ["dependency externalsecret/from-vault"]
DIARY = ["argo-cd application/diary-live"]


def twin(name: str) -> Snapshot:
    """Return the snapshot of a case."""
    (case,) = (case for case in CASES if str(case) == name)
    return Snapshot.read(case.snapshot)


def causes(snapshot: Snapshot, question: str = "") -> list[str]:
    """Return the kind and the objects of each cause. None may advise a controller's work."""
    found = []
    for cause in snapshot.answer(question).causes:
        assert not re.search(f"{CREATE_BY_HAND}|selector|scale", str(cause.advice))
        found.append(" ".join((cause.kind, *map(str, cause.objects))))
    assert not any(re.match(r"get secrets?\b", request) for request in snapshot.requests)
    return found


def add(snapshot: Snapshot, resource: Json) -> None:
    """Add an object to the namespace of the question."""
    resource["metadata"]["namespace"] = HOME
    snapshot.objects.append(resource)


def inbox_waits(reason: str, message: str) -> Snapshot:
    """Return the stack with a failed ExternalSecret, with another message of the kubelet."""
    snapshot = twin("external-secret")
    (container,) = snapshot.manifest("Pod", "inbox")["status"]["containerStatuses"]
    container["state"]["waiting"] = {"reason": reason, "message": message}
    return snapshot


def test_an_expected_secret_is_still_missing() -> None:
    """The Secret's name leads to its producer. That never makes an absent Secret exist."""
    snapshot = inbox_waits("CreateContainerConfigError", 'secret "mail-app" not found')
    snapshot.discovery = {}
    database = {"apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster"}
    add(snapshot, {**database, "metadata": {"name": "mail"}})
    assert causes(snapshot, "inbox") == ["dependency cluster/mail"]


def test_a_missing_key() -> None:
    """The producer is the object to correct, also if it claims to be ready."""
    message = "couldn't find key login in Secret shop/inbox-login"
    snapshot = inbox_waits("CreateContainerConfigError", message)
    assert causes(snapshot) == FROM_VAULT
    snapshot.manifest("ExternalSecret", "")["status"] = {"conditions": [condition("Ready", "True")]}
    assert causes(snapshot) == ["missing externalsecret/from-vault"]


@pytest.mark.parametrize(
    ("message", "expected"),
    [("401 Unauthorized", FROM_VAULT), ("not found", ["image deployment/inbox"])],
)
def test_an_image_pull_secret(message: str, expected: list[str]) -> None:
    """Its producer counts only if the registry wants a login."""
    snapshot = inbox_waits("ErrImagePull", message)
    snapshot.manifest("Pod", "inbox")["spec"]["imagePullSecrets"] = [{"name": "inbox-login"}]
    assert causes(snapshot, "inbox") == expected


@pytest.mark.parametrize("options", ["", "#key=login"])
def test_a_gate_that_waits_for_a_secret(options: str) -> None:
    """Only the gate's log shows that the Secret is missing."""
    snapshot = twin("sleeping-database")
    add(snapshot, operators.external_secret("from-vault", "login", broken=True))
    (gate,) = snapshot.manifest("Pod", "library")["spec"]["initContainers"]
    gate["args"] = [f"kube://secret/login{options}"]
    line = "2026-12-31T09:01:21Z waiting: kube://secret/login: it does not exist [missing-object]"
    snapshot.logs = dict.fromkeys(snapshot.logs, line)
    assert causes(snapshot, "library") == FROM_VAULT


def test_the_secret_of_a_database() -> None:
    """CloudNativePG names it after the Cluster."""
    snapshot = inbox_waits("CreateContainerConfigError", 'secret "mail-app" not found')
    failed = {"conditions": [condition("Ready", "False")]}
    add(snapshot, operators.custom("Cluster", "mail", {}, failed))
    assert causes(snapshot, "inbox") == ["dependency cluster/mail"]


def test_an_unreadable_producer_of_a_secret() -> None:
    """The advice names the kind that may have it."""
    snapshot = twin("external-secret")
    snapshot.forbidden = {EXTERNAL_SECRETS}
    assert causes(snapshot) == ["missing secret/inbox-login"]
    assert EXTERNAL_SECRETS in snapshot.document()["causes"][0]["advice"]


@pytest.mark.parametrize(
    "status", [{}, {"conditions": [condition("Ready", "False"), condition("Issuing", "True")]}]
)
def test_a_slow_producer(status: Json) -> None:
    """It is at fault only after a while."""
    snapshot = twin("certificate")
    certificate = snapshot.manifest("Certificate", "")
    certificate["status"] = status
    certificate["metadata"]["creationTimestamp"] = ago(snapshot, 30)
    assert causes(snapshot) == ["starting"]
    snapshot.now += 3600
    assert causes(snapshot) == ["dependency certificate/www"]


def test_a_renewal() -> None:
    """The old certificate is still valid."""
    snapshot = twin("healthy")
    snapshot.manifest("Certificate", "")["status"]["conditions"] += [condition("Issuing", "True")]
    assert causes(snapshot) == []


def test_a_failed_refresh() -> None:
    """Pods keep the old Secret, so only the namespace is broken. The quote hides the password."""
    snapshot = twin("strange-status")
    failed = condition("Ready", "False", "SecretSyncedError", "GET https://me:hunter2@vault/")
    snapshot.manifest("ExternalSecret", "")["status"] = {"conditions": [failed]}
    assert causes(snapshot) == ["dependency externalsecret/riddle"]
    assert causes(snapshot, "quiz") == []
    assert "hunter2" not in snapshot.text()


def test_an_unreadable_owner() -> None:
    """The Service still names it."""
    snapshot = twin("sleeping-database")
    snapshot.forbidden = {CLUSTERS}
    assert causes(snapshot, "library") == causes(snapshot) == ["selector cluster/loans"]


def test_an_owner_that_has_scaled_its_workload_down() -> None:
    """It would undo `kubectl scale`. Nor is the way through it a deadlock."""
    snapshot = twin("unknown-operator")
    museum = operators.owned(snapshot.manifest("Spooler", ""), snapshot.manifest("Deployment", ""))
    museum["spec"]["replicas"] = 0
    assert causes(snapshot, "museum") == ["dependency spooler/prints"]


def test_the_role_view() -> None:
    """Unreadable producers get notes, and a healthy stack stays up."""
    snapshot = twin("healthy")
    snapshot.forbidden = {CLUSTERS, "sealedsecrets.bitnami.com"}
    answer = snapshot.answer()
    assert answer.verdict == "up"
    assert all(kind in str(answer.notes) for kind in snapshot.forbidden)


def test_a_cluster_without_operators() -> None:
    """Their kinds cost no request and no note."""
    snapshot = Snapshot.of("one-cause-and-many-who-wait")
    snapshot.discovery = {"api-versions": "v1 apps/v1"}
    assert snapshot.answer().notes == ()
    assert not re.search(r"get \w+\.", " ".join(snapshot.requests))


def test_the_template_of_a_rollout() -> None:
    """A question about the Deployment is one about its Rollout."""
    (rollout,) = twin("healthy").answer("deployment/gallery-template").resources
    assert str(rollout) == "rollout/gallery"


@pytest.mark.parametrize("stack", ["sync-by-annotation", "sync-by-label"])
@pytest.mark.parametrize(
    ("change", "is_blocked"),
    [
        ({"operationState": {"phase": "Running", "retryCount": 2}}, True),
        (
            {"operationState": {}, "resources": [], "conditions": [{"type": "ComparisonError"}]},
            True,
        ),
        ({"operationState": {}, "conditions": [{"type": "SyncError"}]}, True),
        ({"operationState": {"phase": "Running"}}, False),
        ({"operationState": {"phase": "Succeeded"}}, False),
        ({"sync": {"status": "Synced"}}, False),
    ],
    ids=["retrying", "unreadable source", "refused", "syncing", "manual sync", "reverted"],
)
def test_the_states_of_an_application(stack: str, change: Json, is_blocked: bool) -> None:
    """Only a present failure counts. Anything else that is not ready gets a note."""
    snapshot = twin(stack)
    snapshot.manifest("Application", "")["status"] |= change
    name = snapshot.manifest("Deployment", "")["metadata"]["name"]
    expected = [f"argo-cd application/{name}-live"] if is_blocked else []
    assert causes(snapshot) == causes(snapshot, name) == expected
    assert f"{name}-live" in snapshot.text(name)


@pytest.mark.parametrize("question", ["", "diary", "diary-live", "application/diary-live"])
@pytest.mark.parametrize(
    ("phase", "expected"), [("Failed", DIARY), ("", DIARY), ("Running", ["starting"])]
)
def test_an_empty_namespace(question: str, phase: str, expected: list[str]) -> None:
    """The Application lists a workload that it has not created."""
    snapshot = twin("sync-by-annotation")
    application = snapshot.manifest("Application", "")
    application["status"]["operationState"] = {"phase": phase, "startedAt": ago(snapshot, 30)}
    snapshot.objects = [application]
    add(snapshot, {"kind": "ServiceAccount", "metadata": {"name": "default"}})
    assert causes(snapshot, question) == expected


def test_a_config_map_that_an_application_lists() -> None:
    """It counts only if the Application is for this cluster."""
    snapshot = inbox_waits("CreateContainerConfigError", 'configmap "settings" not found')
    application = operators.application("diary-live", "settings", broken=True)
    application["status"]["resources"][0] |= {"group": "", "kind": "ConfigMap"}
    snapshot.objects.append(application)
    assert causes(snapshot, "inbox") == DIARY
    application["spec"]["destination"]["server"] = "https://staging.example"
    assert "diary-live" not in snapshot.text()


@pytest.mark.parametrize("kind", ["Application", "ExternalSecret", "HTTPRoute", "Rollout"])
@pytest.mark.parametrize(
    "leak", ['Secret "a": Invalid value: "hunter2"', '{"data":{"a":"hunter2"}}', "map[a:hunter2]"]
)
def test_a_status_that_repeats_a_secret(kind: str, leak: str) -> None:
    """No format shows it, whether in a cause or in a note."""
    snapshot = twin("healthy")
    message = f"it went wrong:\n{leak}"
    rejection = [condition("Accepted", "False", "Invalid", message)]
    resource = next(item for item in snapshot.objects if item["kind"] == kind)
    resource["status"] |= {"phase": "Progressing", "message": message}
    resource["status"]["parents"] = [{"parentRef": {"name": "edge"}, "conditions": rejection}]
    answer = snapshot.answer()
    shown = "".join((*show.text(answer), *show.as_json(answer), *show.mermaid(answer)))
    assert "it went wrong" in shown
    assert "hunter2" not in shown


@pytest.mark.parametrize(
    ("stack", "verdict"), [("sync-by-annotation", "unknown"), ("sync-by-label", "up")]
)
def test_an_unreadable_application(stack: str, verdict: str) -> None:
    """Only the annotation proves that there is one. Helm sets the label, too."""
    snapshot = twin(stack)
    snapshot.forbidden = {APPLICATIONS}
    name = snapshot.manifest("Deployment", "")["metadata"]["name"]
    assert snapshot.answer().verdict == snapshot.answer(name).verdict == verdict
    assert APPLICATIONS in snapshot.text()


@pytest.mark.parametrize(("namespace", "verdict"), [("argocd", "broken"), ("gitops", "unknown")])
def test_applications_that_are_readable_only_in_some_places(namespace: str, verdict: str) -> None:
    """The annotation does not tell in which namespace Argo CD runs."""
    snapshot = twin("sync-by-annotation")
    snapshot.manifest("Application", "")["metadata"]["namespace"] = namespace
    snapshot.forbidden = {"--all-namespaces"}
    assert snapshot.answer().verdict == verdict


@pytest.mark.parametrize("is_used", [True, False])
@pytest.mark.parametrize(
    ("stack", "kind", "field", "provider_kind"),
    [
        ("certificate", "Certificate", "issuerRef", "Issuer"),
        ("certificate", "Certificate", "issuerRef", "ClusterIssuer"),
        ("external-secret", "ExternalSecret", "secretStoreRef", "SecretStore"),
    ],
)
def test_the_provider_of_a_secret(
    stack: str, kind: str, field: str, provider_kind: str, is_used: bool
) -> None:
    """It is the cause if it has failed or is missing, but not if it is unreadable."""
    snapshot = twin(stack)
    producer = snapshot.manifest(kind, "")
    producer["spec"][field] = {"kind": provider_kind, "name": "main"}
    if not is_used:
        snapshot.objects = [producer, *twin("harmless-policy").objects]
    without_provider = causes(snapshot)
    provider = operators.custom(kind, "main", {}, {"conditions": [condition("Ready", "False")]})
    snapshot.objects.append(provider | {"kind": provider_kind})
    assert f"dependency {provider_kind.lower()}/main" in causes(snapshot)
    provider["metadata"]["name"] = "other"
    assert f"missing {provider_kind.lower()}/main" in causes(snapshot)
    snapshot.forbidden = {f"{provider_kind.lower()}.{operators.GROUPS[kind]}"}
    assert causes(snapshot) == without_provider


@pytest.mark.parametrize("question", ["", "ingress/door", "bakery"])
def test_the_certificate_of_an_ingress(question: str) -> None:
    """One that is not ready is a cause. Without one, the Secret may still exist."""
    snapshot = twin("healthy")
    certificate = snapshot.manifest("Certificate", "")
    metadata = {"name": "door", "annotations": {"cert-manager.io/issuer": "acme"}}
    spec = {
        "tls": [{"secretName": certificate["spec"]["secretName"]}],
        "defaultBackend": {"service": {"name": "bakery", "port": {"number": 80}}},
    }
    head = {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress"}
    add(snapshot, {**head, "metadata": metadata, "spec": spec})
    assert causes(snapshot, question) == []
    certificate["status"] = {"conditions": [condition("Ready", "False", "Expired")]}
    assert causes(snapshot, question) == ["dependency certificate/www"]
    snapshot.objects.remove(certificate)
    assert causes(snapshot, question) == []
    assert "cert-manager" in str(snapshot.answer("ingress/door").notes)


@pytest.mark.parametrize(("namespace", "expected"), [(HOME, DIARY), ("other", []), ("", DIARY)])
def test_a_degraded_application(namespace: str, expected: list[str]) -> None:
    """It counts unless the degraded object is in another namespace."""
    snapshot = twin("sync-by-annotation")
    degraded = {"health": {"status": "Degraded"}}
    topic = {"kind": "KafkaTopic", "namespace": namespace, "name": "news", **degraded}
    snapshot.manifest("Application", "")["status"] = {**degraded, "resources": [topic]}
    assert causes(snapshot) == expected


@pytest.mark.parametrize(
    ("replicas", "conditions", "verdict"),
    [
        (1, [condition("Ready", "True"), condition("CronJobAvailable", "False")], "up"),
        (1, [condition("Ready", "True"), condition("Degraded", "True")], "broken"),
        (1, [condition("Ready", "False")], "broken"),
        (0, [condition("Ready", "False")], "up"),
    ],
)
def test_an_owner_that_nobody_waits_for(
    replicas: int, conditions: list[Json], verdict: str
) -> None:
    """It gets only a note if it lacks a mere feature, or if its workload is switched off."""
    snapshot = twin("healthy")
    owner = operators.custom("Spooler", "guests", {}, {"conditions": conditions})
    add(snapshot, owner)
    operators.owned(owner, snapshot.manifest("Service", "hotel"))
    operators.owned(owner, snapshot.manifest("Deployment", "hotel"))["spec"]["replicas"] = replicas
    assert snapshot.answer().verdict == verdict
    assert "spooler/guests" in snapshot.text()


def test_the_message_of_an_unknown_phase() -> None:
    """The reader may understand it, although we do not."""
    snapshot = twin("unknown-operator")
    snapshot.manifest("Spooler", "")["status"] = {"phase": "Napping", "message": "until Monday"}
    assert "until Monday" in snapshot.text()
