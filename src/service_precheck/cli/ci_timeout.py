"""The gate's default timeout in CI, where nobody watches, and a runner may wait for six hours."""

import os
from collections.abc import Mapping
from typing import Any

from service_precheck.targets.common_options import TIMEOUT
from service_precheck.targets.groups import Group, Node

# The GitHub Action has the same default.
SECONDS = 300.0
NOTE = "the timeout is 5m because the variable CI is true; to change it, write --timeout"


def is_in_ci(environment: Mapping[str, str]) -> bool:
    """Return True if the variable `CI` has one of the values that CI systems set."""
    return environment.get("CI", "").lower() in ("true", "1")


def applies(root: Group, options: Mapping[str, Any]) -> bool:
    """Return False if the user has written a timeout, or if the gate may run in production.

    Many images keep the variable from their build.
    """
    is_whole_container = os.getpid() == 1 or bool(options["annotations"])
    is_written = options["timeout"] is not None or _has_timeout(root)
    return not (is_whole_container or is_written)


def _has_timeout(node: Node) -> bool:
    members = node.members if isinstance(node, Group) else ()
    return bool(node[TIMEOUT]) or any(map(_has_timeout, members))
