"""Read a pod's annotations from the downward API volume that `--annotations` names.

The kubelet updates the files when an annotation changes, and writes an empty one for a missing
annotation. See https://kubernetes.io/docs/concepts/workloads/pods/downward-api/.
"""

import os

from service_precheck.arguments import opening_reason
from service_precheck.targets.lines import lines
from service_precheck.targets.masking import mask

TARGETS_FILE = "wait-for"
REASON_FILE = "open"
# Kubernetes allows 256 KiB for all annotations of an object.
_MAX_LENGTH = 256 * 1024


def reason_to_open(folder: str | None) -> str:
    """Return why somebody has opened the gate by hand, or "" if nobody has."""
    if not folder:
        return ""
    return opening_reason(_read(folder, REASON_FILE))


def unparsed_targets(folder: str) -> list[str]:
    """Return the targets without their secrets. They may be invalid."""
    return [mask(text) for text, _ in lines(_read(folder, TARGETS_FILE), TARGETS_FILE)]


def _read(folder: str, name: str) -> str:
    try:
        with open(os.path.join(folder, name), encoding="utf-8", errors="replace") as file:
            return file.read(_MAX_LENGTH)
    except OSError:
        return ""
