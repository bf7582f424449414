"""Correct the advice for a path without a scheme, if the path is on this machine.

The text alone does not show whether `dist/main.js` is a file or an endpoint of the host `dist`.
"""

import os
from pathlib import Path

from service_precheck.core.errors import ErrorKind, InvalidInput
from service_precheck.targets.spelling import IN_PATH, quoted


def with_local_path(error: InvalidInput) -> InvalidInput:
    """Return the parser's error, with the target for a file or a socket if its address is one."""
    address = error.member.partition("#")[0]
    is_guess = bool(error.corrected) or error.kind is ErrorKind.PATH_WITHOUT_SCHEME
    if not is_guess or "/" not in address or ":" in address or address.startswith("//"):
        return error
    path = Path(address)
    if os.path.exists(path):
        scheme = "unix" if path.is_socket() else "file"
        return error._replace(
            problem="a path needs a scheme",
            correction=f"write {scheme}:///ABSOLUTE/PATH",
            corrected=_target(scheme, address),
            kind=ErrorKind.PATH_WITHOUT_SCHEME if scheme == "file" else ErrorKind.OTHER,
        )
    is_for_server = error.kind is not ErrorKind.PATH_WITHOUT_SCHEME and not path.is_absolute()
    if is_for_server and os.path.isdir(path.parts[0]):
        # People often wait for a file that a build has yet to write.
        return error._replace(remark=f"{error.remark}; for a file, write file:///ABSOLUTE/PATH")
    return error


def _target(scheme: str, path: str) -> str:
    """Return the target for a path. A final slash stays, because it requires a folder."""
    absolute = os.path.abspath(path)
    if path.endswith("/"):
        absolute = os.path.join(absolute, "")
    return f"{scheme}://{quoted(absolute, IN_PATH)}"
