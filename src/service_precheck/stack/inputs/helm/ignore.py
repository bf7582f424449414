"""The files that are not part of a chart.

See https://helm.sh/docs/chart_template_guide/helm_ignore_file/.
"""

from __future__ import annotations

from service_precheck.stack.inputs.globs import matches_glob
from service_precheck.stack.inputs.manifests import SKIPPED_FOLDERS

IGNORE_FILE = ".helmignore"
MAX_PATTERNS = 500
_ALWAYS = (*SKIPPED_FOLDERS, "templates/.?*")


class IgnoreRules:
    """The patterns in a .helmignore. Those with `!` have no effect."""

    def __init__(self, source: str) -> None:
        lines = filter(None, map(str.strip, source.splitlines()[:MAX_PATTERNS]))
        self._patterns = [*_ALWAYS, *(line for line in lines if not line.startswith(("#", "!")))]

    def excludes(self, path: str, *, is_folder: bool) -> bool:
        """Return True for an ignored path. It starts in the chart's folder."""
        patterns = (item for item in self._patterns if is_folder or not item.endswith("/"))
        return any(_matches(path, pattern.rstrip("/")) for pattern in patterns)


def _matches(path: str, pattern: str) -> bool:
    if "/" not in pattern:
        return matches_glob(path.rpartition("/")[2], pattern)
    pattern = pattern.lstrip("/")
    return pattern.count("/") == path.count("/") and matches_glob(path, pattern)
