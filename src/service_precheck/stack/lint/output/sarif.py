"""Show the results of lint as SARIF, for GitHub code scanning and editors.

See https://docs.oasis-open.org/sarif/sarif/v2.1.0/sarif-v2.1.0.html.
"""

import json
import os
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

from service_precheck.stack.inputs.skipped_inputs import split_source
from service_precheck.stack.lint.findings import DESCRIPTIONS, Level, Rule

from .report import LintReport

_SCHEMA = "https://json.schemastore.org/sarif-2.1.0.json"


def sarif(report: LintReport) -> Iterator[str]:
    """Yield a log with one run."""
    driver = {"name": "precheck lint", "version": report.version, "rules": list(map(_rule, Rule))}
    invocation = {"executionSuccessful": True, "toolExecutionNotifications": list(_notes(report))}
    run = {
        "tool": {"driver": driver},
        "invocations": [invocation],
        "results": list(_results(report)),
    }
    yield json.dumps({"$schema": _SCHEMA, "version": "2.1.0", "runs": [run]}, indent=2)


def _rule(rule: Rule) -> dict[str, object]:
    text = {"text": DESCRIPTIONS[rule]}
    return {"id": rule, "shortDescription": text, "fullDescription": text, "help": text}


def _notes(report: LintReport) -> Iterator[dict[str, object]]:
    for kind, count in report.unseen.items():
        yield {"level": "note", "message": {"text": f"not checked: {kind} ({count})"}}


def _results(report: LintReport) -> Iterator[dict[str, object]]:
    for file in report.inputs.broken:
        yield _result(Rule.MANIFEST, Level.ERROR, f"{file.problem}; {file.remedy}", file.source)
    for result in report.results:
        finding = result.finding
        yield _result(finding.rule, finding.level, result.message, finding.location.source)


def _result(rule: Rule, level: Level, message: str, source: str) -> dict[str, object]:
    file, line = split_source(source)
    # GitHub requires a line, even for a result about a whole file.
    location = {"artifactLocation": {"uri": _uri(file)}, "region": {"startLine": line or 1}}
    return {
        "ruleId": rule,
        "level": level,
        "message": {"text": message},
        "locations": [{"physicalLocation": location}],
    }


def _uri(file: str) -> str:
    """Return a URI that is relative to the working directory, if the file is below it."""
    path = Path(os.path.abspath(file))
    if path.is_relative_to(Path.cwd()):
        return quote(os.fsencode(path.relative_to(Path.cwd()).as_posix()))
    return path.as_uri()
