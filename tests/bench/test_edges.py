"""The score of the benchmark of edges."""

from bench.edges import COLUMNS, score


def test_score() -> None:
    """Any equivalent Service is right, and an invisible edge counts only in the whole recall."""
    counts, differences = score({("job/a", "c"), ("job/a", "x")}, "# a: b\njob/a: b|c d e*\n")
    assert [counts[column] for column in COLUMNS] == [3, 1, 2, 1, 2, 1]
    assert differences == ["missed: job/a -> d", "wrong: job/a -> x"]
