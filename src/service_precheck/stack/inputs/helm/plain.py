"""Install a chart folder as `helm install NAME FOLDER --values FILE` does."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from service_precheck.kubernetes.objects import text
from service_precheck.stack.inputs.manifests import Content, ManifestFiles
from service_precheck.stack.model.api.charts import ChartOrigin, Installer

from .chart import fields_in
from .render import Helm
from .requests import MAX_RELEASE_NAME, ChartRequest, ChartSettings


def render_plain(
    charts: list[Path], settings: Mapping[Path, ChartSettings], files: ManifestFiles, helm: Helm
) -> dict[Path, Content]:
    """Return the content for each Chart.yaml, except those of library charts."""
    requests = {file: request for file in charts if (request := _request(file, settings, files))}
    return dict(zip(requests, helm.render(list(requests.values())), strict=True))


def _request(
    file: Path, settings: Mapping[Path, ChartSettings], files: ManifestFiles
) -> ChartRequest | None:
    try:
        metadata = fields_in(file.name, files.boundary.read(file))
    except OSError:
        # `Helm.render` meets the same error, and reports it.
        metadata = {}
    if text(metadata, "type") == "library":
        return None
    words = re.findall("[a-z0-9]+", text(metadata, "name").lower()[:MAX_RELEASE_NAME])
    own = settings.get(file.parent, ChartSettings())
    release = own.release or "-".join(words) or "release-name"
    origin = ChartOrigin(Installer.HELM, None, release, is_release_guessed=not own.release)
    source = f"{files.name(file)}:1"
    is_named = file.parent in files.boundary.operands or file.parent in settings
    return ChartRequest(
        file.parent, origin, files.namespace, source, own.values, is_applied=is_named
    )
