"""Ask the shell completion for its choices."""

from pathlib import Path

from harness.process import CLI, run


def choices(line: str, folder: Path, **variables: str) -> set[str]:
    """Return the completions for a line, by the protocol of argcomplete."""
    answer = folder / "answer"
    env = {
        "_ARGCOMPLETE": "1",
        "_ARGCOMPLETE_STDOUT_FILENAME": str(answer),
        "COMP_LINE": line,
        "COMP_POINT": str(len(line)),
    }
    assert run(command=CLI, env=env | variables).status == 0
    return set(answer.read_text().split())
