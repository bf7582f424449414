"""Label selectors. `tests/cluster/test_kube.py` also sends these selectors to a real API server."""

import pytest

from service_precheck.kubernetes.selector import check_selector
from tests.kubernetes.label_selectors import INVALID_SELECTORS, SELECTORS


@pytest.mark.parametrize("selector", SELECTORS)
def test_valid_selectors_are_accepted(selector: str) -> None:
    """We accept each selector that the API server accepts."""
    check_selector(selector)


@pytest.mark.parametrize(("selector", "position"), INVALID_SELECTORS)
def test_invalid_selectors_are_refused(selector: str, position: int) -> None:
    """We refuse each selector that the API server would refuse, and name the place."""
    with pytest.raises(ValueError, match=f"at character {position} "):
        check_selector(selector)
