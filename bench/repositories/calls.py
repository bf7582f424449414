"""List the calls of kustomize and Helm that a repository needs, and count those that we make.

Neither tool can follow Flux or Argo CD. So we watch our own code read the repository, and copy the
input of each applied folder and release. The baseline has no call for a post-renderer, a retry, or
a folder that nothing applies. A folder or release that several clusters share counts once.

Helm gets the original templates and CRDs, but no schema, because schemas can need the network.
"""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, chdir
from dataclasses import dataclass, replace
from pathlib import Path, PurePath
from unittest.mock import patch

from service_precheck.stack.inputs.follow import Follower
from service_precheck.stack.inputs.helm import chart as chart_module
from service_precheck.stack.inputs.helm.chart import Chart
from service_precheck.stack.inputs.helm.command import Command
from service_precheck.stack.inputs.helm.render import Helm
from service_precheck.stack.inputs.kustomize.build import Kustomize
from service_precheck.stack.inputs.kustomize.copies import Tolerance, files_of
from service_precheck.stack.inputs.kustomize.layer import Layer
from service_precheck.stack.inputs.manifests import Content
from service_precheck.stack.inputs.repository import read_stacks
from service_precheck.system import programs

Files = Mapping[str, bytes]


@dataclass(frozen=True)
class Call:
    """A command line, and the files in its working directory."""

    words: list[str]
    files: Iterable[tuple[PurePath, bytes]]


class Survey:
    """One reading of a repository, which is not timed."""

    def __init__(self, repository: Path, charts: Path) -> None:
        self._runs: list[tuple[str, bytes]] = []
        self._is_following = False
        self._applied_sources: set[str] = set()
        self._folders: dict[Path, Layer] = {}
        self._releases: dict[tuple[str, str, str], Command] = {}
        self._cleanings: list[tuple[Files, Files]] = []
        observers: list[tuple[object, str, Callable[..., object]]] = [
            (programs, "run", self._on_run),
            (Follower, "follow", self._on_follow),
            (Kustomize, "render", self._on_folders),
            (Helm, "_run", self._on_release),
            (chart_module, "cleaned", self._on_cleaning),
        ]
        with ExitStack() as patches, chdir(repository):
            for owner, name, observer in observers:
                wrapper = _observed(getattr(owner, name), observer)
                patches.enter_context(patch.object(owner, name, wrapper))
            read_stacks(["."], charts=str(charts))

    @property
    def our_calls(self) -> Counter[str]:
        """The number of our calls for each program."""
        return Counter(program for program, _ in self._runs)

    @property
    def repeated_calls(self) -> int:
        """The number of our calls with the same arguments and files as an earlier one."""
        return len(self._runs) - len(set(self._runs))

    def baseline(self) -> Iterator[list[Call]]:
        """Yield the alternative calls for each folder and release. The first that works counts."""
        for layer in self._folders.values():
            copies = [
                files_of(layer, PurePath(), level, layer.raw.skipped_inputs) for level in Tolerance
            ]
            yield [Call(["kustomize", "build", "."], files) for files in copies]
        for command in self._releases.values():
            if command.request.source in self._applied_sources:
                plain = replace(command, program="helm", chart=self._original(command.chart))
                yield [Call(list(map(str, plain.words())), plain.files())]

    def _original(self, chart: Chart) -> Chart:
        originals = (before for before, after in self._cleanings if after is chart.files)
        files = dict(next(originals, chart.files))
        files.pop("values.schema.json", None)
        return replace(chart, files=files, subcharts=tuple(map(self._original, chart.subcharts)))

    def _on_run(
        self,
        proceed: Callable[[], object],
        words: Sequence[str],
        environment: Mapping[str, str],
        _limits: object,
    ) -> object:
        self._runs.append((Path(words[0]).name, _fingerprint(words, Path(environment["TMPDIR"]))))
        return proceed()

    def _on_follow(self, proceed: Callable[[], Content], *_: object) -> Content:
        self._is_following = True
        content = proceed()
        self._is_following = False
        self._applied_sources.update(item.source for item in content.documents)
        return content

    def _on_folders(self, proceed: Callable[[], object], _: object, layers: list[Layer]) -> object:
        if self._is_following:
            # A post-renderer has no folder.
            self._folders |= {layer.folder: layer for layer in layers if layer.folder != Path()}
        return proceed()

    def _on_release(self, proceed: Callable[[], object], _: object, command: Command) -> object:
        request = command.request
        # A chart in memory only fills in the template of an ApplicationSet.
        if request.is_applied and not isinstance(request.chart, Mapping):
            self._releases[request.source, request.namespace, request.origin.release_name] = command
        return proceed()

    def _on_cleaning(self, proceed: Callable[[], Files], before: Files) -> Files:
        after = proceed()
        self._cleanings.append((before, after))
        return after


def _observed(function: Callable[..., object], observer: Callable[..., object]) -> object:
    """Return a function that gives an observer a way to make the real call, and its arguments."""

    def wrapper(*arguments: object, **options: object) -> object:
        return observer(lambda: function(*arguments, **options), *arguments)

    return wrapper


def _fingerprint(words: Sequence[str], folder: Path) -> bytes:
    files = sorted(filter(Path.is_file, folder.rglob("*")))
    digest = hashlib.sha256(repr((words, files)).replace(str(folder), "").encode())
    for file in files:
        digest.update(file.read_bytes())
    return digest.digest()
