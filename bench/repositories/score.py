"""Compare suggested gates with labels. These rules were fixed before the first result.

- A target covers a server if it has the server's scheme. If its scheme does not tell the kind of
  server, it must contain one of the server's labelled variables or its host.
- An application's gate is complete if each main workload has a target for each needed server.
- Every application counts, even if its chart is not available, or if it already waits by itself.
- A person judges each target after the run. The same target of a workload counts once, even if
  several clusters have it.

The score does not tell whether a target would open on the repository's cluster.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field
from enum import StrEnum

from .labels import Application, Repository

GENERIC_SCHEMES = ("", "tcp", "tls", "http", "https")
WITHOUT_TLS = {"rediss": "redis", "amqps": "amqp", "mqtts": "mqtt"}


class Count(StrEnum):
    """What the benchmark counts. The four after APPLICATIONS add up to it."""

    APPLICATIONS = "applications"
    COMPLETE = "complete"
    PARTIAL = "partial"
    NONE = "none"
    NO_CHART = "chart not available"
    BY_NAME = "complete, with an unknown scheme"
    AWAITED = "not complete, but already waits for the rest"
    RIGHT = "right target"
    WRONG = "wrong target"
    NOT_JUDGED = "target not judged"


@dataclass(frozen=True)
class Wait:
    """One target in the gate of `workload`, which is `NAMESPACE/NAME`."""

    workload: str
    target: str
    scheme: str

    def covers(self, scheme: str, names: list[str]) -> bool:
        """Return True if this waits for the server with this scheme and these names."""
        if self.scheme not in GENERIC_SCHEMES:
            return WITHOUT_TLS.get(self.scheme, self.scheme) == scheme
        return self.mentions(names)

    def mentions(self, names: list[str]) -> bool:
        """Return True if the target contains one of these variables or hosts."""
        words = re.findall(r"[\w.-]+", self.target)
        return any(word.partition(".")[0] in names for word in words)


@dataclass
class Score:
    """The counts of a repository, and a line for each miss and each target that is not right."""

    counts: Counter[Count] = field(default_factory=Counter)
    lines: list[str] = field(default_factory=list)


def read_waits(output: str) -> list[Wait]:
    """Return the waits in the output of `suggest --output json`. A failed run may print nothing."""
    if not output:
        return []
    waits = []
    for gate in json.loads(output)["gates"]:
        namespace, _, name = gate["workload"].split("/")
        for target in gate["targets"]:
            waits.append(Wait(f"{namespace}/{name}", target["target"], target["scheme"]))
    return waits


def score(repository: Repository, waits: list[Wait], charts: Collection[str]) -> Score:
    """Score one repository. `charts` has the names of the available charts."""
    result = Score()
    for application in repository.applications:
        if application.needs:
            _add_application(result, application, waits, charts)
    for wait in dict.fromkeys(waits):
        verdict = _judge(wait, repository)
        result.counts[verdict] += 1
        if verdict != Count.RIGHT:
            result.lines.append(f"{verdict}: {wait.workload} -> {wait.target}")
    return result


def _add_application(
    result: Score, application: Application, waits: list[Wait], charts: Collection[str]
) -> None:
    result.counts[Count.APPLICATIONS] += 1
    missing = _missing(application, waits)
    if not missing:
        result.counts[Count.COMPLETE] += 1
        if _missing(application, [wait for wait in waits if wait.scheme not in GENERIC_SCHEMES]):
            result.counts[Count.BY_NAME] += 1
        return

    if len(missing) < len(application.workloads) * len(application.needs):
        verdict = Count.PARTIAL
    elif application.chart and application.chart not in charts:
        verdict = Count.NO_CHART
    else:
        verdict = Count.NONE
    result.counts[verdict] += 1
    result.lines += [f"{verdict}: {workload} lacks {scheme}" for workload, scheme in missing]
    if all(scheme in application.awaited for _, scheme in missing):
        result.counts[Count.AWAITED] += 1


def _missing(application: Application, waits: list[Wait]) -> list[tuple[str, str]]:
    """Return each main workload with each needed scheme that its gate does not cover."""
    missing = []
    for workload in application.workloads:
        gate = [wait for wait in waits if wait.workload == workload]
        for scheme, names in application.needs.items():
            if not any(wait.covers(scheme, names) for wait in gate):
                missing.append((workload, scheme))
    return missing


def _judge(wait: Wait, repository: Repository) -> Count:
    if wait.mentions(repository.wrong.get(wait.workload, [])):
        return Count.WRONG
    if wait.mentions(repository.right.get(wait.workload, [])):
        return Count.RIGHT
    return Count.NOT_JUDGED
