"""The note about variables that psql reads, but the gate does not."""

from __future__ import annotations

import pytest

from service_precheck.targets.grammar import parse_all
from service_precheck.targets.groups import leaves


@pytest.mark.parametrize(
    ("text", "port", "mode", "ignored"),
    [
        ("postgresql://a:b@db/shop", "6432", "require", ["PGPORT=6432 and PGSSLMODE=require"]),
        ("postgresql://[::1]", "6432", "prefer", ["PGPORT=6432"]),
        ("postgresql://db:5432", "6432", "disable", ["PGSSLMODE=disable"]),
        ("postgresql://db?sslmode=require", "5432", "require", []),
        ("postgresql://db#tls=off", "", "require", []),
        ("mysql://db", "6432", "require", []),
    ],
)
def test_ignored_variables(text: str, port: str, mode: str, ignored: list[str]) -> None:
    """One note names the variables that would change a setting which the target leaves out."""
    (target,) = leaves(parse_all([(text, "")], {"PGPORT": port, "PGSSLMODE": mode}))
    starts = [note.partition(";")[0] for note in target.notes]
    assert starts == [f"the gate ignores {names}" for names in ignored]
