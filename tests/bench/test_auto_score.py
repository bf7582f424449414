"""A change to the discovery must not make it worse on the labelled applications."""

from bench.auto import score


def test_score() -> None:
    """At least 90% get all their servers, and at most 5% of the containers get a dead address."""
    counts = score()
    assert counts["complete with only variables"] >= 0.9 * counts["with only variables"] > 0
    assert counts["with a dead address"] <= 0.05 * counts["containers"]
