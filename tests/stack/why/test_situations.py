"""Situations that our cluster cannot show, or only for a moment.

Each test changes a snapshot of a real one.
"""

from __future__ import annotations

import copy
import json
import re
from datetime import UTC, datetime

import pytest

from service_precheck.stack.inputs.kubectl import Reply
from service_precheck.stack.why.answer.troubles import Trouble
from tests.stack.snapshot import Json, Snapshot


def first_line(snapshot: Snapshot, question: str = "") -> str:
    return snapshot.text(question).partition("\n")[0]


def ago(snapshot: Snapshot, seconds: float) -> str:
    return f"{datetime.fromtimestamp(snapshot.now - seconds, UTC):%Y-%m-%dT%H:%M:%SZ}"


def condition(pod: Json, name: str) -> Json:
    (found,) = (condition for condition in pod["status"]["conditions"] if condition["type"] == name)
    assert isinstance(found, dict)
    return found


def waiting_for_api(line: str) -> Snapshot:
    """Return a stack in which the gate of `web` has written this line about `api`, whose pod has
    long been ready."""
    snapshot = Snapshot.of("83")
    snapshot.now += 600
    # Unlike a TCP probe, this one does not show that the port is open.
    snapshot.manifest("Pod", "api")["spec"]["containers"][0]["readinessProbe"] = {
        "exec": {"command": ["true"]}
    }
    snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]["args"] = [line.partition(": ")[0]]
    (key,) = (key for key in snapshot.logs if key.endswith("/precheck"))
    snapshot.logs[key] = f"2026-12-25T03:00:00Z waiting: {line}\n"
    return snapshot


@pytest.mark.parametrize(
    ("line", "answer"),
    [
        (
            "postgresql://api:80/shop: wrong password [auth-refused]",
            "web is not up: postgresql://api:80/shop refuses the login of web.",
        ),
        (
            "api:80: refused the connection [refused]",
            "web is not up: api runs, but refuses connections to its port 80.",
        ),
        (
            "redis://api:80/0: it is loading [starting]",
            "Nothing is broken: redis://api:80/0 is starting.",
        ),
        (
            "api:80: no answer [resolver-timeout]",
            "web is not up: the cluster's DNS server does not work.",
        ),
        (
            "db01:80: refused the connection [refused]",
            "web is not up: db01:80, outside the cluster, refuses connections.",
        ),
        ("not(api:80): it is still there [not-ready]", "web is not up: api:80 is still there."),
        (
            "kube://secret/db: there is no secret db in shop yet [missing-object]",
            "web is not up: there is no secret db.",
        ),
        (
            "kube://kafka.kafka.strimzi.io/a: no [not-ready]",
            "web is not up: kafka.kafka.strimzi.io/a is not ready.",
        ),
        (
            "file:///done: no such file [missing-object]",
            "web is not up: file:///done does not exist.",
        ),
    ],
)
def test_causes_that_only_the_gate_sees(line: str, answer: str) -> None:
    """If the objects show no reason, the answer rests on the gate's cause, and quotes the gate."""
    snapshot = waiting_for_api(line)
    assert first_line(snapshot, "web") == answer
    assert line.partition(": ")[2] in snapshot.text("web")
    assert not any("get secret" in request for request in snapshot.requests)


@pytest.mark.parametrize(("app", "blamed"), [("api", True), ("other", False)])
def test_network_policy(app: str, blamed: bool) -> None:
    """If a ready pod does not answer, `why` names the policies that apply to this pod, and no
    others."""
    snapshot = waiting_for_api("api:80: did not answer [connect-timeout]")
    spec = {"podSelector": {"matchLabels": {"app": app}}, "policyTypes": ["Ingress"]}
    metadata = {"name": "deny", "namespace": "shop"}
    kind = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy"}
    snapshot.objects.append({**kind, "metadata": metadata, "spec": spec})
    reason = ", probably because of the network policy deny" * blamed
    assert first_line(snapshot, "web") == f"web is not up: api:80 does not answer{reason}."


@pytest.mark.parametrize("cause", ["connect-timeout", "refused"])
@pytest.mark.parametrize(
    ("policy", "node", "blamed"),
    [("Local", "far", True), ("Local", "", False), ("Cluster", "far", False)],
)
def test_a_service_for_its_own_node(cause: str, policy: str, node: str, blamed: bool) -> None:
    """With `internalTrafficPolicy: Local`, a ready pod on another node does not help a client."""
    snapshot = waiting_for_api(f"api:80: no connection [{cause}]")
    snapshot.manifest("Service", "api")["spec"]["internalTrafficPolicy"] = policy
    snapshot.manifest("Pod", "api")["spec"]["nodeName"] = (
        node or snapshot.manifest("Pod", "web")["spec"]["nodeName"]
    )
    reason = "the service api has internalTrafficPolicy: Local, but no pod on the client's node"
    assert (first_line(snapshot, "web") == f"web is not up: {reason}.") == blamed


def test_a_dependency_that_has_just_become_ready() -> None:
    """A gate needs a moment to notice that its dependency is ready.

    Its last line is not a cause then.
    """
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    condition(snapshot.manifest("Pod", "api"), "Ready")["lastTransitionTime"] = ago(snapshot, 2)
    assert first_line(snapshot, "web") == "Nothing is broken: api has just become ready."


def test_a_lost_node() -> None:
    """If a node stops reporting, its pods are not ready, although their containers still seem to
    be."""
    snapshot = waiting_for_api("api:80: did not answer [connect-timeout]")
    pod = snapshot.manifest("Pod", "api")
    condition(pod, "Ready").update(status="False", lastTransitionTime=ago(snapshot, 60))
    node = pod["spec"]["nodeName"]
    assert (
        first_line(snapshot, "web") == f"web is not up: the node {node} does not report its pods."
    )


@pytest.mark.parametrize(
    ("reason", "age", "answer"),
    [
        ("ExternalProvisioning", 20, "Nothing is broken: mysql waits for a new volume."),
        ("ExternalProvisioning", 600, "shop is not up: the claim data-mysql-0 has no volume."),
        ("ProvisioningFailed", 20, "shop is not up: the claim data-mysql-0 has no volume."),
        ("WaitForFirstConsumer", 600, "shop is not up: no node fits mysql."),
    ],
)
def test_provisioners(reason: str, age: int, answer: str) -> None:
    """A new volume may take a while. A claim that waits for its pod is not the cause."""
    snapshot = Snapshot.of("01")
    snapshot.manifest("PersistentVolumeClaim", "data")["metadata"]["creationTimestamp"] = ago(
        snapshot, age
    )
    snapshot.manifest("Event", "data-mysql-0").update(
        reason=reason, message="words of the provisioner"
    )
    assert first_line(snapshot, "shop") == answer


def test_a_claim_without_a_class() -> None:
    """Nothing provisions a volume for this claim, so the answer leads to the volumes that exist."""
    snapshot = Snapshot.of("01")
    message = "no persistent volumes available for this claim and no storage class is set"
    snapshot.manifest("Event", "data-mysql-0").update(reason="FailedBinding", message=message)
    assert "Next: kubectl get pv    # if a volume is Released " in snapshot.text("shop")


def test_a_volume_of_another_claim() -> None:
    """A retained volume still refers to its deleted claim.

    Only the volume shows whether it is Released.
    """
    snapshot = Snapshot.of("01")
    message = 'volume "disk-1" already bound to a different claim.'
    snapshot.manifest("Event", "data-mysql-0").update(reason="FailedBinding", message=message)
    text = snapshot.text("shop")
    assert text.startswith("shop is not up: the volume disk-1 is reserved for another claim, ")
    assert "Next: kubectl get pv disk-1    # if it is Released " in text


@pytest.mark.parametrize(("runs", "is_up"), [(1, False), (60, True)])
def test_between_two_crashes(runs: int, is_up: bool) -> None:
    """Without a readiness probe, a pod is ready between two crashes.

    It is up only if it outlives its last run.
    """
    snapshot = Snapshot.of("48")
    status = snapshot.manifest("Pod", "orders")["status"]["containerStatuses"][0]
    end = {"exitCode": 1, "startedAt": ago(snapshot, 100), "finishedAt": ago(snapshot, 98)}
    status.update(restartCount=3, lastState={"terminated": end})
    status["state"]["running"]["startedAt"] = ago(snapshot, runs)
    broken = "orders is not up: it keeps crashing with exit status 1."
    assert first_line(snapshot, "orders") == ("orders is up." if is_up else broken)


@pytest.mark.parametrize("word", ["logs", "events"])
def test_missing_permissions(word: str) -> None:
    """Without logs or events, `why` still answers, and says what it could not read."""
    snapshot = Snapshot.of("65")
    snapshot.now += 60
    snapshot.forbidden.add(word)
    text = snapshot.text("web")
    assert text.startswith("web is not up: the readiness probe of api fails at /healthz.\n")
    assert text.endswith(f"\nYou may not read {word}, so this answer may be incomplete.\n")


def test_text_from_the_cluster_is_escaped() -> None:
    """A log cannot run commands of a terminal or of a CI system."""
    snapshot = Snapshot.of("09")
    snapshot.logs = dict.fromkeys(snapshot.logs, "error \x1b]0;title\x07 ##vso[task.complete]\n")
    assert r"error \x1b]0;title\x07 \x23\x23vso[task.complete]" in snapshot.text("web")


def many(snapshot: Snapshot, name: str, count: int) -> None:
    """Add copies of a workload and its pod."""
    originals = [snapshot.manifest(kind, name) for kind in ("Deployment", "Pod")]
    for number in range(count):
        for original in originals:
            clone = json.loads(json.dumps(original).replace(f'"{name}', f'"copy{number}'))
            clone["metadata"]["namespace"] = original["metadata"]["namespace"]
            snapshot.objects.append(clone)
    logs = {key: log for key, log in snapshot.logs.items() if f"/{name}-" in key}
    for key, log in logs.items():
        snapshot.logs |= {key.replace(f"/{name}-", f"/copy{n}-"): log for n in range(count)}


@pytest.mark.parametrize(("stack", "name", "logs"), [("04", "web", 0), ("83", "web", 1)])
def test_a_hundred_workloads(stack: str, name: str, logs: int) -> None:
    """The number of requests does not grow with the number of gates that wait for the same
    thing."""
    snapshot = Snapshot.of(stack)
    snapshot.discovery = {"api-versions": "v1 apps/v1"}
    many(snapshot, name, 98)
    text = snapshot.text()
    verbs = sorted(request.split()[0] for request in snapshot.requests)
    lists = 4 if "configMap" in snapshot.lines() else 3
    assert verbs == ["api-versions"] + ["get"] * lists + ["logs"] * logs
    assert " of 100 workloads are not up, for one reason: " in text
    assert all(f"copy{number}" in text for number in range(98))
    assert len(text.splitlines()) < 30


def with_log(snapshot: Snapshot, start: str, log: str) -> Snapshot:
    """Replace the logs of the pods whose names start with a text."""
    snapshot.logs |= {key: log for key in snapshot.logs if key.startswith(f"shop/{start}")}
    return snapshot


@pytest.mark.parametrize(
    "log",
    [
        '{"v":1,"event":"change","ready":false,"name":"a","seen":"x","cause":"x; evil"}',
        '{"v":1,"event":' + "[" * 100_000,
        "2026-12-25T03:00:00Z waiting: jdbc:db://db/x?password=hunter2 refused [refused]",
        "".join(f"cannot connect to a.n{number}:80 " for number in range(500)),
    ],
    ids=["cause", "nested", "name", "namespaces"],
)
def test_hostile_logs(log: str) -> None:
    """A log can neither write the next step, nor show a secret, nor cause any number of
    requests."""
    snapshot = with_log(Snapshot.of("41"), "cart", log)
    snapshot.manifest("Pod", "cart")["spec"]["initContainers"][0]["command"] = ["/setup"]
    assert "hunter2" not in snapshot.text("cart") + str(snapshot.document("cart"))
    assert "evil" not in snapshot.answer("cart").explanations[0].cause.command
    assert len(set(snapshot.requests)) < 70


def test_secrets_in_events() -> None:
    """Kubernetes may repeat a secret, too."""
    snapshot = Snapshot.of("86")
    for event in (
        resource for resource in snapshot.objects if resource.get("reason") == "FailedMount"
    ):
        event["message"] = "mount -t cifs -o username=a,password=hunter2 failed"
    assert "mount -t cifs -o username=a,password=*** failed" in snapshot.text("shop")


@pytest.mark.parametrize(
    ("log", "answer"),
    [
        (
            "will connect to rabbitmq later\nFATAL: unknown setting",
            "it keeps crashing with exit status 1",
        ),
        (
            "dial tcp: lookup rabitmq: no such host",
            "there is no service rabitmq, but there is rabbitmq",
        ),
        (
            "cannot connect to rabbitmq:5673",
            "the service rabbitmq has no port 5673, only 5672 (main)",
        ),
    ],
)
def test_last_words_that_name_a_host(log: str, answer: str) -> None:
    """The search goes on at a host only if the application complains about it."""
    assert (
        first_line(with_log(Snapshot.of("81"), "worker", log), "worker")
        == f"worker is not up: {answer}."
    )


def test_the_probe_of_another_container() -> None:
    """The events about a sidecar's probe do not explain the application's."""
    snapshot = Snapshot.of("65")
    (event,) = copy.deepcopy(
        [resource for resource in snapshot.objects if "404" in resource.get("message", "")]
    )
    event["involvedObject"]["fieldPath"] = "spec.containers{proxy}"
    event.update(message="Readiness probe failed: other", lastTimestamp=ago(snapshot, -5))
    snapshot.objects.append(event)
    assert "statuscode: 404" in snapshot.text("web")


@pytest.mark.parametrize(
    ("stack", "answer"),
    [
        ("47", "shop is not up: the startup probe of db fails."),
        ("86", "shop is not up: the kubelet has still not started log-agent."),
    ],
)
def test_nothing_starts_forever(stack: str, answer: str) -> None:
    """A day later, when the events are gone, a pod no longer counts as starting."""
    snapshot = Snapshot.of(stack)
    snapshot.now += 86_400
    snapshot.objects = [resource for resource in snapshot.objects if resource["kind"] != "Event"]
    assert first_line(snapshot, "shop") == answer


def test_an_evicted_pod() -> None:
    """An evicted pod matters only if somebody asks about it, or if its workload has no other."""
    snapshot = Snapshot.of("48")
    ready = snapshot.manifest("Pod", "orders")
    evicted = copy.deepcopy(ready)
    evicted["metadata"]["name"] = "orders-old"
    evicted["status"] = {
        "phase": "Failed",
        "reason": "Evicted",
        "message": "The node was low on memory.",
    }
    snapshot.objects.append(evicted)
    assert first_line(snapshot, "orders") == "orders is up."
    assert (
        first_line(snapshot, "pod/orders-old")
        == "orders-old is not up: the kubelet has stopped a pod of orders."
    )
    snapshot.objects.remove(ready)
    assert "Evicted: The node was low on memory." in snapshot.text("orders")


def test_a_rollout_that_is_stuck() -> None:
    """The old pods are ready, so others need not wait. But the workload is not fully up."""
    snapshot, broken = Snapshot.of("48"), Snapshot.of("04").manifest("Pod", "api")
    new = json.loads(json.dumps(broken).replace('"api', '"orders'))
    new["metadata"]["creationTimestamp"] = ago(snapshot, 0)
    snapshot.objects.append(new)
    answer = "orders is only partly up (1 pod is ready): there is no secret orders-database."
    assert first_line(snapshot, "orders") == answer
    assert first_line(snapshot, "service/orders") == "orders is up."


def test_pods_of_an_operator() -> None:
    """Without a known workload, pods share their cause by the name of their owner.

    One can ask about it.
    """
    snapshot = Snapshot.of("09")
    snapshot.objects.remove(snapshot.manifest("Deployment", "search"))
    snapshot.manifest("Pod", "search")["metadata"]["ownerReferences"][0].update(
        kind="Cluster", name="es"
    )
    assert first_line(snapshot, "web") == "web is not up: es keeps crashing with exit status 78."
    assert (
        first_line(snapshot, "cluster/es") == "es is not up: it keeps crashing with exit status 78."
    )


@pytest.mark.parametrize(
    ("stack", "service", "answer"),
    [
        ("15", "orders", "the selector app=order of the service"),
        ("04", "api", "there is no secret"),
    ],
)
def test_a_question_about_a_service(stack: str, service: str, answer: str) -> None:
    """A Service is not up if it leads to no ready pod."""
    assert first_line(Snapshot.of(stack), f"svc/{service}").startswith(
        f"{service} is not up: {answer}"
    )


def test_a_job_that_makes_progress() -> None:
    """A job with many completions may have some failures on its way."""
    snapshot = Snapshot.of("84")
    snapshot.manifest("Job", "migrate")["status"].update(failed=2, succeeded=900)
    assert "has already failed 2 times" in snapshot.text("shop")
    assert snapshot.answer("shop").verdict == "starting"


def test_a_log_that_is_gone() -> None:
    """Gates that look alike share one log. If it is unavailable, each has its own."""
    snapshot = Snapshot.of("53")
    many(snapshot, "shop", 2)
    snapshot.logs = {key: log for key, log in snapshot.logs.items() if "/shop-" not in key}
    assert {str(workload) for workload in snapshot.answer().explanations[0].resources} >= {
        "deployment/copy0",
        "deployment/copy1",
    }


def test_a_cycle_with_a_way_out() -> None:
    """If one member of `any(...)` is enough, a cycle through another member is not a cause."""
    snapshot = Snapshot.of("33")
    snapshot.logs = {}
    snapshot.manifest("Pod", "orders")["spec"]["initContainers"][0]["args"] = [
        "any(payments:80, bank:80)"
    ]
    text = snapshot.text("shop")
    assert text.startswith("shop is not up: there is no service bank.\n")
    assert "for bank:80 in any(...)\n" in text


def test_a_pod_with_the_old_template() -> None:
    """Somebody has corrected a StatefulSet, but it does not replace a pod that is not ready."""
    snapshot = Snapshot.of("47")
    snapshot.now += 86_400
    snapshot.manifest("StatefulSet", "db")["status"]["updateRevision"] = "db-new"
    text = snapshot.text("shop")
    assert text.startswith("shop is not up: db-0 still has the old template of its StatefulSet.\n")
    assert "# then run kubectl delete pod db-0 " in text


def kinds(snapshot: Snapshot, question: str) -> list[str]:
    return [explanation.cause.kind for explanation in snapshot.answer(question).explanations]


@pytest.mark.parametrize(("has_claim", "kind"), [(True, "storage"), (False, "scheduling")])
def test_an_old_pod_without_a_node(has_claim: bool, kind: str) -> None:
    """A new template may also fix the volumes or the scheduling.

    But a partition keeps the old template.
    """
    snapshot = Snapshot.of("01")
    if not has_claim:
        snapshot.manifest("Pod", "mysql-0")["spec"]["volumes"] = []
    mysql = snapshot.manifest("StatefulSet", "mysql")
    mysql["status"]["updateRevision"] = "mysql-new"
    assert kinds(snapshot, "shop") == ["outdated"]
    mysql["spec"]["updateStrategy"] = {"rollingUpdate": {"partition": 1}}
    assert kinds(snapshot, "shop") == [kind]


def test_an_old_pod_that_is_only_slow() -> None:
    """The StatefulSet replaces this pod as soon as it is ready."""
    snapshot = Snapshot.of("47")
    snapshot.manifest("StatefulSet", "db")["status"]["updateRevision"] = "db-new"
    assert kinds(snapshot, "shop") == ["starting"]


def test_an_old_pod_with_a_removed_wait() -> None:
    """A wait leads to its cause only as long as the template has it."""
    snapshot = Snapshot.of("71")
    before = kinds(snapshot, "zk")
    zk = snapshot.manifest("StatefulSet", "zk")
    zk["status"]["updateRevision"] = "zk-new"
    assert kinds(snapshot, "zk") == before == ["cycle"]
    del zk["spec"]["template"]["spec"]["initContainers"]
    assert kinds(snapshot, "zk") == ["outdated"]


def test_a_wait_for_localhost() -> None:
    """An init container cannot wait for a proxy in the same pod, unless that proxy is a sidecar."""
    snapshot = Snapshot.of("41")
    pod = snapshot.manifest("Pod", "cart")
    pod["spec"]["initContainers"][0]["command"] = [
        "sh",
        "-c",
        "until nc localhost 5432; do sleep 1; done",
    ]
    assert first_line(snapshot, "cart") == "cart will never be up: it waits for itself."


ALIAS = {"hostAliases": [{"ip": "10.96.250.17", "hostnames": ["api", "old"]}]}
SILENT = "api:80: 10.96.250.17:80 did not answer within 3 s [connect-timeout] {ip=10.96.250.17}"
UNKNOWN = "api:80: no such name: api (DNS server 10.0.0.2) [name-not-found]"
MISSED = "the service api exists, but web"


@pytest.mark.parametrize(
    ("spec", "line", "answer"),
    [
        (ALIAS, SILENT, f"{MISSED} maps api to 10.96.250.17 in its hostAliases"),
        ({}, SILENT, f"{MISSED} resolves api to 10.96.250.17"),
        ({"dnsPolicy": "Default"}, UNKNOWN, f"{MISSED} has dnsPolicy: Default"),
        ({"dnsPolicy": "None"}, "api:80: no [resolver-timeout]", f"{MISSED} has dnsPolicy: None"),
        ({"hostNetwork": True}, UNKNOWN, f"{MISSED} has hostNetwork without dnsPolicy"),
        (ALIAS, SILENT.replace("api", "old"), "old:80, which hostAliases maps to 10.96.250.17,"),
        # These settings are not the reason.
        ({"dnsConfig": {"searches": ["x"]}}, "api:80: no [resolver-timeout]", "the cluster's DNS"),
        ({"hostNetwork": True}, "api:80: no [refused] {ip=ADDRESS}", "api runs, but refuses"),
        (
            {"hostAliases": [{"ip": "ADDRESS", "hostnames": ["old"]}]},
            "old:80: no [refused] {ip=ADDRESS}",
            "api runs, but refuses",
        ),
    ],
)
def test_a_name_that_misses_its_service(spec: Json, line: str, answer: str) -> None:
    """If the pod's own settings lead it elsewhere, `why` does not blame the Service or the
    network."""
    address = Snapshot.of("83").manifest("Service", "api")["spec"]["clusterIP"]
    spec, line, answer = json.loads(json.dumps([spec, line, answer]).replace("ADDRESS", address))
    snapshot = waiting_for_api(line)
    snapshot.manifest("Pod", "web")["spec"].update(spec)
    assert first_line(snapshot, "web").startswith(f"web is not up: {answer}")


@pytest.mark.parametrize("has_log", [True, False])
@pytest.mark.parametrize("own_port", [80, 81])
@pytest.mark.parametrize("host", ["api", "web", "proxy"])
def test_an_alias_for_localhost(host: str, own_port: int, has_log: bool) -> None:
    """If an alias hides the Service of another workload, the alias is wrong.

    Otherwise the pod waits for itself.
    """
    snapshot = waiting_for_api(f"{host}:80: 127.0.0.1:80 refused the connection [refused]")
    spec = snapshot.manifest("Pod", "web")["spec"]
    spec["hostAliases"] = [{"ip": "127.0.0.1", "hostnames": [host]}]
    spec["containers"][0]["ports"] = [{"containerPort": own_port}]
    if not has_log:
        snapshot.logs.clear()
    answer = snapshot.text("web")
    assert ("maps api to 127.0.0.1 in its hostAliases" in answer) == (host == "api")
    assert ("remove this wait" in answer) == (host != "api")


@pytest.mark.parametrize("refused", [True, False])
def test_a_closed_port_may_open_soon(refused: bool) -> None:
    """After a fix elsewhere, an application needs a moment to listen.

    Waiting does not fix a 404.
    """
    snapshot = Snapshot.of("65")
    for event in snapshot.objects:
        if refused and event.get("reason") == "Unhealthy":
            event["message"] = "Readiness probe failed: 10.0.0.1:80: connect: connection refused"
    assert ("if you have just fixed something, ask again" in snapshot.text("web")) == refused


@pytest.mark.parametrize("is_set", [True, False])
@pytest.mark.parametrize("error", ["Read-only file system", "Permission denied"])
def test_a_read_only_root(is_set: bool, error: str) -> None:
    """The advice names `readOnlyRootFilesystem` only if both the spec and the log point to it."""
    snapshot = Snapshot.of("09")
    (container,) = snapshot.manifest("Pod", "search")["spec"]["containers"]
    container["securityContext"] = {"readOnlyRootFilesystem": is_set}
    snapshot.logs |= {key: f"mkdir: /data: {error}\n" for key in snapshot.logs if "/search" in key}
    is_named = "readOnlyRootFilesystem: true" in snapshot.text("web")
    assert is_named == (is_set and error.startswith("Read-only"))


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("exec /start.sh: no such file or directory", "CRLF"),
        ("exec /app: exec format error", "architecture"),
        ("open /app.conf: no such file or directory", ""),
        ("fork/exec /helper: no such file or directory", ""),
        ("starting\nexec /helper: no such file or directory", ""),
    ],
)
def test_a_file_that_the_kernel_cannot_run(line: str, advice: str) -> None:
    """The runtime's message gets advice. Similar messages of an application do not."""
    snapshot = Snapshot.of("09")
    snapshot.logs |= {key: f"{line}\n" for key in snapshot.logs if "/search" in key}
    answer = snapshot.text("web")
    assert "".join(word for word in ("CRLF", "architecture") if word in answer) == advice


@pytest.mark.parametrize(
    ("spec", "advice"),
    [
        (ALIAS, "correct hostAliases"),
        ({"dnsPolicy": "Default"}, "set dnsPolicy: ClusterFirst"),
        ({"dnsPolicy": "Default", "hostNetwork": True}, "set dnsPolicy: ClusterFirstWithHostNet"),
        ({"hostNetwork": True}, "set dnsPolicy: ClusterFirstWithHostNet"),
        ({"dnsPolicy": "None"}, "set dnsPolicy: ClusterFirst"),
    ],
)
def test_the_advice_for_a_lookup(spec: Json, advice: str) -> None:
    """The advice is about the setting that the pod has."""
    snapshot = waiting_for_api(UNKNOWN)
    snapshot.manifest("Pod", "web")["spec"].update(spec)
    assert f"# then {advice} in deployment/web" in snapshot.text("web")


def test_the_log_of_a_container_that_a_probe_kills() -> None:
    """The answer quotes the last line of the killed run, masked. This needs no second log."""
    snapshot = Snapshot.of("63")
    (key,) = (key for key in snapshot.logs if key.endswith("/reports --previous"))
    status = snapshot.manifest("Pod", "reports")["status"]["containerStatuses"][0]
    status["state"] = {"running": {"startedAt": ago(snapshot, 1)}}
    snapshot.logs[key] = "starting\nloading model, token=hunter2\n"
    text = snapshot.text("reports")
    assert "its log: loading model, token=***\n" in text
    assert "its log: starting" not in text
    assert sum(request.startswith("logs reports") for request in snapshot.requests) == 1


def test_a_container_that_runs_out_of_memory() -> None:
    """The answer shows the limit."""
    snapshot = Snapshot.of("09")
    pod = snapshot.manifest("Pod", "search")
    pod["spec"]["containers"][0]["resources"] = {"limits": {"memory": "24Mi"}}
    (status,) = pod["status"]["containerStatuses"]
    for state in (status["state"], status["lastState"]):
        state.get("terminated", {})["reason"] = "OOMKilled"
    assert first_line(snapshot, "web").endswith("search runs out of memory at its limit of 24Mi.")
    assert "raise the memory limit in deployment/search" in snapshot.text("web")


@pytest.mark.parametrize("error", ["dial tcp: i/o timeout", "401 Unauthorized"])
def test_the_advice_for_an_image(error: str) -> None:
    """Pull secrets cannot help if the node does not reach the registry."""
    snapshot = Snapshot.of("07")
    for event in snapshot.objects:
        if event.get("message", "").startswith("Failed to pull"):
            event["message"] = f'Failed to pull image "registry.invalid/pricing:2.7.1": {error}'
    text = snapshot.text("checkout")
    assert ("the node's access to the registry" in text) == error.startswith("dial")
    assert ("imagePullSecrets" in text) == error.startswith("401")


def test_an_old_refusal() -> None:
    """A refusal stays long after its fix. `why` shows its age, and how to retry."""
    snapshot = Snapshot.of("59")
    failure = condition(snapshot.manifest("Deployment", "orders"), "ReplicaFailure")
    message = "maximum memory usage per Container is 128Mi, but limit is 256Mi"
    failure.update(message=message, lastUpdateTime=ago(snapshot, 900))
    for event in (
        resource for resource in snapshot.objects if resource.get("reason") == "FailedCreate"
    ):
        event["lastTimestamp"] = ago(snapshot, 200)
    text = snapshot.text("shop")
    assert "cannot create a pod (last reported 3 min ago):" in text
    assert message in text
    assert "kubectl rollout restart deployment/orders retries at once" in text
    failure["type"] = "Other"
    assert snapshot.answer("shop").verdict == "starting"


@pytest.mark.parametrize(
    ("more", "answer"),
    [
        ([], "Nothing is broken: the gate of web is opening."),
        (["--", "migrate"], "Nothing is broken: the init container precheck of web has been"),
        (["api.shop:80"], "web is not up: api.shop:80 seems ready, but web keeps waiting."),
    ],
)
def test_targets_that_the_gate_has_found_ready(more: list[str], answer: str) -> None:
    """The log of a gate is newer than the status of its pod.

    A target that is ready there is not a cause.
    """
    snapshot = with_log(waiting_for_api("api:80"), "web", "2026-12-25T03:00:00Z ready: api:80: yes")
    snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]["args"] += more
    text = snapshot.text("web")
    assert text.startswith(answer)
    assert ("ask again" in text) == ("not up" in answer)


@pytest.mark.parametrize("has_probe", [True, False])
def test_the_advice_for_a_closed_port(has_probe: bool) -> None:
    """Only a pod without a readiness probe needs one."""
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    container = snapshot.manifest("Pod", "api")["spec"]["containers"][0]
    container.pop("readinessProbe", None)
    container.update({"readinessProbe": {"exec": {"command": ["true"]}}} if has_probe else {})
    assert ("give it a readiness probe" in snapshot.text("web")) != has_probe


def test_a_workload_with_a_ready_pod_is_not_starting() -> None:
    """Otherwise an answer could report that the same workload is both ready and starting."""
    snapshot = Snapshot.of("48")
    snapshot.manifest("Deployment", "orders")["status"]["replicas"] = 2
    answer = "Nothing is broken: the rollout of orders has not ended yet."
    assert first_line(snapshot, "orders") == answer
    new = copy.deepcopy(snapshot.manifest("Pod", "orders"))
    new["metadata"].update(name="orders-new", creationTimestamp=ago(snapshot, 0))
    new["status"] = {"phase": "Pending"}
    snapshot.objects.append(new)
    assert first_line(snapshot, "orders") == "Nothing is broken: a pod of orders is starting."


@pytest.mark.parametrize(
    ("seconds", "words"),
    [
        (-150, "may take 2 min more to end\n"),
        (0, "is about to end\n"),
        (150, "should have ended 2 min ago:\n"),
    ],
)
def test_a_pod_that_is_being_deleted(seconds: int, words: str) -> None:
    """The node matters only after the pod's grace period."""
    snapshot = Snapshot.of("47")
    snapshot.manifest("Pod", "db")["metadata"]["deletionTimestamp"] = ago(snapshot, seconds)
    text = snapshot.text("shop")
    assert f"is being deleted, and {words}" in text
    assert ("the kubelet of" in text) == (seconds > 0)


def gave_up(target: str, cause: str) -> Snapshot:
    """Return a stack in which the gate of `shop` gave up on a target, long after `orders` became
    ready."""
    snapshot = Snapshot.of("40")
    snapshot.now += 600
    pod, job = snapshot.manifest("Pod", "shop"), Snapshot.of("12").manifest("Job", "migrate")
    pod["spec"]["initContainers"][0]["args"] = [target]
    end = {"exitCode": 1, "finishedAt": ago(snapshot, 60), "message": f"{target}: no [{cause}]"}
    pod["status"]["initContainerStatuses"][0].update(
        state={"waiting": {"reason": "CrashLoopBackOff"}}, lastState={"terminated": end}
    )
    job["metadata"]["creationTimestamp"] = ago(snapshot, 30)
    job["status"] = {"succeeded": 1, "conditions": [{"type": "Complete", "status": "True"}]}
    snapshot.objects.append(job)
    return snapshot


@pytest.mark.parametrize(
    ("target", "cause", "kind"),
    [
        ("kube://job/migrate", "failed", "back-off"),
        ("kube://job/migrate", "missing-object", "back-off"),
        ("kube://job/migrate#condition=Complete", "not-ready", "back-off"),
        ("kube://deployment/orders", "not-ready", "back-off"),
        ("kube://service/orders", "too-few", "back-off"),
        ("kube://service/orders#min=2", "too-few", "dependency"),
        ("kube://deployment/orders#condition=Other", "not-ready", "dependency"),
        ("kube://job/migrate", "forbidden", "permission"),
        ("kube://job/migrate", "connect-timeout", "dependency"),
    ],
)
def test_objects_outrank_an_old_line(target: str, cause: str, kind: str) -> None:
    """If an object is ready now, only the back-off remains.

    But objects cannot disprove every line.
    """
    assert [
        explanation.cause.kind for explanation in gave_up(target, cause).answer("shop").explanations
    ] == [kind]


def with_gate_line(stack: str, line: str) -> Snapshot:
    """Return a stack in which the gate of `shop` has written this line about its only target."""
    snapshot = Snapshot.of(stack)
    pod = snapshot.manifest("Pod", "shop")
    pod["spec"]["initContainers"][0]["args"] = [line.partition(": ")[0]]
    pod["status"]["initContainerStatuses"][0].update(
        state={"running": {"startedAt": ago(snapshot, 20)}}, lastState={}, restartCount=0
    )
    (key,) = (key for key in snapshot.logs if re.fullmatch(r"shop/shop-.*/precheck", key))
    snapshot.logs[key] = f"2026-12-25T03:00:00Z waiting: {line}\n"
    return snapshot


@pytest.mark.parametrize(
    ("stack", "count"), [("12", 2), ("84", 1), ("67", 1)], ids=["failed", "running", "complete"]
)
def test_a_missing_permission_in_each_state_of_a_job(stack: str, count: int) -> None:
    """A gate that may not read a Job would wait even if the Job were complete, so this is a cause
    of its own."""
    snapshot = with_gate_line(stack, "kube://job/migrate: 403 Forbidden [forbidden]")
    kinds = [explanation.cause.kind for explanation in snapshot.answer("shop").explanations]
    assert (kinds.count(Trouble.PERMISSION), len(kinds)) == (1, count)


@pytest.mark.parametrize("cause", ["auth-refused", "tls-untrusted", "connect-timeout", "local"])
def test_a_gate_that_cannot_use_the_api_server(cause: str) -> None:
    """A running Job does not hide that the gate cannot read it, and is not blamed for this."""
    snapshot = with_gate_line("84", f"kube://job/migrate: no [{cause}]")
    answer = "shop is not up: it cannot read job/migrate from the API server."
    assert first_line(snapshot, "shop") == answer


@pytest.mark.parametrize(
    ("cause", "count"),
    [("local", 2), ("mesh", 2), ("refused", 1), ("auth-refused", 1), ("forbidden", 1)],
)
def test_an_obstacle_besides_a_broken_server(cause: str, count: int) -> None:
    """A problem in the gate's pod is a second cause.

    The answer of a server that is not ready is not.
    """
    snapshot = waiting_for_api(f"api:80: no [{cause}]")
    snapshot.objects.remove(snapshot.manifest("Pod", "api"))
    snapshot.manifest("Deployment", "api")["spec"]["replicas"] = 0
    assert len(snapshot.answer("web").explanations) == count


def test_many_gates_do_not_displace_a_quote() -> None:
    """If many gates wait for a slow workload, `why` reads the log of this workload, but none of
    theirs."""
    snapshot = Snapshot.of("84")
    snapshot.answer()
    needed = {request for request in snapshot.requests if re.match("logs (?!shop)", request)}
    many(snapshot, "shop", 20)
    snapshot.requests.clear()
    snapshot.answer()
    assert needed
    assert {request for request in snapshot.requests if request.startswith("logs")} == needed


def test_a_service_that_is_younger_than_the_line() -> None:
    """The pods have long been ready, but their Service came only after the gate had given up."""
    snapshot = gave_up("orders:80", "name-not-found")
    snapshot.manifest("Service", "orders")["metadata"]["creationTimestamp"] = ago(snapshot, 30)
    assert [explanation.cause.kind for explanation in snapshot.answer("shop").explanations] == [
        "back-off"
    ]


@pytest.mark.parametrize("namespace", ["data", "shop"])
def test_an_alias_for_a_missing_service(namespace: str) -> None:
    """The mistake is in the ExternalName Service, and not in the workload that waits for it."""
    snapshot = Snapshot.of("85")
    snapshot.manifest("Service", "db")["spec"]["externalName"] = host = (
        f"gone.{namespace}.svc.cluster.local"
    )
    text = snapshot.text("shop")
    assert f"db is another name for {host}, which does not exist." in text
    assert "get services -A    # then create it, or correct externalName in service/db\n" in text


@pytest.mark.parametrize(
    ("replicas", "newest", "verdict"), [(1, "", "starting"), (2, "", "broken"), (1, "a1", "broken")]
)
def test_a_rollout_that_has_fixed_a_crash(replicas: int, newest: str, verdict: str) -> None:
    """A pod with an old template does not count if enough pods with the newest one are ready."""
    snapshot = Snapshot.of("48")
    deployment, old = (
        snapshot.manifest("Deployment", "orders"),
        copy.deepcopy(snapshot.manifest("Pod", "orders")),
    )
    deployment["spec"]["replicas"], deployment["status"]["replicas"] = replicas, 2
    old["metadata"].update(name="orders-a1-x", creationTimestamp=ago(snapshot, 86_400))
    old["metadata"]["labels"]["pod-template-hash"] = "a1"
    old["metadata"]["ownerReferences"][0]["name"] = "orders-a1"
    old["status"]["containerStatuses"][0].update(ready=False, state={"terminated": {"exitCode": 1}})
    snapshot.objects.append(old)
    if newest:
        condition(deployment, "Progressing")["message"] = (
            f'ReplicaSet "orders-{newest}" is progressing.'
        )
    assert snapshot.answer("orders").verdict == verdict


@pytest.mark.parametrize(("age", "verdict"), [(5, "starting"), (60, "broken")])
def test_a_mount_error_of_a_new_pod(age: int, verdict: str) -> None:
    """The kubelet's first attempt to mount a volume may fail although nothing is broken."""
    snapshot = Snapshot.of("86")
    for pod in (resource for resource in snapshot.objects if resource["kind"] == "Pod"):
        pod["metadata"]["creationTimestamp"] = ago(snapshot, age)
    assert snapshot.answer().verdict == verdict


def test_the_time_in_the_gate_does_not_count_as_stuck() -> None:
    """After a long wait, the gate opens, and the kubelet needs a moment to start the
    application."""
    snapshot = Snapshot.of("83")
    snapshot.now += 3600
    (gate,) = snapshot.manifest("Pod", "web")["status"]["initContainerStatuses"]
    gate["state"] = {"terminated": {"exitCode": 0, "finishedAt": ago(snapshot, 3)}}
    assert "has been waiting for its next container to start for 3 s" in snapshot.text("web")


def test_the_time_without_a_node_does_not_count_as_stuck() -> None:
    """After a long wait, the pod gets a node, and the kubelet needs a moment to start it."""
    snapshot = Snapshot.of("83")
    snapshot.now += 3600
    web = snapshot.manifest("Pod", "web")
    condition(web, "PodScheduled")["lastTransitionTime"] = ago(snapshot, 3)
    (gate,) = web["status"]["initContainerStatuses"]
    gate["state"] = {"waiting": {"reason": "PodInitializing"}}
    assert "has been getting its image and its volumes for 3 s" in snapshot.text("web")
    snapshot.now -= 3
    assert "its volumes for less than 1 s" in snapshot.text("web")


def test_a_running_migration_explains_a_missing_table() -> None:
    """A gate may wait for a job and for the table that it creates. Then nothing is broken."""
    snapshot = Snapshot.of("84")
    target = "postgresql://app@db.example.org.:5432/shop#name=db#table=orders"
    snapshot.manifest("Pod", "shop")["spec"]["initContainers"][0]["args"].append(target)
    (key,) = (key for key in snapshot.logs if key.endswith("/precheck"))
    line = "db: db.example.org.:5432 has no table orders in this database [missing-object]"
    snapshot.logs[key] = f"2026-12-25T19:04:22Z waiting: {line}\n"
    assert first_line(snapshot, "shop").startswith("Nothing is broken: the job migrate")


def with_twin(stack: str, name: str) -> Snapshot:
    """Return a stack in which the Deployment `twin` is a copy of another one, with its pods, events
    and logs."""
    snapshot = Snapshot.of(stack)
    for resource in list(snapshot.objects):
        if resource["kind"] != "Service" and resource["metadata"]["name"].startswith(name):
            words = re.sub(
                rf'"{name}(?="|-[\db-df-hj-np-tv-z]{{8}})', '"twin', json.dumps(resource)
            )
            snapshot.objects.append(json.loads(words.replace('"uid": "', '"uid": "twin')))
    snapshot.logs |= {key.replace(name, "twin"): log for key, log in snapshot.logs.items()}
    return snapshot


@pytest.mark.parametrize(
    ("stack", "name"),
    [
        ("09", "search"),
        ("57", "search"),
        ("58", "ranker"),
        ("62", "orders"),
        ("79", "wiki"),
        ("88", "orders"),
        ("92", "cart"),
    ],
)
def test_the_same_failure_is_one_reason(stack: str, name: str) -> None:
    """Two workloads that fail for the same thing have one cause, which names both."""
    (cause,) = with_twin(stack, name).document()["causes"]
    assert cause["text"].endswith(f", and the same goes for {max(name, 'twin')}")
    assert set(cause["objects"]) == {f"deployment/{name}", "deployment/twin"}


@pytest.mark.parametrize(("stack", "name"), [("04", "api"), ("07", "pricing"), ("18", "cart")])
def test_the_advice_names_each_workload_to_correct(stack: str, name: str) -> None:
    """If two workloads have the same wrong name, it is not enough to correct one of them."""
    (cause,) = with_twin(stack, name).document()["causes"]
    assert cause["advice"].endswith(f" in deployment/{name} and deployment/twin")


@pytest.mark.parametrize(
    ("first", "second", "reasons"),
    [
        ("03:00:01.5 FATAL: no config", "03:00:07.25 FATAL: no config", 1),
        ("FATAL: no config", "FATAL: no disk", 2),
        ("starting", "starting", 2),
    ],
)
def test_crashes_are_the_same_only_with_the_same_error(
    first: str, second: str, reasons: int
) -> None:
    """The same image and the same exit status do not prove that two crashes have the same cause."""
    snapshot = with_twin("09", "search")
    for key in snapshot.logs:
        if "/search" in key or "/twin" in key:
            snapshot.logs[key] = second if "/twin" in key else first
    assert len(snapshot.answer().explanations) == reasons


def with_loop(snapshot: Snapshot, pod: str, script: str, log: str) -> Snapshot:
    """Replace the gate of a pod with a script that has written this log."""
    manifest = snapshot.manifest("Pod", pod)
    manifest["spec"]["initContainers"][0].update(
        image="busybox", command=["sh", "-c", script], args=[]
    )
    snapshot.logs[f"shop/{manifest['metadata']['name']}/precheck"] = log
    return snapshot


@pytest.mark.parametrize(
    ("numbers", "is_published"), [("0 1 2", False), ("0 1 2", True), ("$PEERS", True)]
)
def test_a_loop_over_the_peers(numbers: str, is_published: bool) -> None:
    """The loop or its log shows the pod that OrderedReady never creates."""
    script = f"for i in {numbers}; do until nslookup zk-$i.zk.shop.svc; do sleep 4; done; done"
    log = f"** server can't find zk-{int(is_published)}.zk.shop.svc: NXDOMAIN\n"
    snapshot = with_loop(Snapshot.of("71"), "zk-0", script, log)
    snapshot.manifest("Service", "zk")["spec"]["publishNotReadyAddresses"] = is_published
    text = snapshot.text("zk")
    assert "podManagementPolicy: Parallel" in text
    assert ("publishNotReadyAddresses" in text) != is_published
    assert " zk.shop.svc" not in text


def test_a_wait_for_a_proxy_that_is_not_a_sidecar() -> None:
    """The pod needs its proxy, so the remedy keeps the wait."""
    snapshot = with_loop(Snapshot.of("83"), "web", "until nc 127.0.0.1 5432; do :; done", "")
    proxy = {"name": "proxy", "ports": [{"containerPort": 5432}]}
    snapshot.manifest("Pod", "web")["spec"]["containers"].append(proxy)
    text = snapshot.text("web")
    assert text.startswith("web will never be up: ")
    assert "port 5432 of the container proxy, which starts only after it" in text
    assert "then make proxy a native sidecar" in text


@pytest.mark.parametrize(
    ("host", "is_current", "answer"),
    [
        ("ADDRESS", True, "api runs, but refuses connections to its port 80."),
        ("ADDRESS", False, "api:80 seems ready, but web keeps waiting."),
        ("10.1.2.3", True, "api:80 seems ready, but web keeps waiting."),
    ],
)
def test_a_loop_that_a_ready_pod_refuses(host: str, is_current: bool, answer: str) -> None:
    """A refusal counts only if it comes from this Service, and is newer than the pod's
    readiness."""
    snapshot = waiting_for_api("api:80")
    host = host.replace("ADDRESS", snapshot.manifest("Service", "api")["spec"]["clusterIP"])
    log = f"nc: can't connect to remote host ({host}): Connection refused\nwaiting for api\n"
    with_loop(snapshot, "web", "until nc api 80; do echo waiting for api; done", log)
    probe = {"exec": {"command": ["true"]}}
    snapshot.manifest("Pod", "api")["spec"]["containers"][0]["readinessProbe"] = probe
    if not is_current:
        snapshot.logs |= {f"{key} --since-time": "" for key in snapshot.logs}
    assert first_line(snapshot, "web") == f"web is not up: {answer}"


@pytest.mark.parametrize(("word", "is_host"), [("$API_HOST", True), ("apis", False)])
def test_a_loop_that_prints_its_host(word: str, is_host: bool) -> None:
    """`why` takes no waits from ConfigMaps, but the log may show a variable's value.

    Other words are only prose.
    """
    script = f"until nc $API_HOST 80; do echo waiting for {word}; done"
    snapshot = with_loop(waiting_for_api("api:80"), "web", script, "waiting for apis\n")
    assert ("there is no service apis, but there is api" in snapshot.text("web")) == is_host


@pytest.mark.parametrize(
    ("stack", "advice"),
    [
        ("71", "podManagementPolicy: Parallel in statefulset/zk (create it again)"),
        ("73", "serviceName: mysql in statefulset/mysql (create it and its pods again)"),
    ],
)
def test_immutable_fields_of_a_statefulset(stack: str, advice: str) -> None:
    """Kubernetes rejects an update of these fields, so the advice includes creating the object
    again."""
    snapshot = Snapshot.of(stack)
    snapshot.objects = [
        resource
        for resource in snapshot.objects
        if resource["metadata"].get("name") != "mysql-headless"
    ]
    assert f"# then set {advice}" in snapshot.text()


@pytest.mark.parametrize("kind", ["Job", "Pod"])
def test_immutable_workloads(kind: str) -> None:
    """Nobody can update the wait in a Job or in a single pod."""
    snapshot = Snapshot.of("74")
    workload, pod = (
        snapshot.manifest("Deployment", "consumer"),
        snapshot.manifest("Pod", "consumer"),
    )
    if kind == "Job":
        workload |= {"kind": kind, "apiVersion": "batch/v1", "status": {"active": 1}}
        pod["metadata"]["ownerReferences"][0] |= {
            "apiVersion": "batch/v1",
            "kind": kind,
            "name": "consumer",
        }
    else:
        snapshot.objects.remove(workload)
        pod["metadata"] |= {"name": "consumer", "ownerReferences": []}
    advice = f"then correct the name in {kind.lower()}/consumer (create it again)\n"
    assert advice in snapshot.text("consumer")


def test_a_pod_with_an_old_subdomain() -> None:
    """A StatefulSet with a new serviceName adopts the old pods, which keep their names."""
    snapshot = Snapshot.of("73")
    snapshot.manifest("StatefulSet", "mysql")["spec"]["serviceName"] = "mysql"
    text = snapshot.text("shop")
    assert "mysql-0 still has the subdomain mysql-headless, although" in text
    assert "# then run kubectl delete pod mysql-0 " in text


def test_last_words_with_only_a_cluster_ip() -> None:
    """BusyBox's nc logs neither the name nor the port of the Service that refuses it."""
    snapshot = Snapshot.of("81")
    address = snapshot.manifest("Service", "rabbitmq")["spec"]["clusterIP"]
    log = (
        f"nc: can't connect to remote host ({address}): Connection refused\n"
        "fatal: could not start\n"
    )
    snapshot.logs = dict.fromkeys(snapshot.logs, log)
    text = snapshot.text("worker")
    assert text.startswith("worker is not up: the image registry.invalid/rabbitmq:4.0 cannot")
    assert "because it cannot reach rabbitmq:5672:\n" in text


def test_a_daemonset_that_fits_no_node() -> None:
    """Such a DaemonSet is a cause if the question names it.

    In a whole namespace, it may be unused.
    """
    snapshot = Snapshot.of("86")
    agent = snapshot.manifest("DaemonSet", "log-agent")
    agent["spec"]["template"]["spec"]["nodeSelector"] = {"pool": "gpu"}
    agent["status"] = {"desiredNumberScheduled": 0, "observedGeneration": 1}
    snapshot.objects = [agent]
    text = snapshot.text("log-agent")
    assert text.startswith("log-agent is not up: no node fits log-agent.\n")
    assert "get daemonset/log-agent -o yaml    # then compare its nodeSelector" in text
    assert snapshot.answer().verdict == "up"


@pytest.mark.parametrize(
    ("updated", "reason"), [(0, "api is paused"), (1, "http://api:80/v2 does not exist")]
)
def test_a_wrong_answer_from_an_old_pod(updated: int, reason: str) -> None:
    """A paused rollout explains a 404, but only if it has pods left to replace."""
    snapshot = waiting_for_api("http://api:80/v2: GET /v2 returned 404 Not Found [missing-object]")
    api = snapshot.manifest("Deployment", "api")
    api["spec"]["paused"] = True
    api["status"]["updatedReplicas"] = updated
    assert first_line(snapshot, "web") == f"web is not up: {reason}."
    assert "GET /v2 returned 404" in snapshot.text("web")
    assert len(snapshot.answer().explanations) == 1


@pytest.mark.parametrize(
    ("log", "updated", "is_followed"),
    [
        ("wget: server returned error: HTTP/1.1 404 Not Found", 0, True),
        ("", 0, True),
        ("wget: server returned error: HTTP/1.1 404 Not Found", 1, False),
        ("wget: download timed out", 0, False),
    ],
)
def test_a_loop_that_an_old_pod_answers(log: str, updated: int, is_followed: bool) -> None:
    """An unfinished rollout also explains a loop with an HTTP client, unless its connection
    fails."""
    script = "until wget -q http://api:80/v2; do sleep 3; done"
    snapshot = with_loop(waiting_for_api("api:80"), "web", script, log)
    probe = {"exec": {"command": ["true"]}}
    snapshot.manifest("Pod", "api")["spec"]["containers"][0]["readinessProbe"] = probe
    api = snapshot.manifest("Deployment", "api")
    api["spec"]["paused"] = True
    api["status"]["updatedReplicas"] = updated
    reason = "api is paused" if is_followed else "api:80 seems ready, but web keeps waiting"
    assert first_line(snapshot, "web") == f"web is not up: {reason}."
    assert log in snapshot.text("web")


def test_a_node_selector_and_a_taint() -> None:
    """The tainted node may have the label, so the answer does not blame only the selector."""
    snapshot = Snapshot.of("58")
    assert "--show-labels    # then correct nodeSelector in " in snapshot.text()
    condition(snapshot.manifest("Pod", "ranker"), "PodScheduled")["message"] = (
        "0/2 nodes are available: 1 node(s) didn't match Pod's node affinity/selector, "
        "1 node(s) had untolerated taint(s)."
    )
    assert "then correct nodeSelector or tolerations in deployment/ranker" in snapshot.text()


@pytest.mark.parametrize(
    "other",
    [
        "were unschedulable",
        "didn't have free ports for the requested pod ports",
        "didn't match pod anti-affinity rules",
        "didn't match pod topology spread constraints",
    ],
)
def test_a_node_selector_and_another_reason(other: str) -> None:
    """A cordoned node may have the label. A node that fails a later check has it."""
    snapshot = Snapshot.of("58")
    condition(snapshot.manifest("Pod", "ranker"), "PodScheduled")["message"] = (
        "0/2 nodes are available: 1 node(s) didn't match Pod's node affinity/selector, "
        f"1 node(s) {other}."
    )
    reason = " rules out every suitable node." if "anti-" in other else ": no node fits ranker."
    assert first_line(snapshot).endswith(reason)
    assert other in snapshot.text()
    assert "# then correct nodeSelector" not in snapshot.text()


def test_anti_affinity() -> None:
    """If each node already has a pod that this one avoids, the advice lists the ways out."""
    snapshot = Snapshot.of("58")
    for pod in (
        resource
        for resource in snapshot.objects
        if resource["kind"] == "Pod" and "nodeName" not in resource["spec"]
    ):
        condition(pod, "PodScheduled")["message"] = (
            "0/2 nodes are available: 2 node(s) didn't match pod anti-affinity rules."
        )
    assert first_line(snapshot).endswith(" rules out every node.")
    assert "get pods -o wide    # then add a node, or make podAntiAffinity " in snapshot.text()


@pytest.mark.parametrize(
    ("least", "reason"),
    [(3, "api has only 1 replica, but web needs 3"), (1, "dns://api is not ready")],
)
def test_fewer_replicas_than_a_gate_needs(least: int, reason: str) -> None:
    """If every pod is ready and addresses are still missing, the answer compares the replicas with
    `#min=`."""
    snapshot = waiting_for_api("dns://api: api has too few addresses [too-few]")
    snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]["args"] = [
        f"dns://api#min={least}"
    ]
    snapshot.manifest("Service", "api")["spec"]["clusterIP"] = "None"
    assert first_line(snapshot, "web") == f"web is not up: {reason}."
    assert ("add replicas to deployment/api" in snapshot.text("web")) == (least > 1)


def test_a_rollout_without_a_spare_node() -> None:
    """If the old pods fill all nodes, one of them has to go first."""
    snapshot = Snapshot.of("83")
    new = copy.deepcopy(snapshot.manifest("Pod", "api"))
    new["metadata"] |= {"name": "api-new", "uid": "new"}
    new["metadata"]["labels"]["pod-template-hash"] = "new"
    new["metadata"]["ownerReferences"][0]["name"] = "api-new"
    new["metadata"]["creationTimestamp"] = ago(snapshot, 20)
    del new["spec"]["nodeName"]
    message = "0/1 nodes are available: 1 node(s) didn't match pod anti-affinity rules."
    scheduled = {"type": "PodScheduled", "status": "False", "message": message}
    new["status"] = {"phase": "Pending", "conditions": [scheduled]}
    snapshot.objects.append(new)
    snapshot.manifest("Deployment", "api")["status"]["replicas"] = 2
    assert "then raise maxUnavailable in deployment/api" in snapshot.text("api")


def test_the_anti_affinity_of_old_pods() -> None:
    """A StatefulSet does not replace the pods whose old rule keeps its new pod out."""
    snapshot = Snapshot.of("72")
    old, new = snapshot.manifest("Pod", "etcd-0"), snapshot.manifest("Pod", "etcd-1")
    del new["spec"]["nodeName"]
    scheduled = condition(new, "PodScheduled")
    scheduled["message"] = "1 node(s) didn't match pod anti-affinity rules."
    assert "preferred in statefulset/etcd and delete its old pods" in snapshot.text("etcd-1")
    scheduled["message"] = "1 node(s) didn't satisfy existing pods anti-affinity rules."
    assert "no node fits etcd" in snapshot.text("etcd-1")
    rule = {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "zone"}]}
    old["spec"]["affinity"] = {"podAntiAffinity": rule}
    assert "the old pods of etcd still require anti-affinity" in snapshot.text("etcd-1")
    assert "then delete etcd-0, because" in snapshot.text("etcd-1")


@pytest.mark.parametrize(
    ("value", "where"),
    [
        ("redis:6379", "in deployment/cart"),
        (
            "other",
            (
                "where deployment/cart gets this name, probably in configmap/settings; variables "
                "keep their old values until the pods restart: kubectl rollout restart "
                "deployment/cart"
            ),
        ),
    ],
)
def test_a_host_from_a_configmap(value: str, where: str) -> None:
    """If the template does not contain a wrong host, the advice names the sources of its
    variables."""
    snapshot = Snapshot.of("66")
    gate = snapshot.manifest("Deployment", "cart")["spec"]["template"]["spec"]["initContainers"][0]
    gate |= {"args": [value], "envFrom": [{"configMapRef": {"name": "settings"}}]}
    assert f" name {where}\n" in snapshot.text("cart")


def test_a_wrong_name_with_a_dot() -> None:
    """The template contains the name, so a Secret with other variables does not get the blame."""
    snapshot = waiting_for_api("kube://deployment/api.v2: there is none [missing-object]")
    template = snapshot.manifest("Deployment", "web")["spec"]["template"]
    for pod in (template, snapshot.manifest("Pod", "web")):
        pod["spec"]["containers"][0]["envFrom"] = [{"secretRef": {"name": "stripe"}}]
        pod["spec"]["initContainers"][0]["args"] = ["kube://deployment/api.v2"]
    assert " in deployment/web\n" in snapshot.text("web")


def test_a_service_in_a_namespace_without_objects() -> None:
    """The advice names the namespace that has the Service."""
    text = waiting_for_api("api.old.svc:80: no such name [name-not-found]").text("web")
    assert "service api in namespace old.\n" in text
    assert "# then create it, or write api.shop.svc in " in text


def test_nothing_listens_on_a_named_port() -> None:
    """The answer shows the number of a named port."""
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    snapshot.manifest("Service", "api")["spec"]["ports"][0]["targetPort"] = "main"
    ports = [{"name": "main", "containerPort": 8080}]
    snapshot.manifest("Pod", "api")["spec"]["containers"][0]["ports"] = ports
    assert first_line(snapshot, "web").endswith("refuses connections to its port 8080.")


def crashing_with(line: str, service: str = "rabbitmq") -> Snapshot:
    """Return a stack in which `worker` crashes with this line, and a Service with this name is
    down."""
    snapshot = Snapshot.of("81")
    manifest = snapshot.manifest("Service", "rabbitmq")
    manifest["metadata"]["name"] = service
    snapshot.logs = dict.fromkeys(
        snapshot.logs, line.replace("ADDRESS", manifest["spec"]["clusterIP"])
    )
    return snapshot


@pytest.mark.parametrize(
    ("line", "service"),
    [
        ("httpd: bad address 'tcp://10.1.2.3:5000'", "other"),
        ("getaddrinfo ENOTFOUND http://10.1.2.3", "other"),
        ("getaddrinfo ENOTFOUND undefined", "other"),
        ("nc: bad address 'fd00::1'", "other"),
        ("nc: bad address '5432'", "other"),
        ("nc: bad address 'app:1234@10.1.2.3'", "other"),
        ('could not translate host name "ter2@10.1.2.3" to address', "other"),
        ("error: can't find config", "other"),
        ("error: can't resolve host name", "other"),
        ("the server host is unreachable", "other"),
        ("dns lookup failed: no such host", "other"),
        ("java.net.UnknownHostException: failed to resolve it", "other"),
        ("cannot connect to redis://10.1.2.3:6379", "redis"),
        ("cannot connect to jdbc:mysql://10.1.2.3", "mysql"),
        ("cannot connect to amqp://orders:x@10.1.2.3", "orders"),
        ("cannot connect to orders@10.1.2.3", "orders"),
        ("cannot connect to http://example.com/orders", "orders"),
        ("cannot connect to 10.1.2.3:5432/orders", "orders"),
        ("cannot connect to /run/redis/socket", "redis"),
        ('connection failed for user "postgres"', "postgres"),
        ("failed to connect to `user=orders database=orders`", "orders"),
        ("could not connect to server: Connection refused", "server"),
        ("nc: can't connect to remote host (10.1.2.3)", "host"),
        ("main.go:42: connection refused", "go"),
    ],
)
def test_words_that_are_not_hosts(line: str, service: str) -> None:
    """Schemes, users, paths and prose name neither a missing Service nor one that is down."""
    answer = "worker is not up: it keeps crashing with exit status 1."
    assert first_line(crashing_with(line, service), "worker") == answer


@pytest.mark.parametrize(
    "line",
    [
        "nc: bad address 'db'",
        "wget: bad address 'db:80'",
        "nslookup: can't resolve 'db'",
        "** server can't find db.shop.svc.cluster.local.: NXDOMAIN",
        "dial tcp: lookup db on 10.96.0.10:53: no such host",
        'could not translate host name "db" to address',
        "Unknown MySQL server host 'db' (-2)",
        "Error: getaddrinfo ENOTFOUND db db:5432",
        "java.net.UnknownHostException: db",
        "java.net.UnknownHostException: db: Name or service not known",
    ],
)
def test_hosts_that_do_not_exist(line: str) -> None:
    """Each of these clients reports a name that does not resolve."""
    assert first_line(crashing_with(line), "worker") == "worker is not up: there is no service db."


@pytest.mark.parametrize(
    ("line", "service"),
    [
        ("cannot connect to amqp://app:x@mq:5672/orders", "mq"),
        ("cannot connect to amqp://other:5672/a,amqp://mq:5672/a", "mq"),
        ("Connection refused: /ADDRESS:5672", "mq"),
        ("waiting for service/mq", "mq"),
        ("could not connect to server:5672", "server"),
        ("waiting for user to start", "user"),
    ],
)
def test_hosts_among_other_words(line: str, service: str) -> None:
    """The search still finds the host next to a scheme, a user or a path."""
    assert f"because it cannot reach {service}" in crashing_with(line, service).text("worker")


def test_a_missing_key_in_any_words() -> None:
    """The target and the cause decide, because another version of the gate may use other words."""
    snapshot = waiting_for_api("kube://secret/db#key=url: other words [missing-object]")
    assert "secret/db is missing, or has no key url" in first_line(snapshot, "web")


def test_a_missing_kind_in_any_words(monkeypatch: pytest.MonkeyPatch) -> None:
    """The cluster shows whether it lacks the object or its whole kind."""
    snapshot = waiting_for_api("kube://widget.example.com/a: other words [missing-object]")
    assert "there is no widget.example.com a" in first_line(snapshot, "web")
    run, refusal = snapshot.run, Reply(error="error: the server doesn't have a resource type")
    monkeypatch.setattr(
        snapshot, "run", lambda words: refusal if "widget.example.com" in words else run(words)
    )
    assert "does not have the kind widget.example.com" in first_line(snapshot, "web")
    assert snapshot.document("web")["causes"][0]["objects"] == []


def test_a_loop_that_prints_a_url() -> None:
    """If the variable contains a URL, its scheme is not the host."""
    script = "until wget $API_HOST; do echo waiting for $API_HOST; done"
    snapshot = with_loop(waiting_for_api("api:80"), "web", script, "waiting for http://api\n")
    assert "no service" not in snapshot.text("web")


@pytest.mark.parametrize(("has_links", "is_set"), [(True, False), (False, False), (True, True)])
def test_a_service_link_in_last_words(has_links: bool, is_set: bool) -> None:
    """Kubernetes sets `NAME_PORT` to a URL, but many applications expect a number there."""
    snapshot = crashing_with("ValueError: invalid port 'tcp://ADDRESS:5672'", "my-queue")
    spec = snapshot.manifest("Pod", "worker")["spec"]
    spec["enableServiceLinks"] = has_links
    spec["containers"][0]["env"] = [{"name": "MY_QUEUE_PORT", "value": "1"}] * is_set
    advice = "Kubernetes sets MY_QUEUE_PORT to this tcp:// address"
    assert (advice in snapshot.text("worker")) == (has_links and not is_set)


def test_the_log_behind_a_failing_probe() -> None:
    """A 404 looks like a wrong path, but the log may show another reason."""
    snapshot = Snapshot.of("65")
    (key,) = (key for key in snapshot.logs if key.endswith("/api"))
    snapshot.logs[key] = "recovering\n" + "write error: No space left on device, token=abc\n" * 21
    (cause,) = snapshot.document("web")["causes"]
    assert cause["steps"][-1]["quotes"] == [
        "Readiness probe failed: HTTP probe failed with statuscode: 404",
        "its log: write error: No space left on device, token=***",
    ]


@pytest.mark.parametrize("has_probe", [False, True])
def test_a_young_pod_that_refuses(has_probe: bool) -> None:
    """The server may listen only on 127.0.0.1, so the answer does not suggest waiting."""
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    pod = snapshot.manifest("Pod", "api")
    condition(pod, "Ready")["lastTransitionTime"] = ago(snapshot, 90)
    pod["spec"]["containers"][0].pop("readinessProbe", None)
    if has_probe:
        pod["spec"]["containers"][0]["readinessProbe"] = {"exec": {"command": ["true"]}}
    assert first_line(snapshot, "web").endswith("port 80.")
    advice = "# check that it listens on its port 80, and on 0.0.0.0 rather than 127.0.0.1;"
    assert advice in snapshot.text("web")
    assert ("if it is only slow" in snapshot.text("web")) != has_probe


@pytest.mark.parametrize("ports", [[], [{"containerPort": 80}]])
def test_a_refused_port_that_only_the_service_names(ports: list[dict[str, int]]) -> None:
    """If the pod declares no port, the mistake may be in the Service."""
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    pod = snapshot.manifest("Pod", "api")
    condition(pod, "Ready")["lastTransitionTime"] = ago(snapshot, 90)
    pod["spec"]["containers"][0].pop("readinessProbe", None)
    pod["spec"]["containers"][0]["ports"] = ports
    assert ("correct the targetPort of its Service" in snapshot.text("web")) == (not ports)


@pytest.mark.parametrize(
    ("stack", "question", "reason"),
    [
        ("93", "db", "it runs, but refuses connections to its port 5432"),
        ("93", "service/db", "it runs, but refuses connections to its port 5432"),
        ("93", "db-6cbfcb444c-hgk2h", "db runs, but refuses connections to its port 5432"),
        ("64", "orders", "the service orders has the targetPort 8080"),
        ("64", "service/orders", "the service orders has the targetPort 8080"),
        ("15", "orders", "the selector app=order of the service"),
    ],
)
def test_a_question_about_a_ready_culprit(stack: str, question: str, reason: str) -> None:
    """If the answer for a waiter blames a workload or its Service, the answer for this workload
    agrees."""
    snapshot = Snapshot.of(stack)
    name = question.rpartition("/")[2]
    answer = f"{name} is ready, but others cannot use it: {reason}"
    assert first_line(snapshot, question).startswith(answer)
    assert snapshot.answer(question).verdict == "broken"


def test_a_ready_workload_without_its_service() -> None:
    """Others wait for a Service with the name of the workload, but nobody has created it."""
    snapshot = Snapshot.of("64")
    snapshot.objects.remove(snapshot.manifest("Service", "orders"))
    snapshot.logs = {}
    assert "cannot use it: there is no service orders, only" in first_line(snapshot, "orders")


@pytest.mark.parametrize("has_other_port", [False, True])
def test_a_broken_service_that_nobody_waits_for(has_other_port: bool) -> None:
    """The Service alone shows that nobody can reach a workload, unless another port leads to it."""
    snapshot = Snapshot.of("48")
    ports = snapshot.manifest("Service", "orders")["spec"]["ports"]
    ports[has_other_port:] = [{"port": 81, "targetPort": "wrong"}]
    reason = "is ready, but others cannot use it: the service orders has the targetPort wrong"
    assert first_line(snapshot, "orders").startswith(
        f"orders {'is up.' if has_other_port else reason}"
    )


def test_a_waiter_with_the_wrong_port() -> None:
    """A workload is up if the mistake is in the workload that waits for it."""
    snapshot = waiting_for_api("api:81: refused the connection [refused]")
    assert first_line(snapshot, "api") == "api is up."


def test_a_job_that_was_deleted_after_its_success() -> None:
    """The events of a job outlive it. They tell the reader whether a migration has run already."""
    snapshot = Snapshot.of("69")
    snapshot.objects.append(
        {
            "kind": "Event",
            "metadata": {"name": "done", "namespace": "shop"},
            "involvedObject": {"kind": "Job", "name": "other"},
            "reason": "Completed",
            "lastTimestamp": ago(snapshot, 400),
        }
    )
    newer = snapshot.manifest("Job", "migrate-v42")
    snapshot.objects.remove(newer)
    assert first_line(snapshot, "shop") == "shop is not up: there is no job migrate-v41."
    snapshot.objects[-1]["involvedObject"]["name"] = "migrate-v41"
    text = snapshot.text("shop")
    assert "the job migrate-v41 succeeded 6 min ago, but no longer exists." in text
    assert "without ttlSecondsAfterFinished" in text
    # Nobody should run the migration of an old release again.
    snapshot.objects.append(newer)
    assert "but there is migrate-v42" in first_line(snapshot, "shop")


def test_a_binding_may_name_the_wrong_account() -> None:
    """A second role would work, but it would leave the mistake in the first binding."""
    command, _, advice = Snapshot.of("67").text().partition("Next: ")[2].partition("# ")
    assert command.startswith("kubectl get rolebindings -o wide")
    assert advice.startswith("correct a binding that names the wrong account, or else apply")
    assert " kubectl precheck rbac --namespace " in advice


def test_a_refusal_of_a_gate_that_a_probe_contradicts() -> None:
    """The server listens. The gate's line may be from before somebody corrected the Service."""
    snapshot = waiting_for_api("api:80: refused the connection [refused]")
    probe = {"tcpSocket": {"port": "main"}}
    snapshot.manifest("Pod", "api")["spec"]["containers"][0]["readinessProbe"] = probe
    answer = "web is not up: api:80 passes its readiness probe, but web has not reached it."
    assert first_line(snapshot, "web") == answer


def test_pods_at_different_stages_of_their_start() -> None:
    """A workload that is only starting appears once, with a row for each stage."""
    snapshot = Snapshot.of("47")
    snapshot.manifest("StatefulSet", "db")["spec"].update(
        replicas=2, podManagementPolicy="Parallel"
    )
    new = copy.deepcopy(snapshot.manifest("Pod", "db"))
    new["metadata"].update(name="db-1", uid="db-1", creationTimestamp=ago(snapshot, 3))
    new["status"] = {"phase": "Pending"}
    snapshot.objects.append(new)
    text = snapshot.text("shop")
    assert text.startswith("Nothing is broken: db has been starting")
    assert "db-1  has been getting its image" in text
    assert text.count("Next: ") == 1
    assert "the same goes" not in text


def test_nothing_needs_fixing_while_alternatives_start() -> None:
    """The remark about fixing only some causes needs something that is broken."""
    snapshot = Snapshot.of("44")
    (gate,) = snapshot.manifest("Pod", "shop")["spec"]["initContainers"]
    gate["args"] = [f"any({', '.join(gate['args'])})"]
    assert "Fixing only some of these may be enough for shop." in snapshot.text("shop")
    snapshot.objects[:] = [resource for resource in snapshot.objects if resource["kind"] != "Event"]
    for pod in (resource for resource in snapshot.objects if resource["kind"] == "Pod"):
        if not pod["metadata"]["name"].startswith("shop"):
            pod["spec"]["nodeName"] = "node"
            pod["status"] = {"phase": "Pending"}
    text = snapshot.text("shop")
    assert text.startswith("Nothing is broken")
    assert text.count("Next: ") == 2
    assert "Fixing" not in text


WRONG_PAGE = "http://api:80/health: status is DOWN, expected UP [unexpected-body]"
REFUSED = "api:80: refused the connection [refused]"


@pytest.mark.parametrize("line", [WRONG_PAGE, REFUSED])
@pytest.mark.parametrize(("port", "other", "name"), [(80, 81, "server"), (81, 80, "proxy")])
def test_the_log_of_a_server(line: str, port: int, other: int, name: str) -> None:
    """The command names the container that declares the port."""
    snapshot = waiting_for_api(line)
    containers = snapshot.manifest("Pod", "api")["spec"]["containers"]
    containers[0].update(name="server", ports=[{"containerPort": port}])
    containers.insert(0, {"name": "proxy", "ports": [{"containerPort": other}]})
    assert re.search(rf"Next: kubectl logs api-\S+ -c {name}\b", snapshot.text("web"))


def test_a_closed_port_during_a_rollout() -> None:
    """The new pod may listen, so the answer is about the rollout and not about the old pod."""
    snapshot = waiting_for_api(REFUSED)
    snapshot.manifest("Deployment", "api")["status"]["replicas"] = 2
    new = copy.deepcopy(snapshot.manifest("Pod", "api"))
    new["metadata"].update(name="api-new", creationTimestamp=ago(snapshot, 0))
    new["metadata"]["labels"]["pod-template-hash"] = "new"
    new["metadata"]["ownerReferences"][0]["name"] = "api-new"
    new["status"] = {"phase": "Pending"}
    snapshot.objects.append(new)
    assert first_line(snapshot, "web") == "Nothing is broken: a pod of api is starting."


def test_a_missing_role_may_have_just_been_added() -> None:
    """The gate's last 403 stays in its log until its next attempt."""
    assert "if you have just fixed something, ask again" in Snapshot.of("67").text("")


QUOTA = {"type": "ReplicaFailure", "status": "True", "message": "exceeded quota: q"}


@pytest.mark.parametrize("kind", ["rejected", "off", "starting"])
def test_a_removed_wait_without_a_new_pod(kind: str) -> None:
    """A cycle counts only as long as the template has the wait.

    After that, the rollout is the cause.
    """
    snapshot = Snapshot.of("33")
    payments = snapshot.manifest("Deployment", "payments")
    del payments["status"]["updatedReplicas"]
    payments["status"]["conditions"] += [QUOTA] * (kind == "rejected")
    payments["spec"]["paused"] = kind == "off"
    assert kinds(snapshot, "shop") == ["cycle"]
    del payments["spec"]["template"]["spec"]["initContainers"]
    assert kinds(snapshot, "shop") == kinds(snapshot, "payments") == [kind]
    assert "has an old pod that has waited" in snapshot.text("shop")


def test_a_refusal_in_the_middle_of_a_rollout() -> None:
    """One new pod is ready. The old one crashes, and a quota refuses its replacement."""
    snapshot = Snapshot.of("48")
    orders, old = (
        snapshot.manifest("Deployment", "orders"),
        copy.deepcopy(snapshot.manifest("Pod", "orders")),
    )
    orders["spec"]["replicas"] = orders["status"]["replicas"] = 2
    orders["status"]["conditions"].append(QUOTA)
    old["metadata"].update(name="orders-a1-x", creationTimestamp=ago(snapshot, 86_400))
    old["metadata"]["labels"]["pod-template-hash"] = "a1"
    old["metadata"]["ownerReferences"][0]["name"] = "orders-a1"
    old["status"]["containerStatuses"][0].update(ready=False, state={"terminated": {"exitCode": 1}})
    snapshot.objects.append(old)
    assert kinds(snapshot, "orders") == ["rejected"]


def test_an_old_pod_of_a_daemon_set() -> None:
    """With `OnDelete`, somebody must delete the broken pods."""
    snapshot = Snapshot.of("86")
    agent = snapshot.manifest("DaemonSet", "log-agent")
    agent["spec"]["updateStrategy"] = {"type": "OnDelete"}
    assert kinds(snapshot, "log-agent") == ["storage"]
    del agent["status"]["updatedNumberScheduled"]
    assert kinds(snapshot, "log-agent") == ["outdated"]


def test_a_wrong_port_of_a_service_without_a_selector() -> None:
    """Such a Service also forwards only its own ports."""
    snapshot = Snapshot.of("17")
    for resource in snapshot.objects:
        if resource["kind"] == "Service":
            del resource["spec"]["selector"]
    assert [explanation.cause.kind for explanation in snapshot.answer().explanations] == ["port"]


def test_a_likely_backend_without_labels() -> None:
    """The sentence is complete even if the pods lack labels."""
    snapshot = Snapshot.of("15")
    snapshot.manifest("Deployment", "orders")["spec"]["template"]["metadata"]["labels"] = {}
    assert "(the pods of orders have no labels)" in first_line(snapshot, "shop")


def test_a_waiter_is_not_the_likely_backend() -> None:
    """If the Service selected the waiter's pods, they would wait for themselves."""
    snapshot = Snapshot.of("15")
    snapshot.objects.remove(snapshot.manifest("Deployment", "orders"))
    snapshot.manifest("Service", "orders")["spec"]["selector"] = {"app": "shops"}
    assert first_line(snapshot, "shop").endswith(" matches no pod.")
    assert "then create the workload, or correct the selector" in snapshot.text("shop")


@pytest.mark.parametrize(("seconds", "kind"), [(2, "starting"), (300, "job")])
def test_a_sidecar_keeps_a_job_open(seconds: int, kind: str) -> None:
    """A sidecar gets a moment to end after the work is done. After that, waiting does not help."""
    snapshot = Snapshot.of("84")
    snapshot.now += 600
    pod = snapshot.manifest("Pod", "migrate")
    pod["spec"]["containers"].append({"name": "proxy"})
    statuses = pod["status"]["containerStatuses"]
    statuses.append({**statuses[0], "name": "proxy"})
    end = {"exitCode": 0, "finishedAt": ago(snapshot, seconds)}
    statuses[0].update(ready=False, state={"terminated": end})
    assert kinds(snapshot, "shop") == kinds(snapshot, "job/migrate") == [kind]
    if kind == "job":
        reason = "migrate of the job migrate exited with 0, but proxy still runs 5 min later."
        assert first_line(snapshot, "shop").endswith(reason)
        assert "restartPolicy: Always in job/migrate (create it again)" in snapshot.text("shop")


@pytest.mark.parametrize(
    ("cause", "meaning"),
    [
        ("forbidden", "denies access"),
        ("auth-required", "requires a login"),
        ("auth-refused", "refuses the login"),
        ("missing-object", "does not exist"),
        ("redirect", "sends a redirect"),
        ("tls-expired", "has an expired certificate"),
    ],
)
def test_a_ready_server_rejects_the_gate(cause: str, meaning: str) -> None:
    """The answer names both sides, and the answer for the server agrees."""
    snapshot = waiting_for_api(f"http://api:80/health: no [{cause}]")
    (found,) = snapshot.document("web")["causes"]
    assert found["objects"] == ["deployment/api", "deployment/web"]
    assert "deployment/web with the settings in deployment/api or configmap/" in found["advice"]
    for question in ("api", "service/api"):
        assert first_line(snapshot, question).startswith(
            f"api is ready, but others cannot use it: http://api:80/health {meaning}"
        )


def test_a_problem_in_the_gate_does_not_blame_the_server() -> None:
    """A file that the gate cannot read is not the server's fault."""
    snapshot = waiting_for_api("http://api:80/health: cannot read /token [local]")
    assert first_line(snapshot, "api") == "api is up."


def test_the_secrets_of_a_refused_login() -> None:
    """The advice names the Secrets of both sides.

    Only a side with variables from them needs a restart.
    """
    snapshot = waiting_for_api("http://api:80/health: no [auth-refused]")
    gate = snapshot.manifest("Pod", "web")["spec"]["initContainers"][0]
    gate["env"] = [{"name": "PW", "valueFrom": {"secretKeyRef": {"name": "login", "key": "pw"}}}]
    spec = snapshot.manifest("Pod", "api")["spec"]
    spec["volumes"] = [{"name": "users", "secret": {"secretName": "users"}}]
    spec["containers"][0]["volumeMounts"] = [{"name": "users"}]
    (found,) = snapshot.document("web")["causes"]
    assert found["advice"].endswith(
        "in deployment/web or secret/login with the settings in deployment/api or secret/users; "
        "variables keep their old values until the pods restart: kubectl rollout restart "
        "deployment/web"
    )


@pytest.mark.parametrize(
    ("host", "words"),
    [
        ("mysql-0.mysql", " does not resolve, and there is no service mysql."),
        ("db.data", " does not resolve, and there is no service db in "),
        ("db-0.db.data", " does not resolve, and there is no service db in "),
        ("api.shop.cluster.local", " does not resolve, and the name lacks .svc."),
        ("db-1.com", ", outside the cluster, does not resolve."),
        ("api.example.dev", ", outside the cluster, does not resolve."),
    ],
)
@pytest.mark.parametrize("cause", ["name-not-found", "resolver-timeout"])
def test_a_name_that_may_be_meant_for_the_cluster(host: str, words: str, cause: str) -> None:
    """If a name that does not resolve may mean a Service, `why` does not claim that it is outside
    the cluster."""
    snapshot = waiting_for_api(f"{host}:80: no address [{cause}]")
    assert first_line(snapshot, "web").startswith(f"web is not up: {host}:80{words}")
    assert ("write api.shop.svc in" in snapshot.text("web")) == ("lacks" in words)


@pytest.mark.parametrize(
    ("log", "port", "is_server"),
    [
        ("The proxy has started successfully and is ready for new connections!", 0, True),
        ("Listening on 127.0.0.1:5432", 0, True),
        ("", 5432, True),
        ("", 0, False),
        ("The database is ready", 0, False),
        ("Listening on :9090\napplying migration 17", 0, False),
        ("applying migration 17", 80, False),
    ],
)
def test_an_init_container_that_is_a_server(log: str, port: int, is_server: bool) -> None:
    """A sidecar without `restartPolicy: Always` never ends. A long migration is not broken."""
    snapshot = with_log(waiting_for_api("api:80"), "web", log)
    spec = snapshot.manifest("Pod", "web")["spec"]
    spec["containers"][0]["ports"] = [{"containerPort": 80}]
    ports = [{"containerPort": port}] if port else []
    spec["initContainers"] = [{"name": "precheck", "image": "other", "ports": ports}]
    text = snapshot.text("web")
    assert text.startswith("Nothing is broken") != is_server
    assert ("give it restartPolicy: Always in deployment/web" in text) == is_server


@pytest.mark.parametrize(
    ("strategy", "is_old", "setting"),
    [
        ({"rollingUpdate": {"partition": 1}}, True, "partition: 1"),
        ({"type": "OnDelete"}, True, "the update strategy OnDelete"),
        ({"rollingUpdate": {"partition": 1}}, False, ""),
        ({"type": "OnDelete"}, False, ""),
        ({"rollingUpdate": {"partition": 0}}, True, ""),
    ],
)
def test_a_wrong_answer_from_a_pod_that_stays_old(
    strategy: Json, is_old: bool, setting: str
) -> None:
    """The template may have the page, although the update strategy keeps it from the pod."""
    snapshot = waiting_for_api("http://api/v2: GET /v2 returned 404 Not Found [missing-object]")
    owner, pod = snapshot.manifest("Deployment", "api"), snapshot.manifest("Pod", "api")["metadata"]
    owner["kind"], owner["spec"]["updateStrategy"] = "StatefulSet", strategy
    owner["status"]["updateRevision"] = "api-2"
    pod.update(
        name="api-0",
        ownerReferences=[
            {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "api", "controller": True}
        ],
    )
    del pod["labels"]["pod-template-hash"]
    pod["labels"]["controller-revision-hash"] = "api-1" if is_old else "api-2"
    text = snapshot.text("web")
    answer = f"web is not up: api-0 runs an old revision, because the StatefulSet api has {setting}"
    assert text.startswith(answer) == bool(setting)
    assert "404 Not Found" in text
    if "OnDelete" in setting:
        second = copy.deepcopy(snapshot.manifest("Pod", "api-0"))
        second["metadata"] |= {"name": "api-1", "uid": "second"}
        snapshot.objects.append(second)
        owner["spec"]["replicas"] = owner["status"]["readyReplicas"] = 2
        assert "delete pod api-0 and replace the others one at a time" in snapshot.text("web")


@pytest.mark.parametrize(
    ("host", "cause", "blamed"),
    [
        ("10.96.50.80", "name-not-found", True),
        ("erp.example.org", "name-not-found", False),
        ("10.96.50.80", "refused", False),
    ],
)
def test_an_alias_for_an_address(host: str, cause: str, blamed: bool) -> None:
    """An IP address in `externalName` is the cause, unless the name has resolved all the same."""
    snapshot = waiting_for_api(f"api:80: no connection [{cause}]")
    snapshot.manifest("Service", "api")["spec"] = {"type": "ExternalName", "externalName": host}
    reason = f"the externalName of the service api must be a DNS name, but is the IP address {host}"
    assert (first_line(snapshot, "web") == f"web is not up: {reason}.") == blamed
