"""Every object of a file counts, but only a certain fault fails the release."""

import copy

import pytest

from tests.stack.rollout.objects import DAY, Shop
from tests.stack.rollout.simulation import retrying, rollout
from tests.stack.snapshot import Snapshot

METERS = "example.org/v1"


@pytest.fixture
def shop():
    return Shop()


def follow(shop, *words):
    script = retrying(shop.snapshot)
    return rollout(shop.snapshot, "--timeout=100s", *words, manifests=shop.manifests, script=script)


def not_ready(shop, age=3, kind="Ready", status="False", **more):
    fields = {"type": kind, "status": status, "reason": "NoIssuer", **more}
    return {"conditions": [fields | {"lastTransitionTime": shop.ago(age)}]}


def test_a_healthy_release(shop):
    """The first lines and the JSON list each object with its state."""
    run = follow(shop)
    assert run.states == {"deployment/orders": "up", "service/orders": "up"}
    assert "up: deployment/orders and service/orders" in run.log
    assert (run.seconds, run.notes) == (0, "")


@pytest.mark.parametrize("kind", ["ConfigMap", "Secret"])
def test_a_release_without_a_workload(shop, kind):
    """It is valid."""
    shop.members.clear()
    shop.add(kind, "settings")
    assert follow(shop).result == "up"


def test_no_pod_was_replaced(shop):
    """A changed ConfigMap has no effect before the next start."""
    shop.applied(shop.deployment, 100)
    shop.applied(shop.service, 100)
    shop.pod["metadata"]["creationTimestamp"] = shop.ago(99)
    shop.add("ConfigMap", "settings")
    assert "No pod was replaced" in follow(shop).notes


def test_a_kind_that_the_user_may_not_read(shop):
    """It is only a note."""
    shop.add("Meter", "main", METERS, status=not_ready(shop))
    shop.snapshot.forbidden = {"meter.example.org"}
    run = follow(shop)
    assert (run.result, run.states["meter/main"]) == ("up", "unknown")
    assert "not allowed to read meter.example.org" in run.notes


@pytest.mark.parametrize(("phase", "result"), [("Failed", "lasting-cause"), ("Succeeded", "up")])
def test_a_single_pod(phase, result):
    """Nothing restarts it, so its failure is final."""
    snapshot = Snapshot.of("migration-failed")
    pod = next(
        i for i in snapshot.objects if i["kind"] == "Pod" and "migrate" in i["metadata"]["name"]
    )
    del pod["metadata"]["ownerReferences"]
    pod["status"]["phase"] = phase
    run = rollout(snapshot, manifests=[pod])
    assert run.result == result
    assert run.seconds < 5


@pytest.mark.parametrize("name", ["orders", "frontend"])
@pytest.mark.parametrize(
    ("change", "kind"),
    [
        ({"selector": {"app": "odrers", "part": "shop"}}, "selector"),
        ({"ports": [{"port": 80, "targetPort": "htp"}]}, "port"),
    ],
)
def test_a_service_that_leads_nowhere(shop, name, change, kind):
    """Its name or its port shows the workload that it is meant for."""
    for item in (shop.template, shop.pod):
        item["metadata"]["labels"]["part"] = "shop"
    shop.service["metadata"]["name"] = name
    shop.service["spec"] |= change
    run = follow(shop)
    assert (run.result, run.kinds) == ("lasting-cause", [kind])
    assert run.states[f"service/{name}"] == "not-up"


@pytest.mark.parametrize(
    ("name", "selector", "target", "note"),
    [
        ("manager", {"app": "orders"}, 8002, "listens on port 8002"),
        ("orders-canary", {"app": "orders", "track": "canary"}, "http", "matches no pod"),
        ("orders-active", {"app": "orders", "active": "true"}, 8200, "matches no pod"),
        ("postgres", {"app": "postgres"}, 5432, "matches no pod"),
    ],
)
def test_a_service_that_may_be_right(shop, name, selector, target, note):
    """An undeclared port, a later canary, a label from run time, and another release's pods."""
    for item in (shop.template, shop.pod):
        item["metadata"]["labels"]["track"] = "stable"
    shop.add(
        "Service", name, spec={"selector": selector, "ports": [{"port": 1, "targetPort": target}]}
    )
    run = follow(shop)
    assert (run.result, run.seconds) == ("up", 0)
    assert note in run.notes


def test_a_label_from_run_time_in_the_main_service(shop):
    """Patroni sets it once it has a leader."""
    shop.service["spec"]["selector"]["role"] = "primary"
    assert follow(shop).result == "up"


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
@pytest.mark.parametrize(("earlier_name", "result"), [("web", "lasting-cause"), ("http", "up")])
def test_an_unchanged_service(shop, kind, earlier_name, result):
    """Its fault is older than the release, unless the previous template had the port."""
    shop.applied(shop.service, DAY)
    shop.service["spec"]["ports"][0]["targetPort"] = "web"
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": "orders", "controller": True}
    if kind == "StatefulSet":
        shop.deployment["kind"] = kind
        shop.pod["metadata"] |= {"name": "orders-0", "ownerReferences": [owner]}
        shop.deployment["status"]["conditions"] = []
    for number, port in enumerate((earlier_name, "http"), 9):
        spec = {"template": copy.deepcopy(shop.template)}
        spec["template"]["spec"]["containers"][0]["ports"][0]["name"] = port
        annotations = {"deployment.kubernetes.io/revision": str(number)}
        fields = {"metadata": {"ownerReferences": [owner], "annotations": annotations}}
        fields |= {"spec": spec, "data": {"spec": spec}, "revision": number}
        history = "ReplicaSet" if kind == "Deployment" else "ControllerRevision"
        shop.add_other(history, f"orders-{number}", "apps/v1", **fields)
    run = follow(shop)
    assert run.result == result
    assert ("older than the release" in run.notes) == (result == "up")


@pytest.mark.parametrize("kind", ["Service", "Ingress"])
@pytest.mark.parametrize(
    ("reason", "age", "result"),
    [
        ("", 0, "up"),
        ("FailedToUpdateEndpointSlices", 0, "up"),
        ("SyncLoadBalancerFailed", 3, "lasting-cause"),
        ("SyncLoadBalancerFailed", DAY, "up"),
    ],
)
def test_no_external_address(shop, kind, reason, age, result):
    """Only a new and lasting error of the provider fails the release."""
    spec = shop.service["spec"] | {"type": "LoadBalancer"}
    item = shop.add(
        kind, "public", "v1" if kind == "Service" else "networking.k8s.io/v1", spec=spec
    )
    if reason:
        shop.event(item, reason, "the quota of addresses is exceeded", age)
    run = follow(shop)
    assert run.result == result
    assert ("external address" in run.notes) == (result == "up")


@pytest.mark.parametrize(
    ("reason", "message", "result"),
    [
        ("WaitForFirstConsumer", "", "up"),
        ("", "", "up"),
        ("ProvisioningFailed", 'storageclass.storage.k8s.io "fsat" not found', "lasting-cause"),
        ("ExternalProvisioning", "Waiting for a volume", "timeout"),
    ],
)
def test_a_claim_that_no_pod_uses(shop, reason, message, result):
    """A CronJob may need it later."""
    claim = shop.add("PersistentVolumeClaim", "data", status={"phase": "Pending"})
    if reason:
        shop.event(claim, reason, message)
    assert follow(shop).result == result


@pytest.mark.parametrize(
    ("status", "result"),
    [
        (lambda _: {"color": "blue"}, "up"),
        (lambda _: {"phase": "Whatever"}, "up"),
        (lambda shop: not_ready(shop, status="True"), "up"),
        (not_ready, "timeout"),
        (lambda _: {"phase": "Provisioning"}, "timeout"),
        (lambda shop: not_ready(shop, kind="Stalled", status="True"), "lasting-cause"),
        (
            lambda shop: not_ready(shop, kind="Stalled", status="True", observedGeneration=1),
            "timeout",
        ),
    ],
)
def test_a_custom_resource(shop, status, result):
    """It holds the release while its status objects, and stops it only with a final failure."""
    shop.add("Meter", "main", METERS, metadata={"generation": 2}, status=status(shop))
    assert follow(shop).result == result


def test_a_task_that_has_failed(shop):
    """For a server, the same phase may pass."""
    shop.add("Migration", "schema", METERS, status={"phase": "Failed"})
    assert follow(shop).result == "lasting-cause"


@pytest.mark.parametrize(
    ("fields", "age", "note"),
    [
        ({"spec": {"suspend": True}}, 3, "is paused"),
        ({"metadata": {"annotations": {"cnpg.io/hibernation": "on"}}}, 3, "is paused"),
        ({}, DAY, "before the release"),
    ],
)
def test_an_objection_that_is_only_a_note(shop, fields, age, note):
    """Somebody has paused the object, or it was not ready before."""
    meter = shop.add("Meter", "main", METERS, age=DAY, status=not_ready(shop, age), **fields)
    shop.applied(meter, 5)
    run = follow(shop)
    assert run.result == "up"
    assert note in run.notes


@pytest.mark.parametrize(("age", "first_status", "result"), [(0, 5, "timeout"), (0, 99, "up")])
def test_the_first_status_of_a_new_object(shop, age, first_status, result):
    """It gets a moment. Many kinds never have one."""
    meter = shop.add("Meter", "main", METERS, age=age)

    def script(elapsed):
        if elapsed >= first_status:
            meter.setdefault("status", not_ready(shop, 0))

    run = rollout(shop.snapshot, "--timeout=30s", manifests=shop.manifests, script=script)
    assert run.result == result
    assert run.seconds >= 9


def test_the_pods_of_a_custom_resource(shop):
    """Their lasting cause stops the release."""
    broken = Snapshot.of("storage-class-missing")
    shop.add("Meter", "main", METERS, status=not_ready(shop))
    owner = {"apiVersion": METERS, "kind": "Meter", "name": "main", "controller": True}
    broken.manifest("StatefulSet", "")["metadata"]["ownerReferences"] = [owner]
    shop.snapshot.objects += (i for i in broken.objects if "mysql" in i["metadata"]["name"])
    run = follow(shop)
    assert (run.result, run.kinds) == ("lasting-cause", ["storage"])


def test_a_custom_resource_that_the_application_needs():
    """The application may crash for as long as its database is starting."""
    shop = Shop()
    crashing = Snapshot.of("crash-with-last-words")
    shop.snapshot.objects += crashing.objects
    shop.members.append(crashing.manifest("Deployment", "search"))
    assert follow(shop, "--grace=10s").result == "lasting-cause"
    shop.add("Meter", "main", METERS, age=0, status=not_ready(shop, 0))
    assert follow(shop, "--grace=10s").result == "timeout"


@pytest.mark.parametrize(
    ("status", "result"), [({"phase": "Paused"}, "up"), ({"abort": True}, "lasting-cause")]
)
def test_a_rollout_of_argo(shop, status, result):
    """A pause before the promotion is only a note."""
    shop.deployment |= {"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout"}
    shop.deployment["status"] = {"readyReplicas": 0} | status
    assert follow(shop).result == result
