"""`--revision` follows a commit through Argo CD. The cluster's tests have the real controller."""

import pytest

from tests.stack.rollout.gitops import OLD, OURS, ArgoCd

SHORT = "--timeout=90s"
UNBUILDABLE = "`kustomize build <path>/shop` failed: absent.yaml"


@pytest.mark.parametrize("synced", [OURS, OLD])
@pytest.mark.parametrize("health", ["Healthy", "Progressing"])
def test_a_live_commit(synced, health):
    """One that changes nothing gets no sync. Argo CD's own view of the health does not count."""
    shop = ArgoCd()
    shop.status["operationState"]["syncResult"]["revision"] = synced
    shop.status["health"] = {"status": health}
    run = shop.follow()
    assert (run.status, run.states) == (0, {"deployment/orders": "up", "service/orders": "up"})


def test_the_previous_commit():
    """It is Synced and Healthy, too."""
    shop = ArgoCd()
    shop.status["sync"]["revision"] = OLD
    run = shop.follow(SHORT)
    assert run.result == "timeout"
    assert "argocd app get shop --refresh" in run.log


@pytest.mark.parametrize("automated", [None, {"enabled": False}, {}])
def test_a_manual_sync(automated):
    """The command only shows how to start it."""
    shop = ArgoCd()
    shop.leave_unsynced()
    shop.application["spec"]["syncPolicy"]["automated"] = automated
    run = shop.follow(SHORT)
    assert run.result == "timeout"
    assert ("argocd app sync shop" in run.log) == (automated != {})


@pytest.mark.parametrize("form", ["dry run", "old spec", "some objects"])
def test_a_sync_that_has_not_applied_everything(form):
    """Its success at our commit proves nothing."""
    shop = ArgoCd()
    shop.status["sync"]["status"] = shop.status["resources"][0]["status"] = "OutOfSync"
    if form == "dry run":
        shop.status["operationState"]["operation"] = {"sync": {"dryRun": True}}
    elif form == "old spec":
        shop.application["spec"]["source"]["helm"] = {"values": "replicas: 2"}
    else:
        del shop.status["operationState"]["syncResult"]["resources"][0]
    assert shop.follow(SHORT).result == "timeout"


def test_a_drift_after_the_sync():
    """A webhook may change an object, so that it never looks Synced."""
    shop = ArgoCd()
    shop.status["sync"]["status"] = shop.status["resources"][0]["status"] = "OutOfSync"
    run = shop.follow()
    assert run.status == 0
    assert "deployment/orders as OutOfSync" in run.notes


def test_a_commit_without_a_sync():
    """A changed hook alone starts none."""
    shop = ArgoCd()
    shop.status["operationState"] = {"phase": "Failed", "syncResult": {"revision": OLD}}
    notes = shop.follow().notes
    assert "no hook" in notes
    assert "has failed" in notes


@pytest.mark.parametrize(("prune", "result"), [(False, "up"), (True, "timeout")])
def test_a_removed_object(prune, result):
    """The command waits for its deletion only if Argo CD will do that."""
    shop = ArgoCd()
    shop.leave_unsynced()
    shop.status["resources"][0]["requiresPruning"] = True
    shop.application["spec"]["syncPolicy"]["automated"] = {"prune": prune}
    assert shop.follow(SHORT).result == result


@pytest.mark.parametrize(
    ("error_age", "compared_age", "parent", "result"),
    [
        (0, 0, "", "lasting-cause"),
        # A webhook was quicker than the command.
        (5, 5, OLD, "lasting-cause"),
        (5, 5, "e" * 40, "timeout"),
        # The error is older than the commit, and Argo CD may remember the branch.
        (100, 0, "e" * 40, "timeout"),
        (100, -180, "e" * 40, "lasting-cause"),
    ],
)
def test_a_source_that_does_not_build(error_age, compared_age, parent, result):
    """The status names no commit, so the error counts only if it must be ours."""
    shop = ArgoCd()
    error = {"type": "ComparisonError", "message": UNBUILDABLE}
    shop.status["conditions"] = [error | {"lastTransitionTime": shop.ago(error_age)}]
    shop.status |= {
        "sync": {"status": "Unknown", "revision": "main"},
        "reconciledAt": shop.ago(compared_age),
    }
    shop.status["operationState"]["syncResult"]["revision"] = OLD
    run = shop.follow(SHORT, parents=[parent] if parent else [])
    assert run.result == result
    assert "absent.yaml" in run.stdout


def test_an_outage_of_the_git_server():
    """It is not a fault of the commit, however often Argo CD tries."""
    shop = ArgoCd()
    error = {"type": "ComparisonError", "message": "failed to list refs: 503"}
    shop.status["conditions"] = [error | {"lastTransitionTime": shop.ago(0)}]
    run = shop.follow("--timeout=5m", script=lambda _: shop.status.update(reconciledAt=shop.ago(0)))
    assert (run.result, run.kinds) == ("timeout", ["argo-cd"])


@pytest.mark.parametrize("has_running_hook", [False, True])
def test_an_earlier_sync_that_is_stuck(has_running_hook):
    """The hint never ends a running hook."""
    shop = ArgoCd()
    shop.leave_unsynced()
    shop.status["health"] = {"status": "Degraded"}
    operation = shop.status["operationState"]
    operation["phase"] = "Running"
    if has_running_hook:
        operation["syncResult"]["resources"] = [{"hookType": "Sync", "hookPhase": "Running"}]
    run = shop.follow(SHORT)
    assert run.result == "timeout"
    assert ("terminate-op" in run.log) != has_running_hook


@pytest.mark.parametrize("change", ["", "fetch", "sync", "running sync", "spec"])
@pytest.mark.parametrize("form", ["annotation", "label", "chart"])
def test_an_application_that_another_one_applies(change, form):
    """The commit may change its spec. For a chart from a registry, only the parent has it."""
    shop = ArgoCd()
    parent = shop.add_application("root", shop.application)
    metadata = shop.application["metadata"]
    if form == "label":
        metadata["labels"] = {"app.kubernetes.io/instance": "root"}
    else:
        tracking = "root:argoproj.io/Application:shop/shop"
        metadata["annotations"] = {"argocd.argoproj.io/tracking-id": tracking}
    if form == "chart":
        compared, synced = shop.status["sync"], shop.status["operationState"]["syncResult"]
        compared["revision"] = synced["revision"] = "2.0.0"
        for holder in (shop.application["spec"], compared["comparedTo"], synced):
            holder["source"]["chart"] = "shop"
    if change == "fetch":
        parent["status"]["sync"]["revision"] = OLD
    if change == "sync":
        shop.leave_unsynced(parent)
    if change == "running sync":
        shop.leave_unsynced(parent)
        parent["status"]["operationState"]["syncResult"] |= {"revision": OURS, "resources": []}
    if change == "spec":
        shop.application["spec"]["source"]["path"] = "other"
    assert shop.follow(SHORT).result == ("timeout" if change else "up")


@pytest.mark.parametrize("words", ["another cluster", "contains other Applications", "no commit"])
def test_what_it_cannot_follow(words):
    """The status is 2, with the reason."""
    shop = ArgoCd()
    spec = shop.application["spec"]
    if words == "another cluster":
        spec["destination"] = {"server": "https://staging.example"}
    elif words == "no commit":
        spec["source"]["chart"] = "shop"
    else:
        shop.status["resources"].append(
            {"group": "argoproj.io", "kind": "Application", "name": "a"}
        )
    run = shop.follow()
    assert run.status == 2
    assert words in run.log


@pytest.mark.parametrize(("age", "kind"), [(60, "starting"), (3600, "address")])
def test_why_names_an_ingress(age, kind):
    """Without an address, it keeps the Application Progressing."""
    shop = ArgoCd()
    shop.add("Ingress", "front", "networking.k8s.io/v1", age=age, spec={})
    application = shop.add_application("front", *shop.members)
    application["status"]["health"] = {"status": "Progressing"}
    (cause,) = shop.snapshot.document("application/front")["causes"]
    assert cause["kind"] == kind
    assert "the Ingress front has no external address" in cause["text"]
