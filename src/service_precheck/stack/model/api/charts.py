"""The origin of an object that Helm has rendered."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto

from .meta import Reference


class Installer(Enum):
    """The tool that renders a chart for the cluster. It is HELM if nothing applies the chart."""

    FLUX = auto()
    ARGO_CD = auto()
    KUSTOMIZE = auto()
    HELM = auto()


@dataclass(frozen=True)
class ChartOrigin:
    """One installation of a chart.

    release: the HelmRelease or the Application, if there is one.
    name, version: those of the chart that we have rendered.
    is_other_version: True if the cluster gets another version of the chart or of a dependency.
    lacks_values: True if a whole file of values is unknown, so that any default may be wrong.
    lacks_subcharts: True if we have rendered it without a dependency that it uses.
    is_release_guessed: True if `release_name` is merely the name of the chart.
    """

    installer: Installer
    release: Reference | None
    release_name: str
    name: str = ""
    version: str = ""
    is_other_version: bool = False
    lacks_values: bool = False
    lacks_subcharts: bool = False
    is_release_guessed: bool = False

    @property
    def is_exact(self) -> bool:
        """True if the cluster gets the same objects as we do."""
        return not (self.is_other_version or self.lacks_values or self.lacks_subcharts)
