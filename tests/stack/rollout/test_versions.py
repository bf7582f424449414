"""`-f` follows the version in the file."""

import pytest

from tests.stack.rollout.objects import Shop
from tests.stack.rollout.simulation import retrying, rollout
from tests.stack.snapshot import Snapshot

DIGEST, OTHER_DIGEST = "@sha256:" + "a" * 64, "@sha256:" + "b" * 64


def with_images(wanted, live):
    shop = Shop()
    container = shop.template["spec"]["containers"][0]
    container["image"] = wanted
    manifests = shop.manifests
    container["image"] = live
    return shop, manifests, container


@pytest.mark.parametrize(
    ("wanted", "live"),
    [
        ("shop:2", "mirror.example:5000/hub/library/shop:2"),
        ("docker.io/library/shop:2", "shop:2"),
        ("ghcr.io/team/shop:2", "mirror.example/team/shop:2"),
        ("shop", "shop:latest"),
        ("shop:2", f"shop:2{DIGEST}"),
        (f"shop:2{DIGEST}", f"mirror.example/copy{DIGEST}"),
    ],
)
def test_the_same_image(wanted, live):
    """A mirror's prefix or an added digest does not matter."""
    shop, manifests, _ = with_images(wanted, live)
    run = rollout(shop.snapshot, manifests=manifests)
    assert (run.result, run.notes) == ("up", "")


def test_a_bare_digest():
    """It may be that of the tag, so it gets a note."""
    shop, manifests, _ = with_images("shop:2", f"shop{DIGEST}")
    run = rollout(shop.snapshot, manifests=manifests)
    assert run.result == "up"
    assert "only by a digest" in run.notes


@pytest.mark.parametrize(
    ("wanted", "live"),
    [
        ("shop:2", "shop:1"),
        ("shop:2", "workshop:2"),
        ("a/shop:2", "b/shop:2"),
        ("shop:2", f"shop:1{DIGEST}"),
        (f"shop:2{DIGEST}", f"shop:2{OTHER_DIGEST}"),
    ],
)
def test_another_image(wanted, live):
    """The command waits, and says which one the cluster has."""
    shop, manifests, _ = with_images(wanted, live)
    run = rollout(shop.snapshot, "--timeout=5s", manifests=manifests)
    assert (run.result, run.states["deployment/orders"]) == ("timeout", "not-applied")
    assert f"has the image {live}, not {wanted}" in run.document["answer"]


def test_a_file_that_is_applied_later():
    """A GitOps controller may need minutes, also for a new object."""
    shop, manifests, container = with_images("shop:2", "shop:1")
    shop.snapshot.objects.remove(shop.service)

    def script(elapsed):
        container["image"] = "shop:2" if elapsed > 100 else "shop:1"
        if elapsed > 200:
            shop.snapshot.objects.append(shop.service)

    run = rollout(shop.snapshot, manifests=manifests, script=script)
    assert run.result == "up"
    assert run.seconds > 200


def test_the_faults_of_the_old_version():
    """The file may be their fix, even for a workload whose image stays."""
    shop, manifests, _ = with_images("shop:2", "shop:1")
    broken = Snapshot.of("crash-with-last-words")
    shop.snapshot.objects += broken.objects
    manifests.append(broken.manifest("Deployment", "search"))
    run = rollout(
        shop.snapshot, "--timeout=200s", manifests=manifests, script=retrying(shop.snapshot)
    )
    assert (run.result, run.kinds) == ("timeout", ["starting"])


@pytest.mark.parametrize("has_others", [False, True])
def test_a_workload_that_never_exists(has_others):
    """If nothing else of the file exists, either, the error comes at once."""
    shop = Shop()
    manifests = shop.manifests[: 1 + has_others]
    shop.snapshot.objects.remove(shop.deployment)
    run = rollout(shop.snapshot, "--timeout=70s", manifests=manifests)
    assert run.status == 2
    assert "there is no deployment orders" in run.log
    assert ("1:00" in run.log) == has_others


def test_a_version_that_somebody_replaces():
    """Status 1 would make a script roll back the other release."""
    shop, manifests, container = with_images("shop:2", "shop:2")
    shop.deployment["status"]["availableReplicas"] = 0

    def script(elapsed):
        if elapsed > 30:
            container["image"] = "shop:1"
            shop.deployment["status"]["availableReplicas"] = 1

    run = rollout(shop.snapshot, manifests=manifests, script=script)
    assert (run.status, run.result) == (2, "replaced")
    assert "shop:1" in run.document["answer"]
