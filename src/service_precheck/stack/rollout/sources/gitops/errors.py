"""Distinguish the errors in a commit from those that a retry may cure."""

import re

from service_precheck.stack.why.answer.outlook import Reason

_BUILD = re.compile(
    r"kustomization path not found|app path does not exist"
    r"|kustomize build|helm template|[Ff]ailed to (unmarshal|decode Kubernetes YAML)"
)
_FIELD = re.compile(r'" is invalid: |failed to create typed patch object|cannot be handled as a')
# A build may download a base or a chart.
_DOWNLOAD = re.compile(r"\w://|git fetch|list refs|dial tcp|\btimeout\b|deadline exceeded")


def is_outage(message: str) -> bool:
    """Return True if a build may have failed only because of the network."""
    return bool(_DOWNLOAD.search(message))


def reason_for(message: str) -> Reason:
    """Return the reason of a tool's error."""
    if _FIELD.search(message) or (_BUILD.search(message) and not is_outage(message)):
        return Reason.BROKEN_COMMIT
    return Reason.FAILED_SYNC
