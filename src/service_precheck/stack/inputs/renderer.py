"""Run kustomize and Helm on copies of files: in parallel, and once for each input."""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import PurePath
from typing import TypeVar

from service_precheck.core.errors import invalid
from service_precheck.system import programs

from .boundary import scratch, within_limits
from .once import Once

Item = TypeVar("Item")
Result = TypeVar("Result")
# A PurePath is relative to the temporary folder.
Word = str | PurePath
# Gets the numbers of finished and of known folders and charts.
Progress = Callable[[int, int], None]

LIMITS = programs.Limits(120, memory_bytes=1024 * programs.MIB, output_bytes=64 * programs.MIB)
# A container sees all processors of its host, but gets only a part of its memory.
MAX_PARALLEL = 8
# The programs can copy variables to their output. So they get only those with which a version
# manager starts them.
INHERITED = re.compile(r"PATH|HOME|SYSTEMROOT|XDG_\w+|(AQUA|ASDF|MISE)_\w*(DIR|CONFIG|VERSION)")


class Renderer:
    """Keeps each result by the content of its input, so several readings can share one renderer."""

    def __init__(self, progress: Progress | None = None) -> None:
        self._progress = progress
        self._finished = 0
        self._results = Once[bytes, programs.Completed]()

    def each(self, render: Callable[[Item], Result], items: Sequence[Item]) -> list[Result]:
        """Return the result for each folder or chart, and report the progress."""
        known = self._finished + len(items)
        results = []
        with ThreadPoolExecutor(min(os.cpu_count() or 1, MAX_PARALLEL)) as pool:
            for result in pool.map(render, items):
                results.append(result)
                self._finished += 1
                if self._progress:
                    self._progress(self._finished, known)
        return results

    def run(
        self,
        words: Sequence[Word],
        files: Iterable[tuple[PurePath, bytes]],
        variables: Mapping[str, Word],
        limits: programs.Limits,
    ) -> programs.Completed:
        """Run a program on some files, from any thread. Raises LimitExceeded and OSError.

        Raises UsageError if the program fails even without any input.
        """
        program = str(words[0])
        done = self._run_once(words, list(within_limits(files)), variables, limits)
        if done.status and self._run_once([program, "--help"], [], variables, limits).status:
            problem = f"{PurePath(program).name} does not start outside the repository"
            remedy = "if it comes from a version manager such as mise or asdf, set a global version"
            raise invalid(problem, remedy)
        return done

    def _run_once(
        self,
        words: Sequence[Word],
        files: list[tuple[PurePath, bytes]],
        variables: Mapping[str, Word],
        limits: programs.Limits,
    ) -> programs.Completed:
        key = _fingerprint(words, files)
        return self._results.get(key, lambda: _run(words, files, variables, limits))


def first_match(phrases: Mapping[Result, str], errors: str, default: Result) -> Result:
    """Return the first key whose regular expression occurs in the errors of a program."""
    for key, phrase in phrases.items():
        if re.search(phrase, errors):
            return key
    return default


def _fingerprint(words: Sequence[Word], files: list[tuple[PurePath, bytes]]) -> bytes:
    digest = hashlib.sha256(ascii(words).encode())
    for name, data in files:
        digest.update(ascii((str(name), len(data))).encode())
        digest.update(data)
    return digest.digest()


def _run(
    words: Sequence[Word],
    files: list[tuple[PurePath, bytes]],
    variables: Mapping[str, Word],
    limits: programs.Limits,
) -> programs.Completed:
    environment = {name: os.environ[name] for name in os.environ if INHERITED.fullmatch(name)}
    with scratch(files) as folder:
        environment |= {name: _placed(value, folder) for name, value in variables.items()}
        # Some builds of kubectl ask the current cluster for its version before any command.
        environment["KUBECONFIG"] = os.devnull
        # kustomize clones into TMPDIR, and cannot clean up if we kill it.
        environment["TMPDIR"] = str(folder)
        return programs.run([_placed(word, folder) for word in words], environment, limits)


def _placed(word: Word, folder: PurePath) -> str:
    return word if isinstance(word, str) else str(folder / word)
