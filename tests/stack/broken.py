"""The broken stacks in `stacks/`, and a check of an answer against their `expected.txt`."""

import re
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = dict[str, Any]


@dataclass(frozen=True)
class Broken:
    """One folder in `stacks/`."""

    folder: Path

    def __str__(self) -> str:
        return self.folder.name

    def lines(self, name: str) -> list[str]:
        """Return the values of all lines of `expected.txt` with this name."""
        rows = (
            row.partition(":") for row in (self.folder / "expected.txt").read_text().splitlines()
        )
        return [value.strip() for key, _, value in rows if key == name]

    def line(self, name: str) -> str:
        return "".join(self.lines(name))

    @property
    def question(self) -> str:
        """The argument of `precheck why`."""
        return self.line("ask").strip(".")

    def problems(self, text: str, document: Json) -> list[str]:
        """Return what is wrong with an answer, given as text and as JSON."""
        found = []
        if document["verdict"] != self.line("verdict"):
            found.append(f"the verdict is {document['verdict']}")
        kinds = sorted(cause["kind"] for cause in document["causes"])
        if kinds != sorted(self.line("kinds").split()):
            found.append(f"the kinds are {kinds}")
        roots = {_short(resource) for cause in document["causes"] for resource in cause["objects"]}
        if roots != {_short(root) for root in self.line("root").split(", ") if root}:
            found.append(f"the objects to correct are {sorted(roots)}")
        on_the_way = {
            _short(workload) for cause in document["causes"] for workload in cause["workloads"]
        }
        path = re.findall(r"(?:Deployment|StatefulSet|DaemonSet)/[\w-]+", self.line("path"))
        found += (
            f"the path lacks {step}" for step in path if _short(step) not in on_the_way | roots
        )

        def count(words: str) -> int:
            return len(re.findall("|".join(map(re.escape, words.split("|"))), text, re.IGNORECASE))

        found += (f"it lacks {words!r}" for words in self.lines("says") if not count(words))
        found += (f"it contains {words!r}" for words in self.lines("never") if count(words))
        return found


def _short(name: str) -> str:
    """Return `kind/name` without a namespace."""
    return "/".join(name.lower().split("/")[-2:])


ALL = [Broken(file.parent) for file in sorted(Path(__file__).parent.glob("stacks/*/expected.txt"))]
# The others break only in ways that a cluster cannot show.
IN_CLUSTER = [stack for stack in ALL if stack.line("ask") != "lint"]
