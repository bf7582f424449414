"""A wildcard in a LIKE pattern must not pass as a percent-escape."""

from urllib.parse import quote

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.protocols.postgresql.options import QUERY
from service_precheck.reading import parse_all
from service_precheck.targets.groups import as_member, leaves
from service_precheck.targets.spelling import quoted

START = "select 1 from v where n "


def query_of(text: str) -> str:
    root = parse_all([(text, "")], {"DAY": "20240101", "TITLE": "a b$"})
    return next(leaves(root))[QUERY]


@pytest.mark.parametrize("form", ["postgresql://a@db#query={}", "not(mysql://a@db#query={})"])
@pytest.mark.parametrize(
    "end",
    [
        *("like '%20240101'", "ILIKE'm%2024%25'", 'LIKE BINARY "%404"', "like '%12'"),
        *("like 'it''s%3d'", "like 'm' || '%2024'", "similar to '%42'", "like '%$(DAY)'"),
        "like '%env(DAY)'",
    ],
)
def test_a_bare_wildcard_is_an_error(form: str, end: str) -> None:
    """The server would get another pattern, and the gate could open early."""
    with pytest.raises(UsageError, match="write %25 for the wildcard"):
        query_of(form.format(START + end))


@pytest.mark.parametrize(
    "end",
    ["like '%2024 #1'", "like '%@example.com'", "like '\xe9, $(a)%'", "like 'a' and m = '\n'"],
)
def test_encoded_queries_are_valid(end: str) -> None:
    """The gate accepts its own spelling of a query, and that of tools which encode everything."""
    query = START + end
    for encoded in (quoted(query), quote(query), quote(query, safe="'")):
        target = f"postgresql://a@db#query={encoded}"
        assert query_of(target) == query_of(f"not({as_member(target)})") == query


def test_a_variable_in_a_pattern_is_valid() -> None:
    """The gate encodes the value itself, so these escapes are not errors."""
    assert query_of(f"mysql://a@db#query={START}like '%25$(TITLE)'") == f"{START}like '%a b$'"
