"""With a command after `--`, `rollout` judges only what this Helm has applied."""

import copy

import pytest

from service_precheck.stack.inputs.requests import Listing, Log
from service_precheck.stack.rollout.keeper import Keeper
from tests.stack.rollout.helm import UPGRADE, Helm
from tests.stack.rollout.objects import DAY, Shop
from tests.stack.rollout.simulation import (
    check_example,
    failing_again,
    retrying,
    statuses,
    with_pull_error,
    with_retries_left,
)
from tests.stack.snapshot import Replay, Snapshot
from tests.stack.why.situations import condition

ERROR = "ERROR: column email already exists"


def with_workload(other, name):
    """Return a Helm whose release also has a Deployment from a broken stack."""
    shop = Shop()
    shop.snapshot.objects += (i for i in other.objects if i["metadata"]["name"].startswith(name))
    shop.snapshot.logs |= other.logs
    shop.members.append(shop.snapshot.manifest("Deployment", name))
    return Helm(shop)


def add_hook(helm, source, event="pre-upgrade"):
    """Give the release the Job `migrate` of a snapshot as a hook, which has just begun."""
    shop = helm.shop
    shop.snapshot.objects += (i for i in source.objects if i["metadata"]["name"].startswith("migr"))
    shop.snapshot.logs |= source.logs
    job = shop.snapshot.manifest("Job", "migrate")
    job["metadata"] |= {"creationTimestamp": shop.ago(0), "annotations": {"helm.sh/hook": event}}
    for pod in hook_pods(helm):
        pod["metadata"]["creationTimestamp"] = shop.ago(0)
    helm.hooks.append(copy.deepcopy(job))
    return job


def hook_pods(helm):
    pods = (item for item in helm.shop.snapshot.objects if item["kind"] == "Pod")
    return [pod for pod in pods if pod["metadata"]["name"].startswith("migrate")]


def changing_the_image(helm):
    """Make revision 2 differ in the image of `orders`, and return the live container."""
    helm.manifests[1][0]["spec"]["template"]["spec"]["containers"][0]["image"] = "shop/orders:1"
    return helm.shop.template["spec"]["containers"][0]


@pytest.mark.parametrize("seconds", [0, 30, 900])
def test_a_healthy_upgrade(seconds):
    """It is up as soon as Helm has ended. Until then, our default timeout does not run."""
    helm = Helm(Shop())
    run = helm.upgrade(lambda elapsed: elapsed >= seconds and helm.end(0))
    assert (run.status, helm.signalled_at) == (0, None)
    assert run.seconds == pytest.approx(seconds, abs=0.5)
    assert "hunter2" not in run.log + run.stdout


def test_a_timeout_that_the_user_has_set():
    """It counts from the start."""
    helm = Helm(Shop())
    assert helm.upgrade(lambda _: None, "--timeout=40s").result == "timeout"
    assert helm.signalled_at == pytest.approx(40, abs=1)


@pytest.mark.parametrize(
    ("rolls_back", "image", "sentence", "has_command"),
    [
        (True, "shop/orders:1", "runs the previous version", False),
        (False, "shop/orders:2", "runs the new version", True),
        (True, "shop/orders:2", "runs the new version", True),
    ],
)
def test_a_lasting_cause(rolls_back, image, sentence, has_command):
    """Helm gets a signal. The last lines rest on the cluster, because the history may be wrong."""
    helm = with_workload(Snapshot.of("crash-with-last-words"), "search")
    container = changing_the_image(helm)
    helm.apply()

    def on_signal():
        container["image"] = image
        if rolls_back:
            helm.add_rollback()

    helm.on_signal = on_signal
    run = helm.upgrade(retrying(helm.shop.snapshot))
    assert (run.status, run.result, run.kinds) == (1, "lasting-cause", ["crash"])
    assert 60 <= helm.signalled_at < 100
    assert sentence in run.notes
    assert run.document["rollback"] == ("helm rollback shop 1 -n shop" if has_command else None)


def test_values_that_the_cluster_fills_in():
    """A chart may look up a claim's volume, or spell out defaults. Neither shows a version."""
    shop = Shop()
    claim = shop.add("PersistentVolumeClaim", "data", spec={}, status={"phase": "Bound"})
    helm = Helm(shop)
    claim["spec"]["volumeName"] = "pv-1"
    container = changing_the_image(helm)
    container |= {"stdin": False, "tty": False, "workingDir": "/"}
    helm.on_signal = lambda: (container.update(image="shop/orders:1"), helm.add_rollback())
    run = helm.upgrade(lambda _: None, "--timeout=5s")
    assert "runs the previous version" in run.notes
    assert run.document["rollback"] is None


def test_an_upgrade_that_only_removes_a_value():
    """After the rollback, the value is back, but it may also be a default."""
    helm = Helm(Shop())
    helm.manifests[2] = helm.shop.manifests
    del helm.manifests[2][0]["spec"]["template"]["spec"]["containers"][0]["ports"]
    helm.on_signal = helm.add_rollback
    run = helm.upgrade(lambda _: None, "--timeout=5s")
    assert "new version" not in run.notes
    assert run.document["rollback"] is None


def test_a_hook_that_runs_into_its_deadline():
    """Kubernetes deletes its pod, so the answer quotes the log from the look before."""
    helm = Helm(Shop())
    source = Snapshot.of("job-still-running")
    source.logs = dict.fromkeys(source.logs, "waiting for a lock")
    job = add_hook(helm, source)

    def script(elapsed):
        if elapsed > 20:
            failed = {"type": "Failed", "status": "True", "reason": "DeadlineExceeded"}
            job["status"] = {"conditions": [failed]}
            for pod in hook_pods(helm):
                helm.shop.snapshot.objects.remove(pod)
        if elapsed > 55:
            helm.end(1)

    run = helm.upgrade(script)
    assert run.kinds == ["job"]
    assert "waiting for a lock" in run.stdout


def test_a_fault_after_helm_has_finished():
    """The last lines show the command that rolls back."""
    helm = Helm(Shop())
    helm.shop.service["spec"]["selector"] = {"app": "odrers"}
    run = helm.upgrade(lambda _: helm.end(0), "--output=text")
    assert (run.status, helm.signalled_at) == (1, None)
    assert run.stdout.splitlines()[-1].startswith("Next: helm rollback shop 1 -n shop")


def test_a_fault_that_the_previous_revision_had():
    """A new chart changes the labels of all objects, so their times prove nothing."""
    shop = Shop()
    shop.service["spec"]["ports"].append({"port": 9000, "targetPort": "metrics"})
    helm = Helm(shop)
    helm.apply()
    run = helm.upgrade(lambda _: helm.end(0))
    assert run.status == 0
    assert "older than the release" in run.notes


def test_a_fault_that_only_a_failed_revision_had():
    """That revision never ran, so the fault is new."""
    helm = Helm(Shop())
    helm.shop.service["spec"]["selector"] = {"app": "odrers"}
    helm.history.append({"revision": 2, "status": "failed"})
    helm.manifests[3] = helm.shop.manifests
    assert helm.upgrade(lambda _: helm.end(0)).kinds == ["selector"]


def test_the_pending_revision_of_another_pipeline():
    """Our Helm fails at its lock. Nothing advises to roll the other release back."""
    helm = Helm(Shop())
    changing_the_image(helm)
    run = helm.upgrade(lambda elapsed: setattr(helm, "status", 1 if elapsed > 5 else None))
    assert (run.result, run.document["rollback"]) == ("helm-failed", None)
    assert run.document["objects"] == []


def test_a_rollback_that_leaves_a_broken_pod():
    """A StatefulSet does not replace it, so the rollback times out."""
    shop = Shop()
    shop.deployment.update(
        kind="StatefulSet", status={"observedGeneration": 1, "updateRevision": "a"}
    )
    owner = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "orders", "controller": True}
    shop.pod["metadata"] |= {"name": "orders-0", "ownerReferences": [owner]}
    condition(shop.pod, "Ready")["status"] = "False"
    helm = Helm(shop)
    failed = {"revision": 3, "status": "failed", "description": 'Release "shop" failed: timed out'}
    helm.on_signal = lambda: helm.history.append(failed)
    notes = helm.upgrade(lambda _: None, "--timeout=5s").notes
    assert "Helm's rollback, revision 3, has failed" in notes
    assert "kubectl delete pod/orders-0" in notes


@pytest.mark.parametrize("is_over", [True, False])
def test_helm_fails_after_a_slow_hook(is_over):
    """The hook is the answer only if it is still running."""
    helm = Helm(Shop())
    job = add_hook(helm, Snapshot.of("job-still-running"))

    def script(elapsed):
        if elapsed > 20:
            helm.end(1)
            if is_over:
                job["status"] = {"conditions": [{"type": "Complete", "status": "True"}]}

    assert ("migrate" in helm.upgrade(script).document["answer"]) != is_over


def test_a_failed_hook_besides_the_rollback():
    """The answer leaves out the pods of the rollback, and does not point to a deleted log."""
    helm = Helm(Shop())
    job = add_hook(helm, Snapshot.of("migration-failed"), "post-upgrade")
    job["metadata"]["annotations"]["helm.sh/hook-delete-policy"] = "hook-failed"
    helm.apply()
    helm.shop.deployment["status"]["availableReplicas"] = 0
    why = helm.upgrade(lambda elapsed: elapsed > 1 and helm.end(1)).document["why"]
    assert why["not_up"] == ["job/migrate"]
    assert why["causes"][0]["command"] == "kubectl get events"


def test_an_object_that_a_hook_has_deleted():
    """It may have served its purpose."""
    helm = Helm(Shop())
    helm.shop.snapshot.objects.remove(helm.shop.add("ConfigMap", "seed"))
    run = helm.upgrade(lambda _: helm.end(0))
    assert run.status == 0
    assert "configmap/seed has been deleted" in run.notes


def test_a_neighbour():
    """Its fault never touches our release."""
    helm = with_workload(Snapshot.of("crash-with-last-words"), "search")
    helm.shop.members.pop()
    assert helm.upgrade(lambda elapsed: elapsed > 200 and helm.end(0)).status == 0


def test_old_pods_during_the_first_hook():
    """This release may be their fix."""
    helm = with_workload(Snapshot.of("crash-with-last-words"), "search")
    job = add_hook(helm, Snapshot.of("job-still-running"))
    # Somebody else changes an object before the hook exists.
    helm.shop.applied(helm.shop.service, 0)

    def script(elapsed):
        job["metadata"]["name"] = "migrate" if elapsed > 5 else "absent"
        retrying(helm.shop.snapshot)(elapsed)
        if elapsed > 300:
            job["status"] = {"conditions": [{"type": "Complete", "status": "True"}]}

    run = helm.upgrade(script, "--timeout=100s")
    assert "crashing" not in run.log.partition(" 5:0")[0]
    assert helm.signalled_at > 300


def test_old_pods_while_helm_applies_slowly():
    """The manifest shows that Helm has yet to change them."""
    helm = with_workload(Snapshot.of("crash-with-last-words"), "search")
    helm.manifests[1][-1]["spec"]["replicas"] = 5
    helm.upgrade(retrying(helm.shop.snapshot), "--timeout=300s")
    assert helm.signalled_at >= 300


def test_the_failed_job_of_an_earlier_release():
    """Helm leaves it unchanged, and no rollback would repair it."""
    shop = Shop()
    shop.members.append(Snapshot.of("migration-failed").manifest("Job", "migrate"))
    shop.members[-1]["metadata"]["creationTimestamp"] = shop.ago(DAY)
    shop.snapshot.objects.append(shop.members[-1])
    helm = Helm(shop)
    run = helm.upgrade(lambda elapsed: elapsed > 100 and helm.end(0))
    assert run.status == 0
    assert "job/migrate has not succeeded" in run.notes


def test_helm_fails_before_the_first_look():
    """It may have applied a part. The API server drops zeros, and writes quantities its own way."""
    helm = Helm(Shop())
    helm.manifests[2] = helm.shop.manifests
    for deployment, cpu in ((helm.manifests[2][0], 0.5), (helm.shop.deployment, "500m")):
        deployment["spec"]["template"]["spec"]["containers"][0]["resources"] = {
            "limits": {"cpu": cpu}
        }
    helm.manifests[2][0]["spec"]["minReadySeconds"] = 0
    run = helm.upgrade(lambda _: helm.end(1))
    assert "runs the new version" in run.notes
    assert run.document["rollback"] == "helm rollback shop 1 -n shop"


def test_an_unchanged_workload_that_crashes():
    """It counts once Helm has had the time to apply everything."""
    helm = with_workload(Snapshot.of("crash-with-last-words"), "search")
    assert helm.upgrade(retrying(helm.shop.snapshot)).result == "lasting-cause"
    assert helm.signalled_at >= 90


@pytest.mark.parametrize("event", ["pre-upgrade", "post-install, post-upgrade"])
def test_a_hook_that_keeps_failing(event):
    """The answer quotes its log, and the last lines say that it is still running."""
    helm = Helm(Shop())
    add_hook(helm, with_retries_left(ERROR), event)
    run = helm.upgrade(failing_again(helm.shop.snapshot))
    assert (run.result, run.kinds) == ("lasting-cause", ["job"])
    assert helm.signalled_at >= 60
    assert ERROR in run.stdout
    assert "job/migrate is still running" in run.notes


def test_the_example_in_the_guide():
    """It is a run on a snapshot, without Helm's own lines."""
    helm = Helm(Shop())
    container = changing_the_image(helm)
    helm.manifests[2] = helm.shop.manifests
    container["image"] = "shop/orders:1"
    helm.on_signal = helm.add_rollback
    add_hook(helm, with_retries_left(ERROR))
    run = helm.upgrade(failing_again(helm.shop.snapshot), "--output=text")
    progress, _, waiting = run.log.partition("\n\n")
    answer, _, last_lines = run.stdout.partition("\n\nHelm reports")
    output = f"{progress}\n\n{answer}\n{waiting}...\n\nHelm reports{last_lines}"
    check_example("helm", "-- helm upgrade --install shop ./chart --atomic", output)


def test_the_failed_hook_of_an_earlier_release():
    """Helm deletes it only just before it creates the new one."""
    helm = Helm(Shop())
    job = add_hook(helm, Snapshot.of("migration-failed"), "post-upgrade")
    job["metadata"]["creationTimestamp"] = helm.shop.ago(DAY)
    assert helm.upgrade(lambda elapsed: elapsed > 200 and helm.end(0)).status == 0


@pytest.mark.parametrize("change", [{}, {"state": {"waiting": {"reason": "ContainerCreating"}}}])
def test_no_signal_while_an_attempt_runs(change):
    """Even for another object's cause. The hook could succeed during the rollback."""
    helm = with_workload(with_pull_error("not found"), "pricing")
    job = add_hook(helm, Snapshot.of("job-still-running"), "post-upgrade")
    statuses(hook_pods(helm)[0])[-1].update(change)
    helm.apply()

    def script(elapsed):
        retrying(helm.shop.snapshot)(elapsed)
        if elapsed > 200:
            job["status"] = {"conditions": [{"type": "Complete", "status": "True"}]}

    assert helm.upgrade(script).result == "lasting-cause"
    assert helm.signalled_at > 200


@pytest.mark.parametrize("is_broken", [True, False])
def test_helm_fails_by_itself(is_broken):
    """The answer has the cause that we saw before its rollback."""
    helm = (
        with_workload(Snapshot.of("crash-with-last-words"), "search") if is_broken else Helm(Shop())
    )
    helm.apply()

    def script(elapsed):
        if elapsed > 20:
            helm.history[1]["status"] = "failed"
            helm.shop.snapshot.objects[:] = Shop().snapshot.objects
        if elapsed > 200 and helm.status is None:
            helm.end(1)
            helm.add_rollback()

    run = helm.upgrade(script)
    assert (run.status, run.result, helm.signalled_at) == (1, "helm-failed", None)
    assert ("keeps crashing" in run.document["answer"]) == is_broken


def test_a_hook_that_helm_has_deleted():
    """The watches have kept the Job, its pod and the log."""
    snapshot = with_retries_left(ERROR)
    job = snapshot.manifest("Job", "migrate")
    job["status"] = {"conditions": [{"type": "Failed", "status": "True"}]}
    keeper = Keeper(Replay(snapshot), logs=True)
    for item in snapshot.send(Listing("jobs,pods", "shop")).objects:
        keeper.take(item)
    snapshot.objects.clear()
    snapshot.logs.clear()
    assert [item.name for item in keeper.send(Listing("jobs", "shop")).objects] == ["migrate"]
    (pod,) = keeper.send(Listing("pods", "shop")).objects
    assert keeper.send(Log("shop", pod.name, pod.pod.containers[0].name)).output == ERROR


def test_a_later_revision_of_somebody_else():
    """The status is 2, and nothing advises a rollback."""
    helm = with_workload(Snapshot.of("readiness-gets-404"), "api")

    def script(elapsed):
        helm.end(0)
        if elapsed > 30 and len(helm.history) == 2:
            helm.history.append({"revision": 3, "status": "deployed"})

    run = helm.upgrade(script)
    assert (run.status, run.result, run.document["rollback"]) == (2, "replaced", None)


def test_an_unreadable_cluster():
    """Helm goes on, because we have no verdict."""
    helm = Helm(Shop())
    helm.shop.snapshot.forbidden = {"pods"}
    run = helm.upgrade(lambda elapsed: elapsed > 100 and helm.end(0))
    assert (run.status, helm.signalled_at) == (2, None)


def test_an_idle_minute():
    """Each of Helm's queries makes two requests."""
    helm = with_workload(Snapshot.of("readiness-gets-404"), "api")
    helm.upgrade(lambda _: None, "--timeout=10m")
    assert (len(helm.shop.snapshot.requests) + 2 * len(helm.queries)) / 10 <= 50


@pytest.mark.parametrize(
    ("words", "env", "options"),
    [
        ("helm -n shop upgrade --timeout 5m -f a.yaml shop c", {}, ["--namespace=shop"]),
        ("/opt/helm3 install --wait shop c -nshop", {"HELM_NAMESPACE": "x"}, ["--namespace=shop"]),
        ("helm upgrade -in shop shop c --dry-run=none", {}, ["--namespace=shop"]),
        ("helm upgrade shop c", {"HELM_KUBECONTEXT": "prod"}, ["--kube-context=prod"]),
        ("helm upgrade shop c --kubeconfig a", {}, ["--kubeconfig=a"]),
    ],
)
def test_helms_arguments(words, env, options):
    """The queries go to the same release."""
    helm = Helm(Shop())
    assert helm.upgrade(lambda _: helm.end(0), words=words.split(), env=env).status == 0
    assert helm.queries[1][1:] == ["history", "shop", "--output=json", *options]


@pytest.mark.parametrize("status", [0, 1])
def test_a_dry_run(status):
    """It needs no cluster."""
    helm = Helm(Shop())
    run = helm.upgrade(lambda _: helm.end(status), words=(*UPGRADE, "--dry-run"))
    assert (run.status, helm.shop.snapshot.requests) == (status, [])


@pytest.mark.parametrize(
    ("options", "words", "message"),
    [
        ("", "kubectl apply -f hunter2", "precheck rollout -f app.yaml"),
        ("", "helmfile apply hunter2", "precheck rollout -f app.yaml"),
        ("", "helm rollback hunter2", "helm get manifest NAME | precheck rollout -f -"),
        ("", "helm install ./hunter2 --generate-name", "the name of the release"),
        ("", "helm upgrade shop c --kube-token hunter2", "into a kubeconfig"),
        ("", "helm upgrade shop c -n hunter2!", "namespace is not valid"),
        ("--namespace=other", "helm upgrade shop hunter2", "give it only to Helm"),
        ("--context=prod", "helm upgrade shop hunter2", "give it only to Helm"),
        ("orders", "helm upgrade shop hunter2", "only one of them"),
    ],
)
def test_errors(options, words, message):
    """Helm does not start, and the message does not repeat its arguments."""
    helm = Helm(Shop())
    run = helm.upgrade(lambda _: None, *options.split(), words=words.split())
    assert (run.status, helm.has_started) == (2, False)
    assert message in run.log
    assert "hunter2" not in run.log


def test_a_repeated_release():
    """A rollback to the same manifests would restore the fault."""
    helm = with_workload(Snapshot.of("crash-with-last-words"), "search")
    helm.manifests[2] = helm.manifests[1]
    run = helm.upgrade(retrying(helm.shop.snapshot))
    assert (run.status, run.document["rollback"]) == (1, None)
    assert "Revision 1 has the same manifests" in run.notes


def test_the_log_has_the_answer_beside_json():
    """A pipeline that saves the JSON still shows people the cause, and the way back."""
    helm = Helm(Shop())
    helm.shop.service["spec"]["selector"] = {"app": "odrers"}
    run = helm.upgrade(lambda _: helm.end(0))
    assert run.kinds == ["selector"]
    assert "has no ready endpoints" in run.log
    assert "Next: helm rollback shop 1" in run.log
