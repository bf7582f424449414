"""A test that needs a web server, besides the targets in pyproject.toml."""

from urllib.request import urlopen

import pytest


@pytest.mark.precheck("http://127.0.0.1:8000/", timeout=10)
def test_home_page() -> None:
    with urlopen("http://127.0.0.1:8000/") as response:
        assert response.status == 200
