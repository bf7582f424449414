"""A suffix such as `+ssl` looks like the name of a driver, but its author expects TLS."""

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.reading import parse


@pytest.mark.parametrize("suffix", ["ssl", "TLS", "driver+ssl"])
@pytest.mark.parametrize(
    ("name", "scheme"),
    [
        ("mysql", "mysql"),
        ("mariadb", "mysql"),
        ("postgresql", "postgresql"),
        ("postgres", "postgresql"),
    ],
)
def test_the_parser_rejects_it(name: str, scheme: str, suffix: str) -> None:
    """The gate never connects without TLS. The error has the right spelling, and no secret."""
    with pytest.raises(UsageError) as caught:
        parse(f"{name}+{suffix}://app:hunter22@db/shop")
    assert f"write {scheme}://HOST#tls=require" in str(caught.value)
    assert "hunter22" not in str(caught.value)
