"""Report a failed release to GitHub Actions. See "Workflow commands" in its documentation."""

import os
from collections.abc import Iterable, Mapping
from contextlib import suppress

from service_precheck.core.text import escaped
from service_precheck.report.output import STDERR

_TITLE = "The release is not up"


def report(headline: str, lines: Iterable[str], environment: Mapping[str, str]) -> None:
    """In a job, annotate it with the headline, and add the escaped lines to its summary."""
    if environment.get("GITHUB_ACTIONS") != "true":
        return
    message = escaped(headline, 2000).replace("%", "%25")
    # The answer quotes logs. In an indented block, they cannot become Markdown.
    block = "".join(f"    {line}\n" for line in lines)
    with suppress(OSError):
        # Our other output defuses such commands.
        os.write(STDERR, f"::error title={_TITLE}::{message}\n".encode())
        with open(environment.get("GITHUB_STEP_SUMMARY", ""), "a", encoding="utf-8") as summary:
            summary.write(f"### {_TITLE}\n\n{block}")
