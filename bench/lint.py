"""Compare `precheck lint` on a large stack with a Python process that only loads its YAML."""

import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import yaml

from harness.builders import large_stack

from .competitors import InstalledPrograms
from .launch import Failed
from .results import Goal, Row

LINT, LIBYAML = "precheck lint", "libyaml"
LOAD = "import sys, yaml; list(yaml.load_all(open(sys.argv[1]).read(), yaml.CSafeLoader))"
COMMANDS = {
    LINT: [str(Path(sys.executable).with_name("precheck")), "lint"],
    LIBYAML: [sys.executable, "-c", LOAD],
}


def lint(_installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Yield the times for 1,000 and 5,000 workloads, from the start of a process to its exit."""
    for count in (1000, 5000):
        samples: dict[str, list[float]] = {name: [] for name in COMMANDS}
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            yaml.dump_all(large_stack(count), file, yaml.CSafeDumper)
            file.flush()
            for name, command in list(COMMANDS.items()) * (1 if quick else 3):
                start = time.perf_counter()
                done = subprocess.run([*command, file.name], capture_output=True, text=True)
                samples[name].append(time.perf_counter() - start)
                if done.returncode:
                    raise Failed(f"{name} failed: {done.stdout[-200:]}{done.stderr[-200:]}")
        yield Row(f"lint/{count}", f"{count:,} workloads", "s", samples, Goal(5, LIBYAML))
