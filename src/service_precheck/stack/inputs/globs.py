"""Match names against the patterns in a repository, such as `*.yaml`."""

from fnmatch import fnmatchcase

# fnmatch needs quadratic time for brackets that do not close.
MAX_LENGTH = 300


def matches_glob(name: str, pattern: str) -> bool:
    """Return True if a name matches. `*` crosses slashes. A very long pattern matches nothing."""
    return len(pattern) <= MAX_LENGTH and fnmatchcase(name, pattern)
