"""The network that all tests in this folder share."""

from collections.abc import Iterator

import pytest

from tests.examples.shop import Shop


@pytest.fixture(scope="session")
def shop() -> Iterator[Shop]:
    """Return a network with all services that the examples use."""
    with Shop() as shop:
        yield shop
