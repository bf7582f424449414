"""Names, lists and durations in sentences."""

from collections.abc import Iterable

from service_precheck.core.text import listed
from service_precheck.targets.options.kube import SELECTOR
from service_precheck.targets.target import Target

# A sentence lists at most this many names.
MAX_NAMES = 4
MAX_QUOTE_LENGTH = 300
# In a note, these words come before a command that ends it.
RUN = ", run:"


def described(target: Target) -> str:
    """Return a short name for a target: its hosts, or its objects as kubectl names them."""
    if target.scheme.name != "kube":
        hosts = target.where()
        if not hosts:
            return target.address()
        return hosts
    if selector := target[SELECTOR]:
        return f"{target.path} with {selector}"
    return target.path


def first_few(items: Iterable[object]) -> str:
    """Return a list of names in words. If it is long, only count the last ones."""
    names = list(items)
    if len(names) > MAX_NAMES:
        names = [*names[: MAX_NAMES - 1], f"{len(names) - MAX_NAMES + 1} more"]
    return listed(names)


def pods_are_ready(count: int) -> str:
    """Return a clause such as `2 pods are ready`."""
    if count == 1:
        return "1 pod is ready"
    return f"{count} pods are ready"


def times(count: int) -> str:
    """Return `once`, or a text such as `3 times`."""
    return "once" if count <= 1 else f"{count} times"
