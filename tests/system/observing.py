"""Watch the process of a gate from outside."""

import re

from harness.process import GATE, Gate, run

# On a busy machine, the gate may take this many seconds to end.
SOON = 5.0


def sleeps(gate: Gate) -> dict[int, int]:
    """Return how often each thread of the gate has slept so far."""
    counts = {}
    for task in gate.proc("task").iterdir():
        (line,) = [s for s in (task / "status").read_text().splitlines() if s.startswith("volun")]
        counts[int(task.name)] = int(line.split()[1])
    return counts


def loaded(
    *arguments: str, command: list[str] = GATE, env: dict[str, str] | None = None
) -> set[str]:
    """Run a command that must succeed, and return the names of the modules that it loads."""
    done = run(*arguments, command=command, env={**(env or {}), "PYTHONVERBOSE": "1"})
    assert done.status == 0, done.stderr[-2000:]
    return set(re.findall(r"^import '([\w.]+)'", done.stderr, re.MULTILINE))
