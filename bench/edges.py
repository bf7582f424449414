"""Score the edges of public stacks against labels: `python -m bench.edges FOLDER`.

See docs/benchmarks/edges.md.
"""

from __future__ import annotations

import argparse
from collections import Counter
from pathlib import Path

from service_precheck.stack.inputs.repository import read_stacks
from service_precheck.stack.model.edges import edges
from service_precheck.stack.model.objects import Stack

LABELS = Path(__file__).with_name("edge_labels")
COLUMNS = ("labelled", "found", "visible", "visible found", "reported", "right")


def installed(path: Path) -> Stack:
    """Return a stack. If its workloads name one namespace, install the other objects there too."""
    named = {workload.namespace for workload in read_stacks([str(path)]).stacks[0].workloads}
    named.discard("default")
    return read_stacks([str(path)], named.pop() if len(named) == 1 else "default").stacks[0]


def pairs(stack: Stack) -> set[tuple[str, str]]:
    """Return each client with each Service that it needs, except its own."""
    return {
        (str(workload), edge.service.name)
        for workload in stack.workloads
        for edge in edges(workload, stack)
        if edge.service and workload not in stack.behind(edge.service)
    }


def score(reported: set[tuple[str, str]], labels: str) -> tuple[Counter[str], list[str]]:
    """Return the counts for COLUMNS, and the differences from the labels."""
    counts, wrong, differences = Counter(reported=len(reported)), set(reported), []
    for line in labels.splitlines():
        client, _, services = line.partition("#")[0].partition(":")
        for label in services.split():
            found = reported & {(client, name) for name in label.replace("*", "").split("|")}
            wrong -= found
            counts.update(["labelled", "found"] if found else ["labelled"])
            if "*" not in label:
                counts.update(["visible", "visible found"] if found else ["visible"])
                differences += [] if found else [f"missed: {client} -> {label}"]
    counts["right"] = len(reported - wrong)
    return counts, differences + [f"wrong: {client} -> {name}" for client, name in sorted(wrong)]


def main() -> None:
    """Print the counts and the differences for each stack, and the rates for all of them."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="contains the rendered stacks, as NAME.yaml")
    folder, total = parser.parse_args().folder, Counter[str]()
    for labels in sorted(LABELS.glob("*/*.edges")):
        if (path := folder / f"{labels.stem}.yaml").exists():
            counts, differences = score(pairs(installed(path)), labels.read_text())
            row = ", ".join(f"{counts[column]} {column}" for column in COLUMNS)
            print(f"{labels.stem}: {row}", *differences, sep="\n  ")
            total += counts
    if not total:
        parser.error(f"{folder} contains no NAME.yaml for a file in {LABELS}")
    for rate, part, whole in (
        ("recall", "found", "labelled"),
        ("recall of visible edges", "visible found", "visible"),
        ("precision", "right", "reported"),
    ):
        print(f"{rate}: {total[part]} of {total[whole]}, {total[part] / (total[whole] or 1):.1%}")


if __name__ == "__main__":
    main()
