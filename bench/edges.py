"""Score the edges of public stacks against labels: `python -m bench.edges FOLDER`.

The first line of each file in `bench/edge_labels` names a repository, a commit, a path and Helm's
options. Render that stack to `FOLDER/NAME.yaml`, with the release name that its labels show. In the
labels, `a|b` are equivalent Services, and `*` marks a dependency that the manifests do not show.

If FOLDER has all stacks of a group, the group's totals go to `bench/results/edges.json`.
"""

import argparse
from collections import Counter
from pathlib import Path

from service_precheck.stack.inputs.manifests import read_stacks
from service_precheck.stack.model.needs.edges import needs
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.routing.selectors import selects

from . import store
from .results import Row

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
        for edge in needs(workload, stack)
        if edge.service and not selects(edge.service, workload)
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


def row(group: str, total: Counter[str]) -> Row:
    """Return the counts for a group of stacks."""
    return Row(f"edges/{group}", group, "edges", {column: [total[column]] for column in COLUMNS})


def main() -> None:
    """Print the counts and the differences for each stack, and the totals for each group."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="contains the rendered stacks, as NAME.yaml")
    folder = parser.parse_args().folder
    if not any((folder / f"{labels.stem}.yaml").exists() for labels in LABELS.glob("*/*.edges")):
        parser.error(f"{folder} contains no NAME.yaml for a file in {LABELS}")
    for group in sorted(LABELS.iterdir()):
        stacks = {labels: folder / f"{labels.stem}.yaml" for labels in sorted(group.iterdir())}
        total = Counter[str]()
        for labels, path in stacks.items():
            if path.exists():
                counts, differences = score(pairs(installed(path)), labels.read_text())
                print(f"{labels.stem}: {_text(counts)}", *differences, sep="\n  ")
                total += counts
        print(f"all of {group.name}: {_text(total)}")
        if all(path.exists() for path in stacks.values()):
            rows = [row(group.name, total)]
            section = store.Section(store.today(), store.commit(), store.machine(), {}, "", rows)
            store.write(store.RESULTS / "edges.json", group.name, section)


def _text(counts: Counter[str]) -> str:
    return ", ".join(f"{counts[column]} {column}" for column in COLUMNS)


if __name__ == "__main__":
    main()
