"""Look for inputs that break the code: `make fuzz`.

    python -m tests.fuzz [--minutes N] [HARNESS...]

This runs each harness in a process of its own, one after the other. The fuzzer (Atheris, which
contains libFuzzer) measures which lines an input reaches, and changes the inputs that reach new
ones. It keeps them in `build/fuzz`, where the next run continues. Each input that breaks the code
goes to `tests/fuzz/found`, and `test_inputs.py` runs it from then on.
"""

import argparse
import hashlib
import importlib
import pkgutil
import re
import subprocess
import sys
import traceback
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.fuzz.harnesses import Harness

FOUND = Path(__file__).with_name("found")
KNOWN = Path("build", "fuzz")
# An input fails if it takes longer than this many seconds, or if the process needs more than this
# many MiB.
SLOW, LARGE = 20, 1024
MAX_INPUT_BYTES = 65_536


def main() -> int:
    """Run the fuzzer. Return 1 if it has found anything."""
    parser = argparse.ArgumentParser(
        prog="make fuzz", description="Look for inputs that break the code."
    )
    parser.add_argument("--minutes", type=float, default=60, help="for how long (default: 60)")
    parser.add_argument("--one", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("harness", nargs="*", help="the code to test (default: everything)")
    arguments = parser.parse_args()
    if arguments.one:
        fuzz(arguments.harness[0], int(arguments.minutes * 60))
    from tests.fuzz.harnesses import HARNESSES  # noqa: PLC0415 only for a fuzzing process

    names = arguments.harness or list(HARNESSES)
    before = set(FOUND.glob("*/*"))
    total = 0
    for name in names:
        command = (sys.executable, "-m", "tests.fuzz", "--one", name)
        seconds = f"--minutes={arguments.minutes / len(names)}"
        result = subprocess.run(
            (*command, seconds), stdout=sys.stdout, stderr=subprocess.PIPE, text=True
        )
        runs = re.search(r"Done (\d+) runs", result.stderr)
        print(f"{name}: {runs[1] if runs else 'an unknown number of'} inputs", flush=True)
        total += int(runs[1]) if runs else 0
        if result.returncode:
            print(result.stderr[-2000:])
    found = sorted(set(FOUND.glob("*/*")) - before)
    print(f"{total} inputs; {len(found)} of them break the code", *found, sep="\n")
    return bool(found)


def fuzz(name: str, seconds: int) -> None:
    """Run one harness for some seconds, then exit."""
    import atheris  # noqa: PLC0415 only for a fuzzing process

    with atheris.instrument_imports(include=["service_precheck"], enable_loader_override=False):
        package = importlib.import_module("service_precheck")
        for module in pkgutil.walk_packages(package.__path__, "service_precheck."):
            if module.name != "service_precheck.system.windows":
                importlib.import_module(module.name)
    from tests.fuzz.harnesses import HARNESSES  # noqa: PLC0415 only for a fuzzing process

    harness = HARNESSES[name]
    known, found = KNOWN / name, FOUND / name
    for folder in (known, found):
        folder.mkdir(parents=True, exist_ok=True)
    for seed in harness.seeds:
        (known / _hash(seed)).write_bytes(seed)

    def change(data: bytes, most: int, seed: int) -> bytes:
        random = Random(seed)
        if random.random() < 0.5:
            return harness.change(data, random)[:most]
        changed: bytes = atheris.Mutate(data, most)
        return changed

    atheris.Setup(
        [
            *(name, str(known), f"-max_total_time={seconds}", f"-timeout={SLOW}"),
            *(
                f"-rss_limit_mb={LARGE}",
                f"-max_len={MAX_INPUT_BYTES}",
                f"-artifact_prefix={found}/",
            ),
            "-print_final_stats=1",
        ],
        _collecting(harness, found),
        custom_mutator=change,
    )
    atheris.Fuzz()


def _collecting(harness: Harness, folder: Path) -> Callable[[bytes], None]:
    """Return a function that runs a harness, and stores one input for each place where the code
    fails."""
    places = set()

    def run(data: bytes) -> None:
        try:
            harness.run(data)
        except Exception as error:
            place = [
                (frame.filename, frame.lineno)
                for frame in traceback.extract_tb(error.__traceback__)
            ]
            if place[-1] not in places:
                places.add(place[-1])
                (folder / _hash(data)).write_bytes(data)
                traceback.print_exc(file=sys.stdout)

    return run


def _hash(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:12]


if __name__ == "__main__":
    sys.exit(main())
