"""`why` follows the addresses of an application, even if its pods are ready."""

import json

import pytest

from harness.builders import service
from tests.stack.snapshot import Json, Snapshot
from tests.stack.why.asking import ask, causes
from tests.stack.why.releases import apply, kustomization
from tests.stack.why.situations import calling


@pytest.mark.parametrize("question", ["", "shop", "orders", "ks/apps"])
def test_a_broken_service(question: str) -> None:
    """The answers about the client and the server both name the client."""
    snapshot = calling("ORDERS_URL", "http://me:hunter2@orders:80")
    apply(kustomization(snapshot, "apps"), snapshot.manifest("Deployment", "shop"))
    assert causes(snapshot, question) == []
    snapshot.manifest("Service", "orders")["spec"]["selector"] = {"app": "order"}
    assert causes(snapshot, question) == ["selector service/orders"]
    found = ask(snapshot, question)
    assert "shop" in found.chain
    assert "orders:80" in found.steps
    assert "ORDERS_URL" in found.steps
    assert "hunter2" not in snapshot.text(question)


@pytest.mark.slow
@pytest.mark.parametrize(
    "use",
    [
        {"envFrom": [{"configMapRef": {"name": "app"}}]},
        {"env": [{"name": "API", "valueFrom": {"configMapKeyRef": {"name": "app", "key": "URL"}}}]},
        {"volumeMounts": [{"name": "settings", "mountPath": "/etc/shop"}]},
    ],
)
def test_an_address_in_a_config_map(use: Json) -> None:
    """The answer shows only its host and port, or that the user may not read it."""
    snapshot = Snapshot.of("all-is-up")
    pod = snapshot.manifest("Deployment", "shop")["spec"]["template"]["spec"]
    pod["containers"][0] |= use
    if "volumeMounts" in use:
        pod["volumes"] = [{"name": "settings", "configMap": {"name": "app"}}]
    settings = {"kind": "ConfigMap", "metadata": {"name": "app", "namespace": "shop"}}
    snapshot.objects.append(settings | {"data": {"URL": "http://me:hunter2@orders:80/hunter2"}})
    assert causes(snapshot, "shop") == []
    snapshot.manifest("Service", "orders")["spec"]["selector"] = {"app": "order"}
    assert causes(snapshot, "shop") == ["selector service/orders"]
    assert "hunter2" not in str(snapshot.document("shop"))
    snapshot.forbidden = {"configmaps"}
    assert "configmaps" in ask(snapshot, "shop").notes
    assert snapshot.answer("shop").verdict == "unknown"


def test_no_needless_request_for_config_maps() -> None:
    """The certificate that every pod mounts is not a reason to read them."""
    snapshot = Snapshot.of("all-is-up")
    pod = snapshot.manifest("Deployment", "shop")["spec"]["template"]["spec"]
    pod["volumes"] = [{"projected": {"sources": [{"configMap": {"name": "kube-root-ca.crt"}}]}}]
    snapshot.answer()
    assert not any("configmaps" in request for request in snapshot.requests)


def test_an_address_that_may_be_unused() -> None:
    """For a whole namespace, a missing Service counts only if the log complains."""
    snapshot = calling("MAIL_URL", "http://mail:80")
    assert causes(snapshot, "shop") == ["missing deployment/shop"]
    assert causes(snapshot) == []
    pod = snapshot.manifest("Pod", "shop")["metadata"]["name"]
    snapshot.logs[f"shop/{pod}/shop"] = "wget: bad address 'mail:80'\n"
    assert causes(snapshot) == ["missing deployment/shop"]


def test_a_server_that_is_switched_off() -> None:
    """Its address may be unused, so the answer about the namespace only has a note."""
    snapshot = calling("ORDERS_URL", "http://me:hunter2@orders:80")
    assert "switched off" not in ask(snapshot).notes
    snapshot.objects.remove(snapshot.manifest("Pod", "orders"))
    snapshot.manifest("Deployment", "orders")["spec"]["replicas"] = 0
    assert causes(snapshot) == []
    assert "switched off: deployment/orders (variable ORDERS_URL of shop)" in ask(snapshot).notes


def logging(line: str) -> Snapshot:
    """Return a stack that has long been up. Only this line in shop's log names an address."""
    snapshot = Snapshot.of("all-is-up")
    snapshot.now += 600
    snapshot.logs[f"shop/{snapshot.manifest('Pod', 'shop')['metadata']['name']}/shop"] = f"{line}\n"
    return snapshot


@pytest.mark.parametrize("question", ["", "shop"])
@pytest.mark.parametrize(
    ("line", "direction", "cause"),
    [
        ("connect to orders:80: Connection timed out", "Ingress", "policy networkpolicy/deny"),
        ("wget: bad address 'orders'", "Egress", "policy networkpolicy/deny"),
        ("wget: bad address 'api'", "Ingress", "missing deployment/shop"),
    ],
)
def test_the_log_of_a_ready_client(line: str, direction: str, cause: str, question: str) -> None:
    """It gets the same diagnosis as a client that is not ready."""
    snapshot = logging(line)
    policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy"}
    spec = {"podSelector": {}, "policyTypes": [direction]}
    metadata = {"name": "deny", "namespace": "shop"}
    snapshot.objects.append({**policy, "metadata": metadata, "spec": spec})
    assert causes(snapshot, question) == [cause]


def test_a_failure_that_the_cluster_does_not_explain() -> None:
    """The answer quotes it in a note."""
    found = ask(logging("GET http://me:hunter2@pay.example.org: connection refused"))
    assert (found.answer.causes, "hunter2" in found.text) == ([], False)
    assert "pay.example.org" in found.notes


def test_a_failure_at_a_start_long_ago() -> None:
    """The application has gone on without this host."""
    snapshot = logging("dial tcp: lookup metadata: no such host\nlistening on :80")
    snapshot.logs |= {f"{key} --since-time": "" for key in snapshot.logs}
    assert causes(snapshot) == []


def test_an_old_refusal() -> None:
    """A ready client may have connected since, so only a recent line blames the server."""
    snapshot = logging("connect to orders:80: Connection refused")
    snapshot.manifest("Pod", "orders")["spec"]["containers"][0].pop("readinessProbe", None)
    assert causes(snapshot) == ["port deployment/orders"]
    snapshot.logs |= {f"{key} --since-time": "" for key in snapshot.logs}
    assert causes(snapshot) == []


REFUSAL = 'FATAL:  password authentication failed for user "app"'


@pytest.mark.parametrize(
    "after", ["", "\nretrying in 3 s", "\n    at parse (parser.js:306:11) {\n  code: '28P01'\n}"]
)
@pytest.mark.parametrize(
    "line",
    [
        f'psql: error: connection to server at "10.0.0.7", port 5432 failed: {REFUSAL}',
        "ERROR 1045 (28000): Access denied for user 'app'@'10.0.0.1' (using password: YES)",
        "AUTH failed: WRONGPASS invalid username-password pair or user is disabled.",
        "redis.exceptions.AuthenticationError: invalid username-password pair or user is disabled.",
        "NOAUTH Authentication required.",
        "Error: P1000: Authentication failed against database server",
        "psql: error: connection failed: fe_sendauth: no password supplied",
    ],
)
def test_a_refused_login(line: str, after: str) -> None:
    """The pod is ready, so the answer quotes the line in a note."""
    found = ask(logging(line + after))
    assert found.answer.causes == []
    assert line in found.notes


def test_a_refused_login_shows_no_secret() -> None:
    """The line may contain the client's URL, and its record may have further fields."""
    record = {"msg": f"postgres://app:hunter2@db/shop: {REFUSAL}", "dsn": "tulip7"}
    text = ask(logging(json.dumps(record))).text
    assert "authentication failed" in text
    assert "hunter2" not in text
    assert "tulip7" not in text


@pytest.mark.parametrize(
    "line",
    [
        "ReplyError: WRONGPASS { command: { args: [ 'tulip7' ] } }",
        "{ command: { name: 'auth', args: [ 'tulip7' ] }, message: 'WRONGPASS' }",
        "WRONGPASS for redis://app:tulip7{9x@cache:6379",
    ],
)
def test_a_refused_login_with_braces(line: str) -> None:
    """A client may print the refused command, and a password may contain a brace."""
    text = ask(logging(line)).text
    assert "WRONGPASS" in text
    assert "tulip7" not in text


@pytest.mark.parametrize(("after", "is_quoted"), [("", True), ("\nlistening on :80", False)])
def test_an_old_refused_login(after: str, is_quoted: bool) -> None:
    """It counts only if the application has logged nothing since."""
    snapshot = logging(REFUSAL + after)
    snapshot.logs |= {f"{key} --since-time": "" for key in snapshot.logs}
    assert (REFUSAL in ask(snapshot).notes) == is_quoted


@pytest.mark.parametrize(
    ("log", "container"),
    [
        (f"{REFUSAL}\nconnected to the database", {}),
        ("POST /login: authentication failed for alice, access denied", {}),
        (REFUSAL, {"image": "postgres:17"}),
        (REFUSAL, {"ports": [{"containerPort": 5432}]}),
    ],
)
def test_harmless_failed_logins(log: str, container: Json) -> None:
    """The client has connected since, or a server reports the login of one of its own clients."""
    snapshot = logging(log)
    snapshot.manifest("Pod", "shop")["spec"]["containers"][0].update(container)
    assert "authentication failed" not in ask(snapshot).text


def test_telemetry() -> None:
    """An application works without its collector."""
    snapshot = calling("OTEL_EXPORTER_OTLP_ENDPOINT", "http://collector:4317")
    pod = snapshot.manifest("Pod", "shop")["metadata"]["name"]
    snapshot.logs[f"shop/{pod}/shop"] = "dial tcp: lookup collector: no such host\n"
    assert causes(snapshot, "shop") == []


def test_two_applications_that_call_each_other() -> None:
    """Both fail their probes, which is not a deadlock."""
    snapshot = calling("ORDERS_URL", "http://orders:80")
    pod = snapshot.manifest("Deployment", "orders")["spec"]["template"]["spec"]
    pod["containers"][0]["env"] = [{"name": "SHOP_URL", "value": "http://shop:80"}]
    snapshot.objects.append(service("shop") | {"metadata": {"name": "shop", "namespace": "shop"}})
    for name in ("shop", "orders"):
        pod = snapshot.manifest("Pod", name)
        pod["spec"]["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": 80}}
        pod["status"]["containerStatuses"][0]["ready"] = False
        for condition in pod["status"]["conditions"]:
            condition["status"] = str(not condition["type"].endswith("Ready"))
    snapshot.now += 600
    assert sorted(causes(snapshot, "shop")) == ["probe deployment/orders", "probe deployment/shop"]
