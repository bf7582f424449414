"""The environment of this process: its variables, and where it runs."""

import os
import re
import sys
from collections.abc import Mapping
from contextlib import suppress

from service_precheck.core.runtime import Runtime

HAS_UNIX_SOCKETS = HAS_JOB_CONTROL = CAN_RUN_MONITOR = sys.platform != "win32"
# Docker and Podman create these files in each container.
CONTAINER_FILES: tuple[str, ...] = ("/.dockerenv", "/run/.containerenv")
_COMMANDS = {"service-precheck": "service-precheck", "kubectl-precheck": "kubectl precheck"}


def command_name() -> str:
    """Return the command that was typed, with which our messages start."""
    program = os.path.basename(sys.argv[0]).removesuffix(".exe")
    return _COMMANDS.get(program, "precheck")


def detect_runtime(variables: Mapping[str, str] = os.environ) -> Runtime:
    """Return where this process runs. The kubelet sets its variable in every container."""
    if "KUBERNETES_SERVICE_HOST" in variables:
        return Runtime.POD
    if any(os.path.exists(path) for path in CONTAINER_FILES):
        return Runtime.CONTAINER
    return Runtime.MACHINE


def home_folder() -> str:
    """Return the user's folder, or "" if no variable names it."""
    return os.environ.get("USERPROFILE" if sys.platform == "win32" else "HOME", "")


def use_utf_8() -> None:
    """Set the encoding of the standard streams. On Windows, pipes would use a local code page."""
    if sys.platform == "win32":
        for stream in (sys.__stdin__, sys.__stdout__, sys.__stderr__):
            if stream is not None:
                stream.reconfigure(encoding="utf-8", errors="replace")


def child_environment() -> dict[str, str]:
    """Return the variables for another program, without Python's own LC_CTYPE (PEP 538)."""
    variables = dict(os.environ)
    if variables.get("LC_CTYPE") in ("C.UTF-8", "C.utf8", "UTF-8"):
        with suppress(OSError), open("/proc/self/environ", "rb") as file:
            inherited = file.read()
            if match := re.search(rb"(?:^|\0)LC_CTYPE=([^\0]*)", inherited):
                variables["LC_CTYPE"] = os.fsdecode(match[1])
            else:
                del variables["LC_CTYPE"]
    return variables


def secret_problem(value: str) -> str:
    """Return why the value of a variable cannot be used as a secret, or "" if it can."""
    if not value:
        return "is not set, or empty"
    # Bytes that are not UTF-8 are decoded to these surrogates.
    return "is not valid UTF-8" if any("\ud800" <= c <= "\udfff" for c in value) else ""
