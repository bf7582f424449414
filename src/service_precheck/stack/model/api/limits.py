"""Amounts of resources. See "Quantity" and "LimitRange" in Kubernetes's API reference."""

from __future__ import annotations

import re
from collections.abc import Mapping
from decimal import Decimal

from .containers import Quantity
from .conversion import Fields

_FACTORS = {
    **{unit: Decimal(1000) ** power for power, unit in enumerate((*"num", "", *"kMGTPE"), -3)},
    **{f"{unit}i": Decimal(1024) ** power for power, unit in enumerate("KMGTPE", 1)},
}
_QUANTITY = re.compile(r"\+?((?:\d{1,20}(?:\.\d{0,20})?|\.\d{1,20})(?:[eE][-+]?\d\d?)?)(\w{0,2})")


def amount(quantity: Quantity) -> Decimal | None:
    """Return a quantity in cores or bytes, or None for other text, such as `${CPU}`."""
    found = _QUANTITY.fullmatch(str(quantity))
    if found is None or found[2] not in _FACTORS:
        return None
    return Decimal(found[1]) * _FACTORS[found[2]]


class LimitRangeItem(Fields, frozen=True):
    """The bounds for each object of one `type`, such as `Container` or `Pod`."""

    type: str = ""
    min: Mapping[str, Quantity] = {}
    max: Mapping[str, Quantity] = {}
    default: Mapping[str, Quantity] = {}
    default_request: Mapping[str, Quantity] = {}
    max_limit_request_ratio: Mapping[str, Quantity] = {}


class ResourceQuotaSpec(Fields, frozen=True):
    """The totals that a namespace may use, by names such as `limits.cpu`."""

    hard: Mapping[str, Quantity] = {}
