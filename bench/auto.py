"""`python -m bench.auto`: score `auto` on public applications, and count its instructions.

Each line of `auto_labels.jsonl` describes a container in an application's own chart or Compose
file. `needed` has its servers, each with the place of its address, and `alive` has the other
servers of its stack. A label consists of a host's first DNS label and a port. The count needs
valgrind.
"""

import json
import re
import subprocess
import sys
import tempfile
from collections import defaultdict
from fnmatch import fnmatch
from pathlib import Path

from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis
from service_precheck.auto.found_targets import discover
from service_precheck.targets.auto import merged
from service_precheck.targets.groups import leaves

LABELS = Path(__file__).with_name("auto_labels.jsonl")
VARIABLES = 500


def score() -> dict[str, int]:
    """Count the applications that get all their servers, and the containers with a dead address."""
    rows = [json.loads(line) for line in LABELS.read_text().splitlines()]
    places = defaultdict[str, set[str]](set)
    incomplete = set()
    dead = 0
    for row in rows:
        pod = (row["env"]["HOSTNAME"],) if row["in_pod"] else None
        found = [
            [f"{target.host.partition('.')[0]}:{target.port}" for target in leaves(node)]
            for node in discover(row["env"], merged(()), (), pod).targets
        ]
        places[row["application"]].update(row["needed"].values())
        if not all(any(_matches(names, [label]) for names in found) for label in row["needed"]):
            incomplete.add(row["application"])
        dead += not all(_matches(names, [*row["needed"], *row["alive"]]) for names in found)
    in_variables = {name for name in places if places[name] == {"env"}}
    return {
        "applications": len(places),
        "complete": len(places) - len(incomplete),
        "with only variables": len(in_variables),
        "complete with only variables": len(in_variables - incomplete),
        "containers": len(rows),
        "with a dead address": dead,
    }


def _matches(names: list[str], labels: list[str]) -> bool:
    return any(fnmatch(name, label) for name in names for label in labels)


def other_variables() -> dict[str, str]:
    """Return 500 of the applications' variables that yield no target, some of them twice."""
    variables: dict[str, str] = {}
    for line in LABELS.read_text().splitlines():
        variables |= json.loads(line)["env"]
    while targets := discover(variables, merged(()), (), None).targets:
        for node in targets:
            for name in next(leaves(node)).found_in:
                del variables[name]
    variables |= {f"OTHER_{name}": value for name, value in variables.items()}
    assert len(variables) >= VARIABLES
    return dict(list(variables.items())[:VARIABLES])


def instructions(targets: list[str], variables: dict[str, str]) -> int:
    """Return how many instructions the gate needs for targets that are ready."""
    gate = Path(sys.executable).with_name("service-precheck")
    counter = ("valgrind", "--tool=callgrind", "--callgrind-out-file=/dev/null")
    # valgrind needs a folder that exists.
    variables = variables | {"TMPDIR": tempfile.gettempdir()}
    done = subprocess.run(
        [*counter, gate, *targets], env=variables, capture_output=True, text=True, check=True
    )
    (count,) = re.findall(r"Collected : (\d+)", done.stderr)
    return int(count)


def main() -> None:
    """Print the score, and the cost for one server and for two."""
    print(json.dumps(score(), indent=2))
    with Redis() as cache, PostgreSQL() as database:
        variables = other_variables()
        urls = []
        for url in (f"postgresql://{database.address}", f"redis://{cache.place}"):
            urls.append(url)
            variables[f"URL_{len(urls)}"] = url
            written, guessed = instructions(urls, variables), instructions(["auto"], variables)
            print(f"{len(urls)} written: {written:,}; auto: {guessed / written - 1:+.1%}")


if __name__ == "__main__":
    main()
