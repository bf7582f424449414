"""The score of the benchmark on public repositories."""

import json
from dataclasses import replace

import pytest

from bench.repositories.labels import HALVES, Application, Repository, read_half
from bench.repositories.score import Count, Wait, read_waits, score

LIMIT = "#timeout=2m&on-timeout=start"
SHOP = Application(
    "shop",
    ["shop/web"],
    needs={"postgresql": ["DATABASE_URL", "db"]},
    optional={"redis": ["cache"]},
)


@pytest.mark.parametrize(
    ("target", "scheme", "expected"),
    [
        ("tcp://pooler:5432", "postgresql", [Count.COMPLETE]),
        ("env(DATABASE_URL)", "", [Count.COMPLETE, Count.BY_NAME]),
        ("tcp://db.shop:6000", "", [Count.COMPLETE, Count.BY_NAME]),
        ("env(DATABASE_URL)", "mysql", [Count.NONE]),
        ("env(OLD_DATABASE_URL)", "", [Count.NONE]),
        ("tcp://cache.db:6000", "", [Count.NONE]),
    ],
)
def test_which_target_covers_a_backing_service(
    target: str, scheme: str, expected: list[Count]
) -> None:
    """The scheme decides. Only without one does a labelled name count."""
    gate = {
        "workload": "shop/deployment/web",
        "targets": [{"target": target + LIMIT, "scheme": scheme}],
    }
    result = score(Repository("a+b", "", [SHOP]), read_waits(json.dumps({"gates": [gate]})), [])
    assert list(result.counts.elements()) == [Count.APPLICATIONS, *expected, Count.NOT_JUDGED]


def test_every_miss_stays_in_the_total() -> None:
    """Neither a missing chart nor an application's own wait improves the share."""
    applications = [
        replace(SHOP, workloads=["shop/web", "shop/worker"]),
        replace(SHOP, workloads=["blog/web"], chart="blog"),
        replace(SHOP, workloads=["wiki/web"], chart="wiki", awaited=["postgresql"]),
    ]
    waits = [Wait("shop/web", f"db:5432{LIMIT}", "postgresql")]
    result = score(Repository("a+b", "", applications), waits, ["wiki"])
    assert result.counts == {
        Count.APPLICATIONS: 3,
        Count.PARTIAL: 1,
        Count.NO_CHART: 1,
        Count.NONE: 1,
        Count.AWAITED: 1,
        Count.NOT_JUDGED: 1,
    }


def test_a_target_is_right_only_if_a_person_said_so() -> None:
    """A second cluster with the same target does not count again."""
    waits = [
        Wait("shop/web", "postgresql://db.shop", "postgresql"),
        Wait("shop/web", "postgresql://db.shop", "postgresql"),
        Wait("shop/web", "env(CACHE_URL)", "redis"),
        Wait("shop/backup", "postgresql://db", "postgresql"),
    ]
    repository = Repository("a+b", "", [], {"shop/web": ["db"]}, {"shop/web": ["CACHE_URL"]})
    result = score(repository, waits, [])
    assert result.counts == {Count.RIGHT: 1, Count.WRONG: 1, Count.NOT_JUDGED: 1}
    assert result.lines == [
        "wrong target: shop/web -> env(CACHE_URL)",
        "target not judged: shop/backup -> postgresql://db",
    ]


def test_the_labels_follow_the_sampling_rule() -> None:
    """Each half has enough applications, and no repository dominates it."""
    for file in HALVES.iterdir():
        sizes = [
            len([application for application in repository.applications if application.needs])
            for repository in read_half(file)
        ]
        assert sum(sizes) >= 35
        assert max(sizes) <= 15
