"""Tell why a chart fails. We never show Helm's errors, because they quote values."""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import Enum

from service_precheck.stack.inputs.renderer import first_match
from service_precheck.stack.inputs.skipped_inputs import shown_path

from .chart import Chart

MAX_ERROR_LENGTH = 10_000


class Reason(Enum):
    """What Helm reports."""

    REFUSAL = "it rejects its values"
    OUTPUT = "it produces invalid YAML"
    SYNTAX = "a template has a syntax error"
    TEMPLATE = "a template fails"
    VALUES = "its values are not valid"
    NAME = "the name of the release is not valid"
    METADATA = "its Chart.yaml is not valid"
    OTHER = "Helm rejects it"


_PHRASES = {
    Reason.REFUSAL: "execution error at",
    Reason.OUTPUT: "YAML parse error",
    Reason.SYNTAX: "parse error at",
    Reason.TEMPLATE: 'executing "',
    Reason.VALUES: "failed to parse|failed parsing|cannot load values",
    Reason.NAME: "release name",
    Reason.METADATA: "validation:|cannot load Chart",
}
_TEMPLATE = re.compile(r"/(templates/[\w./-]+)")
_ASKS_CLUSTER = re.compile(rb'\blookup +"|APIVersions\.Has')


@dataclass(frozen=True)
class Failure:
    """A failed run. It `needs_cluster` if the failing `template` asks what the cluster has."""

    reason: Reason
    template: str = ""
    needs_cluster: bool = False

    def __str__(self) -> str:
        if self.template:
            return f"{self.reason.value} ({shown_path(self.template)})"
        return self.reason.value


def failure_in(errors: str, chart: Chart) -> Failure:
    """Return the failure that Helm's standard error describes."""
    error = errors.partition("Error: ")[2][:MAX_ERROR_LENGTH]
    reason = first_match(_PHRASES, error, Reason.OTHER)
    for name in _TEMPLATE.findall(error):
        sources = [member.files[name] for member in chart.family() if name in member.files]
        if sources:
            return Failure(reason, name, any(map(_ASKS_CLUSTER.search, sources)))
    return Failure(reason)
