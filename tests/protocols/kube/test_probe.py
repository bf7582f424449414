"""Tests of single attempts on `kube:` targets, with a scripted API server.

`tests/cluster/test_kube.py` has similar tests with a real API server.
"""

import shlex
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.errors import reports
from harness.sockets import Server, say
from harness.tls import Authority
from service_precheck.core.errors import UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes import locate
from service_precheck.reading import parse
from tests.kubernetes.objects import READY_OBJECTS, Changes, Object, changed, condition
from tests.kubernetes.scripted import ApiServer, kubeconfig, listed, named, ok, status


def test_selector_needs_all_objects_or_min(api: ApiServer, config: Path, ask: Ask) -> None:
    """By default, all objects that match `selector` must be ready.

    `min` sets how many of them are enough. If the API server splits a long list into pages, the
    probe reads every page.
    """
    done = named("a", status={"phase": "Succeeded"})
    more = {
        "metadata": {"resourceVersion": "9", "continue": "next/page"},
        "items": [done],
    }
    api.lists = [ok(more), listed("9", named("b", status={"phase": "Pending"}))]
    verdict = ask(f"kube://pod#selector=app in (x,y)#kubeconfig={config}")
    assert verdict.cause == "too-few"
    assert "1 of 2 pods with app in (x,y) in shop are ready; b is Pending" in verdict.seen
    assert "labelSelector=app%20in%20%28x%2Cy%29&limit=50" in api.requests[0]
    assert api.requests[1].endswith("&continue=next%2Fpage")
    api.lists = [ok(more), listed("9")]
    assert ask(f"kube://pod#selector=a#min=1#kubeconfig={config}").ready
    api.lists = [ok(more), listed("9")]
    assert ask(f"kube://pod#selector=a#min=2#kubeconfig={config}").cause == "too-few"
    api.lists = [listed("9")]
    assert ask(f"kube://pod#selector=a#kubeconfig={config}").cause == "missing-object"


@pytest.mark.parametrize(
    ("name", "option", "final"),
    [
        ("Failed", "", True),
        ("Failed", "#failed=wait", False),
        # The job has failed, but its pods are still terminating.
        ("FailureTarget", "", False),
    ],
)
def test_failed_job_is_final(
    api: ApiServer, config: Path, ask: Ask, name: str, option: str, final: bool
) -> None:
    """A failed job ends the gate.

    There are two exceptions: the target has `failed=wait`, or the job's pods are still terminating.
    """
    failed = changed(
        READY_OBJECTS["job"], {"metadata.name": "x", "status.conditions": [condition(name)]}
    )
    api.lists = [listed("1", failed)]
    verdict = ask(f"kube://job/x{option}#kubeconfig={config}")
    assert (verdict.cause, verdict.final) == ("failed", final)


@pytest.mark.parametrize(
    ("option", "changes", "final"),
    [
        ("", {}, False),
        ("#failed=wait", {}, False),
        ("#failed=fail", {}, True),
        # The deadline belongs to the previous rollout.
        ("#failed=fail", {"metadata.generation": 3}, False),
        ("#failed=fail", {"status.conditions": [condition("Progressing")]}, False),
    ],
)
def test_deployment_past_its_deadline(
    api: ApiServer, config: Path, ask: Ask, option: str, changes: Changes, final: bool
) -> None:
    """A rollout can recover after its progress deadline, so it ends the gate only with
    `failed=fail`."""
    late: Changes = {
        "metadata.name": "x",
        "status.updatedReplicas": 1,
        "status.conditions": [condition("Progressing", "False", reason="ProgressDeadlineExceeded")],
    }
    api.lists = [listed("1", changed(READY_OBJECTS["deployment"], late | changes))]
    verdict = ask(f"kube://deploy/x{option}#kubeconfig={config}")
    assert (verdict.cause, verdict.final) == ("failed" if final else "not-ready", final)


@pytest.mark.parametrize("name", ["job/x", "job#selector=a"])
def test_age_of_a_complete_job(api: ApiServer, config: Path, ask: Ask, name: str) -> None:
    """The age shows that the job of an earlier release has opened the gate."""
    ended = datetime.now(UTC) - timedelta(days=3, hours=1)
    for written, is_valid in ((f"{ended:%Y-%m-%dT%H:%M:%SZ}", True), ("soon", False)):
        changes: Changes = {"metadata.name": "x", "status.completionTime": written}
        api.lists = [listed("1", changed(READY_OBJECTS["job"], changes))]
        verdict = ask(f"kube://{name}#kubeconfig={config}")
        assert verdict.ready
        assert ("ended 3 days" in verdict.seen) is is_valid


@pytest.mark.parametrize("kind", ["deployment", "statefulset", "daemonset"])
def test_serving_during_a_rollout(api: ApiServer, config: Path, ask: Ask, kind: str) -> None:
    """The log shows at once that pods serve, and a target that is ready in this state."""

    def verdict_on(target: str, ready_pods: int) -> Verdict:
        field = "numberReady" if kind == "daemonset" else "readyReplicas"
        stuck: Changes = {
            "metadata.name": "x",
            "status.updatedReplicas": 0,
            "status.updatedNumberScheduled": 0,
            f"status.{field}": ready_pods,
        }
        api.lists = [listed("1", changed(READY_OBJECTS[kind], stuck))]
        return ask(f"{target}#kubeconfig={config}")

    assert "serves" not in verdict_on(f"kube://{kind}/x", 0).seen
    verdict = verdict_on(f"kube://{kind}/x", 2)
    assert verdict.cause == "not-ready"
    assert "serves with 2 ready pods" in verdict.seen
    safe = verdict.urgent_hint.partition(" write ")[2].partition(",")[0]
    assert verdict_on(safe, 2).ready
    assert not verdict_on(safe, 0).ready


def test_job_that_expires(api: ApiServer, config: Path, ask: Ask) -> None:
    """If a job is missing, or will be deleted after its end, the probe explains what that means for
    later pods."""
    api.lists = [listed("1")]
    for name in ("job/x", "job#selector=a"):
        verdict = ask(f"kube://{name}#kubeconfig={config}")
        assert verdict.cause == "missing-object"
        assert (
            "remove ttlSecondsAfterFinished from the job, or wait for what it creates"
            in verdict.hint
        )
    assert ask(f"kube://cm/x#kubeconfig={config}").hint == ""
    expires: Changes = {"metadata.name": "x", "spec.ttlSecondsAfterFinished": 100}
    api.lists = [listed("1", changed(READY_OBJECTS["job"], expires | {"status.conditions": []}))]
    assert "remove ttlSecondsAfterFinished" in ask(f"kube://job/x#kubeconfig={config}").hint
    api.lists = [listed("1", changed(READY_OBJECTS["job"], expires))]
    seen = "job x in shop is complete, but Kubernetes deletes it 1 min 40 s after it finishes"
    assert ask(f"kube://job/x#kubeconfig={config}").seen == seen


@pytest.mark.parametrize(
    ("option", "cause", "final"), [("", "failed", True), ("#min=1", "too-few", False)]
)
def test_one_failed_job_among_several(
    api: ApiServer, config: Path, ask: Ask, option: str, cause: str, final: bool
) -> None:
    """If one of several jobs has failed, the gate ends.

    With `min`, the gate waits as long as enough of the other jobs can succeed.
    """
    good = changed(READY_OBJECTS["job"], {"metadata.name": "x"})
    failed, runs = (
        changed(good, {"metadata.name": name, "status.conditions": conditions})
        for name, conditions in (("failed", [condition("Failed")]), ("runs", []))
    )
    api.lists = [listed("1", failed, runs)]
    verdict = ask(f"kube://job#selector=a{option}#kubeconfig={config}")
    assert (verdict.cause, verdict.final) == (cause, final)
    api.lists = [listed("1", failed, good)]
    assert ask(f"kube://job#selector=a#min=1#kubeconfig={config}").ready


def test_selector_ignores_objects_that_are_being_deleted(
    api: ApiServer, config: Path, ask: Ask
) -> None:
    """`selector` ignores a pod that is being deleted.

    The pod need not be ready, and does not count for `min`.
    """
    staying = changed(READY_OBJECTS["pod"], {"metadata.name": "stays"})
    leaving: Changes = {"metadata.name": "goes", "metadata.deletionTimestamp": "x"}
    api.lists = [listed("1", staying, changed(staying, leaving | {"status.conditions": []}))]
    assert "1 of 1 pods" in ask(f"kube://pod#selector=a#kubeconfig={config}").seen
    api.lists = [listed("1", staying, changed(staying, leaving))]
    assert ask(f"kube://pod#selector=a#min=2#kubeconfig={config}").cause == "too-few"


def test_service_counts_ready_endpoints(api: ApiServer, config: Path, ask: Ask) -> None:
    """A service counts its ready pods.

    A pod with two addresses counts once. Pods that are not ready or are terminating do not count.
    """

    def end(address: str, uid: str, **known: bool) -> Object:
        return {"addresses": [address], "conditions": known, "targetRef": {"uid": uid}}

    four = named("s-1", endpoints=[end("10.0.0.1", "a", ready=True), end("10.0.0.2", "b")])
    six = named(
        "s-2",
        endpoints=[
            end("fd00::1", "a", ready=True, serving=True, terminating=False),
            end("fd00::3", "c", ready=False),
            end("fd00::4", "d", ready=True, serving=False, terminating=False),
            end("fd00::5", "e", ready=False, serving=True, terminating=True),
            end("fd00::6", "f", ready=True, serving=True, terminating=True),
        ],
    )
    api.lists = [listed("1", four, six)]
    assert ask(f"kube://svc/s#min=2#kubeconfig={config}").seen.endswith("has 2 ready endpoints")
    verdict = ask(f"kube://svc/s#min=3#kubeconfig={config}")
    assert verdict.cause == "too-few"
    assert verdict.seen.endswith("has 2 ready endpoints, but needs 3")
    assert "labelSelector=kubernetes.io%2Fservice-name%3Ds" in api.requests[0]


def test_same_node_reads_the_node_from_the_environment(
    api: ApiServer, config: Path, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`same-node` checks the daemonset's pod on one node.

    The environment variable NODE_NAME contains the name of that node.
    """
    monkeypatch.delenv("NODE_NAME", raising=False)
    api.lists = [listed("1")]
    verdict = ask(f"kube://ds/agent#same-node#kubeconfig={config}")
    assert (verdict.cause, "fieldRef" in verdict.hint) == ("local", True)
    monkeypatch.setenv("NODE_NAME", "node-7")
    owners = [{"kind": "DaemonSet", "name": "agent"}]
    mine = {"metadata": {"name": "agent-x", "ownerReferences": owners}}
    api.lists = [listed("1", READY_OBJECTS["pod"] | mine, named("other"))]
    assert ask(f"kube://ds/agent#same-node#kubeconfig={config}").ready
    assert "/pods?fieldSelector=spec.nodeName%3Dnode-7&" in api.requests[-1]
    api.lists = [listed("1", mine | {"status": {"phase": "Succeeded"}})]
    verdict = ask(f"kube://ds/agent#same-node#kubeconfig={config}")
    assert verdict.cause == "too-few"
    assert verdict.seen.endswith("agent-x has stopped, so its DaemonSet must replace it")


def test_same_node_with_selector(
    api: ApiServer, config: Path, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """With `same-node` and `selector`, only the matching pods on the gate's node must be ready."""
    monkeypatch.setenv("NODE_NAME", "node-7")
    api.lists = [listed("1", changed(READY_OBJECTS["pod"], {"metadata.name": "a"}))]
    verdict = ask(f"kube://pod#selector=app=agent#same-node#kubeconfig={config}")
    assert verdict.seen == "1 of 1 pods with app=agent in shop on this node are ready"
    selectors = "fieldSelector=spec.nodeName%3Dnode-7&labelSelector=app%3Dagent&"
    assert f"/namespaces/shop/pods?{selectors}" in api.requests[-1]


def test_all_objects_of_a_kind(api: ApiServer, config: Path, ask: Ask) -> None:
    """With `all`, each object of the kind in the namespace must be ready, and at least one must
    exist.

    The pods of a complete job do not block. With `min`, all objects must be ready, too.
    """
    ready, done, starts = (
        changed(READY_OBJECTS["pod"], {"metadata.name": name, **changes})
        for name, changes in (
            ("web", {}),
            ("migrate", {"status": {"phase": "Succeeded"}}),
            ("new", {"status": {"phase": "Pending"}}),
        )
    )
    target = f"kube://front/pod#all#kubeconfig={config}"
    api.lists = [listed("1")]
    verdict = ask(target)
    assert (verdict.cause, verdict.seen) == ("missing-object", "there are no pods in front yet")
    assert "/namespaces/front/pods?&limit=" in api.requests[-1]
    api.lists = [listed("1", ready, done, starts)]
    verdict = ask(target)
    assert verdict.cause == "too-few"
    assert verdict.seen == "2 of 3 pods in front are ready; new is Pending"
    api.lists = [listed("1", ready, done)]
    assert ask(target).ready
    assert ask(f"{target}#min=2").ready
    verdict = ask(f"{target}#min=3")
    assert verdict.cause == "too-few"
    assert verdict.seen == "2 of 2 pods in front are ready, but 3 must be"
    api.lists = [listed("1", ready, done, starts)]
    assert ask(f"{target}#min=2").cause == "too-few"
    assert ask(f"{target}#min=2#selector=a").cause == "too-few"


@pytest.mark.parametrize(
    ("owner", "created", "is_replaced"),
    [
        ("ReplicaSet", "12:00:05", True),
        ("ReplicaSet", "12:00:00", False),
        ("Job", "12:00:05", False),
        ("Job", "12:00:20", True),
        # A workflow may start its next step after a failure.
        ("Workflow", "12:00:20", False),
    ],
)
def test_failed_pod_counts_until_it_is_replaced(
    api: ApiServer, config: Path, ask: Ask, owner: str, created: str, is_replaced: bool
) -> None:
    """Evicted pods and failed attempts of a job stay in the list.

    They do not block once there is a new pod.
    """
    day = "2026-12-24T"
    owners = [{"kind": owner, "uid": "u"}]
    old, new = (
        {"metadata": {"name": name, "creationTimestamp": f"{day}{at}Z", "ownerReferences": owners}}
        for name, at in (("old", "12:00:00"), ("new", created))
    )
    ended = {"state": {"terminated": {"finishedAt": f"{day}12:00:10Z"}}}
    old["status"] = {"phase": "Failed", "reason": "Evicted", "containerStatuses": [ended]}
    new["status"] = READY_OBJECTS["pod"]["status"]
    api.lists = [listed("1", old, new)]
    verdict = ask(f"kube://pod#all#kubeconfig={config}")
    if is_replaced:
        assert (verdict.cause, verdict.seen) == (None, "1 of 1 pods in shop are ready")
    else:
        assert verdict.seen == "1 of 2 pods in shop are ready; old has failed: Evicted"
    # The node may have failed before any container started.
    old["status"]["containerStatuses"] = []
    is_newer = created > "12:00:00" and owner != "Workflow"
    assert ask(f"kube://pod#all#kubeconfig={config}").ready == is_newer


@pytest.mark.parametrize("phase", ["Failed", "Succeeded"])
@pytest.mark.parametrize(
    ("owner", "node", "is_replaced"),
    [
        ("DaemonSet", "node-1", True),
        ("DaemonSet", "node-2", False),
        ("ReplicaSet", "node-2", True),
        ("ReplicationController", "node-2", True),
        # A pod with another name is another member of the set.
        ("StatefulSet", "node-1", False),
    ],
)
def test_stopped_pod_counts_until_it_is_replaced(
    api: ApiServer, config: Path, ask: Ask, phase: str, owner: str, node: str, is_replaced: bool
) -> None:
    """A pod that must keep running is not ready after its end, whatever its exit status was."""

    def pod(name: str, second: int, node: str) -> Object:
        metadata = {
            "name": name,
            "creationTimestamp": f"2026-12-24T12:00:0{second}Z",
            "ownerReferences": [{"kind": owner, "uid": "u"}],
        }
        return READY_OBJECTS["pod"] | {"metadata": metadata, "spec": {"nodeName": node}}

    old = pod("old", 0, "node-1") | {"status": {"phase": phase}}
    target = f"kube://pod#selector=app=web#kubeconfig={config}"
    api.lists = [listed("1", old)]
    assert ask(f"{target}#min=1").cause == "too-few"
    api.lists = [listed("1", old, pod("new", 5, node))]
    verdict = ask(target)
    assert verdict.ready == is_replaced
    assert verdict.seen.startswith("1 of 1 pods" if is_replaced else "1 of 2 pods")


@pytest.mark.parametrize(("deployment", "is_replaced"), [("web", True), ("web-admin", False)])
def test_a_later_version_replaces_a_dead_pod(
    api: ApiServer, config: Path, ask: Ask, deployment: str, is_replaced: bool
) -> None:
    """After a node's shutdown, its pods stay in the list, also when their ReplicaSet has no other
    pods left."""

    def pod(deployment: str, version: int) -> Object:
        owner = {"kind": "ReplicaSet", "name": f"{deployment}-v{version}", "uid": str(version)}
        metadata = {
            "name": f"{owner['name']}-x",
            "creationTimestamp": f"2026-12-24T12:00:0{version}Z",
            "labels": {"pod-template-hash": f"v{version}"},
            "ownerReferences": [owner],
        }
        return READY_OBJECTS["pod"] | {"metadata": metadata}

    dead = pod("web", 1) | {"status": {"phase": "Succeeded"}}
    api.lists = [listed("1", dead, pod(deployment, 2))]
    assert ask(f"kube://pod#selector=app=web#kubeconfig={config}").ready == is_replaced


@pytest.mark.parametrize(("index", "is_replaced"), [("0", True), ("1", False)])
def test_only_the_same_index_replaces_a_failed_pod(
    api: ApiServer, config: Path, ask: Ask, index: str, is_replaced: bool
) -> None:
    """In an indexed job, a newer pod with another index does other work, so the failed pod still
    counts."""

    def pod(phase: str, second: int, index: str) -> Object:
        metadata = {
            "name": phase.lower(),
            "creationTimestamp": f"2026-12-24T12:00:0{second}Z",
            "ownerReferences": [{"kind": "Job", "uid": "u"}],
            "annotations": {"batch.kubernetes.io/job-completion-index": index},
        }
        return {"metadata": metadata, "status": {"phase": phase}}

    api.lists = [listed("1", pod("Failed", 0, "0"), pod("Succeeded", 5, index))]
    assert ask(f"kube://pod#all#kubeconfig={config}").ready == is_replaced


def test_all_namespaces(api: ApiServer, config: Path, ask: Ask) -> None:
    """With `all-namespaces`, objects with the same name in two namespaces count as two."""
    first, other = (
        changed(READY_OBJECTS["pod"], {"metadata.name": "web", "metadata.namespace": space})
        for space in ("a", "b")
    )
    other["status"] = {"phase": "Pending"}
    api.lists = [listed("1", first, other)]
    verdict = ask(f"kube://pod#all-namespaces#selector=x#kubeconfig={config}")
    assert verdict.seen == "1 of 2 pods with x in all namespaces are ready; b/web is Pending"
    assert api.requests[-1].startswith("/api/v1/pods?labelSelector=x&")
    api.lists = [listed("1", first)]
    assert ask(f"kube://pod#all-namespaces#kubeconfig={config}").ready


def test_gate_does_not_wait_for_its_own_pod(
    config: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """In a pod, the gate rejects `all` for the pods of its own namespace, because it would wait for
    itself.

    A gate with a kubeconfig file may use another cluster, so it accepts the target.
    """
    (tmp_path / "namespace").write_text("shop")
    monkeypatch.setattr(locate, "ACCOUNT", str(tmp_path))
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("KUBECONFIG", raising=False)
    parse("kube://pod#all")
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    for text in ("kube://shop/pod#all", "kube://pod#all", "kube://pod#all-namespaces"):
        with pytest.raises(UsageError) as error:
            parse(text)
        right = f"write {text.partition('#')[0]}#selector=..."
        assert reports(
            error.value, f"the gate would wait for its own pod, which is one of these; {right}"
        )
    for text in ("front/pod#all", "job#all", "pod#selector=a", f"pod#all#kubeconfig={config}"):
        parse(f"kube://{text}")
    monkeypatch.setenv("KUBECONFIG", str(config))
    parse("kube://pod#all")


def test_selector_that_matches_the_own_pod(
    tls_api: tuple[ApiServer, Authority], tmp_path: Path, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If a selector matches the gate's own pod, a hint explains why the gate waits for ever.

    A pod with the same name in another namespace is not the gate's own pod.
    """
    api, authority = tls_api
    (tmp_path / "token").write_text("x")
    (tmp_path / "namespace").write_text("shop")
    (tmp_path / "ca.crt").write_bytes(authority.file.read_bytes())
    monkeypatch.setattr(locate, "ACCOUNT", str(tmp_path))
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("HOSTNAME", "web-0")
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(api.port))
    api.lists = [listed("1", {"metadata": {"name": "web-0", "namespace": "shop"}})]
    hint = "web-0 is the gate's own pod, so use a #selector= that excludes it"
    assert ask("kube://pod#selector=app").hint == hint
    assert ask("kube://pod#selector=app#all-namespaces").hint == f"shop/{hint}"
    assert ask("kube://front/pod#selector=app").hint == ""
    monkeypatch.setenv("HOSTNAME", "web-1")
    assert ask("kube://pod#selector=app").hint == ""


def test_objects_that_kubernetes_deletes_are_not_gone(
    api: ApiServer, config: Path, ask: Ask
) -> None:
    """Objects that Kubernetes is deleting do not count for `selector`.

    But as long as they exist, their containers may run, so they do not make `not(...)` ready.
    """
    ending = named("db-0")
    ending["metadata"]["deletionTimestamp"] = "2026-11-23T22:14:17Z"
    api.lists = [listed("1", ending)]
    verdict = ask(f"kube://pod#selector=app=db#kubeconfig={config}")
    assert verdict.cause == "not-ready"
    assert verdict.seen == "the last pods with app=db in shop are being deleted"
    api.lists = [listed("2")]
    assert ask(f"kube://pod#selector=app=db#kubeconfig={config}").cause == "missing-object"


@pytest.mark.parametrize(
    ("text", "same"),
    [
        ("not(kube://service/db)", "not(kube://service/db#exists)"),
        ("not(any(a, kube://service/db))", "not(any(a, kube://service/db#exists))"),
    ],
)
def test_not_checks_only_existence(text: str, same: str) -> None:
    """A service without endpoints still exists, so `not(...)` asks for the service itself."""
    assert parse(text) == parse(same)


@pytest.mark.parametrize(
    "text", ["not(any(a, not(kube://service/db)))", "any(not(a), kube://service/db)"]
)
def test_not_leaves_targets_that_must_be_ready(text: str) -> None:
    """Existence is not enough after a `not` group, or inside two of them."""
    assert str(parse(text)) == text


@pytest.mark.parametrize("member", ["secret/s#key=a", "daemonset/d#same-node", "service/s#min=2"])
def test_not_rejects_options_about_the_content(member: str) -> None:
    """`not(...)` rejects the same options as `#absent`."""
    with pytest.raises(
        UsageError, match=r"not\(\) implies #exists, but #exists ignores the object's content"
    ):
        parse(f"not(kube://{member})")


def test_unreachable_server_does_not_prove_absence(tmp_path: Path, ask: Ask) -> None:
    """If the API server does not reply, the verdict does not claim that the object is missing."""
    with Server(say(b""), opened=False) as nobody:
        config = kubeconfig(tmp_path, f"http://{nobody.address}")
        verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert (verdict.cause, verdict.inconclusive) == ("refused", True)


def test_unknown_path_is_not_a_missing_object(api: ApiServer, tmp_path: Path, ask: Ask) -> None:
    """If the server does not know a built-in kind such as Pod, the hint is to check the server's
    address.

    If the server does not know a custom kind, the cause is `missing-object`. But this proves
    nothing, because the server does not list any kinds.
    """
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}/k8s/clusters/c-1")
    api.lists = [status(404, "page not found")]
    verdict = ask(f"kube://pod/a#kubeconfig={config}")
    assert (verdict.cause, verdict.inconclusive) == ("unexpected-status", True)
    path = "/k8s/clusters/c-1/api/v1/namespaces/shop/pods"
    assert (
        f"404 Not Found for {path}: page not found; the state of pod a in shop is unknown"
        in verdict.seen
    )
    assert verdict.hint == "check the path of the server in the kubeconfig file"
    assert ask(f"kube://deploy/a#kubeconfig={config}").cause == "unexpected-status"
    verdict = ask(f"kube://gateway/a#kubeconfig={config}")
    assert (verdict.cause, verdict.inconclusive) == ("missing-object", True)
    assert verdict.seen == "the API server has no kind gateway.gateway.networking.k8s.io"
    assert "CustomResourceDefinition" in verdict.hint


def test_hint_grants_the_missing_right(api: ApiServer, config: Path, ask: Ask) -> None:
    """If the API server refuses the request, the hint shows how to grant the user exactly the
    missing permission."""
    user = "system:serviceaccount:front:web"
    api.lists = [status(403, f'jobs.batch "m" is forbidden: User "{user}" cannot list resource')]
    verdict = ask(f"kube://job/m#kubeconfig={config}")
    assert (verdict.cause, verdict.retry_after, verdict.inconclusive) == ("forbidden", 5.0, False)
    assert verdict.hint == (
        "kubectl -n shop create role service-precheck-front:web:jobs.batch:m --verb=list,watch "
        "--resource=jobs.batch --resource-name=m && kubectl -n shop create rolebinding "
        "service-precheck-front:web:jobs.batch:m --role=service-precheck-front:web:jobs.batch:m "
        "--serviceaccount=front:web"
    )


def test_a_hint_never_runs_text_from_the_server(api: ApiServer, config: Path, ask: Ask) -> None:
    """If you paste the hint into a shell, no part of the user's name becomes a command."""
    user = "x; touch /tmp/a $(id) `id` 'y"
    api.lists = [status(403, f'it is forbidden: User "{user}" cannot list resource')]
    words = shlex.split(ask(f"kube://job/m#kubeconfig={config}").hint)
    assert words.count("&&") == 1
    assert words[-1] == f"--user={user}"


@pytest.mark.parametrize("user", ["system:serviceaccount:front:web", "https://issuer.example#me"])
def test_hints_of_several_targets_do_not_collide(
    api: ApiServer, config: Path, ask: Ask, user: str
) -> None:
    """The hints for several targets create roles and bindings, whose names are all different."""
    api.lists = [status(403, f'it is forbidden: User "{user}" cannot list resource')]
    made = []
    for text in ("job/m", "job/n", "cm/m", "pod#selector=a", "node/m", "front/job/m"):
        hint = ask(f"kube://{text}#kubeconfig={config}").hint
        for command in hint.split(" && "):
            words = command.split()
            space = words[2] if words[1] == "-n" else ""
            kind, name = words[words.index("create") + 1 :][:2]
            assert not set("/%#") & set(name)
            made.append((kind, space, name))
    assert len(made) == len(set(made)) == 12


@pytest.mark.parametrize("kind", ["pod", "secret"])
def test_object_that_is_being_deleted_is_not_ready(
    api: ApiServer, config: Path, ask: Ask, kind: str
) -> None:
    """An object that is being deleted is not ready.

    This is true even while a finalizer delays the deletion.
    """
    ends: Changes = {"metadata.name": "x", "metadata.deletionTimestamp": "x"}
    api.lists = [listed("1", changed(READY_OBJECTS[kind], ends))]
    verdict = ask(f"kube://{kind}/x#kubeconfig={config}")
    assert (verdict.cause, "is being deleted" in verdict.seen) == ("not-ready", True)
    # The object still exists, so `not(...)` reports that it is still there.
    assert ask(f"kube://{kind}/x#exists#kubeconfig={config}").ready


@pytest.mark.parametrize(
    ("target", "seen"),
    [
        ("pod#jsonpath={.status.phase}=Failed", "pods in shop match {.status.phase}=Failed"),
        ("pod#condition=Ready=false", "pods in shop match Ready=false"),
        ("pod#condition=Ready=false#min=2", "pods in shop match Ready=false, but 2 must"),
        ("pod#exists", "pods in shop exist"),
        ("secret#key=p", "secrets in shop have the key p"),
        ("secret#jsonpath={.data.p}=c2VjcmV0", "secrets in shop have the expected fields"),
    ],
)
def test_several_objects_meet_a_condition(
    api: ApiServer, config: Path, ask: Ask, target: str, seen: str
) -> None:
    """A pod that has failed is not "ready", even if the target waits for this."""
    status = {"phase": "Failed", "conditions": [{"type": "Ready", "status": "False"}]}
    api.lists = [listed("1", named("a", status=status, data={"p": "c2VjcmV0"}))]
    assert ask(f"kube://{target}#all#kubeconfig={config}").seen == f"1 of 1 {seen}"
