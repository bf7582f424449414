"""Name the safer choice if the translation of a command is unsafe in upgrades.

A command does not show where it runs. In a pipeline or a Job, the translation itself is right.
"""

from __future__ import annotations

import re
from collections import Counter

from service_precheck.catalogue.rows import MIN_QUORUM_SIZE
from service_precheck.kubernetes.kinds import built_in

_FOR_JOBS = "wait for what the Job creates, or use #timeout=5m#on-timeout=start"
_FOR_ROLLOUTS = "wait for one ready pod, with kube://service/NAME, which ignores the rollout"
_FOR_MEMBERS = "put the members of a quorum into quorum(...)"
# The kind in `kube://[NAMESPACE/]KIND/NAME`, or in `kube://[NAMESPACE/]KIND#selector=`.
_NAMED_KIND = re.compile(r"kube://(?:[^/#]+/)?([^/#]+)/")
_SELECTED_KIND = re.compile(r"kube://(?:[^/#]+/)?([^/#]+)#(?:selector|all)")
_ORDINAL = re.compile(r"-\d+\b")


def safer_waits(targets: list[str]) -> list[str]:
    """Return what a long-running pod should do instead of waiting for these targets."""
    changes = [_safer_wait(target) for target in targets]
    siblings = Counter(_ORDINAL.sub("", target) for target in set(targets))
    if any(count >= MIN_QUORUM_SIZE for count in siblings.values()):
        changes.append(_FOR_MEMBERS)
    return list(dict.fromkeys(filter(None, changes)))


def _safer_wait(target: str) -> str:
    written = _SELECTED_KIND.match(target) or _NAMED_KIND.match(target)
    kind = built_in(written[1]) if written else None
    if kind is None or "#absent" in target:
        return ""
    if kind.name == "job":
        return _FOR_JOBS
    if re.search("#(condition|exists|jsonpath|same-node)", target):
        return ""
    if kind.name in ("daemonset", "deployment", "statefulset"):
        return _FOR_ROLLOUTS
    if kind.name == "pod" and "#selector=" in target:
        return _FOR_ROLLOUTS
    return ""
