"""Recognize a Git repository behind the different forms of its URL."""

import re

# The scheme and the user, the host, a port, and the path. SSH also has the form USER@HOST:PATH.
_URL = re.compile(r"(?:\w+://)?(?:[^/@]*@)?([^/:]*)(?::\d+(?=/))?[:/]?(.*?)(?:\.git)?/?", re.DOTALL)


def repository_in(url: str) -> str:
    """Return the host and the path of a URL."""
    found = _URL.fullmatch(url.lower())
    return "/".join(found.groups()) if found else url
