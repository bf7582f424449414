"""The README and the guides show real runs. `PRECHECK_SNAPSHOTS=write` renews them."""

import pytest

from service_precheck.stack.rollout.sources.gitops import git
from tests.stack.rollout.gitops import LATER, OLD, OURS, ArgoCd, Flux, revision
from tests.stack.rollout.helm import Helm
from tests.stack.rollout.objects import Shop
from tests.stack.rollout.simulation import (
    check_example,
    manifests_of,
    replace_workload,
    retrying,
    rollout,
    use_a_terminal,
)
from tests.stack.snapshot import Snapshot
from tests.stack.why.situations import ago

TEXT = "--output=text"
UPGRADE = "helm upgrade --install shop ./chart --atomic"
GITOPS = "docs/guides/gitops.md"
FOLLOW_APPS = "kustomization/apps --revision HEAD"


@pytest.fixture(autouse=True)
def _terminal(monkeypatch):
    use_a_terminal(monkeypatch)


def test_a_crash():
    """The README's answer quotes the application's log."""
    snapshot = Snapshot.of("crash-with-last-words")
    run = rollout(snapshot, "deployment/search", TEXT, script=retrying(snapshot))
    assert run.status == 1
    check_example("crash", "deployment/search", run.log + run.stdout, "README.md")


def test_a_file():
    """One workload waits for another, which lacks its Secret."""
    run = rollout(Snapshot.of("secret-missing"), TEXT, manifests=manifests_of("secret-missing"))
    assert run.status == 1
    check_example("secret-missing", "-f app.yaml", run.log + run.stdout)


def test_a_wrong_selector_with_helm():
    """Helm succeeds. The guide leaves out the progress."""
    helm = Helm(Shop())
    helm.shop.service["spec"]["selector"] = {"app": "odrers"}
    run = helm.upgrade(lambda _: helm.end(0), TEXT, words=UPGRADE.split())
    assert run.status == 1
    check_example("helm-selector", f"-- {UPGRADE}", f"...\n{run.stdout}")


def test_a_longer_grace_period():
    """The Secret appears after the default period, and the new pod then starts."""
    snapshot, healthy = Snapshot.of("secret-missing"), Snapshot.of("all-is-up")
    created = ago(snapshot, 0)

    def script(elapsed):
        if elapsed > 95:
            replace_workload(snapshot, "api", healthy, "orders")
            snapshot.manifest("Pod", "api")["metadata"]["creationTimestamp"] = created

    arguments = "api --grace 3m"
    run = rollout(snapshot, *arguments.split(), TEXT, script=script)
    assert run.status == 0
    check_example("grace", arguments, run.log + run.stdout)


def test_a_timeout():
    """A readiness probe keeps failing."""
    arguments = "api --timeout 2m"
    run = rollout(Snapshot.of("readiness-gets-404"), *arguments.split(), TEXT)
    assert run.status == 1
    check_example("timeout", arguments, f"...\n{run.log.splitlines()[-2]}\n\n{run.stdout}")


def test_a_note():
    """The Service has a port that the pods do not declare."""
    shop = Shop()
    shop.service["spec"]["ports"][0]["targetPort"] = 8002
    run = rollout(shop.snapshot, TEXT, manifests=shop.manifests)
    assert run.status == 0
    check_example("note", "-f app.yaml", run.log + run.stdout)


def test_a_live_commit():
    """Argo CD finds the commit after 40 seconds."""
    shop = ArgoCd()

    def script(elapsed):
        shop.status["sync"]["revision"] = OURS if elapsed > 40 else OLD

    run = shop.follow(TEXT, script=script, parents=[OLD])
    assert run.status == 0
    check_example("commit-live", "application/shop --revision HEAD", run.log + run.stdout, GITOPS)


def test_a_broken_commit():
    """Flux has applied a Deployment that runs out of memory."""
    shop = Flux(Snapshot.of("out-of-memory"))
    shop.snapshot.discovery = {}
    shop.apps["status"]["inventory"]["entries"].clear()
    shop.own(shop.apps, shop.snapshot.manifest("Deployment", "catalog"))
    run = shop.follow(TEXT, script=retrying(shop.snapshot), parents=[OLD])
    assert run.status == 1
    check_example("commit", FOLLOW_APPS, run.log + run.stdout, GITOPS)


def test_a_later_commit(monkeypatch):
    """The clone shows that it contains ours."""
    monkeypatch.setattr(git, "is_known", lambda name: name in (OURS, LATER))
    monkeypatch.setattr(git, "is_ancestor", lambda *commits: commits == (OURS, LATER))
    shop = Flux()
    shop.source["status"]["artifact"]["revision"] = revision(LATER)
    for field in ("lastAppliedRevision", "lastAttemptedRevision"):
        shop.apps["status"][field] = revision(LATER)
    run = shop.follow(TEXT, parents=[OLD])
    assert run.status == 0
    check_example("later-commit", FOLLOW_APPS, run.log + run.stdout, GITOPS)
