"""Check the syntax of a label selector.

A selector is a list of requirements, separated by commas. Each requirement is `KEY`, `!KEY`,
`KEY=VALUE` (also with `==`, `!=`, `>` or `<`), `KEY in (A,B)` or `KEY notin (A,B)`. See "Labels and
Selectors" in the Kubernetes documentation, and `labels.Parse` in k8s.io/apimachinery. The API
server rejects any other selector with the status 400, so waiting would never help.
"""

import re

from .kinds import DNS_SUBDOMAIN

_NAME = r"[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?"
_KEY = rf"(?:{DNS_SUBDOMAIN}/)?{_NAME}"
_VALUE = rf" *+(?:{_NAME})? *+"
_FORMS = (
    rf"!? *+{_KEY}",
    rf"{_KEY} *+(?:==?|!=){_VALUE}",
    rf"{_KEY} *+[<>] *+[0-9]{{1,63}}",
    rf"{_KEY} ++(?:in|notin) *+\({_VALUE}(?:,{_VALUE})*\)",
)
_REQUIREMENT = re.compile(rf" *+(?:{'|'.join(_FORMS)}) *+(?:(?P<comma>,)|\Z)")


def check_selector(selector: str) -> None:
    """Raise ValueError if the API server would refuse this label selector."""
    position = 0
    while requirement := _REQUIREMENT.match(selector, position):
        if not requirement["comma"]:
            return
        position = requirement.end()
    raise ValueError(
        f"the requirement at character {position + 1} is invalid "
        "(names and values have up to 63 letters and digits, with - _ . between them)"
    )
