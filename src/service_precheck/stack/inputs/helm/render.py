"""Render charts with Helm, in a temporary folder."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from pathlib import Path

from service_precheck.kubernetes.objects import Json, text
from service_precheck.stack.inputs.boundary import BeyondBoundary
from service_precheck.stack.inputs.documents import InvalidYaml, load
from service_precheck.stack.inputs.manifests import CHART_FILE, Content, ManifestFiles
from service_precheck.stack.inputs.renderer import LIMITS, Renderer
from service_precheck.stack.inputs.skipped_inputs import BrokenFile, SkippedInput, SkipReason
from service_precheck.stack.model.api.documents import Document
from service_precheck.system import programs

from .chart import Chart
from .cleaning import has_only_crds
from .command import VARIABLES, Command
from .failures import Failure, Reason, failure_in
from .finder import MISSING_KIND, ChartFinder
from .masks import with_unknown_values
from .pull import DownloadFailure
from .requests import ChartRequest

# Anything else may be a misplaced URL or value, with a secret.
_NAME_OR_VERSION = re.compile(r"[\w.+*^~<>=|,${} -]{0,60}")


class Helm:
    """Renders charts. `used` contains the paths of all charts and values files so far."""

    def __init__(self, files: ManifestFiles, finder: ChartFinder, renderer: Renderer) -> None:
        self._files = files
        self._finder = finder
        self._renderer = renderer
        self._program = programs.find("helm")
        self._parse = cache(_manifests)
        self._absence: BrokenFile | None = None
        self.used: set[Path] = set()

    def render(self, requests: list[ChartRequest]) -> list[Content]:
        """Return the content for each request. A failure is one of its skipped inputs."""
        # Without threads, the error about a missing helm always names the first chart.
        if self._program:
            contents = self._renderer.each(self._render, requests)
        else:
            contents = list(map(self._render, requests))
        self.used.update(*(content.paths for content in contents))
        return contents

    def _render(self, request: ChartRequest) -> Content:
        content = Content(paths=request.paths)
        try:
            self._fill(content, request)
        except BeyondBoundary:
            content.skipped_inputs.add(SkippedInput(SkipReason.OUTSIDE, request.source))
        except OSError as error:
            content.skipped_inputs.add(_broken(request, str(error.strerror)))
        except (programs.LimitExceeded, InvalidYaml) as error:
            content.skipped_inputs.add(_broken(request, str(error)))
        except ValueError:
            content.skipped_inputs.add(
                _broken(request, "a name or a value has an invalid character")
            )
        return content

    def _fill(self, content: Content, request: ChartRequest) -> None:
        chart = self._finder.find(request.chart)
        if chart.is_missing:
            content.skipped_inputs.add(_not_found(chart, request))
            return
        content.add(*map(self._provenance, chart.family()))
        if self._program is None:
            content.skipped_inputs.add(self._missing_helm(request))
            return
        command = Command(self._program, request, chart, self._files.boundary)
        done = self._run(command)
        if done.status == 0:
            content.add(_content(self._parse(done.output), chart, request))
        else:
            content.skipped_inputs.update(self._blame(command, failure_in(done.errors, chart)))

    def _provenance(self, chart: Chart) -> Content:
        """Return the paths of a chart, and how it differs from what the cluster gets."""
        skipped_inputs = (
            SkippedInput(SkipReason.OUTSIDE, self._files.name(link)) for link in chart.outside
        )
        content = Content(skipped_inputs=set(skipped_inputs))
        if chart.folder:
            content.paths = {chart.folder, chart.folder / CHART_FILE}
        if chart.is_other_version:
            place = _shown(chart.name, chart.version, "instead of", chart.replaces)
            content.skipped_inputs.add(SkippedInput(SkipReason.OTHER_VERSION, place))
        return content

    def _missing_helm(self, request: ChartRequest) -> BrokenFile:
        """Return the same error for all charts."""
        if self._absence is None:
            problem, remedy = "cannot render charts without helm", "put helm on the PATH"
            self._absence = BrokenFile.at(request.source, problem, remedy)
        return self._absence

    def _run(self, command: Command) -> programs.Completed:
        return self._renderer.run(list(command.words()), command.files(), VARIABLES, LIMITS)

    def _blame(self, command: Command, failure: Failure) -> Iterator[SkippedInput | BrokenFile]:
        request = command.request
        if failure.reason is Reason.SYNTAX or not self._may_work_in_cluster(command, failure):
            yield _broken(request, str(failure))
            return
        yield SkippedInput(SkipReason.UNRENDERED, request.source)
        for chart in command.chart.family():
            if chart.is_missing:
                yield _not_found(chart, request)

    def _may_work_in_cluster(self, command: Command, failure: Failure) -> bool:
        """Return True if a chart may fail only because our input differs."""
        if failure.needs_cluster or command.request.origin.lacks_values:
            return True
        for chart in command.chart.family():
            if chart.is_missing or chart.is_other_version or chart.outside:
                return True
        # Without Secrets, this is the same input, so Helm does not run again.
        unmasked = replace(command, reveals_secrets=True)
        return unmasked.has_unknown_values() or self._run(unmasked).status == 0


def _manifests(output: str) -> list[Json]:
    wanted = [source for source in output.split("\n---\n") if not has_only_crds(source)]
    return [manifest for manifest, _ in load("\n---\n".join(wanted))]


def _content(manifests: list[Json], chart: Chart, request: ChartRequest) -> Content:
    markers = [manifest for manifest in manifests if manifest.get("kind") == MISSING_KIND]
    enabled = {text(marker, "metadata", "name") for marker in markers}
    missing = [member for member in chart.family() if member.is_missing and member.name in enabled]
    origin = replace(
        request.origin,
        name=_shown(chart.name),
        version=_shown(chart.version),
        is_other_version=any(member.is_other_version for member in chart.family()),
        lacks_subcharts=bool(missing),
    )
    content = Content(skipped_inputs={_not_found(member, request) for member in missing})
    for manifest in manifests:
        known = with_unknown_values(manifest)
        document = Document(known, request.namespace, request.source, chart=origin)
        if document.api_version and document.kind not in ("", MISSING_KIND):
            content.documents.append(document)
    return content


def _not_found(chart: Chart, request: ChartRequest) -> SkippedInput:
    place = _shown(chart.name, chart.replaces) or request.source
    failure = chart.download_failure
    if failure and failure is not DownloadFailure.NOT_ALLOWED:
        return SkippedInput(SkipReason.UNAVAILABLE, f"{place}: {failure.value}", request.source)
    return SkippedInput(SkipReason.CHART, place, request.source)


def _broken(request: ChartRequest, reason: str) -> SkippedInput | BrokenFile:
    if not request.is_applied:
        return SkippedInput(SkipReason.UNUSED_CHART, f"{request.source}: {reason}")
    owner = request.origin.release or _shown(request.origin.release_name)
    problem = f"the chart of {owner} does not render: {reason}"
    return BrokenFile.at(request.source, problem, "helm template shows the details")


def _shown(*words: str) -> str:
    return " ".join(word if _NAME_OR_VERSION.fullmatch(word) else "..." for word in words).strip()
