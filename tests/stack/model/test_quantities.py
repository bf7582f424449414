"""Amounts of CPU and memory have the values that Kubernetes gives them."""

from decimal import Decimal

import pytest

from service_precheck.stack.model.api.limits import amount


@pytest.mark.parametrize(
    ("quantity", "value"),
    [
        ("250m", Decimal("0.25")),
        ("1.5", Decimal("1.5")),
        ("2k", 2_000),
        ("2Ki", 2_048),
        ("64M", 64_000_000),
        ("64Mi", 67_108_864),
        ("1Gi", 1_073_741_824),
        ("129e6", 129_000_000),
        ("64MB", None),
        ("${CPU}", None),
    ],
)
def test_amount(quantity: str, value: Decimal | int | None) -> None:
    """A suffix with `i` is a power of 1024. Text that is not a quantity has no value."""
    assert amount(quantity) == value
