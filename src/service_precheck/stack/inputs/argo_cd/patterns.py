"""List files and folders, and match them against Argo CD's patterns."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path, PurePosixPath

from service_precheck.stack.inputs.globs import matches_glob
from service_precheck.stack.inputs.manifests import ManifestFiles
from service_precheck.stack.inputs.skipped_inputs import SkippedInputs

# Each pair of braces multiplies the number of patterns.
MAX_ALTERNATIVES = 1000
_BRACES = re.compile(r"\{([^{}]*)\}")


def tree(
    top: Path, files: ManifestFiles, skipped_inputs: SkippedInputs
) -> Iterator[tuple[PurePosixPath, list[str]]]:
    """Yield `.` and each folder below a top, with its files. Record the unreadable folders."""
    queue = [PurePosixPath()]
    for folder in queue:
        try:
            folders, names = files.boundary.entries(top / folder)
        except OSError as error:
            skipped_inputs.add(files.broken(top / folder, error))
            continue
        yield folder, names
        queue += [folder / name for name in folders]


def matches_folder(path: PurePosixPath, pattern: str) -> bool:
    """Return True if a folder matches a pattern in which `*` ends at a slash."""
    wanted = PurePosixPath(pattern.replace("[^", "[!")).parts
    return len(wanted) == len(path.parts) and all(map(matches_glob, path.parts, wanted))


def matches_file(path: PurePosixPath, pattern: str) -> bool:
    """Return True if a file matches a pattern in which `*` crosses slashes. It may have `{a,b}`."""
    queue = [pattern.removeprefix("./").replace("/**/", "{/,/*/}")]
    for choice in queue:
        braces = _BRACES.search(choice)
        if braces and len(queue) < MAX_ALTERNATIVES:
            start, end = choice[: braces.start()], choice[braces.end() :]
            queue += [start + word + end for word in braces[1].split(",", MAX_ALTERNATIVES)]
        elif matches_glob(str(path), choice):
            return True
    return False
