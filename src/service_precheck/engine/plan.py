"""The facts about a target or a group that never change. Any thread may read them."""

from enum import Enum, auto
from typing import Final

from service_precheck.targets.common_options import INTERVAL, NEVER_LOCKS, SUCCESSES, TIMEOUT
from service_precheck.targets.groups import Group
from service_precheck.targets.options.readiness import SETTLE
from service_precheck.targets.options.security import (
    CERT,
    HEADER_FILE,
    METADATA_FILE,
    SSLCERT,
    SSLKEY,
    cert_key_option,
)
from service_precheck.targets.target import Target


class Value(Enum):
    """The result of the verdicts on a target or a group. Both READY and GONE need proof."""

    READY = auto()
    GONE = auto()
    UNPROVEN = auto()


class NodePlan:
    """The place of a target or a group in the tree."""

    def __init__(
        self, node: Target | Group, goal: Value, *, optional: bool = False, skippable: bool = False
    ) -> None:
        # Build these texts only once, because every report of a change uses them.
        self.name: Final = node.name
        self.text: Final = str(node)
        # READY, or GONE below `not`.
        self.goal: Final = goal
        # True if nothing waits for this node, or for the group around it.
        self.optional: Final = optional
        # True if `#on-timeout=start` applies here or to an outer group.
        self.skippable: Final = skippable
        self.timeout: Final = node[TIMEOUT]

    @property
    def must_be_ready(self) -> bool:
        """False below `not`, where the node must be gone."""
        return self.goal is Value.READY


class LeafPlan(NodePlan):
    """How to probe a target. Durations are in seconds. With `once`, it gets only one attempt."""

    def __init__(
        self,
        target: Target,
        goal: Value,
        *,
        optional: bool = False,
        skippable: bool = False,
        allows_skipping: bool = False,
        once: bool = False,
    ) -> None:
        super().__init__(target, goal, optional=optional, skippable=skippable)
        self.target: Final = target
        # True if `auto` has found the target. Even without a timeout, our own limits skip it.
        self.is_found: Final = allows_skipping and bool(target.found_in)
        self.has_waivers: Final = allows_skipping and bool(target.waivers)
        self.host: Final = target.where()
        self.needed_successes: Final = 1 if once else target[SUCCESSES]
        self.interval: Final = target[INTERVAL]
        self.attempt_timeout: Final = target.attempt_seconds
        # The timeout does not include the time in `settle`.
        settle = target[SETTLE] if target.has(SETTLE) else None
        self.longest_attempt: Final = self.attempt_timeout + (settle or 0.0)
        # Under `not`, a target that refuses the login may still go.
        self.refusal_is_final: Final = self.must_be_ready and target.fails_at_refusal
        self.never_locks: Final = target[NEVER_LOCKS]
        self.credential_files: Final = _credential_files(target)
        self.gone_causes: Final = target.gone


def _credential_files(target: Target) -> tuple[str, ...]:
    paths = []
    key = cert_key_option(target)
    for name, value in target.given:
        if not isinstance(value, str):
            continue
        if name in (HEADER_FILE.name, METADATA_FILE.name):
            _header, _, path = value.partition("=")
            paths.append(path)
        elif name.endswith("-file") or name in (CERT.name, key.name, SSLCERT.name, SSLKEY.name):
            paths.append(value)
    return tuple(paths)
