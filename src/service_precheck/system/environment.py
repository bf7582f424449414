"""Environment variables."""

from __future__ import annotations

import os
import sys


def child_environment() -> dict[str, str]:
    """Return the environment variables for another program, without the LC_CTYPE that Python may set (PEP 538)."""
    # `os.environ` stores its changes here, too. This encoding keeps each byte.
    encoding = sys.getfilesystemencoding()
    variables = dict(os.environb)
    if variables.get(b"LC_CTYPE") in (b"C.UTF-8", b"C.utf8", b"UTF-8"):
        try:
            with open("/proc/self/environ", "rb") as file:
                _, found, rest = (b"\0" + file.read()).partition(b"\0LC_CTYPE=")
        except OSError:
            pass
        else:
            variables[b"LC_CTYPE"] = rest.partition(b"\0")[0]
            if not found:
                del variables[b"LC_CTYPE"]
    return {
        name.decode(encoding, "surrogateescape"): value.decode(encoding, "surrogateescape")
        for name, value in variables.items()
    }


def secret_problem(value: str) -> str:
    """Return why the value of an environment variable cannot be used as a secret, or "" if it can be."""
    if not value:
        return "is not set, or empty"
    # Bytes that are not UTF-8 are decoded to these surrogates.
    return "is not valid UTF-8" if any("\ud800" <= c <= "\udfff" for c in value) else ""
