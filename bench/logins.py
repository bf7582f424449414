"""`python -m bench.logins`: count the logins that the gate finds in public applications' charts.

Each line of `login_labels.jsonl` has the variables of an application's main container, as its own
chart sets them, and the logins that the application uses. Every secret is invented. This only
builds the targets, and connects to nothing.
"""

import json
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from service_precheck.core.errors import UsageError
from service_precheck.core.text import percent_decoded
from service_precheck.reading import expanded, parse_all
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target

LABELS = Path(__file__).with_name("login_labels.jsonl")
FORMS = ("auto", "env({})")


def results(form: str) -> Iterator[tuple[str, str]]:
    """Yield each labelled login that has a password, and what a form of target does with it."""
    for line in LABELS.read_text().splitlines():
        row = json.loads(line)
        for login in row["logins"]:
            if login["password"]:
                targets = _targets(form.format(login["variable"]), row["env"])
                yield f"{row['application']} {login['variable']}", _result(login, targets)


def _targets(text: str, environment: dict[str, str]) -> list[Target]:
    try:
        return list(leaves(expanded(parse_all([(text, "")], environment), environment)))
    except UsageError:
        return []


def _result(login: dict[str, Any], targets: list[Target]) -> str:
    at_server = (target for target in targets if (login["host"], login["port"]) in target.hosts)
    target = next((target for target in at_server if target.has_password()), None)
    if target is None:
        return "no login"
    # The gate reads a password file only when it probes, and the labels have no files.
    password = target.password.reveal() or login["password"]
    if (target.login_user, password) != (login["user"], login["password"]):
        return "wrong credentials"
    database = percent_decoded(target.path.removeprefix("/"))
    return "right" if database in ("", login["database"]) else "other database"


def main() -> None:
    """Print the counts for each form, and the logins that are not right."""
    for form in FORMS:
        found = dict(results(form))
        print(f"{form.format('NAME')}: {dict(Counter(found.values()))}")
        for name, result in found.items():
            if result != "right":
                print(f"  {result}: {name}")


if __name__ == "__main__":
    main()
