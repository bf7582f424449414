"""`--revision` follows a commit through Flux. The cluster's tests have the real controllers."""

import pytest

from tests.stack.rollout.gitops import LATER, OLD, OURS, SOURCES, Flux, revision
from tests.stack.rollout.simulation import retrying
from tests.stack.snapshot import Snapshot

SHORT = "--timeout=90s"


def crashing():
    """Return a shop whose Kustomization has the crashing Deployment `search`."""
    shop = Flux(Snapshot.of("crash-with-last-words"))
    shop.snapshot.discovery = {}
    shop.apps["status"]["inventory"]["entries"].clear()
    shop.members = [shop.snapshot.manifest("Deployment", "search")]
    shop.own(shop.apps, *shop.members)
    return shop


def test_a_live_commit():
    """The result names the commit, and the members from the inventory."""
    run = Flux().follow()
    assert (run.status, run.states) == (0, {"deployment/orders": "up", "service/orders": "up"})
    assert run.document["revision"] == {"commit": OURS, "later": None}


@pytest.mark.parametrize("other", [OLD, LATER])
def test_another_commit(other):
    """Its healthy pods prove nothing. The wait shows how to end it, and costs few requests."""
    shop = Flux()
    shop.source["status"]["artifact"]["revision"] = revision(other)
    shop.snapshot.forbidden = {"pods"}
    run = shop.follow("--timeout=5m")
    assert (run.status, run.result) == (1, "timeout")
    progress, _, _ = run.log.partition("\n\n")
    assert progress.count("flux reconcile source git config -n shop") == 1
    assert "git fetch" in run.log
    assert len(shop.snapshot.requests) <= 5 * 60


def test_a_fix_on_top_of_a_broken_commit():
    """Neither the crash nor the error counts while Flux is at the earlier commit."""
    shop = crashing()
    shop.fail("BuildFailed", "kustomize build failed: absent.yaml", at=OLD)
    run = shop.follow("--timeout=5m", script=retrying(shop.snapshot))
    assert (run.result, run.kinds) == ("timeout", ["starting"])


@pytest.mark.parametrize(
    ("message", "retry", "result", "seconds"),
    [
        ("kustomize build failed: absent.yaml", "1m", "lasting-cause", range(5)),
        ('dry-run failed (Invalid): Job.batch "a" is invalid: x', "1m", "lasting-cause", range(5)),
        ("kustomize build failed: https://git.example/base: 503", "1m", "timeout", [300]),
        ("failed calling webhook", "1m", "timeout", [300]),
        ("failed calling webhook", "10m", "lasting-cause", range(60, 65)),
    ],
)
def test_an_error(message, retry, result, seconds):
    """If a retry may cure it, the command waits for one, unless that comes after the timeout."""
    shop = Flux()
    shop.apps["spec"]["retryInterval"] = retry
    shop.fail("ReconciliationFailed", message)
    run = shop.follow("--timeout=5m")
    assert (run.result, run.kinds) == (result, ["flux"])
    assert int(run.seconds) in seconds


def test_an_error_that_repeats_a_secret():
    """The API server quotes the values that it rejects."""
    shop = Flux()
    shop.fail("ReconciliationFailed", 'Secret "a" is invalid: data: Invalid value: "hunter2"')
    run = shop.follow()
    assert "is invalid" in run.stdout
    assert "hunter2" not in run.stdout + run.log


@pytest.mark.parametrize(("kinds", "status"), [([], 0), (["Certificate"], 0), (["Widget"], 1)])
def test_a_health_check_that_has_timed_out(kinds, status):
    """The pods decide, unless the message names a kind with the user's own rule."""
    shop = Flux()
    shop.apps["spec"] |= {"wait": True, "healthCheckExprs": [{"kind": kind} for kind in kinds]}
    message = "timeout waiting for: [Widget/shop/one status: 'InProgress']"
    shop.fail("HealthCheckFailed", message)
    shop.report(shop.apps, "Healthy", "False", "HealthCheckFailed", message)
    assert shop.follow(SHORT).status == status


@pytest.mark.parametrize("change", ["parent", "spec", "child", "suspended child"])
def test_a_part_that_lags_behind(change):
    """Ready alone proves nothing."""
    shop = Flux()
    if change == "parent":
        shop.kustomization("cluster", shop.apps, at=OLD)
    elif change == "spec":
        shop.apps["metadata"]["generation"] = 2
    else:
        shop.own(shop.apps, shop.kustomization("child", at=OLD, suspend=change != "child"))
    run = shop.follow(SHORT)
    assert run.kinds == (["off"] if change == "suspended child" else ["starting"])


@pytest.mark.parametrize(
    ("url", "status"),
    [("https://git.example/other", 0), ("ssh://git@git.example:22/config.git", 1)],
)
def test_a_child_with_another_source(url, status):
    """It needs our commit only if that source has the same branch."""
    shop = Flux()
    shop.source["spec"]["ref"] = {"branch": "main"}
    shop.repository("second", OLD)["spec"] = {"url": url, "ref": {"name": "refs/heads/main"}}
    source = {"kind": "GitRepository", "name": "second"}
    shop.own(shop.apps, shop.kustomization("child", at=OLD, sourceRef=source))
    assert shop.follow(SHORT).status == status


@pytest.mark.parametrize(("name", "kind"), [("absent", "missing"), ("apps", "cycle")])
def test_a_dependency_that_cannot_become_ready(name, kind):
    """The command stops after the grace period."""
    shop = Flux()
    shop.apps["spec"]["dependsOn"] = [{"name": name}]
    shop.fail("DependencyNotReady", "not ready", at=OLD)
    run = shop.follow()
    assert (run.result, run.kinds) == ("lasting-cause", [kind])


@pytest.mark.parametrize("root", ["kustomization/apps", "hr/web"])
@pytest.mark.parametrize("change", ["", "spec", "chart", "parent", "values"])
def test_a_helm_release(root, change):
    """It is live only with the spec, the chart and the values that the commit has set."""
    shop = Flux()
    release = shop.helm_release(valuesFrom=[{"kind": "ConfigMap", "name": "values"}])
    shop.own(
        shop.apps, shop.add_other("ConfigMap", "values", "v1", age=2 if change == "values" else 9)
    )
    if change == "spec":
        release["metadata"]["generation"] = 2
    if change == "chart":
        shop.chart["status"]["artifact"]["revision"] = "2.1.0"
    if change == "parent":
        shop.apps["status"]["lastAppliedRevision"] = revision(OLD)
    assert shop.follow(SHORT, root=root).result == ("timeout" if change else "up")


@pytest.mark.parametrize("kind", ["ConfigMap", "OCIRepository"])
def test_an_input_from_a_sibling(kind):
    """Until that has the commit, the values or the chart may still change."""
    shop = Flux()
    release = shop.helm_release(valuesFrom=[{"kind": "ConfigMap", "name": "own"}])
    if kind == "ConfigMap":
        item = shop.add_other(kind, "own", "v1", age=99)
    else:
        item = shop.object(kind, "own", SOURCES, {}, {"artifact": {"revision": "2.0.0"}})
        release["spec"] = {"chartRef": {"kind": kind, "name": "own"}}
    sibling = shop.kustomization("sibling", item, at=OLD)
    assert shop.follow(SHORT, root="hr/web").result == "timeout"
    sibling["status"] |= dict.fromkeys(
        ("lastAppliedRevision", "lastAttemptedRevision"), revision(OURS)
    )
    assert shop.follow(SHORT, root="hr/web").result == "up"


def test_an_object_that_flux_leaves_alone():
    """The result says that it may lack the commit."""
    shop = Flux()
    shop.deployment["metadata"]["labels"]["kustomize.toolkit.fluxcd.io/reconcile"] = "disabled"
    assert "Flux does not update deployment/orders" in shop.follow().notes


def test_a_forced_push_back_to_the_last_success():
    """Flux has applied the dropped commit since, although its health check has not passed."""
    shop = Flux()
    shop.apps["status"]["lastAttemptedRevision"] = revision(LATER)
    shop.report(shop.apps, "Ready", "Unknown", "Progressing")
    assert shop.follow(SHORT).result == "timeout"


@pytest.mark.parametrize(
    ("artifact", "field", "attempted"),
    [
        ("1.18.2", "lastAttemptedRevision", "v1.18.2"),
        ("1.18.2@sha256:ab", "lastAttemptedRevisionDigest", "sha256:ab"),
        ("latest@sha256:ab", "lastAttemptedRevisionDigest", "latest@sha256:ab"),
    ],
)
def test_the_forms_of_a_version(artifact, field, attempted):
    """The source and the HelmRelease may spell it differently."""
    shop = Flux()
    shop.helm_release()["status"][field] = attempted
    shop.chart["status"]["artifact"]["revision"] = artifact
    assert shop.follow(SHORT).result == "up"


@pytest.mark.parametrize(("interval", "seconds"), [("3m", range(220, 260)), ("1h", range(60, 65))])
def test_a_version_that_is_not_in_the_index(interval, seconds):
    """It may be new, so the command waits for the next poll, unless that is after the timeout."""
    shop = Flux()
    shop.helm_release()
    shop.snapshot.manifest("HelmRepository", "charts")["spec"]["interval"] = interval
    shop.report(shop.chart, "Ready", "False", "InvalidChartReference", "no version matching 3.0.0")
    run = shop.follow()
    assert run.result == "lasting-cause"
    assert int(run.seconds) in seconds
    assert "flux reconcile source helm charts" in run.stdout


def test_a_child_that_is_pinned_to_an_earlier_commit():
    """It is up, with a note."""
    shop = Flux()
    shop.repository("tag", OLD)
    source = {"kind": "GitRepository", "name": "tag"}
    shop.own(shop.apps, shop.kustomization("child", at=OLD, sourceRef=source))
    assert "gitrepository/tag still has the earlier commit" in shop.follow(parents=[OLD]).notes


def test_a_chart_that_does_not_build():
    """Flux keeps the old chart, and the HelmRelease stays Ready."""
    shop = Flux()
    shop.helm_release()
    shop.chart["spec"] = {"sourceRef": {"kind": "GitRepository", "name": "config"}}
    shop.chart["status"]["observedSourceArtifactRevision"] = revision(OURS)
    assert "the commit's parent" in shop.follow().notes
    shop.report(shop.chart, "ArtifactInStorage", "True", "Succeeded")
    shop.report(shop.chart, "Ready", "False", "MetadataError", "chart.metadata.version is required")
    run = shop.follow()
    assert (run.result, run.kinds) == ("lasting-cause", ["flux"])


@pytest.mark.parametrize(
    ("status", "reason", "age", "result"),
    [
        ("True", "Succeeded", 8, "timeout"),
        ("False", "ReconciliationFailed", 8, "timeout"),
        ("Unknown", "Progressing", 1, "timeout"),
        ("False", "ReconciliationFailed", 1, "lasting-cause"),
        ("True", "Succeeded", 1, "up"),
    ],
)
def test_changed_variables(status, reason, age, result):
    """Only the outcome of an attempt after the change counts."""
    shop = Flux()
    shop.kustomization("settings", shop.add_other("ConfigMap", "variables", "v1", age=5))
    shop.apps["spec"]["postBuild"] = {
        "substituteFrom": [{"kind": "ConfigMap", "name": "variables"}]
    }
    shop.report(shop.apps, "Ready", status, reason, 'Service "a" is invalid: x', age)
    assert shop.follow(SHORT).result == result


def test_values_that_helm_is_just_reading():
    """The HelmRelease is still Ready from its last upgrade."""
    shop = Flux()
    release = shop.helm_release(valuesFrom=[{"kind": "ConfigMap", "name": "values"}])
    shop.own(shop.apps, shop.add_other("ConfigMap", "values", "v1", age=5))
    shop.report(release, "Reconciling", "True", "Progressing", "Fulfilling prerequisites", age=0)
    assert shop.follow(SHORT).result == "timeout"
    shop.snapshot.forbidden = {"configmaps"}
    assert "configmap/values" in shop.follow().notes


def test_a_helm_release_without_an_inventory():
    """With an older Flux, the labels show its workloads."""
    shop = crashing()
    del shop.helm_release()["status"]["inventory"]
    assert shop.follow(script=retrying(shop.snapshot)).kinds == ["crash"]


def test_a_job_that_has_expired_long_ago():
    """It stays in the inventory of a HelmRelease."""
    shop = Flux()
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "a", "namespace": "shop"}}
    shop.own(shop.helm_release(), job)
    assert shop.follow().status == 0


def test_a_rollback_deletes_the_crash():
    """The answer still has the log."""
    shop = crashing()
    release = shop.helm_release()
    shop.report(release, "Ready", "Unknown", "Progressing", "Running 'upgrade' action")
    shop.applied(shop.members[0], 5)
    retry = retrying(shop.snapshot)

    def script(elapsed):
        retry(elapsed)
        if elapsed > 20:
            shop.snapshot.objects[:] = [
                i for i in shop.snapshot.objects if i["kind"] not in ("Pod", "Deployment")
            ]
            shop.report(release, "Released", "False", "UpgradeFailed", "context deadline exceeded")
            shop.report(release, "Remediated", "True", "RollbackSucceeded")
            shop.report(release, "Stalled", "True", "RetriesExceeded")
            shop.report(release, "Ready", "False", "RollbackSucceeded")

    run = shop.follow(script=script)
    assert (run.result, run.kinds) == ("lasting-cause", ["crash", "flux"])
    assert "its log ends with" in run.stdout
    assert "rolled it back" in run.stdout


def test_many_namespaces():
    """While one part is late, the command does not read the settled namespaces again."""
    shop = Flux()
    for number in range(30):
        deployment, service = shop.manifests
        deployment["spec"]["replicas"] = 0
        deployment["status"] = {"observedGeneration": deployment["metadata"]["generation"]}
        for item in (deployment, service):
            item["metadata"]["namespace"] = f"team-{number}"
            shop.snapshot.objects.append(item)
            shop.own(shop.apps, item)
    shop.own(shop.apps, shop.kustomization("child", at=OLD))
    counts = []
    run = shop.follow("--timeout=5m", script=lambda _: counts.append(len(shop.snapshot.requests)))
    assert run.result == "timeout"
    assert list(run.states.values()).count("not-up") == 1
    assert len(shop.snapshot.requests) - counts[1] <= 4 * 60


@pytest.mark.parametrize(
    ("spec", "words"),
    [
        ({"kubeConfig": {"secretRef": {"name": "a"}}}, "deploys to another cluster"),
        ({"sourceRef": {"kind": "Bucket", "name": "files"}}, "has no commits"),
        ({"sourceRef": {"kind": "OCIRepository", "name": "files"}}, "has no annotation"),
        ({"sourceRef": {"kind": "GitRepository", "name": "absent"}}, "does not exist"),
    ],
)
def test_what_it_cannot_follow(spec, words):
    """The status is 2, with the reason."""
    shop = Flux()
    for kind in ("Bucket", "OCIRepository"):
        shop.object(kind, "files", SOURCES, {}, {"artifact": {"revision": f"sha256:{'0' * 64}"}})
    shop.apps["spec"] |= spec
    run = shop.follow()
    assert run.status == 2
    assert words in run.log


def test_without_the_right_to_list():
    """The error names the kind and the rights."""
    shop = Flux()
    shop.snapshot.forbidden = {"gitrepositories.source.toolkit.fluxcd.io"}
    run = shop.follow()
    assert run.status == 2
    assert "list and watch" in run.log
