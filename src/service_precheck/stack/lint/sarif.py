"""Write the results of lint as SARIF 2.1.0, for GitHub code scanning and editors.

See https://docs.oasis-open.org/sarif/sarif/v2.1.0/sarif-v2.1.0.html.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

from service_precheck.kubernetes.objects import Json

from .findings import DESCRIPTIONS, Level, Rule
from .report import Report


def sarif(report: Report) -> Iterator[str]:
    """Yield a log with one run."""
    rules = [
        {
            "id": rule,
            "shortDescription": {"text": text},
            "fullDescription": {"text": text},
            "help": {"text": text},
        }
        for rule, text in DESCRIPTIONS.items()
    ]
    notes = [
        {"level": "note", "message": {"text": f"not checked: {kind.replace('_', ' ')} ({count})"}}
        for kind, count in report.unseen.items()
    ]
    run = {
        "tool": {"driver": {"name": "precheck lint", "version": report.version, "rules": rules}},
        "invocations": [{"executionSuccessful": True, "toolExecutionNotifications": notes}],
        "results": list(_results(report)),
    }
    schema = "https://json.schemastore.org/sarif-2.1.0.json"
    yield json.dumps({"$schema": schema, "version": "2.1.0", "runs": [run]}, indent=2)


def _results(report: Report) -> Iterator[Json]:
    for broken in report.inputs.broken:
        message = f"{broken.problem}; {broken.remedy}"
        yield _result(Rule.MANIFEST, Level.ERROR, message, f"{broken.file}:{broken.line}")
    for result in report.results:
        finding = result.finding
        yield _result(finding.rule, finding.level, result.message, finding.subject.source)


def _result(rule: Rule, level: Level, message: str, source: str) -> Json:
    file, _, line = source.rpartition(":")
    location = {"artifactLocation": {"uri": _uri(file)}, "region": {"startLine": max(int(line), 1)}}
    return {
        "ruleId": rule,
        "level": level,
        "message": {"text": message},
        "locations": [{"physicalLocation": location}],
    }


def _uri(file: str) -> str:
    """Return a URI that is relative to the working directory, if the file is below it."""
    path = Path(file).resolve()
    if path.is_relative_to(Path.cwd()):
        return quote(os.fsencode(path.relative_to(Path.cwd()).as_posix()))
    return path.as_uri()
