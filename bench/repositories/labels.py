"""Which backing services the applications of public repositories need.

We sorted the Flux and the Argo CD repositories by the SHA-256 of `OWNER/NAME`, and dealt them into
two halves. Most are home labs, so we later added a third set, from organisations. The labels come
from the manifests, the charts and our knowledge of the applications. We ran neither `precheck` nor
the applications.

- A backing service is a database, queue, cache or search index outside the pod. Object storage and
  workflow servers do not count.
- An application needs a backing service if, as configured, it cannot start or do its main job
  without it. Any other one in its settings is optional, even if it comes from shared settings.
- Every deployed application that needs a backing service counts, even if an operator creates its
  pods. If a repository has more than 15, we take the first 15 by the SHA-256 of their names.

Only the verdicts on targets come after a run. A target is right if it names a server that the
workload really uses, at the right address, and if it can become ready against a healthy server.
"""

from __future__ import annotations

import tomllib
from dataclasses import dataclass, field
from pathlib import Path

HALVES = Path(__file__).with_name("halves")


@dataclass(frozen=True)
class Application:
    """The labels of one application.

    workloads: `NAMESPACE/NAME` of its main workloads. Each needs all servers in `needs`.
    needs, optional: for each server's scheme, the variables and the host that name the server.
    awaited: the schemes for which an init container already waits.
    chart: the name of its chart, if that is not in the repository.
    """

    name: str
    workloads: list[str]
    needs: dict[str, list[str]] = field(default_factory=dict)
    optional: dict[str, list[str]] = field(default_factory=dict)
    awaited: list[str] = field(default_factory=list)
    chart: str = ""


@dataclass(frozen=True)
class Repository:
    """A repository on GitHub, at the commit that was labelled. `name` is `OWNER+NAME`.

    right, wrong: for each workload, the variable or the host of each target with this verdict.
    """

    name: str
    commit: str
    applications: list[Application]
    right: dict[str, list[str]] = field(default_factory=dict)
    wrong: dict[str, list[str]] = field(default_factory=dict)


def read_half(file: Path) -> list[Repository]:
    """Return the repositories in a file of labels."""
    repositories = []
    for entry in tomllib.loads(file.read_text())["repository"]:
        applications = [Application(**labels) for labels in entry.pop("application")]
        repositories.append(Repository(applications=applications, **entry))
    return repositories
