"""The tests with Docker use the archives that `make image` builds."""

from tests.image.conftest import dist, own_image

__all__ = ["dist", "own_image"]
