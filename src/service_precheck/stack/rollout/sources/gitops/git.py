"""Query the clone in the working directory. Git never downloads anything for that."""

import os
import subprocess

TIMEOUT_SECONDS = 30


def is_known(name: str) -> bool:
    """Return True if the clone has a commit or a branch."""
    return query("cat-file", "-e", name) is not None


def is_ancestor(first: str, second: str) -> bool:
    """Return True if the clone shows that the second commit contains the first."""
    return query("merge-base", "--is-ancestor", first, second) is not None


def query(*words: str) -> str | None:
    """Return the output of a query, or None if it fails."""
    # A partial clone would download a commit that it lacks. Older versions know only the second.
    offline = {"GIT_NO_LAZY_FETCH": "1", "GIT_ALLOW_PROTOCOL": ""}
    try:
        done = subprocess.run(
            ["git", *words],
            env=os.environ | offline,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            timeout=TIMEOUT_SECONDS,
            check=False,
        )
    except OSError, ValueError, subprocess.TimeoutExpired:
        return None
    return None if done.returncode else done.stdout.strip()
